/**
 * Explains the obstacles to an import: the objects that make a change of owners unsafe. For example, a superuser's
 * `SECURITY DEFINER` routine uses a table that the Secret's login could then replace, to run code as the superuser.
 * Each cure needs a decision, so the messages lead to the guide and have no SQL.
 *
 * @module
 */
import { objectsIn } from "./objects.ts";
import { named, type Remedy } from "./remedy.ts";
import type { ImportSurvey } from "./survey.ts";

/** Where the cures are. */
export const OBSTACLES_GUIDE = "docs/tasks/administrator/import.md#remove-the-obstacles";

/**
 * Returns the advice that takes the place of all changes of an owner. The Secret `waits` if the database itself needs
 * another owner, and `works` if only its objects do.
 */
export function heldByObstacles({ obstacles, isReadable }: ImportSurvey, secret: "waits" | "works"): Remedy {
  const backups = isReadable
    ? "The Secret and the backups do not wait for that."
    : "The Secret does not wait for that. The backups wait, because the owner cannot read every row.";
  return {
    sentences: [
      ...causesOf(obstacles),
      `First ask an administrator to make them safe, as described in ${OBSTACLES_GUIDE}.`,
      secret === "waits" ? "The Secret and the backups wait until then." : backups,
    ],
  };
}

/** Returns the warning for a complete import, if it has obstacles. The names come last, because an Event can be cut. */
export function obstacleWarning({ obstacles, isReadable }: ImportSurvey): string | undefined {
  if (obstacles.length === 0) return undefined;
  const backups = isReadable ? "" : "The backups wait, because the owner cannot read every row. ";
  return `Ask an administrator to follow ${OBSTACLES_GUIDE}. ${backups}${causesOf(obstacles).join(" ")}`;
}

function causesOf(obstacles: ImportSurvey["obstacles"]): string[] {
  const byCause = Map.groupBy(
    obstacles,
    ({ belongsToAdministrator }) =>
      belongsToAdministrator
        ? "The Secret's login can gain an administrator's rights through these objects"
        : "Row-level security would stop limiting the application if the database's owner got these tables",
  );
  return [...byCause].map(([cause, groups]) => `${cause}: ${named(objectsIn(groups))}.`);
}

/** The caveat for advice that is given without a survey. */
export const UNSURVEYED: Remedy = {
  sentences: [
    "The operator did not look inside the database.",
    "An administrator's routines or tables there could give the Secret's login an administrator's rights, " +
    `so first follow ${OBSTACLES_GUIDE}.`,
  ],
};
