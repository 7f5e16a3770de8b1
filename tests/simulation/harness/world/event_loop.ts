/**
 * Runs a simulation step by step, draining all microtasks between steps.
 *
 * It uses Deno's internal `runMicrotasks` if available. The fallback yields to the event loop after every
 * step, which is five times slower.
 *
 * @module
 */
import { setImmediate } from "node:timers";
import { type DisabledGlobals, disableGlobals } from "./globals.ts";

interface Core {
  readonly runMicrotasks?: () => void;
}

function core(): Core | undefined {
  const deno = Deno as unknown as Record<PropertyKey, { readonly core?: Core } | undefined> & {
    readonly internal?: PropertyKey;
  };
  return deno.internal === undefined ? undefined : deno[deno.internal]?.core;
}

/** Yielding to the event loop this often lets signals and unhandled rejections surface. */
const STEPS_PER_TURN = 20_000;

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/**
 * Calls `step` until it returns `false`. Rejects if `step` throws or uses a nondeterministic global such as
 * `Math.random`. With `fast: false`, yields to the event loop between steps instead of using Deno internals.
 */
export async function drive(step: () => boolean, options: { readonly fast?: boolean } = {}): Promise<void> {
  const runMicrotasks = options.fast === false ? undefined : core()?.runMicrotasks;
  if (runMicrotasks === undefined) await driveSlowly(step);
  else {
    while (await someSteps(step, runMicrotasks));
    await turn(); // Let unhandled rejections surface.
  }
}

async function driveSlowly(step: () => boolean): Promise<void> {
  const globals = disableGlobals();
  try {
    let more = true;
    while (more) {
      await turn();
      more = step();
      check(globals);
    }
  } finally {
    globals.restore();
  }
}

function someSteps(step: () => boolean, runMicrotasks: () => void): Promise<boolean> {
  return new Promise((resolve, reject) => {
    setImmediate(() => {
      const globals = disableGlobals();
      try {
        let more = true;
        for (let n = 0; more && n < STEPS_PER_TURN; n++) {
          runMicrotasks();
          more = step();
          check(globals);
        }
        resolve(more);
      } catch (error) {
        reject(error);
      } finally {
        globals.restore();
      }
    });
  });
}

function check({ misuse }: DisabledGlobals): void {
  if (misuse !== undefined) throw misuse;
}
