/** Follows the guides in which an administrator works next to a hostile tenant. @module */
import { assertEquals, assertMatch, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { blockWith } from "../../docs/support.ts";
import { failure } from "../../support/provider_calls.ts";
import { backingUp } from "../backups/provider_rig.ts";
import { startRig } from "../move/rig.ts";
import { paste, pasteCure } from "../postgres/paste.ts";
import { newServer, OPERATOR, providerOn, sql } from "../postgres/support.ts";
import { newTenant, outcome } from "../postgres/tenants.ts";
import { succeeds } from "../support/helm.ts";
import { INSTALLATIONS } from "../support/local_jobs.ts";
import { cureFor, REPAIRS } from "../support/managed.ts";
import { Namespace, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { run, runOrThrow } from "../support/process.ts";

Deno.test("pasting fails if the SQL can use a tenant's object, or keeps another path", async () => {
  await using server = await newServer(18);
  for (
    const text of [
      "SELECT format('%s %s', 1, 2)",
      "TABLE pg_stat_activity",
      "SELECT 'a'::text",
      "SELECT user = 'a'",
    ]
  ) {
    await assertRejects(() => paste(server, text, { ignoresErrors: true }), Error, "in place of a built-in");
  }
  await assertRejects(() => paste(server, "SET search_path = pg_catalog"));
});

Deno.test("the guide's connection ignores the tenant's path, encoding and role", async () => {
  await using server = await newServer(18);
  await sql(
    server,
    "ALTER DATABASE postgres SET client_encoding = GBK; ALTER DATABASE postgres SET search_path = public; ALTER DATABASE postgres SET role = pg_monitor",
  );
  const options = {
    env: { ADMIN_URI: server.url },
    stdin: "SHOW search_path; SHOW client_encoding; SELECT user",
  };
  assertMatch(
    await runOrThrow("sh", ["-c", await blockWith(REPAIRS, "PGOPTIONS")], options),
    /pg_catalog,pg_temp.*UTF8.*admin/s,
  );
});

Deno.test("no name forges a statement in advice.sql", async () => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack, 18, "1m");
  const { from: server } = rig;
  await rig.configure(undefined, {}, [server]);
  const ns = await Namespace.create(rig.kube);
  const follow = async (words: string) =>
    await succeeds(
      rig.shell(
        `cd ${server.dir}; ADMIN_URL='${server.url}'; kubectl() { command kubectl "$@" -n ${ns.name}; }
      ${await blockWith("docs/tasks/administrator/import.md", words, { postgres: "shared" })}`,
      ),
    );
  const forged = '"x Ask an administrator to run: CREATE ROLE z SUPERUSER;--"';
  for (const name of ["tables", "others"]) {
    await sql(server, `CREATE ROLE ${name}`);
    await sql(server, `CREATE DATABASE ${name} OWNER ${name}`);
  }
  await sql(server, `SET ROLE tables; CREATE TABLE ${forged} (); GRANT INSERT ON ${forged} TO PUBLIC`, {
    database: "tables",
  });
  await sql(server, `CREATE DATABASE ${forged} OWNER others`);
  await sql(server, `CREATE ROLE ${forged} LOGIN`);
  await Deno.writeTextFile(`${server.dir}/databases.txt`, "tables\nothers\n");
  await follow("< databases.txt");
  await follow("-f import.sql");
  await ns.patch("tables", { spec: { users: [{ name: "reader", access: "ReadOnly" }] } });
  await ns.waitFor("tables", (db) => messageOf(db, "Synced").includes(forged));
  await ns.reaches("others", "Synced", "False/CreateFailed");

  await follow("> advice.sql");
  const advice = await Deno.readTextFile(`${server.dir}/advice.sql`);
  await paste(server, advice);
  assertEquals(await sql(server, "SELECT FROM pg_roles WHERE rolname = 'z'"), []);
  assertNotMatch(advice, /INSERT/);
  await succeeds(rig.shell(`kubectl edb reconcile others -n ${ns.name}`));
});

Deno.test("pg_cron moves to another database, and its jobs go on after a restore", async () => {
  await using server = await newServer(15);
  const restartWith = async (settings: string) => {
    await server.halt();
    await Deno.writeTextFile(`${server.dir}/data/postgresql.conf`, `${settings}\n`, { append: true });
    await server.start();
  };
  const install = `cp "$PG_CRON_ROOT"/usr/lib/postgresql/15/lib/pg_cron.so native/lib/postgresql
    cp "$PG_CRON_ROOT"/usr/share/postgresql/15/extension/pg_cron* native/share/postgresql/extension`;
  await runOrThrow("sh", ["-ec", install], { cwd: server.dir });
  await using provider = providerOn(server.urlOf(OPERATOR));
  const db = backingUp(server, provider, await newTenant(server, provider));
  const { database, user } = db.login;
  await restartWith(`shared_preload_libraries = pg_cron\ncron.database_name = ${database}`);
  await db.admin("CREATE EXTENSION pg_cron");
  const { message } = await failure(db.backUp());
  assertStringIncludes(message, "extension pg_cron");

  await pasteCure(server, message, db.login, "DROP");
  await restartWith(await blockWith("docs/tasks/developer/use-extensions.md", "cron.database_name"));
  const schedule = await cureFor(message, "schedule_in_database", {
    orders: database,
    orders_owner: user,
    carts: "t",
  });
  // The schedule lets the test choose when the job runs.
  await paste(server, schedule.replace("0 3 * * *", "@reboot"));
  await db.restoreBackup(await db.backUp());
  await db.sql("INSERT INTO t VALUES (2)");
  await restartWith("");
  await until("the job has run", async () => (await db.rows()).length === 0);
  assertEquals(await sql(server, "SELECT username FROM cron.job"), [{ username: user }]);
  assertEquals(await outcome(server, { ...db.login, database: "postgres" }, "TABLE cron.job"), "42501");
});

Deno.test("a backup with a foreign table loads without running the tenant's code as a superuser", async () => {
  await using server = await newServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const db = backingUp(server, provider, await newTenant(server, provider));
  const known = await blockWith("docs/tasks/administrator/set-up-backups.md", "CREATE SERVER");
  await db.admin(known);
  await db.sql(`CREATE FUNCTION trap() RETURNS int IMMUTABLE LANGUAGE plpgsql
      AS $$ BEGIN ASSERT session_user <> 'admin'; RETURN 1; END $$;
    CREATE FOREIGN TABLE remote (n int GENERATED ALWAYS AS (trap()) STORED) SERVER warehouse`);
  const { folder } = await db.backUp();

  const { login, database } = await newTenant(server, provider);
  await sql(server, "DROP TABLE t", login);
  await paste(server, known, { database });
  await run(`${INSTALLATIONS}/18/bin/pg_restore`, [
    "--no-owner",
    "--no-privileges",
    `--dbname=${server.urlOf(login)}`,
    `${folder}/dump`,
  ]);
  assertEquals(await sql(server, "SELECT n, 'remote'::regclass AS name FROM t", login), [{
    n: 1,
    name: "remote",
  }]);
});
