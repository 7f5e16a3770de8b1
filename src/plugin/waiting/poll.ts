/**
 * Waits for the operator in the commands for a whole class. Those for one resource use `follow.ts`.
 *
 * @module
 */
import { sleep } from "../../util/wait.ts";
import type { Invocation } from "../invocation.ts";
import { SilenceNotice } from "./silence.ts";

const POLL_MS = 500;

/** What to read, and for how long. */
interface Poll<T> {
  readonly read: () => Promise<T>;
  readonly isDone: (value: T) => boolean;
  /** Shortens the command's timeout. */
  readonly limitMs?: number;
}

/** Returns the first value that is done or, after the timeout, the last one. Tells the user if the value does not change. */
export async function poll<T>(invocation: Invocation, { read, isDone, limitMs }: Poll<T>): Promise<T> {
  const { clock, timeoutMs } = invocation;
  const deadline = clock.monotonic() + Math.min(timeoutMs, limitMs ?? timeoutMs);
  let value = await read();
  const silence = new SilenceNotice(invocation, value);
  while (!isDone(value)) {
    silence.observe(value);
    if (clock.monotonic() >= deadline) break;
    await sleep(clock, POLL_MS);
    value = await read();
  }
  return value;
}
