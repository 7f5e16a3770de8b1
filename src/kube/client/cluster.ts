/**
 * Implements {@linkcode Cluster} for a Kubernetes API server.
 *
 * @module
 */
import { ApiextensionsV1Api, CoreV1Api, CustomObjectsApi } from "@kubernetes/client-node";
import { API_VERSION, CRD_NAME, GROUP, KIND, OPERATOR_NAME, PLURAL, VERSION } from "../../api/constants.ts";
import type { ExternalDatabase, ObjectKey, ObjectMeta } from "../../api/schema.ts";
import {
  type Cluster,
  type CrdState,
  type JsonPatchOperation,
  KubeError,
  type ListPage,
  type ListRequest,
  type NamespaceInfo,
  type RequestOptions,
  type Source,
  type WatchEvent,
  type WatchRequest,
} from "../port.ts";
import type { Call, Transport } from "../transport/transport.ts";
import { apiConfiguration, JSON_PATCH, perCall, withKubeErrors } from "./request.ts";
import { source, toMetadata } from "./source.ts";

/** Creates a client for ExternalDatabases, their CRD and namespaces. */
export function createCluster(transport: Transport): Cluster {
  return new ClientNodeCluster(transport);
}

const RESOURCE = { group: GROUP, version: VERSION, plural: PLURAL } as const;

class ClientNodeCluster implements Cluster {
  readonly #transport: Transport;
  readonly #objects: CustomObjectsApi;
  readonly #crds: ApiextensionsV1Api;
  readonly #core: CoreV1Api;

  constructor(transport: Transport) {
    const configuration = apiConfiguration(transport);
    this.#transport = transport;
    this.#objects = new CustomObjectsApi(configuration);
    this.#crds = new ApiextensionsV1Api(configuration);
    this.#core = new CoreV1Api(configuration);
  }

  async get(key: ObjectKey, options: RequestOptions): Promise<ExternalDatabase> {
    // A GET without a resourceVersion is a quorum read, so the result is never stale.
    const call = { verb: "get", action: `Reading ${named(key)}`, signal: options.signal };
    return await this.#runOnResource(
      call,
      async () =>
        toObject(
          await this.#objects.getNamespacedCustomObject({ ...RESOURCE, ...key }, this.#per(call)),
          call,
        ),
    );
  }

  list(request: ListRequest): Promise<ListPage> {
    return this.#source(request.namespace).list(request);
  }

  watch(request: WatchRequest): AsyncIterable<WatchEvent> {
    return this.#source(request.namespace).watch(request);
  }

  patch(
    key: ObjectKey,
    operations: readonly JsonPatchOperation[],
    options: RequestOptions,
  ): Promise<ExternalDatabase> {
    const call = { verb: "patch", action: `Patching ${named(key)}`, signal: options.signal };
    const body = { ...RESOURCE, ...key, body: operations, fieldManager: OPERATOR_NAME };
    return this.#runOnResource(
      call,
      async () =>
        toObject(await this.#objects.patchNamespacedCustomObject(body, this.#per(call, JSON_PATCH)), call),
    );
  }

  patchStatus(
    key: ObjectKey,
    operations: readonly JsonPatchOperation[],
    options: RequestOptions,
  ): Promise<ExternalDatabase> {
    const call = { verb: "patch", action: `Patching the status of ${named(key)}`, signal: options.signal };
    const body = { ...RESOURCE, ...key, body: operations, fieldManager: OPERATOR_NAME };
    return this.#runOnResource(
      call,
      async () =>
        toObject(
          await this.#objects.patchNamespacedCustomObjectStatus(body, this.#per(call, JSON_PATCH)),
          call,
        ),
    );
  }

  async crdState(options: RequestOptions): Promise<CrdState> {
    const call = { verb: "get", action: `Reading the CRD ${CRD_NAME}`, signal: options.signal };
    try {
      return await this.#run(call, async () => {
        const crd = await this.#crds.readCustomResourceDefinition({ name: CRD_NAME }, this.#per(call));
        if (crd.metadata?.deletionTimestamp) return "terminating";
        const conditions = crd.status?.conditions ?? [];
        return conditions.some((c) => c.type === "Established" && c.status === "True")
          ? "established"
          : "missing";
      });
    } catch (error) {
      if (error instanceof KubeError && error.kind === "notFound") return "missing";
      throw error;
    }
  }

  async clusterId(options: RequestOptions): Promise<string> {
    return (await this.namespace("kube-system", options)).uid;
  }

  namespace(name: string, options: RequestOptions): Promise<NamespaceInfo> {
    const call = { verb: "get", action: `Reading the namespace ${name}`, signal: options.signal };
    return this.#run(call, async () => {
      const namespace = await this.#core.readNamespace({ name }, this.#per(call));
      const uid = namespace.metadata?.uid;
      if (!uid) throw new KubeError("server", `${call.action}: the response has no UID`);
      return { uid, labels: namespace.metadata?.labels ?? {} };
    });
  }

  #source(namespace: string | undefined): Source {
    const scope = namespace ? `/namespaces/${encodeURIComponent(namespace)}` : "";
    return source(this.#transport, {
      description: `${PLURAL} in ${namespace ? `namespace ${namespace}` : "all namespaces"}`,
      path: `/apis/${API_VERSION}${scope}/${PLURAL}`,
      decode: toObject,
      get: (key, options) => this.#objects.getNamespacedCustomObject({ ...RESOURCE, ...key }, options),
      list: (page, options) =>
        namespace
          ? this.#objects.listNamespacedCustomObject({ ...RESOURCE, ...page, namespace }, options)
          : this.#objects.listClusterCustomObject({ ...RESOURCE, ...page }, options),
    });
  }

  #per(call: Call, contentType?: string) {
    return perCall(this.#transport, call, contentType);
  }

  /**
   * Runs a request for one resource. A 404 response that does not name the resource comes either from a proxy
   * or from an API server without the CRD. Reads the CRD to find out which, and reports `notFound` only if
   * the CRD is missing.
   */
  async #runOnResource<T>(call: Call, work: () => Promise<T>): Promise<T> {
    try {
      return await this.#run(call, work);
    } catch (error) {
      if (!(error instanceof KubeError) || error.status !== 404 || error.kind === "notFound") throw error;
      if (await this.crdState(call).catch(() => undefined) !== "missing") throw error;
      throw new KubeError("notFound", error.message, { status: 404, cause: error });
    }
  }

  #run<T>(call: Call, work: () => Promise<T>): Promise<T> {
    return withKubeErrors(this.#transport, call, work);
  }
}

function named(key: ObjectKey): string {
  return `${KIND} ${key.namespace}/${key.name}`;
}

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

/** Decodes a resource. Drops `managedFields` and kubectl's copy of the manifest, which are large and unused. */
function toObject(value: unknown, call: Call): ExternalDatabase {
  const { generation } = toMetadata(value, call);
  const object = value as Partial<ExternalDatabase>;
  const { managedFields: _, ...kept } = object.metadata as ObjectMeta & { managedFields?: unknown };
  // Keep `annotations` even if it becomes empty here. It still exists on the server, and a later JSON patch
  // that assumed it was absent would fail.
  if (kept.annotations?.[LAST_APPLIED] !== undefined) {
    const { [LAST_APPLIED]: _, ...annotations } = kept.annotations;
    kept.annotations = annotations;
  }
  return {
    apiVersion: object.apiVersion ?? API_VERSION,
    kind: object.kind ?? KIND,
    metadata: { ...kept, generation },
    spec: object.spec ?? {} as ExternalDatabase["spec"],
    ...(object.status ? { status: object.status } : {}),
  };
}
