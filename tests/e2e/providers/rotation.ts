/**
 * Tests of a database's users ("logins") that every SQL engine must pass. Password rotation alternates
 * between the two logins of a user.
 */
import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { type Database, type DatabaseProvider, type Login } from "../../../src/providers/provider.ts";
import type { FaultProxy } from "../../support/fault_proxy.ts";
import {
  ALTERNATE,
  changeLogins,
  enable,
  type LoginChange,
  MAIN,
  MIGRATOR,
  other,
  READER,
  removal,
  usernameIn,
  WRITER,
} from "../../support/logins.ts";
import { CALL, classOf, retryUntil } from "../../support/provider_calls.ts";
import { LONG } from "../../support/long.ts";
import { assertRefused } from "../support/refusals.ts";
import { TestCluster } from "./cluster.ts";

/** The keys of a connection Secret that a client needs. */
export type Credentials = Readonly<Record<"username" | "password" | "database", string>>;

/** A connection as a tenant. */
export interface Client extends Disposable {
  sql(text: string): Promise<Record<string, unknown>[]>;
}

/** A server without databases, and a provider that reaches it through `proxy`. */
export interface SqlFixture {
  readonly provider: DatabaseProvider;
  readonly proxy: FaultProxy<string>;
  /** The engine and version. */
  readonly spec: { readonly engine: string; readonly version: string; readonly recoveryWindow?: string };
  /** The URL with which the operator connects to the database server. It points at `proxy`. */
  readonly url: string;
  create(): Promise<Database>;
  /** Logs in. Returns `null` if the server refuses the credentials. */
  connect(credentials: Credentials): Promise<Client | null>;
  /** Lists the databases and users that tests have left on the server. */
  leftovers(): Promise<string[]>;
}

/** Enables one of a database's users by giving it a new password, and connects as that user. */
export async function logIn(f: SqlFixture, database: Database, login: Login): Promise<Client & Credentials> {
  const password = crypto.randomUUID();
  const username = await enable(f.provider, database.id, login, password);
  const credentials = { username, database: database.access!.database!, password };
  return { ...(await f.connect(credentials))!, ...credentials };
}

export async function works(f: SqlFixture, credentials: Credentials): Promise<boolean> {
  using client = await f.connect(credentials);
  return await client?.sql("SELECT * FROM t") !== undefined;
}

export async function assertDeletes(f: SqlFixture, { id }: Database): Promise<void> {
  await f.provider.delete(id, CALL);
  assertEquals(await f.leftovers(), []);
}

/** Starts the operator as a process, and creates the resource `orders`. */
export async function startOperator({ provider: { name }, url, spec }: SqlFixture): Promise<TestCluster> {
  const cluster = await TestCluster.open();
  await using stack = new AsyncDisposableStack();
  stack.use(cluster);
  await cluster.addClass({ provider: name, allowed: { minRotationInterval: "1s" } }, { servers: url });
  await cluster.restart();
  await cluster.create("orders", spec);
  stack.move();
  return cluster;
}

/** The statement with which a login changes its own password, by engine. */
export const CHANGE_PASSWORD: Readonly<Record<string, string>> = {
  postgres: "ALTER ROLE CURRENT_USER PASSWORD 'changed'",
  mysql: "SET PASSWORD = 'changed'",
  mariadb: "SET PASSWORD = PASSWORD('changed')",
};

