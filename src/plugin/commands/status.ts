/**
 * `kubectl edb status` summarizes a resource. It reads no Secret, so the role `view` is enough.
 *
 * @module
 */
import { deletionEffect } from "../../api/deletion_effect.ts";
import { restorePointsOf } from "../../api/restore_points.ts";
import { unreadiness } from "../cluster/resource.ts";
import type { Invocation } from "../invocation.ts";
import { eventTable, notFound } from "../status/events.ts";
import { connectionFields, databaseFields, fieldLines, healthFields } from "../status/fields.ts";
import { pointTable } from "../status/points.ts";
import { historyLines, transferFields } from "../status/transfers.ts";
import { userTable } from "../status/users.ts";
import { printJson } from "../terminal/json.ts";

/** How many lines the summary has below each table's header. A healthy database's summary then fits in 30, plus its monthly backups. */
const SUMMARY_ROWS = { users: 3, points: 6 };

/** Prints the status. An unhealthy database is not an error, as in `kubectl describe`. */
export async function status(invocation: Invocation): Promise<void> {
  const { kubectl, name, verbose, output, clock, print } = invocation;
  const resources = await kubectl.list();
  const database = resources.find(({ metadata }) => metadata.name === name);
  if (database === undefined) throw new Error(await notFound(kubectl, name));
  const now = clock.now();
  const points = restorePointsOf(database, resources);
  const deletion = deletionEffect(database, points, now);
  const { metadata: { namespace, uid }, status: { internal: _internal, ...reported } = {} } = database;
  if (output === "json") {
    const restorePoints = points.map(({ intent: _intent, ...point }) => point);
    return printJson(invocation, { namespace, name, ...reported, restorePoints, deletion });
  }

  fieldLines([
    ...healthFields(database),
    ...transferFields(database, now, verbose),
    ...databaseFields(database),
    ...(verbose ? connectionFields(database) : []),
    ["Deletion:", deletion],
  ]).forEach((line) => print(line));
  printTable(invocation, userTable(database, now), SUMMARY_ROWS.users);
  printTable(
    invocation,
    pointTable(points, now, verbose),
    SUMMARY_ROWS.points,
    (row) => points[row]?.monthly === true,
  );
  if (points.some(({ kind, expiresAt }) => kind !== "Backup" && expiresAt) && unreadiness(database)) {
    print("No replaced or moved data expires while the database is not ready.");
  }
  if (!verbose) return;
  printTable(invocation, historyLines(reported));
  printTable(invocation, eventTable(await kubectl.events(`uid=${uid}`), now));
}

function printTable(
  { print, verbose }: Invocation,
  [header, ...rows]: readonly string[],
  limit = Infinity,
  isAlwaysShown = (_row: number) => false,
): void {
  if (header === undefined) return;
  const shown = verbose || rows.length <= limit
    ? rows
    : rows.filter((_, row) => row < limit - 1 || isAlwaysShown(row));
  for (const line of ["", header, ...shown]) print(line);
  if (shown.length < rows.length) print(`To see ${rows.length - shown.length} more, add --verbose.`);
}
