/** Runs the guides with the real kubectl, in the demo or on real API servers. @module */
import { dirname } from "node:path";
import { assertEquals, assertStringIncludes } from "@std/assert";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { serveCloud } from "../../../src/providers/simulated/server.ts";
import { checkOut, runDocument, shellEnv } from "../../docs/run.ts";
import { readSection } from "../../docs/support.ts";
import { eventually } from "../../support/eventually.ts";
import { demoIn } from "../demo/support.ts";
import { awaitCrdDeletion } from "../support/crd.ts";
import { startDeployed } from "../support/deployed.ts";
import { applyAll, installManifest } from "../support/helm.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import { findBinary, type Kube, startKube } from "../support/kube.ts";
import { apply, conditionOf, fastCloud, manifest } from "../support/operator.ts";
import { installPlugin } from "../support/plugin.ts";
import { inOrder } from "../support/steps.ts";
import {
  createAndConnect,
  deleteAndUndo,
  erase,
  manageUsers,
  MIGRATION,
  ORDERS,
  Reader,
  resize,
  startEmpty,
  troubleshoot,
} from "./reader.ts";

const DELETE = "docs/tasks/developer/delete.md";
const RESIZE = "docs/tasks/developer/resize-and-upgrade.md";
const TROUBLESHOOT = "docs/tasks/developer/troubleshoot.md";

/** Copies the sources to a temporary directory, and returns a shell there that has the plugin. */
async function workspace(stack: AsyncDisposableStack) {
  const directory = stack.adopt(await checkOut(), (path) => Deno.remove(path, { recursive: true }));
  const env = shellEnv(await installPlugin(directory), dirname(await findBinary("kubectl")));
  return { directory, env: { ...env, KUBECONFIG: `${directory}/.demo/kubeconfig` } };
}

Deno.test("the guides for application developers work in the demo", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const shell = await workspace(stack);
  await stack.use(demoIn(shell.directory, ["--samples=1"])).line((line) => line.includes("are Ready"));
  const reader = new Reader(shell);

  await step("create and connect", () => createAndConnect(reader));
  await step("add a user and rotate passwords", () => manageUsers(reader));
  await step("troubleshoot", () => troubleshoot(reader));
  await step("delete and undo", () => deleteAndUndo(reader));
  await step("start empty on purpose", () => startEmpty(reader));
  await step("erase", () => erase(reader));
});

