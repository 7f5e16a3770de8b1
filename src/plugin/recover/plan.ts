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
import { offeredPoint } from "../transfer/recovery.ts";
import { chosenPoint } from "./survey.ts";

/** Prints a row for each lost resource, and what a person must know before agreeing. */
export function printPlan(invocation: Invocation, lost: readonly ExternalDatabase[]): void {
  const { clock, print } = invocation;
  const rows = lost.map((resource) => {
    const point = pointOf(invocation, resource);
    const age = point === undefined ? "" : formatDuration(clock.now() - Date.parse(point.dataTime));
    return [nameOf(resource), chosenPoint(invocation, resource) ?? "none", age];
  });
  for (const line of table(["RESOURCE", "RESTORE POINT", "AGE"], rows)) print(line);
  for (const each of lost.filter((each) => hasOnlyEmptyBackups(invocation, each))) {
    print(`${nameOf(each)} has only empty backups, so its database will be empty.`);
  }
  const passedOver = lost.filter((each) => offeredPoint(invocation, each) !== undefined)
    .flatMap(({ status }) => status?.recoveryBlock ?? [])
    .flatMap(({ clusters, ends = [] }) => [...clusters, ...ends.map(({ cluster }) => cluster)])
    .filter((id) => invocation.ignoredClusters.includes(id));
  for (const id of new Set(passedOver)) print(`This passes over any later data of the cluster ${id}.`);
  print("Each database loses the writes since its restore point. Make sure that the lost server stays off.");
}

/** Returns whether the operator has chosen an empty backup, which it does only if none has data. */
function hasOnlyEmptyBackups(invocation: Invocation, resource: ExternalDatabase): boolean {
  const point = pointOf(invocation, resource);
  return point?.empty === true && point.name === offeredPoint(invocation, resource);
}

function pointOf(invocation: Invocation, resource: ExternalDatabase): RestorePoint | undefined {
  return restorePointsOf(resource, []).find(({ name }) => name === chosenPoint(invocation, resource));
}
