/**
 * Resolves the aliases that PostgreSQL accepts for encodings and locales.
 *
 * @module
 */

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
