/**
 * Passwords stay valid through rotation, deletion, adoption and changes to `spec.providerId`.
 *
 * @module
 */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { ANNOTATION, FINALIZER, SECRET_OWNER_LABEL } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { MINUTE, provision, updates } from "../../support/fleet.ts";
import { provisionSkipping } from "../../support/skips.ts";
import { type Process, withOperator, type World } from "../../support/world.ts";
import { loginWorks } from "../../support/cloud_queries.ts";

interface Original {
  readonly id: string;
  readonly password: string;
  readonly process: Process;
}

const KEY = { namespace: "default", name: "orders-connection" };

function published(world: World, name = KEY.name): string | undefined {
  return world.secrets.read(name)?.["password"];
}

/** Runs a test that starts with a Ready resource named `orders`, whose deletion policy is Retain. */
function test(name: string, body: (world: World, original: Original) => Promise<void>): void {
  const cloud = { passwords: "always", modifyMs: 2_000, effectBoundMs: MINUTE } as const;
  Deno.test(
    name,
    () =>
      withOperator({ ...cloud, operator: { allowAdoption: true } }, async (world, process) => {
        const id = await provision(world, "orders", { deletionPolicy: "Retain" });
        await body(world, { id, password: published(world)!, process });
      }),
  );
}

function rotate(world: World): void {
  world.cluster.annotate("default", "orders", { [ANNOTATION.rotatePassword]: "1" });
}

test("a refused rotation leaves the old password published", async (world, { id, password }) => {
  const response = { status: 400, code: "InvalidParameter", message: "refused" };
  world.cloud.faults.add({ verbs: ["modify"], fault: { response, effect: "none" } });
  rotate(world);
  await world.run(MINUTE);
  world.cluster.edit("default", "orders", { connectionSecretRef: { labels: { team: "shop" } } }); // Rewrites the Secret.
  await world.run(5 * MINUTE);
  assertEquals(published(world), password);
  assert(loginWorks(world.cloud, id, password));
});

async function remove(world: World): Promise<void> {
  await world.delete("orders");
  world.secrets.store.collectLater();
  await world.run(5_000);
}

function allPasswords(world: World): (string | undefined)[] {
  return world.secrets.store.all().map(({ metadata }) => published(world, metadata.name));
}

test("the Secret is deleted after the database and before the finalizer", async (world, { id }) => {
  const attempts: unknown[] = [];
  world.secrets.fault = ({ verb, phase }) => {
    if (verb !== "delete" || phase !== "before") return;
    attempts.push([world.cloud.get(id), world.get("orders")?.metadata.finalizers]);
    if (attempts.length === 1) throw new KubeError("unavailable", "service unavailable");
  };
  world.cluster.edit("default", "orders", { deletionPolicy: "Delete" });
  await remove(world);
  assertEquals(attempts, [[undefined, [FINALIZER]], [undefined, [FINALIZER]]]);
  assertEquals(allPasswords(world), []);
});

test("abandoning a database keeps its Secret", async (world, { password }) => {
  world.cluster.edit("default", "orders", { deletionPolicy: "Delete" });
  world.abandon("orders");
  await remove(world);
  assertEquals(published(world), password);
});

test("deleting an ObserveOnly resource keeps its Secret", async (world, { id, password }) => {
  world.cluster.edit("default", "orders", {
    managementPolicy: "ObserveOnly",
    providerId: id,
    deletionPolicy: "Delete",
  });
  await world.run(MINUTE);
  await remove(world);
  assertEquals(published(world), password);
});

/** Restarts the operator with a resource watch that delivers each event five seconds late. */
async function restartWithLag(world: World, process: Process): Promise<void> {
  process.crash();
  world.delayWatches(() => 5_000);
  world.start();
  await world.run(3 * MINUTE);
}

test(
  "deleting a resource and its Secret while the watch lags keeps the password",
  async (world, { id, password, process }) => {
    await restartWithLag(world, process);
    world.secrets.store.delete(KEY, undefined, "user");
    await remove(world);
    assert(loginWorks(world.cloud, id, password));
    assertEquals(allPasswords(world), []);
  },
);

test("a resize that was reverted while the watch lags is not sent", async (world, { process }) => {
  await restartWithLag(world, process);
  const { sizeGb } = world.get("orders")!.spec;
  world.cluster.edit("default", "orders", { sizeGb: 500 });
  await world.run(1_000);
  world.cluster.edit("default", "orders", { sizeGb });
  await world.run(MINUTE);
  assertEquals(updates(world), []);
});

