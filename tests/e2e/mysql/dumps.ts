/** Runs the documented commands that dump a database and back up a server. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { codeBlocks, readSection } from "../../docs/support.ts";
import { ALTERNATE, MAIN, MIGRATOR, READER, WRITER } from "../../support/logins.ts";
import { CALL, failure } from "../../support/provider_calls.ts";
import { type Credentials, logIn } from "../providers/rotation.ts";
import { runDocumented } from "../providers/users.ts";
import { fixIn } from "../support/managed.ts";
import { connect, type MysqlServer, startMysql } from "../support/mysql.ts";
import { runOrThrow } from "../support/process.ts";
import { shared } from "./logins.ts";
import { keepWriting, type MysqlFixture, onEachEngine, PASSWORD, providerOn } from "./support.ts";
import { lock, optionalGrants, run, temporarily } from "./undelete.ts";

const BACK_UP = await readSection("docs/tasks/administrator/prepare-for-production.md", "Back up the server");
const backupBlock = (language: string) =>
  codeBlocks(BACK_UP).find((each) => each.language === language)!.text;

const backupUser = (f: MysqlFixture) =>
  temporarily(f, backupBlock("sql").replace("…", PASSWORD), "DROP USER backup");

/** Writes the client's options, and returns the environment in which it finds them. */
async function clientEnv({ dir, port }: MysqlServer, user: string, password: string) {
  const options = `[client]\nhost=127.0.0.1\nport=${port}\nuser=${user}\npassword=${password}\nloose-ssl\n`;
  await Deno.writeTextFile(`${dir}/.my.cnf`, options);
  return { HOME: dir };
}

async function follow(
  { server }: MysqlFixture,
  command: string,
  { username, password, database }: Credentials,
) {
  const env = await clientEnv(server, username, password);
  return await runDocumented(command, server.dir, { ...env, DATABASE: database });
}

onEachEngine("the documented dump keeps triggers and routines after a rotation, or fails", async (f) => {
  const database = await f.create();
  using main = await logIn(shared(f), database, MAIN);
  await main.sql("CREATE TABLE t (n INT)");
  await main.sql("CREATE TRIGGER doubles BEFORE INSERT ON t FOR EACH ROW SET NEW.n = NEW.n * 2");
  await main.sql("CREATE PROCEDURE p() INSERT INTO t VALUES (1)");
  await using _backup = await backupUser(f);
  const assertComplete = async (credentials: Credentials) => {
    assert(await follow(f, "mysqldump", credentials));
    using target = await logIn(shared(f), await f.create(), MIGRATOR);
    assert(await follow(f, "sed", target));
    await target.sql("CALL p()");
    assertEquals(await target.sql("SELECT n FROM t"), [{ n: 2 }]);
  };
  await assertComplete(main);
  await f.provider.logins!.disable!(database.id, { logins: [MAIN] }, CALL);
  await Deno.remove(`${f.server.dir}/dump`);
  for (const login of [ALTERNATE, WRITER, READER]) {
    using client = await logIn(shared(f), database, login);
    assertEquals(
      [await follow(f, "mysqldump", client), await follow(f, "sed", client)],
      [false, false],
      login.access,
    );
  }
  await assertComplete({ ...main, username: "backup", password: PASSWORD });
});

onEachEngine("the documented dump changes no row, and carries every kind of stored code", async (f) => {
  // The tests use MariaDB's client, which does not know MySQL's default collation.
  using source = await logIn(
    shared(f),
    await f.create({ settings: { collation: "utf8mb4_general_ci" } }),
    MAIN,
  );
  const text = "DEFINER=`a`@`b`";
  const hasHistory = f.server.engine === "mariadb";
  for (
    const statement of [
      `CREATE TABLE t (note TEXT, data BLOB) ${hasHistory ? "WITH SYSTEM VERSIONING" : ""}`,
      `INSERT INTO t VALUES ('old', ''), ('${text}', X'00FF0D0A'), ('\nCREATE ${text}', '\n/*!50013 ${text}')`,
      "DELETE FROM t WHERE note = 'old'",
      `CREATE VIEW v AS SELECT '${text}' AS note`,
      "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.note = 'triggered'",
      "CREATE EVENT e ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DELETE FROM t",
      // These two change how the code is written in the dump.
      "SET sql_mode = 'ANSI_QUOTES'",
      `CREATE FUNCTION f() RETURNS TEXT DETERMINISTIC RETURN '${text}'`,
      "ALTER DATABASE COLLATE utf8mb4_bin",
    ]
  ) await source.sql(statement);
  assert(await follow(f, "mysqldump", source));
  const file = `${f.server.dir}/dump`;
  await runOrThrow("sed", ["-i", "/CREATE.* EVENT /s/ENABLE/DISABLE/", file]);
  using target = await logIn(shared(f), await f.create(), MAIN);
  assert(await follow(f, "sed", target));

  const period = hasHistory ? "FOR SYSTEM_TIME ALL" : "";
  const rows = `SELECT t.note, HEX(data), v.note AS viewed, f() FROM t ${period}, v`;
  assertEquals(await target.sql(rows), await source.sql(rows));
  assertEquals(
    await target.sql(
      "SELECT status AS status, trigger_name AS name FROM information_schema.events, information_schema.triggers",
    ),
    [{ status: "DISABLED", name: "g" }],
  );

  // A crafted routine can put such lines into a dump.
  for (const line of ["\\! touch crafted", "LOAD DATA LOCAL INFILE '.my.cnf' INTO TABLE t (note);"]) {
    await Deno.writeTextFile(file, `${line}\n`);
    assertEquals(await follow(f, "sed", target), false, line);
  }
});

