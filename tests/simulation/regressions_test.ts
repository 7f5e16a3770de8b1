/** Minimal reproductions of operator bugs that the simulation found. @module */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION, TAG } from "../../src/api/constants.ts";
import { KubeError } from "../../src/kube/port.ts";
import { API_ERRORS } from "../../src/providers/simulated/faults.ts";
import { sleep } from "../../src/util/wait.ts";
import { fleet, MINUTE, provision, withOrders } from "../support/fleet.ts";
import { inWorld, withOperator, type World } from "../support/world.ts";
import { loginWorks } from "../support/cloud_queries.ts";

const DOWN = { response: API_ERRORS.unavailable };

/** Returns the successive values of the Ready condition. */
function readyHistory(world: World, name = "orders"): string[] {
  const values = world.cluster.writes.filter(({ key }) => key.name === name).map(({ object }) => {
    const ready = object.status?.conditions?.find((c) => c.type === "Ready");
    return `${ready?.status}/${ready?.reason}`;
  });
  return values.filter((w, i) => w !== values[i - 1]);
}

for (const deleted of [false, true]) {
  Deno.test(`A paused${deleted ? ", deleted" : ""} resource reports a missing database once, within one poll`, () =>
    withOrders({ operator: { pollIntervalMs: MINUTE } }, async (world, first) => {
      world.cluster.edit("default", "orders", { paused: true });
      await world.reaches("orders", "Synced", "False/Paused");
      if (deleted) world.cluster.delete("default", "orders");
      await world.run(1_000);
      const before = world.cluster.writes.length;
      world.cloud.remove(world.get("orders")?.status?.providerId ?? "");
      await world.reaches("orders", "Ready", "False/ExternalMissing", 2 * MINUTE);
      await world.run(30 * MINUTE);
      // A restart during an outage does not change the report.
      world.cloud.faults.add({ verbs: ["list", "get"], forMs: 5 * MINUTE, fault: DOWN });
      first.restart();
      await world.run(30 * MINUTE);
      assertEquals(world.condition("orders", "Ready"), "False/ExternalMissing");
      assertEquals(world.condition("orders", "Synced"), "False/Paused");
      assertEquals(world.cluster.writes.length - before, 1, "expected exactly one status write");
    }));
}

Deno.test("After a restart with credentials for another account, nothing changes and Ready turns Unknown once", () =>
  withOperator({ operator: { pollIntervalMs: MINUTE } }, async (world, first) => {
    const names = await fleet(world, 3);
    first.crash();
    const mark = world.cloud.ledger.mark();
    world.cloud.configure({ account: "another" });
    world.cluster.writes.length = 0;
    world.start({ pollIntervalMs: MINUTE });
    await world.run(30 * MINUTE);
    for (const name of names) {
      assertEquals(world.condition(name, "Synced"), "False/Conflict");
      assertEquals(readyHistory(world, name), ["True/Available", "Unknown/ProviderUnavailable"]);
    }
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
  }));

Deno.test("Ready does not flap if polls still show a database that is recorded under another account", () =>
  withOrders({ operator: { pollIntervalMs: MINUTE }, spec: { pollInterval: "10s" } }, async (world) => {
    // Put the wrong account in the status, as happens if the credentials change during a create.
    world.editStatus("orders", { account: "another" });
    await world.reaches("orders", "Synced", "False/Conflict");
    world.cluster.writes.length = 0;
    await world.run(30 * MINUTE);
    assertEquals(readyHistory(world), [], "too many status writes");
  }));

Deno.test("A deletion whose status was wiped waits for the account that holds the database", () =>
  withOrders({ operator: { pollIntervalMs: MINUTE } }, async (world) => {
    world.cloud.configure({ account: "another" });
    world.cluster.delete("default", "orders");
    await world.reaches("orders", "Synced", "False/Conflict");
    world.cluster.setStatus("default", "orders", {});
    await world.run(10 * MINUTE);
    assertEquals(
      world.get("orders")?.metadata.finalizers?.length,
      1,
      "the finalizer was removed under the wrong account",
    );
    world.cloud.configure({ account: "simulated" });
    await world.gone("orders", 5 * MINUTE);
    assertEquals(world.cloud.databases().length, 0);
  }));

