/**
 * A resource can disappear before the operator has cleaned up: a user removes the finalizer, or the resource
 * is deleted just as the finalizer is being added. The operator then deletes the database only if its ID
 * never reached the status. Otherwise, it keeps the database and reports it as orphaned.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION, TAG } from "../../../src/api/constants.ts";
import { type ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { databaseOf, fleet, moveDatabasesAway, POLL_INTERVAL, withOrders } from "../../support/fleet.ts";
import { CLOUDS, OPERATOR_TAGS } from "../../support/lifecycle.ts";
import { skipping } from "../../support/skips.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";
import { LONG } from "../../support/long.ts";
import { STRIDE } from "../../support/sample.ts";

const errors = (world: World) => world.lines.filter((line) => line.level === "error");

const REMOVALS: Record<string, (cluster: World["cluster"]) => void> = {
  "vanishes": (cluster) => cluster.vanish("default", "orders"),
  "loses its finalizer before the deletion": (cluster) => {
    cluster.meta("default", "orders", { finalizers: [] });
    cluster.delete("default", "orders");
  },
  "loses its finalizer after the deletion": (cluster) => {
    cluster.delete("default", "orders");
    cluster.meta("default", "orders", { finalizers: [] });
  },
};

for (const [how, remove] of Object.entries(REMOVALS)) {
  Deno.test(`the database of a resource that ${how} is reported once as an orphan and never deleted`, () =>
    withOrders({}, async (world, { operator }) => {
      const { id, tags } = databaseOf(world, "orders");
      const mark = world.cloud.ledger.mark();
      remove(world.cluster);
      await world.run(1_000);
      assert(errors(world).some((l) => l.fields.providerId === id), "the ID must be logged immediately");
      assertEquals(operator.orphans.orphans, []);
      await world.waitFor(() => operator.orphans.orphans.length === 1, 3 * POLL_INTERVAL);
      assertEquals(operator.orphans.orphans[0]?.id, id);
      await world.run(5 * POLL_INTERVAL);
      assertEquals([world.logged("PossibleOrphan").length, world.logged("OrphanFound").length], [1, 1]);
      assertEquals([world.cloud.ledger.mutatingCalls(mark), world.cloud.get(id)?.tags], [[], tags]);
      world.cloud.remove(id);
      await world.waitFor(() => operator.orphans.orphans.length === 0, 2 * POLL_INTERVAL);
    }));
}

Deno.test("retained databases and those of other clusters or unwatched namespaces are not orphans", () =>
  withOperator({ operator: { namespaces: ["default"] } }, async (world, { operator }) => {
    const uid = "00000000-0000-4000-8000-00000000dead";
    const tags = { ...OPERATOR_TAGS, [TAG.uid]: uid, [TAG.crName]: "gone", [TAG.namespace]: "default" };
    const insert = (more: Record<string, string>) => world.cloud.insert({ tags: { ...tags, ...more } });
    insert({ [TAG.namespace]: "elsewhere" });
    insert({ [TAG.cluster]: "cluster-2" });
    insert({ [TAG.retained]: uid });
    insert({ [TAG.managedBy]: "someone" });
    const real = insert({});
    await world.run(5 * POLL_INTERVAL);
    assertEquals(operator.orphans.orphans.map((d) => d.id), [real.id]);
  }));

Deno.test("no orphan is reported while resources cannot be listed or read", () =>
  withOrders({}, async (world, first) => {
    first.crash();
    let failing: "list" | "get" | undefined = "list";
    world.cluster.fault = ({ verb }) => {
      if (verb === failing) throw new KubeError("unavailable", "service unavailable", { status: 503 });
    };
    const { operator } = world.start();
    await world.run(5 * POLL_INTERVAL);
    assertEquals(operator.orphans.orphans, [], "resources are not listed yet");
    failing = undefined;
    await world.run(2 * POLL_INTERVAL);
    assertEquals(operator.orphans.orphans, [], "the resource exists");
    failing = "get";
    world.cluster.meta("default", "orders", { finalizers: [] });
    world.cluster.delete("default", "orders");
    await world.run(5 * POLL_INTERVAL);
    assertEquals(operator.orphans.orphans, [], "a failed read does not prove that the resource is gone");
    failing = undefined;
    await world.waitFor(() => operator.orphans.orphans.length === 1, 3 * POLL_INTERVAL);
  }));

Deno.test("a resource that reuses an orphan's name and skips it gets a new database", () =>
  withOrders({}, async (world, { operator }) => {
    const { id } = databaseOf(world, "orders");
    world.cluster.breakWatches();
    world.cluster.meta("default", "orders", { finalizers: [] });
    world.cluster.delete("default", "orders");
    world.cluster.create("default", "orders", {}, skipping(id));
    world.cluster.compact();
    await world.available("orders");
    assert(databaseOf(world, "orders").id !== id);
    await world.waitFor(() => operator.orphans.orphans.length === 1, 3 * POLL_INTERVAL);
    assertEquals(operator.orphans.orphans[0]?.id, id);
    assertEquals(world.cloud.get(id)?.state, "Available");
    assertEquals(operator.supervisor.size, 1);
  }));

/** Starts an operator and creates `orders`. Requests to the API server take 10 ms. */
async function createOrders(world: World, spec: Partial<ExternalDatabaseSpec> = {}) {
  world.cluster.latencyMs = 10;
  const process = world.start({ pollIntervalMs: 30_000 });
  await world.run(1_000);
  const { uid } = world.cluster.create("default", "orders", spec).metadata;
  return { process, uid };
}

