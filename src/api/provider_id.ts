/**
 * Reads the IDs of databases on database servers, which have the form `SERVER/DATABASE`.
 *
 * @module
 */
import { TAG } from "./constants.ts";
import type { ExternalDatabase } from "./schema.ts";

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

/**
 * Returns the part of an ID that no move changes. Only a generated name, which ends in a digest, is unique without its
 * server. Any two servers can have a database with the same chosen name.
 */
export function lastingId(id: string): string {
  return /\/.*_[a-z2-7]{20}$/.test(id) ? idOnServer(id, "") : id;
}

/** Returns whether an ID is that of a database on a server, which the operator did not create. */
export function isImportId(id: string): boolean {
  return id !== serverOf(id) && lastingId(id) === id;
}

/** Returns whether two IDs are those of one database, before or after moves. */
export function isSameDatabase(a: string | undefined, b: string | undefined): boolean {
  return a !== undefined && b !== undefined && (a === b || lastingId(a) === lastingId(b));
}

/** Returns the ID by which to compare a database with others. Unlike its own, that outlasts an import's change of server. */
export function firstIdOf(
  { id, tags }: { readonly id: string; readonly tags: Readonly<Record<string, string>> },
): string {
  const original = tags[TAG.original] ?? id;
  // `pg_upgrade` and `pg_dumpall` carry a record to a server with another identity.
  const wasCarriedOver = isImportId(id) && idOnServer(original, serverOf(id)) === id;
  return tags[TAG.firstId] ?? (wasCarriedOver ? original : id);
}

/** Like {@linkcode firstIdOf}, for the database that a resource records. */
export function recordedFirstId({ status }: ExternalDatabase): string | undefined {
  return status?.providerId && (status.internal?.firstProviderId ?? status.providerId);
}

/** Returns whether a resource records this database, on whichever server. */
export function recordsDatabase(
  object: ExternalDatabase,
  database: Parameters<typeof firstIdOf>[0],
): boolean {
  return isSameDatabase(recordedFirstId(object), firstIdOf(database));
}
