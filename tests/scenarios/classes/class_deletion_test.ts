/**
 * A class outlives the resources that use it, so that they can be deleted together.
 *
 * @module
 */
import { assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { CLASS_FINALIZER, FINALIZER, PINNED_CLASS } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { sleep } from "../../../src/util/wait.ts";
import { type Accounts, GOLD, ordersInGold, OWN_NAMESPACE, withAccounts } from "../../support/accounts.ts";
import { MINUTE, provision } from "../../support/fleet.ts";
import { skipping } from "../../support/skips.ts";

type Setup = { readonly accounts: Accounts } & Pick<Accounts, "world" | "classes">;

const IN_GOLD = { className: "gold" };
/** The metadata of a resource that the operator has pinned to the class. */
const PINNED = { finalizers: [FINALIZER], annotations: { [PINNED_CLASS]: "gold" } };
const NO_RESPONSE = new KubeError("timeout", "no response");
const test = (name: string, body: (setup: Setup) => Promise<void>) =>
  Deno.test(name, () => withAccounts((accounts, world, classes) => body({ accounts, world, classes })));
const finalizers = ({ classes }: Accounts) => classes.get("gold")?.metadata.finalizers ?? [];
const classGone = ({ world, classes }: Accounts) => world.waitFor(() => classes.get("gold") === undefined);

function ordersWithSecret(accounts: Accounts) {
  accounts.tokens.set("gold", "secret");
  accounts.classes.writeSecret(OWN_NAMESPACE, "gold-token", { token: "secret" });
  return ordersInGold(accounts, { credentialsSecretRef: { name: "gold-token" } });
}

test("a class has a finalizer from before the first resource has one until the last is gone", async ({ accounts, world, classes }) => {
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

test("a class that is deleted while its first resource starts keeps its finalizer", async ({ accounts, world, classes }) => {
  classes.apply("gold", GOLD);
  accounts.start();
  world.cluster.fault = async ({ verb, phase }) => {
    if (verb === "patch" && phase === "before") await sleep(world.clock, 10_000);
  };
  world.cluster.create("default", "orders", IN_GOLD);
  await world.waitFor(() => finalizers(accounts).length > 0, 5_000, 1);
  await world.run(8_000);
  assertEquals(world.get("orders")?.metadata.finalizers, undefined);
  classes.delete("gold");
  await world.run(MINUTE);
  assertEquals([finalizers(accounts), accounts.names("gold")], [[CLASS_FINALIZER], ["orders"]]);
});

test("no database is created while the class's finalizer cannot be added", async ({ accounts, world, classes }) => {
  const patch = classes.patch;
  classes.patch = () => Promise.reject(new KubeError("forbidden", "cannot patch classes"));
  classes.apply("gold", GOLD);
  accounts.start();
  world.cluster.create("default", "orders", IN_GOLD);
  await world.run(MINUTE);
  assertStringIncludes(world.message("orders"), "cannot patch classes");
  assertEquals(accounts.names("gold"), []);
  classes.patch = patch;
  await world.available("orders");
});

test("a terminating class serves its resources across a restart, and accepts no others", async ({ accounts, world, classes }) => {
  const process = await ordersInGold(accounts);
  classes.delete("gold");
  await world.run(2_000);
  process.restart();
  world.cluster.create("default", "late", IN_GOLD);
  world.cluster.create("default", "forged", IN_GOLD, PINNED);
  world.cluster.edit("default", "orders", { sizeGb: 40 });
  await world.run(10 * MINUTE);
  assertEquals(accounts.cloud("gold").databases().map((d) => [d.name, d.sizeGb]), [["orders", 40]]);
  for (const name of ["late", "forged"]) assertEquals(world.condition(name, "Synced"), "False/ClassMissing");
  await world.delete("orders");
  await classGone(accounts);
  assertEquals(accounts.names("gold"), []);
});

test("a terminating class is not Ready, and undoes a deletion but creates nothing", async ({ accounts, world, classes }) => {
  accounts.cloud("gold").configure({ undelete: true });
  await ordersInGold(accounts);
  for (const name of ["undone", "fresh"]) {
    await provision(world, name, IN_GOLD);
    await world.delete(name);
  }
  classes.delete("gold");
  await world.run(MINUTE);
  assertEquals(classes.condition("gold", "Ready"), "False/Terminating");
  // Removing the finalizer loses the class's settings, unless the guide's first step has saved them.
  assertNotMatch(JSON.stringify(classes.get("gold")!.status), /kubectl/);
  world.cluster.create("default", "undone", IN_GOLD);
  world.cluster.create(
    "default",
    "fresh",
    IN_GOLD,
    skipping(...accounts.cloud("gold").databases().map(({ id }) => id)),
  );
  await world.available("undone");
  await world.delete("orders");
  await world.run(MINUTE);
  assertEquals(world.condition("fresh", "Synced"), "False/ClassMissing");
  assertEquals([finalizers(accounts), accounts.cloud("gold").databases().length], [[CLASS_FINALIZER], 3]);
});

test("a class keeps its finalizer while the resources cannot be listed", async ({ accounts, world }) => {
  (await ordersInGold(accounts)).crash();
  world.refuse("list", NO_RESPONSE);
  accounts.start();
  await world.run(2 * MINUTE);
  assertEquals(finalizers(accounts), [CLASS_FINALIZER]);
});

test("a terminating class is kept for a live resource that lost its finalizer", async ({ accounts, world, classes }) => {
  await ordersInGold(accounts);
  world.refuse("patch", NO_RESPONSE);
  world.cluster.meta("default", "orders", { finalizers: [] });
  classes.delete("gold");
  await world.run(2 * MINUTE);
  assertEquals(finalizers(accounts), [CLASS_FINALIZER]);
});

test("a terminating class keeps another controller's finalizer", async ({ accounts, world, classes }) => {
  await ordersInGold(accounts);
  const other = { op: "add", path: "/metadata/finalizers/-", value: "example.com/other" } as const;
  await Promise.all([classes.patch("gold", [other]), world.run(1_000)]);
  classes.delete("gold");
  await world.delete("orders");
  await world.run(MINUTE);
  assertEquals(finalizers(accounts), ["example.com/other"]);
});

for (const listFails of [false, true]) {
  test(`a terminating class is kept for a resource that the watch has not delivered (list fails: ${listFails})`, async ({ accounts, world, classes }) => {
    await ordersInGold(accounts);
    // The finalizer outlasts the only resource in the cache.
    const patch = classes.patch;
    classes.patch = () => Promise.reject(NO_RESPONSE);
    await world.delete("orders");
    world.cluster.silenceWatches();
    world.cluster.create("default", "unseen", IN_GOLD, PINNED);
    if (listFails) world.refuse("list", NO_RESPONSE);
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
  test(`a deletion finishes in the order: ${order}`, async ({ accounts, world, classes }) => {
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

test("after a restart, a terminating class names its missing Secret and waits for it", async ({ accounts, world, classes }) => {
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

test("an invalid class is kept for its resources, and can be corrected while it terminates", async ({ accounts, world, classes }) => {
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

test("a resource that waits only for another controller's finalizer does not keep its class", async ({ accounts, world, classes }) => {
  classes.apply("gold", GOLD);
  accounts.start();
  world.cluster.create("default", "orders", IN_GOLD, { finalizers: ["example.com/other"] });
  await world.available("orders");
  classes.delete("gold");
  world.cluster.delete("default", "orders");
  await classGone(accounts);
  assertEquals(accounts.names("gold"), []);
});

const FORMER = ["in-use.db.my.domain/default", "in-use.db.my.domain/unlisted"];
for (
  const [name, before, isTerminating, expected] of [
    ["a cluster-wide operator's finalizer", [CLASS_FINALIZER], false, [CLASS_FINALIZER]],
    ["the former finalizers", FORMER, false, [CLASS_FINALIZER]],
    ["the former finalizers of a terminating class", FORMER, true, FORMER],
  ] as const
) {
  test(`an operator with a list of namespaces takes over ${name}`, async ({ accounts, world, classes }) => {
    await (await ordersInGold(accounts)).stop();
    const patched = classes.patch("gold", [{ op: "add", path: "/metadata/finalizers", value: before }]);
    await Promise.all([patched, world.run(1_000)]);
    if (isTerminating) classes.delete("gold");
    accounts.start({ namespaces: ["idle", "default"] });
    await world.run(MINUTE);
    assertEquals(finalizers(accounts), [...expected]);
    classes.delete("gold");
    await world.delete("orders");
    await classGone(accounts);
    assertEquals(accounts.names("gold"), []);
  });
}

test("deleting both CRDs retains the databases and releases the class", async ({ accounts, world, classes }) => {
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
  test(`a Warning names the locked databases of a class deleted ${together ? "with" : "after"} them`, async ({ accounts, world, classes }) => {
    const cloud = accounts.cloud("gold");
    cloud.configure({ undelete: true });
    classes.apply("gold", GOLD);
    accounts.start();
    const id = await provision(world, "orders", { ...IN_GOLD, recoveryWindow: "10m" });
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
