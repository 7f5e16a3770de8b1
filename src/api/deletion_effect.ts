/**
 * Explains what deleting a resource does to its database and its restore points.
 *
 * @module
 */
import { ANNOTATION } from "./constants.ts";
import { durationMs, parseDuration } from "./duration.ts";
import { pointsByPlace } from "./listed_points.ts";
import { erasesReplaced, MIN_REPLACED_WINDOW } from "./replaced_window.ts";
import type { RestorePoint } from "./restore_points.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "./schema.ts";

/**
 * Returns sentences that are based on `status.policies`, and on the settings that take precedence over them.
 *
 * @param now The time in milliseconds since the epoch.
 */
export function deletionEffect(
  object: ExternalDatabase,
  points: readonly RestorePoint[],
  now: number,
): string {
  const { metadata, spec, status } = object;
  if (metadata.annotations?.[ANNOTATION.abandon] === metadata.uid) {
    return "Deleting this resource abandons the database without changing it, if the class allows that.";
  }
  if (status?.policies === undefined || status.observedGeneration !== metadata.generation) {
    return "The effect of a deletion is unknown until the operator has applied the current spec and class.";
  }
  if (spec.managementPolicy === "ObserveOnly") return "Deleting this resource does not change the database.";
  // The status does not say who created an adopted database. Only PostgreSQL and MySQL servers report a recovery window.
  const mayBeImported = status.adopted && status.policies.recoveryWindow !== undefined;
  const isMissing = status.conditions?.some(({ type, reason }) =>
    type === "Ready" && reason === "ExternalMissing"
  );
  const effect = policyEffect(status.policies, isErasedAtOnce(object) ? [] : points, now) +
    (mayBeImported ? " (an imported database is only locked, until an administrator drops it)" : "");
  const onServers = points.filter(({ kind }) => kind !== "Backup");
  const rest = (isMissing ? missingEffect : pointsEffect)(status.policies, onServers) +
    backupsEffect(status.policies, points);
  if (spec.paused) return `A deletion waits while spec.paused is true, and then ${effect}.${rest}`;
  return spec.deletionProtection && status.policies.deletionPolicy !== "Retain"
    ? `A deletion is blocked until spec.deletionProtection is false, and then ${effect}.${rest}`
    : `Deleting this resource ${effect}.${rest}`;
}

function isErasedAtOnce(object: ExternalDatabase): boolean {
  const { policies } = object.status ?? {};
  const { leftBehind } = pointsByPlace(object.status);
  return erasesReplaced(object) && durationMs(policies?.recoveryWindow) === 0 &&
    leftBehind.every(({ kind }) => kind !== "Replaced");
}

type Policies = NonNullable<ExternalDatabaseStatus["policies"]>;

function policyEffect(
  { deletionPolicy, recoveryWindow }: Policies,
  points: readonly RestorePoint[],
  now: number,
): string {
  if (deletionPolicy === "Retain") return "keeps the database and its data";
  if (deletionPolicy === "Snapshot") return "deletes the database after a final snapshot";
  const windowMs = durationMs(recoveryWindow) ?? 0;
  // Replaced data goes with the database, so the database waits for the window that the restore promised.
  const promisedUntil = Math.max(
    ...points.filter(({ kind }) => kind === "Replaced").map(({ dataTime, expiresAt }) =>
      expiresAt === undefined
        ? Date.parse(dataTime) + parseDuration(MIN_REPLACED_WINDOW)
        : Date.parse(expiresAt)
    ),
  );
  if (promisedUntil > now + windowMs) {
    const time = new Date(promisedUntil).toISOString().replace(/\.\d+/, "");
    return `locks the database, which can be undeleted until ${time}, because the data that a restore replaced is kept that long`;
  }
  return windowMs > 0
    ? `locks the database, which can be undeleted for ${recoveryWindow} before it is dropped`
    : "deletes the database and its data, with no undo";
}

function missingEffect(policies: Policies, points: readonly RestorePoint[]): string {
  const expires = policies.deletionPolicy !== "Retain" && points.some(({ kind }) => kind !== "Copy");
  return " But the database is missing, so applying the resource again would not bring it back." +
    (expires ? " Restore it first, because a deletion lets replaced and moved data expire." : "");
}

/** Returns sentences that each start with a space. */
function pointsEffect({ deletionPolicy }: Policies, points: readonly RestorePoint[]): string {
  const copies = points.filter(({ kind }) => kind === "Copy").length;
  const others = points.length - copies;
  const fate = deletionPolicy === "Retain" ? "kept" : "dropped";
  const withCopies = copies === 1
    ? " Its copy stays until you delete that too."
    : ` Its ${copies} copies stay until you delete them too.`;
  return (others > 0 ? ` The data that restores replaced or moves left behind is ${fate} with it.` : "") +
    (copies > 0 ? withCopies : "");
}

function backupsEffect({ deletionPolicy }: Policies, points: readonly RestorePoint[]): string {
  if (!points.some(({ kind }) => kind === "Backup")) return "";
  return deletionPolicy === "Retain"
    ? " It gets no further backups, and its older ones expire."
    : " Its backups stay in the bucket. Only an administrator can erase them before they expire.";
}
