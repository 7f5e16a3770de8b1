/** The values with which the contract test tries MySQL's per-database settings. @module */
import type { Database } from "../../../src/providers/provider.ts";
import type { SettingExamples } from "../../contract/provider/fixture.ts";
import type { MysqlServer } from "../support/mysql.ts";

export function settingExamples(server: MysqlServer): SettingExamples {
  const select = (expression: string) => async ({ access }: Database) => {
    const query = `SELECT ${expression} AS value FROM information_schema.schemata, mysql.user
      WHERE schema_name = '${access!.database}' AND user = '${access!.username}'`;
    return (await server.sql(query))[0]?.["value"];
  };
  return {
    encoding: { values: ["latin1", "ascii"], read: select("default_character_set_name") },
    collation: { values: ["utf8mb4_bin", "latin1_bin"], read: select("default_collation_name") },
    connectionLimit: { values: ["7", "9"], read: select("max_user_connections") },
  };
}
