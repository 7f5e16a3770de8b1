/**
 * Implements {@linkcode ClassesPort} for a Kubernetes API server.
 *
 * @module
 */
import { CoreV1Api, CustomObjectsApi } from "@kubernetes/client-node";
import type { ClassSpec, ExternalDatabaseClass } from "../../api/class_schema.ts";
import { CLASS_KIND, CLASS_PLURAL, GROUP, OPERATOR_NAME, VERSION } from "../../api/constants.ts";
import type { ClassesPort } from "../class_port.ts";
import { apiConfiguration, JSON_PATCH, send, type Via } from "./request.ts";
import type { StoredSecret } from "../secrets_port.ts";
import type { Call, Transport } from "../transport/transport.ts";
import { source, toMetadata } from "./source.ts";

const RESOURCE = { group: GROUP, version: VERSION, plural: CLASS_PLURAL } as const;

/** Creates a client for classes and their credentials Secrets. */
export function createClasses(transport: Transport): ClassesPort {
  const objects = new CustomObjectsApi(apiConfiguration(transport));
  const core = new CoreV1Api(apiConfiguration(transport));
  const patcher =
    (part: string, method: `patchClusterCustomObject${"" | "Status"}`): ClassesPort["patch"] =>
    (name, operations, { signal }) => {
      const call = { verb: "patch", action: `Patching ${part} of ${CLASS_KIND} ${name}`, signal };
      const body = { ...RESOURCE, name, body: operations, fieldManager: OPERATOR_NAME };
      const work = async (via: Via) => toClass(await objects[method](body, via), call);
      return send(transport, call, work, JSON_PATCH);
    };
  return {
    classes: source(transport, {
      description: CLASS_PLURAL,
      path: `/apis/${GROUP}/${VERSION}/${CLASS_PLURAL}`,
      decode: toClass,
      get: ({ name }, options) => objects.getClusterCustomObject({ ...RESOURCE, name }, options),
      list: (page, options) => objects.listClusterCustomObject({ ...RESOURCE, ...page }, options),
    }),
    patch: patcher("the finalizers", "patchClusterCustomObject"),
    patchStatus: patcher("the status", "patchClusterCustomObjectStatus"),
    secret: ({ namespace, name }) => {
      const fieldSelector = `metadata.name=${name}`;
      return source(transport, {
        description: `the Secret ${namespace}/${name}`,
        path: `/api/v1/namespaces/${encodeURIComponent(namespace)}/secrets`,
        query: { fieldSelector },
        decode: toSecret,
        get: (key, options) => core.readNamespacedSecret(key, options),
        list: (page, options) => core.listNamespacedSecret({ namespace, fieldSelector, ...page }, options),
      });
    },
  };
}

function toClass(value: unknown, call: Call): ExternalDatabaseClass {
  const known = toMetadata(value, call);
  const { metadata: { finalizers, labels }, spec, status } = value as ExternalDatabaseClass;
  return {
    metadata: { ...known, ...(finalizers ? { finalizers } : {}), ...(labels ? { labels } : {}) },
    spec: spec ?? {} as ClassSpec,
    ...(status ? { status } : {}),
  };
}

function toSecret(value: unknown, call: Call): StoredSecret {
  const { data } = value as { data?: Readonly<Record<string, string>> };
  return { metadata: toMetadata(value, call), data: data ?? {} };
}