test(
  "an added owner reference is removed, and a removed label is restored",
  async (world, { password, process }) => {
    process.crash();
    const { apiVersion, kind, metadata: { name, uid } } = world.get("orders")!;
    world.secrets.store.patch(KEY, [
      {
        op: "add",
        path: "/metadata/ownerReferences",
        value: [{ apiVersion, kind, name, uid, controller: true }],
      },
      { op: "remove", path: "/metadata/labels/db.my.domain~1uid" },
    ], "user");
    world.start();
    await world.run(3 * MINUTE);
    const { labels, ownerReferences } = world.secrets.store.get(KEY).metadata;
    assertEquals([labels?.[SECRET_OWNER_LABEL], ownerReferences], [uid, []]);
    assertEquals([published(world), updates(world)], [password, []]);
  },
);

for (const name of ["orders", "renamed"]) {
  test(`an adopter named ${name} reuses the kept password`, async (world, { id, password }) => {
    await remove(world);
    await provision(world, name, name === "orders" ? {} : { providerId: id });
    assertEquals(published(world, world.get(name)!.status!.binding!.name), password);
    assert(loginWorks(world.cloud, id, password));
  });
}

test("an adopter issues a new password if no Secret was kept", async (world, { id }) => {
  await remove(world);
  world.secrets.store.delete(KEY, undefined, "user");
  await provision(world, "orders", { providerId: id });
  assert(loginWorks(world.cloud, id, published(world)!));
});

test(
  "a stale list does not pass a kept password to the namespace's next tenant",
  async (world, { id, password }) => {
    await remove(world);
    const { port, store } = world.secrets;
    const [items, list] = [[store.get(KEY)], port.list];
    world.kube.recreateNamespace("default");
    let staleLists = 0;
    port.list = async (request) => {
      staleLists++;
      return { ...await list(request), items };
    };
    await provision(world, "orders", { providerId: id });
    assert(staleLists > 0);
    assertNotEquals(published(world), password);
    assert(loginWorks(world.cloud, id, published(world)!));
  },
);

test("deleting a resource that never got a database leaves the kept Secret", async (world, { password }) => {
  await remove(world);
  world.cluster.create("default", "orders");
  await world.run(MINUTE);
  await remove(world);
  assertEquals(published(world), password);
});

for (const spec of [{ engine: "postgres" }, { engine: "mysql", version: "8.0" }]) {
  test(
    `a new ${spec.engine} database archives the kept Secret of another database`,
    async (world, { password, id: kept }) => {
      await remove(world);
      const id = await provisionSkipping(world, kept, spec);
      assertNotEquals(published(world), password);
      assert(loginWorks(world.cloud, id, published(world)!));
      await remove(world);
      assertEquals(allPasswords(world), [password]);
    },
  );
}

test("repointing archives the password, and repointing back restores it", async (world, { id, password }) => {
  const target = world.cloud.insert({ name: "restored", engine: "postgres", version: "14.2", sizeGb: 20 });
  for (const providerId of [target.id, id]) {
    world.cluster.edit("default", "orders", { providerId });
    await world.run(MINUTE);
    await world.available("orders");
    assert(loginWorks(world.cloud, providerId, published(world)!));
    assert(allPasswords(world).includes(password) && loginWorks(world.cloud, id, password));
  }
  assertEquals(allPasswords(world).length, 3);
});

test("a restart during an adoption does not remove the Secret", async (world, { id, password, process }) => {
  await remove(world);
  world.cluster.create("default", "orders", { providerId: id });
  await world.waitFor(() => world.get("orders")?.status?.binding !== undefined);
  process.crash();
  world.start();
  await world.run(3 * MINUTE);
  assertEquals(world.events.filter(({ reason }) => reason === "SecretRemoved"), []);
  assertEquals(allPasswords(world), [password]);
});

test(
  "a rotated password is published promptly while a repointing is refused",
  async (world, { id, password }) => {
    world.cluster.edit("default", "orders", { providerId: "no-such-database" });
    await world.run(1_000);
    rotate(world);
    await world.waitFor(() => published(world) !== password, 15_000);
    assert(loginWorks(world.cloud, id, published(world)!));
  },
);
