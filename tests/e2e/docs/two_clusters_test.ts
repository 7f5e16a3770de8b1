/**
 * Runs the migration and restore guides as written, on two API servers that share a cloud account.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { dirname } from "node:path";
import { serveCloud } from "../../../src/providers/simulated/server.ts";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { read as readDocument } from "../../docs/support.ts";
import { eventually } from "../../support/eventually.ts";
import { installCrd } from "../support/crd.ts";
import { type Kube, startKube } from "../support/kube.ts";
import { apply, conditionOf, fastCloud, manifest, messageOf, read } from "../support/operator.ts";
import { startOperator } from "../support/operator_process.ts";

Deno.test("a database keeps its data and password when it moves between clusters", async (t) => {
  await using stack = new AsyncDisposableStack();
  const directory = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  const cloud = fastCloud();
  const { url } = stack.adopt(serveCloud(cloud), (server) => server.close());
  async function startCluster() {
    const kube = stack.adopt(await startKube(), (kube) => kube.stop());
    await installCrd(kube);
    const stdin = JSON.stringify({
      apiVersion: "crd.my.domain/v1",
      kind: "ExternalDatabaseClass",
      metadata: { name: "standard" },
      spec: { provider: "http", parameters: { url } },
    });
    assertEquals((await kube.kubectlWith({ stdin }, "apply", "-f", "-")).code, 0);
    // The guides follow each other faster than the default interval refreshes the list of databases.
    stack.adopt(
      startOperator(kube, { cloudUrl: url, args: ["--poll-interval=10s"] }),
      (child) => child.end(),
    );
    return kube;
  }
  const orders = (kube: Kube) => read(kube, "default", "orders");
  async function applyOrders(kube: Kube, ready: string) {
    await apply(kube, manifest("default", "orders", { className: "standard", connectionSecretRef: {} }));
    await eventually(ready, async () => conditionOf(await orders(kube), "Ready") === ready, 60_000);
  }
  async function passwordIn(kube: Kube) {
    const response = await kube.fetch("/api/v1/namespaces/default/secrets/orders-connection");
    return atob((await response.json()).data.password);
  }

  const first = await startCluster();
  await applyOrders(first, "True/Available");
  const { id } = cloud.databases()[0]!;
  const password = await passwordIn(first);
  const second = await startCluster();

  async function follow(guide: string, from: Kube, to: Kube) {
    const path = `docs/how-to/${guide}.md`;
    const env = { ...shellEnv(dirname(from.kubectlBin)), OLD: from.kubeconfig, NEW: to.kubeconfig };
    await runDocument(path, await readDocument(path), { directory, env, limitMs: 60_000 });
    assertEquals(cloud.databases().map((d) => [d.id, d.tags["db.my.domain/uid"]]), [[
      id,
      (await orders(to))?.metadata.uid,
    ]]);
    assert(await passwordIn(to) === password && cloud.loginWorks(id, password), "the password is unchanged");
  }

  await t.step("the same manifest in a new cluster reports the existing database", async () => {
    await applyOrders(second, "False/DatabaseExists");
    assertStringIncludes(messageOf(await orders(second), "Ready"), id);
    assertEquals((await second.kubectl("delete", "edb", "orders", "--timeout=30s")).code, 0);
    assertEquals(cloud.databases().map((d) => [d.id, d.state]), [[id, "Available"]]);
  });
  await t.step("migrate-cluster.md", () => follow("migrate-cluster", first, second));
  await t.step("restore-cluster-backup.md", async () => {
    // Without providerId, the restored resource must find its database by name.
    await second.kubectl("patch", "edb", "orders", "--type=merge", "-p", "spec: {providerId: null}");
    await follow("restore-cluster-backup", second, first);
  });
});
