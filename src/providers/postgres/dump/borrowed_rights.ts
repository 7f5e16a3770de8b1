/**
 * Warns of the objects that run with an administrator's rights, such as a pooler's password lookup. A load gives every
 * object to the database's owner, and a superuser must never take back what a tenant could have changed.
 *
 * @module
 */
import type { Session } from "../session.ts";
import { IS_CREATED } from "../usernames.ts";
import { READS_PASSWORDS } from "../users/import/catalogs.ts";
import { dumped, listed } from "./fidelity.ts";
import { LIMITED_OBJECTS } from "./limited_objects.ts";

/** An ordinary member of the owner role, such as an import's old login, is no administrator. Limited objects have their own notice. */
const OBJECTS = `SELECT left(identity, 300) AS name FROM (
  SELECT tableoid, oid, proowner, ${READS_PASSWORDS}
    FROM pg_proc o WHERE prosecdef AND ${dumped("pg_proc")}
  UNION ALL SELECT tableoid, oid, relowner, false FROM pg_class o WHERE relkind = 'v' AND ${
  dumped("pg_class")
}
) objects (catalog, id, owner, is_lookup) JOIN pg_roles r ON r.oid = owner, pg_database, pg_identify_object(catalog, id, 0)
WHERE datname = current_database() AND schema !~ '^pg_temp' AND NOT ${IS_CREATED("rolname")}
  AND id NOT IN (SELECT id FROM (${LIMITED_OBJECTS}) limited)
  AND (rolsuper OR rolcreaterole OR NOT pg_has_role(owner, datdba, 'MEMBER')) ORDER BY is_lookup DESC, 1 LIMIT 4`;

/** Returns the notice about such objects in the database that `inner` visits, if it has any. */
export async function borrowedRightsNotices(inner: Session): Promise<string[]> {
  const objects = await inner.query<{ name: string }>(OBJECTS);
  if (objects.length === 0) return [];
  const names = listed(objects.map(({ name }) => name));
  return [
    `After the data is loaded, these objects no longer run with an administrator's rights: ${names}. ` +
    "A pooler that looks up passwords with one of them then refuses all logins. " +
    "After the load, drop each object that needs those rights, with any schema of its own, and reinstall it " +
    "as described in docs/reference/postgres.md#objects-of-an-administrator. " +
    "Do not just change its owner, because a tenant can alter it first.",
  ];
}
