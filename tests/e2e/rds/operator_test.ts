/**
 * Runs the operator as a process against the RDS emulator. Each scenario uses its own region.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { awsProtocol, FaultProxy } from "../../support/fault_proxy.ts";
import { LONG } from "../../support/long.ts";
import { CALL, createRequest, waitFor } from "../../support/provider_calls.ts";
import { CLASSES, SECRETS, TestCluster } from "../providers/cluster.ts";
import { concurrently } from "../support/steps.ts";
import type { RdsServer } from "../support/rds.ts";
import { disruptions } from "./disruptions.ts";
import { restores } from "./restores.ts";
import { emptyRds, KEYS, providerAt, REGION } from "./support.ts";
import { updates } from "./updates.ts";

const ROLES = "arn:aws:iam::123456789012:role/";

/** Prepares a cluster with a default class. Without `keys`, the class uses the operator's own identity. */
async function clusterIn(
  endpointUrl: string,
  region: string,
  keys?: Record<string, string>,
  moreParameters = {},
): Promise<TestCluster> {
  const cluster = await TestCluster.open();
  const parameters = { region, endpointUrl, effectBoundSeconds: "2", readLagSeconds: "0", ...moreParameters };
  await cluster.addClass({ provider: "aws-rds", parameters }, keys);
  return cluster;
}

async function survivesKills(server: RdsServer, region: string): Promise<void> {
  await using proxy = new FaultProxy(server.port, awsProtocol);
  await using cluster = await clusterIn(proxy.url, region, KEYS);
  await cluster.restart();
  const secrets = [KEYS.AWS_SECRET_ACCESS_KEY];

  for (let round = 0; round < (LONG ? 25 : 1); round++) {
    const name = `orders-${round}`;
    const cut = round % 2 === 0 ? "after" : "before";
    const killAt = (action: string, trigger: () => Promise<void>) =>
      cluster.killAt(proxy, (request) => request.action === action, cut, trigger);
    const assertHealthy = async (rotation?: string) => {
      const { providerId } = await cluster.ready(
        name,
        ({ binding }) => rotation === undefined || binding?.rotation === rotation,
      );
      const { username, password = "" } = await cluster.secret(name);
      const instances = (await server.instances(region)).map((i) => [i.resourceId, i.username, i.password]);
      assertEquals<unknown>(instances, [[providerId, username, password]]);
      assert(!secrets.includes(password), "expected a new password");
      secrets.push(password);
    };
    await killAt("CreateDBInstance", () => cluster.apply(name));
    // Also kill the next process while it recovers.
    let skip = 1 + round % 5;
    if (LONG) await cluster.killAt(proxy, () => skip-- === 0, cut);
    await assertHealthy();
    await killAt("ModifyDBInstance", () => cluster.rotatePassword(name, "1"));
    await assertHealthy("1");
    await killAt("DeleteDBInstance", () => cluster.delete(name, { wait: false }));
    await cluster.gone(name);
    assertEquals(await server.instances(region), []);
  }
  await cluster.stop(secrets);
}

async function webIdentity(server: RdsServer, region: string): Promise<void> {
  const token = "eyJhbGciOiJSUzI1NiJ9.web-identity-0123456789.c2lnbmF0dXJl";
  await using proxy = new FaultProxy(server.port, awsProtocol);
  await using cluster = await clusterIn(proxy.url, region, undefined, { assumeRoleArn: `${ROLES}databases` });
  await Deno.writeTextFile(`${cluster.dir}/token`, `${token}\n`);
  cluster.env = {
    AWS_ROLE_ARN: `${ROLES}operator`,
    AWS_WEB_IDENTITY_TOKEN_FILE: `${cluster.dir}/token`,
  };
  await cluster.restart();
  await cluster.create("orders");
  assertEquals((await server.instances(region)).length, 1);
  await cluster.delete("orders");
  assertEquals(await server.instances(region), []);
  await cluster.stop([token]);

  assertEquals(proxy.requests[0]?.parameters.get("WebIdentityToken"), token);
  for (const { action, keyId, parameters } of proxy.requests) {
    const isExchange = action === "AssumeRoleWithWebIdentity";
    assertEquals(
      [keyId === undefined, parameters.toString().includes(token)],
      [isExchange, isExchange],
      action,
    );
  }
}

