/** Imports databases that are in the wrong class, open to all tenants or unusable. @module */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { pasteAdvice } from "../postgres/paste.ts";
import { newServer, OPERATOR, sql } from "../postgres/support.ts";
import { hold, outcome } from "../postgres/tenants.ts";
import { cureFor, fixIn } from "../support/managed.ts";
import { connect, startMysql } from "../support/mysql.ts";
import { TestCluster } from "./cluster.ts";

async function messageOf(cluster: TestCluster, name: string, reason: string, mention = ""): Promise<string> {
  const { conditions } = await cluster.reports(name, reason, mention);
  return conditions!.find(({ type }) => type === "Synced")!.message;
}

for (const major of [14, 18] as const) {
  Deno.test(`PostgreSQL ${major}: an import is not Synced while it is open or its tables are unusable`, async () => {
    await using server = await newServer(major);
    const admin = (text: string) => sql(server, text, { database: "legacy" });
    await sql(server, `CREATE ROLE legacy_owner ADMIN "${OPERATOR.user}"`);
    await sql(server, "CREATE DATABASE legacy OWNER legacy_owner");
    await admin(`CREATE SCHEMA "My App"; CREATE TABLE "My App".t (id serial); CREATE VIEW v AS SELECT 1;
      CREATE TABLE granted (id serial); GRANT ALL ON granted TO legacy_owner;
      CREATE TABLE audit (id serial); GRANT SELECT ON audit TO legacy_owner`);
    await admin("REVOKE CREATE ON SCHEMA public FROM PUBLIC"); // On version 14, this stops a ReadOnly user.
    const adoption = [{ namespace: "default", providerIds: ["legacy"] }];
    await using cluster = await TestCluster.start({ provider: "postgres", adoption }, {
      servers: server.urlOf(OPERATOR),
    });
    cluster.version = `${major}`;
    const query = async (name: string, text: string, suffix?: string) => {
      const { username: user = "", password = "" } = await cluster.secret(name, suffix);
      return await sql(server, text, { user, password, database: "legacy" });
    };
    const fix = async () =>
      pasteAdvice(server, await messageOf(cluster, "legacy", "ImportIncomplete"), { database: "legacy" });
    const users = [{ name: "reports", access: "ReadOnly" }];
    await cluster.create("neighbor");
    await cluster.apply("legacy", { providerId: "legacy", users });
    const { conditions } = await cluster.reports("legacy", "ImportIncomplete");
    await query("neighbor", "SELECT");
    await cluster.restart();
    await cluster.reconcile("neighbor");
    await cluster.reconcile("legacy");
    assertEquals((await cluster.get("legacy"))!.status!.conditions, conditions);

    // The superuser's read-only table is an obstacle.
    await admin("CREATE ROLE auditor; ALTER TABLE audit OWNER TO auditor");
    await cluster.reconcile("legacy");
    await fix();
    await cluster.ready("legacy");
    await query(
      "legacy",
      'INSERT INTO "My App".t DEFAULT VALUES; INSERT INTO granted DEFAULT VALUES; TABLE v',
    );
    await assertRejects(() => query("legacy", "DELETE FROM audit"), Error, "permission denied");
    await assertRejects(() => query("neighbor", "SELECT"), Error, "permission denied");
    await query("legacy", 'TABLE "My App".t', "-reports");

    // These tables appear later.
    await admin(Array.from({ length: 40 }, (_, n) => `CREATE TABLE later_${n} (id serial)`).join("; "));
    await cluster.reconcile("legacy");
    await fix();
    await cluster.reconcile("legacy");
    await cluster.ready("legacy");
    await query("legacy", "INSERT INTO later_9 DEFAULT VALUES");
  });
}

