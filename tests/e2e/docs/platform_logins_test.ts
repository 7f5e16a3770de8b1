/** Runs the guide for the platform's own logins with pg_dumpall and PgBouncer. @module */
import { dirname } from "node:path";
import { assertEquals, assertStringIncludes } from "@std/assert";
import type { ExternalDatabaseClass } from "../../../src/api/class_schema.ts";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { codeBlocks, read } from "../../docs/support.ts";
import { probe } from "../../support/operator_process.ts";
import { CALL } from "../../support/provider_calls.ts";
import { pasteAdvice } from "../postgres/paste.ts";
import { newServer, OPERATOR, providerOn, RECORD_DATABASE, requestFor, sql } from "../postgres/support.ts";
import { outcome } from "../postgres/tenants.ts";
import { CLASSES, TestCluster } from "../providers/cluster.ts";
import { findBinary } from "../support/kube.ts";
import { freePorts, run, runOrThrow, startBackground, stopBackground } from "../support/process.ts";
import { assertFired, forAnHour } from "../support/promtool.ts";
import { inOrder } from "../support/steps.ts";
import { ProductionFiles } from "./production_files.ts";
import { STOCK } from "../support/server_settings.ts";

const GUIDE = "docs/tasks/administrator/prepare-for-production.md";

Deno.test("connectRoles lets the platform back up and pool a server", async (t) => {
  const step = inOrder(t);
  await using server = await newServer(15, STOCK);
  const { dir, port } = server;
  const account = {
    host: "127.0.0.1",
    port: `${port}`,
    username: OPERATOR.user,
    password: OPERATOR.password,
  };
  await using cluster = await TestCluster.start({ provider: "postgres" }, account);
  cluster.version = "15";
  const env = {
    ...shellEnv(dirname(await findBinary("kubectl"))),
    ...{ KUBECONFIG: cluster.kubeconfig, ADMIN_URI: server.url, HOST: account.host, PORT: account.port },
    ...{
      DUMP_FILE: `${cluster.dir}/server.sql`,
      BACKUP_PASSWORD: "backup",
      POOLER_PASSWORD: "pooler",
      TOKEN: `db:5432/?X-Sig=${"a%2F".repeat(200)}`,
    },
  };
  const files = await ProductionFiles.copyTo(cluster.dir);
  await files.replace("class", "name: postgres-servers", "name: account");
  await files.replace("class", "name: postgres", "name: production");
  const guide = (await read(GUIDE)).replaceAll("edbclass postgres", "edbclass production")
    .replaceAll("externaldatabase-system patch secret postgres-servers", "default patch secret account");
  const follow = (heading: string) =>
    runDocument(GUIDE, guide.split(/^## /m).find((text) => text.startsWith(heading))!, {
      directory: cluster.dir,
      env,
    });
  const setRoles = (connectRoles: string) =>
    cluster.request("PATCH", `${CLASSES}/production`, { spec: { parameters: { connectRoles } } });
  const grantsOf = async (role: string) => {
    const rows = await sql<{ name: string }>(
      server,
      `SELECT datname AS name FROM pg_database, aclexplode(datacl) WHERE grantee = '${role}'::regrole`,
    );
    return rows.map(({ name }) => name).sort();
  };
  const admits = (role: string, ...names: string[]) =>
    cluster.until(
      `the grants of ${role}`,
      async () => `${await grantsOf(role)}` === `${[...names, RECORD_DATABASE.database].sort()}`,
    );
  const create = (name: string, spec = {}) => cluster.create(name, { databaseName: name, ...spec });
  await Promise.all([
    create("live", { driftPolicy: "Report" }),
    create("kept", { deletionPolicy: "Retain" }),
    ...["locked", "paused", "observed"].map((name) => create(name)),
  ]);
  await cluster.edit("paused", { paused: true });
  await cluster.edit("observed", { managementPolicy: "ObserveOnly" });
  await Promise.all([cluster.delete("kept"), cluster.delete("locked")]);

  await step("the roles reach every database that is neither paused nor observed", async () => {
    await follow("Let your own roles connect");
    const repaired = () => cluster.until("a repair", async () => (await grantsOf("backup")).includes("live"));
    await repaired();
    // Repairs run one poll at a time, so a second repair of one database shows that the first poll's have ended.
    await sql(server, "REVOKE CONNECT ON DATABASE live FROM backup");
    await repaired();
    assertEquals(await grantsOf("backup"), [RECORD_DATABASE.database, "kept", "live", "locked"]);
    await cluster.edit("paused", { paused: false });
    await cluster.edit("observed", { managementPolicy: "Full" });
    await admits("backup", "live", "kept", "locked", "paused", "observed");
  });
  await step("pg_dumpall includes a database that was just created", async () => {
    await create("recent", { recoveryWindow: "1s" });
    await follow("Back up the server");
    assertStringIncludes(await Deno.readTextFile(`${cluster.dir}/server.sql`), "CREATE DATABASE recent");
  });
  const { username: user = "", password = "" } = await cluster.secret("live");
  await step("PgBouncer looks up a tenant's password", async () => {
    const [pooler] = freePorts(1) as [number];
    await Deno.writeTextFile(`${dir}/users`, '"pgbouncer" "pooler"\n');
    await Deno.writeTextFile(
      `${dir}/pgbouncer.ini`,
      `[databases]\n* = host=127.0.0.1 port=${port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${pooler}
unix_socket_dir =\nauth_file = users\n${Deno.uid() === 0 ? "user = nobody" : ""}
${codeBlocks(guide).find(({ language }) => language === "ini")!.text}`,
    );
    await startBackground({ name: "pgbouncer", dir, command: "pgbouncer", args: ["pgbouncer.ini"] });
    await using _stop = { [Symbol.asyncDispose]: () => stopBackground(dir, "pgbouncer") };
    const login = { user, password, database: "live", port: pooler };
    await cluster.until("a login", async () => await outcome(server, login) === "ok");
  });
  await step("the operator follows a new token, and the grants do not hold off a purge", async () => {
    await sql(server, `ALTER ROLE "${OPERATOR.user}" PASSWORD '${env.TOKEN}'`);
    await follow("Log in with a short-lived token");
    await cluster.delete("recent");
    await admits("backup", "live", "kept", "locked", "paused", "observed");
  });
  await step(
    "a role that loses its search_path loses its grants and raises an alert, until its fix",
    async () => {
      const condition = async (type: string) => {
        const { status } = (await cluster.request<ExternalDatabaseClass>("GET", `${CLASSES}/production`))!;
        return status!.conditions!.find((each) => each.type === type)!;
      };
      const assertAlerts = async (...names: string[]) => {
        const series = forAnHour((await probe(cluster.operator!, "/metrics")).text);
        await assertFired(series, "group by (alertname)", { 5: names.map((name) => `alertname="${name}"`) });
      };
      await sql(server, "ALTER ROLE backup RESET search_path");
      await setRoles("pgbouncer,backup"); // Otherwise, the next check of the server can be a minute away.
      await cluster.until("the REVOKE", async () => (await grantsOf("backup")).length === 0);
      await cluster.until(
        "the warning",
        async () => (await condition("Configured")).message.includes("backup"),
      );
      assertEquals((await condition("Ready")).status, "True");
      await assertAlerts("ExternalDatabaseConnectRoleRefused");

      await pasteAdvice(server, (await condition("Configured")).message);
      await admits("backup", "live", "kept", "locked", "paused", "observed");
      await assertAlerts();
    },
  );
  await step("a removed role loses its grants, and a tenant's role gets none", async () => {
    await sql(server, `CREATE ROLE team ROLE ${user}; CREATE ROLE monitor`);
    await sql(server, `GRANT CONNECT ON DATABASE ${RECORD_DATABASE.database} TO monitor`);
    await setRoles("team, backup");
    const granted = "SELECT 1 FROM pg_shdepend WHERE refobjid IN ('pgbouncer'::regrole, 'team'::regrole)";
    await cluster.until("the REVOKE", async () => (await sql(server, granted)).length === 0);
    await admits("monitor");
    await cluster.until(
      "the class",
      async () =>
        JSON.stringify(await cluster.request("GET", `${CLASSES}/production`)).includes("ServerClosed"),
    );
  });
});

