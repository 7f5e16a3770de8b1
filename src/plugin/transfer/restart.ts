/**
 * Restarts a database's applications after a move or a restore, or says how to.
 *
 * This uses only the caller's rights. The operator cannot read or change workloads.
 *
 * @module
 */
import { OWN_FIELD_MANAGER } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { messageOf } from "../../util/text.ts";
import type { Invocation } from "../invocation.ts";
import { KubectlFailed } from "../cluster/kubectl.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import {
  referenceTo,
  rolloutBlocker,
  type VisibleWorkloads,
  type Workload,
  WORKLOAD_RESOURCES,
  workloadsOf,
} from "../cluster/workloads.ts";

/** The workloads that use a resource's Secrets, as far as the caller can see. */
export type Applications = VisibleWorkloads;

/** Finds the applications. With `--restart`, throws unless the caller can restart all of them. */
export async function findApplications(
  invocation: Invocation,
  database: ExternalDatabase,
): Promise<Applications> {
  const { kubectl, restart } = invocation;
  const { namespace } = database.metadata;
  const listing = invocation.workloads.get(namespace) ?? kubectl.visibleWorkloads();
  invocation.workloads.set(namespace, listing);
  const { workloads: all, hidden } = await listing.catch((error) => {
    invocation.workloads.delete(namespace); // The namespace's next database tries again.
    throw error;
  });
  if (restart && hidden.length > 0) {
    throw cannotRestart(invocation, `You may not list ${hidden.join(", ")} in its namespace.`);
  }
  const workloads = workloadsOf(database, all);
  if (restart) {
    for (const workload of workloads) {
      const problem = await tryRestart(invocation, workload, { dryRun: true });
      if (problem !== undefined) throw cannotRestart(invocation, problem);
    }
  }
  return { workloads, hidden };
}

function cannotRestart({ name }: Invocation, cause: string): Error {
  return new Error(
    `Cannot restart the applications of ${name}. ${cause} Nothing was changed. ` +
      "Fix that, or leave out --restart and restart them yourself.",
  );
}

/** Prints the applications, and who restarts them. */
export function announceRestart({ restart, print }: Invocation, { workloads, hidden }: Applications): void {
  if (workloads.length > 0) {
    print(`  These workloads use its Secrets: ${workloads.map(referenceTo).join(", ")}.`);
    print(restart ? "  This command restarts them afterward." : "  To have them restarted, add --restart.");
  }
  if (hidden.length > 0) {
    print(
      `  You may not list ${hidden.join(", ")}, so any of those that use its Secrets are not named here.`,
    );
  } else if (workloads.length === 0) print("  No Deployment, StatefulSet or DaemonSet uses its Secrets.");
}

/** Returns the sentences for a user whose command ends before the applications were restarted. */
export function restartReminder(invocation: Invocation, { workloads }: Applications): string {
  const command = restartCommand(invocation, workloads);
  const how = command === undefined ? "" : ` with "${command}"`;
  return [`Afterward, restart its applications${how}.`, ...manualRestarts(workloads)].join(" ");
}

/** Restarts the applications or, without `--restart`, prints how to. Throws if any restart fails. */
export async function restartOrAdvise(
  invocation: Invocation,
  database: ExternalDatabase,
  applications: Applications,
): Promise<void> {
  const { name, kubectl, restart, print } = invocation;
  if (!restart) {
    const command = restartCommand(invocation, applications.workloads);
    if (command !== undefined) print(`  To restart its applications, run: ${command}`);
    // `recover` says this once for all databases.
    else if (invocation.verb !== "recover") print("  Restart its applications.");
    return manualRestarts(applications.workloads).forEach((line) => print(`  ${line}`));
  }
  invocation.ifStopped(`The transfer of ${name} is complete. ${restartReminder(invocation, applications)}`);
  // A transfer can take hours, in which workloads come and go.
  const workloads = workloadsOf(database, await kubectl.workloads(WORKLOAD_RESOURCES));
  const failed: Workload[] = [];
  for (const workload of workloads) {
    const problem = await tryRestart(invocation, workload, { dryRun: false });
    if (problem !== undefined) failed.push(workload);
    const watch = kubectlCommand(invocation, `rollout status ${referenceTo(workload)}`);
    print(problem ?? `  Restarted ${referenceTo(workload)}. To wait for its new pods, run: ${watch}`);
  }
  if (failed.length === 0) return;
  const command = restartCommand(invocation, failed);
  throw new Error([
    `The transfer of ${name} is complete, but not all of its applications were restarted. Do not repeat it.`,
    ...manualRestarts(failed),
    ...(command === undefined ? [] : [`Fix the cause, and run: ${command}`]),
  ].join(" "));
}

/** Returns why the workload was not restarted, if it was not. A dry run passes authorization and admission too. */
async function tryRestart(
  { kubectl, clock }: Invocation,
  workload: Workload,
  options: { dryRun: boolean },
): Promise<string | undefined> {
  const reference = referenceTo(workload);
  const blocker = rolloutBlocker(workload);
  if (blocker !== undefined) return `A rollout would not restart ${reference}, because ${blocker}.`;
  try {
    await kubectl.restart(reference, new Date(clock.now()).toISOString(), options);
    return undefined;
  } catch (error) {
    const cause = error instanceof KubectlFailed ? "kubectl has printed the reason" : messageOf(error);
    return `The request to restart ${reference} failed: ${cause}.`;
  }
}

function restartCommand(invocation: Invocation, workloads: readonly Workload[]): string | undefined {
  const references = workloads.filter((each) => rolloutBlocker(each) === undefined).map(referenceTo);
  if (references.length === 0) return undefined;
  return kubectlCommand(invocation, `rollout restart ${references.join(" ")} ${OWN_FIELD_MANAGER}`);
}

function manualRestarts(workloads: readonly Workload[]): string[] {
  return workloads.flatMap((workload) => {
    const blocker = rolloutBlocker(workload);
    return blocker === undefined ? [] : `Delete the pods of ${referenceTo(workload)}, because ${blocker}.`;
  });
}