Deno.test("A resource that looks new in a stale list still has its database deleted", () =>
  withOperator({ readLagMs: 5_000, provisionMs: 100 }, async (world, first) => {
    const asNew = world.cluster.create("default", "orders");
    await world.until("the create was sent", () => world.cloud.databases().length === 1, 5_000, 1);
    first.crash(); // The database ID is not in the status yet.
    world.cluster.delete("default", "orders");
    // The restarted operator lists an old version of the resource, and its GET requests fail for a while.
    world.refuse("get", new KubeError("unavailable", "service unavailable"));
    const list = world.cluster.list.bind(world.cluster);
    world.cluster.list = async (request) => ({ ...await list(request), items: [asNew] });
    world.start();
    await world.run(3_000);
    world.cluster.fault = () => {};
    await world.gone("orders", 5 * MINUTE);
    assertEquals(world.cloud.databases().length, 0, "an orphan is left behind");
  }));

Deno.test("A status patch that was based on a stale version is completed on the current version", () =>
  withOrders({ operator: { pollIntervalMs: MINUTE } }, async (world, first) => {
    const stale = world.get("orders");
    assert(stale !== undefined);
    first.crash();
    // Change the Synced condition. The restarted operator misses this change, because its list is stale.
    const unread = { status: "Unknown", reason: "ProviderUnavailable", message: "Reading failed" } as const;
    const conditions = stale.status?.conditions?.map((c) => c.type === "Synced" ? { ...c, ...unread } : c) ??
      [];
    world.cluster.setStatus("default", "orders", { ...stale.status, conditions });
    const list = world.cluster.list.bind(world.cluster);
    world.cluster.list = async (request) => ({ ...await list(request), items: [stale] });
    // Resize the database, so that the restarted operator has to write the status.
    world.cloud.edit(stale.status?.providerId ?? "", { sizeGb: 30 });
    world.start({ pollIntervalMs: MINUTE });
    await world.run(5 * MINUTE);
    assertEquals(world.get("orders")?.status?.observed?.sizeGb, 30);
    assertEquals(world.condition("orders", "Synced"), "True/Available");
  }));

const QUICK = { readLagMs: 0, effectBoundMs: 1_000, provisionMs: 100 };

// When its database becomes available, the operator has just verified which cloud account it uses.
for (
  const [cloud, afterMs, blindMs, stayMs] of [[{}, 2 * MINUTE, 20_000, 0], [QUICK, 0, 14_000, 2_000]] as const
) {
  Deno.test(`A brief account switch ${afterMs} ms after an account check does not recreate the database`, () =>
    withOperator(cloud, async (world) => {
      await world.run(1_000);
      await provision(world, "orders", { pollInterval: "10s" });
      const { id } = world.cloud.databases()[0]!;
      await world.run(afterMs);
      // Fail the calls that report which cloud account the credentials point to, so that the operator cannot
      // notice the switch to another account.
      world.cloud.faults.add({ verbs: ["info"], forMs: blindMs, fault: DOWN });
      world.cloud.configure({ account: "another" });
      await world.reaches("orders", "Synced", "False/ExternalMissing", blindMs, 10);
      await world.run(stayMs); // If the switch lasts, a poll finds the database missing too.
      world.cloud.configure({ account: "simulated" });
      await world.run(5 * MINUTE);
      assertEquals(world.cloud.databases().map((d) => d.id), [id], "a duplicate database was created");
      const { incarnation, providerId } = world.get("orders")!.status!;
      assertEquals([incarnation, providerId, world.condition("orders", "Synced")], [1, id, "True/Available"]);
    }));
}

