/**
 * The definition of the `mysql` provider.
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
import { charsetSchema, PER_DATABASE } from "./settings.ts";

const parameters = z.strictObject({
  ...urlOptions.shape,
  ...charsetSchema.shape,
  connectionLimit,
  prefix: namePrefix,
  usernamePrefix: namePrefix,
  rebuildRecords,
  template: z.never("is not supported by the mysql provider, because MySQL has no templates. Remove it")
    .optional(),
});

/** Databases on existing MySQL and MariaDB servers. */
export const mysql: ProviderDefinition<z.output<typeof parameters>> = {
  name: "mysql",
  secretKeys: SECRET_KEYS,
  parameters,
  settings: PER_DATABASE,
  engines: ["mysql", "mariadb"],
  open(request, options) {
    const all = { ...options, keepsConnections: true, ...request.parameters, ...serverListOf(request) };
    const load = async () => (await import("./provider.ts")).createMysqlProvider(all);
    return createLazyProvider("mysql", load, ["logins", "undelete"]);
  },
};