Deno.test("the guides for administrators work on real clusters", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const { directory, env: baseEnv } = await workspace(stack);
  const [cloud, newCloud] = [fastCloud({ account: "old" }), fastCloud({ account: "new" })];
  const classes = {
    "standard": stack.adopt(serveCloud(cloud), (server) => server.close()).url,
    "new-account": stack.adopt(serveCloud(newCloud), (server) => server.close()).url,
  };
  const databases = () =>
    [...cloud.databases(), ...newCloud.databases()].map(({ id, state }) => `${id} ${state}`);

  const first = await startCluster(stack, directory, classes);
  const id = (await create(first, "orders")).status!.providerId!;

  async function follow(path: string, heading: string) {
    await runDocument(path, await readSection(path, heading), {
      directory,
      env: { ...baseEnv, KUBECONFIG: first.kubeconfig },
    });
  }

  await step("the example classes and the migration Job are valid", async () => {
    await applyAll(first, [MIGRATION], "--dry-run=server");
    await kubectl(first, "apply", "--dry-run=server", "-f", `${directory}/examples/classes.yaml`);
  });
  await step("moving to another account retains the old database", async () => {
    // Switch to Delete, so that the test fails if the next guide forgets to retain the database.
    await kubectl(first, "patch", "edb", "orders", "--type=merge", "-p", "spec: {deletionPolicy: Delete}");
    await follow("docs/tasks/administrator/migrate.md", "Migrate to another class");
    const { status } = await get(first, "orders-2");
    assertEquals(status?.className, "new-account");
    assertEquals(newCloud.databases().map(({ id }) => id), [status?.providerId]);
    assertEquals(databases(), [`${id} Available`, `${status?.providerId} Available`]);
    assertEquals(await kubectl(first, "get", "edb", "orders", "--ignore-not-found"), "");
  });
  await step("abandoning a protected resource keeps its database", async () => {
    await create(first, "orders", { deletionProtection: true });
    const before = databases();
    await follow(TROUBLESHOOT, "A deletion does not finish");
    assertEquals(await kubectl(first, "get", "edb", "orders", "--ignore-not-found"), "");
    assertEquals(databases(), before);
    assertStringIncludes(
      await kubectl(first, "get", "events", "-o=jsonpath={.items[*].reason}"),
      "Abandoned",
    );
  });
  await step("a deletion keeps a final snapshot", async () => {
    await create(first, "orders", { deletionProtection: false });
    await follow(DELETE, "Keep a final snapshot");
    assertEquals(cloud.snapshots().map(({ name }) => name.startsWith("default-orders-")), [true]);
  });
  await step("a cloud instance is resized and upgraded in place", async () => {
    const { spec, status } = await create(first, "orders");
    await Deno.mkdir(dirname(`${directory}/${ORDERS}`));
    await Deno.writeTextFile(`${directory}/${ORDERS}`, JSON.stringify(manifest("default", "orders", spec)));
    const reader = new Reader({ directory, env: { ...baseEnv, KUBECONFIG: first.kubeconfig } });
    await resize(reader);
    await reader.follow(RESIZE, "Upgrade a cloud instance");
    const { sizeGb, version, state } = cloud.databases().find(({ id }) => id === status?.providerId)!;
    assertEquals([sizeGb, version, state], [50, "17", "Available"]);
  });
  await step("uninstalling keeps all databases and removes the operator", async () => {
    const before = databases();
    await awaitCrdDeletion(first, follow("docs/tasks/administrator/install.md", "Uninstall"));
    assertEquals(databases(), before);
    const kinds = "crd,clusterroles,clusterrolebindings,deployments,services,namespaces";
    assertEquals((await kubectl(first, "get", kinds, "-A", "-o=name")).match(/.*externaldatabase.*/g), null);
  });
});

/** Starts a cluster and installs the operator. `classes` maps each class name to its cloud's URL. */
async function startCluster(stack: AsyncDisposableStack, directory: string, classes: Record<string, string>) {
  const kube = stack.adopt(await startKube(), (kube) => kube.stop());
  await Deno.writeTextFile(`${directory}/install.yaml`, await installManifest());
  await kubectl(kube, "apply", "-f", `${directory}/install.yaml`);
  await kubectl(kube, "wait", "--for=condition=Established", "crd", "--all", "--timeout=30s");
  for (const [name, url] of Object.entries(classes)) {
    const stdin = JSON.stringify({
      apiVersion: "crd.my.domain/v1",
      kind: "ExternalDatabaseClass",
      metadata: { name },
      // Poll often, so that the operator soon notices databases that an earlier guide left in the cloud.
      spec: { provider: "http", parameters: { url }, defaults: { pollInterval: "10s" } },
    });
    assertEquals((await kube.kubectlWith({ stdin }, "apply", "-f", "-")).code, 0);
  }
  stack.use(await startDeployed(kube, SYSTEM, NAME));
  return kube;
}

/** Creates a resource and waits until its Ready condition has the given status and reason. */
async function create(kube: Kube, name: string, spec = {}) {
  await apply(kube, manifest("default", name, { className: "standard", connectionSecretRef: {}, ...spec }));
  await eventually(
    `${name} is ready`,
    async () => conditionOf(await get(kube, name), "Ready") === "True/Available",
    60_000,
    100,
  );
  return get(kube, name);
}

async function get(kube: Kube, name: string): Promise<ExternalDatabase> {
  return (await kube.fetch(`/apis/crd.my.domain/v1/namespaces/default/externaldatabases/${name}`)).json();
}

async function kubectl(kube: Kube, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await kube.kubectl(...args);
  assertEquals(code, 0, `kubectl ${args.join(" ")}: ${stderr}`);
  return stdout;
}