Deno.test("An actor that hibernates while the watch is stalled keeps its own status writes", () =>
  inWorld({}, async (world) => {
    const watch = world.cluster.watch.bind(world.cluster);
    let silent = false;
    world.cluster.watch = async function* (request) {
      for await (const event of watch(request)) {
        if (!silent) yield event;
        silent ||= event.type === "MODIFIED"; // Stall after the finalizer is added.
      }
    };
    world.start({ hibernateAfterMs: MINUTE, reflector: { bookmarkLimitMs: 60 * MINUTE } });
    await provision(world);
    await world.run(4 * MINUTE);
    const { status } = world.get("orders") ?? {};
    // Switch accounts, which makes the operator restart the actor that it had stopped for being idle.
    world.cloud.configure({ account: "another" });
    await world.run(2 * MINUTE);
    assertEquals(world.get("orders")?.status?.account, status?.account, "the account was overwritten");
    assertEquals(world.get("orders")?.status?.providerId, status?.providerId);
  }));

Deno.test("Late watch events do not revive a resource that a read has shown to be gone", () =>
  inWorld({ latencyMs: 40, provisionMs: 20_000 }, async (world) => {
    world.delayWatches((type) => type === "ADDED" ? 0 : 5_000);
    world.start({ pollIntervalMs: 30_000 });
    world.cluster.create("default", "orders");
    await world.waitFor(() => world.get("orders")?.metadata.finalizers !== undefined, 1_000, 1);
    world.cluster.vanish("default", "orders");
    await world.run(3 * MINUTE);
    assertEquals(world.cloud.ledger.createEffects().length, 1);
    assertEquals(world.cloud.databases(), [], "the database was orphaned");
  }));

for (const late of [false, true]) {
  Deno.test(
    `A recorded ID is not overwritten by a ${late ? "delayed write" : "write based on a stale version"}`,
    () =>
      inWorld({ clientTokens: false }, async (world) => {
        world.waive(
          ["ownership", "credentials"],
          "The rival's database is made by hand, so it has no known owner",
        );
        const { cluster, cloud } = world;
        world.delayWatches((type) => type === "ADDED" ? 0 : MINUTE);
        // Just before the operator writes its database ID to the status, write another ID as a rival process
        // would.
        let first: string | undefined;
        const patchStatus = cluster.patchStatus.bind(cluster);
        cluster.patchStatus = async (key, operations, options) => {
          const ours = operations.some((o) => o.op !== "test" && o.path === "/status/providerId");
          if (!ours || first !== undefined) return await patchStatus(key, operations, options);
          const { name, engine, version, sizeGb, tags, account } = cloud.databases()[0]!;
          const { id } = cloud.insert({ name, engine, version, sizeGb, tags: { ...tags }, account });
          first = id;
          const { uid } = world.get("orders")!.metadata;
          await patchStatus(key, [
            { op: "test", path: "/metadata/uid", value: uid },
            { op: "add", path: "/status/providerId", value: id },
            { op: "add", path: "/status/account", value: "simulated" },
          ], options);
          if (late) await sleep(world.clock, 5_000);
          return await patchStatus(key, operations, options);
        };
        world.start();
        cluster.create("default", "orders");
        await world.until("both databases exist", () => first !== undefined);
        await world.run(3 * MINUTE);
        const ids = cluster.writes.map(({ object }) => object.status?.providerId).filter((id) =>
          id !== undefined
        );
        assertEquals([...new Set(ids)], [first], "the first recorded ID was replaced");
        assertEquals(world.get("orders")?.status?.state, "Available");
      }),
  );
}

Deno.test("The resource is read again before a create if the finalizer was added minutes ago", () =>
  inWorld({}, async (world) => {
    world.delayWatches((type) => type === "MODIFIED" ? 10 * MINUTE : 0);
    world.cloud.faults.add({ verbs: ["info"], forMs: 3 * MINUTE, fault: { response: API_ERRORS.forbidden } });
    world.start({ reflector: { bookmarkLimitMs: 60 * MINUTE } });
    await world.run(1_000);
    world.cluster.create("default", "orders");
    await world.reaches("orders", "Ready", "Unknown/Unauthorized");
    await world.delete("orders", 8 * MINUTE);
    assertEquals(world.cloud.ledger.mutatingCalls(), [], "a create was sent for a deleted resource");
  }));

