/**
 * Clones, restored dumps and physical copies on PostgreSQL, with the operator as a process.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { concurrently, TestCluster } from "../providers/cluster.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { must } from "../support/process.ts";
import { leftovers, newServer, OPERATOR, sql } from "./support.ts";

const listing = (...servers: PostgresServer[]) => ({
  servers: servers.map((server) => server.urlOf(OPERATOR)).join("\n"),
});

/** Starts two servers and an operator that uses the first. */
async function setUp(cleanup: AsyncDisposableStack) {
  const start = async () => cleanup.adopt(await newServer(16), (server) => server.stop());
  const [first, second] = [await start(), await start()];
  const cluster = cleanup.use(await TestCluster.start({ provider: "postgres" }, listing(first)));
  await cluster.create("orders");
  return { first, second, cluster, secret: await cluster.secret("orders") };
}

/** Has the same result as pg_basebackup, which the npm packages lack: a second primary with the same identity. */
async function copyServer(from: PostgresServer, to: PostgresServer): Promise<void> {
  const directories = [];
  for (const server of [from, to]) {
    directories.push(String((await sql(server, "SHOW data_directory"))[0]!["data_directory"]));
    await server.halt();
  }
  await must("sh", ["-c", 'rm -r "$1" && cp -a "$0" "$1"', ...directories]);
  await from.start();
  await to.start();
}

Deno.test("PostgreSQL: the operator never selects or harms a copy", async (t) => {
  await concurrently(t, {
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
        await cluster.reports("orders", ["ProviderUnavailable", "ObserveFailed"], `:${copy.port}`);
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
      const [role] = await sql(first, `SELECT shobj_description('${name}'::regrole, 'pg_authid') AS comment`);
      await sql(second, `CREATE ROLE ${name} LOGIN; COMMENT ON ROLE ${name} IS '${role!["comment"]}'`);
      await sql(second, `GRANT ${name} TO "${OPERATOR.user}" WITH ADMIN OPTION`);
      await sql(second, `CREATE DATABASE ${name} OWNER ${name}`);

      await cluster.setCredentials(listing(first, second));
      const { providerId } = await cluster.ready("orders", ({ copies }) => copies?.length === 1);
      await cluster.wipeStatus("orders");
      assertEquals((await cluster.ready("orders")).providerId, providerId);
      await cluster.delete("orders");
      assertEquals(await leftovers(first), ["database clone", `role ${name}`]);
      assertEquals(await sql(first, "SELECT n FROM t", { ...login, database: "clone" }), [{ n: 1 }]);
      assertEquals(await leftovers(second), [`database ${name}`, `role ${name}`]);
    },
  });
});
