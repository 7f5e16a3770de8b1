/**
 * Waits for the operator, and prints its progress.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { sleep } from "../../util/wait.ts";
import type { Invocation } from "../invocation.ts";
import { isStalled } from "../cluster/resource.ts";
import { SilenceNotice } from "./silence.ts";

const POLL_MS = { min: 250, max: 2_000 };
/** How long `Stalled` must last to count as a refusal. At first, it can describe the time before the request. */
const STALLED_MS = 5_000;

/** What to wait for. */
export interface Goal {
  /** Says what remains to be done. Returns `undefined` if nothing does. */
  readonly remaining: (database: ExternalDatabase) => string | undefined;
  /** A sentence about what happens or what to do if the wait fails. */
  readonly advice: string;
  /** Reasons for `Stalled` that do not block the goal. */
  readonly despite?: readonly string[] | "any" | undefined;
  /** Runs if the operator cannot continue. If it withdraws the request, it returns a replacement for `advice`. */
  readonly withdraw?: (database: ExternalDatabase) => Promise<string | undefined>;
}

/** Returns the resource when it has reached the goal, or `undefined` if it is gone. Throws if it stalls or times out. */
export async function follow(
  { kubectl, clock, timeoutMs, print }: Invocation,
  { metadata: { name, uid }, status }: ExternalDatabase,
  { remaining, advice, despite = [], withdraw }: Goal,
): Promise<ExternalDatabase | undefined> {
  const start = clock.monotonic();
  const silence = new SilenceNotice({ clock, timeoutMs, print }, status);
  let [shown, progressAt] = ["", start];
  for (let pauseMs = POLL_MS.min;;) {
    await sleep(clock, pauseMs);
    const readAt = clock.monotonic();
    const database = await kubectl.find(name);
    pauseMs = nextPause(readAt - start, clock.monotonic() - readAt);
    if (database?.metadata.uid !== uid) return undefined;
    const step = remaining(database);
    if (step === undefined) return database;
    if (step !== shown) print(shown = step);
    silence.observe(database.status);

    const now = clock.monotonic();
    if (despite === "any" || !isStalled(database, despite)) progressAt = now;
    if (now - progressAt >= STALLED_MS) {
      throw new Error(`The operator cannot continue now. ${await withdraw?.(database) ?? advice} ${step}`);
    }
    if (now - start >= timeoutMs) {
      throw new Error(`Timed out after ${formatDuration(timeoutMs)}. ${advice} ${step}`);
    }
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

/** Adds about a tenth to a wait, at most. Each read starts kubectl, so a busy machine or API server gets longer pauses. */
function nextPause(waitedMs: number, readMs: number): number {
  return Math.min(Math.max(POLL_MS.min, waitedMs / 10, 5 * readMs), POLL_MS.max);
}
