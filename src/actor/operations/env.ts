/**
 * The dependencies and shared helpers of operations.
 *
 * @module
 */
import { OPERATOR_NAME, TAG } from "../../api/constants.ts";
import type { ExternalDatabase, ObjectKey } from "../../api/schema.ts";
import { type Clock, rfc3339 } from "../../util/clock.ts";
import type { Logger } from "../../telemetry/log.ts";
import type { Entropy } from "../../util/passwords.ts";
import type { Metrics } from "../../telemetry/metrics.ts";
import { type Cluster, type EventRecorder, KubeError } from "../../kube/port.ts";
import type { Secrets } from "../../kube/secrets_port.ts";
import { type Database, ProviderError } from "../../providers/provider.ts";
import type { OperationInput } from "../../statechart/context.ts";
import { classCondition, notAllowed, withClass } from "../../statechart/class_view.ts";
import {
  clientToken,
  incarnationOf,
  isManagementKnown,
  isObserveOnly,
  specOf,
  specProblem,
} from "../../statechart/facts.ts";
import type { Knowledge, Lookup, Observation } from "../../statechart/knowledge.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import type { View } from "../../statechart/view.ts";
import type { CrdStateCache } from "../../kube/crd_state_cache.ts";
import { NotSentError, type ProviderClient, type TimedResponse } from "../../account/client.ts";
import type { History } from "../history/history.ts";
import type { ReconcileTracer } from "../reconcile_tracer.ts";
import type { Priority } from "../../account/rate_limiter.ts";

/** The dependencies that are specific to a provider account. */
export interface AccountEnv {
  readonly client: ProviderClient;
  readonly view: (uid: string) => View;
  /**
   * Requests a poll. The circuit breaker needs a complete list before a missing database is treated as
   * deleted.
   */
  readonly requestPoll: () => void;
  /** Requests an account check. "Not found" is trusted only from the account that holds the database. */
  readonly requestAccountCheck: () => void;
  /** Resolves when an account check sent at or after `since` succeeds or fails. */
  readonly awaitAccountCheck: (since: number, signal: AbortSignal) => Promise<void>;
  /** Reports to the circuit breaker that a read by ID did not find the resource's database. */
  readonly noteAbsent: (uid: string) => void;
  /** Reports that a read by ID found the resource's database, which overrides a poll that missed it. */
  readonly notePresent: (uid: string) => void;
  /** Records that a database is confirmed to be gone, before the next list shows that. */
  readonly noteDeleted: (id: string) => void;
  /** Returns the resources that manage the database `id` in this account, according to the watch cache. */
  readonly recordedBy: (id: string) => readonly ExternalDatabase[];
}

/** All dependencies of an operation. */
export interface OperationEnv extends AccountEnv {
  readonly cluster: Cluster;
  /** The cached state of the CRD. Databases are never deleted while the CRD is terminating. */
  readonly crd: CrdStateCache;
  /** The Secret client, if the operator has access to Secrets. */
  readonly secrets: Secrets | undefined;
  /** The source of randomness for passwords. */
  readonly entropy: Entropy;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Omit to disable tracing. */
  readonly tracer?: Pick<ReconcileTracer, "operation"> | undefined;
  readonly clusterId: () => string;
  /** Requests a new list of all resources after a cluster restore is detected. */
  readonly requestRelist: () => void;
  /** Omit to disable history recording. */
  readonly history?: Pick<History, "begin"> | undefined;
  /** Returns the class to pin when adding the finalizer, or "" for the account configured by flags. */
  readonly classOf: (object: ExternalDatabase) => string;
}

/** The implementation of an operation. */
export type OperationFunction = (
  env: OperationEnv,
  input: OperationInput,
  signal: AbortSignal,
) => Promise<OperationResult>;

/** Cancels a mutation before it is sent, because its preconditions no longer hold. */
export class SupersededError extends Error {
  override readonly name = "SupersededError";
}

/** Returns a resource's namespace and name. */
export function keyOf(object: ExternalDatabase): ObjectKey {
  return { namespace: object.metadata.namespace, name: object.metadata.name };
}

