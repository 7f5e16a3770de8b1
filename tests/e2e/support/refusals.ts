/**
 * Checks why a database server refused a client. Without that, a typo in a statement or a stopped server would pass
 * for a refusal.
 *
 * @module
 */
import { assertMatch, assertRejects } from "@std/assert";

/** How the PostgreSQL and MySQL drivers report each cause, as `CODE: message`. */
const CAUSES = {
  "session ended":
    /^(57P01|PROTOCOL_CONNECTION_LOST|ECONNRESET|EPIPE):|Connection (terminated|was killed)|not queryable|closed state/,
  "login refused": /^(28000|28P01|ER_ACCESS_DENIED_ERROR):|account is locked/i,
  "no privilege": /^(42501|ER_\w+ACCESS_DENIED_ERROR):/,
  /** On PostgreSQL, a ReadOnly user's transactions are read-only unless it turns that off. */
  "read-only user": /^(25006|ER_TABLEACCESS_DENIED_ERROR):/,
};

/** Asserts that a driver's call fails for this cause. A pattern is matched against `CODE: message`. */
export async function assertRefused(
  call: Promise<unknown>,
  cause: keyof typeof CAUSES | RegExp,
): Promise<void> {
  const { code = "", message } = await assertRejects(() => call) as Error & { code?: string };
  assertMatch(`${code}: ${message}`, typeof cause === "string" ? CAUSES[cause] : cause);
}
