/**
 * Gives the roles in the class parameter `connectRoles` the right to connect to the store and the class's databases.
 *
 * The operator revokes only what it granted. A record lists those roles for its database. Classes can share a
 * store, so the comment on the store's schema lists them for each class.
 *
 * @module
 */
import * as z from "zod";
import { tryParseJson } from "../../util/json.ts";
import type { DatabaseRecord } from "./record.ts";
import type { Session } from "./session.ts";
import { among, asRole, identifier, literal, STORE } from "./statements.ts";
import { REACHES_TENANT } from "./role_names.ts";

/** Returns SQL for those of the `roles` that exist and may get the grant. */
export const ACCEPTED = (roles: readonly string[]) =>
  roles.length === 0
    ? "'{}'::text[]"
    : `array(SELECT rolname::text FROM pg_roles r WHERE rolname = ${among(roles)}
    AND rolname NOT IN (session_user, 'pg_database_owner') AND NOT ${REACHES_TENANT("r.oid")} ORDER BY 1)`;

/** Returns SQL that is true if one of the `roles`, an array, has no grant of its own on the database `d`. */
export const LACKS_GRANT = (roles: string) =>
  `EXISTS (SELECT FROM unnest(${roles}) wanted
    WHERE (d.datacl @> makeaclitem(to_regrole(quote_ident(wanted)), d.datdba, 'CONNECT', false)) IS NOT TRUE)`;

/** Returns the cause and the fix if one of the `listed` roles is not `accepted`. */
export function refusedRole(accepted: readonly string[], listed: readonly string[] = []): string | undefined {
  const role = listed.find((each) => !accepted.includes(each));
  return role &&
    `The role "${role}" in connectRoles does not exist, is the operator's own, or is one that a ` +
      "tenant has or can become. Ask an administrator to correct the role or the class's parameters.";
}

/** Returns the statements that move a database's grants from the roles `before` to the roles `after`. */
function regrant(name: string, owner: string, before: readonly string[], after: readonly string[]): string[] {
  const on = `CONNECT ON DATABASE ${identifier(name)}`;
  const statements = [
    ...before.filter((role) => !after.includes(role) && role !== owner).map((role) =>
      `DO ${
        literal(`BEGIN REVOKE ${on} FROM ${identifier(role)}; EXCEPTION WHEN undefined_object THEN NULL; END`)
      }`
    ),
    ...after.map((role) => `GRANT ${on} TO ${identifier(role)}`),
  ];
  return statements.length === 0 ? [] : [asRole(owner, statements.join("; "))];
}

/** Returns the record that lists the `roles`, and the statements to commit with it. */
export function admitRoles(
  { name, owner }: Readonly<Record<"name" | "owner", string>>,
  record: DatabaseRecord,
  roles: readonly string[],
): [DatabaseRecord, string[]] {
  const connectRoles = roles.length === 0 ? undefined : roles;
  return [{ ...record, connectRoles }, regrant(name, owner, record.connectRoles ?? [], roles)];
}

const byClass = z.record(z.string(), z.array(z.string())).catch({});

/**
 * Returns the statements that bring the store's grants up to date for the class with this ID, if any are needed.
 * To run them, hold the lock on the store's name.
 */
export async function storeGrants(
  session: Session,
  classId: string,
  roles: readonly string[],
): Promise<string[]> {
  const [row] = await session.query<
    Record<"name" | "owner" | "note", string> & { accepted: string[]; lacks: boolean }
  >(
    `SELECT datname::text AS name, pg_get_userbyid(datdba)::text AS owner, accepted, ${
      LACKS_GRANT("accepted")
    } AS lacks,
      coalesce(obj_description(to_regnamespace('${STORE}'), 'pg_namespace'), '') AS note
    FROM pg_database d, (SELECT ${ACCEPTED(roles)} AS accepted) a WHERE datname = current_database()`,
  );
  const { name, owner, note, accepted, lacks } = row!;
  const { [classId]: before = [], ...others } = byClass.parse(tryParseJson(note));
  if (!lacks && `${before}` === `${accepted}`) return [];
  const unneeded = before.filter((role) => !Object.values(others).flat().includes(role));
  const comment = `COMMENT ON SCHEMA ${STORE} IS ${
    literal(JSON.stringify({ ...others, [classId]: accepted }))
  }`;
  return [...regrant(name, owner, unneeded, accepted), asRole(owner, comment)];
}