/** Returns the current time in RFC 3339 format with whole seconds, like `metav1.Time`. */
export function timestamp(clock: Clock): string {
  return rfc3339(clock.now());
}

/** Returns the ownership tags for a resource's database. */
export function tagsOf(
  object: ExternalDatabase,
  clusterId: string,
  namespaceUid: string,
): Record<string, string> {
  const { uid, namespace, name } = object.metadata;
  return {
    [TAG.crName]: name,
    [TAG.uid]: uid,
    [TAG.namespace]: namespace,
    [TAG.namespaceUid]: namespaceUid,
    ...(object.class?.name ? { [TAG.className]: object.class.name } : {}),
    [TAG.cluster]: clusterId,
    [TAG.incarnation]: String(incarnationOf(object)),
    [TAG.managedBy]: OPERATOR_NAME,
  };
}

/**
 * Builds the create request. Deletion protection is enabled later, because a protected database that fails to
 * provision could be neither unprotected nor replaced.
 */
export function createRequestOf(object: ExternalDatabase, clusterId: string, namespaceUid: string) {
  const { engine, version, sizeGb } = object.spec;
  return {
    name: object.metadata.name,
    engine,
    version,
    sizeGb,
    tags: tagsOf(object, clusterId, namespaceUid),
    clientToken: clientToken(object),
  };
}

/** Converts a provider response to an observation. */
export function present(response: TimedResponse<Database>): Observation & { readonly kind: "present" } {
  return { kind: "present", database: response.value, sentAt: response.sentAt };
}

/** Maximum age of an account check that is reused before a read, in milliseconds. */
const ACCOUNT_CHECK_MAX_AGE_MS = 1_000;

/** Waits for a recent account check, so that the next read can be attributed to that account. */
export async function ensureAccountChecked(env: OperationEnv, signal: AbortSignal): Promise<void> {
  await env.awaitAccountCheck(env.clock.monotonic() - ACCOUNT_CHECK_MAX_AGE_MS, signal);
}

/** Reads a database by ID. "Not found" is returned as an observation, not thrown. */
export async function readById(
  env: OperationEnv,
  id: string,
  priority: Priority,
  signal: AbortSignal,
): Promise<Observation> {
  let sentAt = env.clock.monotonic();
  try {
    // The request can wait in the rate limiter, and account checks are compared with the actual send time.
    return present(await env.client.get(id, priority, signal, (at) => sentAt = at));
  } catch (error) {
    if (error instanceof ProviderError && error.errorClass === "absent") {
      return { kind: "absent", id, sentAt };
    }
    throw toOperationError(error);
  }
}

/** Finds the databases tagged with a resource's UID. */
export async function lookUp(
  env: OperationEnv,
  uid: string,
  priority: Priority,
  signal: AbortSignal,
): Promise<Lookup> {
  try {
    const { value, sentAt } = await env.client.lookup({ [TAG.uid]: uid }, priority, signal);
    return { sentAt, found: value };
  } catch (error) {
    throw toOperationError(error);
  }
}

/**
 * Reads the resource from the API server. Returns `undefined` if it was deleted or replaced.
 * @throws {OperationError} If the request fails.
 */
export async function readObject(
  env: OperationEnv,
  known: ExternalDatabase,
  signal: AbortSignal,
): Promise<ExternalDatabase | undefined> {
  try {
    const object = await env.cluster.get(keyOf(known), { signal });
    return object.metadata.uid === known.metadata.uid ? object : undefined;
  } catch (error) {
    if (error instanceof KubeError && error.kind === "notFound") return undefined;
    throw toOperationError(error);
  }
}

/**
 * Patches the resource, and returns `gone` if it no longer exists.
 * @throws {OperationError} After a 409 or 422, a `conflict` error that carries the current resource.
 */