/** Tests of a provider, by name. */
export const LOGIN_TESTS: Readonly<Record<string, (f: SqlFixture) => Promise<void>>> = {
  async "each login can use and change the objects of the other, even after that one is disabled"(f) {
    const database = await f.create();
    const body = f.spec.engine === "postgres" ? "LANGUAGE sql SECURITY DEFINER" : "READS SQL DATA";
    for (
      const [creator, user] of [[MAIN, ALTERNATE], [ALTERNATE, MIGRATOR], [MIGRATOR, other(MIGRATOR)], [
        other(MIGRATOR),
        MAIN,
      ]] as const
    ) {
      using first = await logIn(f, database, creator);
      await first.sql("CREATE TABLE t (n INT)");
      await first.sql("CREATE VIEW v AS SELECT n FROM t");
      await first.sql(`CREATE FUNCTION total() RETURNS INT ${body} RETURN (SELECT SUM(n) FROM t)`);
      using second = await logIn(f, database, user);
      const after = await f.provider.logins!.disable!(database.id, { logins: [creator] }, CALL);
      assertEquals([usernameIn(after, creator), usernameIn(after, user), await works(f, first)], [
        undefined,
        second.username,
        false,
      ]);
      await first.sql("INSERT INTO t VALUES (1)"); // Open sessions continue.

      await second.sql("ALTER TABLE t ADD COLUMN m INT");
      assertEquals(await second.sql("SELECT n, total() AS total FROM v"), [{ n: 1, total: 1 }]);
      await second.sql("CREATE OR REPLACE VIEW v AS SELECT n, m FROM t");
      for (const object of ["FUNCTION total", "VIEW v", "TABLE t"]) await second.sql(`DROP ${object}`);
    }
    using _open = await logIn(f, database, ALTERNATE);
    await assertDeletes(f, database);
  },

  async "a read-only login reads existing and later tables, writes nothing, and is revoked with its sessions"(
    f,
  ) {
    const [database, neighbor] = [await f.create(), await f.create()];
    using primary = await logIn(f, database, MAIN);
    using alternate = await logIn(f, database, ALTERNATE);
    const tables: string[] = [];
    const createTables = async (client: Client, name: string) => {
      const schemas = f.spec.engine === "postgres" ? [`"${name} 's"`] : [];
      for (const schema of schemas) await client.sql(`CREATE SCHEMA ${schema}`);
      for (const table of [name, ...schemas.map((schema) => `${schema}.t`)]) {
        await client.sql(`CREATE TABLE ${table} (n SERIAL)`);
        await client.sql(`INSERT INTO ${table} VALUES (1)`);
        tables.push(table);
      }
    };
    await createTables(primary, "t");
    using previous = await logIn(f, database, READER);
    using reader = await logIn(f, database, other(READER));
    await createTables(primary, "later");
    await createTables(alternate, "latest");

    await reader.sql(
      "SET SESSION " + (f.spec.engine === "postgres" ? "CHARACTERISTICS AS " : "") + "TRANSACTION READ WRITE",
    );
    for (const table of tables) {
      assertEquals((await reader.sql(`SELECT * FROM ${table}`)).length, 1);
      for (
        const write of [
          `INSERT INTO ${table} VALUES (2)`,
          `UPDATE ${table} SET n = 2`,
          `DELETE FROM ${table}`,
          `TRUNCATE ${table}`,
          `DROP TABLE ${table}`,
          `CREATE TABLE ${table}2 (n INT)`,
          "CREATE TEMPORARY TABLE scratch (n INT)",
          "CREATE SCHEMA db_more",
        ]
      ) {
        await assertRefused(reader.sql(write), "no privilege");
      }
    }
    await assertRefused(f.connect({ ...reader, database: neighbor.access!.database! }), "no privilege");
    await f.provider.delete(neighbor.id, CALL);

    await f.provider.logins!.disable!(database.id, { logins: [READER] }, CALL);
    await previous.sql("SELECT * FROM t");
    await f.provider.logins!.disable!(database.id, removal(READER), CALL);
    for (const client of [previous, reader]) {
      await assertRefused(client.sql("SELECT * FROM t"), "session ended");
      assert(!await works(f, client));
    }
    await primary.sql("SELECT * FROM t");
    await assertDeletes(f, database);
  },

  async "a test login reports a wrong password and a disabled login"(f) {
    const database = await f.create();
    const refuses = async ({ username: user, password }: Credentials) =>
      await f.provider.logins!.test!(database.id, { user, password }, CALL) !== undefined;
    using primary = await logIn(f, database, MAIN);
    using reader = await logIn(f, database, READER);
    assertEquals([await refuses(primary), await refuses(reader)], [false, false]);
    await f.provider.logins!.disable!(database.id, { logins: [READER] }, CALL);
    assertEquals([await refuses({ ...primary, password: "wrong" }), await refuses(reader)], [true, true]);
    await assertDeletes(f, database);
  },
};