/** Creates `orders` and removes it `ms` milliseconds after its finalizer is added. */
async function vanishAfter(world: World, ms: number, spec: Partial<ExternalDatabaseSpec> = {}) {
  const { process } = await createOrders(world, spec);
  await world.waitFor(() => world.get("orders")?.metadata.finalizers !== undefined, 1_000, 1);
  await world.run(ms);
  const recorded = world.get("orders")?.status?.providerId;
  world.cluster.vanish("default", "orders");
  return { process, recorded };
}

for (const { label, settings } of CLOUDS) {
  Deno.test(`a resource that vanishes before its ID is recorded leaves no database (${label})`, async () => {
    let made = 0;
    for (const lost of [false, true]) {
      for (let ms = 0; ms < 120; ms += LONG ? 3 : 7 * STRIDE) {
        await inWorld({ ...settings, latencyMs: 40 }, async (world) => {
          if (lost) world.cloud.faults.loseResponse("create");
          const { process, recorded } = await vanishAfter(world, ms);
          if (recorded !== undefined) return;
          await world.run(180_000);
          made += world.cloud.ledger.createEffects().length;
          assertEquals(world.cloud.databases(), [], `vanished after ${ms} ms, response lost: ${lost}`);
          assertEquals(process.operator.supervisor.size, 0);
          assertEquals(process.operator.orphans.orphans, []);
          assertEquals(errors(world), []);
        });
      }
    }
    assert(made > 10 / STRIDE, `only ${made} were created before their resource vanished`);
  });
}

Deno.test("a vanished resource's database is kept if its ID was recorded or its policy is Retain", async () => {
  const cases = [[400, {}], [30, { deletionPolicy: "Retain" }]] as const;
  for (const [ms, spec] of cases) {
    await inWorld({ latencyMs: 40, readLagMs: 0 }, async (world) => {
      const { process, recorded } = await vanishAfter(world, ms, spec);
      assertEquals(recorded !== undefined, ms === 400);
      await world.run(180_000);
      assertEquals(world.cloud.ledger.effects({ kind: "delete" }), []);
      assertEquals(process.operator.orphans.orphans.length, 1);
      assert(errors(world).length > 0);
    });
  }
});

