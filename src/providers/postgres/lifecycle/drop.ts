/** Runs `DROP DATABASE`. The caller decides whether the database may be dropped. @module */
import { FORBIDDEN, isContended, sqlState } from "../errors.ts";
import type { Session } from "../session.ts";
import {
  dropDatabase,
  dropUnusedDatabase,
  endLockHolders,
  endSessionsIn,
  endTenantSessions,
} from "../statements.ts";

/** SQLSTATE object_in_use. */
const IN_USE = "55006";

/**
 * Drops a database. `WITH (FORCE)` fails if the owner may not terminate one of the sessions. That session
 * may be autovacuum, which a plain DROP cancels, so a plain DROP is the fallback.
 */
export async function drop(
  session: Session,
  name: string,
  owner: string,
  roles: readonly string[],
): Promise<void> {
  try {
    await session.mutateAs(owner, dropDatabase(name));
  } catch (failure) {
    if (sqlState(failure) !== FORBIDDEN && !isContended(failure)) throw failure;
    await session.mutate(
      `${endTenantSessions(name, roles)}; ${endSessionsIn(name)}; ${endLockHolders(name)}`,
    );
    await session.mutateAs(owner, dropUnusedDatabase(name)).catch((error: unknown) => {
      throw sqlState(error) === IN_USE ? failure : error; // The permission error is the more useful one.
    });
  }
}
