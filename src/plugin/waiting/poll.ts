/**
 * Waits for the operator in the commands for a whole class. Those for one resource use `follow.ts`.
 *
 * @module
 */
import type { ExternalDatabaseClass } from "../../api/class_schema.ts";
import { sleep } from "../../util/wait.ts";
import type { Invocation } from "../invocation.ts";
import { SilenceNotice } from "./silence.ts";

const POLL_MS = 200;

/** What to read, and for how long. */
interface Poll<T> {
  /** Reads from a watch, so that a wait starts no further kubectl. */
  readonly read: () => Promise<T>;
  readonly isDone: (value: T) => boolean;
  /** Shortens the command's timeout. */
  readonly limitMs?: number;
}

/** Returns the first value that is done or, after the timeout, the last one. Tells the user if the value does not change. */
export async function poll<T>(invocation: Invocation, { read, isDone, limitMs }: Poll<T>): Promise<T> {
  const { clock, timeoutMs, progress } = invocation;
  const deadline = clock.monotonic() + Math.min(timeoutMs, limitMs ?? timeoutMs);
  let value = await read();
  const silence = new SilenceNotice(invocation, value);
  using _row = { [Symbol.dispose]: () => progress(undefined) };
  while (!isDone(value)) {
    progress({ phase: "Waiting for the operator", isBrief: true });
    silence.observe(value);
    if (clock.monotonic() >= deadline) break;
    await sleep(clock, POLL_MS);
    value = await read();
  }
  return value;
}

/** Returns the current state of a class from the command's watch. */
export async function watchedClass(
  { classes }: Invocation,
  known: ExternalDatabaseClass,
): Promise<ExternalDatabaseClass> {
  const current = await classes.read(known);
  if (current === undefined) throw new Error(`The class ${known.metadata.name} was deleted.`);
  return current;
}
