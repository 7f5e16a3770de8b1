/**
 * The character set and collation of a database. A resource can override the class's, and the operator sets
 * them only at creation.
 *
 * @module
 */
import * as z from "zod";
import type { Settings } from "../../api/settings.ts";
import { connectionLimit } from "../sql/definition.ts";
import { mysqlCharsetName } from "./charset_names.ts";

const fullName = z.string().overwrite(mysqlCharsetName);
const encoding = fullName.regex(/^[a-z][a-z0-9]{1,31}$/, "must be a character set, such as utf8mb4");
const collation = fullName
  .regex(/^(binary|[a-z0-9]+_\w{1,50})$/, "must be a collation's full name, such as utf8mb4_bin")
  .refine((name) => name !== "utf8mb4_esperanto_ci", "is reserved for the operator"); // See MARKER_COLLATION.

/** The parameters that `allowed.parameters` can list. */
export const PER_DATABASE = {
  encoding: { schema: encoding, hasAliases: true },
  collation: {
    schema: collation,
    hasAliases: true,
    conflict: (name, { parameters: { encoding = encodingOf(name) } = {} }) =>
      mysqlCharsetName(encoding) === encodingOf(name)
        ? undefined
        : "it does not belong to spec.parameters.encoding",
  },
  connectionLimit: { schema: connectionLimit },
} satisfies Settings;

/** The schema of these parameters in a class, a request or a record. */
export const charsetSchema = z.object({ encoding, collation }).partial();

/** Without `collation`, the character set's default applies. */
export type Charset = z.output<typeof charsetSchema>;

/** Returns the character set of a collation. */
export function encodingOf(collation: string): string {
  return collation.split("_")[0]!;
}

/** Applies a resource's settings to its class's. The class's or the server's collation applies if it fits. */
export function charsetOf(ofClass: Charset, own: Charset, serverCollation: string): Charset {
  const named = ({ encoding, collation }: Charset) => encoding ?? (collation && encodingOf(collation));
  const encoding = named(own) ?? named(ofClass) ?? "utf8mb4";
  const inherited = [ofClass.collation, serverCollation].find((name) =>
    name && encodingOf(name) === encoding
  );
  return { encoding, collation: own.collation ?? inherited };
}
