/**
 * Creating a resource provisions exactly one database and records its ID.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { type ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { assertWithin } from "../../support/call_budget.ts";
import { POLL_INTERVAL } from "../../support/fleet.ts";
import { assertCleanLifecycle } from "../../support/lifecycle.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { STRIDE } from "../../support/sample.ts";

Deno.test("the database ID is recorded despite repeated write conflicts", () =>
  withOperator({ clientTokens: false }, async (world) => {
    await world.run(500);
    let left = 5;
    world.cluster.fault = ({ verb, phase }) => {
      if (verb !== "patchStatus" || phase !== "before" || left === 0) return;
      left--;
      world.cluster.meta("default", "orders", { labels: { round: String(left) } });
      throw new KubeError("conflict", "the object has been modified", { status: 409 });
    };
    world.cluster.create("default", "orders");
    await world.waitFor(() => world.get("orders")?.status?.providerId !== undefined, 10_000);
    assertEquals(left, 0);
    await assertCleanLifecycle(world, "after conflicts");
    assertWithin(world, { writes: 10, calls: 60, mutations: 2 });
  }));

Deno.test("the database ID survives two minutes of failed status writes", async () => {
  for (const kind of ["server", "network", "timeout", "forbidden", "throttled"] as const) {
    for (const phase of ["before", "after"] as const) {
      await withOperator({ clientTokens: false, readLagMs: 20_000 }, async (world) => {
        await world.run(60_000);
        const until = world.clock.monotonic() + 120_000;
        let tries = 0;
        world.cluster.fault = (call) => {
          if (call.verb !== "patchStatus" || call.phase !== phase || world.clock.monotonic() > until) return;
          tries++;
          throw new KubeError(kind, "refused", kind === "throttled" ? { retryAfterMs: 1_000 } : {});
        };
        world.cluster.create("default", "orders");
        await world.run(120_000);
        assert(tries <= 130, `${kind} ${phase}: ${tries} status writes in two minutes`);
        assert(world.cloud.ledger.mutatingCalls().length <= 1, `${kind} ${phase}: created more than once`);
        await assertCleanLifecycle(world, `${kind} ${phase}`);
      });
    }
  }
});

Deno.test("a rejected create backs off even if the status cannot be written", () =>
  withOperator({}, async (world) => {
    world.refuse("patchStatus", new KubeError("server", "internal error"));
    world.cloud.faults.refuse("create", { status: 400, code: "InvalidParameter", message: "no" }, 1e9);
    world.cluster.create("default", "orders");
    await world.run(600_000);
    const creates = world.cloud.ledger.mutatingCalls().length;
    assert(creates >= 2 && creates <= 12, `${creates} creates in ten minutes`);
  }));

Deno.test("a queued create uses the latest spec", () =>
  withOperator({ operator: { concurrency: 1 } }, async (world) => {
    await world.run(1_000);
    // The operator can send one request at a time. Delay the first create, so that the second has to wait.
    world.cloud.faults.add({ verbs: ["create"], times: 1, fault: { delayMs: 8_000 } });
    world.cluster.create("default", "first");
    await world.run(500);
    world.cluster.create("default", "orders");
    await world.waitFor(() => world.get("orders")?.metadata.finalizers !== undefined, 5_000, 10);
    await world.run(500);
    assertEquals(world.get("orders")?.status?.providerId, undefined);
    world.cluster.edit("default", "orders", { engine: "mysql", version: "8.0" });
    await world.run(120_000);
    assertEquals(world.condition("orders", "Synced"), "True/Available");
    assertEquals(world.cloud.databases().map((d) => [d.name, d.engine]).toSorted(), [
      ["first", "postgres"],
      ["orders", "mysql"],
    ]);
  }));

async function editDuringCreate(world: World, spec: Partial<ExternalDatabaseSpec>): Promise<void> {
  world.cluster.create("default", "orders");
  await world.waitFor(() => world.cloud.ledger.calls({ verb: "create" }).length === 1);
  world.cluster.edit("default", "orders", spec);
}

for (const [reason, spec] of Object.entries({ Paused: { paused: true }, InvalidSpec: { sizeGb: -1 } })) {
  Deno.test(`an edit during a create that results in ${reason} still records the database ID`, () =>
    withOperator({ latencyMs: 2_000 }, async (world) => {
      await editDuringCreate(world, spec);
      await recorded(world, 10_000);
      await world.reaches("orders", "Synced", `False/${reason}`, 10_000);
      assertEquals(world.get("orders")?.status?.providerId, world.cloud.databases()[0]!.id);
      assertEquals(world.cloud.ledger.mutatingCalls().length, 1);
    }));
}

for (const end of ["resumed", "deleted"] as const) {
  Deno.test(`a paused create can be ${end} after a crash at any point`, async () => {
    for (let at = 0; at < 5_000; at += 500 * STRIDE) {
      await withOperator({ latencyMs: 2_000 }, async (world, first) => {
        await editDuringCreate(world, { paused: true });
        await world.run(at);
        first.restart();
        await world.run(2 * POLL_INTERVAL);
        if (end === "deleted") world.cluster.delete("default", "orders");
        await world.run(60_000);
        world.cluster.edit("default", "orders", { paused: false });
        if (end === "resumed") {
          await world.available("orders");
          assertEquals(world.cloud.databases().length, 1);
        } else {
          await world.gone("orders", 2 * POLL_INTERVAL);
          assertEquals(world.cloud.databases(), []);
        }
        world.assertSafe();
      });
    }
  });
}

async function recorded(world: World, limitMs: number): Promise<void> {
  await world.waitFor(() => world.get("orders")?.status?.providerId !== undefined, limitMs);
  assertEquals(world.get("orders")?.status?.account, "simulated");
  assertEquals(world.cloud.databases().length, 1);
}

for (const [when, delayMs] of [["within seconds", 4_000], ["during a graceful shutdown", 2_500]] as const) {
  Deno.test(`the ID is recorded ${when} even if the account is throttled`, () =>
    inWorld({ latencyMs: 500 }, async (world) => {
      const { operator, stop } = world.start({ pollIntervalMs: 60_000 });
      await world.run(10_000);
      world.cloud.faults.add({ verbs: ["create"], times: 1, fault: { delayMs } });
      world.cluster.create("default", "orders", {});
      await world.run(1_000);
      world.cloud.faults.refuse("list", { ...API_ERRORS.throttled, retryAfterSeconds: 240 }, 1);
      operator.shorthand!.poller.requestPoll();
      await world.run(1_000);
      assert(operator.shorthand!.limiter.pauses > 0, "the account must be paused during the create");
      if (when !== "within seconds") return await stop().then(() => recorded(world, 0));
      await recorded(world, 15_000);
      await world.reaches("orders", "Ready", "True/Available", 300_000);
      world.assertSafe();
    }));
}

Deno.test("the ID is recorded within seconds even if the account identity check hangs", () =>
  withOperator({ latencyMs: 500, operator: { pollIntervalMs: 60_000 } }, async (world) => {
    await world.run(10_000);
    world.cloud.faults.add({ verbs: ["info"], fault: { response: "stall", effect: "none" } });
    world.cluster.create("default", "orders", {});
    await recorded(world, 12_000);
  }));

const CANCELLATIONS = [
  { what: "paused", refused: false },
  { what: "deleted", refused: false },
  { what: "deleted", refused: true },
] as const;

for (const { what, refused } of CANCELLATIONS) {
  const how = refused ? "the read after a rejected status write" : "the response to a status write";
  Deno.test(`a queued create is canceled when ${how} shows that the resource was ${what}`, () =>
    inWorld({ latencyMs: 3_000 }, async (world) => {
      const watch = world.cluster.watch.bind(world.cluster);
      world.cluster.watch = async function* (request) {
        for await (const event of watch(request)) {
          // The watch never delivers the pause or the deletion.
          if (event.type === "BOOKMARK") continue;
          const { spec, metadata } = event.object;
          if (spec.paused || metadata.deletionTimestamp !== undefined) return;
          yield event;
        }
      };
      world.start({ concurrency: 1, reflector: { bookmarkLimitMs: 600_000 } });
      await world.run(10_000);
      world.cluster.create("default", "first");
      world.cluster.create("default", "second");
      const finalized = (name: string) => world.get(name)?.metadata.finalizers !== undefined;
      await world.waitFor(() => finalized("first") && finalized("second"), 900, 10);
      const name = "second"; // Queued behind the first create.
      if (what === "paused") world.cluster.edit("default", name, { paused: true });
      else world.cluster.delete("default", name);
      const patchStatus = world.cluster.patchStatus.bind(world.cluster);
      if (refused) {
        world.cluster.patchStatus = (key, operations, options) =>
          key.name === name
            ? Promise.reject(new KubeError("invalid", "the request was denied by an admission webhook"))
            : patchStatus(key, operations, options);
      }
      await world.run(12_000);
      const creates = world.cloud.ledger.calls({ verb: "create" }).map((c) => c.uid);
      assertEquals(creates, [world.get("first")?.metadata.uid], "the second create must not be sent");
    }));
}

Deno.test("failed provisioning is attempted three times with backoff, and again only on request", () =>
  withOperator({ provisionFailures: 1 }, async (world) => {
    world.cluster.create("default", "orders");
    await world.run(3 * 3_600_000);
    assertEquals(world.condition("orders", "Ready"), "False/ProvisioningFailed");
    assertEquals(world.events.filter(({ reason }) => reason === "ProvisioningFailed").length, 3);
    assertEquals([world.cloud.ledger.createEffects().length, world.cloud.databases().length], [3, 1]);
    assertWithin(world, { writes: 24, calls: 400, mutations: 6 });
    world.cloud.configure({ provisionFailures: 0 });
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "again" });
    await world.available("orders");
    world.assertSafe();
  }));
