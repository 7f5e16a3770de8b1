import { assert, assertEquals, assertObjectMatch } from "@std/assert";
import { ActorHistory } from "../../../src/actor/history/history.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { noMetrics } from "../../../src/telemetry/metrics.ts";
import { databaseOf, fleet, MINUTE, provision, withOrders } from "../../support/fleet.ts";
import { inWorld } from "../../support/world.ts";

Deno.test("each resource has one actor, however often it is edited", () =>
  inWorld({}, async (world) => {
    const history = new ActorHistory(world.clock);
    world.start({ history });
    for (const name of await fleet(world, 2)) {
      for (const sizeGb of [30, 40]) {
        world.cluster.edit("default", name, { sizeGb });
        await world.waitFor(() => databaseOf(world, name).sizeGb === sizeGb);
      }
      const { entries } = history.of(world.get(name)!.metadata.uid)!.toJSON();
      const starts = entries.filter(({ from }) => from === "");
      assertEquals(starts.length, 1, name);
    }
  }));

Deno.test("reconciling a label change counts as a cache hit", () =>
  inWorld({}, async (world) => {
    const hits: boolean[] = [];
    world.start({ metrics: { ...noMetrics, cache: (hit) => void hits.push(hit) } });
    await provision(world);
    const before = hits.length;
    world.cluster.meta("default", "orders", { labels: { team: "a" } });
    await world.until("the reconcile", () => hits.length > before, 5_000);
    assertEquals(hits.slice(before), [true]);
  }));

Deno.test("each top-level transition is logged with its resource, event, reason and duration", () =>
  withOrders({}, async (world) => {
    const { namespace, name, uid } = world.get("orders")!.metadata;
    await world.run(MINUTE);
    await world.delete("orders");
    const lines = world.logged("Transition").slice(1, 4);
    for (const line of lines) assertObjectMatch(line, { namespace, name, uid });
    assertEquals(lines.map(({ from, to, event, reason }) => [from, to, event, reason]), [
      ["Pending", "Creating", "database.unrecorded", "Creating"],
      ["Creating", "Available", "database.inSync", "Available"],
      ["Available", "Deleting", "resource.deleting", "Deleting"],
    ]);
    assert(Math.abs(Number(lines[2]!["durationMs"]) - MINUTE) < 1_000);
  }));

Deno.test("a drained supervisor ignores new resources", () =>
  withOrders({}, async (world, { operator }) => {
    const { supervisor } = operator;
    const drained = supervisor.drain(0);
    await world.run(1_000);
    await drained;
    supervisor.onUpsert(world.get("orders")!);
    await world.run(1_000);
    assertEquals([supervisor.size, supervisor.backlog], [0, 0]);
  }));

Deno.test("a resource without a status is not expected to have a database", () =>
  inWorld({}, async (world) => {
    const counted: number[] = [];
    const process = world.start({
      onTransition: (t) =>
        void (t.object.metadata.uid === "bare" &&
          counted.push(supervisor.expectedCount(operator.accountOf(t.object)))),
    });
    const { operator } = process;
    const { supervisor } = operator;
    await provision(world);
    const { metadata, status: _, ...rest } = world.get("orders")!;
    const bare = { ...rest, metadata: { ...metadata, uid: "bare", name: "bare", finalizers: [] } };
    supervisor.onUpsert(bare as unknown as ExternalDatabase);
    await world.until("its actor starts", () => counted.length > 0, 5_000);
    assertEquals(counted[0], 1);
  }));

Deno.test("a stale watch event for a deleted resource causes no provider calls", () =>
  withOrders({}, async (world, { operator }) => {
    const old = world.get("orders");
    assert(old !== undefined);
    world.cluster.delete("default", "orders");
    await world.until("gone", () => world.get("orders") === undefined && operator.supervisor.size === 0);
    const calls = world.cloud.ledger.calls().length;
    operator.supervisor.onUpsert({ ...old, spec: { ...old.spec, sizeGb: 99 } });
    await world.run(5_000);
    assertEquals(operator.supervisor.size, 0);
    assertEquals(
      world.cloud.ledger.calls().slice(calls).filter(({ id }) => id === old.status?.providerId),
      [],
    );
  }));

Deno.test("a stale watch event for a finalized resource is not reported as a possible orphan", () =>
  inWorld({}, async (world) => {
    const { operator } = world.start();
    await world.run(1_000);
    await provision(world, "orders", { deletionPolicy: "Retain" });
    world.cluster.delete("default", "orders");
    const before = world.get("orders")!;
    await world.gone("orders");
    await world.run(1_000);
    for (let i = 0; i < 2; i++) {
      operator.supervisor.onUpsert(before);
      await world.run(10_000);
    }
    assertEquals(world.lines.filter((line) => line.level === "error"), []);
    assertEquals(operator.supervisor.size, 0);
    world.cloud.databases().forEach((d) => world.cloud.remove(d.id));
  }));

Deno.test("a relist removes the actor of a finalized resource whose delete event was missed", () =>
  withOrders({}, async (world, { operator: { supervisor, reflector } }) => {
    // Drop the delete event, as can happen after a cluster restore.
    Object.assign(supervisor, { onGone: () => {} });
    await world.delete("orders");
    await world.run(10_000);
    assertEquals([supervisor.size, reflector.size], [1, 0]);
    reflector.relist();
    await world.run(10_000);
    assertEquals(supervisor.size, 0);
  }));

Deno.test("a relist detects a resource that was force-deleted during tombstone verification", () =>
  withOrders({ operator: { pollIntervalMs: 60_000 } }, async (world, { operator }) => {
    const { supervisor, reflector } = operator;
    const shown = world.get("orders")!;
    // Simulate a stale list that omits the resource.
    supervisor.onGone(shown);
    await world.run(2_000);
    assertEquals(supervisor.size, 0);
    let respond: (() => void) | undefined;
    world.cluster.fault = ({ verb, phase }) => {
      if (verb !== "get" || phase !== "after" || respond !== undefined) return;
      return new Promise<void>((resolve) => respond = resolve);
    };
    supervisor.onUpsert(shown);
    await world.until("the verification read", () => respond !== undefined, 5_000);
    world.cluster.vanish("default", "orders");
    await world.run(2_000);
    respond!();
    await world.run(5_000);
    reflector.relist();
    await world.run(40 * 60_000);
    assertEquals(
      [supervisor.size, operator.orphans.orphans.length],
      [0, 1],
      world.describe(),
    );
  }));
