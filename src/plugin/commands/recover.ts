/**
 * `kubectl edb recover` recovers all of a class's lost databases, several at a time.
 *
 * It keeps no state of its own, so it can be repeated.
 *
 * @module
 */
import type { ExternalDatabaseClass } from "../../api/class_schema.ts";
import { isCopyName } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { messageOf } from "../../util/text.ts";
import { refreshClass } from "../admin/refresh.ts";
import type { Invocation } from "../invocation.ts";
import { bucketNotes, requireKnownClusters } from "../recover/bucket.ts";
import { printPlan } from "../recover/plan.ts";
import { isSettled, printSummary } from "../recover/summary.ts";
import { awaitSurvey, chosenPoint, type ClassSurvey } from "../recover/survey.ts";
import { type Batch, runBatch } from "../transfer/batch.ts";
import { chosenData } from "../transfer/chosen_data.ts";
import { confirm } from "../terminal/programs.ts";
import { followRecovery, previewRecovery, recoverOne, runningPoint } from "../transfer/recovery.ts";
import { isLost, nameOf } from "../cluster/resource.ts";

const STOPPED = "No further recovery starts. To continue, repeat the command.";

/** How many recoveries are requested at once for each server. The operator runs three, and the others keep its queue filled. */
const REQUESTS_PER_SERVER = 5;

/** Returns the exit code, which is 0 only if all of the class's databases are back. */
export async function recover(invocation: Invocation): Promise<number> {
  requireUsable(await invocation.kubectl.databaseClass(invocation.name));
  const refreshed = await refreshClass(invocation);
  requireKnownClusters(invocation, refreshed);
  const { servers = [] } = refreshed.status ?? {};
  const width = REQUESTS_PER_SERVER * Math.max(1, servers.length);
  const attempted = new Set<string>();
  const failures = new Map<string, string>();
  const isNew = (resource: ExternalDatabase) => isLost(resource) && !attempted.has(nameOf(resource));
  const startable = ({ resources }: ClassSurvey) =>
    resources.filter(isNew).filter((each) => chosenPoint(invocation, each));
  const mayGoOn = (survey: ClassSurvey) => {
    const { length } = startable(survey);
    // The operator needs minutes to read the backups of a large class. With --yes, start as soon as a batch
    // is ready. Otherwise, wait for all resources, so that the user confirms the complete plan.
    if (invocation.yes && length >= width) return true;
    return survey.undecided.length === 0 && (length > 0 || isSettled(survey));
  };

  let survey = await awaitSurvey(invocation, mayGoOn);
  for (const line of bucketNotes(survey)) invocation.print(line);
  while (startable(survey).length > 0) {
    const planned = startable(survey);
    printPlan(invocation, survey.resources.filter(isNew));
    for (const each of planned) attempted.add(nameOf(each));
    for (const [name, message] of await recoverAll(invocation, planned, width)) {
      failures.set(name, message);
    }
    // Recoveries can take hours, in which another server can fail or come back.
    await refreshClass(invocation);
    survey = await awaitSurvey(invocation, mayGoOn);
  }
  if (attempted.size > failures.size && !invocation.restart) {
    invocation.print("Restart the applications, so that they read their Secrets again.");
  }
  if (attempted.size > 0 && survey.resources.length > attempted.size) {
    invocation.print(
      "Note: The other databases are unchanged, even if their server went back to a snapshot.",
    );
  }
  return printSummary(invocation, survey, failures) ? 0 : 1;
}

function requireUsable({ metadata, spec, status }: ExternalDatabaseClass): void {
  if (spec.provider !== "postgres") {
    throw new Error(`The provider ${spec.provider} cannot recover databases.`);
  }
  // Without a list of servers, as after the removal of the last one, the resources keep their earlier readiness.
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  if (ready?.reason === "CredentialsMissing" || ready?.reason === "NotAccepted") {
    throw new Error(`The class ${metadata.name} has no usable server. ${ready.message}`);
  }
}

/** Asks the user, and runs the recoveries. Returns the failures by `namespace/name`. */
async function recoverAll(
  invocation: Invocation,
  planned: readonly ExternalDatabase[],
  width: number,
): Promise<Map<string, string>> {
  // A copy can be in another class.
  const hasCopies = planned.some((each) => isCopyName(chosenPoint(invocation, each)!));
  const copies = hasCopies ? await invocation.kubectl.listAll() : [];
  if (!invocation.yes) {
    const refusals = await forEachLost(
      invocation,
      { resources: planned, width, phase: "Checking" },
      (each, resource) => previewRecovery(each, resource, chosenData(each, resource, copies)),
    );
    for (const [name, message] of refusals) invocation.print(`${name}: ${message}`);
    invocation.ifStopped(STOPPED);
    if (!await confirm("Recover?")) throw new Error("Nothing was changed. In a script, add --yes.");
  }

  invocation.ifStopped(STOPPED);
  return await forEachLost(
    invocation,
    { resources: planned, width, phase: "Running" },
    async (each, resource) => {
      if (runningPoint(resource) !== undefined) return await followRecovery(each, resource);
      await recoverOne(each, resource, chosenData(each, resource, copies));
    },
  );
}

/** Runs `work` for the resources that are still lost. Returns the failures by `namespace/name`. */
async function forEachLost(
  invocation: Invocation,
  batch: Batch,
  work: (invocation: Invocation, resource: ExternalDatabase) => Promise<void>,
): Promise<Map<string, string>> {
  const failures = new Map<string, string>();
  await runBatch(invocation, batch, async (each, planned) => {
    try {
      // Earlier recoveries can take hours.
      const resource = await each.databases.read(planned);
      if (resource === undefined || !isLost(resource)) return;
      await work({ ...each, from: chosenPoint(invocation, planned), yes: true }, resource);
    } catch (error) {
      failures.set(nameOf(planned), messageOf(error));
    }
  });
  return failures;
}
