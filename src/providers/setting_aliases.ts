/**
 * Compares the values of settings for which database servers accept several names.
 *
 * @module
 */
import { uriSchemeOf } from "../api/engines.ts";
import { mysqlCharsetName } from "./mysql/charset_names.ts";
import { postgresEncodingName, postgresLocaleName } from "./postgres/locale_names.ts";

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
