/**
 * A class outlives the resources that use it, so that they can be deleted together.
 *
 * @module
 */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { CLASS_FINALIZER, FINALIZER, PINNED_CLASS } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { type Accounts, GOLD, ordersInGold, OWN_NAMESPACE, withAccounts } from "../../support/accounts.ts";
import { message, MINUTE } from "../../support/fleet.ts";
import { Leases } from "../../support/shards.ts";

const IN_GOLD = { className: "gold" };
const test = (name: string, body: (accounts: Accounts) => Promise<void>) =>
  Deno.test(name, () => withAccounts(body));
const finalizers = ({ classes }: Accounts) => classes.get("gold")?.metadata.finalizers ?? [];
const classGone = ({ world, classes }: Accounts) => world.waitFor(() => classes.get("gold") === undefined);

async function ordersWithSecret(accounts: Accounts) {
  const { world, classes, tokens } = accounts;
  tokens.set("gold", "secret");
  classes.writeSecret(OWN_NAMESPACE, "gold-token", { token: "secret" });
  classes.apply("gold", { ...GOLD, credentialsSecretRef: { name: "gold-token" } });
  const process = accounts.start();
  world.cluster.create("default", "orders", IN_GOLD);
  await world.available("orders");
  return process;
}

test("a class has a finalizer from before the first resource has one until the last is gone", async (accounts) => {
  const { world, classes } = accounts;
  classes.apply("gold", { ...GOLD, allowed: { sizeGb: { max: 100 } } });
  accounts.start();
  world.cluster.create("default", "refused", { ...IN_GOLD, sizeGb: 200 });
  await world.run(MINUTE);
  assertEquals(finalizers(accounts), []);
  world.cluster.create("default", "orders", IN_GOLD);
  await world.waitFor(() => world.get("orders")?.metadata.finalizers !== undefined, 5_000, 1);
  assertEquals(finalizers(accounts), [CLASS_FINALIZER]);
  await world.available("orders");
  await world.delete("orders");
  await world.waitFor(() => finalizers(accounts).length === 0);
});

test("no database is created while the class's finalizer cannot be added", async (accounts) => {
  const { world, classes } = accounts;
  const patch = classes.patch;
  classes.patch = () => Promise.reject(new KubeError("forbidden", "cannot patch classes"));
  classes.apply("gold", GOLD);
  accounts.start();
  world.cluster.create("default", "orders", IN_GOLD);
  await world.run(MINUTE);
  assertStringIncludes(message(world, "orders"), "cannot patch classes");
  assertEquals(accounts.names("gold"), []);
  classes.patch = patch;
  await world.available("orders");
});

test("a terminating class serves its resources across a restart, and accepts no others", async (accounts) => {
  const { world, classes } = accounts;
  const process = await ordersInGold(accounts);
  classes.delete("gold");
  await world.run(2_000);
  process.crash();
  accounts.start();
  world.cluster.create("default", "late", IN_GOLD);
  world.cluster.create("default", "forged", IN_GOLD, {
    finalizers: [FINALIZER],
    annotations: { [PINNED_CLASS]: "gold" },
  });
  world.cluster.edit("default", "orders", { sizeGb: 40 });
  await world.run(10 * MINUTE);
  assertEquals(accounts.cloud("gold").databases().map((d) => [d.name, d.sizeGb]), [["orders", 40]]);
  for (const name of ["late", "forged"]) assertEquals(world.condition(name, "Synced"), "False/ClassMissing");
  await world.delete("orders");
  await classGone(accounts);
  assertEquals(accounts.names("gold"), []);
});

test("a terminating class is not Ready, and undoes a deletion but creates nothing", async (accounts) => {
  const { world, classes } = accounts;
  accounts.cloud("gold").configure({ recovery: true });
  await ordersInGold(accounts);
  for (const name of ["undone", "fresh"]) {
    world.cluster.create("default", name, IN_GOLD);
    await world.available(name);
    await world.delete(name);
  }
  classes.delete("gold");
  await world.run(MINUTE);
  assertEquals(classes.condition("gold", "Ready"), "False/Terminating");
  world.cluster.create("default", "undone", IN_GOLD);
  world.cluster.create("default", "fresh", { ...IN_GOLD, ifExists: "Create" });
  await world.available("undone");
  await world.delete("orders");
  await world.run(MINUTE);
  assertEquals(world.condition("fresh", "Synced"), "False/ClassMissing");
  assertEquals([finalizers(accounts), accounts.cloud("gold").databases().length], [[CLASS_FINALIZER], 3]);
});

