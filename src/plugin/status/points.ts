/**
 * The table of restore points.
 *
 * @module
 */
import { formatQuantity } from "../../api/quantity.ts";
import type { RestorePoint } from "../../api/restore_points.ts";
import { ageOf, table, timeLeft } from "./format.ts";

/** Returns a header and one line for each point. With `verbose`, it has exact times instead of ages. */
export function pointTable(points: readonly RestorePoint[], now: number, verbose = false): string[] {
  const exact = (time: string) => time.replace(/\.\d+Z$/, "Z");
  const past = verbose ? exact : (time: string) => ageOf(time, now);
  const future = verbose ? exact : (time: string) => `in ${timeLeft(time, now)}`;
  const backupColumns = points.some(({ kind }) => kind === "Backup") ? ["SIZE", "VERIFIED"] : [];
  return table(
    ["RESTORE POINT", "KIND", verbose ? "DATA FROM" : "AGE", "EXPIRES", ...backupColumns],
    points.map((point) => [
      point.name,
      kindCell(point),
      past(point.dataTime),
      point.expiresAt === undefined ? "<kept>" : future(point.expiresAt),
      ...backupCells(point, verbose),
    ]),
  );
}

/** Returns a narrower table, for a user who has to choose a point. */
export function choiceTable(points: readonly RestorePoint[], now: number): string[] {
  return table(
    ["RESTORE POINT", "KIND", "AGE", "SIZE", "VERIFIED"],
    points.map((
      point,
    ) => [point.name, kindCell(point), ageOf(point.dataTime, now), ...backupCells(point, false)]),
  );
}

function kindCell(
  { kind, unready, requested, monthly, isOfEarlierDatabase, otherTimeline }: RestorePoint,
): string {
  const remark = [
    unready,
    otherTimeline && "other timeline",
    isOfEarlierDatabase && "earlier database",
    requested && "requested",
    monthly && "monthly",
  ].find(Boolean);
  return remark ? `${kind} (${remark})` : kind;
}

function backupCells(point: RestorePoint, verbose: boolean): string[] {
  const { bytes, empty, trial, verifiedAt, trialFailedAt } = point;
  if (bytes === undefined) return [];
  const size = formatQuantity(bytes);
  const triedAt = trialFailedAt ?? verifiedAt;
  if (triedAt === undefined) return [size, empty ? "<empty>" : "<never>"];
  const loaded = trial === "Full" ? "with rows" : "schema only";
  const result = trialFailedAt === undefined ? loaded : "failed";
  return [size, verbose ? `${result} at ${triedAt}` : result];
}
