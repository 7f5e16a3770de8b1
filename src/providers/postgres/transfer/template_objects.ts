/**
 * Names what a template holds besides extensions. That could collide with a source's objects, so no load can use it.
 *
 * @module
 */
import { printable } from "../../classify.ts";
import { askToRun } from "../../sql/servers.ts";
import { dumped, listed, OWN_OBJECTS, withWholeStatements } from "../dump/fidelity.ts";
import type { Session } from "../session.ts";
import { identifier } from "../statements.ts";

/** Newer objects can depend on older ones. A schema without extensions goes as a whole, because it could collide too. */
const OBJECTS = `SELECT type || ' ' || identity AS name,
  CASE WHEN nspname <> 'public' AND ${
  dumped("pg_namespace")
} AND o.oid NOT IN (SELECT extnamespace FROM pg_extension)
    THEN format('DROP SCHEMA IF EXISTS %I CASCADE', nspname) ELSE format('DROP %s IF EXISTS %s', upper(type), identity) END AS fix
FROM (${OWN_OBJECTS}) objects (catalog, id, namespace) JOIN pg_namespace o ON o.oid = namespace,
  pg_identify_object(catalog, id, 0) ORDER BY id DESC LIMIT 100`;

/** Describes the objects in the database that `inner` visits, which was just made from `template`. */
export async function describeTemplateObjects(inner: Session, template: string) {
  const objects = await inner.query<{ name: string; fix: string }>(OBJECTS);
  const [quoted, names] = [identifier(template), listed(objects.map(({ name }) => name))];
  const cause = `The template ${quoted} cannot supply extensions, because it also holds ${names}.`;
  const keepOut = "To keep such objects from coming back, see docs/reference/postgres.md#templates.";
  const where = "in the template on each server, unless new databases need these objects";
  const drops = [...new Set(objects.map(({ fix }) => printable(fix)))];
  const withFix = withWholeStatements(
    drops,
    (some) => `${cause} ${askToRun(some.join("; "), where)} ${keepOut}`,
  );
  return { cause, withFix };
}
