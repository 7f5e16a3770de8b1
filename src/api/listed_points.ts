/**
 * Reads and updates `status.restorePoints` in three groups: the bucket, earlier servers and the current
 * server. The operator reads these at different times, so it must be able to update one group and keep the
 * others.
 *
 * @module
 */
import type { ListedPoint } from "./point_schema.ts";
import type { ExternalDatabaseStatus } from "./schema.ts";

type Status = Pick<ExternalDatabaseStatus, "restorePoints"> | undefined;

/** The entries for each place, oldest first. */
export interface PointsByPlace {
  /** In the bucket. */
  readonly backups: readonly ListedPoint[];
  /** On earlier servers. */
  readonly leftBehind: readonly ListedPoint[];
  /** On the database's own server. */
  readonly replaced: readonly ListedPoint[];
}

/** Returns where a point's data is. */
export function placeOfPoint({ kind, providerId }: ListedPoint): keyof PointsByPlace {
  if (kind === "Backup") return "backups";
  return providerId === undefined ? "replaced" : "leftBehind";
}

/** Groups the entries of a status. */
export function pointsByPlace(status: Status): PointsByPlace {
  return {
    backups: [],
    leftBehind: [],
    replaced: [],
    ...Object.groupBy(status?.restorePoints ?? [], placeOfPoint),
  };
}

/** Returns `status.restorePoints` with new entries for some places, or `undefined` if it is empty. */
export function withPoints(status: Status, change: Partial<PointsByPlace>): ListedPoint[] | undefined {
  const { backups, leftBehind, replaced } = { ...pointsByPlace(status), ...change };
  const points = [...backups, ...leftBehind, ...replaced];
  points.sort((a, b) => Date.parse(a.dataTime) - Date.parse(b.dataTime));
  return points.length === 0 ? undefined : points;
}
