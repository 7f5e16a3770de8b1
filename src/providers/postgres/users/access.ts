/**
 * Ends tenants' access to a database when it is locked or changes hands, whatever they granted or hold open.
 *
 * Disabling the logins is not enough. Open sessions stay, and the tenant may have granted the database or its role to
 * the login of another resource. It can also keep a transaction open that blocks the operator's statements.
 *
 * @module
 */
import { printable } from "../../classify.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import { ignoreTenantError, isContended } from "../errors.ts";
import { CHOSEN, IS_CREATED, IS_TENANT } from "../usernames.ts";
import type { Session } from "../session.ts";
import {
  disableLogin,
  endBlockers,
  endSessionsOf,
  endTenantSessions,
  grantConnect,
  rejoin,
  reopenDatabase,
  revokeAccess,
  revokeRole,
  rollBackPrepared,
} from "../statements.ts";
import { visit } from "./visit.ts";

/** How often a step is repeated while a tenant works against it. */
const ATTEMPTS = 4;

/**
 * Runs mutating SQL that a tenant must not be able to block. An open transaction can hold the catalog row of
 * a role or database. If the first attempt fails, the next ones end the sessions of `roles`, and a second
 * connection ends any other tenant's session that the SQL waits for.
 */
export async function force(session: Session, roles: readonly string[], text: string): Promise<void> {
  for (let attempt = 1;; attempt++) {
    try {
      if (attempt === 1) return await session.mutate(`${rejoin(roles)}; ${text}`);
      const [own] = await session.query<{ pid: number }>("SELECT pg_backend_pid() AS pid");
      return await session.alongside(async (other) => {
        const sent = [
          other.mutate(endBlockers(own!.pid)),
          session.mutate(`${rejoin(roles)}; ${endSessionsOf(roles)}; ${text}`),
        ];
        // Let both statements end before an error releases their connections.
        await Promise.allSettled(sent);
        await Promise.all(sent);
      });
    } catch (error) {
      if (attempt === ATTEMPTS || !isContended(error)) throw error;
    }
  }
}

/**
 * Rolls back the prepared transactions that tenants left in the database or as one of `roles`. They outlive
 * their sessions and keep their locks. Returns false if there are none.
 */
export async function endPrepared(
  session: Session,
  found: CatalogEntry,
  roles: readonly string[],
): Promise<boolean> {
  const { name, owner, row } = found;
  const prepared = await session.query<Record<"gid" | "role" | "key" | "database", string>>(
    `SELECT gid, owner::text AS role, coalesce(key, owner) AS key, database::text
    FROM pg_prepared_xacts LEFT JOIN ${CHOSEN} chosen ON username = owner
    WHERE owner = ANY($2) OR (database = $1 AND ${IS_CREATED("owner")}) LIMIT 20`,
    [found.exists ? name : null, roles],
    true,
  );
  for (const { gid, role, key, database } of prepared) {
    // The rollback needs a connection to the database as the transaction's role, which the tenant may have shut out.
    if (database === name) {
      // If the transaction itself blocks this step, the database may still accept the connection.
      await session.mutate(`${reopenDatabase(name, owner, row.limit)}; ${grantConnect(owner, name, role)}`)
        .catch((error: unknown) => isContended(error) || Promise.reject(error));
    }
    // Another tenant's transaction needs that tenant's visitor. See `visit`.
    const target = { database, role, key: roles.includes(role) ? found.key : key };
    // If the transaction stays and is in the way, the statement that it blocks reports that.
    await visit(session, found, (inner) => inner.mutateAs(role, rollBackPrepared(gid)), target)
      .catch(ignoreTenantError);
  }
  return prepared.length > 0;
}

/** The ways in which tenants can still reach a database. */
interface Access {
  /** The roles that have privileges on the database. Null stands for `PUBLIC`. */
  readonly grantees: readonly (string | null)[];
  /** Memberships between the database's roles and other tenants' roles, as `[role, member]`. */
  readonly memberships: readonly (readonly [string, string])[];
  /** The other tenants' logins that can act as one of the database's roles, directly or not. */
  readonly members: readonly string[];
  /** The logins that have a session. */
  readonly sessions: readonly string[];
}

const OWN = "ANY(array(SELECT oid FROM pg_roles WHERE rolname = ANY($2)))";

/**
 * Selects {@linkcode Access}. $1 is the database, $2 lists its roles, and $3 the logins that had one of them.
 * It follows the memberships of those roles, because asking about each role is slow on a server with thousands.
 */
