/**
 * Connection Secrets on RDS, with the operator as a process.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { TestCluster } from "../providers/cluster.ts";
import { AT, SECRETS } from "../providers/stage.ts";
import { CALL, emptyRds, eventually, KEYS, providerAt, REGION, requestFor } from "./support.ts";

Deno.test("RDS: connection Secrets hold working credentials", async (t) => {
  const server = await emptyRds();
  const parameters = { region: REGION, endpointUrl: server.url, readLagSeconds: "0" };
  await using cluster = await TestCluster.start({ provider: "aws-rds", parameters }, KEYS);
  const instance = async (id: string) => (await server.instances()).find((i) => i.resourceId === id)!;
  const id = await cluster.create("orders", { connectionSecretRef: undefined });
  const original = await cluster.secret("orders");

  await t.step("an adopted MySQL instance without a DBName gets a Secret without a database", async () => {
    const made = await providerAt(server.url).create(
      requestFor({ engine: "mysql", version: "8.0", tags: {} }),
      CALL,
    );
    await server.set(made.identifier!, { db_name: null });
    await cluster.grant(made.id);
    await cluster.create("legacy", { engine: "mysql", version: "8.0", providerId: made.id });
    const { username, password } = await instance(made.id);
    const { database, uri, host, port } = await cluster.secret("legacy");
    assertEquals([database, uri], [undefined, `mysql://${username}:${password}@${host}:${port}/`]);
  });

  await t.step("managedMasterPassword affects only new instances", async () => {
    await cluster.request("PATCH", "/apis/crd.my.domain/v1/externaldatabaseclasses/production", {
      spec: { parameters: { managedMasterPassword: "true" } },
    });
    await cluster.edit("orders", { sizeGb: 40 });
    await cluster.ready("orders", ({ observed }) => observed?.sizeGb === 40);
    await cluster.create("managed", { connectionSecretRef: undefined });
    assertEquals(await cluster.request("GET", `${SECRETS}/managed-connection`), undefined);
    assertEquals(await cluster.secret("orders"), original);
  });

  await t.step("a rotation just after a restart is published only once RDS has applied it", async () => {
    await cluster.restart();
    await cluster.request("PATCH", `${AT}/orders`, {
      metadata: { annotations: { [ANNOTATION.rotatePassword]: "1" } },
    });
    const rotated = await eventually("a new password", async () => {
      const { password } = await cluster.secret("orders");
      assert(password !== undefined);
      return password === original["password"] ? undefined : password;
    });
    assertEquals((await instance(id)).password, rotated);
  });
});
