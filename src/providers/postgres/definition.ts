/**
 * The definition of the `postgres` provider.
 *
 * @module
 */
import * as z from "zod";
import type { ProviderDefinition } from "../definition.ts";
import { createLazyProvider } from "../lazy.ts";
import {
  connectionLimit,
  namePrefix,
  rebuildRecords,
  SECRET_KEYS,
  serverListOf,
  urlOptions,
} from "../sql/definition.ts";
import { localeSchema, PER_DATABASE } from "./settings.ts";
import { RECORD_DATABASES } from "./statements.ts";

const parameters = z.strictObject({
  ...urlOptions.shape,
  ...localeSchema.shape,
  connectionLimit,
  usernamePrefix: namePrefix,
  connectRoles: z.string().regex(
    /^([\w.@$-]{1,63}( *, *[\w.@$-]{1,63}){0,15})?$/,
    "must be up to 16 role names with commas between them, such as backup,pgbouncer",
  ).transform((text) => text.match(/[^, ]+/g) ?? []).optional(),
  rebuildRecords,
  recordDatabase: z.string().regex(
    new RegExp(RECORD_DATABASES),
    "must be externaldatabase_ followed by up to 46 lowercase letters, digits and _",
  ).optional(),
  template: z.string().regex(/^[ -~]{1,63}$/, "must have 1 to 63 printable ASCII characters").optional(),
  jobImage: z.string().regex(/^[a-z0-9]([\w.:/@-]|\{major\}){0,254}$/, "must be an image reference")
    .optional(),
});

/** Databases on existing PostgreSQL servers. */
export const postgres: ProviderDefinition<z.output<typeof parameters>> = {
  name: "postgres",
  secretKeys: SECRET_KEYS,
  parameters,
  settings: PER_DATABASE,
  backups: true,
  engines: ["postgres"],
  open(request, options) {
    const all = {
      ...options,
      keepsConnections: true,
      ...request.parameters,
      ...serverListOf(request),
      classId: request.classId,
    };
    const load = async () => (await import("./provider.ts")).createPostgresProvider(all);
    return createLazyProvider("postgres", load, ["logins", "undelete", "transfers"]);
  },
};
