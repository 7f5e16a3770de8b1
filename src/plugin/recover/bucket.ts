/**
 * Describes what a class's bucket has besides the backups of its resources, and what it lacks.
 *
 * @module
 */
import type { ClassBackupsStatus } from "../../api/backup_schema.ts";
import { UNCLAIMED_GUIDE } from "../../api/backups.ts";
import type { ExternalDatabaseClass } from "../../api/class_schema.ts";
import { formatQuantity } from "../../api/quantity.ts";
import { skipAdvice } from "../../api/skip_request.ts";
import { currentCondition, isLost, nameOf } from "../cluster/resource.ts";
import type { Invocation } from "../invocation.ts";
import { table } from "../status/format.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import type { ClassSurvey } from "./survey.ts";

/** Returns whether the operator has compared the whole bucket with the servers, or the class has no bucket. */
export function isBucketChecked({ spec, status }: ClassSurvey): boolean {
  return spec.backups === undefined || status.backups?.complete === true;
}

/** Throws if `--ignore-cluster` has an ID that neither the class nor its bucket has. */
export function requireKnownClusters(
  { ignoredClusters }: Invocation,
  { spec, status }: ExternalDatabaseClass,
): void {
  const folders = spec.backups === undefined ? [] : status?.backups?.folders;
  if (folders === undefined) return;
  const known = [...new Set([...spec.recovery?.previousClusters ?? [], ...folders])];
  const unknown = ignoredClusters.find((id) => !known.includes(id));
  if (unknown === undefined) return;
  const ids = known.join(", ") || "none";
  throw new Error(
    `Neither the class nor its bucket has the cluster ${unknown} in --ignore-cluster. Known IDs: ${ids}`,
  );
}

/** Returns lines about the databases whose newest data an unlisted cluster has, unless that is ignored. */
export function takenOver({ ignoredClusters }: Invocation, { status }: ClassSurvey): string[] {
  const clusters = status.backups?.takenOver?.filter(({ cluster }) => !ignoredClusters.includes(cluster)) ??
    [];
  return clusters.flatMap(({ cluster, count, names }) => {
    const more = count > names.length ? ` and ${count - names.length} more` : "";
    return [
      `The cluster "${cluster}" has taken over ${names.join(", ")}${more}, and has the newest data.`,
      `  Recover there. To leave that to it, add --ignore-cluster=${cluster} here.`,
      "  Only if that cluster is lost, add its ID to the class's spec.recovery.previousClusters instead.",
    ];
  });
}

/** Returns lines about the clusters in `previousClusters` whose backups cannot be found, unless they are ignored. */
export function missingClusters(
  { ignoredClusters }: Invocation,
  { spec, status, resources }: ClassSurvey,
): string[] {
  const listed = spec.recovery?.previousClusters ?? [];
  const missing = spec.backups === undefined ? listed : status.backups?.missingClusters ?? [];
  // If this bucket has another listed cluster's backups, or those of inherited databases, the old URL would hide them.
  const hasMovedOn = spec.backups !== undefined &&
    resources.some(({ status }) =>
      status?.internal?.timeline !== undefined && status.restorePoints?.some(({ kind }) => kind === "Backup")
    );
  const fix = hasMovedOn || missing.length < listed.length
    ? "Copy its folder here, or correct its ID. If nobody needs its backups, remove its ID from spec.recovery.previousClusters instead."
    : "Set spec.backups.url to the URL that the cluster used, check the ID, and repeat the command.";
  return missing.filter((id) => !ignoredClusters.includes(id)).flatMap((id) => [
    spec.backups === undefined
      ? `The class lists the previous cluster ${id}, but has no spec.backups.`
      : `The class lists the previous cluster ${id}, but ${spec.backups.url} has none of its backups.`,
    `  ${fix}`,
    `  Only if that cluster took no backups, add --ignore-cluster=${id}.`,
  ]);
}

/**
 * Returns lines about the databases that exist only in the bucket, and a line if the operator has not
 * finished looking for them. Any line means that the recovery is incomplete.
 */
export function bucketProblems(invocation: Invocation, survey: ClassSurvey): string[] {
  const { backups, conditions } = survey.status;
  const { unrecovered = [], unrecoveredCount = 0 } = backups ?? {};
  const lines = unrecovered.flatMap((each) => unrecoveredLines(invocation, survey, each));
  if (unrecoveredCount > unrecovered.length) {
    lines.push(`In all, ${unrecoveredCount} databases exist only in the bucket. A later run names the rest.`);
  }
  if (!isBucketChecked(survey)) {
    const failure = conditions?.find(({ reason }) => reason === "BucketUnavailable");
    const advice = failure?.message ?? "Repeat the command once it has read the bucket and every server.";
    lines.push(`The operator cannot tell yet whether more databases exist only in the bucket. ${advice}`);
  }
  return lines;
}

function unrecoveredLines(
  { kubectlFlags }: Invocation,
  { resources, all }: ClassSurvey,
  database: ClassBackupsStatus["unrecovered"][number],
): string[] {
  const { namespace, name, id, lastBackupAt, paths, problem } = database;
  if (problem !== undefined) return [`${namespace}/${name} cannot be checked. ${problem}`];
  const resource = all.find((each) => nameOf(each) === `${namespace}/${name}`);
  const heading =
    `${namespace}/${name} (${id}) exists only in the bucket. Its last backup is from ${lastBackupAt}.`;
  const skip = skipAdvice([id]);
  if (resource === undefined) {
    return [
      heading,
      "  To recover it, apply its manifest again, and repeat the command.",
      `  If its data now lives under another name, ${skip}.`,
      `  Its backups in ${paths.join(" and ")} never expire. The other choices are in ${UNCLAIMED_GUIDE}.`,
    ];
  }
  if (!resources.includes(resource)) {
    return [
      heading,
      "  A resource has its name, but is not in this class. To get the data back and keep its newer rows, " +
      "follow docs/tasks/administrator/recover.md#if-a-resource-is-in-another-class.",
      `  If nobody needs that data, and both classes have the same bucket URL, ${skip}.`,
    ];
  }
  // The summary already has that resource, with the commands in its condition.
  const isReported = isLost(resource) || currentCondition(resource, "Synced")?.reason === "DatabaseExists";
  if (isReported) return [];
  const inNamespace = { kubectlFlags: [...kubectlFlags, `--namespace=${namespace}`] };
  const restore = kubectlCommand(inNamespace, `edb restore ${name}`);
  return [
    heading,
    `  A resource has its name, but not its data. To choose a backup, run "${restore}".`,
    `  If nobody needs that data, or it now lives under another name, ${skip}.`,
  ];
}

/** Returns lines about the backups that the command does not consider. */
export function bucketNotes({ spec, status }: ClassSurvey): string[] {
  if (spec.backups === undefined) {
    return ["Note: The class has no spec.backups, so no bucket is checked for lost databases."];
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
