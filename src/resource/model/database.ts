/**
 * A database as the provider reports it.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Database, ProviderError } from "../../providers/provider.ts";

/** The result of a read by ID. `sentAt` is the time of the request, in monotonic milliseconds. */
export type Observation =
  | {
    readonly kind: "present";
    readonly database: Database;
    readonly sentAt: number;
    /** Set if the database was read for an ObserveOnly resource that is authorized to observe it. */
    readonly onlyObserved?: true;
  }
  | {
    readonly kind: "absent";
    readonly id: string;
    readonly sentAt: number;
    /** Set if the server is known to lack the operator's record of the database too. */
    readonly lacksRecord?: true;
  };

/** Returns the observation for an `absent` error. */
export function absenceOf(id: string, { lacksRecord }: ProviderError, sentAt: number): Observation {
  return { kind: "absent", id, sentAt, ...(lacksRecord && { lacksRecord }) };
}

/**
 * Treats the target of an unfinished recovery as absent. A recovery onto the same server creates a database
 * with the ID of the lost one, which the resource must not use until the recovery has committed.
 */
export function withoutRecoveryTarget(observation: Observation): Observation {
  if (observation.kind === "absent") return observation;
  const { database: { id, copy }, sentAt } = observation;
  return copy?.move?.from === id ? { kind: "absent", id, sentAt, lacksRecord: true } : observation;
}

/** The result of searching for the databases that are tagged with the resource's UID. */
export interface Lookup {
  readonly sentAt: number;
  readonly found: readonly Database[];
}

/** Returns the ID of the database that was read, whether or not it was found. */
export function idOf(observation: Observation): string {
  return observation.kind === "present" ? observation.database.id : observation.id;
}

/**
 * Returns whether the database is tagged as retained, which means that its resource stopped using it but did
 * not delete it. The tag counts only if it holds the UID in the database's owner tag, because the provider
 * can apply a previous owner's tag request late.
 */
export function isRetained({ tags }: Pick<Database, "tags">): boolean {
  return tags[TAG.retained] !== undefined && tags[TAG.retained] === tags[TAG.uid];
}

/** Returns whether the database's resource gave it up, by locking or retaining it. */
export function isReleased(database: Pick<Database, "tags" | "lock">): boolean {
  return database.lock !== undefined || isRetained(database);
}

/**
 * Returns whether the database's resource switched to another one. Only `spec.providerId` gets it back. Like the
 * retained tag, the mark counts only for the current owner.
 */
export function isSuperseded({ tags }: Pick<Database, "tags">): boolean {
  return tags[TAG.superseded] !== undefined && tags[TAG.superseded] === tags[TAG.uid];
}

/** Returns whether the resource's database now has a different name than `status.identifier`. */
export function isRenamed(
  { metadata, status }: ExternalDatabase,
  { id, identifier, tags }: Database,
): boolean {
  return id === status?.providerId && tags[TAG.uid] === metadata.uid &&
    (status.identifier ?? identifier) !== identifier;
}

/** Returns whether it is unknown if the database accepts connections. A stopping database may still do so. */
export function hasUnknownState({ state, problem }: Database): boolean {
  return problem?.kind === "UnknownState" || (problem?.kind === "Stopped" && state === "Modifying");
}

/** Returns why the database is not as the operator left it on its server, and the fix. */
export function conflictOf(database: Database | undefined): string | undefined {
  return database?.problem?.kind === "Conflict" ? database.problem.message : undefined;
}
