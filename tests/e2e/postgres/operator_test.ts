/**
 * Runs the operator as a process against PostgreSQL.
 *
 * @module
 */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import { LONG } from "../../support/long.ts";
import { RESOURCES, TestCluster } from "../providers/cluster.ts";
import { concurrently } from "../support/steps.ts";
import type { PostgresMajor, PostgresServer } from "../support/postgres.ts";
import { runOrThrow } from "../support/process.ts";
import {
  leftovers,
  logsIn,
  MAJORS,
  newServer,
  OPERATOR,
  RECORD_DATABASE,
  sql,
  withStore,
} from "./support.ts";

/** A class that drops a database as soon as its resource is deleted. */
const DROPPING = { provider: "postgres", defaults: { recoveryWindow: "0s" } };

/** Kills the operator during a create, a password rotation and a delete. The long run covers every statement. */
async function survivesKills(major: PostgresMajor): Promise<void> {
  await using server = await newServer(major);
  await using proxy = new FaultProxy(server.port, postgresProtocol);
  await using cluster = await TestCluster.open();
  await cluster.addClass({ provider: "postgres" }, {
    servers: server.urlOf({ ...OPERATOR, port: proxy.port }),
  });
  cluster.version = String(major);
  await cluster.restart();
  const secrets = [OPERATOR.password, encodeURIComponent(OPERATOR.password)];

  for (let round = 0; round < (LONG ? 8 : 1); round++) {
    const names = (LONG ? ["a", "b", "c"] : ["a"]).map((name) => `orders-${round}-${name}`);
    const forAll = (work: (name: string) => Promise<unknown>) => Promise.all(names.map(work));
    const killDuring = async (statements: RegExp[], trigger: (name: string) => Promise<void>) => {
      for (const [n, statement] of statements.slice(0, LONG ? undefined : 1).entries()) {
        const cut = (round + n) % 2 === 0 ? "after" : "before";
        await cluster.killAt(
          proxy,
          (text) => statement.test(text),
          cut,
          n === 0 ? () => forAll(trigger) : undefined,
        );
      }
    };
    const assertHealthy = async (rotation?: string) => {
      await forAll(async (name) => {
        await cluster.ready(name, ({ binding }) => rotation === undefined || binding?.rotation === rotation);
        const { username = "", password = "" } = await cluster.secret(name);
        // `logsIn` created the table `proof` before the rotation. Check that the table still exists.
        if (rotation) await sql(server, "TABLE proof", { user: username, password, database: username });
        assert(await logsIn(server, username, password));
        secrets.push(password);
      });
      assertEquals((await leftovers(server)).length, 2 * names.length);
    };
    await killDuring(
      [/^CREATE ROLE/, /^CREATE DATABASE/, /REVOKE ALL/],
      (name) => cluster.apply(name, DROPPING.defaults),
    );
    await assertHealthy();
    await killDuring([/ALTER ROLE .* PASSWORD/], (name) => cluster.rotatePassword(name, "1"));
    await assertHealthy("1");
    await killDuring(
      [/ALLOW_CONNECTIONS false/, /^DROP DATABASE/, /DROP ROLE/],
      (name) => cluster.delete(name, { wait: false }),
    );
    await forAll((name) => cluster.gone(name));
    assertEquals(await leftovers(server), []);
  }
  await cluster.stop(secrets);
}

