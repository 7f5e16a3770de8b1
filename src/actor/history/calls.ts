/**
 * Records each operation's provider and Kubernetes calls, without credentials.
 *
 * Calls are matched to their operation by its `AbortSignal`, which XState creates for each invocation.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { messageOf } from "../../util/text.ts";
import { type Cluster, type JsonPatchOperation, KubeError } from "../../kube/port.ts";
import type { Secrets } from "../../kube/secrets_port.ts";
import type { CreateRequest, ModifyRequest } from "../../providers/provider.ts";
import type { ErrorHandler } from "./failure.ts";
import { sanitizeMessage, shared } from "./intern.ts";
import type { ProviderCall } from "../../account/client.ts";

/** Maximum number of calls recorded per operation. */
export const MAX_CALLS = 12;

/** A summary of a call's request or response. */
export type CallDetail =
  | { readonly kind: "error"; readonly message: string }
  | { readonly kind: "names"; readonly names: readonly string[] }
  | {
    readonly kind: "wanted";
    readonly engine: string | undefined;
    readonly version: string | undefined;
    readonly sizeGb: number | undefined;
    readonly deletionProtection: boolean | undefined;
    /** Whether the request included a password. */
    readonly password: boolean;
    readonly tags: readonly string[];
  }
  | { readonly kind: "database"; readonly state: string }
  | { readonly kind: "count"; readonly count: number };

/** One call. Times are wall times in milliseconds. */
export interface Call {
  readonly to: "cloud" | "kubernetes";
  readonly verb: string;
  /** `ok`, `notSent`, or the class of the error. */
  readonly outcome: string;
  readonly at: number;
  readonly durationMs: number;
  readonly fact: CallDetail | undefined;
}

/** Collects the calls of running operations. */
export class CallRecorder {
  readonly #operations = new WeakMap<AbortSignal, Call[]>();

  /** `failed` receives errors thrown while recording a call. */
  constructor(private readonly clock: Clock, private readonly failed: ErrorHandler) {}

  /** Starts recording an operation. Returns the list that its calls are appended to. */
  begin(signal: AbortSignal): readonly Call[] {
    const calls: Call[] = [];
    this.#operations.set(signal, calls);
    return calls;
  }

  /** Records a provider call. Ignores calls made outside an operation, such as polls. */
  cloud({ signal, verb, outcome, sentAt, request, error, response: answer }: ProviderCall): void {
    const calls = this.#room(signal);
    if (calls === undefined) return;
    const fact = error === undefined
      ? request === undefined ? summarizeResponse(answer) : summarizeRequest(request)
      : { kind: "error" as const, message: sanitizeMessage(messageOf(error)) };
    calls.push(this.#call("cloud", verb, outcome, sentAt, fact));
  }

  /** Sends a Kubernetes request and records it. */
  async kubernetes<T>(
    signal: AbortSignal,
    verb: string,
    fact: CallDetail | undefined,
    request: () => Promise<T>,
  ): Promise<T> {
    if (this.#room(signal) === undefined) return await request();
    const sentAt = this.clock.monotonic();
    const note = (outcome: string, fact: CallDetail | undefined) => {
      try {
        this.#room(signal)?.push(this.#call("kubernetes", verb, outcome, sentAt, fact));
      } catch (error) {
        this.failed(error);
      }
    };
    let answer: T;
    try {
      answer = await request();
    } catch (error) {
      const outcome = error instanceof KubeError ? error.kind : "failed";
      note(outcome, { kind: "error", message: sanitizeMessage(messageOf(error)) });
      throw error;
    }
    note("ok", fact); // A recording error must not count as a failed request.
    return answer;
  }

  #room(signal: AbortSignal): Call[] | undefined {
    const calls = this.#operations.get(signal);
    return calls === undefined || calls.length >= MAX_CALLS ? undefined : calls;
  }

  #call(to: Call["to"], verb: string, outcome: string, sentAt: number, fact: CallDetail | undefined): Call {
    const took = this.clock.monotonic() - sentAt;
    return {
      to,
      verb,
      outcome,
      at: Math.round(this.clock.now() - took),
      durationMs: Math.round(took),
      fact,
    };
  }
}

const NONE: readonly string[] = [];

function summarizeRequest(request: CreateRequest | ModifyRequest): CallDetail {
  const { version, sizeGb, tags, password, deletionProtection } = request;
  return {
    kind: "wanted",
    engine: "engine" in request ? request.engine : undefined,
    version,
    sizeGb,
    deletionProtection,
    password: password !== undefined,
    tags: "engine" in request || tags === undefined ? NONE : Object.keys(tags),
  };
}

function summarizeResponse(answer: unknown): CallDetail | undefined {
  if (typeof answer !== "object" || answer === null) return undefined;
  const { providerState, items } = answer as Readonly<Record<string, unknown>>;
  if (Array.isArray(items)) return { kind: "count", count: items.length };
  return typeof providerState === "string" ? inState(providerState, "") : undefined;
}

const inState = shared((state): CallDetail => ({ kind: "database", state }));

/** Wraps a cluster client to record gets and patches of resources. */
export function recordedCluster(cluster: Cluster, recorder: CallRecorder | undefined): Cluster {
  if (recorder === undefined) return cluster;
  return {
    get: (key, options) =>
      recorder.kubernetes(options.signal, "get", undefined, () => cluster.get(key, options)),
    patch: (key, operations, options) =>
      recorder.kubernetes(
        options.signal,
        "patch",
        written(operations),
        () => cluster.patch(key, operations, options),
      ),
    patchStatus: (key, operations, options) =>
      recorder.kubernetes(
        options.signal,
        "patchStatus",
        written(operations),
        () => cluster.patchStatus(key, operations, options),
      ),
    list: (request) => cluster.list(request),
    watch: (request) => cluster.watch(request),
    crdState: (options) => cluster.crdState(options),
    clusterId: (options) => cluster.clusterId(options),
    namespace: (name, options) => cluster.namespace(name, options),
  };
}

/** Wraps a Secret client to record its calls. Only the Secret's name is stored. */
export function recordedSecrets(
  secrets: Secrets | undefined,
  recorder: CallRecorder | undefined,
): Secrets | undefined {
  if (secrets === undefined || recorder === undefined) return secrets;
  return {
    get: (key, options) =>
      recorder.kubernetes(options.signal, "getSecret", named(key.name), () => secrets.get(key, options)),
    create: (secret, options) =>
      recorder.kubernetes(
        options.signal,
        "createSecret",
        named(secret.metadata.name),
        () => secrets.create(secret, options),
      ),
    patch: (key, operations, options) =>
      recorder.kubernetes(
        options.signal,
        "patchSecret",
        named(key.name),
        () => secrets.patch(key, operations, options),
      ),
    delete: (key, uid, options) =>
      recorder.kubernetes(
        options.signal,
        "deleteSecret",
        named(key.name),
        () => secrets.delete(key, uid, options),
      ),
    list: (request) => secrets.list(request),
    watch: (request) => secrets.watch(request),
  };
}

/** Returns the paths that a patch writes, without their values. */
function written(operations: readonly JsonPatchOperation[]): CallDetail {
  let paths = "";
  for (const { op, path } of operations) if (op !== "test") paths += paths === "" ? path : ` ${path}`;
  return ofPaths(paths, "");
}

const ofPaths = shared((paths): CallDetail => ({ kind: "names", names: paths.split(" ") }));

function named(name: string): CallDetail {
  return { kind: "names", names: [name] };
}