Deno.test("the statements that close an imported database keep its logins, and name those that lose access", async () => {
  await using server = await newServer(16);
  const apps = Array.from({ length: 25 }, (_, n) => `App ${n}`);
  for (const role of [...apps, "legacy_owner", "reader", "stranger"]) {
    await sql(server, `CREATE ROLE "${role}" LOGIN PASSWORD 'old'`);
  }
  await sql(server, `GRANT legacy_owner TO "${OPERATOR.user}" WITH ADMIN OPTION`);
  await sql(server, "CREATE DATABASE legacy OWNER legacy_owner");
  for (const role of ["reader", "stranger"]) await sql(server, `CREATE DATABASE of_${role} OWNER ${role}`);
  await sql(server, "SET ROLE legacy_owner; CREATE TABLE t (); GRANT SELECT ON t TO reader", {
    database: "legacy",
  });
  const adoption = [{ namespace: "default", providerIds: ["legacy"] }];
  await using cluster = await TestCluster.start({ provider: "postgres", adoption }, {
    servers: server.urlOf(OPERATOR),
  });
  await cluster.create("neighbor");
  await cluster.apply("legacy", { providerId: "legacy" });
  const logIn = (user: string, password = "old") => outcome(server, { user, password, database: "legacy" });

  await pasteAdvice(server, await messageOf(cluster, "legacy", "ImportIncomplete", "stranger"));
  for (const role of [...apps, "legacy_owner", "reader"]) assertEquals(await logIn(role), "ok", role);
  await cluster.reconcile("legacy");
  await cluster.ready("legacy");
  const { username, password } = await cluster.secret("neighbor");
  assertEquals([await logIn(username!, password), await logIn("stranger")], ["42501", "42501"]);
});

Deno.test("an import is not Synced before the operator could log in to check it", async () => {
  await using server = await newServer(16);
  await sql(server, `CREATE ROLE legacy_owner ADMIN "${OPERATOR.user}"`);
  await sql(server, "CREATE DATABASE legacy OWNER legacy_owner CONNECTION LIMIT 1");
  await using _app = await hold(server, { database: "legacy" });
  const adoption = [{ namespace: "default", providerIds: ["legacy"] }];
  await using cluster = await TestCluster.start({ provider: "postgres", adoption }, {
    servers: server.urlOf(OPERATOR),
  });
  await cluster.apply("legacy", { providerId: "legacy" });
  await cluster.reports("legacy", "ImportIncomplete", "could not check");
  await sql(server, "ALTER DATABASE legacy CONNECTION LIMIT -1");
  await cluster.reports("legacy", "ImportIncomplete", "Every tenant");
});

Deno.test("an import from MariaDB is led to its class, and is not Synced while PUBLIC has access", async () => {
  await using postgres = await newServer(16);
  await using mariadb = await startMysql("mariadb");
  await mariadb.sql("CREATE DATABASE db_legacy; GRANT SELECT ON db_legacy.* TO PUBLIC; CREATE USER nightly");
  await using cluster = await TestCluster.start({ provider: "postgres" }, {
    servers: postgres.urlOf(OPERATOR),
  });
  const classes = {
    usable: { adoption: [{ namespace: "default", providerIds: ["db_legacy"] }] },
    hidden: { allowed: { namespaceSelector: { matchLabels: { team: "other" } } } },
    limited: { allowed: { engines: ["mysql"] } },
  };
  for (const [name, spec] of Object.entries(classes)) {
    await cluster.addNamedClass(name, { provider: "mysql", ...spec }, {
      servers: mariadb.url("sslmode=disable"),
    });
    await cluster.classReports("Available", "", name);
  }
  cluster.spec = { engine: "mariadb", version: mariadb.version };
  const providerId = "db_legacy";
  const specs = {
    legacy: { providerId },
    observer: { providerId, managementPolicy: "ObserveOnly" },
    fresh: {},
  };
  for (const [name, spec] of Object.entries(specs)) {
    await cluster.apply(name, spec);
    const message = await messageOf(cluster, name, "InvalidSpec", '"usable"');
    assert(!/hidden|limited/.test(message), message);
  }
  await cluster.apply("sibling", { providerId, engine: "mysql", className: "usable" });
  await cluster.reports("sibling", "InvalidSpec");

  for (const name of ["legacy", "fresh"]) await cluster.edit(name, { className: "usable" });
  await cluster.ready("fresh");
  await mariadb.sql(fixIn(await messageOf(cluster, "legacy", "ImportIncomplete", "nightly")).join("; "));
  await mariadb.sql("CREATE TABLE db_legacy.invoices (n INT); GRANT SELECT ON db_legacy.invoices TO PUBLIC");
  await cluster.reconcile("legacy");
  const aboutTable = await messageOf(cluster, "legacy", "ImportIncomplete", "invoices");
  await mariadb.sql(await cureFor(aboutTable, "", { orders: "db_legacy", reporting: "PUBLIC" }));
  await cluster.reconcile("legacy");
  await cluster.ready("legacy");
  using neighbor = await connect({ uri: (await cluster.secret("fresh")).uri! });
  await assertRejects(() => neighbor.sql("USE db_legacy"), Error, "denied");
});
