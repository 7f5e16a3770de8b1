/**
 * Records the provider and Kubernetes calls of each operation. A call's `AbortSignal` identifies its
 * operation.
 *
 * @module
 */
import type { ProviderCall } from "../../account/client.ts";
import { type Cluster, type JsonPatchOperation, KubeError } from "../../kube/port.ts";
import type { Secrets } from "../../kube/secrets_port.ts";
import type { CreateRequest, Login, ModifyRequest } from "../../providers/provider.ts";
import type { Clock } from "../../util/clock.ts";
import { errorText, list, valueText } from "./text.ts";
import type { CallRecord } from "./types.ts";

/** Maximum number of calls recorded per operation. */
const MAX_CALLS = 12;

/** Collects the calls of running operations. Ignores other calls, such as polls. */
export class CallRecorder {
  readonly #operations = new WeakMap<AbortSignal, CallRecord[]>();

  /** `guarded` catches errors from recording a call, so that they cannot fail the call itself. */
  constructor(private readonly clock: Clock, private readonly guarded: (record: () => void) => void) {}

  /** Starts recording an operation. Returns the list that its calls are appended to. */
  begin(signal: AbortSignal): readonly CallRecord[] {
    const calls: CallRecord[] = [];
    this.#operations.set(signal, calls);
    return calls;
  }

  /** Records a provider call. */
  cloud(call: ProviderCall): void {
    this.#add("cloud", call, () => summarize(call));
  }

  /**
   * Awaits a Kubernetes request and records its outcome. `names` lists the patched fields or the Secret's
   * name.
   */
  async kubernetes<T>(verb: string, names: string[], signal: AbortSignal, response: Promise<T>): Promise<T> {
    const call = { signal, verb, outcome: "ok", sentAt: this.clock.monotonic(), error: undefined as unknown };
    try {
      return await response;
    } catch (error) {
      call.outcome = error instanceof KubeError ? error.kind : "failed";
      call.error = error;
      throw error;
    } finally {
      this.guarded(() => this.#add("kubernetes", call, () => list(names)));
    }
  }

  #add(
    to: CallRecord["to"],
    { signal, verb, outcome, sentAt, error }: FinishedCall,
    summary: () => string,
  ): void {
    const calls = this.#operations.get(signal);
    if (calls === undefined || calls.length >= MAX_CALLS) return;
    const detail = error === undefined ? summary() : errorText(error);
    calls.push({ to, verb, outcome, detail, durationMs: Math.round(this.clock.monotonic() - sentAt) });
  }
}

type FinishedCall = Pick<ProviderCall, "signal" | "sentAt" | "error"> & Pick<CallRecord, "verb" | "outcome">;

const REQUEST_FIELDS = [
  "engine",
  "version",
  "sizeGb",
  "databaseName",
  "extensions",
  "deletionProtection",
] as const;

/** Summarizes a provider call for display: the values that a write requested, or what a read returned. */
function summarize(call: ProviderCall): string {
  const request = call.request as Partial<CreateRequest & ModifyRequest> | undefined;
  if (request === undefined) {
    const { providerState, items } = (call.response ?? {}) as { providerState?: string; items?: unknown[] };
    return list([items && `${items.length} found`, providerState && `state ${valueText(providerState)}`]);
  }
  return list([
    ...REQUEST_FIELDS.map((field) => request[field] !== undefined && `${field} ${valueText(request[field])}`),
    ...Object.entries(request.settings ?? {})
      .filter(([name]) => call.verb === "create" || `parameters.${name}` in request)
      .map(([name, value]) => `${name} ${valueText(value)}`),
    request.password !== undefined && "a password",
    request.login && `login ${loginText(request.login)}`,
    request.disableLogins && `disable ${request.disableLogins.map(loginText).join(", ")}`,
    call.verb === "modify" && request.tags && `tags ${Object.keys(request.tags).join(", ")}`,
  ]);
}

function loginText({ user = "main", access, alternate }: Login): string {
  return `${user} (${access}${alternate ? ", alternate" : ""})`;
}

/** Wraps a cluster client to record gets and patches of resources. */
export function recordedCluster(cluster: Cluster, calls: CallRecorder | undefined): Cluster {
  if (calls === undefined) return cluster;
  const recorded = (verb: "patch" | "patchStatus"): Cluster["patch"] => (key, patch, options) =>
    calls.kubernetes(verb, writtenPaths(patch), options.signal, cluster[verb](key, patch, options));
  return {
    get: (key, options) => calls.kubernetes("get", [], options.signal, cluster.get(key, options)),
    patch: recorded("patch"),
    patchStatus: recorded("patchStatus"),
    list: (request) => cluster.list(request),
    watch: (request) => cluster.watch(request),
    crdState: (options) => cluster.crdState(options),
    clusterId: (options) => cluster.clusterId(options),
    namespace: (name, options) => cluster.namespace(name, options),
  };
}

/** Wraps a Secret client to record its calls. Only the Secret's name is stored. */
export function recordedSecrets(secrets: Secrets, calls: CallRecorder | undefined): Secrets {
  if (calls === undefined) return secrets;
  return {
    get: (key, options) =>
      calls.kubernetes("getSecret", [key.name], options.signal, secrets.get(key, options)),
    create: (body, options) =>
      calls.kubernetes("createSecret", [body.metadata.name], options.signal, secrets.create(body, options)),
    patch: (key, patch, options) =>
      calls.kubernetes("patchSecret", [key.name], options.signal, secrets.patch(key, patch, options)),
    delete: (key, uid, options) =>
      calls.kubernetes("deleteSecret", [key.name], options.signal, secrets.delete(key, uid, options)),
    list: (request) => secrets.list(request),
    watch: (request) => secrets.watch(request),
  };
}

function writtenPaths(patch: readonly JsonPatchOperation[]): string[] {
  return patch.filter(({ op }) => op !== "test").map(({ path }) => path);
}
