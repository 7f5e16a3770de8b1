/**
 * Keeps tenants out of staging and replaced databases. These siblings share the live database's roles, so the
 * application's password would open them too. Disabling a role or ending its sessions would also hit the live database,
 * so only the grants on the sibling and the sessions in it are touched.
 *
 * @module
 */
import type { CatalogEntry } from "../catalog/entry.ts";
import { allSiblings } from "../catalog/siblings.ts";
import type { Session } from "../session.ts";
import { asRole, endTenantSessions, HALF_DROPPED, identifier, literal } from "../statements.ts";
import { force } from "./access.ts";

/** Returns SQL after which only the operator and the class's `connectRoles` can connect, so backups still work. */
export function closeSibling({ owner, row }: CatalogEntry, name: string): string {
  const database = `DATABASE ${identifier(name)}`;
  const revoke = `DECLARE holder regrole; BEGIN
    FOR holder IN SELECT DISTINCT grantee FROM pg_database, aclexplode(datacl)
      WHERE datname = ${literal(name)} AND grantee <> 0
    LOOP EXECUTE format('REVOKE ALL ON DATABASE %I FROM %s CASCADE', ${literal(name)}, holder); END LOOP;
  END`;
  const statements = [
    `REVOKE ALL ON ${database} FROM PUBLIC`,
    `DO ${literal(revoke)}`,
    `GRANT CREATE, TEMPORARY ON ${database} TO CURRENT_USER`,
    `GRANT CONNECT ON ${database} TO ${[row.operator, ...row.connect_roles].map(identifier)}`,
    // Undo the settings with which a tenant can make `pg_dumpall` skip the database or fail on it.
    `ALTER ${database} ALLOW_CONNECTIONS true IS_TEMPLATE false CONNECTION LIMIT -1`,
    `ALTER ${database} RESET local_preload_libraries`,
  ];
  return asRole(owner, statements.join("; "));
}

/** Closes siblings again, because their owner can have reopened them, and ends tenants' sessions in them. */
export async function closeSiblings(
  session: Session,
  found: CatalogEntry,
  siblings = allSiblings(found),
): Promise<void> {
  for (const { name } of siblings.filter(({ limit }) => limit !== HALF_DROPPED)) {
    await force(session, [], closeSibling(found, name));
    await session.mutate(endTenantSessions(name, []));
  }
}
