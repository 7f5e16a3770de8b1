/**
 * Deletes a database in three steps: block connections, drop the database, drop the owner role. A repeated
 * delete resumes after a crash.
 *
 * @module
 */
import { ACTIONS } from "../classify.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "../sql/call.ts";
import { sqlState } from "./errors.ts";
import { loginRoles } from "./login.ts";
import type { DatabaseId } from "../sql/names.ts";
import { NOT_EMPTY } from "./rows.ts";
import type { Server } from "./servers.ts";
import type { Session } from "./session.ts";
import {
  closeDatabase,
  commentOnDatabase,
  commentOnRole,
  disableLogin,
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
    const read = () => server.get(call, session, id);
    if (!await session.lock(id.name)) {
      if ((await read()).database.state === "Deleting") return;
      throw new ProviderError("busy", `${ACTION}: the database is locked by another session`, {
        code: "InvalidState",
      });
    }
    const found = await read();
    const { name, owner, row, record, database } = found;
    if (record === undefined) {
      throw new ProviderError("rejected", `${ACTION}: the database is not managed by this operator`, {
        code: "NotManaged",
      });
    }
    if (database.providerState === NOT_EMPTY) {
      throw new ProviderError(
        "rejected",
        `${ACTION}: the database may hold someone else's data. Drop it manually, or set deletionPolicy to Retain`,
        { code: NOT_EMPTY },
      );
    }
    const owned = row.role === true;
    if (record.deleting !== true) {
      const next = { ...record, deleting: true };
      const comment = owned ? commentOnRole(owner, next) : commentOnDatabase(name, owner, next);
      // A connection limit of -2 marks an interrupted DROP DATABASE, after which ALTER DATABASE fails.
      const close = row.database === true && row.limit !== -2;
      await session.mutate(close ? `${comment}; ${closeDatabase(name, owner)}` : comment);
    }
    const logins = (await loginRoles(session, found)).map((role) => role.name);
    if (logins.length > 0) await session.mutate([...logins.map(disableLogin), endSessions(name)].join("; "));
    // Drop the login roles before the database where possible. An adopted database holds the operator's
    // metadata in its comment, so once it is dropped, a retried delete could no longer find the roles.
    const remaining: string[] = [];
    for (const login of logins) if (!await tryDropRole(session, login)) remaining.push(login);
    if (row.database === true) await drop(session, name, owner);
    // If another database, such as a clone, depends on a role, keep the role and stop managing it.
    for (const role of owned ? [...remaining, owner] : remaining) {
      if (!await tryDropRole(session, role)) await session.mutate(releaseRole(role));
    }
  });
}

/** Drops a role. Returns false if a database depends on it. */
async function tryDropRole(session: Session, role: string): Promise<boolean> {
  try {
    await session.mutate(dropRole(role));
    return true;
  } catch (error) {
    if (sqlState(error) !== HAS_DEPENDENTS) throw error;
    return false;
  }
}

/** SQLSTATE for dropping a role that owns objects in other databases. */
const HAS_DEPENDENTS = "2BP01";
/** SQLSTATE insufficient_privilege. */
const FORBIDDEN = "42501";
/** SQLSTATE object_in_use. */
const IN_USE = "55006";

/**
 * Drops a database. `WITH (FORCE)` fails if the owner may not terminate one of the sessions. That session
 * may be autovacuum, which a plain DROP cancels, so a plain DROP is the fallback.
 */
async function drop(session: Session, name: string, owner: string): Promise<void> {
  try {
    await session.mutateAs(owner, dropDatabase(name));
  } catch (failure) {
    if (sqlState(failure) !== FORBIDDEN) throw failure;
    await session.mutate(endSessions(name));
    await session.mutateAs(owner, dropUnusedDatabase(name)).catch((error: unknown) => {
      throw sqlState(error) === IN_USE ? failure : error; // The permission error is the more useful one.
    });
  }
}
