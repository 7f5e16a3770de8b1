/**
 * Normalizes the names of encodings, collations and locales, for which database servers accept aliases.
 *
 * @module
 */
import { uriSchemeOf } from "./engines.ts";

/** Returns the name that MySQL reports: utf8mb3 for utf8. MariaDB adds the character set to one such as uca1400_ai_ci. */
export function mysqlCharsetName(name: string): string {
  return name.toLowerCase().replace(/^utf8(?=_|$)/, "utf8mb3").replace(/^uca/, "utf8mb4_uca");
}

/** The parts of ISO 8859 that PostgreSQL calls LATIN1 to LATIN10. */
const LATIN = [1, 2, 3, 4, 9, 10, 13, 14, 15, 16];

/** PostgreSQL's names of encodings, by their aliases without punctuation. See "Character Set Support" in its manual. */
const POSTGRES_ENCODINGS = new Map([
  ...LATIN.map((part, i) => [`ISO8859${part}`, `LATIN${i + 1}`] as const),
  ...[5, 6, 7, 8].map((part) => [`ISO8859${part}`, `ISO_8859_${part}`] as const),
  ...Object.entries({ UNICODE: "UTF8", SQLASCII: "SQL_ASCII", EUCJIS2004: "EUC_JIS_2004", KOI8: "KOI8R" }),
]);

/** Returns the name that PostgreSQL reports for an encoding. It ignores case and punctuation. */
export function postgresEncodingName(name: string): string {
  const plain = name.toUpperCase().replace(/[-_]/g, "");
  return POSTGRES_ENCODINGS.get(plain) ?? plain.replace(/^WINDOWS/, "WIN").replace(/^EUC/, "EUC_");
}

/** Returns the name that PostgreSQL reports for a locale. */
export function postgresLocaleName(name: string): string {
  return name === "POSIX" ? "C" : name;
}

/** Returns whether two values of an entry in `spec.parameters` mean the same to an engine. */
export function isSameSetting(engine: string, setting: string, one: string, other: string): boolean {
  if (!["encoding", "collation", "locale"].includes(setting)) return one === other;
  const normalized = (value: string) => {
    if (uriSchemeOf(engine) === "mysql") return mysqlCharsetName(value);
    // PostgreSQL keeps the spelling of a locale's encoding, as in en_US.UTF-8 and en_US.utf8.
    return setting === "encoding"
      ? postgresEncodingName(value)
      : postgresLocaleName(value).replace(/\.utf-?8/i, ".utf8");
  };
  return normalized(one) === normalized(other);
}