test("a class keeps its finalizer while the resources cannot be listed", async (accounts) => {
  const { world } = accounts;
  (await ordersInGold(accounts)).crash();
  world.cluster.fault = ({ verb }) => {
    if (verb === "list") throw new KubeError("timeout", "no response");
  };
  accounts.start();
  await world.run(2 * MINUTE);
  assertEquals(finalizers(accounts), [CLASS_FINALIZER]);
});

test("a terminating class is kept for a live resource that lost its finalizer", async (accounts) => {
  const { world, classes } = accounts;
  await ordersInGold(accounts);
  world.cluster.fault = ({ verb }) => {
    if (verb === "patch") throw new KubeError("timeout", "no response");
  };
  world.cluster.meta("default", "orders", { finalizers: [] });
  classes.delete("gold");
  await world.run(2 * MINUTE);
  assertEquals(finalizers(accounts), [CLASS_FINALIZER]);
});

test("a terminating class keeps another controller's finalizer", async (accounts) => {
  const { world, classes } = accounts;
  await ordersInGold(accounts);
  const other = { op: "add", path: "/metadata/finalizers/-", value: "example.com/other" } as const;
  await Promise.all([classes.patch("gold", [other]), world.run(1_000)]);
  classes.delete("gold");
  await world.delete("orders");
  await world.run(MINUTE);
  assertEquals(finalizers(accounts), ["example.com/other"]);
});

for (const listFails of [false, true]) {
  test(`a terminating class is kept for a resource that the watch has not delivered (list fails: ${listFails})`, async (accounts) => {
    const { world, classes } = accounts;
    await ordersInGold(accounts);
    // The finalizer outlasts the only resource in the cache.
    const patch = classes.patch;
    classes.patch = () => Promise.reject(new KubeError("timeout", "no response"));
    await world.delete("orders");
    world.cluster.silenceWatches();
    world.cluster.create("default", "unseen", IN_GOLD, {
      finalizers: [FINALIZER],
      annotations: { [PINNED_CLASS]: "gold" },
    });
    world.cluster.fault = ({ verb }) => {
      if (listFails && verb === "list") throw new KubeError("timeout", "no response");
    };
    await world.run(2_000);
    classes.delete("gold");
    await world.run(1_000);
    classes.patch = patch;
    await world.run(2 * MINUTE);
    assertEquals(finalizers(accounts), [CLASS_FINALIZER]);
  });
}

for (
  const order of [
    "secret class resource",
    "class secret resource",
    "secret resource class",
    "resource secret class",
  ]
) {
  test(`a deletion finishes in the order: ${order}`, async (accounts) => {
    const { world, classes } = accounts;
    await ordersWithSecret(accounts);
    for (const kind of order.split(" ")) {
      if (kind === "secret") classes.deleteSecret(OWN_NAMESPACE, "gold-token");
      else if (kind === "class") classes.delete("gold");
      else world.cluster.delete("default", "orders");
      await world.run(200);
    }
    await classGone(accounts);
    assertEquals([world.get("orders"), accounts.names("gold")], [undefined, []]);
  });
}

test("after a restart, a terminating class names its missing Secret and waits for it", async (accounts) => {
  const { world, classes } = accounts;
  (await ordersWithSecret(accounts)).crash();
  classes.deleteSecret(OWN_NAMESPACE, "gold-token");
  classes.delete("gold");
  world.cluster.delete("default", "orders");
  accounts.start();
  await world.run(MINUTE);
  assertEquals(classes.condition("gold", "Ready"), "False/CredentialsMissing");
  assertStringIncludes(JSON.stringify(classes.get("gold")?.status), "gold-token");
  classes.writeSecret(OWN_NAMESPACE, "gold-token", { token: "secret" });
  await classGone(accounts);
  assertEquals(accounts.names("gold"), []);
});

