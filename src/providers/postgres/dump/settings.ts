/**
 * Gives a copy the settings of its source and of the source's owner. They wait in the copy's record until it is
 * complete, because a setting such as `array_nulls` would change what the restore stores.
 *
 * @module
 */
import type { CatalogEntry } from "../catalog/entry.ts";
import { identifier } from "../statements.ts";
import { listed } from "./fidelity.ts";
import type { Session } from "../session.ts";
import { applySettings, settingsOf, type TenantSettings } from "../server/tenant_settings.ts";

/** The settings of a database, and those of its owner in it. */
export type CopySettings = Readonly<Record<"database" | "owner", TenantSettings>>;

/** PostgreSQL's default. */
export const DEFAULT_SEARCH_PATH = '"$user", public';

const NONE: CopySettings = { database: {}, owner: {} };
/** The most characters of JSON that the settings may add to a record, which every poll reads. */
const MAX_LENGTH = 16_384;

/** Selects the names of all settings of database $1 and of its owner $2, including those that are never copied. */
const NAMES =
  `SELECT DISTINCT left(split_part(unnest(setconfig), '=', 1), 200) AS name FROM pg_db_role_setting
WHERE (setdatabase = 0 OR setdatabase = (SELECT oid FROM pg_database WHERE datname = $1))
  AND (pg_get_userbyid(setrole) = $2 OR setrole = 0 AND setdatabase <> 0) ORDER BY 1 LIMIT 500`;

/** The settings that may be copied from a database, and the names of all that it has. */
export interface SourceSettings {
  readonly wanted: CopySettings;
  readonly names: readonly string[];
}

/** Returns whether settings are short enough to wait in a record. */
export function fitsRecord(settings: CopySettings): boolean {
  return JSON.stringify(settings).length <= MAX_LENGTH;
}

/** Reads the settings of a database. */
export async function readSettings(session: Session, { name, owner }: CatalogEntry): Promise<SourceSettings> {
  const wanted = {
    database: await settingsOf(session, { database: name }),
    owner: {
      ...await settingsOf(session, { role: owner }),
      ...await settingsOf(session, { role: owner, database: name }),
    },
  };
  const names = (await session.query<{ name: string }>(NAMES, [name, owner])).map((row) => row.name);
  return { wanted: fitsRecord(wanted) ? wanted : NONE, names };
}

/**
 * Adds the schema that is named after the source's owner to the search path, because `$user` means another role in
 * a copy. Renaming the schema instead would break the queries and functions that name it.
 */
export function withOwnerSchema({ wanted, names }: SourceSettings, schema: string): SourceSettings {
  const extend = (settings: TenantSettings): TenantSettings => {
    const path = settings.search_path?.replace('"$user"', (user) => `${user}, ${identifier(schema)}`);
    return path === undefined ? settings : { ...settings, search_path: path };
  };
  const database = extend({ search_path: DEFAULT_SEARCH_PATH, ...wanted.database });
  return {
    wanted: { database, owner: extend(wanted.owner) },
    names: [...new Set([...names, "search_path"])],
  };
}

/** Returns SQL that, with only the owner's rights, replaces the `present` settings of a database with `wanted`. */
export function setSettings({ name, owner }: CatalogEntry, wanted = NONE, present = NONE): string {
  return `${applySettings(owner, { database: name }, wanted.database, present.database)}; ` +
    applySettings(owner, { role: owner, database: name }, wanted.owner, present.owner);
}

/** Tries a source's settings on the empty target. Returns those that it accepts, and a notice about the others. */
export async function trySettings(session: Session, target: CatalogEntry, source: SourceSettings) {
  if (source.names.length === 0) return { settings: undefined, notices: [] };
  await session.mutate(setSettings(target, source.wanted));
  const { wanted: settings, names } = await readSettings(session, target);
  // Remove the settings again, so that they do not affect the load.
  await session.mutate(setSettings(target, NONE, source.wanted));
  const lost = source.names.filter((name) => !names.includes(name));
  const lostNames = listed(lost);
  const notice =
    `The settings ${lostNames} of the source or its owner were not copied. Ask an administrator to set them if the copy needs them.`;
  return { settings, notices: lost.length === 0 ? [] : [notice] };
}
