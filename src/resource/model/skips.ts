/**
 * Compares the databases that a person has named, and the records of that, with a database.
 *
 * A skip is recorded in the `skipped` tag of the database that the resource got instead, and the status repeats that
 * tag. An entry is a checksum of the skipped database and its owner, so it lapses once a resource takes that back.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { firstIdOf } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { skipEntries } from "../../api/skip_request.ts";
import { databaseKeyOf } from "../../backups/layout.ts";
import type { Database } from "../../providers/provider.ts";
import { CHECKSUMS_PER_TAG, shortChecksum } from "../../util/checksum.ts";

/** A database on a server, or one that is known from its backups and then has its key in the bucket. */
export type Skippable = Pick<Database, "id" | "tags"> & { readonly databaseKey?: string };

/** Returns whether the annotation has the database's ID, as it is now or was before a move. A name never counts. */
export function isNamed(object: ExternalDatabase, database: Skippable): boolean {
  return skipEntries(object).some((entry) =>
    entry === database.id || [entry, databaseKeyOf(entry)].includes(keyOf(database))
  );
}

/** Returns whether the resource names the database, or did so for a database that it has had. */
export function skips(object: ExternalDatabase, database: Skippable): boolean {
  return isNamed(object, database) || isRecordedIn(object.status?.internal?.skipped, database);
}

/** Returns whether `chosen` was chosen instead of `other`, and no resource has used `other` since. */
export function hasSkipped(chosen: Pick<Database, "tags">, other: Skippable): boolean {
  return isRecordedIn(chosen.tags[TAG.skipped], other);
}

/** Returns the record of these skips and of earlier records. If it is full, the last ones are left out. */
export function skipRecord(
  skipped: readonly Skippable[],
  ...earlier: (string | undefined)[]
): string | undefined {
  const entries = new Set([...skipped.map(entryOf), ...earlier.flatMap((each) => each?.split(" ") ?? [])]);
  return [...entries].slice(0, CHECKSUMS_PER_TAG).sort().join(" ") || undefined;
}

/**
 * Returns the record that makes the tenant's own left-behind databases restore points of the one that was chosen
 * instead. A skip alone must not, because anyone can skip another tenant's database.
 */
export function successionRecord(own: readonly Skippable[]): string | undefined {
  return own.map(successionEntryOf).join(" ") || undefined;
}

/** Returns whether the tag of `chosen` has the {@linkcode successionRecord} of `old`. */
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