async function serverSideFailures(): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const server = cleanup.adopt(await newServer(16), (server) => server.stop());
  const cluster = cleanup.use(
    await TestCluster.start(DROPPING, { servers: server.urlOf(OPERATOR) }),
  );
  const annotate = (key: string) =>
    cluster.request("PATCH", `${RESOURCES}/orders`, { metadata: { annotations: { [key]: "1" } } });
  const logIn = async () => {
    const { username = "", password = "", database = "" } = await cluster.secret("orders");
    await sql(server, "SELECT 1", { user: username, password, database });
    return { username, password };
  };
  await cluster.create("orders", { onMissing: "Recreate" });
  const before = await logIn();

  // Make the rotation fail: only a superuser can change the password of a superuser.
  await sql(server, `ALTER ROLE "${before.username}" SUPERUSER`);
  await annotate(ANNOTATION.rotatePassword);
  await cluster.reports("orders", "SecretPending", "NOSUPERUSER");
  assertEquals(await logIn(), before);

  await sql(server, `ALTER ROLE "${before.username}" NOSUPERUSER`);
  await annotate(ANNOTATION.reconcile);
  await cluster.ready("orders", ({ binding }) => binding?.rotation === "1");
  assertNotEquals(await logIn(), before);

  const { endpoint, providerId } = await cluster.ready("orders");
  assertEquals(endpoint, `127.0.0.1:${server.port}`);
  assert(before.username.startsWith("db_default_orders_"), before.username);
  await cluster.edit("orders", { version: "17" });
  await cluster.reports("orders", "UpdateFailed", "pg_upgrade");
  await cluster.edit("orders", { version: "16" });

  // A dropped database is recreated.
  await cluster.create("other");
  await sql(server, `DROP DATABASE "${before.username}"`);
  await cluster.ready("orders", (status) => status.providerId !== providerId);
  assert(!(await leftovers(server)).includes(`role ${before.username}`));
  await logIn();

  await sql(server, `CREATE ROLE legacy ADMIN "${OPERATOR.user}"`);
  await sql(server, "CREATE DATABASE legacy OWNER legacy");
  await sql(
    server,
    `GRANT CONNECT ON DATABASE legacy TO "${OPERATOR.user}"; REVOKE CONNECT ON DATABASE legacy FROM PUBLIC`,
  );
  const id = providerId!.replace(/\/.*/, "/legacy");
  await cluster.grant(id);
  await cluster.create("legacy", { providerId: id, sizeGb: 1 });
  await runOrThrow("psql", ["-Xwc", "CREATE TABLE t ()", (await cluster.secret("legacy"))["uri"]!]);
}

const listing = (...servers: PostgresServer[]) => ({
  servers: servers.map((server) => server.urlOf(OPERATOR)).join("\n"),
});

/** Starts two servers and an operator that uses the first. */
async function setUp(cleanup: AsyncDisposableStack) {
  const start = async () => cleanup.adopt(await newServer(16), (server) => server.stop());
  const [first, second] = [await start(), await start()];
  const cluster = cleanup.use(await TestCluster.start(DROPPING, listing(first)));
  await cluster.create("orders");
  return { first, second, cluster, secret: await cluster.secret("orders") };
}

/**
 * Clones a server, including its system identifier. It replaces pg_basebackup, which the npm packages lack.
 */
async function copyServer(from: PostgresServer, to: PostgresServer): Promise<void> {
  const directories = [];
  for (const server of [from, to]) {
    directories.push(String((await sql(server, "SHOW data_directory"))[0]!["data_directory"]));
    await server.halt();
  }
  await runOrThrow("sh", ["-c", 'rm -r "$1" && cp -a "$0" "$1"', ...directories]);
  await from.start();
  await to.start();
}

