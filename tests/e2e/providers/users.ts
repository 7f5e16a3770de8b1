/** Tests of the access levels of `spec.users`, and of removing a user, that every SQL engine must pass. */
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { Login } from "../../../src/providers/provider.ts";
import { SLOTS } from "../../../src/providers/sql/logins.ts";
import { read } from "../../docs/support.ts";
import {
  ALTERNATE,
  changeLogins,
  type LoginChange,
  MAIN,
  MIGRATOR,
  other,
  READER,
  removal,
  usernameIn,
  WRITER,
} from "../../support/logins.ts";
import { CALL, classOf, failure, retryUntil } from "../../support/provider_calls.ts";
import { LONG } from "../../support/long.ts";
import { assertRefused } from "../support/refusals.ts";
import { assertDeletes, type Client, logIn, type SqlFixture, works } from "./rotation.ts";

/** Asserts that the server refuses each statement for lack of a privilege. */
export async function assertDenied(client: Client, ...statements: string[]): Promise<void> {
  for (const text of statements) await assertRefused(client.sql(text), "no privilege");
}

const isPostgres = (f: SqlFixture) => f.spec.engine === "postgres";

/** Returns the statement that creates a procedure that empties table `t` with its creator's privileges. */
const emptier = (f: SqlFixture) =>
  `CREATE PROCEDURE wipe() ${isPostgres(f) ? "LANGUAGE sql SECURITY DEFINER AS 'TRUNCATE t'" : "TRUNCATE t"}`;

/** Tests of a provider, by name. */
export const USER_TESTS: Readonly<Record<string, (f: SqlFixture) => Promise<void>>> = {
  async "a ReadWrite login changes the data of every owner's tables, and runs no DDL"(f) {
    const database = await f.create();
    const prefixes: string[] = [];
    const migrate = async (login: Login) => {
      using owner = await logIn(f, database, login);
      const name = `s${prefixes.length}`;
      const at = isPostgres(f) ? `${name}.` : `${name}_`;
      if (isPostgres(f)) await owner.sql(`CREATE SCHEMA ${name}`);
      await owner.sql(`CREATE TABLE ${at}t (id SERIAL, n INT)`);
      await owner.sql(`CREATE VIEW ${at}v AS SELECT n FROM ${at}t`);
      await owner.sql(`CREATE FUNCTION ${at}f() RETURNS INT ${isPostgres(f) ? "" : "NO SQL"} RETURN 1`);
      if (isPostgres(f)) await owner.sql(`REVOKE ALL ON FUNCTION ${at}f FROM PUBLIC`);
      prefixes.push(at);
    };
    await migrate(MIGRATOR);
    using writer = await logIn(f, database, WRITER);
    for (const login of [MAIN, ALTERNATE, other(MIGRATOR)]) await migrate(login);
    for (const at of prefixes) {
      await writer.sql(`INSERT INTO ${at}t (n) VALUES (${at}f())`);
      await writer.sql(`UPDATE ${at}t SET n = n + 1`);
      assertEquals(await writer.sql(`SELECT n FROM ${at}v`), [{ n: 2 }]);
      await writer.sql(`DELETE FROM ${at}t`);
      await assertDenied(
        writer,
        `CREATE TABLE ${at}more (n INT)`,
        `CREATE INDEX i ON ${at}t (n)`,
        `ALTER TABLE ${at}t ADD COLUMN m INT`,
        `TRUNCATE ${at}t`,
        `DROP VIEW ${at}v`,
        `DROP FUNCTION ${at}f`,
      );
    }
    await assertDenied(
      writer,
      "CREATE TABLE t (n INT)",
      "CREATE TEMPORARY TABLE t (n INT)",
      "CREATE SCHEMA db_more",
    );
    await assertDeletes(f, database);
  },

  async "a downgrade ends the owner's sessions, keeps its objects working and reports its routine"(f) {
    const database = await f.create();
    using main = await logIn(f, database, MAIN);
    using previous = await logIn(f, database, MIGRATOR);
    using current = await logIn(f, database, other(MIGRATOR));
    await f.provider.logins!.disable!(database.id, { logins: [MIGRATOR] }, CALL);
    for (const text of ["CREATE TABLE t (n INT)", "CREATE VIEW v AS SELECT n FROM t", emptier(f)]) {
      await current.sql(text);
    }
    using lesser = await logIn(f, database, { ...MIGRATOR, access: "ReadWrite" });
    const { configuration } = await f.provider.logins!.disable!(database.id, removal(MIGRATOR), CALL);
    assertStringIncludes(configuration!.notices![0]!, "wipe");
    for (const client of [previous, current]) {
      await assertRefused(client.sql("SELECT 1"), "session ended");
      assert(!await works(f, client));
    }
    await lesser.sql("INSERT INTO v VALUES (1)");
    await assertDenied(lesser, "DROP TABLE t");
    await main.sql("CALL wipe()");
    assertEquals([await main.sql("SELECT n FROM v"), await works(f, main)], [[], true]);

    using again = await logIn(f, database, MIGRATOR);
    assertNotEquals(again.username, previous.username);
    using _rotated = await logIn(f, database, ALTERNATE);
    assertEquals((await f.provider.get(database.id, CALL)).configuration?.notices, undefined);
    await assertDeletes(f, database);
  },

  async "a lock and a change of tenant end the access of all users"(f) {
    const database = await f.create();
    const { id, tags } = database;
    await f.provider.tag(id, { [TAG.namespaceUid]: "a" }, CALL);
    const owned = { owner: tags[TAG.uid]!, windowSeconds: 0 };
    using migrator = await logIn(f, database, MIGRATOR);
    await migrator.sql("CREATE TABLE base (n INT)");
    await migrator.sql("CREATE VIEW t AS SELECT n FROM base");
    for (
      const end of [
        async () =>
          f.provider.undelete!.unlock(
            id,
            { lock: (await f.provider.undelete!.lock(id, owned, CALL)).lock! },
            CALL,
          ),
        () => f.provider.tag(id, { [TAG.namespaceUid]: "b" }, CALL),
        () => f.provider.undelete!.lock(id, owned, CALL),
      ]
    ) {
      using stack = new DisposableStack();
      const clients = [];
      for (const login of [other(MIGRATOR), WRITER, READER]) {
        clients.push(stack.use(await logIn(f, database, login)));
      }
      for (const client of clients) await client.sql("SELECT * FROM t");
      assertEquals((await end()).access!.logins, []);
      for (const client of clients) {
        await assertRefused(client.sql("SELECT 1"), "session ended");
        assert(!await works(f, client));
      }
    }
    await f.provider.undelete!.purge(id, owned, CALL);
    assertEquals(await f.leftovers(), []);
  },
};

