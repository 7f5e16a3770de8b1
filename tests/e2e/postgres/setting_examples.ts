/** The values with which the contract test tries PostgreSQL's per-database settings. @module */
import type { Database } from "../../../src/providers/provider.ts";
import type { SettingExamples } from "../../contract/provider/fixture.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { sql } from "./support.ts";

export function settingExamples(server: PostgresServer): SettingExamples {
  const select = (expression: string) => async ({ access }: Database) => {
    const query = `SELECT ${expression} AS value FROM pg_database d, pg_roles r
      WHERE datname = '${access!.database}' AND rolname = '${access!.username}'`;
    return (await sql(server, query))[0]?.["value"];
  };
  return {
    encoding: { values: ["LATIN1", "UTF8"], read: select("pg_encoding_to_char(encoding)") },
    locale: { values: ["C.utf8", "C"], read: select("datctype") },
    collation: { values: ["C.utf8", "C"], read: select("datcollate") },
    connectionLimit: { values: ["7", "9"], read: select("rolconnlimit") },
  };
}
