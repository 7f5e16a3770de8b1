/**
 * The encoding and locale of a database. A resource can override the class's, and they are fixed at creation.
 *
 * @module
 */
import * as z from "zod";
import type { Settings } from "../../api/settings.ts";
import { connectionLimit } from "../sql/definition.ts";
import { postgresEncodingName, postgresLocaleName } from "./locale_names.ts";

/** PostgreSQL's server encodings, except MULE_INTERNAL, to which a UTF-8 client cannot connect. */
const ENCODING =
  /^(UTF8|SQL_ASCII|LATIN([1-9]|10)|ISO_8859_[5-8]|WIN(866|874|125[0-8])|KOI8[RU]|EUC_(CN|JP|JIS_2004|KR|TW))$/;

// Each value is converted to the spelling that the server reports.
const encoding = z.string().overwrite(postgresEncodingName)
  .regex(ENCODING, "must be a server encoding, such as UTF8 or LATIN1");
const locale = z.string().overwrite(postgresLocaleName)
  .regex(/^[A-Za-z][\w.@-]{0,62}$/, "must be a locale name, such as C or en_US.UTF-8");

/** The parameters that `allowed.parameters` can list. */
export const PER_DATABASE = {
  encoding: { schema: encoding, hasAliases: true },
  locale: { schema: locale, hasAliases: true },
  collation: { schema: locale, hasAliases: true },
  connectionLimit: { schema: connectionLimit },
} satisfies Settings;

/** The schema of these parameters in a class, a request or a record. */
export const localeSchema = z.object({ encoding, locale, collation: locale }).partial();

/** `collation` is LC_COLLATE and `locale` is LC_CTYPE. What is absent comes from the template. */
export type Locale = z.output<typeof localeSchema>;

/** Applies a resource's settings to its class's. `locale` and `collation` each default to the other. */
export function localeOf(ofClass: Locale & { template?: string | undefined }, own: Locale = {}): Locale {
  const { locale, collation } = own.locale === undefined && own.collation === undefined ? ofClass : own;
  return {
    // Only template0 allows another encoding.
    encoding: own.encoding ?? ofClass.encoding ??
      ((ofClass.template ?? "template0") === "template0" ? "UTF8" : undefined),
    locale: locale ?? collation,
    collation: collation ?? locale,
  };
}
