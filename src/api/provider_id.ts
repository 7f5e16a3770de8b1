/**
 * Reads the IDs of databases on database servers, which have the form `SERVER/DATABASE`.
 *
 * An ID says where a database is, and changes in a move. A {@linkcode FirstId} says which database it is.
 *
 * @module
 */
import { TAG } from "./constants.ts";
import type { ExternalDatabase } from "./schema.ts";

/**
 * The identity of a database, which outlasts moves and recoveries. Compare two with {@linkcode isSameDatabase}.
 *
 * For an import, this is the ID that it had before it first changed servers. For a database that the operator
 * created, any of its IDs will do, because the generated name in them is unique.
 */
export type FirstId = string & { readonly brand: "FirstId" };

/** Where a database is, and the other IDs that it is known to have had. */
export interface RecordedIds {
  readonly providerId?: string | undefined;
  readonly otherIds?: readonly string[] | undefined;
}

/** A generated name ends in a digest. Any two servers can have an import with the same name. */
const GENERATED_NAME = /\/.*_[a-z2-7]{20}$/;

/** Returns the identity of the server that holds a database, for a provider that reports `servers`. */
export function serverOf(id: string): string {
  return id.split("/", 1)[0]!;
}

/** Returns the name that a database has on its server. */
export function databaseNameIn(id: string): string {
  return decodeURIComponent(id.split("/")[1] ?? "");
}

/** Returns the ID that a database has after a move to the server with this identity. */
export function idOnServer(id: string, server: string): string {
  return server + id.slice(serverOf(id).length);
}

/** Returns whether an ID is that of a database on a server, which the operator did not create. */
export function isImportId(id: string): boolean {
  return id !== serverOf(id) && !GENERATED_NAME.test(id);
}

/**
 * Reads an ID that was stored or typed as a first ID. If it may be a later ID of an import, use
 * {@linkcode hasHadId} instead.
 */
export function asFirstId(id: string): FirstId {
  return id as FirstId;
}

/** Returns the identity of a database, from its record or from a backup's manifest. */
export function firstIdOf(
  { id, tags }: { readonly id: string; readonly tags: Readonly<Record<string, string>> },
): FirstId {
  const original = tags[TAG.original] ?? id;
  // `pg_upgrade` and `pg_dumpall` carry a record to a server with another identity.
  const wasCarriedOver = isImportId(id) && idOnServer(original, serverOf(id)) === id;
  return asFirstId(tags[TAG.firstId] ?? (wasCarriedOver ? original : id));
}

/** Returns the identity of the database that a resource records, if it records one. */
export function recordedFirstId({ status }: ExternalDatabase): FirstId | undefined {
  return status?.providerId ? asFirstId(status.internal?.firstProviderId ?? status.providerId) : undefined;
}

/** Returns the identity of the database that a resource was copied from, if its status has a source. */
export function sourceFirstIdOf({ status }: ExternalDatabase): FirstId | undefined {
  const { copySource, sourceFirstId } = status?.internal ?? {};
  return copySource && asFirstId(sourceFirstId ?? copySource.providerId);
}

/** Returns a text that is equal for all first IDs of one database. The keys in the bucket are made from it. */
export function lastingId(id: FirstId): string {
  return GENERATED_NAME.test(id) ? idOnServer(id, "") : id;
}

/** Returns whether two first IDs belong to the same database. Returns false if either is undefined. */
export function isSameDatabase(a: FirstId | undefined, b: FirstId | undefined): boolean {
  return a !== undefined && b !== undefined && (a === b || lastingId(a) === lastingId(b));
}

/** Returns whether a resource records this database, on whichever server. */
export function recordsDatabase(
  object: ExternalDatabase,
  database: Parameters<typeof firstIdOf>[0],
): boolean {
  return isSameDatabase(recordedFirstId(object), firstIdOf(database));
}

/** Returns the IDs that a resource's status has for its database. */
export function recordedIds({ status }: ExternalDatabase): RecordedIds {
  const first = status?.internal?.firstProviderId;
  return { providerId: status?.providerId, otherIds: first === undefined ? [] : [first] };
}

/**
 * Returns whether an ID that a user typed, or that was stored earlier, is among a database's recorded IDs.
 * An ID with a generated name matches on any server.
 *
 * Another import can reuse an ID that a move has freed. A match with one of the `otherIds` is therefore
 * not enough to grant access or to permit a purge.
 */
export function hasHadId({ providerId, otherIds = [] }: RecordedIds, id: string | undefined): boolean {
  if (id === undefined) return false;
  if (id === providerId || otherIds.includes(id)) return true;
  return providerId !== undefined && GENERATED_NAME.test(id) && idOnServer(providerId, serverOf(id)) === id;
}
