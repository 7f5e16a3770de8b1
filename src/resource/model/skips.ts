/**
 * Checks whether a user has skipped a database, and builds the records that outlast the `skip-database`
 * annotation.
 *
 * A new `orders` waits if an earlier `orders` left data that it cannot get back (see `choice.ts`). A user *skips*
 * that data to go on without it. Unless the skip is recorded, removing the annotation would bring the report back.
 *
 * A skip is recorded in the `skipped` tag of the database that the resource got instead, and copied to
 * `status.internal.skipped`. A record is a list of checksums, separated by spaces. Each covers the skipped
 * database and the UID of its resource, so it stops matching once another resource takes over that database.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { asFirstId, firstIdOf, hasHadId, isImportId, type RecordedIds } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { skipEntries } from "../../api/skip_request.ts";
import { databaseKeyOf } from "../../backups/layout.ts";
import type { SeriesContents } from "../../backups/series.ts";
import { type Database, idsOf, movedTo } from "../../providers/provider.ts";
import { CHECKSUMS_PER_TAG, shortChecksum } from "../../util/checksum.ts";

/** A database on a server, or one that is known from its backups and then has its key in the bucket. */
export type Skippable = Pick<Database, "id" | "tags" | "transfers"> & { readonly databaseKey?: string };

/** The databases that earlier resources have left on the servers, and those that only the bucket has. */
interface EarlierDatabases {
  readonly predecessors: readonly (Skippable & { readonly database?: Database | undefined })[];
  readonly lost: readonly { readonly series: readonly SeriesContents[] }[];
}

/** Returns whether `id` is where the database is, or is its first ID. This also works if its backups cannot be read. */
export function isCurrentOrFirstId(id: string, database: Skippable): boolean {
  return id === database.id || databaseKeyOf(asFirstId(id)) === keyOf(database);
}

/** Returns whether the annotation has the database's current ID, first ID or key in the bucket. A name never counts. */
export function isNamed(object: ExternalDatabase, database: Skippable): boolean {
  return skipEntries(object).some((entry) =>
    entry === keyOf(database) || isCurrentOrFirstId(entry, database)
  );
}

/**
 * Like {@linkcode isNamed}, but accepts any ID that an import has had. Another import can reuse an ID, so such an
 * ID counts only if no other of the `earlier` databases has had it too.
 */
export function isNamedAmong(
  object: ExternalDatabase,
  database: Skippable,
  earlier: EarlierDatabases,
): boolean {
  if (isNamed(object, database)) return true;
  const entries = skipEntries(object);
  if (entries.length === 0 || !isImportId(database.id)) return false;
  // This tag shows that a user skipped another database to get this import. The annotation may still mean
  // the other database, even if that has been dropped since.
  if (TAG.skipped in database.tags) return false;

  const known = [{ key: keyOf(database), ids: idsOf(database) }, ...idsByKey(earlier)];
  return entries.some((entry) => {
    const matches = known.filter(({ ids }) => hasHadId(ids, entry));
    return matches.length > 0 && matches.every(({ key }) => key === keyOf(database));
  });
}

/** Returns the IDs in each record and each backup. Those of one database have the same key. */
function idsByKey({ predecessors, lost }: EarlierDatabases): { key: string; ids: RecordedIds }[] {
  const inRecords = predecessors.flatMap((each) => [
    { key: keyOf(each), ids: idsOf(each.database ?? each) },
    // After a move, the old database's record has the ID on the new server.
    { key: keyOf(each), ids: { providerId: movedTo(each.database ?? {}) } },
  ]);
  const backups = lost.flatMap(({ series }) => series).flatMap(({ backups }) => backups);
  const inBackups = backups.map(({ databaseKey, database }) => ({ key: databaseKey, ids: idsOf(database) }));
  return [...inRecords, ...inBackups];
}

/** Returns whether the resource skips the database, by its annotation or by the record in its status. */
export function skips(object: ExternalDatabase, database: Skippable): boolean {
  return isNamed(object, database) || isRecordedIn(object.status?.internal?.skipped, database);
}

/** Returns whether `chosen` was chosen instead of `other`, and no resource has used `other` since. */
export function hasSkipped(chosen: Pick<Database, "tags">, other: Skippable): boolean {
  return isRecordedIn(chosen.tags[TAG.skipped], other);
}

/**
 * Returns a record that merges `skipped` with the `earlier` records. If not all entries fit in a tag, those
 * from the last arguments are omitted.
 */
export function skipRecord(
  skipped: readonly Skippable[],
  ...earlier: (string | undefined)[]
): string | undefined {
  const entries = new Set([...skipped.map(entryOf), ...earlier.flatMap((each) => each?.split(" ") ?? [])]);
  return [...entries].slice(0, CHECKSUMS_PER_TAG).sort().join(" ") || undefined;
}

/**
 * Returns additional entries for the `skipped` tag, for the tenant's `own` databases that a move left behind.
 * These entries make them restore points of the tagged database. An ordinary entry must not give that access,
 * because anyone can skip another tenant's database.
 */
export function successionRecord(own: readonly Skippable[]): string | undefined {
  return own.map(successionEntryOf).join(" ") || undefined;
}

/**
 * Returns whether the tenant that owns `old` skipped it and got `chosen` instead, so that `old` can be a
 * restore point of `chosen`. This reads the entry that {@linkcode successionRecord} adds to the `skipped`
 * tag.
 */
export function hasTakenPlaceOf(chosen: Pick<Database, "tags">, old: Skippable): boolean {
  return chosen.tags[TAG.skipped]?.split(" ").includes(successionEntryOf(old)) ?? false;
}

function successionEntryOf(old: Skippable): string {
  return shortChecksum(`own ${entryOf(old)}`);
}

function isRecordedIn(record: string | undefined, database: Skippable): boolean {
  return record?.split(" ").includes(entryOf(database)) ?? false;
}

function entryOf(database: Skippable): string {
  return shortChecksum(`${keyOf(database)} ${database.tags[TAG.uid] ?? ""}`);
}

function keyOf(database: Skippable): string {
  return database.databaseKey ?? databaseKeyOf(firstIdOf(database));
}
