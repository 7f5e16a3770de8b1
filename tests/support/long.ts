/**
 * Selects between the short and the long form of expensive tests.
 *
 * @module
 */

/** True under `deno task test:long`. Reading it needs no permission, so plain `deno test` can import it. */
export const LONG: boolean =
  Deno.permissions.querySync({ name: "env", variable: "LONG_TESTS" }).state === "granted" &&
  Deno.env.get("LONG_TESTS") === "1";
