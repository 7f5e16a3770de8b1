/** Runs the operator as a process while resources are deleted and databases are dropped, replaced or restored. */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { TestCluster } from "../providers/cluster.ts";
import { runOrThrow } from "../support/process.ts";
import { concurrently } from "../support/steps.ts";
import { pasteCure } from "./paste.ts";
import { leftovers, newServer, OPERATOR, RECORD_DATABASE, sql } from "./support.ts";
import { outcome } from "./tenants.ts";

Deno.test("the operator on PostgreSQL neither loses data nor replaces it with an empty database", async (t) => {
  await using server = await newServer(16);
  await using cluster = await TestCluster.start({ provider: "postgres" }, {
    servers: server.urlOf(OPERATOR),
  });
  const loginOf = async (name: string, suffix?: string) => {
    const { username = "", password = "", database = "" } = await cluster.secret(name, suffix);
    return { user: username, password, database };
  };
  /** Creates a resource and a database of the same name, with one row of data. */
  const create = async (name: string, spec: object = {}) => {
    const id = await cluster.create(name, { databaseName: name, ...spec });
    const login = await loginOf(name);
    await sql(server, "CREATE TABLE t AS SELECT 1 AS n", login);
    return { id, login };
  };
  const hasData = (name: string, suffix?: string) =>
    cluster.until(
      `the data of ${name}`,
      async () => await outcome(server, await loginOf(name, suffix), "TABLE t") === "ok",
    );
  const remains = async (role: string) => (await leftovers(server)).includes(`role ${role}`);

  await concurrently(t, {
    async "a deleted database keeps its name, and applying the manifest again brings the data back"() {
      const spec = { databaseName: "undone", users: [{ name: "reader", access: "ReadOnly" }] };
      const { id, login } = await create("undone", spec);
      await cluster.delete("undone");
      assertEquals(await outcome(server, login), "28P01");
      await cluster.apply("squatter", { databaseName: "undone" });
      await cluster.reports("squatter", "Conflict", "databaseName");
      await cluster.delete("squatter");
      assertEquals(await cluster.create("undone", spec), id);
      await hasData("undone");
      await hasData("undone", "-reader");
      assertEquals(await outcome(server, login), "28P01");
    },

    async "a deleted database is purged after its recovery window"() {
      const { login } = await create("purged", { recoveryWindow: "1s" });
      await cluster.delete("purged");
      await cluster.until("the purge", async () => !await remains(login.user));
      assert(!(await leftovers(server)).includes("database purged"));
    },

    async "a database with another owner is reported, and its deletion waits for the repair"() {
      const { login } = await create("taken", { recoveryWindow: "0s" });
      await sql(server, "CREATE ROLE dba; ALTER DATABASE taken OWNER TO dba");
      await cluster.reports("taken", "Conflict", '"dba"');
      assertEquals(await loginOf("taken"), login);
      await cluster.delete("taken", { wait: false });
      const { conditions = [] } = await cluster.reports(
        "taken",
        "Conflict",
        "To remove the resource",
      );
      assertEquals(await sql(server, "TABLE t", { database: "taken" }), [{ n: 1 }]);
      await pasteCure(server, conditions.map(({ message }) => message).join("\n"), login, "DO $$", {
        postgres: "dba",
      });
      await cluster.gone("taken");
      assert(!await remains(login.user));
    },

    async "a database that its tenant dropped is reported as missing, and leaves nothing behind"() {
      const { login } = await create("dropped", { deletionPolicy: "Retain" });
      await sql(server, "DROP DATABASE dropped", { ...login, database: "postgres" });
      await cluster.reports("dropped", "ExternalMissing");
      await cluster.delete("dropped");
      assertNotEquals((await create("dropped")).login.user, login.user);
      assert(!await remains(login.user));
    },

    async "a lost record is reported, and an adoption repairs it and keeps the Secret"() {
      const { id, login } = await create("forgotten");
      await sql(server, "DELETE FROM externaldatabase.records WHERE database = 'forgotten'", RECORD_DATABASE);
      await cluster.reports("forgotten", "Conflict", "no record");
      await cluster.grant(id);
      await cluster.edit("forgotten", { providerId: id });
      await cluster.ready("forgotten");
      assertEquals([await loginOf("forgotten"), await outcome(server, login, "TABLE t")], [login, "ok"]);
    },

    async "a database that an administrator created again for its role is closed to other tenants"() {
      const { login } = await create("rebuilt");
      await sql(server, "DROP DATABASE rebuilt WITH (FORCE)");
      await sql(server, `CREATE DATABASE rebuilt OWNER ${login.user}`);
      const open = "SELECT 1 WHERE has_database_privilege('public', 'rebuilt', 'CONNECT')";
      await cluster.until("the REVOKE", async () => (await sql(server, open)).length === 0);
      await cluster.ready("rebuilt");
    },

    async "a retained database that returns follows its spec"() {
      await create("kept", { deletionPolicy: "Retain" });
      await cluster.delete("kept");
      await cluster.create("kept", { databaseName: "kept" });
      await cluster.edit("kept", { sizeGb: 30 });
      await cluster.ready("kept", ({ observed }) => observed?.sizeGb === 30);
      await hasData("kept");
    },
  });

  await t.step(
    "a database is missing after a restore of an older backup, and healthy after the right one",
    async () => {
      const whileDown = async (script: string) => {
        await server.halt();
        await runOrThrow("sh", ["-ec", script], { cwd: server.dir });
        await server.start();
      };
      await whileDown("cp -a data older");
      const { id } = await create("recent");
      await whileDown("mv data newer; mv older data");
      await cluster.reports("recent", "ExternalMissing");
      assert(!(await leftovers(server)).includes("database recent"));
      await whileDown("rm -r data; mv newer data");
      assertEquals((await cluster.ready("recent")).providerId, id);
      await hasData("recent");
    },
  );
});