/** Tests that add and remove many users. They are listed separately because they are slow on MySQL. */
export const SLOW_USER_TESTS: typeof USER_TESTS = {
  async "users can come and go forever, and a new one inherits nothing"(f) {
    const database = await f.create();
    using main = await logIn(f, database, MAIN);
    await main.sql("CREATE TABLE t (n INT)");
    using pinned = await logIn(f, database, MIGRATOR);
    if (isPostgres(f)) await main.sql(`GRANT TRUNCATE ON t TO ${pinned.username}`);
    else await pinned.sql(emptier(f));
    await f.provider.logins!.disable!(database.id, removal(MIGRATOR), CALL);
    const usernames = [];
    for (let n = 0; n < SLOTS; n++) {
      const login = { ...(n === 0 ? MIGRATOR : WRITER), user: `u${n}` };
      using client = await logIn(f, database, login);
      usernames.push(client.username);
      if (n > 0) await assertDenied(client, "TRUNCATE t");
      if (n === 0) await f.provider.logins!.disable!(database.id, removal(login), CALL);
    }
    assertEquals([usernames.at(-1), usernames.includes(pinned.username)], [usernames[0], false]);
    assertEquals((await failure(logIn(f, database, READER))).code, "TooManyUsers");
    using _main = await logIn(f, database, ALTERNATE);
    await assertDeletes(f, database);
  },

  async "adding and removing an owner can be repeated after an interruption at any statement"(f) {
    const database = await f.create();
    for (let n = 0, reached = true; reached; n += LONG ? 1 : 2) {
      reached = false;
      const interrupted = async (request: LoginChange, meanwhile = () => Promise.resolve()) => {
        const send = () => changeLogins(f.provider, database.id, request);
        let sent = 0;
        f.proxy.cut = () => sent++ === n ? "after" : "pass";
        await classOf(send());
        f.proxy.cut = () => "pass";
        reached ||= sent > n;
        await meanwhile();
        return (await retryUntil(send, () => true))!;
      };
      const password = crypto.randomUUID();
      const username = usernameIn(await interrupted({ login: MIGRATOR, password }), MIGRATOR)!;
      const credentials = { username, password, database: database.access!.database! };
      using client = (await f.connect(credentials))!;
      await client.sql("CREATE TABLE IF NOT EXISTS t (n INT)");
      const after = await interrupted(removal(MIGRATOR), async () => {
        const listed = usernameIn(await f.provider.get(database.id, CALL), MIGRATOR) !== undefined;
        if (!listed) await assertRefused(client.sql("SELECT 1"), "session ended");
      });
      await assertRefused(client.sql("SELECT 1"), "session ended");
      assertEquals([usernameIn(after, MIGRATOR), after.configuration?.notices, await works(f, credentials)], [
        undefined,
        undefined,
        false,
      ]);
      assert(reached || n > 5);
    }
    await assertDeletes(f, database);
  },
};

/** Runs the command in docs/tasks/developer/copy-and-restore.md that starts with `start`, and returns whether it succeeded. */
export async function runDocumented(
  start: string,
  cwd: string,
  env: Record<string, string>,
): Promise<boolean> {
  const page = await read("docs/tasks/developer/copy-and-restore.md");
  const command = page.split("\n").find((line) => line.startsWith(`${start} -`))!;
  const { code, stderr } = await new Deno.Command("sh", { args: ["-c", command], cwd, env }).output();
  assertNotEquals(code, 127, new TextDecoder().decode(stderr));
  return code === 0;
}
