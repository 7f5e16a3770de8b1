/**
 * Warns of the objects that run with an administrator's rights, such as a pooler's password lookup. A load gives every
 * object to the database's owner, and a superuser must never take back what a tenant could have changed.
 *
 * @module
 */
import { printable } from "../../classify.ts";
import { askToRun } from "../../sql/servers.ts";
import type { Session } from "../session.ts";
import { IS_CREATED } from "../usernames.ts";
import { READS_PASSWORDS } from "../users/import/catalogs.ts";
import { dumped, listed, withWholeStatements } from "./fidelity.ts";
import { LIMITED_OBJECTS } from "./limited_objects.ts";

/** An ordinary member of the owner role, such as an import's old login, is no administrator. Limited objects have their own notice. */
const OBJECTS = `SELECT left(identity, 300) AS name, "isLookup" FROM (
  SELECT tableoid, oid, proowner, ${READS_PASSWORDS}
    FROM pg_proc o WHERE prosecdef AND ${dumped("pg_proc")}
  UNION ALL SELECT tableoid, oid, relowner, false FROM pg_class o WHERE relkind = 'v' AND ${
  dumped("pg_class")
}
) objects (catalog, id, owner, "isLookup") JOIN pg_roles r ON r.oid = owner, pg_database, pg_identify_object(catalog, id, 0)
WHERE datname = current_database() AND schema !~ '^pg_temp' AND NOT ${IS_CREATED("rolname")}
  AND id NOT IN (SELECT id FROM (${LIMITED_OBJECTS}) limited)
  AND (rolsuper OR rolcreaterole OR NOT pg_has_role(owner, datdba, 'MEMBER')) ORDER BY 2 DESC, 1 LIMIT 20`;

/** Returns the notice about such objects in the database that `inner` visits, if it has any. */
export async function borrowedRightsNotices(inner: Session): Promise<string[]> {
  const objects = await inner.query<{ name: string; isLookup: boolean }>(OBJECTS);
  if (objects.length === 0) return [];
  const names = listed(objects.map(({ name }) => name));
  const warning =
    `After the data is loaded, these objects no longer run with an administrator's rights: ${names}. ` +
    "A pooler that looks up passwords with one of them then refuses all logins. " +
    "Drop each object that needs those rights, with any schema of its own, and reinstall it " +
    "as described in docs/reference/postgres.md#objects-of-an-administrator. " +
    "Do not just change its owner, because a tenant can alter it first.";
  // Only a password lookup is sure to break. The others may be the application's, and work with the owner's rights.
  // A tenant can choose a schema's name, and a name that was cut or escaped is no longer safely quoted.
  const drops = objects.filter(({ name, isLookup }) => isLookup && printable(name, 200) === name)
    .map(({ name }) => `DROP ROUTINE IF EXISTS ${name}`);
  if (drops.length === 0) return [warning];
  const when = "afterward, in that database, before reinstalling";
  return [withWholeStatements(drops, (some) => `${warning} ${askToRun(some.join("; "), when)}`)];
}
