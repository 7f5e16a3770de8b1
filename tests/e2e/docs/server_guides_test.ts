/** Runs the guides for database servers with the real kubectl and real PostgreSQL servers. @module */
import { dirname } from "node:path";
import { assertEquals, assertNotEquals } from "@std/assert";
import { stringify } from "yaml";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { blockWith, readSection } from "../../docs/support.ts";
import { newServer, OPERATOR, sql } from "../postgres/support.ts";
import { CLASSES, TestCluster } from "../providers/cluster.ts";
import { findBinary } from "../support/kube.ts";
import { installPlugin } from "../support/plugin.ts";
import { runOrThrow } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { LONG } from "../../support/long.ts";
import { STOCK } from "../support/server_settings.ts";

const GUIDE = "docs/tasks/administrator/maintain-servers.md";
const SYSTEM = "externaldatabase-system";
const INSTALLATION = `${Deno.env.get("POSTGRES_INSTALLATIONS") ?? "/usr/lib/postgresql"}/15`;

Deno.test("the guides for database servers work on PostgreSQL", async (t) => {
  const step = inOrder(t);
  await using server = await newServer(15, STOCK);
  await using spare = await newServer(15, STOCK);
  await using cluster = await TestCluster.open();
  const env = {
    ...shellEnv(await installPlugin(cluster.dir), dirname(await findBinary("kubectl"))),
    KUBECONFIG: cluster.kubeconfig,
    URL: server.urlOf(OPERATOR),
    SERVER: `127.0.0.1:${server.port}`,
  };
  const servers = `${server.urlOf(OPERATOR)}?sslmode=disable\n`;
  await cluster.request("POST", "/api/v1/namespaces", {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: SYSTEM },
  });
  await cluster.request("POST", `/api/v1/namespaces/${SYSTEM}/secrets`, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "postgres-servers" },
    data: { servers: btoa(servers) },
  });
  const databaseClass = {
    apiVersion: "crd.my.domain/v1",
    kind: "ExternalDatabaseClass",
    metadata: { name: "postgres", annotations: { "db.my.domain/is-default-class": "true" } },
    spec: {
      provider: "postgres",
      credentialsSecretRef: { name: "postgres-servers", namespace: SYSTEM },
    },
  };
  await cluster.request("POST", CLASSES, databaseClass);
  cluster.version = "15";
  await cluster.restart();

  /** Runs a guide. The test does the administrator's work on the server, after `before` blocks of commands. */
  async function follow(guide: string, manual?: { before: number; work: () => Promise<unknown> }) {
    await using pause = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async () => {
      await manual?.work();
      return new Response();
    });
    let block = 0;
    const markdown = guide.replaceAll(
      /^( *)```sh\n/gm,
      (fence, indent) =>
        block++ === manual?.before
          ? `${fence}${indent}curl -fsS --noproxy '*' http://127.0.0.1:${pause.addr.port}\n`
          : fence,
    );
    await runDocument("the guide", markdown, { directory: cluster.dir, env });
  }
  async function whileStopped(script: string) {
    await server.halt();
    await runOrThrow("sh", ["-ec", script], { cwd: server.dir });
    await server.start();
  }
  async function query(text: string) {
    const { username: user = "", password = "", database } = await cluster.secret("orders");
    return await sql(server, text, { user, password, database });
  }

  await cluster.create("older");
  await whileStopped("cp -a data early");
  const id = await cluster.create("orders");
  await query("CREATE TABLE t AS SELECT 1 AS n");
  const assertIntact = async () =>
    assertEquals([(await cluster.ready("orders")).providerId, await query("TABLE t")], [id, [{ n: 1 }]]);

  await step("a database that a backup lacks is reported, and returns with the right backup", async () => {
    await whileStopped("mv data late; mv early data");
    await follow(await readSection(GUIDE, "Restore a server from a backup"), {
      before: 2,
      work: () => whileStopped("rm -r data; mv late data"),
    });
    await assertIntact();
  });
  await step("the databases keep their IDs after pg_upgrade", async () => {
    await follow(await readSection(GUIDE, "Upgrade a server"), {
      before: 1,
      work: () => server.upgradeMajor(INSTALLATION, INSTALLATION),
    });
    await assertIntact();
  }, { ignore: !LONG });
  await step("the first server is retired, and its data stays", async () => {
    const { database } = await cluster.secret("orders");
    await runOrThrow("sh", ["-c", "kubectl edb server add postgres"], { env, stdin: spare.urlOf(OPERATOR) });
    for (const heading of ["Remove a lost server", "Retire a server without moves"]) {
      const section = await readSection("docs/tasks/administrator/move-databases.md", heading);
      await follow(section.replace("db1.example.com:5432", `${env.SERVER} --confirm=${env.SERVER}`));
    }
    assertEquals([await cluster.get("orders"), await sql(server, "TABLE t", { database })], [undefined, [{
      n: 1,
    }]]);
    assertNotEquals((await cluster.create("orders")).split("/")[0], id.split("/")[0]);
  });
  await step("a class whose Secret has no URL gets the old identity from its manifest", async () => {
    const { providerId } = await cluster.ready("orders");
    await cluster.request("PATCH", `/api/v1/namespaces/${SYSTEM}/secrets/postgres-servers`, {
      data: { servers: null },
      stringData: {
        host: "127.0.0.1",
        port: `${spare.port}`,
        username: OPERATOR.user,
        password: OPERATOR.password,
      },
    });
    await spare.upgradeMajor(INSTALLATION, INSTALLATION);
    await runOrThrow("sh", ["-c", await blockWith(GUIDE, "ServerClosed")], { env });
    await Deno.writeTextFile(`${cluster.dir}/class.yaml`, stringify(databaseClass));
    const section = await readSection(GUIDE, "Set the identity in the class");
    await follow(section.replace("IDENTITY", providerId!.split("/")[0]!));
    assertEquals((await cluster.ready("orders")).providerId, providerId);
  }, { ignore: !LONG });
});
