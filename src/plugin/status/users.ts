/**
 * A status's table of users.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { usersOf } from "../cluster/resource.ts";
import { table } from "./format.ts";

/** Returns a header and one line for each user. */
export function userTable(database: ExternalDatabase, now: number): string[] {
  return table(["USER", "ACCESS", "SECRET", "NEXT ROTATION"], userRows(database, now));
}

function userRows(database: ExternalDatabase, now: number): string[][] {
  const until = (time?: string) => time === undefined ? NaN : Date.parse(time) - now;
  return usersOf(database).flatMap(({ name, access, binding }) => {
    if (name === undefined && binding === undefined) return [];
    const [next, overlap] = [until(binding?.nextRotationTime), until(binding?.overlapEndTime)];
    const when = next > 0 ? `in ${formatDuration(next)}` : "due";
    const rotation = Number.isNaN(next) ? "<none>" : when;
    const note = overlap > 0 ? ` (the previous login works for ${formatDuration(overlap)})` : "";
    return [[name ?? "<main>", access, binding?.name ?? "<none>", rotation + note]];
  });
}