Deno.test("A queued create waits until a stripped finalizer is added again", () =>
  withOperator({ latencyMs: 100, operator: { pollIntervalMs: 10 * MINUTE } }, async (world) => {
    await world.run(1_000);
    world.cloud.faults.refuse("info", { ...API_ERRORS.throttled, retryAfterSeconds: 120 }, 1);
    await world.until("throttled", () => world.cloud.ledger.calls({ verb: "info" }).length > 1, 2 * MINUTE);
    await world.run(1_000); // Wait for the response.
    world.cluster.create("default", "orders");
    await world.until("the finalizer", () => world.get("orders")?.metadata.finalizers !== undefined, 2_000);
    await world.run(15_000);
    assertEquals(world.cloud.ledger.mutatingCalls(), [], "the create waits");
    world.cluster.meta("default", "orders", { finalizers: [] });
    const { ledger } = world.cloud;
    const sent = () => ledger.calls({ verb: "create" }).length > 0;
    await world.until("the create is sent", sent, 5 * MINUTE, 10);
    assertEquals(
      world.get("orders")?.metadata.finalizers?.length,
      1,
      "the create was sent without the finalizer",
    );
    await world.available("orders");
    assertEquals(world.cloud.databases().length, 1);
  }));

for (const detected of [true, false]) {
  Deno.test(`A lookup after ${detected ? "a detected" : "an undetected"} account switch does not resolve a create of unknown outcome`, () =>
    inWorld({ clientTokens: false, readLagMs: 0, effectBoundMs: 2_000, provisionMs: 100 }, async (world) => {
      world.start({ pollIntervalMs: 10 * MINUTE });
      await world.run(1_000);
      const { cloud, cluster } = world;
      cloud.faults.loseResponse("create");
      cloud.faults.add({ verbs: ["list"], forMs: 5_000, fault: DOWN });
      cluster.create("default", "orders");
      await world.until("created", () => cloud.databases().length === 1);
      await world.run(1_000);
      const { account } = cloud.settings;
      cloud.configure({ account: "another" });
      if (!detected) cloud.faults.add({ verbs: ["info"], forMs: MINUTE, fault: DOWN });
      await world.run(detected ? 5 * MINUTE : MINUTE);
      assertEquals(cloud.ledger.createEffects().length, 1, "a duplicate database was created");
      if (detected) assertEquals(world.condition("orders", "Synced"), "False/Conflict");
      cloud.configure({ account });
      await world.available("orders");
      assertEquals(cloud.ledger.createEffects().length, 1);
      world.assertSafe();
    }));
}

Deno.test("A create sent after an undetected account switch does not wait for the previous account", () =>
  inWorld({ clientTokens: false, readLagMs: 0, effectBoundMs: 2_000, provisionMs: 100 }, async (world) => {
    const { cloud } = world;
    const { account } = cloud.settings;
    cloud.configure({ account: "another" });
    world.start({ pollIntervalMs: 10 * MINUTE });
    await world.run(1_000);
    cloud.configure({ account });
    cloud.faults.add({ verbs: ["create"], forMs: 1_000, fault: DOWN });
    await provision(world);
    assertEquals(cloud.databases().map((d) => d.account), [account]);
  }));

Deno.test("Shutdown leaves no timers, even while deletes wait for a throttled provider", () =>
  withOperator({ operator: { pollIntervalMs: MINUTE } }, async (world, process) => {
    const names = await fleet(world, 4);
    world.cloud.faults.refuse("list", { ...API_ERRORS.throttled, retryAfterSeconds: 600 }, 1);
    await world.until("throttled", () => process.operator.shorthand!.limiter.pauses > 0, 2 * MINUTE);
    for (const name of names) world.cluster.delete("default", name);
    // The deletes now wait for the throttling to end. Each has a timer that rechecks whether the CRD exists.
    await world.run(10_000);
    assertEquals(await process.stop(), 0);
    assertEquals(world.cloud.databases().length, names.length);
  }));