/** Tests that change many passwords. They are listed separately because they are slow on MySQL. */
export const SLOW_LOGIN_TESTS: typeof LOGIN_TESTS = {
  async "the published login works while a rotation is interrupted after any statement"(f) {
    for (let n = 0, reached = true; reached; n += LONG ? 1 : 3) {
      // Use a new database in each round. Only the first rotation creates the second user, and the test must
      // interrupt those statements too.
      const database = await f.create();
      using owner = await logIn(f, database, MAIN);
      await owner.sql("CREATE TABLE t (n INT)");
      reached = false;
      const interrupted = async (request: LoginChange, published: Credentials) => {
        const send = () => changeLogins(f.provider, database.id, request);
        let sent = 0;
        f.proxy.cut = () => sent++ === n ? "after" : "pass";
        await classOf(send());
        f.proxy.cut = () => "pass";
        reached ||= sent > n;
        assert(await works(f, published), `statement ${n}`);
        return (await retryUntil(send, () => true))!;
      };
      for (const login of [MAIN, WRITER]) {
        using old = await logIn(f, database, login);
        const password = crypto.randomUUID();
        const username = usernameIn(await interrupted({ login: other(login), password }, old), other(login))!;
        const credentials = { ...old, username, password };
        assert(await works(f, old));
        const after = await interrupted({ logins: [login] }, credentials);
        assertEquals([usernameIn(after, login), usernameIn(after, other(login))], [undefined, username]);
        assertEquals([await works(f, old), await works(f, credentials)], [false, true]);
      }
      await assertDeletes(f, database);
      assert(reached || n > 5);
    }
  },
};

const OVERLAP_MS = 2_000;
const ROTATIONS = LONG ? 5 : 3;

/**
 * Kills the operator at random points during several password rotations. Meanwhile, a client keeps logging in
 * with credentials that it read from the Secret a second earlier. Every attempt must succeed, because old
 * credentials stay valid for `OVERLAP_MS`.
 */
export async function rotatesWithoutFailedLogins(f: SqlFixture): Promise<void> {
  await using cluster = await startOperator(f);
  const read = async () => ({
    at: performance.now(),
    credentials: await cluster.secret("orders") as Credentials,
  });
  const reads = [await read()];
  using first = await f.connect(reads[0]!.credentials);
  await first!.sql("CREATE TABLE t (n INT)");
  const passwords = () => [...new Set(reads.map(({ credentials }) => credentials.password))];

  const failed: Credentials[] = [];
  let [running, outdatedLogins] = [true, 0];
  const client = (async () => {
    for (; running; await delay(50)) {
      const latest = await read();
      reads.push(latest);
      const { at, credentials } = reads.find(({ at }) => at >= latest.at - OVERLAP_MS / 2)!;
      const worked = await works(f, credentials);
      // Ignore a failure if the test ran so slowly that these credentials may already have expired.
      if (!worked && performance.now() - at < OVERLAP_MS) failed.push(credentials);
      if (worked && credentials.password !== latest.credentials.password) outdatedLogins++;
    }
  })();
  const kills = (async () => {
    await cluster.edit("orders", { rotation: { interval: "3s", overlap: `${OVERLAP_MS / 1_000}s` } });
    for (let rotations = 1; rotations <= ROTATIONS; rotations++) {
      // Usually kill the operator at a random SQL statement, because a kill at a random time rarely
      // interrupts a rotation.
      if (Math.random() < 0.3) await delay(Math.random() * 3_000).then(() => cluster.restart());
      else {await cluster.killAt(f.proxy, () =>
          Math.random() < 0.15, Math.random() < 0.5 ? "before" : "after");}
      const seen = passwords().length;
      await cluster.until(`rotation ${rotations}`, () => passwords().length > seen);
    }
    await cluster.edit("orders", { rotation: null });
    await cluster.until("the previous login to be disabled", async () => {
      const { password } = (await read()).credentials;
      return !await works(
        f,
        reads.findLast(({ credentials }) => credentials.password !== password)!.credentials,
      );
    });
  })().finally(() => running = false);
  await Promise.all([client, kills]);

  assertEquals(failed, []);
  assert(outdatedLogins >= ROTATIONS, `only ${outdatedLogins} logins with the previous credentials`);
  assertEquals(new Set(reads.map(({ credentials }) => credentials.username)).size, 2);
  await cluster.delete("orders");
  assertEquals(await f.leftovers(), []);
  await cluster.stop(passwords());
}
