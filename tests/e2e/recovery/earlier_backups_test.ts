/** Follows the guides that lead to the backups of an earlier cluster, and to those of an earlier namespace. @module */
import { dirname } from "node:path";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { stringify } from "yaml";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { shellEnv } from "../../docs/run.ts";
import { blockWith } from "../../docs/support.ts";
import { Reader } from "../docs/reader.ts";
import { startRig } from "../move/rig.ts";
import { OPERATOR, sql } from "../postgres/support.ts";
import { applyAll } from "../support/helm.ts";
import { classManifest, Namespace, until } from "../support/namespace.ts";
import { manifest } from "../support/operator.ts";
import { inOrder } from "../support/steps.ts";
import { FIRST_CLUSTER, startSite } from "./rig.ts";

const MIGRATE = "docs/tasks/administrator/migrate.md";
const RECLAIM = "docs/tasks/administrator/reclaim-databases.md";
const SPEC = { className: "shared", version: "15" };

Deno.test("a team keeps its backups when it gets a new cluster or namespace", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const old = await startSite(stack);
  const next = await startRig(stack);
  const { backups, bucket, rig: { from: server } } = old;
  const { kube } = next;
  const ns = new Namespace(kube, old.ns.name);
  const directory = `${kube.dir}/${ns.name}`;
  const env = {
    ...shellEnv(`${kube.dir}/bin`, dirname(kube.kubectlBin)),
    KUBECONFIG: `${directory}/kubeconfig`,
    OLD: old.rig.kube.kubeconfig,
    NEW: kube.kubeconfig,
  };
  const reader = new Reader(
    { directory, env },
    (text) =>
      text.replace(/(edbclass|import) postgres/g, "$1 shared")
        .replace("NS=default", `NS=${ns.name}`)
        .replace("OLD_ID", FIRST_CLUSTER)
        .replace('"16"', '"18"'),
  );
  await Deno.mkdir(`${directory}/manifests`, { recursive: true });
  await Deno.writeTextFile(
    `${directory}/manifests/orders.json`,
    JSON.stringify(manifest(ns.name, "orders", SPEC)),
  );
  await Deno.copyFile(kube.kubeconfig, env.KUBECONFIG);
  await reader.run(
    `kubectl create namespace ${ns.name}; kubectl config set-context --current --namespace=${ns.name}`,
  );

  const pointIn = (output: string) => /backup\/[\w-]+/.exec(output)![0];
  const untilListed = (point: string) =>
    ns.waitFor("orders", ({ status }) => status?.restorePoints?.some(({ name }) => name === point) === true);

  await step(
    "after a migration, the old backups restore only once the class lists the old cluster",
    async () => {
      await old.list([server]);
      await old.ns.provision("orders", SPEC);
      await old.query("orders", "CREATE TABLE orders AS SELECT 1 AS n");
      const point = pointIn(await old.edb("backup orders"));
      await old.query("orders", "UPDATE orders SET n = 2");
      await applyAll(kube, [{
        apiVersion: "v1",
        kind: "Secret",
        metadata: backups.secretRef,
        stringData: bucket.secret,
      }]);
      await next.configure(undefined, { backups }, [server]);
      await reader.follow(MIGRATE, "Migrate to another cluster");
      await ns.reaches("orders", "BackedUp", "True");
      const restore = () => reader.run(`kubectl edb restore orders --from=${point} --yes`);
      await assertRejects(restore, Error, point);
      assertEquals(await reader.query("TABLE orders"), "2");

      await old.rig.stop();
      assertEquals(await reader.run(await blockWith(MIGRATE, "otherClusters")), FIRST_CLUSTER);
      await Deno.writeTextFile(
        `${directory}/class.yaml`,
        stringify(classManifest("shared", {
          provider: "postgres",
          credentialsSecretRef: { namespace: "default", name: "servers" },
          backups,
        })),
      );
      await reader.follow(MIGRATE, "Use the old cluster's backups");
      await untilListed(point);
      await restore();
      await reader.assertHasRow();
    },
  );

  await step("a namespace that is created again restores a database that was already dropped", async () => {
    const POINT = pointIn(await reader.run("kubectl edb backup orders"));
    const exists = `SELECT FROM pg_database WHERE datname = '${await reader.secret(
      "orders-connection",
      "database",
    )}'`;
    // The operator does not drop a database while it keeps data for undoing a restore, so erase that data too.
    await ns.annotate("orders", ANNOTATION.eraseReplaced, (await ns.get("orders"))!.metadata.uid);
    await ns.patch("orders", { spec: { deletionPolicy: "Delete", recoveryWindow: "0s" } });
    await reader.run(`kubectl edb reconcile orders; kubectl delete namespace ${ns.name}`);
    await until("the database is dropped", async () => (await sql(server, exists)).length === 0);

    await reader.run(`kubectl create namespace ${ns.name}`);
    await reader.follow(RECLAIM, "A namespace was deleted");
    await reader.ready();
    await reader.assertIsEmpty();
    await untilListed(POINT);
    assertStringIncludes(await reader.run("kubectl edb status orders"), POINT);
    await reader.follow(RECLAIM, "The database was already dropped", { POINT });
    await reader.assertHasRow();
  });

  await step("the restored data migrates to another class", async () => {
    const metadata = { namespace: "default", name: "new-account" };
    await applyAll(kube, [
      { apiVersion: "v1", kind: "Secret", metadata, stringData: { servers: next.to.urlOf(OPERATOR) } },
      classManifest("new-account", { provider: "postgres", credentialsSecretRef: metadata }),
    ]);
    await reader.follow(MIGRATE, "Copy between two PostgreSQL classes");
    await reader.assertHasRow("orders-2");
  });
});
