/**
 * `kubectl edb rotate` and `reconcile` set an annotation, and wait until the status acknowledges its value.
 *
 * @module
 */
import { ANNOTATION } from "../api/constants.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import { formatDuration } from "../util/format_duration.ts";
import { sleep } from "../util/wait.ts";
import type { Invocation } from "./arguments.ts";
import { currentCondition, missingSecret, problemOf, usersOf } from "./resource.ts";

const POLL_MS = { first: 250, max: 2_000 };
/** How long `Stalled` must last to count as a refusal. At first, it can describe the time before the request. */
const STALLED_MS = 5_000;
/** The reasons for `Stalled` that concern only an update. The operator rotates passwords despite them. */
const UPDATE_PROBLEMS = [
  "DriftReported",
  "DriftNotRepairable",
  "ImmutableFieldChanged",
  "NotAllowed",
  "UpdateFailed",
];
const UNANSWERED = "Waiting for the operator.";

interface Request {
  readonly annotation: string;
  /** Says what remains to be done for this value of the annotation. Returns `undefined` if nothing does. */
  readonly remaining: (database: ExternalDatabase, value: string) => string | undefined;
  /** Reasons for `Stalled` that do not block the request. */
  readonly despite?: readonly string[];
}

/** Rotates the password of every user that has a Secret. */
export async function rotate(invocation: Invocation): Promise<void> {
  const { name, clock, timeoutMs, print } = invocation;
  const bindingsOf = (database: ExternalDatabase) =>
    usersOf(database).flatMap(({ binding }) => binding ?? []);
  // Refuse before annotating, because a request that waits would change the passwords when nobody expects it.
  const before = await unpaused(invocation);
  if (before.metadata.deletionTimestamp) throw new Error(`${name} is being deleted.`);
  if (bindingsOf(before).length === 0) throw missingSecret(before);
  if (isStalled(before, UPDATE_PROBLEMS)) throw new Error(`${name} is stalled. ${problemOf(before)}`);
  for (const { overlapEndTime: end } of bindingsOf(before)) {
    if (end === undefined || Date.parse(end) < clock.now() + timeoutMs) continue;
    throw new Error(
      `The overlap of the last rotation lasts until ${end}, and no rotation starts before then. ` +
        "Wait, or shorten spec.rotation.overlap. If the credentials have leaked, delete the Secret.",
    );
  }
  const after = await send(invocation, {
    annotation: ANNOTATION.rotatePassword,
    despite: UPDATE_PROBLEMS,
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
}

/** Skips the backoff, and waits until the resource is ready and synced, or until its deletion has finished. */
export async function reconcile(invocation: Invocation): Promise<void> {
  const { metadata: { name, deletionTimestamp } } = await unpaused(invocation);
  const after = await send(invocation, {
    annotation: ANNOTATION.reconcile,
    remaining: (database, value) =>
      problemOf(database) ?? (database.status?.lastHandledReconcile === value ? undefined : UNANSWERED),
  });
  if (after === undefined && !deletionTimestamp) throw new Error(`${name} was deleted.`);
  invocation.print(`${name} is ${after === undefined ? "deleted" : "ready and synced"}`);
}

function isStalled(database: ExternalDatabase, despite: readonly string[]): boolean {
  const stalled = currentCondition(database, "Stalled");
  return stalled !== undefined && !despite.includes(stalled.reason);
}

async function unpaused({ kubectl, name }: Invocation): Promise<ExternalDatabase> {
  const database = await kubectl.database(name);
  if (database.spec.paused) throw new Error(`${name} is paused. Set spec.paused to false to resume.`);
  return database;
}

/** Sends a request and prints its progress. Returns the resource when it is done, or `undefined` if it is gone. */
async function send(
  { kubectl, name, clock, timeoutMs, print }: Invocation,
  { annotation, remaining, despite = [] }: Request,
): Promise<ExternalDatabase | undefined> {
  const [value, start] = [new Date(clock.now()).toISOString(), clock.monotonic()];
  const { uid } = (await kubectl.annotate(name, annotation, value)).metadata;
  let [shown, progressAt] = ["", clock.monotonic()];
  for (let pauseMs = POLL_MS.first;; pauseMs = Math.min(2 * pauseMs, POLL_MS.max)) {
    await sleep(clock, pauseMs);
    const database = await kubectl.find(name);
    if (database?.metadata.uid !== uid) return undefined;
    const step = remaining(database, value);
    if (step === undefined) return database;
    if (database.metadata.annotations?.[annotation] !== value) {
      throw new Error(`Someone else changed ${annotation}. Check "kubectl edb status ${name}".`);
    }
    if (step !== shown) print(shown = step);

    const now = clock.monotonic();
    if (!isStalled(database, despite)) progressAt = now;
    const failure = now - progressAt >= STALLED_MS
      ? "The operator cannot continue now"
      : now - start >= timeoutMs && `Timed out after ${formatDuration(timeoutMs)}`;
    if (failure) throw new Error(`${failure}. The request applies as soon as it can. ${step}`);
  }
}
