/**
 * Selects between the short and the long form of expensive tests.
 *
 * @module
 */

/**
 * True under `deno task test:long`. Without permission to read the environment, as in a plain `deno test`, it
 * is false instead of causing an error.
 */
export const LONG: boolean =
  Deno.permissions.querySync({ name: "env", variable: "LONG_TESTS" }).state === "granted" &&
  Deno.env.get("LONG_TESTS") === "1";
