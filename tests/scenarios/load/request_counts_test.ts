/**
 * The Kubernetes requests that one create and one delete take. A user waits for each of them, so a new one needs
 * a reason.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import type { DatabaseProvider } from "../../../src/providers/provider.ts";
import { MINUTE, withOrders } from "../../support/fleet.ts";
import { inWorld, type World } from "../../support/world.ts";

/** Runs `act`, waits until the operator is idle, and returns its Kubernetes requests other than lists and watches. */
async function requestsOf(world: World, act: () => unknown): Promise<string[]> {
  const requests: string[] = [];
  world.cluster.fault = world.secrets.fault = ({ verb, plural, key, phase }) => {
    if (phase !== "before" || verb === "list" || verb === "watch") return;
    const secret = key?.name.includes("-pending-") ? "pending Secret" : "Secret";
    requests.push(plural === "secrets" ? `${verb} ${secret}` : verb);
  };
  act();
  await world.run(MINUTE);
  return requests;
}

/** Starts the operator with a provider that, like a SQL provider, names a server before it creates a database. */
async function startOnServer(world: World): Promise<void> {
  const inner = world.provider();
  const provider: DatabaseProvider = {
    ...inner,
    async create(request, options) {
      await options.placement?.record("1");
      return await inner.create(request, options);
    },
  };
  world.start({ provider });
  await world.run(MINUTE);
}

const IMMEDIATE = { provisionMs: 0, deleteMs: 0, readLagMs: 0, latencyMs: 5 };

Deno.test("a create on a database server takes eleven Kubernetes requests, and a delete takes six", () =>
  inWorld(IMMEDIATE, async (world) => {
    await startOnServer(world);
    const create = () => world.cluster.create("default", "orders", { connectionSecretRef: {} });
    assertEquals(await requestsOf(world, create), [
      ...["patch", "get Secret", "create pending Secret"],
      ...["namespace", "get pending Secret", "patchStatus", "patchStatus"],
      ...["get pending Secret", "create Secret", "delete pending Secret", "patchStatus"],
    ]);
    assertEquals(world.condition("orders", "Ready"), "True/Available");

    assertEquals(await requestsOf(world, () => world.cluster.delete("default", "orders")), [
      ...["patchStatus", "crdState"],
      ...["get pending Secret", "get Secret", "delete Secret", "patch"],
    ]);
    assertEquals([world.cluster.all(), world.cloud.databases()], [[], []]);
  }));

for (const [deleteMs, writes] of [[3_000, 1], [40_000, 2]] as const) {
  Deno.test(`a deletion that takes the provider ${deleteMs} ms writes the status ${writes} times`, () =>
    withOrders({ deleteMs, readLagMs: 0 }, async (world) => {
      const requests = await requestsOf(world, () => world.cluster.delete("default", "orders"));
      assertEquals(requests.filter((verb) => verb === "patchStatus").length, writes);
      assertEquals(world.cluster.all(), []);
    }));
}

for (const name of ["connection", "pending"] as const) {
  Deno.test(`a new resource leaves alone a foreign Secret that appears under its ${name} name`, () =>
    inWorld(IMMEDIATE, async (world) => {
      await startOnServer(world);
      let taken: string | undefined;
      world.secrets.fault = ({ verb, key }) => {
        if (taken !== undefined || verb !== "create" || !key?.name.startsWith(`orders-${name}`)) return;
        taken = key.name;
        const metadata = { namespace: "default", name: taken };
        world.secrets.store.create({ metadata, type: "Opaque", data: { mine: btoa("1") } }, "user");
      };
      world.cluster.create("default", "orders", { connectionSecretRef: {} });
      await world.run(MINUTE);
      assertEquals(world.condition("orders", "Synced"), "False/SecretConflict");
      assertEquals(world.secrets.read(taken!), { mine: "1" });
    }));
}
