/** Tests the logins of a PostgreSQL database. */
// @ts-types="@types/pg"
import pg from "pg";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { PostgresProvider } from "../../../src/providers/postgres/provider.ts";
import type { Login } from "../../../src/providers/provider.ts";
import { FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import { ALTERNATE, enable, MAIN, MIGRATOR, other, READER, removal, WRITER } from "../../support/logins.ts";
import { CALL, failure } from "../../support/provider_calls.ts";
import { managesUsers, takesChosenPasswords } from "../providers/operator_users.ts";
import {
  assertDeletes,
  type Credentials,
  logIn,
  LOGIN_TESTS,
  rotatesWithoutFailedLogins,
  SLOW_LOGIN_TESTS,
  type SqlFixture,
  startOperator,
  works,
} from "../providers/rotation.ts";
import { assertDenied, runDocumented, SLOW_USER_TESTS, USER_TESTS } from "../providers/users.ts";
import { dropImport } from "../support/imports.ts";
import { cureFor, fixIn } from "../support/managed.ts";
import type { PostgresMajor, PostgresServer } from "../support/postgres.ts";
import { assertRefused } from "../support/refusals.ts";
import { paste, pasteAdvice, pasteCure } from "./paste.ts";
import {
  leftovers,
  MAJORS,
  OPERATOR,
  providerOn,
  RECORD_DATABASE,
  requestFor,
  REVOKE_MEMBERSHIPS,
  sharedServer,
  sql,
} from "./support.ts";
import { newTenant, outcome } from "./tenants.ts";

function test(
  name: string,
  body: (f: SqlFixture, server: PostgresServer) => Promise<void>,
  majors: readonly PostgresMajor[] = MAJORS,
): void {
  for (const major of majors) {
    Deno.test(`PostgreSQL ${major}: ${name}`, async () => {
      const server = await sharedServer(major);
      await using proxy = new FaultProxy(server.port, postgresProtocol);
      const url = server.urlOf({ ...OPERATOR, port: proxy.port });
      await using provider = providerOn(url);
      await body({
        provider,
        proxy,
        url,
        spec: { engine: "postgres", version: String(major), recoveryWindow: "0s" },
        leftovers: () => leftovers(server),
        async create() {
          const database = await provider.create(requestFor(server), CALL);
          const { username, database: name } = database.access!;
          if (major < 15) await sql(server, closePublicSchema(username), { database: name! });
          return database;
        },
        async connect({ username: user, password, database }) {
          const client = new pg.Client({ connectionString: server.urlOf({ user, password, database }) });
          client.on("error", () => {}); // The server may end the session.
          const refused = await client.connect().then(
            () => false,
            (error) => /^28/.test(error.code) || Promise.reject(error),
          );
          return refused ? null : {
            sql: async (text) => (await client.query(text)).rows,
            [Symbol.dispose]: () => void client.end(),
          };
        },
      }, server);
    });
  }
}

const closePublicSchema = (owner: string) =>
  `ALTER SCHEMA public OWNER TO "${owner}"; REVOKE CREATE ON SCHEMA public FROM PUBLIC`;

const SHARED = { ...LOGIN_TESTS, ...SLOW_LOGIN_TESTS, ...USER_TESTS, ...SLOW_USER_TESTS };
for (const [name, body] of Object.entries(SHARED)) test(name, body);

test("the operator manages the users of a resource", managesUsers, [18]);
test("passwords come from the tenant's Secret", takesChosenPasswords, [18]);

test("no login fails through rotations while the operator is killed", rotatesWithoutFailedLogins);

test("an adopted database gets limited logins, and its owner keeps working", async (f, server) => {
  await sql(server, `CREATE ROLE legacy LOGIN PASSWORD 'old' ADMIN "${OPERATOR.user}"`);
  await sql(server, "CREATE DATABASE legacy OWNER legacy");
  await sql(server, "REVOKE ALL ON DATABASE legacy FROM PUBLIC");
  const inLegacy = (text: string) => sql(server, text, { database: "legacy" });
  await inLegacy("GRANT CREATE ON SCHEMA public TO PUBLIC; CREATE TABLE of_admin (n int)");
  const id = `${(await f.provider.info(CALL)).servers![0]!.identity}/legacy`;
  const database = await f.provider.tag(id, { adopted: "yes" }, CALL);
  await f.provider.update(id, { extensions: ["citext"] }, CALL);

  assertEquals((await failure(logIn(f, database, READER))).code, "UnsafeLogin");
  await inLegacy(`${closePublicSchema("legacy")}; GRANT DELETE ON of_admin TO PUBLIC`);
  assertEquals((await failure(logIn(f, database, READER))).code, "UnsafeLogin");
  await inLegacy("REVOKE DELETE ON of_admin FROM PUBLIC");
  await f.provider.update(id, {
    connections: { limit: 14, users: [{ name: READER.user!, connectionLimit: 7 }] },
  }, CALL);
  using _primary = await logIn(f, database, MAIN);
  using alternate = await logIn(f, database, ALTERNATE);
  using reader = await logIn(f, database, READER);
  await f.provider.logins!.disable!(id, { logins: [MAIN] }, CALL);
  await alternate.sql("DISCARD ALL"); // As a pooler does between clients.
  await alternate.sql("CREATE TABLE t (n int)");
  {
    // The reported DROP DATABASE ends no session, so this one must close first.
    using owner = await f.connect({ username: "legacy", password: "old", database: "legacy" });
    await owner!.sql("INSERT INTO t VALUES (1)");
  }
  assertEquals(await reader.sql("TABLE t"), [{ n: 1 }]);
  for (const [client, rolconnlimit] of [[alternate, 14], [reader, 7]] as const) {
    const limit = await client.sql("SELECT rolconnlimit FROM pg_roles WHERE rolname = session_user");
    assertEquals(limit, [{ rolconnlimit }]);
  }
  await dropImport(f.provider, id, (text) => sql(server, text));
  assertEquals(await f.leftovers(), ["role legacy"]);
  await sql(server, "DROP ROLE legacy");
});

test(
  "what a login creates without acting as the owner is usable at once, and alterable after a rotation",
  async (f) => {
    const database = await f.create();
    // Before PostgreSQL 16.5, DISCARD ALL has the effect of SET ROLE NONE.
    const create = (name: string) =>
      `SET ROLE NONE; CREATE SCHEMA ${name}; CREATE TABLE ${name}.t (id SERIAL)`;
    using alternate = await logIn(f, database, ALTERNATE);
    await alternate.sql(create("a"));
    using main = await logIn(f, database, MAIN);
    await main.sql("ALTER TABLE a.t ADD COLUMN n int");

    using writer = await logIn(f, database, WRITER);
    using migrator = await logIn(f, database, MIGRATOR);
    await migrator.sql(create("b"));
    await alternate.sql(create("c"));
    for (const client of [main, writer]) {
      await client.sql(
        "INSERT INTO b.t DEFAULT VALUES; INSERT INTO c.t DEFAULT VALUES",
      );
    }
    await f.provider.logins!.disable!(database.id, removal(MIGRATOR), CALL);
    await writer.sql("INSERT INTO b.t DEFAULT VALUES");
    await main.sql("DROP SCHEMA b, c CASCADE");
    await assertDeletes(f, database);
  },
  [14, 18],
);

test("a removed owner keeps no access through a password, a grant or a membership", async (f, server) => {
  const [database, neighbor] = [await f.create(), await f.create()];
  using main = await logIn(f, database, MAIN);
  using reader = await logIn(f, database, READER);
  using outsider = await logIn(f, neighbor, MAIN);
  using owner = await logIn(f, database, MIGRATOR);
  await owner.sql(`CREATE TABLE t (n int); ALTER ROLE CURRENT_USER PASSWORD 'stolen';
    GRANT CONNECT ON DATABASE ${main.database} TO PUBLIC, ${outsider.username}; GRANT ALL ON t TO PUBLIC`);
  if (server.major === 14) {
    await owner.sql(`SET ROLE NONE; GRANT ${owner.username} TO ${outsider.username}, ${reader.username}`);
  }
  using intruder = await f.connect({ ...outsider, database: main.database });
  await owner.sql(`BEGIN; SET ROLE ${main.username}; ALTER ROLE CURRENT_USER PASSWORD 'held'`);

  const { configuration } = await f.provider.logins!.disable!(database.id, removal(MIGRATOR), CALL);
  assertEquals([await works(f, { ...main, password: "stolen" }), await works(f, main)], [false, true]);
  await assertRefused(intruder!.sql("SELECT 1"), "session ended");
  await assertRefused(f.connect({ ...outsider, database: main.database }), "no privilege");
  for (const credentials of [outsider, reader]) {
    using client = await f.connect(credentials);
    await assertDenied(client!, `SET ROLE ${main.username}`);
  }
  assertStringIncludes(configuration!.notices![0]!, "public.t");

  const refusal = async () => (await failure(logIn(f, database, { ...MIGRATOR, access: "ReadWrite" }))).code;
  assertEquals(await refusal(), "UnsafeLogin");
  await main.sql("REVOKE ALL ON t FROM PUBLIC");
  for (
    const grant of [
      "GRANT CREATE ON SCHEMA public",
      `GRANT CREATE ON DATABASE ${main.database}`,
      "ALTER DEFAULT PRIVILEGES GRANT TRUNCATE ON TABLES",
    ]
  ) {
    await main.sql(`${grant} TO PUBLIC`);
    assertEquals(await refusal(), "UnsafeLogin");
    await main.sql(`${grant.replace("GRANT", "REVOKE")} FROM PUBLIC`);
  }
  using _lesser = await logIn(f, database, { ...MIGRATOR, access: "ReadWrite" });
  await f.provider.delete(neighbor.id, CALL);
  await assertDeletes(f, database);
}, [14, 18]);

test("what the owner revoked stays revoked until a user is added", async (f, server) => {
  const database = await f.create();
  const { id, tags, databaseName, access } = database;
  const asOwner = (text: string) =>
    sql(server, `SET ROLE ${access!.owner}; ${text}`, { database: databaseName });
  const readable = async (login: Login) => {
    using client = await logIn(f, database, login);
    const rows = await client.sql(
      "SELECT table_name FROM information_schema.tables WHERE table_schema = 'public'",
    );
    return rows.map((row) => row["table_name"]).sort();
  };
  await f.provider.tag(id, { [TAG.namespace]: "shop" }, CALL);
  await asOwner("CREATE TABLE t (); CREATE TABLE salaries ()");
  assertEquals(await readable(READER), ["salaries", "t"]);
  const group = (await f.leftovers()).find((each) => each.startsWith("role db_ro_"))!.replace("role ", "");
  await asOwner(
    `REVOKE ALL ON salaries FROM ${group}; ALTER DEFAULT PRIVILEGES REVOKE ALL ON TABLES FROM ${group}`,
  );
  for (const login of [READER, other(READER)]) assertEquals(await readable(login), ["t"]);

  const { lock } = await f.provider.undelete!.lock(id, { owner: tags[TAG.uid]!, windowSeconds: 60 }, CALL);
  await f.provider.undelete!.unlock(id, { lock: lock! }, CALL);
  for (const login of [MAIN, WRITER, READER]) await readable(login);
  await asOwner("CREATE TABLE later ()");
  assertEquals(await readable(READER), ["t"]);

  for (
    const startAfresh of [
      () => f.provider.logins!.disable!(id, removal(READER), CALL),
      () => f.provider.tag(id, { [TAG.namespace]: "other" }, CALL),
      () => sql(server, `DROP OWNED BY ${group}`, { database: databaseName }),
    ]
  ) {
    await asOwner(`REVOKE ALL ON salaries FROM ${group}`);
    await startAfresh();
    assertEquals(await readable(READER), ["later", "salaries", "t"]);
  }
  await assertDeletes(f, database);
});

test("users that have lost their rights get one Warning, and only the guide's SQL grants them", async (f) => {
  const users = [READER, WRITER, MIGRATOR].map(({ user, access }) => ({ name: user, access }));
  await using cluster = await startOperator(f);
  await cluster.edit("orders", { users });
  await cluster.ready("orders", ({ userBindings }) => userBindings?.length === users.length);
  const connect = async (user: string) =>
    (await f.connect(await cluster.secret("orders", `-${user}`) as Credentials))!;
  using main = await connect("connection");
  using reader = await connect("reader");
  using writer = await connect("writer");
  const groups = (await f.leftovers()).flatMap((each) => each.match(/\bdb_r[ow]_\w+/) ?? []);
  assertEquals(groups.length, 2);

  const reportedGroups = async () => {
    await cluster.reconcile("orders");
    const { conditions } = await cluster.ready("orders");
    const { message } = conditions!.find(({ type }) => type === "Synced")!;
    return groups.filter((group) => message.includes(group));
  };
  const warnings = async () => {
    type Events = { items: { type: string; reason: string; note: string; series?: object }[] };
    const { items } = (await cluster.request<Events>("GET", "/apis/events.k8s.io/v1/events"))!;
    return items.filter(({ reason }) => reason === "UserRightsLost");
  };
  const migrate = () =>
    main.sql(`CREATE SCHEMA "Shop"; CREATE TABLE "Shop".t (n serial); CREATE TABLE salaries ();
      CREATE VIEW v AS TABLE "Shop".t; CREATE FUNCTION one() RETURNS int RETURN 1`);
  const privileges = () =>
    main.sql(`SELECT name, unnest(acl)::text FROM (
      SELECT relname::text, relacl FROM pg_class UNION ALL SELECT nspname, nspacl FROM pg_namespace
      UNION ALL SELECT proname, proacl FROM pg_proc
      UNION ALL SELECT defaclobjtype::text, defaclacl FROM pg_default_acl WHERE defaclrole = current_user::regrole
    ) objects (name, acl) ORDER BY 1, 2`);
  const hideSalaries = `REVOKE ALL ON salaries FROM ${groups[0]};`;
  await migrate();
  await main.sql(hideSalaries);
  const original = await privileges();
  assertEquals(await reportedGroups(), []);

  await main.sql("DROP OWNED BY CURRENT_USER");
  await migrate();
  const lost = await privileges();
  assertEquals(await reportedGroups(), groups);
  await cluster.until("the Warning", async () => (await warnings()).length > 0);
  await cluster.restart();
  assertEquals(await reportedGroups(), groups);
  assertEquals(await privileges(), lost);
  await assertRefused(reader.sql("TABLE v"), /permission denied/);

  const [warning] = await warnings();
  for (const [n, group] of groups.entries()) {
    const cure = await cureFor(warning!.note, "", { db_ro_orders: group });
    await main.sql(cure.replace("COMMIT", `${hideSalaries} COMMIT`));
    assertEquals(await reportedGroups(), groups.slice(n + 1));
  }
  assertEquals(await privileges(), original);
  await writer.sql(`INSERT INTO "Shop".t DEFAULT VALUES`);
  assertEquals(await reader.sql("TABLE v"), [{ n: 1 }]);
  await cluster.delete("orders");
  await cluster.stop();
  assertEquals((await warnings()).map(({ type, series }) => [type, series]), [["Warning", undefined]]);
}, [18]);

test("neither a removed user nor very many default privileges count as lost rights", async (f) => {
  const database = await f.create();
  const lost = async () => (await f.provider.get(database.id, CALL)).configuration!.groupsWithoutRights;
  using main = await logIn(f, database, MAIN);
  using _removed = await logIn(f, database, READER);
  await main.sql("DROP OWNED BY CURRENT_USER");
  assertEquals((await lost())?.length, 1);
  await f.provider.logins!.disable!(database.id, removal(READER), CALL);
  assertEquals(await lost(), undefined);

  await main.sql(`DO $$ BEGIN FOR n IN 1..1000 LOOP
    EXECUTE format('CREATE SCHEMA s%s; ALTER DEFAULT PRIVILEGES IN SCHEMA s%1$s GRANT SELECT ON TABLES TO PUBLIC', n);
  END LOOP; END $$`);
  using _added = await logIn(f, database, READER);
  assertEquals(await lost(), undefined);
  await assertDeletes(f, database);
});

test("the REVOKE for an excess grant takes nothing from the main user", async (f, server) => {
  const database = await f.create();
  using main = await logIn(f, database, MAIN);
  const admin = (text: string) => sql(server, text, { database: main.database });
  for (
    const [run, grant, cure] of [
      [main.sql, "GRANT ALL ON SCHEMA public TO PUBLIC"],
      [main.sql, `GRANT CREATE ON DATABASE ${main.database} TO PUBLIC`],
      [main.sql, `CREATE TABLE "a'b" (n int); GRANT TRUNCATE, UPDATE (n) ON "a'b" TO PUBLIC`],
      [main.sql, "ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO PUBLIC"],
      [admin, "DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT ALL ON SCHEMA public TO PUBLIC"],
      [admin, "CREATE TABLE t (n int); GRANT ALL ON t TO PUBLIC", "public.events"],
      [admin, "ALTER DEFAULT PRIVILEGES GRANT ALL ON SEQUENCES TO PUBLIC", "DEFAULT"],
    ] as const
  ) {
    await run(grant);
    const { message } = await failure(logIn(f, database, READER));
    assertEquals(message.includes("administrator"), run === admin, message);
    const owner = { database: main.database, user: database.access!.username };
    const names = cure === "DEFAULT"
      ? { uploader: "admin", INSERT: "UPDATE", TABLES: "SEQUENCES" }
      : { events: "t", INSERT: "ALL" };
    if (cure !== undefined) await pasteCure(server, message, owner, cure, names);
    else if (run === admin) await pasteAdvice(server, message, { database: main.database });
    else await run(fixIn(message).join("; "));
    using _reader = await logIn(f, database, READER);
    await main.sql("CREATE TABLE proof (); DROP TABLE proof");
  }
  await main.sql("INSERT INTO t VALUES (1)");
  await assertDeletes(f, database);
}, [14, 18]);

test(
  "a resource prints the statement that its users wait for, and its main user keeps working",
  async (f, server) => {
    await using cluster = await startOperator(f);
    const read = async (user: string) => await cluster.secret("orders", `-${user}`) as Credentials;
    const asMain = async (text: string) => {
      using main = await f.connect(await read("connection"));
      await main!.sql(text);
    };
    const follow = async (verb: string, run: (text: string) => Promise<unknown>) => {
      const synced = async () =>
        (await cluster.get("orders"))!.status?.conditions?.find(({ type }) => type === "Synced");
      await cluster.until(verb, async () => (await synced())?.message.includes(verb) === true);
      await cluster.until("the main user", async () => {
        const main = await read("connection");
        return main.password !== undefined && await works(f, main);
      });
      const { status, message } = (await synced())!;
      assertEquals(status, "False");
      await run(fixIn(message).join("; "));
      await cluster.reconcile("orders");
      await cluster.ready("orders");
    };
    const spec = { ...f.spec, users: [{ name: "app", access: "ReadWrite" }], recoveryWindow: "1h" };
    await cluster.edit("orders", spec);
    await cluster.ready("orders");

    await asMain("CREATE TABLE t (); GRANT ALL ON SCHEMA public TO PUBLIC");
    await cluster.rotatePassword("orders", "1");
    await follow("REVOKE", asMain);
    await asMain("GRANT ALL ON SCHEMA public TO PUBLIC");
    await cluster.delete("orders");
    await cluster.apply("orders", spec);
    await follow("REVOKE", asMain);

    const app = await read("app");
    assert(await works(f, app));
    await sql(server, REVOKE_MEMBERSHIPS);
    await cluster.edit("orders", { users: [], recoveryWindow: "0s" });
    await follow("GRANT", (text) => paste(server, text));
    assertEquals(await works(f, app), false);
    await cluster.delete("orders");
    assertEquals(await f.leftovers(), []);
  },
  [18],
);

test("the users of a lost record are shut out, and get new logins", async (f, server) => {
  const database = await f.create();
  using migrator = await logIn(f, database, other(MIGRATOR));
  await migrator.sql("CREATE TABLE t (n int)");
  await sql(server, "DELETE FROM externaldatabase.records", RECORD_DATABASE);
  await f.provider.tag(database.id, database.tags, CALL);
  await assertRefused(migrator.sql("SELECT 1"), "session ended");
  using writer = await logIn(f, database, WRITER);
  assert(await works(f, writer) && !await works(f, migrator));
  await assertDeletes(f, database);
});

// pg_dump refuses a server that is newer than itself.
test("the documented dump keeps triggers and routines after a rotation", async (f, server) => {
  const run = (command: string, { username: user, password, database }: Credentials) =>
    runDocumented(command, server.dir, { URI: server.urlOf({ user, password, database }) });
  const database = await f.create();
  using main = await logIn(f, database, MAIN);
  await main.sql(`CREATE TABLE t (id SERIAL, n int);
    CREATE FUNCTION doubles() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n = NEW.n * 2; RETURN NEW; END';
    CREATE TRIGGER doubles BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION doubles()`);
  await f.provider.logins!.disable!(database.id, { logins: [MAIN] }, CALL);
  for (const login of [ALTERNATE, READER]) {
    using source = await logIn(f, database, login);
    const copy = await f.create();
    using target = await logIn(f, copy, MIGRATOR);
    assertEquals([await run("pg_dump", source), await run("pg_restore", target)], [true, true]);
    assertEquals(await target.sql("INSERT INTO t (n) VALUES (1) RETURNING n"), [{ n: 2 }]);
    await f.provider.delete(copy.id, CALL);
  }
  await assertDeletes(f, database);
}, [14]);

test(
  "a rotation with overlap keeps a user's settings, except a role, a library or an administrator's",
  async (f, server) => {
    const created = await f.create();
    const { id, databaseName: database } = created;
    const rotate = async (from: Login, to: Login) => {
      const user = await enable(f.provider, id, to, "secret");
      await f.provider.logins!.disable!(id, { logins: [from] }, CALL);
      return { user, password: "secret", database: database! };
    };
    const SHOW =
      `SELECT current_schemas(false)::text || current_setting('work_mem') || current_setting('log_statement')
    || current_setting('local_preload_libraries') AS settings`;
    for (const login of [MAIN, WRITER]) {
      const first = await rotate(other(login), login);
      await sql(server, `CREATE SCHEMA IF NOT EXISTS "A,'b"; GRANT USAGE ON SCHEMA "A,'b" TO PUBLIC`, {
        database,
      });
      await sql(server, `ALTER ROLE ${first.user} SET log_statement = ddl`);
      await sql(
        server,
        `ALTER ROLE CURRENT_USER SET search_path = "A,'b", public; ALTER ROLE CURRENT_USER SET role = ${first.user};
      ALTER ROLE CURRENT_USER IN DATABASE ${database} SET work_mem = '9MB';
      ALTER ROLE CURRENT_USER SET local_preload_libraries = missing`,
        first,
      );
      const second = await rotate(login, other(login));
      assertEquals(await sql(server, SHOW, second), [{ settings: `{"A,'b",public}9MBnone` }]);
      assertEquals(
        await sql(
          server,
          `SELECT FROM pg_roles WHERE rolname = '${second.user}' AND rolconfig::text ~ 'role'`,
        ),
        [],
      );

      await sql(server, `ALTER ROLE ${first.user} RESET local_preload_libraries`);
      await sql(server, "ALTER ROLE CURRENT_USER RESET search_path", second);
      assertEquals(await sql(server, SHOW, await rotate(other(login), login)), [{
        settings: "{public}9MBddl",
      }]);
      assertEquals(await sql(server, SHOW, await rotate(login, other(login))), [{
        settings: "{public}9MBnone",
      }]);
    }
    await assertDeletes(f, created);
  },
  [14, 18],
);

test(
  "a chosen login cannot shed its mark, and another tenant's grant does not keep its name",
  async (f, server) => {
    const [named, other] = [
      await newTenant(server, f.provider as PostgresProvider, { username: "db_app" }),
      await f.create(),
    ];
    assertEquals(await outcome(server, named.login, "COMMENT ON ROLE db_app IS NULL"), "42501");
    await sql(server, "CREATE TABLE t (); GRANT SELECT ON t TO db_app", { database: other.databaseName });
    await f.provider.delete(named.id, CALL);
    const next = await f.provider.create(requestFor(server, { username: "db_app" }), CALL);
    await f.provider.delete(other.id, CALL);
    await sql(server, `DROP ${(await f.leftovers()).find((object) => object.startsWith("role db_old_"))}`);
    await assertDeletes(f, next);
  },
  [14, 18],
);
