/** Follows the guide for a resource that has started empty in a new default class. @module */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { parse } from "yaml";
import { IS_DEFAULT_CLASS } from "../../../src/api/constants.ts";
import { codeBlocks, readSection } from "../../docs/support.ts";
import { applyAll, succeeds } from "../support/helm.ts";
import { classManifest, classReaches } from "../support/namespace.ts";
import { FIRST_CLUSTER, startSite } from "./rig.ts";

Deno.test("a resource that started empty in another class gets its rows back, and keeps the newer ones", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { ns, rig } = site;
  const spec = { version: "15", users: [{ name: "reader", access: "ReadOnly" }] };
  await site.list([rig.from, rig.to]);
  await ns.provision("orders", { ...spec, className: "shared" });
  await site.query("orders", "CREATE TABLE t AS SELECT 'old' AS row");
  await site.edb("backup orders");

  await site.loseCluster(() => rig.from.halt());
  await site.list([rig.to], { recovery: { previousClusters: [FIRST_CLUSTER] } });
  await applyAll(rig.kube, [classManifest("second", {
    provider: "postgres",
    credentialsSecretRef: { namespace: "default", name: "servers" },
    backups: { ...site.backups, url: `${site.backups.url}-2` },
  }, { [IS_DEFAULT_CLASS]: "true" })]);
  await classReaches(rig.kube, "second", "Ready", "True/Available");
  await ns.provision("orders", spec);
  await site.query("orders", "CREATE TABLE t AS SELECT 'new' AS row");
  assertStringIncludes(await site.refused("recover shared --yes"), "#if-a-resource-is-in-another-class");

  const guide = await readSection("docs/tasks/administrator/recover.md", "If a resource is in another class");
  const [note, retain, name, remove, recover] = codeBlocks(guide.replaceAll("postgres", "shared")).map((
    { text },
  ) => text.trim());
  const run = (command = "") => succeeds(rig.shell(`${command} -n ${ns.name}`));
  const [className, providerId] = (await run(note)).split(" ");
  for (const edit of [retain!, name!]) {
    await ns.patch("orders", { spec: Object.assign(spec, parse(edit).spec) });
  }
  await ns.reaches("orders", "Synced", "False/Conflict");
  await run(remove);
  await ns.apply("orders", spec);
  await run(`${recover} --version=18 --yes`);
  await ns.provision("orders-newer", { version: "15", className, providerId });

  await ns.ready("orders");
  assertEquals(await site.query("orders/reader", "TABLE t"), [{ row: "old" }]);
  assertEquals(await site.query("orders-newer", "TABLE t"), [{ row: "new" }]);
  await site.edb("recover shared --yes");
});
