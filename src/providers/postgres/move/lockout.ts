/**
 * Advises how to keep other logins out of a database while it moves, and how to let them in again.
 *
 * The advice changes nothing inside the database, so the grants on its tables move with it. It prefers taking away
 * access to this one database, because a tenant decides which logins are named, and those can serve others too.
 *
 * @module
 */
import type { ProviderError } from "../../provider.ts";
import { askToRun } from "../../sql/servers.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import { listed } from "../dump/fidelity.ts";
import type { Session } from "../session.ts";
import { identifier, literal } from "../statements.ts";
import { IS_OPERATOR } from "../usernames.ts";
import { cannotMove, MAX_REFUSAL } from "./errors.ts";

/** How one login gets into the database. */
interface Access {
  readonly login: string;
  /** The grantees whose `CONNECT` it has, quoted for SQL. */
  readonly grantees: readonly string[];
  /** The statements that end and renew each membership that leads to one of the database's own roles. */
  readonly memberships: readonly Readonly<Record<"revoke" | "grant", string>>[];
  /** False if the operator would grant that access again, or if other grants can depend on it. */
  readonly isRevocable: boolean;
}

/** Selects the {@linkcode Access} of the logins $2 to database $1, whose own roles are $3 and `connectRoles` $4. */
const ACCESS = `SELECT rolname::text AS login, coalesce(grantees, '{}') AS grantees,
  coalesce(memberships, '[]') AS memberships, (is_fixed OR is_delegated) IS NOT TRUE AS "isRevocable"
FROM pg_roles r, pg_database d, LATERAL (
  SELECT array_agg(CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END) AS grantees,
    bool_or(is_grantable OR grantor <> datdba OR pg_get_userbyid(grantee) = ANY($4) OR ${
  IS_OPERATOR("grantee")
}) AS is_fixed
  FROM aclexplode(datacl) WHERE privilege_type = 'CONNECT' AND pg_get_userbyid(grantee) <> ALL($3)
    AND CASE grantee WHEN 0 THEN true ELSE pg_has_role(r.oid, grantee, 'USAGE') END
) grants, LATERAL (
  SELECT bool_or(admin_option) AS is_delegated, json_agg(json_build_object(
    'revoke', format('REVOKE %s FROM %s%s', roleid::regrole, member::regrole,
      CASE WHEN options ? 'set_option' AND grantor <> 10 THEN ' GRANTED BY ' || grantor::regrole END),
    'grant', format('GRANT %s TO %s%s', roleid::regrole, member::regrole,
      ' WITH INHERIT ' || (options ->> 'inherit_option') || ', SET ' || (options ->> 'set_option')))) AS memberships
  FROM pg_auth_members m, to_jsonb(m) options
  WHERE pg_get_userbyid(roleid) = ANY($3) AND pg_get_userbyid(member) <> ALL($3)
    AND NOT ${IS_OPERATOR("m.member")} AND pg_has_role(r.oid, member, 'MEMBER')
) roles
WHERE datname = $1 AND rolname = ANY($2) ORDER BY 1`;

/** Returns the refusal of a move while these `logins` could write. `own` lists the database's roles. */
export async function refuseWriters(
  session: Session,
  found: CatalogEntry,
  logins: readonly string[],
  own: readonly string[],
): Promise<ProviderError> {
  const all = await session.query<Access>(ACCESS, [found.name, logins, own, found.row.connect_roles]);
  const cause = `Logins that the operator cannot stop could write during the move: ${listed(logins)}. ` +
    "They keep their grants on tables if the new server has roles of the same names.";
  let text = `${cause} ${advice(found, all)}`;
  // A message that is cut would lose the way back.
  for (let count = all.length - 1; text.length > MAX_REFUSAL && count > 0; count = Math.floor(count * 0.9)) {
    const partialAdvice = advice(found, all.slice(0, count));
    text = `${cause} This covers ${count} of them, and the next refusal covers more. ${partialAdvice}`;
  }
  return cannotMove(text);
}

function advice(found: CatalogEntry, all: readonly Access[]): string {
  const disabled = all.filter(({ isRevocable }) => !isRevocable).map(({ login }) => login);
  const { revokes, grants } = changesOf(found, all.filter(({ isRevocable }) => isRevocable));
  const alter = (option: string) => disabled.map((login) => `ALTER ROLE ${identifier(login)} ${option}`);
  // A client could reconnect if its session ended before the commit.
  const close = ["BEGIN", ...alter("NOLOGIN"), ...revokes, "COMMIT", endSessions(found, disabled)];
  const undo = (statements: readonly string[], where: string) =>
    statements.length === 0 ? [] : [`To undo that, run (${where}): ${statements.join("; ")};`];
  return [
    ...disabled.length > 0
      ? [`The fix keeps ${listed(disabled)} out of every database on the old server.`]
      : [],
    askToRun(close.join("; "), "on the old server, in the database postgres"),
    ...undo(grants, "on the new server after the move, or on the old one if the database stays"),
    ...undo(alter("LOGIN"), "on the old server, once nothing writes to the old database"),
  ].join(" ");
}

/** The owner's role is set because a `REVOKE` by an administrator who is no superuser would only warn. */
function changesOf({ name, owner }: CatalogEntry, all: readonly Access[]) {
  const unique = (items: readonly string[]) => [...new Set(items)];
  const memberships = all.flatMap((each) => each.memberships);
  const revokes = unique(memberships.map(({ revoke }) => revoke));
  const grants = unique(memberships.map(({ grant }) => grant));
  const grantees = unique(all.flatMap((each) => each.grantees)).join(", ");
  if (grantees !== "") {
    const [asOwner, connect] = [`SET ROLE ${identifier(owner)}`, `CONNECT ON DATABASE ${identifier(name)}`];
    revokes.push(asOwner, `REVOKE ${connect} FROM ${grantees}`, "RESET ROLE");
    grants.push(asOwner, `GRANT ${connect} TO ${grantees}`, "RESET ROLE");
  }
  return { revokes, grants };
}

/** Ends the sessions that have outlived their access. That includes those of readers in a writer's group. */
function endSessions({ name }: CatalogEntry, disabled: readonly string[]): string {
  const isRevoked = "NOT has_database_privilege(usesysid, datid, 'CONNECT')";
  const isOut = disabled.length === 0 ? isRevoked : `(${isRevoked} OR usename IN (${disabled.map(literal)}))`;
  // The operator's role does not inherit from pg_signal_backend.
  return "SET search_path = pg_catalog; SET ROLE pg_signal_backend; SELECT pg_terminate_backend(pid) " +
    `FROM pg_stat_activity WHERE datname = ${literal(name)} AND ${isOut}; RESET ROLE`;
}
