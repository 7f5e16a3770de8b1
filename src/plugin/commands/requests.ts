/**
 * `kubectl edb rotate` and `reconcile` set an annotation, and wait until the status acknowledges its value.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { isOpen } from "../../api/transfer.ts";
import type { Invocation } from "../invocation.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { follow } from "../waiting/follow.ts";
import { currentCondition, isStalled, missingSecret, problemOf, usersOf } from "../cluster/resource.ts";

/** The reasons for `Stalled` that concern only an update. The operator rotates passwords despite them. */
const UPDATE_PROBLEMS = [
  "DriftReported",
  "DriftNotRepairable",
  "ImmutableFieldChanged",
  "ImportIncomplete",
  "NotAllowed",
  "UpdateFailed",
];
const UNANSWERED = "Waiting for the operator.";

interface Request {
  readonly annotation: string;
  /** Says what remains to be done for this value of the annotation. Returns `undefined` if nothing does. */
  readonly remaining: (database: ExternalDatabase, value: string) => string | undefined;
  /** Returns whether this value has neither an answer nor a known reason to wait. */
  readonly isUnanswered: (database: ExternalDatabase, value: string) => boolean;
  /** Reasons for `Stalled` that do not block the request. */
  readonly despite?: readonly string[];
}

/** Rotates the password of every user that has a Secret, except those that come from a `passwordSecretRef`. */
export async function rotate(invocation: Invocation): Promise<void> {
  const { name, clock, timeoutMs, print } = invocation;
  const bindingsOf = (database: ExternalDatabase) =>
    usersOf(database).flatMap(({ binding, passwordSecret }) => passwordSecret === undefined && binding || []);
  // Refuse before annotating, because a request that waits would change the passwords when nobody expects it.
  const before = await unpaused(invocation);
  if (before.metadata.deletionTimestamp) throw new Error(`${name} is being deleted.`);
  const unchanged = usersOf(before).filter((user) => user.passwordSecret).map((user) =>
    `The password of ${user.name ?? "the main user"} does not change, because it comes from ` +
    `secret/${user.passwordSecret}. To rotate it, change it there.`
  );
  if (bindingsOf(before).length === 0) {
    throw unchanged.length > 0 ? new Error(unchanged.join(" ")) : missingSecret(before);
  }
  if (isStalled(before, UPDATE_PROBLEMS)) throw new Error(`${name} is stalled. ${problemOf(before)}`);
  for (const { overlapEndTime: end } of bindingsOf(before)) {
    if (end === undefined || Date.parse(end) < clock.now() + timeoutMs) continue;
    throw new Error(
      `The overlap of the last rotation lasts until ${end}, and no rotation starts before then. ` +
        "Wait, or shorten spec.rotation.overlap. If the credentials have leaked, delete the Secret.",
    );
  }
  const after = await send(invocation, before, {
    annotation: ANNOTATION.rotatePassword,
    despite: UPDATE_PROBLEMS,
    isUnanswered: (database) => (currentCondition(database, "Synced")?.status ?? "True") === "True",
    remaining(database, value) {
      const bindings = bindingsOf(database);
      const waiting = bindings.filter(({ rotation }) => rotation !== value).map(({ name }) => name);
      if (bindings.length > 0 && waiting.length === 0) return undefined;
      return problemOf(database) ?? `Waiting for a new password in ${waiting.join(", ")}.`;
    },
  });
  if (after === undefined) throw new Error(`${name} was deleted.`);
  for (const { name, overlapEndTime: end } of bindingsOf(after)) {
    print(`secret/${name} rotated${end === undefined ? "" : `; the previous login works until ${end}`}`);
  }
  unchanged.forEach((line) => invocation.warn(line));
}

/** Skips the backoff, and waits until the resource is ready and synced, or until its deletion has finished. */
export async function reconcile(invocation: Invocation): Promise<void> {
  const before = await unpaused(invocation);
  const { name, deletionTimestamp } = before.metadata;
  const after = await send(invocation, before, {
    annotation: ANNOTATION.reconcile,
    isUnanswered: ({ status }, value) => status?.lastHandledReconcile !== value && !isOpen(status?.transfer),
    remaining: (database, value) =>
      problemOf(database) ?? (database.status?.lastHandledReconcile === value ? undefined : UNANSWERED),
  });
  if (after === undefined && !deletionTimestamp) throw new Error(`${name} was deleted.`);
  invocation.print(`${name} is ${after === undefined ? "deleted" : "ready and synced"}`);
}

async function unpaused({ kubectl, name }: Invocation): Promise<ExternalDatabase> {
  const database = await kubectl.database(name);
  if (database.spec.paused) throw new Error(`${name} is paused. Set spec.paused to false to resume.`);
  return database;
}

/** Sends a request and prints its progress. Returns the resource when it is done, or `undefined` if it is gone. */
async function send(
  invocation: Invocation,
  before: ExternalDatabase,
  { annotation, remaining, isUnanswered, despite }: Request,
): Promise<ExternalDatabase | undefined> {
  const { kubectl, name, clock } = invocation;
  const value = new Date(clock.now()).toISOString();
  const requested = await kubectl.patch(before, { metadata: { annotations: { [annotation]: value } } });
  return await follow(invocation, requested, {
    despite,
    isUnanswered: (database) => isUnanswered(database, value),
    advice: "The request applies as soon as it can.",
    remaining(database) {
      const step = remaining(database, value);
      if (step === undefined || database.metadata.annotations?.[annotation] === value) return step;
      const status = kubectlCommand(invocation, `edb status ${name}`);
      throw new Error(`Someone else changed ${annotation}. Check "${status}".`);
    },
  });
}