Deno.test("An adopter sets no password while the previous owner's password change may still take effect", () =>
  inWorld({ effectBoundMs: 30_000 }, async (world) => {
    world.start({ callTimeoutMs: 1_000 });
    const { cloud, cluster } = world;
    await provision(world, "orders", { connectionSecretRef: {} });
    // After startup, the operator waits for requests of a previous process to take effect. Let that wait end.
    await world.run(MINUTE);
    const id = world.get("orders")?.status?.providerId ?? "";
    cloud.faults.lateEffect("modify", 1, 20_000);
    cluster.annotate("default", "orders", { [ANNOTATION.rotatePassword]: "1" });
    const asked = () => cloud.ledger.calls({ verb: "modify" }).length === 1;
    await world.until("the password change is sent", asked);
    await world.run(1_500);
    world.abandon("orders");
    await world.delete("orders");
    cluster.create("default", "taken", { providerId: id, connectionSecretRef: {} });
    await world.reaches("taken", "Ready", "True/Available", 5 * MINUTE);
    await world.run(MINUTE);
    const password = world.secrets.read("taken-connection")?.password ?? "";
    assert(loginWorks(cloud, id, password), "the password in the Secret does not work");
  }));

for (const named of [true, false]) {
  Deno.test(
    `Switching from ObserveOnly to Full during a read ${
      named ? "adopts the database" : "creates a new database if providerId is removed"
    }`,
    () =>
      withOperator({ latencyMs: 2_000, operator: { allowAdoption: true } }, async (world) => {
        const { cloud, cluster } = world;
        const { id } = cloud.insert({ name: "theirs" });
        await world.run(10_000);
        cluster.create("default", "orders", { managementPolicy: "ObserveOnly", providerId: id });
        await world.until("the read is sent", () => cloud.ledger.calls({ verb: "get" }).length > 0);
        cluster.edit("default", "orders", {
          managementPolicy: "Full",
          providerId: named ? id : undefined,
        });
        await world.available("orders");
        const { uid } = world.get("orders")?.metadata ?? {};
        assertEquals(world.get("orders")?.status?.providerId === id, named);
        assertEquals(world.get("orders")?.status?.adopted ?? false, named);
        assertEquals(cloud.get(id)?.tags[TAG.uid] === uid, named);
        assertEquals(cloud.databases().length, named ? 1 : 2);
      }),
  );
}

Deno.test("A condition is corrected when a write based on a stale copy reveals that it is wrong", () =>
  withOrders({ operator: { pollIntervalMs: 10_000 } }, async (world) => {
    await world.run(1_000);
    world.cluster.silenceWatches();
    const status = world.get("orders")!.status!;
    const conditions = status.conditions!.map((c) => ({ ...c, status: "Unknown" as const }));
    world.cluster.setStatus("default", "orders", { ...status, conditions });
    world.cloud.edit(status.providerId!, { sizeGb: 50 });
    await world.reaches("orders", "Synced", "True/Available", 15_000);
  }));

for (const [change, before] of [["renamed", { connectionSecretRef: {} }], ["requested", {}]] as const) {
  Deno.test(`After a restart, a resource is not Ready until a Secret that was ${change} meanwhile is read`, () =>
    withOrders({ spec: before }, async (world, first) => {
      first.crash();
      world.cluster.edit("default", "orders", { connectionSecretRef: { name: "login" } });
      world.secrets.fault = ({ verb }) => {
        if (verb === "get") throw new KubeError("network", "the connection was reset");
      };
      world.cluster.writes.length = 0;
      world.start();
      await world.run(MINUTE);
      assertEquals(readyHistory(world), ["False/SecretPending"]);
      world.secrets.fault = () => {};
      await world.available("orders");
    }));
}

Deno.test("A refused observer notices within one poll interval that the database's owner is gone", () =>
  withOrders({ operator: { pollIntervalMs: MINUTE }, spec: { deletionPolicy: "Retain" } }, async (world) => {
    const providerId = world.get("orders")!.status!.providerId!;
    world.cluster.create("default", "watcher", { managementPolicy: "ObserveOnly", providerId });
    await world.run(60 * MINUTE);
    // Delete the owner right after a retry, when the next one is furthest away.
    const refusals = world.logged("OperationFailed").length;
    await world.until("a retry", () => world.logged("OperationFailed").length > refusals, 10 * MINUTE);
    assertEquals(world.condition("watcher", "Synced"), "False/Conflict");
    await world.delete("orders");
    await world.reaches("watcher", "Synced", "True/Available", MINUTE + 5_000);
  }));
