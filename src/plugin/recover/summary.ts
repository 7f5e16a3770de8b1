/**
 * Decides whether all of a class's databases are back, and says what to do about each that is not.
 *
 * @module
 */
import type { ClassServer, ClassStatus } from "../../api/class_schema.ts";
import { ANNOTATION } from "../../api/constants.ts";
import { restorePointsOf, UNLOADABLE_ADVICE } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { skipEntries } from "../../api/skip_request.ts";
import { isStandby } from "../admin/named_server.ts";
import { currentCondition, isLost, nameOf, problemOf, unreadiness } from "../cluster/resource.ts";
import { outageOf } from "../cluster/transfer_status.ts";
import type { Invocation } from "../invocation.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { bucketProblems, isBucketChecked, missingClusters, takenOver } from "./bucket.ts";
import type { ClassSurvey } from "./survey.ts";

const UNDECIDED = "The operator has not checked it yet. If it watches that namespace, repeat the command.";

/** How many restore points of one resource the summary names. */
const POINTS_SHOWN = 5;

/** The error message of each failed recovery, by the resource's `namespace/name`. */
type Failures = ReadonlyMap<string, string>;

/**
 * Returns whether the summary can be printed: the bucket has been checked and no resource is still starting,
 * or an outage makes it pointless to wait for that.
 */
export function isSettled(survey: ClassSurvey): boolean {
  const { resources, status } = survey;
  const isStarting = (resource: ExternalDatabase) =>
    ["Creating", "SecretPending"].includes(currentCondition(resource, "Ready")?.reason ?? "");
  const hasOutage = unreachableServers(status).length > 0 ||
    status.conditions?.find(({ type }) => type === "Ready")?.reason === "BucketUnavailable";
  return hasOutage || (isBucketChecked(survey) && !resources.some(isStarting));
}

/** Prints the summary, and returns whether everything is back. */
export function printSummary(invocation: Invocation, survey: ClassSurvey, failures: Failures): boolean {
  const { name: className, print } = invocation;
  for (const resource of survey.resources.filter((each) => skipEntries(each).length > 0)) {
    print(`Note: ${nameOf(resource)} does not get the data in its annotation ${ANNOTATION.skipDatabase}.`);
  }
  const problems = [
    ...missingClusters(invocation, survey),
    ...remainingResources(survey, failures),
    ...takenOver(invocation, survey),
    ...bucketProblems(invocation, survey),
    ...unreachableServers(survey.status).map(({ address }) => {
      const remove = kubectlCommand(invocation, `edb server remove ${className} ${address} --lost`);
      return `${address} is unreachable. Bring it back if you can. If it is lost, run "${remove}", and repeat the command.`;
    }),
  ];
  for (const line of problems) print(line);
  if (problems.length === 0) print(`No resource of the class ${className} awaits a recovery.`);
  return problems.length === 0;
}

function unreachableServers({ servers = [] }: ClassStatus): ClassServer[] {
  return servers.filter(({ address, reachable }) => !reachable && !isStandby(address, servers));
}

function remainingResources({ resources, undecided }: ClassSurvey, failures: Failures): string[] {
  const lines = resources.flatMap((each) => {
    const failure = failures.get(nameOf(each));
    if (failure === undefined && isBack(each) && !undecided.includes(each)) return [];
    const cause = failure ?? problemOf(each) ?? UNDECIDED;
    const advice = isLost(each) ? otherWays(each, resources, failure) : [];
    return [`  ${nameOf(each)}: ${cause}`, ...advice.map((line) => `    ${line}`)];
  });
  return lines.length === 0 ? [] : ["These resources remain:", ...lines];
}

function isBack(resource: ExternalDatabase): boolean {
  if (isLost(resource) || outageOf(resource) !== undefined) return false;
  if (resource.metadata.deletionTimestamp !== undefined) return true;
  // With DatabaseExists, a ready resource has started empty although its name has earlier data.
  return unreadiness(resource) === undefined &&
    currentCondition(resource, "Synced")?.reason !== "DatabaseExists";
}

function otherWays(
  resource: ExternalDatabase,
  all: ClassSurvey["resources"],
  failure: string | undefined,
): string[] {
  const { transfer, recoveryProblem, recoveryBlock } = resource.status ?? {};
  const lines = [];
  // A condition cuts a long message.
  if (recoveryBlock && recoveryProblem && !problemOf(resource)?.includes(recoveryProblem)) {
    lines.push(recoveryProblem);
  }
  if (recoveryBlock?.point !== undefined) {
    const flags = recoveryBlock.clusters.map((id) => `--ignore-cluster=${id}`).join(" ");
    lines.push(
      `Only if nobody needs the other cluster's data, as after a rehearsal, add ${flags} to this command.`,
    );
  }
  if (recoveryBlock?.ends) {
    lines.push("To reject one cluster's version for all databases, add --ignore-cluster with its ID.");
  }
  // Replaced data was on the lost server.
  const points = restorePointsOf(resource, all).filter(({ intent, unready }) =>
    intent.kind === "Restore" && !unready
  );
  const loadFailed = failure !== undefined && transfer?.phase === "Failed" &&
    transfer.source.backup !== undefined;
  if (loadFailed || points[0]?.trialFailedAt !== undefined) {
    lines.push(`The backup was not loaded. ${UNLOADABLE_ADVICE}`);
  }
  const names = points.slice(0, POINTS_SHOWN).map(({ name, empty, trialFailedAt, otherTimeline }) => {
    if (otherTimeline) return `${name} (other timeline)`;
    if (trialFailedAt !== undefined) return `${name} (trial failed)`;
    return empty ? `${name} (empty)` : name;
  });
  if (names.length > 0) lines.push(`Its newest points for kubectl edb restore --from: ${names.join(", ")}`);
  return lines;
}
