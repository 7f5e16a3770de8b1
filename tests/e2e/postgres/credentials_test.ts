/**
 * Connection Secrets on PostgreSQL, with the operator as a process.
 *
 * @module
 */
import { assertEquals, assertNotEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { TestCluster } from "../providers/cluster.ts";
import { AT } from "../providers/stage.ts";
import { newServer, OPERATOR, sql } from "./support.ts";

Deno.test("PostgreSQL: the old password stays published while the server refuses a rotation", async () => {
  await using cleanup = new AsyncDisposableStack();
  const server = cleanup.adopt(await newServer(16), (server) => server.stop());
  const cluster = cleanup.use(
    await TestCluster.start({ provider: "postgres" }, { servers: server.urlOf(OPERATOR) }),
  );
  const annotate = (key: string) =>
    cluster.request("PATCH", `${AT}/orders`, { metadata: { annotations: { [key]: "1" } } });
  const logIn = async () => {
    const { username = "", password = "", database = "" } = await cluster.secret("orders");
    await sql(server, "SELECT 1", { user: username, password, database });
    return { username, password };
  };
  await cluster.create("orders");
  const before = await logIn();

  // Only a superuser can change the password of a superuser.
  await sql(server, `ALTER ROLE "${before.username}" SUPERUSER`);
  await annotate(ANNOTATION.rotatePassword);
  await cluster.reports("orders", "SecretPending", "permission denied");
  assertEquals(await logIn(), before);

  await sql(server, `ALTER ROLE "${before.username}" NOSUPERUSER`);
  await annotate(ANNOTATION.reconcile);
  await cluster.ready("orders", ({ binding }) => binding?.rotation === "1");
  assertNotEquals(await logIn(), before);
});
