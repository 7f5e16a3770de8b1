/**
 * Repairs the problems that a read has reported, because a read itself never changes a database. The report may be
 * outdated, so each repair checks under the mutex that it is still needed.
 *
 * @module
 */
import { type Database, isUnfinished } from "../../provider.ts";
import type { Call } from "../../sql/call.ts";
import type { DatabaseId } from "../../sql/names.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import { replacedOf, withRecreation } from "../catalog/siblings.ts";
import { absent, mutexHeld } from "../errors.ts";
import { isIncomplete } from "../record.ts";
import type { Server } from "../server/server.ts";
import type { Session } from "../session.ts";
import { HALF_DROPPED, RECORD_DATABASE, reopenDatabase, revokeAccess, saveRecord } from "../statements.ts";
import { force } from "../users/access.ts";
import { regainRoles } from "../users/altered_users.ts";
import { admitRoles } from "../connect_roles.ts";
import { completeSteps } from "./create.ts";

/** Completes a create that was interrupted, or that waits for an administrator. */
export function finishCreate(
  server: Server,
  id: DatabaseId,
  call: Call,
  extensions?: readonly string[],
): Promise<Database> {
  return withRoles(server, id, call, async (session, found) => {
    if (!isUnfinished(found.database)) return;
    const record = found.record!;
    // A copy gets its extensions from its source. Otherwise, the spec's current list wins over that of the first
    // attempt.
    const pendingExtensions = isIncomplete(record) ? undefined : extensions ?? record.pendingExtensions;
    const progress = { ...found, record: { ...record, pendingExtensions } };
    await completeSteps(server, session, progress, () => server.get(call, session, id));
  });
}

/** Closes a database that someone has created again by hand. By default, PostgreSQL lets every tenant connect to it. */
export function restrictAccess(server: Server, id: DatabaseId, call: Call): Promise<Database> {
  return withRoles(server, id, call, async (session, found) => {
    const { name, owner, record, row, database } = found;
    if (database.problem?.kind !== "Exposed") return;
    // Saving the new OIDs hides that the database was created again, so the record notes that fact too.
    const save = saveRecord(found, {
      ...record!,
      transfers: withRecreation(found),
      instance: row.instance ?? undefined,
    });
    const statements = [revokeAccess(name, owner), reopenDatabase(name, owner, row.limit), save];
    await force(session, [owner], statements.join("; "));
  });
}

/** Updates the grants of the class's `connectRoles` on a database, or on the record database. */
export function grant(server: Server, id: DatabaseId, call: Call): Promise<Database> {
  if (id.name === (server.parameters.recordDatabase ?? RECORD_DATABASE)) {
    return server.run(call, async (session) => {
      if (!await session.tryMutex(id.name)) throw mutexHeld();
      await server.grantRecordDatabase(session);
      throw absent(id); // The record database is no managed database.
    });
  }
  return withRoles(server, id, call, async (session, found) => {
    if (!found.database.needsGrants) return;
    const [admitted, grants] = admitRoles(found, found.record!, found.row.connect_roles);
    // `pg_dumpall` connects to replaced data too, and would fail without the grant.
    for (const { name, limit } of replacedOf(found)) {
      // Nobody can connect to a database whose DROP was interrupted.
      if (limit === HALF_DROPPED) continue;
      const [, more] = admitRoles({ ...found, name }, found.record!, found.row.connect_roles);
      grants.push(...more);
    }
    await session.mutate([...grants, saveRecord(found, admitted)].join("; "));
  });
}

/** Runs `work` under the mutex and as a member of the database's roles. Returns the database as it is afterward. */
function withRoles(
  server: Server,
  id: DatabaseId,
  call: Call,
  work: (session: Session, found: CatalogEntry) => Promise<void>,
): Promise<Database> {
  return server.run(call, async (session) => {
    if (!await session.tryMutex(id.name)) throw mutexHeld();
    const found = await server.get(call, session, id);
    await regainRoles(session, found);
    await work(session, found);
    return (await server.get(call, session, id)).database;
  });
}
