/**
 * Asks the operator to read a class's servers and bucket now, for commands that cannot rely on its last poll.
 *
 * @module
 */
import type { ExternalDatabaseClass } from "../../api/class_schema.ts";
import { ANNOTATION } from "../../api/constants.ts";
import type { Invocation } from "../invocation.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { poll, watchedClass } from "../waiting/poll.ts";

/**
 * How long the operator has to answer, in milliseconds. It allows for both a server and the bucket to time
 * out.
 */
const ANSWER_TIMEOUT_MS = 300_000;

/** Returns the command's class once its status is newer than this call. Throws if the operator does not answer. */
export async function refreshClass(invocation: Invocation): Promise<ExternalDatabaseClass> {
  const { kubectl, name, clock } = invocation;
  const before = await kubectl.databaseClass(name);
  const read = () => watchedClass(invocation, before);
  const value = new Date(clock.now()).toISOString();
  await kubectl.patchClass(name, [
    before.metadata.annotations === undefined
      ? { op: "add", path: "/metadata/annotations", value: { [ANNOTATION.reconcile]: value } }
      : { op: "add", path: `/metadata/annotations/${ANNOTATION.reconcile.replace("/", "~1")}`, value },
  ]);
  // Accept any new value. If another command overwrites the annotation, the operator answers that later
  // request instead, and the status is still newer than this call.
  const earlier = [before.metadata.annotations?.[ANNOTATION.reconcile], before.status?.lastHandledReconcile];
  const isDone = ({ status }: ExternalDatabaseClass) => !earlier.includes(status?.lastHandledReconcile);
  const after = await poll(invocation, { read, isDone, limitMs: ANSWER_TIMEOUT_MS });
  if (isDone(after)) return after;
  const describe = kubectlCommand(invocation, `describe edbclass ${name}`);
  throw new Error(
    `The operator has not read the servers and the bucket. Make sure that it runs, and check "${describe}".`,
  );
}
