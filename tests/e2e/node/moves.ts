/** Moves a database with a real pod, while a client writes. */
import { dirname } from "node:path";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { delay } from "@std/async";
import { shellEnv } from "../../docs/run.ts";
import { read } from "../../docs/support.ts";
import { client } from "../deploy/support.ts";
import { succeeds } from "../support/helm.ts";
import type { Kube } from "../support/kube.ts";
import { Namespace, until } from "../support/namespace.ts";
import { conditionOf, messageOf } from "../support/operator.ts";
import { run } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { POD_TIMEOUT_MS } from "./cluster.ts";
import { psql } from "./two_servers.ts";

const MISSING_IMAGE = "registry.invalid/postgres:17";
const MOVE = "move db --version=17 --yes";

/** Reads its Secret into a variable, and retries forever, so Kubernetes never restarts it. */
function writer(namespace: string): object {
  const labels = { app: "writer" };
  const container = {
    name: "app",
    image: "postgres:17",
    command: ["sh", "-c", 'while :; do psql "$URI" -qc "INSERT INTO visits DEFAULT VALUES"; sleep 1; done'],
    env: [{ name: "URI", valueFrom: { secretKeyRef: { name: "db-connection", key: "uri" } } }],
  };
  const spec = { terminationGracePeriodSeconds: 1, containers: [container] };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { namespace, name: "writer" },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

/** Runs the steps. Call `installTwoServers` first. */
export async function moves(t: Deno.TestContext, kube: Kube, bin: string): Promise<void> {
  const step = inOrder(t);
  const namespace = await Namespace.create(kube);
  const env = { ...shellEnv(bin, dirname(kube.kubectlBin)), KUBECONFIG: kube.kubeconfig, HOME: kube.dir };
  const edb = (line: string) =>
    run(kube.kubectlBin, ["edb", ...line.split(" "), "-n", namespace.name], {
      env,
      timeoutMs: POD_TIMEOUT_MS,
    });
  const query = async (text: string) =>
    await psql(kube, (await namespace.secret("db-connection"))!.uri!, text);
  const editClass = (parameters: object | null) =>
    client(kube).ok(`patch edbclass postgres --type=merge -p ${JSON.stringify({ spec: { parameters } })}`);
  const acknowledged: string[] = [];
  const write = async () => acknowledged.push(await query("INSERT INTO orders DEFAULT VALUES RETURNING id"));

  /** Writes on new connections while `work` runs, and returns the errors. */
  const whileWriting = async (work: () => Promise<unknown>) => {
    const errors: string[] = [];
    let isRunning = true;
    const writing = async () => {
      while (isRunning) await Promise.all([write().catch((error) => errors.push(`${error}`)), delay(500)]);
    };
    await Promise.all([writing(), work().finally(() => isRunning = false)]);
    return errors;
  };
  const assertEnded = async (result: string, major: number) => {
    const { status } = await namespace.ready("db");
    await write();
    const rows = (await query("TABLE orders")).split("\n");
    assertEquals(status!.transferHistory![0]!.phase, result);
    assertEquals(await query("SELECT current_setting('server_version_num')::int / 10000"), `${major}`);
    assertEquals(acknowledged.filter((id) => !rows.includes(id)), [], "lost rows");
    assertEquals(new Set(acknowledged).size, acknowledged.length, "both servers took writes");
  };
  await namespace.provision("db", { version: "15", recoveryWindow: "0s" });
  await query("CREATE TABLE orders (id serial PRIMARY KEY)");

  await step("an image that cannot be pulled causes no downtime, and is named", async () => {
    await editClass({ jobImage: MISSING_IMAGE });
    try {
      const errors = await whileWriting(async () => {
        const moving = edb(MOVE);
        const waiting = await namespace.waitFor(
          "db",
          (db) => messageOf(db, "Synced").includes(MISSING_IMAGE),
        );
        assertEquals(conditionOf(waiting, "Ready"), "True/Available");
        await write();
        await succeeds(edb("cancel db"));
        assertEquals((await moving).code, 1);
      });
      assertEquals(errors, []);
    } finally {
      await editClass(null);
    }
    await assertEnded("Canceled", 15);
  });

  await step(
    "a move keeps every acknowledged row, and with --restart a Deployment writes again",
    async () => {
      await query("CREATE TABLE visits (server text DEFAULT current_setting('server_version_num'))");
      const writesTo = (major: number) =>
        until(
          `the Deployment writes to PostgreSQL ${major}`,
          async () => await query(`SELECT count(*) > 0 FROM visits WHERE server ^@ '${major}'`) === "t",
          POD_TIMEOUT_MS,
        );
      await client(kube).ok("apply -f -", writer(namespace.name));
      await writesTo(15);
      const { uri } = (await namespace.secret("db-connection"))!;
      await whileWriting(() => succeeds(edb(`${MOVE} --restart`)));
      await assertEnded("Complete", 17);
      await writesTo(17);
      await namespace.kubectl("rollout status deployment/writer --timeout=1m");

      // This is what the Deployment would get without a restart.
      const error = "password authentication failed";
      await assertRejects(() => psql(kube, uri!, "SELECT"), Error, error);
      assertStringIncludes(await read("docs/tasks/administrator/move-databases.md"), error);
    },
  );

  await namespace.deleteAll();
  await client(kube).ok(`delete namespace ${namespace.name} --wait=false`);
}
