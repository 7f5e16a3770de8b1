/**
 * Carries settings that a tenant made with `ALTER ROLE … SET` or `ALTER DATABASE … SET` over to another role or
 * database. They are applied with only the tenant's rights, and never choose a role or load a library.
 *
 * For example, a rotation switches to a user's second login, which would otherwise lack the user's `search_path`.
 *
 * @module
 */
import type { Session } from "../session.ts";
import { asRole, identifier, literal } from "../statements.ts";

/** What settings apply to: a role, a database, or a role in one database. */
export interface Scope {
  readonly role?: string | undefined;
  readonly database?: string | undefined;
}

/** Values by the setting's name, as the server stores them. */
export type TenantSettings = Readonly<Record<string, string>>;

/** A regular expression for `name=value`, in any case, of the settings that choose a role or load a library. */
export const NEVER_CARRIED = "^(role|session_authorization|[^=]*librar(y|ies)[^=]*)=";

/** The tenant chooses the number and the length of the settings, so both are bounded. */
const SETTINGS =
  `SELECT split_part(setting, '=', 1) AS name, substr(setting, strpos(setting, '=') + 1) AS value
FROM pg_db_role_setting, unnest(setconfig) setting
WHERE setrole = CASE WHEN $1::text IS NULL THEN 0 ELSE (SELECT oid FROM pg_roles WHERE rolname = $1) END
  AND setdatabase = CASE WHEN $2::text IS NULL THEN 0 ELSE (SELECT oid FROM pg_database WHERE datname = $2) END
  AND setting !~* '${NEVER_CARRIED}' AND length(setting) <= 8192 LIMIT 100`;

/** The settings whose value is a list of identifiers. `SET` would quote the whole list as one. */
const LISTS = ["search_path", "temp_tablespaces", "local_preload_libraries", "session_preload_libraries"];

/** The errors, mostly whole classes, with which a server refuses a setting. */
export const REFUSED =
  "syntax_error_or_access_rule_violation OR data_exception OR invalid_transaction_state OR " +
  "feature_not_supported OR cant_change_runtime_param";

/** Reads the settings that may be carried over. It reads a shared catalog, so any session can ask. */
export async function settingsOf(session: Session, { role, database }: Scope): Promise<TenantSettings> {
  const rows = await session.query<Record<"name" | "value", string>>(SETTINGS, [role, database]);
  return Object.fromEntries(rows.map(({ name, value }) => [name, value]));
}

/**
 * Returns SQL that, as the role `tenant`, sets the `wanted` settings and resets the others among `present`. It skips
 * what that role may not set, such as an administrator's settings, and what this server does not accept.
 */
export function applySettings(
  tenant: string,
  { role, database }: Scope,
  wanted: TenantSettings,
  present: TenantSettings = {},
): string {
  const target = [role && `ROLE ${identifier(role)}`, database && `DATABASE ${identifier(database)}`];
  const changes = [
    ...Object.keys(present).map((name) => `RESET ${identifier(name)}`),
    ...Object.entries(wanted).map(([name, value]) => setClause(name, value)),
  ];
  const blocks = changes.map((change) =>
    `BEGIN ALTER ${target.filter(Boolean).join(" IN ")} ${change};
    EXCEPTION WHEN ${REFUSED} THEN NULL; END;`
  );
  return asRole(tenant, `DO ${literal(`BEGIN ${blocks.join(" ")} END`)}`);
}

/** Returns the clause of ALTER that sets a value as the server has stored it. */
export function setClause(name: string, value: string): string {
  return `SET ${identifier(name)} = ${(LISTS.includes(name) ? itemsOf(value) : [value]).map(literal)}`;
}

function itemsOf(list: string): string[] {
  return (list.match(/"(?:[^"]|"")*"|[^,\s]+/g) ?? [""]).map((item) =>
    item.startsWith('"') ? item.slice(1, -1).replaceAll('""', '"') : item.toLowerCase()
  );
}
