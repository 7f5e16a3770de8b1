/**
 * Names what a template holds besides extensions. That could collide with a source's objects, so no load can use it.
 *
 * @module
 */
import { listed, OWN_OBJECTS } from "../dump/fidelity.ts";
import type { Session } from "../session.ts";
import { identifier } from "../statements.ts";

const OBJECTS = `SELECT type || ' ' || identity AS name
FROM (${OWN_OBJECTS}) objects (catalog, id), pg_identify_object(catalog, id, 0) ORDER BY id DESC LIMIT 4`;

/** Describes the objects in the database that `inner` visits, which was just made from `template`. */
export async function describeTemplateObjects(inner: Session, template: string): Promise<string> {
  const names = listed((await inner.query<{ name: string }>(OBJECTS)).map(({ name }) => name));
  return `The template ${identifier(template)} cannot supply extensions, because it also holds ${names}.`;
}
