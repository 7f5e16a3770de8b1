/**
 * Describes what a failed wait found instead of what it expected.
 *
 * @module
 */
import type { ExternalDatabase } from "../../src/api/schema.ts";

const MAX_RESOURCES = 10;

/** Returns an error whose first line, which is all that the summary of CI shows, has the resources' conditions. */
export function waitFailed(
  what: string,
  resources: readonly (ExternalDatabase | undefined)[],
  details = "",
  cause?: unknown,
): Error {
  const shown = resources.filter((resource) => resource !== undefined).slice(0, MAX_RESOURCES)
    .map(({ metadata, status }) => ({ name: metadata.name, conditions: status?.conditions ?? [] }));
  const summary = shown.map(({ name, conditions }) =>
    `${name} [${conditions.map(({ type, status, reason }) => `${type}=${status}/${reason}`).join(" ")}]`
  );
  const messages = shown.flatMap(({ name, conditions }) =>
    conditions.map(({ type, message }) => `${name} ${type}: ${message}`)
  );
  const first = `Found ${summary.join(", ") || "no resource"} while waiting for: ${what}`;
  return new Error([first, ...messages, details].join("\n"), cause === undefined ? {} : { cause });
}
