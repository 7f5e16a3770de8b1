/**
 * `demo psql NAME [SQL]` runs SQL in a demo database, using the credentials in its connection Secret.
 *
 * @module
 */
// @ts-types="@types/pg"
import pg from "pg";
import { API_VERSION, PLURAL } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { alignColumns } from "../../util/columns.ts";
import { DemoClient, type ToolEnvironment } from "./tool.ts";

/** Runs `demo psql` with the given arguments. */
export async function runTool(args: readonly string[], { directory, print }: ToolEnvironment): Promise<void> {
  const [name, sql = "SELECT version()"] = args;
  if (name === undefined || sql.startsWith("\\")) {
    throw new Error(
      `Usage: demo psql NAME ["SQL"]. For the real psql, run: demo edb connect ${name ?? "NAME"}`,
    );
  }
  const api = await DemoClient.connect(directory);
  const path = `/apis/${API_VERSION}/namespaces/default/${PLURAL}/${name}`;
  const { status } = await api.request<ExternalDatabase>("GET", path);
  if (status?.binding === undefined) {
    throw new Error(
      `"${name}" has no connection Secret. The database must be Ready, and must not be simulated.`,
    );
  }
  for (const { fields, rows, command, rowCount } of await runSql(api, status.binding.name, sql)) {
    const table = fields.length > 0
      ? [fields.map((field) => field.name), ...rows]
      : [[`${command} ${rowCount ?? ""}`]];
    await print(alignColumns(table.map((row) => row.map((cell) => cell ?? ""))).join(""));
  }
}

/** Runs SQL with the credentials in a Secret of the namespace `default`, and returns each statement's result. */
export async function runSql(api: DemoClient, secret: string, sql: string): Promise<pg.QueryArrayResult[]> {
  const path = `/api/v1/namespaces/default/secrets/${secret}`;
  const { data } = await api.request<{ data: { uri: string } }>("GET", path);
  const client = new pg.Client({ connectionString: atob(data.uri), connectionTimeoutMillis: 10_000 });
  await client.connect();
  // Returning every value as text makes the output match psql.
  const query = client.query({ text: sql, rowMode: "array", types: { getTypeParser: () => String } });
  return [await query.finally(() => client.end())].flat();
}
