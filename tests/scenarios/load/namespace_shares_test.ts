/**
 * On database servers, a namespace whose calls hang leaves room for the other namespaces.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION, TAG } from "../../../src/api/constants.ts";
import type { OperatorDeps } from "../../../src/controller/manager.ts";
import type { DatabaseProvider } from "../../../src/providers/provider.ts";
import { Semaphore } from "../../../src/util/semaphore.ts";
import { sleep } from "../../../src/util/wait.ts";
import { HOUR, MINUTE, provision } from "../../support/fleet.ts";
import { inWorld, type World } from "../../support/world.ts";
import { aroundChanges } from "../../support/provider_calls.ts";
import { sample } from "../../support/sample.ts";

/**
 * Starts the operator with a provider that has the connection pool of a database server. Changes to the databases of the
 * namespace `hostile` take `stallMs`.
 */
function startOnServer(world: World, deps: Partial<OperatorDeps> = {}, pooled = true) {
  const inner = world.provider();
  const pool = new Semaphore(pooled ? 6 : Infinity);
  const server = { stallMs: 0, stalled: 0, createMs: 0 };
  const provider: DatabaseProvider = {
    ...inner,
    info: async (options) => ({
      ...await inner.info(options),
      ...(pooled && { sharedConnections: 6 }),
    }),
    get: (id, options) => pool.run(() => inner.get(id, options), options.signal),
    create: (request, options) =>
      pool.run(async () => {
        await sleep(world.clock, server.createMs, options.signal);
        return await inner.create(request, options);
      }, options.signal),
    ...aroundChanges(inner, (send, { id, options }) => {
      const change = async () => {
        if (world.cloud.get(id)?.tags[TAG.namespace] === "hostile") {
          server.stalled++;
          await sleep(world.clock, server.stallMs, options.signal).finally(() => server.stalled--);
        }
        return await send();
      };
      return pool.run(change, options.signal);
    }),
  };
  world.start({ provider, callTimeoutMs: HOUR, ...deps });
  return server;
}

/** Provisions databases in the namespace `hostile`, and returns their names. */
async function hostileFleet(world: World, count: number): Promise<string[]> {
  const names = Array.from({ length: count }, (_, i) => `db-${i}`);
  for (const name of names) world.cluster.create("hostile", name, { connectionSecretRef: {} });
  await world.run(2 * MINUTE);
  return names;
}

function rotate(world: World, namespace: string, name: string): void {
  world.cluster.annotate(namespace, name, { [ANNOTATION.rotatePassword]: "1" });
}

function isRotated(world: World, namespace: string, name: string): boolean {
  return world.cluster.read(namespace, name)?.status?.binding?.rotation === "1";
}

const LOADS = [[24, 64], [100, 64], [24, 2]] as const;

for (const [count, concurrency] of sample(LOADS)) {
  Deno.test(`a rotation finishes while ${count} of another namespace hang, with ${concurrency} slots`, () =>
    inWorld({}, async (world) => {
      const server = startOnServer(world, { concurrency });
      await provision(world, "orders", { connectionSecretRef: {} });
      const names = await hostileFleet(world, count);
      server.stallMs = HOUR;
      for (const name of names) rotate(world, "hostile", name);
      await world.run(10_000);
      assert(server.stalled > 0);
      rotate(world, "default", "orders");
      await world.waitFor(() => isRotated(world, "default", "orders"));
    }));
}

Deno.test("waiting for the namespace's turn does not count toward a call's timeout", () =>
  inWorld({}, async (world) => {
    const server = startOnServer(world, { callTimeoutMs: 30_000 });
    const names = await hostileFleet(world, 40);
    server.stallMs = 20_000;
    for (const name of names) rotate(world, "hostile", name);
    await world.waitFor(() => names.every((name) => isRotated(world, "hostile", name)), 10 * MINUTE, 1_000);
    assertEquals(world.logged("OperationFailed"), []);
  }));

for (const namespaces of sample([1, 20])) {
  Deno.test(`100 slow creates in ${namespaces} namespaces do not time out waiting for a connection`, () =>
    inWorld({}, async (world) => {
      startOnServer(world, { callTimeoutMs: 10_000 }).createMs = 2_000;
      for (let i = 0; i < 100; i++) world.cluster.create(`team-${i % namespaces}`, `db-${i}`);
      await world.waitFor(
        () => world.cluster.all().every((o) => o.status?.state === "Available"),
        5 * MINUTE,
        1_000,
      );
      assertEquals(world.logged("OperationFailed"), []);
    }));
}

for (const [where, pooled, expected] of [["a database server", true, 5], ["a cloud", false, 64]] as const) {
  Deno.test(`a single namespace runs ${expected} calls at once on ${where}`, () =>
    inWorld({}, async (world) => {
      const server = startOnServer(world, {}, pooled);
      const names = await hostileFleet(world, 100);
      server.stallMs = HOUR;
      for (const name of names) rotate(world, "hostile", name);
      await world.run(10_000);
      assertEquals(server.stalled, expected);
    }));
}