async function podIdentity(server: RdsServer, region: string): Promise<void> {
  const Expiration = new Date(Date.now() + 3_600_000);
  await using agent = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    () => Response.json({ AccessKeyId: "pod", SecretAccessKey: "secret", Token: "session", Expiration }),
  );
  await using cluster = await clusterIn(server.url, region);
  await Deno.writeTextFile(`${cluster.dir}/token`, "token");
  cluster.env = {
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `http://127.0.0.1:${agent.addr.port}/`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: `${cluster.dir}/token`,
  };
  await cluster.restart();
  await cluster.create("orders");
}

async function connectionSecrets(t: Deno.TestContext, server: RdsServer): Promise<void> {
  const parameters = { region: REGION, endpointUrl: server.url, readLagSeconds: "0" };
  await using cluster = await TestCluster.start({ provider: "aws-rds", parameters }, KEYS);
  const instance = async (id: string) => (await server.instances()).find((i) => i.resourceId === id)!;
  const id = await cluster.create("orders", { connectionSecretRef: undefined });
  const original = await cluster.secret("orders");

  await t.step("an adopted MySQL instance without a DBName gets a Secret without a database", async () => {
    const made = await providerAt(server.url).create(
      createRequest({ engine: "mysql", version: "8.0", tags: {} }),
      CALL,
    );
    await server.set(made.identifier!, { db_name: null });
    await cluster.grant(made.id);
    await cluster.create("legacy", { engine: "mysql", version: "8.0", providerId: made.id });
    const { username, password } = await instance(made.id);
    const { database, uri, host, port } = await cluster.secret("legacy");
    assertEquals([database, uri], [undefined, `mysql://${username}:${password}@${host}:${port}/`]);
  });

  await t.step("Oracle accepts the initial and the rotated password", async () => {
    const id = await cluster.create("oracle", { engine: "oracle-se2", version: "19" });
    await cluster.rotatePassword("oracle", "1");
    await cluster.ready("oracle", ({ binding }) => binding?.rotation === "1");
    assertEquals((await cluster.secret("oracle"))["password"], (await instance(id)).password);
  });

  await t.step(
    "a stopped instance, a full disk and a newer MySQL major version have their own reasons",
    async () => {
      const { identifier } = await instance(
        await cluster.create("mysql", { engine: "mysql", version: "8.0" }),
      );
      const changes = {
        DatabaseStopped: { status: "stopped" },
        StorageFull: { status: "storage-full" },
        DriftNotRepairable: { status: "available", engine_version: "8.4.3" },
      };
      for (const [reason, attributes] of Object.entries(changes)) {
        await server.set(identifier, attributes);
        await cluster.reconcile("mysql");
        await cluster.reports("mysql", reason);
      }
    },
  );

  await t.step("managedMasterPassword affects only new instances", async () => {
    const manage = (managedMasterPassword: string | null) =>
      cluster.request("PATCH", `${CLASSES}/production`, { spec: { parameters: { managedMasterPassword } } });
    await manage("true");
    await cluster.edit("orders", { sizeGb: 40 });
    await cluster.ready("orders", ({ observed }) => observed?.sizeGb === 40);
    await cluster.create("managed", { connectionSecretRef: undefined });
    assertEquals(await cluster.request("GET", `${SECRETS}/managed-connection`), undefined);
    assertEquals(await cluster.secret("orders"), original);

    await manage(null);
    await cluster.edit("managed", { sizeGb: 40 });
    await cluster.ready("managed", ({ observed }) => observed?.sizeGb === 40 && !!observed.passwordSecret);
  });

  await t.step("a rotation just after a restart is published only once RDS has applied it", async () => {
    await cluster.restart();
    await cluster.rotatePassword("orders", "1");
    const rotated = await waitFor("a new password", async () => {
      const { password } = await cluster.secret("orders");
      assert(password !== undefined);
      return password === original["password"] ? undefined : password;
    });
    assertEquals((await instance(id)).password, rotated);
  });
}

Deno.test("the operator process on RDS", async (t) => {
  const server = await emptyRds();
  await concurrently(t, {
    "SIGKILL causes no duplicate, leak or lost password": () => survivesKills(server, "us-east-1"),
    "a web identity is sufficient, and its token goes only to STS": () => webIdentity(server, "us-east-2"),
    "EKS Pod Identity is sufficient": () => podIdentity(server, "ca-central-1"),
    "connection Secrets hold working credentials": (t) => connectionSecrets(t, server),
    "an instance is updated after its creation": (t) => updates(t, server, "us-west-1"),
    "disruptive and pending changes": (t) => disruptions(t, server, "eu-north-1"),
    "snapshots are restored": (t) => restores(t, server, "us-west-2"),
  });
});