export async function patchResource(
  env: OperationEnv,
  known: ExternalDatabase,
  signal: AbortSignal,
  patch: () => Promise<ExternalDatabase>,
): Promise<OperationResult & { readonly object?: ExternalDatabase | undefined }> {
  try {
    return { object: await patch() };
  } catch (error) {
    if (!(error instanceof KubeError)) throw toOperationError(error);
    if (error.kind === "notFound") return { gone: true };
    if (error.kind !== "conflict" && error.kind !== "invalid") throw toOperationError(error);
    const object = await readObject(env, known, signal).catch((failed: unknown) => {
      // Keep the original code. If a proxy sent the patch twice, the first attempt may have succeeded.
      throw failed instanceof OperationError ? failed.withCode(error.kind) : failed;
    });
    if (object === undefined) return { gone: true };
    throw new OperationError("conflict", error.message, { result: { object }, cause: error });
  }
}

/**
 * Runs `work` and attaches `object` to its error, so that the actor does not continue with a stale resource.
 */
export async function withResource<T>(object: ExternalDatabase, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof OperationError) || error.result.object !== undefined) throw error;
    throw error.withResult({ ...error.result, object });
  }
}

/**
 * Converts a provider or Kubernetes error to an {@linkcode OperationError}. Returns other errors unchanged.
 */
export function toOperationError(error: unknown, result?: OperationResult): unknown {
  if (error instanceof ProviderError) {
    return new OperationError(error.errorClass, error.message, {
      code: error.code,
      retryAfterMs: error.retryAfterMs ?? (error.errorClass === "throttled" ? 1_000 : undefined),
      result,
      cause: error,
    });
  }
  if (error instanceof KubeError) {
    return new OperationError("kubernetes", error.message, {
      code: error.kind,
      retryAfterMs: error.retryAfterMs,
      result,
      cause: error,
    });
  }
  if (error instanceof NotSentError) {
    return new OperationError("retryable", error.message, { result, cause: error });
  }
  return error;
}

/**
 * Handles a failed update. Returns a result if the update was canceled or the database was not found, and
 * throws otherwise. `seen` is the operation's result so far.
 */
export function changeFailed(
  env: OperationEnv,
  error: unknown,
  { id, sentAt, seen }: { readonly id: string; readonly sentAt: number; readonly seen: OperationResult },
): OperationResult {
  if (error instanceof SupersededError) return seen;
  const known = error instanceof ProviderError ? error.errorClass : undefined;
  if (known === "absent") return { ...seen, observation: { kind: "absent", id, sentAt } };
  const at = env.clock.monotonic();
  throw toOperationError(error, known === "unknown" ? { ...seen, modify: { outcome: "unknown", at } } : seen);
}

/** Returns a check that throws {@linkcode SupersededError} if the resource is no longer managed. */
export function stillWanted(latest: () => Knowledge, what: string): () => void {
  return () => {
    const { object, gone } = latest();
    if (gone || !isManaged(object)) {
      throw new SupersededError(`The ${what} was canceled because the resource changed`);
    }
  };
}

/** Applies the current class settings, which may have changed since the operation started. */
export function withCurrentClass(env: OperationEnv, object: ExternalDatabase): ExternalDatabase {
  return withClass(object, env.view(object.metadata.uid));
}

/**
 * Throws {@linkcode SupersededError} if the class is unavailable, differs from the spec or forbids the spec.
 */
export function stillAllowed(env: OperationEnv, object: ExternalDatabase): void {
  const view = env.view(object.metadata.uid);
  const why = notAllowed(object, view) ?? classCondition(object, view)?.message;
  if (why !== undefined) throw new SupersededError(why);
}

/** Returns whether the operator may create or update the resource's database. */
export function isManaged(object: ExternalDatabase): boolean {
  return object.metadata.deletionTimestamp === undefined && !specOf(object).paused &&
    !isObserveOnly(object) && specProblem(object) === undefined;
}

/** Returns whether `paused` and `managementPolicy` allow deleting or retaining the database. */
export function allowsCleanup(object: ExternalDatabase): boolean {
  return !specOf(object).paused && !isObserveOnly(object) && isManagementKnown(object);
}