const ACCESS = `WITH RECURSIVE inheritors AS (SELECT member FROM pg_auth_members WHERE roleid = ${OWN}
  UNION SELECT m.member FROM inheritors JOIN pg_auth_members m ON m.roleid = inheritors.member),
crossing AS MATERIALIZED (SELECT roleid, member FROM pg_auth_members WHERE (roleid = ${OWN}) <> (member = ${OWN}))
SELECT array(SELECT DISTINCT CASE WHEN grantee <> 0 THEN pg_get_userbyid(grantee)::text END
    FROM pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba)))
    WHERE datname = $1 AND grantee <> datdba AND (grantee = 0 OR ${IS_TENANT("grantee")})) AS grantees,
  array(SELECT DISTINCT ARRAY[pg_get_userbyid(roleid), pg_get_userbyid(member)]::text[] FROM crossing
    WHERE ${IS_CREATED("pg_get_userbyid(roleid)")} AND ${IS_TENANT("crossing.member")}) AS memberships,
  array(SELECT pg_get_userbyid(member)::text FROM inheritors
    WHERE NOT member = ${OWN} AND ${IS_CREATED("pg_get_userbyid(member)")}) AS members,
  array(SELECT DISTINCT usename::text FROM pg_stat_activity
    WHERE usename = ANY($2) OR usename = ANY($3) OR (datname = $1 AND ${IS_CREATED("usename")})) AS sessions`;

/**
 * Disables the database's `roles`, revokes what `PUBLIC` and other tenants were granted, and ends their
 * sessions. Undoes the settings with which a tenant can keep the database out of backups.
 *
 * @param first SQL to commit together with disabling the roles.
 * @param kept The database's other roles, which keep their access.
 * @returns The roles whose access the operator may not end, for example because an administrator granted it.
 */
export async function endAccess(
  session: Session,
  found: CatalogEntry,
  roles: readonly string[],
  first: readonly string[],
  kept: readonly string[] = [],
): Promise<string[]> {
  const own = [...roles, ...kept];
  const { name, owner, row } = found;
  const send = (statements: readonly string[]) =>
    force(session, roles, statements.join("; ")).catch(async (error: unknown) => {
      // A prepared transaction may be one that a coordinator has decided to commit, so this is the last resort.
      if (!isContended(error) || !await endPrepared(session, found, roles)) throw error;
      await force(session, roles, statements.join("; "));
    });
  await send([...first, ...roles.map(disableLogin)]);

  // A session that has run SET ROLE keeps the role after the membership is revoked. So remember the former members.
  const former = new Set<string>();
  // A session can grant more until it ends, so repeat until nothing is left.
  for (let round = 0;; round++) {
    const values = [found.exists ? name : null, own, [...former]];
    const [access] = await session.query<Access>(ACCESS, values, true);
    const { memberships, members } = access!;
    const grantees = access!.grantees.filter((role) => role === null || !kept.includes(role));
    const sessions = access!.sessions.filter((role) => !kept.includes(role));
    const left = [...grantees, ...memberships.flat().filter((role) => !own.includes(role)), ...sessions];
    // The first round always runs, because it also undoes the tenant's settings and ends hidden sessions.
    if (round === ATTEMPTS || (round > 0 && left.length === 0)) {
      return [...new Set(left)].map((role) => printable(role ?? "PUBLIC"));
    }

    for (const member of members) former.add(member);
    await send([
      ...memberships.map(([role, member]) => revokeRole(role, member)),
      ...(found.exists ? [revokeAccess(name, owner, grantees), reopenDatabase(name, owner, row.limit)] : []),
    ]);
    await send([endTenantSessions(found.exists ? name : "", [...roles, ...former], kept)]);
  }
}

/** Returns the logins, other than superusers, `connectRoles` and the operator's, that can connect to the database. */
export async function otherLogins(session: Session, { name, exists, row }: CatalogEntry): Promise<string[]> {
  const isCreatedByOperator = IS_CREATED("rolname");
  const rows = await session.query<{ name: string }>(
    `SELECT rolname::text AS name FROM pg_roles r, pg_database d
    WHERE datname = $1 AND rolcanlogin AND NOT rolsuper AND rolname <> session_user AND NOT ${isCreatedByOperator}
      AND rolname <> ALL($2) AND has_database_privilege(r.oid, d.oid, 'CONNECT') ORDER BY 1`,
    [exists ? name : null, row.connect_roles],
  );
  return rows.map((row) => row.name);
}
