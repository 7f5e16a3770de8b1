/**
 * Selects between the short and the long form of expensive tests.
 *
 * @module
 */

/** Returns whether an environment variable is `1`. Returns false without permission to read it, as in a plain `deno test`. */
export function isSwitchedOn(variable: string): boolean {
  return Deno.permissions.querySync({ name: "env", variable }).state === "granted" &&
    Deno.env.get(variable) === "1";
}

/** True under `deno task test:long`. */
export const LONG: boolean = isSwitchedOn("LONG_TESTS");

/** Registers a test only in the long run, so that other runs do not list it as ignored. */
export function longTest(name: string, body: () => Promise<void>): void {
  if (LONG) Deno.test(name, body);
}
