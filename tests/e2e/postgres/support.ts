/**
 * Helpers for the PostgreSQL provider's tests. The operator's role has only the documented privileges.
 *
 * @module
 */
// @ts-types="@types/pg"
import pg from "pg";
import {
  createPostgresProvider,
  type PostgresProvider,
  type PostgresProviderOptions,
} from "../../../src/providers/postgres/provider.ts";
import type { CreateRequest } from "../../../src/providers/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { LONG } from "../../support/long.ts";
import { CALL, createRequest } from "../../support/provider_calls.ts";
import {
  cheapVerifier,
  type PostgresMajor,
  type PostgresOptions,
  type PostgresServer,
  startPostgres,
} from "../support/postgres.ts";
import { runOrThrow } from "../support/process.ts";
import { USUAL_POSTGRES } from "../support/server_settings.ts";

/** The operator's role on every server; its password needs escaping in a URL. */
export const OPERATOR = { user: "edb operator", password: "s3cret/?#@%" };

/** The operator's own database, for {@linkcode sql}. */
export const RECORD_DATABASE = { database: "externaldatabase" };

/** Revokes every membership of the operator, except that in the role `legacy`. */
export const REVOKE_MEMBERSHIPS = `DO $$ DECLARE held regrole; BEGIN
  FOR held IN SELECT DISTINCT roleid FROM pg_auth_members
    WHERE member = '"${OPERATOR.user}"'::regrole AND pg_get_userbyid(roleid) <> 'legacy'
  LOOP EXECUTE format('REVOKE %s FROM "${OPERATOR.user}" CASCADE', held); END LOOP; END $$`;

const servers = new Map<PostgresMajor, Promise<PostgresServer>>();

/** Returns a server shared by the tests of one isolate. It stops when the test process exits. */
export function sharedServer(major: PostgresMajor): Promise<PostgresServer> {
  let server = servers.get(major);
  if (server === undefined) servers.set(major, server = newServer(major).then(withStore));
  return server;
}

/** Starts a dedicated server and creates the operator's role. */
export async function newServer(major: PostgresMajor, options?: PostgresOptions): Promise<PostgresServer> {
  const server = await startPostgres(major, options);
  const verifier = cheapVerifier(OPERATOR.password);
  await sql(
    server,
    `CREATE ROLE "${OPERATOR.user}" LOGIN NOINHERIT CREATEDB CREATEROLE PASSWORD '${verifier}'`,
  );
  return server;
}

/**
 * Restarts a server with TLS, using server.crt and server.key from its folder. `hba` is the pg_hba.conf
 * connection type to accept.
 */
export async function serveTls(server: PostgresServer, hba = "hostssl"): Promise<void> {
  const script = `cp server.crt server.key data && chown --reference=data data/server.* &&
    echo 'ssl = on' >> data/postgresql.conf && echo '${hba} all all all scram-sha-256' > data/pg_hba.conf`;
  await server.halt();
  await runOrThrow("sh", ["-c", script], { cwd: server.dir });
  await server.start();
}

/** Runs SQL, by default as the superuser. */
export async function sql<Row extends object = Record<string, unknown>>(
  server: Pick<PostgresServer, "urlOf">,
  text: string,
  part: Parameters<PostgresServer["urlOf"]>[0] = {},
): Promise<Row[]> {
  const client = new pg.Client({ connectionString: server.urlOf(part), connectionTimeoutMillis: 10_000 });
  client.on("error", () => {}); // If the server ends the session before the query, that fails too.
  await client.connect();
  try {
    await client.query(USUAL_POSTGRES);
    const result = await client.query<Row>(text);
    return result.rows ?? [];
  } finally {
    await client.end();
  }
}

/** Lists the roles and databases created since setup, except the operator's own. */
export async function leftovers(server: PostgresServer): Promise<string[]> {
  const rows = await sql<{ name: string }>(
    server,
    `SELECT 'role ' || rolname AS name FROM pg_roles WHERE rolname NOT LIKE 'pg\\_%'
       AND rolname NOT IN ('admin', '${OPERATOR.user}')
     UNION ALL SELECT 'database ' || datname FROM pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1', '${RECORD_DATABASE.database}')
     ORDER BY 1`,
  );
  return rows.map(({ name }) => name);
}

/** Creates a provider for the given server URLs. */
export function providerOn(
  urls: string | readonly string[],
  options: Partial<PostgresProviderOptions> = {},
): PostgresProvider & AsyncDisposable {
  const text = typeof urls === "string" ? urls : urls.join("\n");
  const provider = createPostgresProvider({
    clock: systemClock,
    readServers: () => Promise.resolve(text),
    ...options,
  });
  return { ...provider, [Symbol.asyncDispose]: provider.close };
}

/** Makes the operator create its own database, so that later calls send only their usual statements. */
export async function withStore(server: PostgresServer): Promise<PostgresServer> {
  await using provider = providerOn(server.urlOf(OPERATOR));
  await provider.delete((await provider.create(requestFor(server), CALL)).id, CALL);
  return server;
}

/** The oldest and newest supported versions. Only the long run repeats version-independent tests on both. */
export const MAJORS = LONG ? [14, 18] as const : [18] as const;

/** Like {@linkcode MAJORS}, for tests that need the server's client programs. */
export const TRANSFER_MAJORS = LONG ? [15, 18] as const : [18] as const;

/** Returns a create request for the server's version. */
export function requestFor(server: PostgresServer, change: Partial<CreateRequest> = {}): CreateRequest {
  return createRequest({ version: String(server.major), ...change });
}

/** Returns true if the owner can log in with this password and create a table. */
export async function logsIn(server: PostgresServer, user: string, password: string): Promise<boolean> {
  try {
    await sql(server, "CREATE TABLE IF NOT EXISTS proof (n int)", { user, password, database: user });
    return true;
  } catch (error) {
    if ((error as { code?: string }).code === "28P01") return false;
    throw error;
  }
}

/** Returns a query for the `name` of the group role through which a user has its privileges. */
export function selectGroupOf(username: string): string {
  return `SELECT roleid::regrole AS name FROM pg_auth_members WHERE member = '${username}'::regrole`;
}
