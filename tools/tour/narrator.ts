/**
 * Everything that the tour prints.
 *
 * @module
 */
import { wrap } from "../../src/plugin/terminal/wrap.ts";
import { systemClock } from "../../src/util/clock.ts";
import { sleep } from "../../src/util/wait.ts";

const READING_MS = 4_000;
/** With its indent, a line fits 100 columns. */
const TEXT_WIDTH = 97;

/** Starts a scene. */
export function heading(text: string): void {
  console.log("\n%c%s", "font-weight: bold", text);
}

/** Explains what happens next. */
export function say(text: string): void {
  for (const line of wrap(text, TEXT_WIDTH)) console.log("   %s", line);
}

/** Shows a state that an actor has entered. */
export function showState(path: string): void {
  console.log("     %c→ %s", "color: cyan", path);
}

/** Shows that an actor has crashed. */
export function showCrash(error: string): void {
  console.log("     %c! The actor crashed: %s", "color: yellow", error);
}

/** Shows an observed value, or throws if it is not the expected one. */
export function check<T>(label: string, observed: T, expected: T): void {
  if (observed !== expected) throw new Error(`${label}: expected ${expected}, but found ${observed}`);
  console.log("   %c✓%c %s: %s", "color: green", "", label, String(observed));
}

/** Gives someone who watches on a terminal the time to read. */
export async function pauseForReading(): Promise<void> {
  if (Deno.stdout.isTerminal()) await sleep(systemClock, READING_MS);
}

/** Waits for a line or the end of the input. `prompt()` would block the operator and its dashboard. */
export async function waitForEnter(action = "continue"): Promise<void> {
  console.log("\n%cPress Enter to %s.", "color: gray", action);
  const byte = new Uint8Array(1);
  while (await Deno.stdin.read(byte) !== null) {
    if (byte[0] === "\n".charCodeAt(0)) return;
  }
}
