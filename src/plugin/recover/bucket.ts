/**
 * Describes what a class's bucket has besides the backups of its resources.
 *
 * @module
 */
import { removalCommand } from "../../api/backups.ts";
import { formatQuantity } from "../../api/quantity.ts";
import { isLost, nameOf } from "../cluster/resource.ts";
import { table } from "../status/format.ts";
import type { Survey } from "./survey.ts";

/** Returns whether the operator has compared the whole bucket with the servers, or the class has no bucket. */
export function isBucketChecked({ status, hasBucket }: Survey): boolean {
  return !hasBucket || status.backups?.complete === true;
}

/**
 * Returns lines about the databases that exist only in the bucket, and a line if the operator has not
 * finished looking for them. Any line means that the recovery is incomplete.
 */
export function bucketProblems(survey: Survey): string[] {
  const { status: { backups, conditions }, resources } = survey;
  const { unrecovered = [], unrecoveredCount = 0 } = backups ?? {};
  const byName = new Map(resources.map((each) => [nameOf(each), each]));
  const lines = unrecovered.flatMap((database) => {
    const { id, lastBackupAt, paths } = database;
    const name = `${database.namespace}/${database.name}`;
    const resource = byName.get(name);
    // The summary already has that resource.
    if (resource !== undefined && isLost(resource)) return [];
    return [
      `${name} (${id}) exists only in the bucket. Its last backup is from ${lastBackupAt}.`,
      resource === undefined
        ? "  To recover it, apply its manifest again, and repeat the command."
        : "  A resource has its name, but not its data. To restore or skip that, follow its Synced condition.",
      `  If nobody needs it, remove its backups: ${paths.map(removalCommand).join(" && ")}`,
    ];
  });
  if (unrecoveredCount > unrecovered.length) {
    lines.push(`In all, ${unrecoveredCount} databases exist only in the bucket. A later run names the rest.`);
  }
  if (!isBucketChecked(survey)) {
    const failure = conditions?.find(({ type, status }) => type === "BackupsReady" && status === "False");
    const advice = failure?.message ?? "Repeat the command once it has read the bucket and every server.";
    lines.push(`The operator cannot tell yet whether more databases exist only in the bucket. ${advice}`);
  }
  return lines;
}

/** Returns lines about the backups that the command has not considered. */
export function bucketNotes({ status, hasBucket }: Survey): string[] {
  if (!hasBucket) {
    return ["Note: The class has no spec.backups, so no bucket was checked for lost databases."];
  }
  const rows = status.backups?.otherClusters.map((
    { id, lastBackupAt, databases, bytes, server = "unknown" },
  ) => [id, lastBackupAt, `${databases}`, formatQuantity(bytes), server]) ?? [];
  if (rows.length === 0) return [];
  const lines = table(["CLUSTER", "LAST BACKUP", "DATABASES", "SIZE", "SERVER"], rows);
  return [
    "Note: The bucket also has backups of other clusters, which are not recovered:",
    ...lines.map((line) => `  ${line}`),
    "Only if this cluster replaces one of them, add its ID to the class's spec.recovery.previousClusters.",
  ];
}
