/**
 * Logs in to PostgreSQL using only a connection Secret.
 *
 * @module
 */
// @ts-types="@types/pg"
import pg from "pg";

/** Returns true if both the URI and the individual fields work. */
export async function logsInBy(secret: Readonly<Record<string, string>>): Promise<boolean> {
  const { uri, host, port, database, username, password } = secret;
  const parts = {
    host: host!,
    port: Number(port),
    database: database!,
    user: username!,
    password: password!,
  };
  for (const config of [{ connectionString: uri! }, parts]) {
    const client = new pg.Client({ ...config, connectionTimeoutMillis: 10_000 });
    client.on("error", () => {}); // Do not crash if the server stops while connected.
    try {
      await client.connect();
      const { rows } = await client.query("SELECT current_user AS who");
      if (rows[0]?.who !== username) return false;
    } catch {
      return false;
    } finally {
      await client.end().catch(() => {});
    }
  }
  return true;
}