Deno.test("a vanished resource's database is kept if the write of its ID had an unknown outcome", () =>
  inWorld({ latencyMs: 40, readLagMs: 0 }, async (world) => {
    let records = 0;
    world.cluster.fault = ({ verb, phase }) => {
      if (verb !== "patchStatus" || phase !== "before") return;
      records++;
      // Remove the resource and drop the connection, so the operator cannot determine if its status write
      // succeeded.
      world.cluster.vanish("default", "orders");
      throw new KubeError("network", "the connection was closed");
    };
    const { process } = await createOrders(world);
    await world.waitFor(() => records === 1, 5_000, 1);
    await world.run(180_000);
    assertEquals(world.cloud.ledger.effects({ kind: "delete" }), []);
    assertEquals([process.operator.orphans.orphans.length, process.operator.supervisor.size], [1, 0]);
  }));

for (const kept of [true, false]) {
  const outcome = kept
    ? "kept if a rejected write of its ID cannot be verified"
    : "deleted if a read confirms that its ID was never recorded";
  Deno.test(`a vanished resource's database is ${outcome}`, () =>
    inWorld({ latencyMs: 40, readLagMs: 0 }, async (world) => {
      let writes = 0, reads = 0;
      world.cluster.fault = ({ verb, phase }) => {
        if (phase !== "before") return;
        if (verb === "patchStatus" && writes++ === 0) {
          world.cluster.vanish("default", "orders");
          // The new resource has another UID, so the patch fails.
          world.cluster.create("default", "orders", { paused: true });
        }
        if (verb === "get" && reads++ === 0 && kept) {
          throw new KubeError("network", "the connection was reset");
        }
      };
      const { process, uid } = await createOrders(world);
      await world.run(180_000);
      assert(reads > 0, "the resource must be read again");
      const made = world.cloud.ledger.createEffects(uid).map((e) => e.id);
      assertEquals(made.length, 1);
      assertEquals([world.cloud.get(made[0]!) !== undefined, errors(world).length > 0], [kept, kept]);
      assertEquals(process.operator.orphans.orphans.map((o) => o.id), kept ? made : []);
    }));
}

for (const ms of [0, 15, 2_000]) {
  Deno.test(`a vanished resource's database is kept if its recorded ID was wiped after ${ms} ms`, () =>
    inWorld({ latencyMs: 40, readLagMs: 0, provisionMs: 60_000 }, async (world) => {
      const { process } = await createOrders(world);
      const recorded = () => world.get("orders")?.status?.providerId !== undefined;
      await world.waitFor(recorded, 5_000, 1);
      await world.run(ms);
      world.refuse("patchStatus", new KubeError("throttled", "too many requests"));
      world.cluster.setStatus("default", "orders", {});
      await world.run(1_000);
      world.cluster.vanish("default", "orders");
      await world.run(180_000);
      assertEquals(world.cloud.ledger.effects({ kind: "delete" }), []);
      assertEquals([process.operator.orphans.orphans.length, process.operator.supervisor.size], [1, 0]);
    }));
}

Deno.test("cleanup after a vanished resource survives slow provisioning, errors and outages", () =>
  inWorld({ latencyMs: 40, readLagMs: 0, provisionMs: 60_000 }, async (world) => {
    const { process } = await vanishAfter(world, 30);
    world.cloud.faults.refuse("delete", { status: 500, code: "InternalError", message: "no" }, 3);
    await world.run(20_000);
    const end = world.cloud.faults.outage({ status: 503, code: "Unavailable", message: "down" });
    await world.run(60_000);
    end();
    await world.run(180_000);
    assertEquals([world.cloud.databases(), process.operator.supervisor.size], [[], 0]);
    assertEquals(process.operator.orphans.orphans, []);
  }));

