/**
 * The PostgreSQL benchmark's baseline: the SQL that gives a tenant a database, without Kubernetes.
 *
 * @module
 */
// @ts-types="@types/pg"
import pg from "pg";
import { POOL_SIZE } from "../../src/providers/sql/call.ts";
import { OPERATOR } from "../../tests/e2e/postgres/support.ts";
import type { PostgresServer } from "../../tests/e2e/support/postgres.ts";

/** Connects, runs one query and disconnects. Throws if the server refuses the login. */
export async function logIn(uri: string): Promise<void> {
  const client = new pg.Client({ connectionString: uri });
  await client.connect();
  try {
    await client.query("SELECT 1");
  } finally {
    await client.end();
  }
}

/** Creates and drops databases with the operator's role, and with as many connections as the operator has. */
export class BareSql implements AsyncDisposable {
  readonly #pool: pg.Pool;

  constructor(private readonly server: PostgresServer) {
    this.#pool = new pg.Pool({ connectionString: server.urlOf(OPERATOR), max: POOL_SIZE });
  }

  /** Creates a database that only its owner can connect to, and returns the owner's URI. */
  async create(name: string): Promise<string> {
    const password = crypto.randomUUID();
    await this.#send(
      `CREATE ROLE "${name}" LOGIN PASSWORD '${password}'; GRANT "${name}" TO CURRENT_USER`,
      `CREATE DATABASE "${name}" OWNER "${name}" TEMPLATE template0`,
      `SET LOCAL ROLE "${name}"; REVOKE ALL ON DATABASE "${name}" FROM PUBLIC`,
    );
    return this.server.urlOf({ user: name, password, database: name });
  }

  /** Drops a database and its owner. */
  delete(name: string): Promise<void> {
    return this.#send(
      `SET ROLE "${name}"`,
      `DROP DATABASE "${name}" WITH (FORCE)`,
      `RESET ROLE; DROP ROLE "${name}"`,
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#pool.end();
  }

  async #send(...statements: string[]): Promise<void> {
    const client = await this.#pool.connect();
    try {
      for (const statement of statements) await client.query(statement);
    } finally {
      client.release();
    }
  }
}
