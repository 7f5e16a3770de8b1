/**
 * Installs extensions. The operator installs only trusted extensions, and does so as the database's owner, so
 * a tenant gains no privileges from them. It never drops an extension.
 *
 * Polls do not connect to each database. Instead, the operator's metadata for the database stores each
 * extension's OID, and the shared catalog `pg_shdepend` shows whether that OID still exists.
 *
 * @module
 */
import { printable } from "../classify.ts";
import { ProviderError } from "../provider.ts";
import { UNTRACKED } from "./record.ts";
import type { CatalogEntry } from "./rows.ts";
import type { Session } from "./session.ts";
import { createExtensions } from "./statements.ts";
import { visit } from "./visit.ts";

/** Throws `rejected` unless the server has all of these extensions and marks them as trusted. */
export async function requireTrusted(session: Session, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  const trusted = await session.query<{ name: string }>(
    `SELECT name FROM pg_available_extensions JOIN pg_available_extension_versions USING (name)
    WHERE version = default_version AND trusted`,
  );
  const refused = names.find((name) => !trusted.some((row) => row.name === name));
  if (refused === undefined) return;
  throw new ProviderError(
    "rejected",
    `spec.extensions has "${printable(refused, 63)}", but the postgres provider ` +
      "installs only extensions that the server has and marks as trusted. " +
      "Ask an administrator to install it in the database or the class's template",
    { code: "InvalidParameter" },
  );
}

/**
 * Installs the missing extensions among `wanted`, in that order and in one transaction.
 *
 * @returns The OIDs of all the database's extensions by name, to be stored in the operator's metadata.
 */
export function installExtensions(
  session: Session,
  found: CatalogEntry,
  wanted: readonly string[],
): Promise<Record<string, number>> {
  return visit(session, found, async (inner) => {
    const read = async () => {
      // A tenant's trigger may have changed the search path.
      const rows = await inner.query<{ extname: string; oid: number }>(
        `SELECT extname, CASE WHEN extowner < 16384 THEN ${UNTRACKED} ELSE oid END AS oid
        FROM pg_catalog.pg_extension ORDER BY extname`,
      );
      return Object.fromEntries(rows.map(({ extname, oid }) => [extname, oid]));
    };
    const present = await read();
    const missing = [...new Set(wanted)].filter((extension) => !Object.hasOwn(present, extension));
    if (missing.length === 0) return present;
    await requireTrusted(inner, missing);
    await inner.mutate(createExtensions(found.owner, missing));
    return await read();
  });
}
