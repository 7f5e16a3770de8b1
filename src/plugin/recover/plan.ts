/**
 * Shows which data `kubectl edb recover` is about to take.
 *
 * @module
 */
import { type RestorePoint, restorePointsOf } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { nameOf } from "../cluster/resource.ts";
import type { Invocation } from "../invocation.ts";
import { table } from "../status/format.ts";
import { chosenPoint } from "./survey.ts";

/** Prints a row for each lost resource, and what a person must know before agreeing. */
export function printPlan({ clock, print }: Invocation, lost: readonly ExternalDatabase[]): void {
  const rows = lost.map((resource) => {
    const point = pointOf(resource);
    const age = point === undefined ? "" : formatDuration(clock.now() - Date.parse(point.dataTime));
    return [nameOf(resource), chosenPoint(resource) ?? "none", age];
  });
  for (const line of table(["RESOURCE", "RESTORE POINT", "AGE"], rows)) print(line);
  for (const each of lost.filter(hasOnlyEmptyBackups)) {
    print(`${nameOf(each)} has only empty backups, so its database will be empty.`);
  }
  print("Each database loses the writes since its restore point. Make sure that the lost server stays off.");
}

/** Returns whether the operator has chosen an empty backup, which it does only if none has data. */
export function hasOnlyEmptyBackups(resource: ExternalDatabase): boolean {
  const point = pointOf(resource);
  return point?.empty === true && point.name === resource.status?.recoveryPoint;
}

function pointOf(resource: ExternalDatabase): RestorePoint | undefined {
  return restorePointsOf(resource, []).find(({ name }) => name === chosenPoint(resource));
}