test("an invalid class is kept for its resources, and can be corrected while it terminates", async (accounts) => {
  const { world, classes } = accounts;
  await ordersInGold(accounts);
  classes.apply("gold", { provider: "simulated" });
  await world.run(MINUTE);
  classes.delete("gold");
  world.cluster.delete("default", "orders");
  await world.run(MINUTE);
  assertEquals([finalizers(accounts), accounts.names("gold")], [[CLASS_FINALIZER], ["orders"]]);
  classes.apply("gold", GOLD);
  await classGone(accounts);
  assertEquals(accounts.names("gold"), []);
});

test("a resource that waits only for another controller's finalizer does not keep its class", async (accounts) => {
  const { world, classes } = accounts;
  classes.apply("gold", GOLD);
  accounts.start();
  world.cluster.create("default", "orders", IN_GOLD, { finalizers: ["example.com/other"] });
  await world.available("orders");
  classes.delete("gold");
  world.cluster.delete("default", "orders");
  await classGone(accounts);
  assertEquals(accounts.names("gold"), []);
});

test("operators in different namespaces each keep a shared class for their own resources", async (accounts) => {
  const { world, classes } = accounts;
  classes.apply("gold", GOLD);
  for (const namespace of ["default", "other", "idle"]) accounts.start({ namespaces: [namespace] });
  for (const namespace of ["default", "other"]) world.cluster.create(namespace, namespace, IN_GOLD);
  await world.run(MINUTE);
  assertEquals(finalizers(accounts).toSorted(), ["in-use.db.my.domain/default", "in-use.db.my.domain/other"]);
  classes.delete("gold");
  await world.delete("default");
  await world.run(MINUTE);
  assertEquals(finalizers(accounts), ["in-use.db.my.domain/other"]);
  world.cluster.delete("other", "other");
  await classGone(accounts);
  assertEquals(accounts.names("gold"), []);
});

test("a class keeps its finalizer while it moves between shards, even if it is terminating", async (accounts) => {
  const { world, classes } = accounts;
  const leases = new Leases();
  classes.apply("gold", GOLD, { labels: { shard: "a" } });
  for (const name of ["a", "b"]) accounts.start({ shard: leases.shard(name, `shard=${name}`, name === "a") });
  world.cluster.create("default", "orders", IN_GOLD);
  await world.available("orders");
  const patch = classes.patch;
  let patches = 0;
  classes.patch = (...args) => (patches++, patch.apply(classes, args));
  classes.label("gold", { shard: "b" });
  await world.run(2 * MINUTE);
  classes.delete("gold");
  classes.label("gold", { shard: "a" });
  await world.run(2 * MINUTE);
  assertEquals([patches, finalizers(accounts)], [0, [CLASS_FINALIZER]]);
  world.cluster.delete("default", "orders");
  await classGone(accounts);
  assertEquals(accounts.names("gold"), []);
});

test("deleting both CRDs retains the databases and releases the class", async (accounts) => {
  const { world, classes } = accounts;
  await ordersInGold(accounts);
  classes.delete("gold");
  world.cluster.crd = "terminating";
  await world.delete("orders");
  world.cluster.fault = () => {
    throw new KubeError("notFound", "the CRD is gone", { status: 404 });
  };
  world.cluster.compact();
  await classGone(accounts);
  assertEquals([world.get("orders"), accounts.names("gold")], [undefined, ["orders"]]);
});

for (const together of [true, false]) {
  test(`a Warning names the recoverable databases of a class deleted ${together ? "with" : "after"} them`, async (accounts) => {
    const { world, classes } = accounts;
    const cloud = accounts.cloud("gold");
    cloud.configure({ recovery: true });
    classes.apply("gold", GOLD);
    accounts.start();
    world.cluster.create("default", "orders", { ...IN_GOLD, recoveryWindow: "10m" });
    await world.available("orders");
    const id = world.get("orders")!.status!.providerId!;
    world.cluster.delete("default", "orders");
    if (!together) await world.run(MINUTE);
    classes.delete("gold");
    await classGone(accounts);
    await world.run(20 * MINUTE);
    const warnings = world.events.filter(({ reason }) => reason === "PurgeSuspended");
    assertEquals(warnings.map(({ type, note }) => [type, note.includes(id)]), [["Warning", true]]);
    assertEquals(cloud.get(id)?.state, "Locked");
    classes.apply("gold", GOLD);
    await world.waitFor(() => accounts.names("gold").length === 0, 10 * MINUTE);
  });
}
