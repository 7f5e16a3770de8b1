/**
 * Helpers for the local provider's tests.
 *
 * @module
 */
// @ts-types="@types/pg"
import pg from "pg";
import { assert } from "@std/assert";
import {
  type LocalProvider,
  type LocalProviderOptions,
  openLocalProvider,
} from "../../../src/providers/local/provider.ts";
import type { CreateRequest, Database, DatabaseProvider } from "../../../src/providers/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { CALL, createRequest, waitFor } from "../../support/provider_calls.ts";

/** Creates a temporary folder that is accessible to the user who runs PostgreSQL. */
export async function newFolder(): Promise<string> {
  const folder = await Deno.makeTempDir({ prefix: "local-" });
  await Deno.chmod(folder, 0o711);
  return folder;
}

export async function providerIn(
  folder: string,
  options: Partial<LocalProviderOptions> = {},
): Promise<LocalProvider> {
  return await openLocalProvider({ clock: systemClock, random: systemRandom, folder, ...options });
}

/** Waits for a database to reach a provider state. */
export function inState(provider: DatabaseProvider, id: string, state: string): Promise<Database> {
  return waitFor(`${id} to be ${state}`, async () => {
    const database = await provider.get(id, CALL);
    return database.providerState === state ? database : undefined;
  });
}

/** Runs a statement as the database's owner. */
export async function sql<Row extends object = Record<string, unknown>>(
  { endpoint, access }: Database,
  password: string,
  text: string,
): Promise<Row[]> {
  assert(endpoint !== undefined && access !== undefined);
  const [host, port] = endpoint.split(":");
  const { username: user, database } = access;
  const client = new pg.Client({
    host: host!,
    port: Number(port),
    user,
    password,
    database,
    connectionTimeoutMillis: 10_000,
  });
  client.on("error", () => {});
  await client.connect();
  try {
    return (await client.query<Row>(text)).rows ?? [];
  } finally {
    await client.end();
  }
}

/** Returns true if the owner can log in with this password and create a table. */
export async function logsIn(database: Database, password: string): Promise<boolean> {
  try {
    await sql(database, password, "CREATE TABLE IF NOT EXISTS proof (n int)");
    return true;
  } catch (error) {
    if ((error as { code?: string }).code === "28P01") return false;
    throw error;
  }
}

/** Counts the running servers with data under `path`, using the process list. */
export async function serversUnder(path: string): Promise<number> {
  const script = Deno.build.os === "linux"
    ? 'grep -ahs "" /proc/[0-9]*/cmdline | tr "\\0" " "'
    : "ps -ww -axo args=";
  const { stdout } = await new Deno.Command("sh", { args: ["-c", script], stderr: "null" }).output();
  const lines = new TextDecoder().decode(stdout).split("\n");
  return lines.filter((line) => /^\S+\/bin\/postgres -D /.test(line) && line.includes(` -D ${path}/`)).length;
}

/** Returns a create request with a password. */
export function requestFor(change: Partial<CreateRequest> = {}): CreateRequest {
  return createRequest({ password: "Secret-0123456789abcdef", ...change });
}