Deno.test("cleanup after a vanished resource finishes if the database disappears first", async () => {
  let gone = 0;
  for (let ms = 0; ms < 600; ms += LONG ? 20 : 40 * STRIDE) {
    await inWorld({ latencyMs: 200, readLagMs: 0, provisionMs: 100 }, async (world) => {
      const { process } = await vanishAfter(world, 150);
      await world.waitFor(() => world.cloud.databases()[0]?.state === "Available", 2_000, 10);
      await world.run(ms);
      const [database] = world.cloud.databases();
      if (database?.state !== "Available") return;
      gone++;
      world.cloud.remove(database.id);
      const counted: string[] = [];
      const { breaker: absences } = process.operator.shorthand!;
      const absent = absences.recordMissing.bind(absences);
      absences.recordMissing = (uid) => {
        counted.push(uid);
        absent(uid);
      };
      await world.run(480_000); // Includes the grace period for a missing database.
      const defects = world.lines.filter((l) => l.fields["class"] === "bug").map((l) => l.message);
      assertEquals([defects, counted, process.operator.supervisor.size], [[], [], 0], `gone after ${ms} ms`);
    });
  }
  assert(gone > 10 / STRIDE, `only ${gone} runs hit the race`);
});

Deno.test("a vanished resource's database is kept while the CRD is being deleted", () =>
  inWorld({ latencyMs: 40, readLagMs: 0 }, async (world) => {
    const { process } = await vanishAfter(world, 30);
    world.cluster.crd = "terminating";
    await world.run(180_000);
    assertEquals(world.cloud.ledger.effects({ kind: "delete" }), []);
    assertEquals([world.cloud.databases().length, process.operator.supervisor.size], [1, 0]);
  }));

Deno.test("a database is not deleted because a stale list omitted its resource", () =>
  inWorld({ latencyMs: 40, readLagMs: 0 }, async (world) => {
    const { process } = await createOrders(world);
    await world.waitFor(() => world.get("orders")?.metadata.finalizers !== undefined, 1_000, 1);
    // Imitates a list from a lagging API server.
    process.operator.supervisor.onGone(world.get("orders")!);
    await world.run(60_000);
    assertEquals(world.cloud.ledger.effects({ kind: "delete" }), []);
  }));

Deno.test("cleanup after a vanished resource stops if the database loses its UID tag", () =>
  inWorld({ latencyMs: 40 }, async (world) => {
    world.cloud.faults.add({ verbs: ["delete"], forMs: 60_000, fault: { response: API_ERRORS.unavailable } });
    const { process, recorded } = await vanishAfter(world, 30);
    assertEquals(recorded, undefined);
    await world.run(20_000);
    const [made] = world.cloud.databases();
    assert(made !== undefined && process.operator.supervisor.size === 1, "cleanup must be in progress");
    const { "db.my.domain/uid": _uid, ...tags } = made.tags;
    world.cloud.edit(made.id, { tags });
    await world.run(600_000);
    assertEquals(world.cloud.databases().map((d) => d.id), [made.id], "the database must be kept");
    assertEquals(process.operator.supervisor.size, 0);
    assert(world.logged("UnrecordedDatabaseDeleted").length > 0, "the cleanup must be logged");
  }));

Deno.test("cleanup after a vanished resource stops if several databases may be its own", () =>
  inWorld({ latencyMs: 40, clientTokens: false, readLagMs: 5_000 }, async (world) => {
    world.cloud.faults.loseResponse("create");
    const { process } = await vanishAfter(world, 30);
    await world.run(1_000);
    assertEquals(process.operator.supervisor.size, 1, "cleanup must be in progress");
    world.clone(world.cloud.databases()[0]!.id);
    await world.run(180_000);
    assertEquals([world.cloud.databases().length, process.operator.supervisor.size], [2, 0]);
  }));

