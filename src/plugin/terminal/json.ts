/**
 * The output of `-o json`.
 *
 * @module
 */
import type { Invocation } from "../invocation.ts";

/** Prints a value. The escapes that `print` adds are valid in JSON. */
export function printJson({ print }: Invocation, value: object): void {
  for (const line of JSON.stringify(value, null, 2).split("\n")) print(line);
}