Deno.test("the operator process on PostgreSQL", async (t) => {
  await concurrently(t, {
    async "SIGKILL causes no duplicate, leak or lost password"() {
      for (const major of MAJORS) await survivesKills(major);
    },
    ...LONG && {
      "rejected changes keep the old password, a dropped database is recreated, and an adopted one gets a login":
        serverSideFailures,
    },

    async "a healthy server keeps working, and an unreachable server never looks empty"() {
      await using cleanup = new AsyncDisposableStack();
      const { first: down, second: healthy, cluster } = await setUp(cleanup);
      const kept = await cluster.create("kept", { deletionPolicy: "Retain" });
      await cluster.delete("kept");
      const misfit = { databaseName: "another" }; // The database does not return, so it is only reported.
      const servers = `${down.urlOf(OPERATOR)}?identity=${kept.split("/")[0]}\n${healthy.urlOf(OPERATOR)}`;
      await cluster.setCredentials({ servers });
      await cluster.edit("orders", { sizeGb: 21 });
      await cluster.ready("orders");
      await down.halt();
      await cluster.until("the outage is noticed", () => cluster.operator!.out.includes("ServerUnusable"));
      await cluster.delete("orders", { wait: false });
      await cluster.apply("kept", misfit);
      await cluster.reports("kept", "DatabaseExists");
      await cluster.delete("kept");
      await Promise.all(["a", "b", "c", "d"].map((name) => cluster.create(name)));
      await cluster.delete("a");

      await cluster.restart();
      await Promise.all(["b", "c", "d"].map((name) => cluster.delete(name)));
      await cluster.apply("kept", misfit);
      await cluster.reports("kept", "ProviderUnavailable", `:${down.port}`);
      await cluster.apply("new");
      await cluster.reports("new", "ProviderUnavailable", "may hold");
      await cluster.followSkipAdvice("new");
      await cluster.ready("new");
      assert(await cluster.get("orders"));

      await down.start();
      await cluster.reports("kept", "DatabaseExists");
      await cluster.gone("orders");
      for (const server of [down, healthy]) assertEquals((await leftovers(server)).length, 2);
    },

    async "two primaries with one identity are refused, and Secrets stay"() {
      await using cleanup = new AsyncDisposableStack();
      const { first: original, second: copy, cluster, secret } = await setUp(cleanup);
      await copyServer(original, copy);
      let sizeGb = 20;
      const changes = [
        () => cluster.setCredentials(listing(copy, original)),
        () => cluster.setCredentials(listing(original, copy)).then(() => cluster.restart()),
        async () => {
          await original.halt();
          await cluster.setCredentials(listing(copy, original));
          await cluster.restart();
        },
      ];
      for (const change of changes) {
        await change();
        await cluster.edit("orders", { sizeGb: ++sizeGb });
        // The reason depends on which request fails first. It is UpdateFailed if the operator's cached read
        // of the database is recent enough to start the update.
        await cluster.reports(
          "orders",
          ["ProviderUnavailable", "ObserveFailed", "UpdateFailed"],
          `:${copy.port}`,
        );
        assertEquals(await cluster.secret("orders"), secret);
        if (change === changes.at(-1)) await original.start();
        await cluster.setCredentials(listing(original));
        await cluster.ready("orders", ({ observed }) => observed?.sizeGb === sizeGb);
      }
      assertEquals(await cluster.secret("orders"), secret);
    },

    async "a clone and a restored dump survive a wiped status and the deletion of the original"() {
      await using cleanup = new AsyncDisposableStack();
      const { first, second, cluster, secret } = await setUp(cleanup);
      const name = secret["database"]!;
      const login = { user: name, password: secret["password"]! };
      await sql(first, "CREATE TABLE t AS SELECT 1 AS n", { ...login, database: name });
      await sql(first, `CREATE DATABASE clone TEMPLATE ${name} OWNER ${name}`);
      // The statements that pg_dumpall writes for the role and its database.
      const [row] = await sql(first, "TABLE externaldatabase.records", RECORD_DATABASE);
      await withStore(second);
      const values = Object.values(row!).map((value) => `'${value}'`);
      await sql(second, `INSERT INTO externaldatabase.records VALUES (${values})`, RECORD_DATABASE);
      await sql(second, `CREATE ROLE ${name} LOGIN`);
      await sql(second, `GRANT ${name} TO "${OPERATOR.user}" WITH ADMIN OPTION`);
      await sql(second, `CREATE DATABASE ${name} OWNER ${name}`);

      await cluster.setCredentials(listing(first, second));
      const { providerId } = await cluster.ready("orders", ({ observed }) => observed?.related?.length === 1);
      await cluster.wipeStatus("orders");
      assertEquals((await cluster.ready("orders")).providerId, providerId);
      await cluster.delete("orders");
      assertEquals(await leftovers(first), ["database clone", `role ${name}`]);
      assertEquals(await sql(first, "SELECT n FROM t", { ...login, database: "clone" }), [{ n: 1 }]);
      assertEquals(await leftovers(second), [`database ${name}`, `role ${name}`]);
    },
  });
});

Deno.test(
  "rotation, resizing, deletion and its undo work after pg_upgrade from 15 to 17, with the old spec.version",
  { ignore: !LONG },
  async () => {
    const installations = Deno.env.get("POSTGRES_INSTALLATIONS") ?? "/usr/lib/postgresql";
    await using server = await newServer(15);
    await using cluster = await TestCluster.start(DROPPING, listing(server));
    const id = await cluster.create("orders", { version: "15" });
    const undo = { version: "15", recoveryWindow: "1h" };
    const deleted = await cluster.create("deleted", undo);
    await cluster.delete("deleted");
    await server.upgradeMajor(`${installations}/15`, `${installations}/17`);
    await cluster.setCredentials({ servers: `${server.urlOf(OPERATOR)}?identity=${id.split("/")[0]}` });
    assertEquals(await cluster.create("deleted", undo), deleted);
    await cluster.edit("deleted", { recoveryWindow: "0s" });
    await cluster.delete("deleted");
    await cluster.edit("orders", { sizeGb: 30 });
    await cluster.rotatePassword("orders", "1");
    await cluster.ready(
      "orders",
      ({ binding, observed }) => binding?.rotation === "1" && observed?.sizeGb === 30,
    );
    const { username = "", password = "" } = await cluster.secret("orders");
    assert(await logsIn(server, username, password));
    await cluster.delete("orders");
    assertEquals(await leftovers(server), []);
  },
);