for (const rejects of [false, true]) {
  const when = rejects ? "after the write of its ID was rejected" : "during the create";
  Deno.test(`cleanup after a resource that vanished ${when} survives a temporary account change`, () =>
    inWorld({ latencyMs: 40, readLagMs: 0, provisionMs: 60_000 }, async (world) => {
      let rejected = false;
      world.cluster.fault = ({ verb, phase }) => {
        if (!rejects || verb !== "patchStatus" || phase !== "before") return;
        rejected = true;
        throw new KubeError("throttled", "too many requests");
      };
      const { process, recorded } = await vanishAfter(world, rejects ? 400 : 30);
      assertEquals([recorded, rejected], [undefined, rejects]);
      await world.run(8_000);
      world.cloud.configure({ account: "another" });
      await world.run(65_000);
      assertEquals(process.operator.supervisor.size, 1, "cleanup must wait for the original account");
      world.cloud.configure({ account: "simulated" });
      await world.run(240_000);
      assertEquals([world.cloud.databases(), process.operator.supervisor.size], [[], 0]);
    }));
}

for (const returns of [true, false]) {
  const outcome = returns ? "the databases return" : "a user confirms the loss";
  Deno.test(`cleanup after a vanished resource waits during a mass absence until ${outcome}`, () =>
    withOperator({ latencyMs: 40, readLagMs: 0, provisionMs: 60_000 }, async (world, first) => {
      const names = await fleet(world, 6);
      first.crash();
      const { process, recorded } = await vanishAfter(world, 30);
      assertEquals(recorded, undefined);
      await world.run(8_000);
      assertEquals(world.cloud.databases().length, 7);
      const { account } = world.cloud.settings;
      const moveBack = moveDatabasesAway(world);
      await world.run(3_600_000);
      assertEquals(process.operator.supervisor.size, 7, "the database may still return");

      if (returns) moveBack();
      else {
        for (const name of names) {
          world.cluster.annotate("default", name, { [ANNOTATION.confirmAbsence]: "yes" });
        }
      }
      await world.run(600_000);
      await world.available(...names);
      assertEquals([world.cloud.databases(account).length, process.operator.supervisor.size], [6, 6]);
    }));
}

for (const vanishes of [true, false]) {
  Deno.test(
    `cleanup of a lost create waits for the original account after the resource ${
      vanishes ? "vanishes" : "is deleted"
    }`,
    () =>
      inWorld({ latencyMs: 40, readLagMs: 0, provisionMs: 60_000 }, async (world) => {
        world.cloud.faults.loseResponse("create");
        const process = world.start({ pollIntervalMs: 30_000 });
        await world.run(1_000);
        const end = world.cloud.faults.add({ verbs: ["list"], fault: { response: API_ERRORS.unavailable } });
        world.cluster.create("default", "orders");
        await world.waitFor(() => world.cloud.databases().length > 0, 60_000, 1);
        await world.run(1_000);
        if (vanishes) world.cluster.vanish("default", "orders");
        else world.cluster.delete("default", "orders");
        await world.run(5_000);
        const { account } = world.cloud.settings;
        world.cloud.configure({ account: "another" });
        end();
        await world.run(120_000);
        assertEquals(process.operator.supervisor.size, 1, "cleanup must wait for the original account");
        if (!vanishes) assertEquals(world.condition("orders", "Synced"), "False/Conflict");
        world.cloud.configure({ account });
        await world.run(300_000);
        assertEquals([world.cloud.databases(), process.operator.supervisor.size], [[], 0]);
      }),
  );
}

Deno.test("an abandoned resource that vanishes during its create keeps its database", () =>
  withOperator({}, async (world) => {
    world.cloud.faults.add({ verbs: ["create"], times: 1, fault: { delayMs: 5_000 } });
    const { uid } = world.cluster.create("default", "orders").metadata;
    await world.waitFor(() => world.cloud.pendingEffects() === 1);
    world.cluster.annotate("default", "orders", { [ANNOTATION.abandon]: uid });
    await world.run(100);
    world.cluster.vanish("default", "orders");
    await world.run(POLL_INTERVAL);
    assertEquals(world.cloud.databases().length, 1);
  }));
