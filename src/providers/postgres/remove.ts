/**
 * Deletes a database in three steps: block connections, drop the database, drop the owner role. A repeated
 * delete resumes after a crash.
 *
 * @module
 */
import { ACTIONS } from "../classify.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "./call.ts";
import { absent, sqlState } from "./errors.ts";
import type { DatabaseId } from "./names.ts";
import type { Server } from "./servers.ts";
import type { Session } from "./session.ts";
import {
  closeDatabase,
  commentOnDatabase,
  commentOnRole,
  dropDatabase,
  dropRole,
  dropUnusedDatabase,
  endSessions,
  releaseRole,
} from "./statements.ts";

const ACTION = ACTIONS.delete;

/** Deletes a managed database. Drops the owner role only if the operator created it. */
export async function remove(server: Server, id: DatabaseId, call: Call): Promise<void> {
  await server.run(call, async (session) => {
    const read = async () => {
      const found = await server.read(call, session, id.name, id.server);
      if (found === undefined) throw absent(id, ACTION);
      return found;
    };
    if (!await session.lock(id.name)) {
      if ((await read()).database.state === "Deleting") return;
      throw new ProviderError("busy", `${ACTION}: the database is locked by another session`, {
        code: "InvalidState",
      });
    }
    const { name, row, record } = await read();
    if (record === undefined) {
      throw new ProviderError("rejected", `${ACTION}: the database is not managed by this operator`, {
        code: "NotManaged",
      });
    }
    const owned = row.role === true;
    if (record.deleting !== true) {
      const comment = (owned ? commentOnRole : commentOnDatabase)(name, { ...record, deleting: true });
      // A limit of -2 marks an interrupted DROP DATABASE, after which ALTER fails.
      const close = row.database === true && row.limit !== -2;
      await session.mutate(close ? `${comment}; ${closeDatabase(name)}` : comment);
    }
    if (row.database === true) await drop(session, name);
    if (!owned) return;
    try {
      await session.mutate(dropRole(name));
    } catch (error) {
      if (sqlState(error) !== HAS_DEPENDENTS) throw error;
      // A clone of the database still needs the role, and must not block the deletion.
      await session.mutate(releaseRole(name));
    }
  });
}

/** SQLSTATE for dropping a role that owns objects in other databases. */
const HAS_DEPENDENTS = "2BP01";
/** SQLSTATE insufficient_privilege. */
const FORBIDDEN = "42501";
/** SQLSTATE object_in_use. */
const IN_USE = "55006";

/**
 * Drops a database. `WITH (FORCE)` fails if the operator may not terminate one of the sessions. That session
 * may be autovacuum, which a plain DROP cancels, so a plain DROP is the fallback.
 */
async function drop(session: Session, name: string): Promise<void> {
  try {
    await session.mutate(dropDatabase(name));
  } catch (failure) {
    if (sqlState(failure) !== FORBIDDEN) throw failure;
    await session.mutate(endSessions(name));
    await session.mutate(dropUnusedDatabase(name)).catch((error: unknown) => {
      throw sqlState(error) === IN_USE ? failure : error; // The permission error is the more useful one.
    });
  }
}
