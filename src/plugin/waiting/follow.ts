/**
 * Waits for the operator, and shows its progress.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { formatDuration } from "../../util/format_duration.ts";
import type { Invocation } from "../invocation.ts";
import { isStalled } from "../cluster/resource.ts";
import { SilenceNotice } from "./silence.ts";
import { sleep } from "../../util/wait.ts";
import { KubectlFailed } from "../cluster/kubectl.ts";
import type { Step } from "../terminal/step.ts";

/** How often the deadlines are checked while nothing changes, in milliseconds. */
const TICK_MS = 1_000;
/**
 * How long to retry reads while the API server fails, as during its upgrade, and the pause between attempts.
 */
const OUTAGE = { limitMs: 300_000, pauseMs: 10_000 };
/** How long `Stalled` must last to count as a refusal. At first, it can describe the time before the request. */
const STALLED_MS = 5_000;

/** What to wait for. */
export interface Goal {
  /** Says what remains to be done. Returns `undefined` if nothing does. */
  readonly remaining: (database: ExternalDatabase) => Step | string | undefined;
  /** Returns whether the request has neither an answer nor a known reason to wait. Only then is silence suspicious. */
  readonly isUnanswered?: (database: ExternalDatabase) => boolean;
  /** A sentence about what happens or what to do if the wait fails. */
  readonly advice: string;
  /** Reasons for `Stalled` that do not block the goal. */
  readonly despite?: readonly string[] | "any" | undefined;
  /** Runs if the operator cannot continue. If it withdraws the request, it returns a replacement for `advice`. */
  readonly withdraw?: (database: ExternalDatabase) => Promise<string | undefined>;
}

/** Returns the resource when it has reached the goal, or `undefined` if it is gone. Throws if it stalls or times out. */
export async function follow(
  invocation: Invocation,
  known: ExternalDatabase,
  { remaining, isUnanswered, advice, despite = [], withdraw }: Goal,
): Promise<ExternalDatabase | undefined> {
  const { databases, clock, timeoutMs, progress } = invocation;
  const deadline = clock.monotonic() + timeoutMs;
  const silence = new SilenceNotice(invocation, known.status);
  let progressAt = clock.monotonic();
  using _row = { [Symbol.dispose]: () => progress(undefined) };
  while (true) {
    const database = await readPatiently(invocation, known, deadline);
    const rest = database && remaining(database);
    if (database === undefined || rest === undefined) return database;
    const step = typeof rest === "string" ? { phase: "Waiting", detail: rest } : rest;
    progress(step);
    if (isUnanswered?.(database)) silence.observe(database.status);

    const now = clock.monotonic();
    const { detail = `The last phase was: ${step.phase}.` } = step;
    if (despite === "any" || !isStalled(database, despite)) progressAt = now;
    if (now - progressAt >= STALLED_MS) {
      throw new Error(`The operator cannot continue now. ${await withdraw?.(database) ?? advice} ${detail}`);
    }
    if (now >= deadline) throw new Error(`Timed out after ${formatDuration(timeoutMs)}. ${advice} ${detail}`);
    await databases.changed(database, TICK_MS);
  }
}

/** Like {@linkcode follow}, but also throws if the resource is gone. */
export async function reach(
  invocation: Invocation,
  database: ExternalDatabase,
  goal: Goal,
): Promise<ExternalDatabase> {
  const after = await follow(invocation, database, goal);
  if (after === undefined) throw new Error(`${database.metadata.name} was deleted.`);
  return after;
}

async function readPatiently(
  { databases, clock }: Invocation,
  known: ExternalDatabase,
  deadline: number,
): Promise<ExternalDatabase | undefined> {
  const giveUpAt = Math.min(deadline, clock.monotonic() + OUTAGE.limitMs);
  while (true) {
    try {
      return await databases.read(known);
    } catch (error) {
      if (!(error instanceof KubectlFailed) || clock.monotonic() >= giveUpAt) throw error;
      await sleep(clock, OUTAGE.pauseMs);
    }
  }
}
