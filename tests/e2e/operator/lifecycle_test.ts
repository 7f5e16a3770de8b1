/** Resources from creation to deletion on a real API server. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { delay } from "@std/async";
import { ANNOTATION } from "../../../src/api/constants.ts";
import type { DatabaseDetail } from "../../../src/dashboard/model/responses.ts";
import type { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { LONG } from "../../support/long.ts";
import { applyResource, installCrd } from "../support/crd.ts";
import { succeeds } from "../support/helm.ts";
import { sharedKube } from "../support/kube.ts";
import { Namespace, until } from "../support/namespace.ts";
import { conditionOf, fastCloud, messageOf } from "../support/operator.ts";
import { logged, probe } from "../../support/operator_process.ts";
import { concurrently } from "../support/steps.ts";
import { assertNoOrphans, runOperator, serve, spawnOperator, waitForReadiness } from "./support.ts";

const kube = await sharedKube();
await installCrd(kube);

Deno.test("conditions and Events report each stage of the lifecycle", async (t) => {
  const ns = await Namespace.create(kube);
  const cloud = fastCloud({ engines: { postgres: ["14", "15"] } });
  await using server = serve(cloud);
  await using operator = spawnOperator(ns, server.url);

  /** Asserts that a resource has exactly these Events. A repeated Event counts once. */
  async function assertEvents(name: string, ...reasons: string[]): Promise<void> {
    const events = await ns.events(name, ...reasons);
    assertEquals(events.map(({ reason }) => reason).toSorted(), reasons.toSorted());
  }

  await concurrently(t, {
    "a database is created, resized, upgraded and deleted": async () => {
      await succeeds(applyResource(kube, ns.name, "orders"));
      await ns.kubectl("wait --for=condition=Ready edb/orders --timeout=60s");
      const { status } = await ns.ready("orders");
      const id = status!.providerId!;
      assertEquals([status?.state, status?.endpoint, cloud.get(id)?.sizeGb], [
        "Available",
        `${id}.db.example:5432`,
        20,
      ]);
      await assertEvents("orders", "Created", "Available");
      await ns.provision("orders", { sizeGb: 50 });
      await ns.waitFor("orders", ({ status }) => status?.observed?.sizeGb === 50);
      await ns.provision("orders", { sizeGb: 50, version: "15" });
      await ns.waitFor("orders", ({ status }) => status?.observed?.version === "15");
      await ns.kubectl("delete edb orders --timeout=60s");
      assertEquals(cloud.get(id), undefined);
    },

    "a rejected create reports the provider's error until the spec is fixed": async () => {
      await ns.apply("rejected", { version: "99" });
      const resource = await ns.reaches("rejected", "Ready", "False/CreateFailed");
      assertEquals([resource.status?.state, conditionOf(resource, "Synced")], [
        "Creating",
        "False/CreateFailed",
      ]);
      assertMatch(messageOf(resource, "Ready"), /99.*InvalidParameter/);
      await ns.provision("rejected", { version: "15" });
      await assertEvents("rejected", "CreateFailed", "Created", "Available");
    },

    "drift is repaired and appears in the history": async () => {
      const id = await ns.provision("drifted");
      cloud.edit(id, { sizeGb: 10 });
      await ns.annotate("drifted", ANNOTATION.reconcile, "now");
      await until(
        "the drift is repaired",
        () => cloud.get(id)?.sizeGb === 20 && cloud.get(id)?.state === "Available",
      );
      await ns.waitFor("drifted", ({ status }) => status?.lastHandledReconcile === "now");
      await ns.ready("drifted");
      await assertEvents("drifted", "Created", "Available", "Updating");
      const { text } = await probe(operator, `/api/databases/${ns.name}/drifted`);
      const { entries } = (JSON.parse(text) as DatabaseDetail).history;
      assertMatch(entries.map(({ to }) => to).join(" "), /Available.* Drifted.* Available/);
      const updates = entries.flatMap(({ results }) => results).flatMap(({ calls }) => calls).filter((
        { verb },
      ) => verb === "modify");
      assertEquals(updates.map(({ outcome }) => outcome), ["ok"]);
    },
  });
});

