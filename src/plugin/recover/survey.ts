/**
 * Reads which of a class's databases are lost, and waits while the operator is still finding out.
 *
 * @module
 */
import type { ClassStatus, ExternalDatabaseClass } from "../../api/class_schema.ts";
import { serverOf } from "../../api/provider_id.ts";
import { offersRecovery } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { currentCondition, isLost } from "../cluster/resource.ts";
import { outageOf } from "../cluster/transfer_status.ts";
import type { Invocation } from "../invocation.ts";
import { offeredPoint, runningPoint } from "../transfer/recovery.ts";
import { poll, watchedClass } from "../waiting/poll.ts";

/** How long the operator may go without deciding about another resource, in milliseconds. */
const DECISION_TIMEOUT_MS = 60_000;

/** A class and its resources. */
export interface ClassSurvey {
  readonly spec: ExternalDatabaseClass["spec"];
  readonly status: ClassStatus;
  readonly resources: readonly ExternalDatabase[];
  /** The resources of every class. */
  readonly all: readonly ExternalDatabase[];
  /** The resources for which the operator has not yet said whether they are lost, or which data they get. */
  readonly undecided: readonly ExternalDatabase[];
}

/**
 * Waits until a survey satisfies `isDone`, and returns it. If the number of undecided resources stops
 * falling, returns the latest survey instead.
 */
export async function awaitSurvey(
  invocation: Invocation,
  isDone: (survey: ClassSurvey) => boolean,
): Promise<ClassSurvey> {
  const { kubectl, databases, name } = invocation;
  const list = async () => ({
    databaseClass: await kubectl.databaseClass(name),
    all: await kubectl.listAll(),
  });
  let listed = await list();
  const read = async () => {
    const watched = surveyOf(
      await watchedClass(invocation, listed.databaseClass),
      databases.lastKnownOf(listed.all),
    );
    if (!isDone(watched)) return watched;
    // Only a new list is sure to have every resource.
    listed = await list();
    return surveyOf(listed.databaseClass, listed.all);
  };
  let survey = surveyOf(listed.databaseClass, listed.all);
  let before = Infinity;
  while (!isDone(survey) && survey.undecided.length < before) {
    before = survey.undecided.length;
    survey = await poll(invocation, { read, isDone, limitMs: DECISION_TIMEOUT_MS });
  }
  return survey;
}

/** Returns the name of the point that `recover` takes for a resource, if it takes any. */
export function chosenPoint(invocation: Invocation, resource: ExternalDatabase): string | undefined {
  return runningPoint(resource) ?? offeredPoint(invocation, resource);
}

function surveyOf(
  { metadata: { name }, spec, status = {} }: ExternalDatabaseClass,
  all: readonly ExternalDatabase[],
): ClassSurvey {
  const resources = all.filter((each) => {
    const className = each.status?.className ?? each.spec.className;
    return className === undefined ? isPending(each) : className === name;
  });
  return {
    spec,
    status,
    resources,
    all,
    undecided: resources.filter((each) => isUndecided(each, status)),
  };
}

function isUndecided(resource: ExternalDatabase, { servers = [] }: ClassStatus): boolean {
  const { metadata, spec, status: { providerId } = {} } = resource;
  if (isPending(resource)) return true;
  if (isLost(resource)) return !offersRecovery(resource) && runningPoint(resource) === undefined;
  if (providerId === undefined || metadata.deletionTimestamp || spec.managementPolicy === "ObserveOnly") {
    return false;
  }
  // The class reports that the server is reachable, so an outage in the resource's status may be out of date.
  const isReachable = servers.some(({ identity, reachable }) =>
    reachable && identity === serverOf(providerId)
  );
  if (isReachable) return outageOf(resource) !== undefined;
  // If the class no longer has the server, the resource is about to report its database as lost.
  return servers.every(({ identity }) => identity !== undefined && identity !== serverOf(providerId));
}

function isPending(resource: ExternalDatabase): boolean {
  return (currentCondition(resource, "Ready")?.reason ?? "Pending") === "Pending";
}
