/** Reads the encoding and locale of a database. @module */
import type { LocaleOptions } from "../dump/description.ts";
import type { Session } from "../session.ts";

/** Selects the options of CREATE DATABASE that give the encoding and locale of database $1. */
const LOCALE =
  `SELECT pg_encoding_to_char(encoding) AS encoding, datctype AS lc_ctype, datcollate AS lc_collate,
  '{"c": "libc", "i": "icu", "b": "builtin"}'::json ->> (j ->> 'datlocprovider') AS locale_provider,
  CASE j ->> 'datlocprovider' WHEN 'i' THEN coalesce(j ->> 'datlocale', j ->> 'daticulocale') END AS icu_locale,
  CASE j ->> 'datlocprovider' WHEN 'b' THEN j ->> 'datlocale' END AS builtin_locale, j ->> 'daticurules' AS icu_rules
FROM pg_database d, to_jsonb(d) j WHERE datname = $1`;

/** Reads the locale of a database, if it exists. */
export async function readLocale(session: Session, name: string): Promise<LocaleOptions | undefined> {
  return (await session.query<LocaleOptions>(LOCALE, [name]))[0];
}
