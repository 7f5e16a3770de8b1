/**
 * Sends an operation's requests to the API server and the provider. Responses about the resource or its
 * database also update the actor's in-memory data (`ActorStores`).
 *
 * @module
 */
import type { Priority } from "../account/calls/rate_limiter.ts";
import { TAG } from "../api/constants.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import { ignoreNotFound, type JsonPatchOperation, KubeError, UNKNOWN_OUTCOME_KINDS } from "../kube/port.ts";
import { isRolledBack } from "../kube/reflector/rewind.ts";
import { type Database, isLeftBehind, ProviderError } from "../providers/provider.ts";
import { absenceOf, type Lookup, type Observation } from "../resource/model/database.ts";
import { isEdited, isTerminating } from "../resource/model/resource.ts";
import { isObserveOnly } from "../resource/model/spec.ts";
import { expectedAccount, wasDeletedOnServer } from "../resource/queries/account.ts";
import { isDeleteRequested } from "../resource/queries/observation.ts";
import { requiredServers } from "../resource/queries/servers.ts";
import { OperationError } from "../resource/stores/backoff.ts";
import type { VersionSource } from "../resource/stores/resource_store.ts";
import { keyOf, type OperationRun } from "./env.ts";
import { precondition } from "./preconditions.ts";

/** How long to reuse the last check of which provider account the credentials belong to, in milliseconds. */
const ACCOUNT_CHECK_MAX_AGE_MS = 1_000;

/** The response to a write of the resource replaces a read if it was sent within this many milliseconds. */
const MAX_WRITE_AGE_MS = 1_000;

/** Returns when the last write of the resource was sent, if its response can replace a read. */
export function freshWriteAt({ env, stores: { resource: { writtenAt } } }: OperationRun): number | undefined {
  return env.clock.monotonic() - writtenAt < MAX_WRITE_AGE_MS ? writtenAt : undefined;
}

/** Reads the resource from the API server. Returns `undefined` if it was deleted or replaced. */
export function readResource(run: OperationRun): Promise<ExternalDatabase | undefined> {
  return request(run, "read", () => run.env.cluster.get(keyOf(run.ctx.object), { signal: run.signal }));
}

/**
 * Patches the resource or its status. Returns the result, or `undefined` if the resource no longer exists.
 *
 * @throws {OperationError} A `conflict` after a 409 or 422. The store then holds the current resource.
 */
export async function patchResource(
  run: OperationRun,
  verb: "patch" | "patchStatus",
  operations: readonly JsonPatchOperation[],
): Promise<ExternalDatabase | undefined> {
  const { env, stores, ctx, signal } = run;
  precondition("actorCurrent", stores.resource.discontinuity === undefined);
  try {
    return await request(run, "write", () => env.cluster[verb](keyOf(ctx.object), operations, { signal }));
  } catch (error) {
    if (!isConflict(error)) throw error;
    // Reread the resource after a conflict. If the read fails, throw the patch's error instead of the read's,
    // so that the caller can detect that the patch may have been applied (see `mayHaveSucceeded`).
    if (await readResource(run).catch(() => Promise.reject(error)) === undefined) return undefined;
    throw new OperationError("conflict", error.message, { cause: error });
  }
}

/** Returns whether a failed patch may have succeeded: its response was lost, or a proxy may have sent it twice. */
export function mayHaveSucceeded(error: unknown): boolean {
  return error instanceof KubeError && (UNKNOWN_OUTCOME_KINDS.has(error.kind) || isConflict(error));
}

function isConflict(error: unknown): error is KubeError {
  return error instanceof KubeError && (error.kind === "conflict" || error.kind === "invalid");
}

async function request(
  { env, stores, signal }: OperationRun,
  source: VersionSource,
  send: () => Promise<ExternalDatabase>,
): Promise<ExternalDatabase | undefined> {
  const { resource } = stores;
  const { object: before, removed } = resource;
  const sentAt = env.clock.monotonic();
  const object = await send().catch(ignoreNotFound);
  signal.throwIfAborted();

  // The resource is gone, or a new resource has taken its name.
  if (object?.metadata.uid !== before.metadata.uid) {
    resource.remove(source);
    return undefined;
  }

  // The response to removing the last finalizer has new content under the same resourceVersion.
  const finalized = isTerminating(object) && !object.metadata.finalizers?.length &&
    object.metadata.resourceVersion === before.metadata.resourceVersion;
  // An earlier version than the operator has seen suggests a restore of etcd. Writes stop until that is settled.
  if (!finalized && isRolledBack(object, before)) {
    env.suspectRewind(before);
    throw new KubeError("unavailable", "The API server returned an earlier version of the resource");
  }

  if (removed) resource.reappear();
  if (source === "write") resource.markWritten(sentAt);
  stores.putResource(object, source);
  return object;
}

