/**
 * Implements {@linkcode Cluster} for a Kubernetes API server.
 *
 * @module
 */
import { ApiextensionsV1Api, CoreV1Api, CustomObjectsApi } from "@kubernetes/client-node";
import {
  ANNOTATION,
  API_VERSION,
  CRD_NAME,
  GROUP,
  KIND,
  OPERATOR_NAME,
  PINNED_CLASS,
  PLURAL,
  VERSION,
} from "../../api/constants.ts";
import type { ExternalDatabase, ObjectKey, ObjectMeta } from "../../api/schema.ts";
import { annotationBytes } from "../patches.ts";
import { type Cluster, ignoreNotFound, KubeError } from "../port.ts";
import type { Call, Transport } from "../transport/transport.ts";
import { apiConfiguration, JSON_PATCH, send, type Via } from "./request.ts";
import { source, toMetadata } from "./source.ts";

const RESOURCE = { group: GROUP, version: VERSION, plural: PLURAL } as const;

/** Creates a client for ExternalDatabases, their CRD and namespaces. */
export function createCluster(transport: Transport): Cluster {
  const configuration = apiConfiguration(transport);
  const objects = new CustomObjectsApi(configuration);
  const crds = new ApiextensionsV1Api(configuration);
  const core = new CoreV1Api(configuration);

  const within = (namespace: string | undefined) =>
    source(transport, {
      description: `${PLURAL} in ${namespace ? `namespace ${namespace}` : "all namespaces"}`,
      path: namespace
        ? `/apis/${API_VERSION}/namespaces/${encodeURIComponent(namespace)}/${PLURAL}`
        : `/apis/${API_VERSION}/${PLURAL}`,
      decode: toObject,
      get: (key, via) => objects.getNamespacedCustomObject({ ...RESOURCE, ...key }, via),
      list: (page, via) =>
        namespace
          ? objects.listNamespacedCustomObject({ ...RESOURCE, ...page, namespace }, via)
          : objects.listClusterCustomObject({ ...RESOURCE, ...page }, via),
    });

  /**
   * Sends a request for one resource. A 404 response that does not name the resource comes either from a proxy
   * or from an API server without the CRD. Reads the CRD to find out which, and reports `notFound` only if
   * the CRD is missing.
   */
  async function sendForResource(call: Call, work: (via: Via) => Promise<unknown>, contentType?: string) {
    try {
      return toObject(await send(transport, call, work, contentType), call);
    } catch (error) {
      if (!(error instanceof KubeError) || error.status !== 404 || error.kind === "notFound") throw error;
      if (await cluster.crdState(call).catch(() => undefined) !== "missing") throw error;
      throw new KubeError("notFound", error.message, { status: 404, cause: error });
    }
  }

  const patcher =
    (doing: string, method: `patchNamespacedCustomObject${"" | "Status"}`): Cluster["patch"] =>
    (key, operations, { signal }) => {
      const call = { verb: "patch", action: `${doing} ${named(key)}`, signal };
      const body = { ...RESOURCE, ...key, body: operations, fieldManager: OPERATOR_NAME };
      return sendForResource(call, (via) => objects[method](body, via), JSON_PATCH);
    };

  const cluster: Cluster = {
    get(key, { signal }) {
      // A GET without a resourceVersion is a quorum read, so the result is never stale.
      const call = { verb: "get", action: `Reading ${named(key)}`, signal };
      return sendForResource(call, (via) => objects.getNamespacedCustomObject({ ...RESOURCE, ...key }, via));
    },
    list: (request) => within(request.namespace).list(request),
    watch: (request) => within(request.namespace).watch(request),
    patch: patcher("Patching", "patchNamespacedCustomObject"),
    patchStatus: patcher("Patching the status of", "patchNamespacedCustomObjectStatus"),
    async crdState({ signal }) {
      const call = { verb: "get", action: `Reading the CRD ${CRD_NAME}`, signal };
      const state = await send(transport, call, async (via) => {
        const { metadata, status } = await crds.readCustomResourceDefinition({ name: CRD_NAME }, via);
        if (metadata?.deletionTimestamp) return "terminating";
        const established = status?.conditions?.some((c) => c.type === "Established" && c.status === "True");
        return established ? "established" : "missing";
      }).catch(ignoreNotFound);
      return state ?? "missing";
    },
    clusterId: async (options) => (await cluster.namespace("kube-system", options)).uid,
    namespace(name, { signal }) {
      const call = { verb: "get", action: `Reading the namespace ${name}`, signal };
      return send(transport, call, async (via) => {
        const { metadata } = await core.readNamespace({ name }, via);
        if (!metadata?.uid) throw new KubeError("server", `${call.action}: the response has no UID`);
        return { uid: metadata.uid, labels: metadata.labels ?? {} };
      });
    },
  };
  return cluster;
}

function named(key: ObjectKey): string {
  return `${KIND} ${key.namespace}/${key.name}`;
}

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

const OWN_ANNOTATIONS: readonly string[] = [...Object.values(ANNOTATION), PINNED_CLASS];
/** Beyond this many characters of labels and annotations, only the operator's annotations are kept. */
const MAX_METADATA_LENGTH = 2_048;

/** Drops the metadata that is large and unused, because every resource stays in memory. */
function trimmed(metadata: ObjectMeta & { managedFields?: unknown; ownerReferences?: unknown }): ObjectMeta {
  const { managedFields: _, ownerReferences: __, labels, annotations, ...rest } = metadata;
  const entries = Object.entries(annotations ?? {}).filter(([key]) => key !== LAST_APPLIED);
  const isSmall = JSON.stringify([labels, entries]).length <= MAX_METADATA_LENGTH;
  const kept = Object.fromEntries(entries.filter(([key]) => isSmall || OWN_ANNOTATIONS.includes(key)));
  const droppedAnnotationBytes = annotationBytes(annotations) - annotationBytes(kept);
  return {
    ...rest,
    ...(isSmall && labels && { labels }),
    // Keep `annotations` even if it becomes empty here. It still exists on the server, and a later JSON patch
    // that assumed it was absent would fail.
    ...(annotations && { annotations: kept }),
    ...(droppedAnnotationBytes > 0 && { droppedAnnotationBytes }),
  };
}

function toObject(value: unknown, call: Call): ExternalDatabase {
  const { generation } = toMetadata(value, call);
  const object = value as Partial<ExternalDatabase>;
  return {
    apiVersion: object.apiVersion ?? API_VERSION,
    kind: object.kind ?? KIND,
    metadata: { ...trimmed(object.metadata!), generation },
    spec: object.spec ?? {} as ExternalDatabase["spec"],
    ...(object.status ? { status: object.status } : {}),
  };
}