onEachEngine("the documented backup of a server brings back its data, logins and records", async (f) => {
  const [live, deleted] = [await f.create(), await f.create()];
  const schema = [
    "CREATE TABLE t (n INT)",
    "CREATE FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1",
    "CREATE VIEW inner_view AS SELECT n, f() AS one FROM t",
    "CREATE VIEW v AS SELECT * FROM inner_view",
  ];
  using app = await run(f, live, ...schema, "INSERT INTO t VALUES (0)");
  using _former = await run(f, deleted, ...schema);
  const locked = await lock(f, deleted, 3_600);
  await using _backup = await backupUser(f);
  await using writer = keepWriting(app, "INSERT INTO t VALUES (1)");
  const variables = { HOST: "127.0.0.1", PORT: `${f.server.port}`, DUMP_FILE: `${f.server.dir}/server.sql` };
  const shell = async (script: string, ...login: Parameters<typeof clientEnv>) =>
    await runOrThrow("sh", ["-c", script], { env: { ...variables, ...await clientEnv(...login) } });
  // MariaDB cannot describe the deleted database's views.
  const views = f.server.engine === "mariadb" ? ["v", "inner_view"] : [];
  const ignored = views.map((view) => `--ignore-table=${deleted.databaseName}.${view} `).join("");
  await shell(backupBlock("shell").replace("--hex", `${ignored}--hex`), f.server, "backup", PASSWORD);
  await writer.stop();

  await using next = await startMysql(f.server.engine);
  await next.sql(
    `DROP USER edb_operator; CREATE USER admin IDENTIFIED BY '${PASSWORD}'; GRANT ALL ON *.* TO admin WITH GRANT OPTION`,
  );
  await shell(BACK_UP.split("`").find((text) => text.startsWith("mysql --"))!, next, "admin", PASSWORD);
  await using provider = providerOn(next.url());
  assertEquals((await provider.info(CALL)).servers![0]!.identity, live.id.split("/")[0]);
  using restored = await connect({
    port: next.port,
    user: live.access!.username,
    password: PASSWORD,
    database: live.databaseName!,
    ssl: { rejectUnauthorized: false },
  });
  assertEquals((await restored.sql("SELECT * FROM v WHERE n = 0")).length, 1);
  assertEquals((await provider.get(deleted.id, CALL)).lock?.purgeAt, locked.lock!.purgeAt);
});

onEachEngine("the logins return after a dump that lacks the users, but has their grants", async (f) => {
  const database = await f.create();
  const logins = [MAIN, WRITER, READER];
  for (const login of logins) (await logIn(shared(f), database, login))[Symbol.dispose]();
  const { access } = await f.provider.get(database.id, CALL);
  const names = [access!.username, ...access!.logins!.map(({ username }) => username)];
  await f.server.sql(
    `DELETE FROM mysql.global_priv WHERE User IN ('${names.join("', '")}'); FLUSH PRIVILEGES`,
  );

  using main = await logIn(shared(f), database, MAIN);
  await main.sql("CREATE TABLE t (n INT)");
  // The alternate login comes first, so that the first login is only reserved.
  using writer = await logIn(shared(f), database, { ...WRITER, alternate: true });
  await writer.sql("INSERT INTO t VALUES (1)");
  using reader = await logIn(shared(f), database, READER);
  assertEquals(await reader.sql("SELECT n FROM t"), [{ n: 1 }]);
  await assertRejects(() => reader.sql("DELETE FROM t"));
}, ["mariadb"]);

onEachEngine(
  "a chosen username returns after such a dump, once an administrator has marked it again",
  async (f) => {
    await using _grants = await optionalGrants(f);
    const username = "db_shop";
    const database = await f.create({ username });
    await f.server.sql(
      `DELETE FROM mysql.global_priv WHERE '${username}' IN (User, SUBSTRING_INDEX(Host, '.', 1)); FLUSH PRIVILEGES`,
    );
    const enable = () =>
      f.provider.logins!.setPassword(database.id, { login: MAIN, password: PASSWORD, username }, CALL);
    await f.server.sql(fixIn((await failure(enable())).message).join("; "));
    assert(await f.logsIn(await enable()));
  },
  ["mariadb"],
);
