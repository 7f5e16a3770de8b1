/**
 * The limits on the Jobs of one server. A *turn* is the right to run one Job.
 *
 * A Job can dump or load a whole database on a server that tenants share, so only a few run at once. The turn that a
 * resource holds follows from its status and its running operation.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { isScheduled, type OpenTransfer, type TransferKind } from "../../api/transfer.ts";
import { serverOf } from "../../providers/provider.ts";
import type { Operation } from "../vocabulary.ts";
import { isUnanswered, JOB_DEADLINE_MS, openTransfer, phaseTime, REQUEST_EXPIRY_MS } from "./transfer.ts";

/** How many Jobs can read or fill one server at once. Neither one namespace nor scheduled work can take all. */
export const JOBS_PER_SERVER = { total: 3, perNamespace: 2, scheduled: 2 } as const;

/** How long a recovered database leaves its server's turns to other recoveries, in milliseconds. */
const AFTER_RECOVERY_MS = 1_800_000;

/** A turn that a resource holds or waits for. */
export interface Turn {
  readonly kind: TransferKind;
  readonly namespace: string;
  /** The identities of the servers that the Job reads and fills. */
  readonly servers: readonly string[];
}

/** Returns the turn that an accepted transfer needs. */
export function turnFor({ metadata }: ExternalDatabase, { kind, source, target }: OpenTransfer): Turn {
  // A backup is read from the bucket, so it puts no load on the server that it came from.
  const databases = source.backup === undefined ? [source.providerId, target] : [target];
  return { kind, namespace: metadata.namespace, servers: databases.map(serverOf) };
}

/** Returns the turn that a scheduled transfer of the resource's database needs. */
export function scheduledTurn({ metadata, status }: ExternalDatabase, kind: TransferKind): Turn {
  return { kind, namespace: metadata.namespace, servers: [serverOf(status?.providerId ?? "")] };
}

/**
 * Returns the turn that a resource holds. The turn counts as soon as the `operation` that takes it runs. Otherwise,
 * another resource could take the same turn before the status is written.
 */
export function heldTurn(
  object: ExternalDatabase,
  operation: Operation | undefined,
  wallNow: number,
): Turn | undefined {
  const transfer = openTransfer(object);
  if (transfer === undefined) {
    // An endpoint rules out a copy. Without a request either, the resource is accepting a scheduled backup or trial.
    const isScheduling = operation === "acceptTransfer" && object.status?.endpoint !== undefined &&
      !isUnanswered(object);
    // The kind is not known yet. Assume a trial, which has the stricter limit.
    return isScheduling ? scheduledTurn(object, "Trial") : undefined;
  }

  // A scheduled transfer takes its turn when it is accepted, and any other when its Job is prepared. The time limits
  // keep a status that no longer advances from holding a turn forever.
  const phaseMs = wallNow - phaseTime(transfer);
  const hasJob = ["Preparing", "Starting", "Stopping", "Filling"].includes(transfer.phase) &&
    phaseMs <= JOB_DEADLINE_MS;
  const hasTurn = hasJob || operation === "prepareTransfer" ||
    (isScheduled(transfer.kind) && phaseMs <= REQUEST_EXPIRY_MS);
  return hasTurn ? turnFor(object, transfer) : undefined;
}

/** Returns whether a resource can take a turn while other resources have the turns in `taken`. */
export function isTurnFree(
  object: ExternalDatabase,
  turn: Turn,
  taken: readonly Turn[],
  wallNow: number,
): boolean {
  return turn.servers.every((server) => {
    const others = taken.filter(({ servers }) => servers.includes(server));
    if (!hasRoom(turn, others)) return false;
    if (!isScheduled(turn.kind)) return true;
    // After the loss of a server, a recovered database's backup waits for the databases that are still down.
    if (isNewlyRecovered(object, wallNow) && others.some(({ kind }) => kind === "Recovery")) return false;
    return hasScheduledRoom(turn, others.filter(({ kind }) => isScheduled(kind)));
  });
}

/** Returns whether `turn` is a restore or a recovery, and `other` is a copy that competes with it for a server. */
export function overtakes(turn: Turn, other: Turn): boolean {
  const isUrgent = turn.kind === "Restore" || turn.kind === "Recovery";
  return isUrgent && other.kind === "Copy" && turn.servers.some((server) => other.servers.includes(server));
}

function hasRoom({ namespace }: Turn, others: readonly Turn[]): boolean {
  return others.length < JOBS_PER_SERVER.total &&
    others.filter((other) => other.namespace === namespace).length < JOBS_PER_SERVER.perNamespace;
}

/** A tenant can make its Jobs slow, so a namespace gets one scheduled Job. Trials need disk, so they run one at a time. */
function hasScheduledRoom({ kind, namespace }: Turn, scheduled: readonly Turn[]): boolean {
  return scheduled.length < JOBS_PER_SERVER.scheduled &&
    !scheduled.some((other) => other.namespace === namespace || (kind === "Trial" && other.kind === kind));
}

function isNewlyRecovered({ status }: ExternalDatabase, wallNow: number): boolean {
  const last = status?.transfer;
  return last?.kind === "Recovery" && Math.abs(wallNow - phaseTime(last)) < AFTER_RECOVERY_MS;
}
