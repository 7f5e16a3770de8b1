/**
 * Resolves the aliases that MySQL accepts for character sets and collations.
 *
 * @module
 */

/** Returns the name that MySQL reports: utf8mb3 for utf8. MariaDB adds the character set to one such as uca1400_ai_ci. */
export function mysqlCharsetName(name: string): string {
  return name.toLowerCase().replace(/^utf8(?=_|$)/, "utf8mb3").replace(/^uca/, "utf8mb4_uca");
}
