/**
 * Picks entries of `status.restorePoints`. Like the field itself, a list is `undefined` instead of empty.
 *
 * @module
 */
import { pointsByPlace } from "../../src/api/listed_points.ts";
import { backupIdOf, pointName } from "../../src/api/point_names.ts";
import type { ExternalDatabaseStatus } from "../../src/api/schema.ts";
import { siblingPrefix } from "../../src/providers/postgres/catalog/siblings.ts";
import { keyOf } from "../../src/providers/postgres/catalog/rows.ts";
import { parseId } from "../../src/providers/sql/names.ts";

type Status = ExternalDatabaseStatus | undefined;

const unlessEmpty = <T>(items: readonly T[]) => items.length === 0 ? undefined : [...items];

/** Returns the backups, each with its ID. */
export function backupsIn(status: Status) {
  return unlessEmpty(pointsByPlace(status).backups.map((each) => ({ ...each, id: backupIdOf(each.name)! })));
}

/** Returns the replaced data on the database's own server. */
export function replacedIn(status: Status) {
  return unlessEmpty(pointsByPlace(status).replaced);
}

/** Returns the data on earlier servers. */
export function leftBehindIn(status: Status) {
  return unlessEmpty(pointsByPlace(status).leftBehind);
}

/** Converts the name of a replaced database on a PostgreSQL server to the name of its restore point. */
export function pointOfDatabase(database: string): string {
  return pointName("Replaced", Number(database.split("_").at(-1)));
}

/** Returns the names that the replaced data has on a resource's PostgreSQL server, oldest first. */
export function replacedDatabasesIn(status: Status): string[] {
  return pointsByPlace(status).replaced.map(({ name }) => {
    const time = name.replace(/replaced\/(....)(..)(..T..)(..)/, "$1-$2-$3:$4:");
    return siblingPrefix(keyOf(parseId(status!.providerId!)!), "replaced") + Date.parse(time);
  });
}
