/**
 * Implements {@linkcode Secrets} for a Kubernetes API server.
 *
 * @module
 */
import { CoreV1Api } from "@kubernetes/client-node";
import { MANAGED_BY, OPERATOR_NAME, PASSWORD_LABEL } from "../../api/constants.ts";
import type { ObjectKey } from "../../api/schema.ts";
import { source, toMetadata } from "./source.ts";
import { apiConfiguration, JSON_PATCH, send, type Via } from "./request.ts";
import type { Source } from "../port.ts";
import type { Secrets, StoredSecret } from "../secrets_port.ts";
import type { Call, Transport } from "../transport/transport.ts";

/** Creates a client for connection Secrets. */
export function createSecrets(transport: Transport): Secrets {
  const core = new CoreV1Api(apiConfiguration(transport));
  const within = (namespace: string | undefined, labelSelector: string) =>
    source<StoredSecret>(transport, {
      description: "Secrets",
      path: namespace === undefined
        ? "/api/v1/secrets"
        : `/api/v1/namespaces/${encodeURIComponent(namespace)}/secrets`,
      query: { labelSelector },
      decode: toSecret,
      get: (key, options) => core.readNamespacedSecret(key, options),
      list: (page, options) =>
        namespace === undefined
          ? core.listSecretForAllNamespaces({ ...page, labelSelector }, options)
          : core.listNamespacedSecret({ ...page, namespace, labelSelector }, options),
    });
  const selected = (selector: string): Source<StoredSecret> => {
    const everywhere = within(undefined, selector);
    return {
      get: (key, options) => everywhere.get({ namespace: key.namespace, name: key.name }, options),
      list: (request) => within(request.namespace, selector).list(request),
      watch: (request) => within(request.namespace, selector).watch(request),
    };
  };
  const callOf = (verb: string, doing: string, key: ObjectKey, signal: AbortSignal): Call => {
    return { verb, action: `${doing} the Secret ${key.namespace}/${key.name}`, signal };
  };
  return {
    ...selected(`${MANAGED_BY}=${OPERATOR_NAME}`),
    passwordSources: selected(`${PASSWORD_LABEL}=true`),
    async create({ metadata, type, data }, { signal }) {
      const call = callOf("create", "Creating", metadata, signal);
      const body = { apiVersion: "v1", kind: "Secret", metadata, type, data };
      const request = { namespace: metadata.namespace, body, fieldManager: OPERATOR_NAME };
      const work = (via: Via) => core.createNamespacedSecret(request as never, via);
      return toSecret(await send(transport, call, work), call);
    },
    async patch({ namespace, name }, operations, { signal }) {
      const call = callOf("patch", "Patching", { namespace, name }, signal);
      const request = { namespace, name, body: operations, fieldManager: OPERATOR_NAME };
      const work = (via: Via) => core.patchNamespacedSecret(request, via);
      return toSecret(await send(transport, call, work, JSON_PATCH), call);
    },
    async delete({ namespace, name }, uid, { signal }) {
      const call = callOf("delete", "Deleting", { namespace, name }, signal);
      const request = { namespace, name, body: { preconditions: { uid } } };
      await send(transport, call, (via) => core.deleteNamespacedSecret(request, via));
    },
  };
}

function toSecret(value: unknown, call: Call): StoredSecret {
  const { metadata, type, immutable, data } = (value ?? {}) as Partial<StoredSecret>;
  const managers = otherManagers((metadata ?? {}) as ManagedFields);
  return {
    metadata: {
      ...toMetadata(value, call),
      ...(metadata?.labels ? { labels: metadata.labels } : {}),
      ...(metadata?.ownerReferences ? { ownerReferences: metadata.ownerReferences } : {}),
    },
    ...(type ? { type } : {}),
    ...(immutable === true ? { immutable } : {}),
    ...(managers.length > 0 ? { otherManagers: Object.fromEntries(managers) } : {}),
    data: data ?? {},
  };
}

interface ManagedFields {
  readonly managedFields?: readonly { manager?: string; fieldsV1?: { "f:data"?: object } }[];
}

function otherManagers({ managedFields = [] }: ManagedFields): [key: string, manager: string][] {
  return managedFields.flatMap(({ manager, fieldsV1 }) => {
    if (manager === undefined || manager === OPERATOR_NAME) return [];
    const fields = Object.keys(fieldsV1?.["f:data"] ?? {}).filter((field) => field.startsWith("f:"));
    return fields.map((field): [string, string] => [field.slice("f:".length), manager]);
  });
}
