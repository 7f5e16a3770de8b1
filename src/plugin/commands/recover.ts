/**
 * `kubectl edb recover` recovers all of a class's lost databases, several at a time.
 *
 * It keeps no state of its own, so it can be repeated.
 *
 * @module
 */
import type { ExternalDatabaseClass } from "../../api/class_schema.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { messageOf } from "../../util/text.ts";
import { refreshClass } from "../admin/refresh.ts";
import type { Invocation } from "../invocation.ts";
import { printPlan } from "../recover/plan.ts";
import { type Attempts, isSettled, printSummary } from "../recover/summary.ts";
import { awaitSurvey, chosenPoint, type Survey } from "../recover/survey.ts";
import { forResource } from "../transfer/batch.ts";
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
  const { status: { servers = [] } = {} } = await refreshClass(invocation);
  const width = REQUESTS_PER_SERVER * Math.max(1, servers.length);
  const attempts: Attempts = { planned: new Map(), failures: new Map() };
  const isNew = (resource: ExternalDatabase) => isLost(resource) && !attempts.planned.has(nameOf(resource));
  const startable = ({ resources }: Survey) => resources.filter(isNew).filter(chosenPoint);
  const mayGoOn = (survey: Survey) => {
    const { length } = startable(survey);
    // The operator needs minutes to read the backups of a large class. Only a question must wait for all of them.
    if (invocation.yes && length >= width) return true;
    return survey.undecided.length === 0 && (length > 0 || isSettled(survey));
  };

  let survey = await awaitSurvey(invocation, mayGoOn);
  while (startable(survey).length > 0) {
    const planned = startable(survey);
    printPlan(invocation, survey.resources.filter(isNew));
    for (const each of planned) attempts.planned.set(nameOf(each), each);
    for (const [name, message] of await recoverAll(invocation, planned, width)) {
      attempts.failures.set(name, message);
    }
    // Recoveries can take hours, in which another server can fail or come back.
    await refreshClass(invocation);
    survey = await awaitSurvey(invocation, mayGoOn);
  }
  return printSummary(invocation, survey, attempts) ? 0 : 1;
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
  if (!invocation.yes) {
    const refusals = await forEachLost(
      invocation,
      planned,
      width,
      async (each, resource) => previewRecovery(each, resource, await chosenData(each, resource)),
    );
    for (const [name, message] of refusals) invocation.print(`${name}: ${message}`);
    invocation.ifStopped(STOPPED);
    if (!await confirm("Recover?")) throw new Error("Nothing was changed. In a script, add --yes.");
  }

  invocation.ifStopped(STOPPED);
  return await forEachLost(invocation, planned, width, async (each, resource) => {
    if (runningPoint(resource) !== undefined) return await followRecovery(each, resource);
    await recoverOne(each, resource, await chosenData(each, resource));
  });
}

/** Runs `work` for the resources that are still lost, `width` at a time. Returns the failures by `namespace/name`. */
async function forEachLost(
  batch: Invocation,
  plan: readonly ExternalDatabase[],
  width: number,
  work: (invocation: Invocation, resource: ExternalDatabase) => Promise<void>,
): Promise<Map<string, string>> {
  const run = async (planned: ExternalDatabase) => {
    const invocation = {
      ...forResource(batch, planned, STOPPED),
      // The user has seen this point, even if the operator would now choose another.
      from: chosenPoint(planned),
      yes: true,
      print: (line: string) => batch.print(`${nameOf(planned)}: ${line}`),
    };
    // Earlier recoveries can take hours.
    const resource = await invocation.kubectl.find(invocation.name);
    if (resource?.metadata.uid === planned.metadata.uid && isLost(resource)) await work(invocation, resource);
  };
  const failures = new Map<string, string>();
  const queue = plan.values();
  await Promise.all(Array.from({ length: width }, async () => {
    for (const planned of queue) {
      await run(planned).catch((error: unknown) => failures.set(nameOf(planned), messageOf(error)));
    }
  }));
  return failures;
}
