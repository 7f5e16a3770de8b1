/** One operator serves classes of two real providers. Runs only in `deno task test:long`. */
// @ts-types="@types/pg"
import pg from "pg";
import { assert, assertEquals, assertNotEquals, assertNotMatch } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { awsProtocol, FaultProxy } from "../../support/fault_proxy.ts";
import { LONG } from "../../support/long.ts";
import { startOperator } from "../../support/operator_process.ts";
import { leftovers, newServer, OPERATOR, sql } from "../postgres/support.ts";
import { emptyRds, KEYS, REGION } from "../rds/support.ts";
import { installCrd } from "../support/crd.ts";
import { applyAll } from "../support/helm.ts";
import { startKube } from "../support/kube.ts";
import { classManifest, classReaches, Namespace, until } from "../support/namespace.ts";
import { conditionOf } from "../support/operator.ts";
import { inOrder } from "../support/steps.ts";
import { terminate } from "./support.ts";

const NEW_LOGIN = { user: OPERATOR.user, password: "renewed-0123456789abcdef" };
const NEW_KEYS = { AWS_ACCESS_KEY_ID: "AKIARENEWED", AWS_SECRET_ACCESS_KEY: "renewed-secret-access-key" };
const RESOURCES = {
  pg14: { className: "postgres", version: "14", recoveryWindow: "0s" },
  pg18: { className: "postgres", version: "18", recoveryWindow: "0s" },
  rds: { className: "aws-rds", version: "16" },
};

/** Checks that a client can connect with a URI and create a table. */
async function canWrite(uri: string): Promise<boolean> {
  const client = new pg.Client({ connectionString: uri, connectionTimeoutMillis: 10_000 });
  try {
    await client.connect();
    await client.query("CREATE TABLE IF NOT EXISTS proof (n int)");
    return true;
  } catch (error) {
    if ((error as { code?: string }).code === "28P01") return false; // Invalid password.
    throw error;
  } finally {
    await client.end().catch(() => {});
  }
}

Deno.test("postgres and aws-rds classes work side by side", { ignore: !LONG }, async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const kube = stack.use(await startKube());
  await installCrd(kube);
  const ns = new Namespace(kube, "default");
  const servers = await Promise.all([newServer(14), newServer(18)]);
  for (const server of servers) stack.defer(() => server.stop());
  const rds = await emptyRds();
  const proxy = stack.use(new FaultProxy(rds.port, awsProtocol));

  const setCredentials = (name: string, stringData: object) =>
    applyAll(kube, [{ apiVersion: "v1", kind: "Secret", metadata: { name }, stringData }]);
  const setLogin = (login: typeof OPERATOR) =>
    setCredentials("servers", { servers: servers.map((server) => server.urlOf(login)).join("\n") });
  await setLogin(OPERATOR);
  await setCredentials("keys", KEYS);
  const classes = [
    { provider: "postgres", credentialsSecretRef: { name: "servers" } },
    {
      provider: "aws-rds",
      credentialsSecretRef: { name: "keys" },
      parameters: {
        region: REGION,
        endpointUrl: proxy.url,
        stsEndpointUrl: rds.url,
        effectBoundSeconds: "5",
        readLagSeconds: "0",
      },
    },
  ].map((spec) => classManifest(spec.provider, spec));
  await applyAll(kube, classes);
  const flags = ["--poll-interval=10s", "--call-timeout=20s", "--log-level=debug"];
  await using operator = startOperator(kube.kubeconfig, flags);

  const secrets = [
    OPERATOR.password,
    encodeURIComponent(OPERATOR.password),
    NEW_LOGIN.password,
    KEYS.AWS_SECRET_ACCESS_KEY,
    NEW_KEYS.AWS_SECRET_ACCESS_KEY,
  ];
  /** Asserts that a resource's connection Secret works, and returns its URI. */
  async function workingUri(name: string): Promise<string> {
    await ns.ready(name);
    const { uri = "", password = "" } = (await ns.secret(`${name}-connection`))!;
    secrets.push(password);
    assertEquals(new URL(uri).password, password);
    if (name === "rds") {
      // The RDS emulator has no database to log in to, so compare with the last password that it received.
      await until("RDS has the password", async () => (await rds.instances())[0]?.password === password);
    } else assert(await canWrite(uri), name);
    return uri;
  }

  await step("each resource is provisioned by its class", async () => {
    for (const [name, spec] of Object.entries(RESOURCES)) await ns.apply(name, spec);
    await ns.allReady();
    for (const { metadata } of classes) await classReaches(kube, metadata.name, "Ready", "True/Available");
    for (const [name, server] of Object.entries({ pg14: servers[0], pg18: servers[1] })) {
      const { status } = await ns.ready(name);
      assertEquals([status?.endpoint, status?.className], [`127.0.0.1:${server.port}`, "postgres"]);
      assertEquals((await leftovers(server)).length, 2);
    }
  });

  await step("a rotation replaces each password", async () => {
    for (const name of Object.keys(RESOURCES)) {
      const before = await workingUri(name);
      await ns.annotate(name, ANNOTATION.rotatePassword, "1");
      await ns.waitFor(name, ({ status }) => status?.binding?.rotation === "1");
      assertNotEquals(await workingUri(name), before);
      if (name !== "rds") assertEquals(await canWrite(before), false, name);
    }
  });

  await step("an outdated PostgreSQL login affects only its class, until the Secret is updated", async () => {
    for (const server of servers) {
      await sql(server, `ALTER ROLE "${NEW_LOGIN.user}" PASSWORD '${NEW_LOGIN.password}'`);
      await sql(
        server,
        `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '${OPERATOR.user}'`,
      );
    }
    await classReaches(kube, "postgres", "Ready", "False/Unauthorized", 180_000);
    await classReaches(kube, "aws-rds", "Ready", "True/Available");
    assertEquals(conditionOf(await ns.get("rds"), "Synced"), "True/Available");
    await ns.patch("pg18", { spec: { sizeGb: 40 } });
    await setLogin(NEW_LOGIN);
    await classReaches(kube, "postgres", "Ready", "True/Available", 30_000);
    await ns.allReady();
  });

  await step("new AWS keys sign subsequent requests", async () => {
    const signed = () => proxy.requests.filter(({ keyId }) => keyId === NEW_KEYS.AWS_ACCESS_KEY_ID);
    await setCredentials("keys", NEW_KEYS);
    await until("the new keys are used", () => signed().length > 0);
    await ns.patch("rds", { spec: { sizeGb: 40 } });
    await ns.allReady();
    await until("the instance is resized", async () => (await rds.instances())[0]?.allocatedStorage === 40);
    assert(signed().some(({ action }) => action === "ModifyDBInstance"));
  });

  await step("deletion waits for a missing class, then removes everything", async () => {
    await ns.kubectl("delete edbclass postgres --wait=false");
    await ns.kubectl('patch edbclass postgres --type=merge -p {"metadata":{"finalizers":null}}');
    await ns.reaches("pg14", "Synced", "False/ClassMissing");
    await ns.delete("pg14");
    await ns.reaches("pg14", "Synced", "False/ClassMissing");
    await applyAll(kube, classes);
    await ns.deleteAll();
    for (const server of servers) assertEquals(await leftovers(server), []);
    assertEquals(await rds.instances(), []);
    assertNotMatch(await ns.kubectl("get secrets -o name"), /-connection/);
  });

  await step("no credentials appear in logs, Events or classes", async () => {
    await terminate(operator);
    const output = operator.out + await ns.kubectl("get events,edbclass -o json");
    assertEquals(secrets.filter((secret) => output.includes(secret)), []);
  });
});