/** Returns the priority of the operation's provider calls. Deletions and edits go first. */
export function priorityOf({ ctx: { object } }: OperationRun): Priority {
  return isTerminating(object) || isEdited(object) ? "urgent" : "followUp";
}

/** Reads any database by ID, without caching it. "Not found" is returned as an observation, not thrown. */
export async function readById(
  run: OperationRun,
  id: string,
  priority = priorityOf(run),
): Promise<Observation> {
  const { env, call } = run;
  // The time at which the request left the rate limiter shows which account received it, if the credentials change.
  const sentAt = () => call.reads!.get(id)!.sentAt;
  try {
    const { value: database } = await env.client.get(id, priority, call);
    return { kind: "present", database, sentAt: sentAt() };
  } catch (error) {
    if (error instanceof ProviderError && error.errorClass === "absent") {
      return absenceOf(id, error, sentAt());
    }
    throw error;
  }
}

/** Reads and caches the database in `status.providerId`. Returns `undefined` if it is not found. */
export async function readRecorded(run: OperationRun): Promise<Database | undefined> {
  const id = run.ctx.object.status?.providerId;
  if (id === undefined) throw new Error("Cannot read a database without status.providerId");
  const observation = await readById(run, id);
  storeRead(run, observation);
  return observation.kind === "present" ? observation.database : undefined;
}

/**
 * Caches a read of the database. If the database was not found, also starts checking whether the credentials
 * now belong to another provider account, and whether other databases are missing too.
 */
export function storeRead({ env, stores, ctx }: OperationRun, observation: Observation): void {
  const { uid } = ctx.object.metadata;
  stores.putObservation(observation);
  if (observation.kind === "present") return env.notePresent(uid);

  // The checks below protect against wrongly treating a database as deleted. An observer never acts on an absence. Nor
  // is there any doubt once a database server, whose identity each query checks, has accepted the operator's delete.
  if (isObserveOnly(ctx.object) || wasDeletedOnServer(ctx)) return;
  env.requestAccountCheck();
  // The operator asked for this deletion, so it is no sign of a mass disappearance.
  if (isDeleteRequested(ctx)) return;
  // Count the database as missing in the circuit breaker, unless the resource no longer exists. In that case,
  // nothing would ever remove it from the count.
  if (!stores.resource.removed) env.noteAbsent(uid);
  // Ask for an early poll of the account, unless the database recently came back. A provider can keep listing
  // a database that it cannot find by ID. Polls and reads would then trigger each other in a tight loop.
  if (env.clock.monotonic() - stores.cache.reappearedAt >= ctx.view.pollMs) env.requestPoll();
}

/** Finds and caches the databases that carry the resource's UID tag, except those that moves have left behind. */
export async function lookUp(run: OperationRun): Promise<Lookup> {
  const { env, stores, ctx, call } = run;
  const tags = { [TAG.uid]: ctx.object.metadata.uid };
  const scope = { requiredServers: requiredServers(stores.context()) };
  const { value: tagged, sentAt } = await env.client.lookup(tags, priorityOf(run), call, scope);
  const found = tagged.filter((database) => !isLeftBehind(database));
  stores.cache.putLookup({ found, sentAt }, env.clock.monotonic());
  return { found, sentAt };
}

/**
 * Waits until the provider has confirmed its account ID within the last `maxAgeMs`. A "not found" is trusted
 * only between two such confirmations.
 */
export async function checkAccount(
  { env, stores, ctx, signal }: OperationRun,
  maxAgeMs = ACCOUNT_CHECK_MAX_AGE_MS,
): Promise<void> {
  if (wasDeletedOnServer(ctx)) return;
  // Do not wait if the provider is already failing to report its account ID. Waiting would only delay
  // reporting that error.
  if (expectedAccount(ctx) !== undefined && stores.context().view.providerError === undefined) {
    await env.awaitAccountCheck(env.clock.monotonic() - maxAgeMs, signal);
  }
}
