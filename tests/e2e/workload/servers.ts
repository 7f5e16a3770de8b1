/**
 * The servers of the workload, behind one interface.
 *
 * A crash ends the server's processes but not the machine. Both engines hand their log to the operating system
 * before they acknowledge a commit, so the commit survives although the test servers do not call fsync.
 *
 * @module
 */
// @ts-types="@types/pg"
import pg from "pg";
import { leftovers, newServer, OPERATOR, RECORD_DATABASE, sql, withStore } from "../postgres/support.ts";
import { connect, startMysql } from "../support/mysql.ts";

/** The keys of a connection Secret that a login needs. */
export interface Credentials {
  readonly username: string;
  readonly password: string;
  readonly database: string;
}

/** A connection of an application. */
export interface Session extends AsyncDisposable {
  sql(text: string): Promise<Record<string, unknown>[]>;
}

/** A running server. Its class is named after its engine. */
export interface Server extends AsyncDisposable {
  readonly engine: "postgres" | "mariadb";
  readonly provider: string;
  readonly version: string;
  /** The operator's URL. */
  readonly url: string;
  readonly port: number;
  connect(credentials: Credentials): Promise<Session>;
  /** Runs a statement as a superuser. Only PostgreSQL needs to be told the `database`. */
  admin(statement: string, database?: string): Promise<Record<string, unknown>[]>;
  /** Lists what the operator made, as `database NAME`, `record NAME` (of a database) and `role NAME`. */
  objects(): Promise<string[]>;
  /** Kills the server and starts it again. */
  crash(): Promise<void>;
}

/** A wrong password or a disabled login, by PostgreSQL's SQLSTATE and MariaDB's error number. */
export const LOGIN_REFUSED = ["28P01", "28000", 1045, 1698, 4151];
/** A missing privilege, or a database that is closed or gone. */
export const ACCESS_DENIED = ["42501", "55000", "3D000", 1044, 1142];

const CONNECT_MS = 30_000;
const STATEMENT_MS = 60_000;

/** Returns false if `work` fails with one of these codes. Any other error, such as an outage, is thrown. */
export async function isAllowed(
  refusals: readonly unknown[],
  work: () => Promise<unknown>,
): Promise<boolean> {
  return await work().then(() => true, (error) => {
    if (refusals.includes(error.code) || refusals.includes(error.errno)) return false;
    throw error;
  });
}

export async function startPostgresServer(): Promise<Server> {
  const server = await withStore(await newServer(18));
  return {
    engine: "postgres",
    provider: "postgres",
    version: `${server.major}`,
    url: server.urlOf(OPERATOR),
    port: server.port,
    admin: (statement, database) => sql(server, statement, { database }),
    async connect({ username, password, database }) {
      const client = new pg.Client({
        connectionString: server.urlOf({ user: username, password, database }),
        connectionTimeoutMillis: CONNECT_MS,
        query_timeout: STATEMENT_MS,
        // Any login can override this default, so only privileges may keep it from writing.
        options: "-c default_transaction_read_only=off",
      });
      client.on("error", () => {}); // After a crash, the next statement fails too.
      await client.connect();
      return {
        sql: async (text) => (await client.query(text)).rows,
        [Symbol.asyncDispose]: () => client.end(),
      };
    },
    async objects() {
      const records = await sql(server, "SELECT database FROM externaldatabase.records", RECORD_DATABASE);
      return [...await leftovers(server), ...records.map(({ database }) => `record ${database}`)];
    },
    async crash() {
      await server.halt("SIGQUIT");
      await server.start();
    },
    [Symbol.asyncDispose]: () => server.stop(),
  };
}

export async function startMariadbServer(): Promise<Server> {
  const server = await startMysql("mariadb");
  return {
    engine: "mariadb",
    provider: "mysql",
    version: server.version,
    url: server.url("sslmode=disable"),
    port: server.port,
    admin: (statement) => server.sql(statement),
    async connect({ username, password, database }) {
      const address = { host: "127.0.0.1", port: server.port, connectTimeout: CONNECT_MS };
      const session = await connect({ ...address, user: username, password, database });
      await session.sql(`SET max_statement_time = ${STATEMENT_MS / 1_000}`);
      return { sql: session.sql, [Symbol.asyncDispose]: () => Promise.resolve(session[Symbol.dispose]()) };
    },
    async objects() {
      const rows = await server.sql(
        `SELECT CONCAT('database ', schema_name) AS name FROM information_schema.schemata WHERE schema_name LIKE 'db%'
         UNION ALL SELECT CONCAT('record ', CONVERT(name USING utf8mb3)) FROM externaldatabase.records`,
      );
      const users = await server.sql(
        `SELECT CONCAT('role ', user) AS name FROM (SELECT user FROM mysql.user UNION SELECT user FROM mysql.db) AS known
         WHERE user NOT IN ('root', 'mariadb.sys', 'edb_operator', 'everyone')`,
      );
      return [...rows, ...users].map(({ name }) => name!);
    },
    crash: server.crash,
    [Symbol.asyncDispose]: server[Symbol.asyncDispose],
  };
}