Deno.test("resources with the longest name and the largest annotations are provisioned and deleted", async () => {
  const ns = await Namespace.create(kube);
  const cloud = fastCloud();
  await using _operator = await runOperator(ns, cloud);
  // The API server limits the annotations of an object to 256 KiB, including their keys.
  const largestValue = (key: string) => "x".repeat(262_144 - key.length);
  const longestName = `${"n".repeat(63)}.`.repeat(4).slice(0, 253);
  const resources = {
    full: { filler: largestValue("filler") },
    many: Object.fromEntries(Array.from({ length: 1_000 }, (_, i) => [`a.example/${i}`, "y".repeat(200)])),
    reconciled: { [ANNOTATION.reconcile]: largestValue(ANNOTATION.reconcile) },
    [longestName]: {},
  };
  for (const [name, annotations] of Object.entries(resources)) await ns.apply(name, {}, { annotations });
  await ns.allReady();
  assertEquals(
    (await ns.get("reconciled"))?.status?.lastHandledReconcile,
    largestValue(ANNOTATION.reconcile),
  );
  assertEquals(cloud.databases().find(({ name }) => name === longestName)?.state, "Available");
  await ns.events(longestName, "Created");
  await ns.deleteAll();
  assertEquals(cloud.databases(), []);
});

/** Runs `scenario`, then asserts that no database remains and that no resource ever had two. */
async function assertNoLeaks(
  scenario: (ns: Namespace, cloud: SimulatedCloud) => Promise<void>,
): Promise<void> {
  const ns = await Namespace.create(kube);
  const cloud = fastCloud({ provisionMs: 700, deleteMs: 200, latencyMs: 20, readLagMs: 300 });
  await using server = serve(cloud);
  await using operator = spawnOperator(ns, server.url);
  await waitForReadiness(operator, 200);
  await scenario(ns, cloud);
  // Wait, because a resource that is deleted while its finalizer is being added can disappear before the
  // operator has deleted its database.
  await until("all databases are deleted", () => cloud.databases().length === 0, 30_000);
  const uids = cloud.ledger.createEffects().map(({ uid }) => uid);
  assertEquals(new Set(uids).size, uids.length);
  await assertNoOrphans(operator);
  assertEquals(logged(operator).filter(({ level }) => level === "error"), []);
}

Deno.test("deletion during creation leaks no database", (t) =>
  concurrently(t, {
    "resources are deleted up to two seconds after their creation": () =>
      assertNoLeaks(async (ns, cloud) => {
        const [batches, batchSize] = LONG ? [20, 50] : [6, 5];
        for (let batch = 0; batch < batches; batch++) {
          await Promise.all(Array.from({ length: batchSize }, async (_, i) => {
            await ns.apply(`db-${batch}-${i}`);
            await delay(2_000 * (batch / (batches - 1)) ** 2);
            await ns.delete(`db-${batch}-${i}`);
          }));
        }
        await ns.allGone();
        const created = cloud.ledger.createEffects().length;
        assert(
          created > 0 && created < batches * batchSize,
          `only some should get a database, but ${created} did`,
        );
      }),

    "a namespace with new, Creating and Available resources is deleted": () =>
      assertNoLeaks(async (ns, cloud) => {
        const count = LONG ? 15 : 4;
        await ns.applyMany(count, {}, "available");
        await ns.allReady();
        // Provision slowly, so that these resources are still Creating when they are deleted. Kubernetes
        // waits five seconds before it deletes the contents of a namespace.
        cloud.configure({ provisionMs: 8_000 });
        await ns.applyMany(count, {}, "creating");
        await until("the creates have started", () => cloud.databases().length === 2 * count);
        await ns.applyMany(count, {}, "new");
        await ns.kubectl(`delete namespace ${ns.name} --timeout=120s`);
      }),
  }));