Deno.test("a second class on the server warns until it admits the backup role", async () => {
  await using server = await newServer(15, STOCK);
  await sql(
    server,
    `CREATE ROLE backup LOGIN BYPASSRLS IN ROLE pg_read_all_data PASSWORD 'backup';
    ALTER ROLE backup SET search_path = pg_catalog`,
  );
  const account = { servers: server.urlOf(OPERATOR) };
  await using cluster = await TestCluster.start({
    provider: "postgres",
    parameters: { connectRoles: "backup" },
  }, account);
  cluster.version = "15";
  await cluster.create("first");
  const env = { PGHOST: "127.0.0.1", PGPORT: `${server.port}`, PGUSER: "backup", PGPASSWORD: "backup" };
  const dumps = async () => (await run("pg_dumpall", [], { env })).code === 0;
  await runOrThrow("pg_dumpall", [], { env });

  await cluster.addNamedClass("second", { provider: "postgres" }, account);
  await cluster.create("second", { className: "second" });
  const warning = await cluster.classReports("Warning", "connectRoles", "second");
  assertEquals(await dumps(), false);
  await cluster.setParameters({ connectRoles: /connectRoles to "(.*?)"/.exec(warning)![1]! }, "second");
  await cluster.until("a complete dump", dumps);
  for (const name of ["production", "second"]) await cluster.classReports("Configured", "", name);

  await sql(server, "CREATE ROLE other LOGIN CREATEDB CREATEROLE PASSWORD 'other'");
  await using separate = providerOn(server.urlOf({ user: "other", password: "other" }), {
    recordDatabase: "externaldatabase_other",
  });
  await separate.create(requestFor(server), CALL);
  assertStringIncludes(`${(await separate.info(CALL)).warnings}`, 'connectRoles to "backup"');
});
