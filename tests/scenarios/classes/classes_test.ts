/**
 * A class selects the account, defaults and limits for its resources.
 *
 * @module
 */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import type { ClassSpec } from "../../../src/api/class_schema.ts";
import { FINALIZER, PINNED_CLASS } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { sleep } from "../../../src/util/wait.ts";
import { type Accounts, GOLD, ordersInGold, SILVER, withAccounts } from "../../support/accounts.ts";
import { fleet, MINUTE, provision } from "../../support/fleet.ts";
import { STRIDE } from "../../support/sample.ts";

Deno.test("a database is created in its class's account, or in that of the shorthand class if it names none", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", GOLD);
    classes.apply("silver", SILVER);
    accounts.start();
    world.cluster.create("default", "a", { className: "gold" });
    world.cluster.create("default", "b", { className: "silver" });
    world.cluster.create("default", "c");
    await world.available("a", "b", "c");
    assertEquals([accounts.names("gold"), accounts.names("silver")], [["a"], ["b"]]);
    assertEquals(world.cloud.databases().map((d) => d.name), ["c"]);
    for (const [name, className] of Object.entries({ a: "gold", c: "simulated" })) {
      const { status, metadata } = world.get(name)!;
      assertEquals([status?.className, metadata.annotations?.[PINNED_CLASS]], [className, className]);
    }
    assertEquals(world.get("a")?.status?.account, "account-gold");
    await world.waitFor(() => classes.condition("gold", "Ready") === "True/Available", 20_000);
    assertEquals(classes.condition("gold", "Accepted"), "True/Accepted");
    assertEquals(classes.get("gold")?.status?.account, "account-gold");
    for (const name of ["a", "b", "c"]) world.cluster.delete("default", name);
    await world.waitFor(() => world.cluster.all().length === 0);
    assertEquals([accounts.names("gold"), accounts.names("silver")], [[], []]);
  }));

Deno.test("the newest default class wins, and changing the default moves no database", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", GOLD, { isDefault: true });
    const process = accounts.start();
    await provision(world, "a");
    assertEquals(accounts.names("gold"), ["a"]);
    await world.run(5_000);
    classes.apply("silver", SILVER, { isDefault: true });
    await world.waitFor(() => process.operator.classes.defaultClass === "silver", 10_000);
    assert(world.logged("MultipleDefaultClasses").length > 0);
    await world.waitFor(() => JSON.stringify(classes.get("gold")?.status ?? {}).includes("silver"), 20_000);
    world.cluster.create("default", "b");
    await world.available("a", "b");
    process.restart();
    world.cluster.edit("default", "a", { sizeGb: 40 });
    await world.waitFor(() => accounts.cloud("gold").databases()[0]?.sizeGb === 40);
    await world.available("a", "b");
    assertEquals([accounts.names("gold"), accounts.names("silver")], [["a"], ["b"]]);
    assertEquals(world.cloud.databases(), []);
  }));

Deno.test("databases stay in their accounts if the default class changes and the operator crashes at any write", async () => {
  for (let n = 1, crashed = true; crashed; n += STRIDE) {
    await withAccounts(async (accounts, world, classes) => {
      classes.apply("gold", GOLD, { isDefault: true });
      let process = accounts.start();
      await world.run(1_000);
      let left = n;
      world.cluster.fault = ({ verb, phase }) => {
        if (!verb.startsWith("patch") || phase === "before" || --left !== 0) return;
        process = process.restart();
      };
      world.cluster.create("default", "a");
      await world.waitFor(() => world.get("a")?.metadata.finalizers !== undefined, 5_000, 1);
      classes.apply("silver", SILVER, { isDefault: true });
      await world.run(1_000);
      await provision(world, "b");
      classes.apply("gold", GOLD, { isDefault: false });
      classes.apply("silver", SILVER, { isDefault: false });
      await world.run(1_000);
      await provision(world, "c");
      world.cluster.edit("default", "a", { sizeGb: 40 });
      await world.waitFor(() => world.get("a")?.status?.observed?.sizeGb === 40);
      await world.available("a", "b", "c");
      assertEquals(world.cluster.all().map(({ status }) => status?.className), [
        "gold",
        "silver",
        "simulated",
      ]);
      assertEquals([accounts.names("gold"), accounts.names("silver")], [["a"], ["b"]], `write ${n}`);
      for (const name of ["a", "b", "c"]) await world.delete(name, 4 * MINUTE);
      assertEquals(world.clouds.flatMap((cloud) => cloud.databases()), [], `write ${n}`);
      crashed = left <= 0;
      assert(crashed || n > 12, `only ${n} writes`);
    });
  }
});

Deno.test("changing spec.className during a create is reported as a conflict", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", GOLD);
    classes.apply("silver", SILVER);
    accounts.cloud("gold").configure({ latencyMs: 3_000 });
    const process = accounts.start();
    world.cluster.create("default", "a", { className: "gold" });
    await world.waitFor(() => accounts.names("gold").length === 1);
    world.cluster.edit("default", "a", { className: "silver" });
    process.restart();
    await world.reaches("a", "Synced", "False/Conflict");
    assertMatch(world.message("a"), /gold/);
    assertEquals(accounts.names("silver"), []);
    world.cluster.edit("default", "a", { className: "gold" });
    await world.available("a");
    assertEquals(accounts.names("gold"), ["a"]);
  }));

Deno.test("deleting a class blocks updates and deletions until it is recreated", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", GOLD);
    const process = accounts.start();
    await fleet(world, ["a", "b", "c"], { className: "gold" });
    classes.remove("gold");
    await world.reaches("a", "Synced", "False/ClassMissing", 10_000);
    assertEquals(world.condition("a", "Ready"), "True/Available");
    world.cluster.edit("default", "a", { sizeGb: 50 });
    world.cluster.delete("default", "b");
    await world.waitFor(() => world.get("b")?.status?.state === "Deleting", 10_000);
    await world.reaches("b", "Synced", "False/ClassMissing", 10_000);
    assertStringIncludes(world.message("b"), "gold");
    process.restart();
    await world.run(120_000);
    assertEquals(accounts.names("gold"), ["a", "b", "c"]);
    assertEquals(accounts.cloud("gold").databases().map((d) => d.sizeGb), [20, 20, 20]);
    world.cluster.delete("default", "c");
    world.abandon("c");
    await world.gone("c", 10_000);
    classes.apply("gold", GOLD);
    await world.gone("b");
    await world.available("a");
    assertEquals(accounts.names("gold"), ["a", "c"]);
    assertEquals(accounts.cloud("gold").databases().find((d) => d.name === "a")?.sizeGb, 50);
  }));

Deno.test("class limits block creates and updates, state the allowed values, and leave existing databases unchanged", () =>
  withAccounts(async (accounts, world, classes) => {
    const allowed = { engines: ["postgres"], versions: ["14", "15.2"], sizeGb: { min: 10, max: 40 } };
    classes.apply("gold", { ...GOLD, allowed: { ...allowed, deletionPolicies: ["Delete"] } });
    accounts.start();
    const asked = {
      engine: [{ engine: "mysql" }, /spec\.engine.*postgres/],
      version: [{ version: "15.3" }, /spec\.version.*15\.2/],
      small: [{ sizeGb: 9 }, /spec\.sizeGb.*10.*40/],
      large: [{ sizeGb: 41 }, /spec\.sizeGb.*10.*40/],
      kept: [{ deletionPolicy: "Retain" }, /Delete/],
    } as const;
    for (const [name, [spec]] of Object.entries(asked)) {
      world.cluster.create("default", name, { className: "gold", ...spec });
    }
    await provision(world, "good", { className: "gold" });
    for (const [name, [, why]] of Object.entries(asked)) {
      await world.reaches(name, "Synced", "False/NotAllowed");
      assertEquals(world.condition(name, "Ready"), "False/NotAllowed");
      assertMatch(world.message(name), why);
    }
    assertEquals(accounts.names("gold"), ["good"]);
    world.cluster.edit("default", "good", { sizeGb: 60 });
    await world.reaches("good", "Synced", "False/NotAllowed");
    assertEquals(world.condition("good", "Ready"), "True/Available");
    world.cluster.edit("default", "good", { sizeGb: 40 });
    world.cluster.edit("default", "large", { sizeGb: 30 });
    await world.available("good", "large");
    classes.apply("gold", { ...GOLD, allowed: { sizeGb: { max: 35 } } });
    await world.reaches("good", "Synced", "False/NotAllowed");
    await world.available("large", "engine", "version", "small");
    assertEquals(accounts.cloud("gold").databases().find((d) => d.name === "good")?.sizeGb, 40);
    await world.delete("good");
  }));

Deno.test("class defaults apply to unset policies, except for adopted databases", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", { ...GOLD, defaults: { deletionPolicy: "Retain", driftPolicy: "Report" } });
    accounts.start();
    world.cluster.create("default", "kept", { className: "gold" });
    world.cluster.create("default", "own", {
      className: "gold",
      deletionPolicy: "Delete",
      driftPolicy: "Repair",
    });
    await world.available("kept", "own");
    for (const name of ["kept", "own"]) world.cluster.edit("default", name, { sizeGb: 30 });
    await world.reaches("kept", "Synced", "False/DriftReported");
    await world.available("own");
    for (const name of ["kept", "own"]) world.cluster.delete("default", name);
    await world.waitFor(() => world.cluster.all().length === 0);
    const left = accounts.cloud("gold").databases();
    assertEquals(left.map((d) => [d.name, d.tags["db.my.domain/retained"] !== undefined]), [["kept", true]]);
    const adoption = [{ namespace: "other", providerIds: [left[0]!.id] }];
    classes.apply("gold", { ...GOLD, adoption, defaults: { deletionPolicy: "Delete" } });
    world.cluster.create("other", "adopted", { className: "gold", providerId: left[0]!.id, sizeGb: 20 });
    await world.waitFor(() => world.get("other/adopted")?.status?.adopted === true);
    await world.delete("other/adopted");
    assertEquals(accounts.names("gold"), ["kept"]);
  }));

Deno.test("resources wait for the class list, unless the class CRD is not installed", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", GOLD, { isDefault: true });
    classes.fault = new KubeError("unavailable", "service unavailable");
    accounts.start();
    world.cluster.create("default", "a");
    await world.run(20_000);
    assertEquals([world.cloud.databases().length, accounts.names("gold").length], [0, 0]);
    classes.fault = undefined;
    await world.available("a");
    assertEquals(accounts.names("gold"), ["a"]);
  }).then(() =>
    withAccounts(async (accounts, world, classes) => {
      classes.fault = new KubeError("notFound", "not found");
      accounts.start();
      await provision(world, "a");
      assertEquals(world.cloud.databases().map((d) => d.name), ["a"]);
    })
  ));

Deno.test("without permission to list classes, the operator proceeds after ten seconds", async () => {
  for (const seed of [1, 2, 3, 4, 5, 6, 7, 8]) {
    await withAccounts(async (accounts, world, classes) => {
      classes.fault = new KubeError("forbidden", "forbidden");
      accounts.start({ random: seededRandom(seed) });
      world.cluster.create("default", "a");
      await world.run(9_000);
      assertEquals(
        world.get("a")?.metadata.finalizers ?? [],
        [],
        "the operator must wait for RBAC to propagate",
      );
      await world.waitFor(() => world.get("a")?.metadata.finalizers?.length === 1, 3_000);
      await world.available("a");
    });
  }
});

function accepted({ classes }: Accounts): string {
  return classes.get("gold")?.status?.conditions?.find((c) => c.type === "Accepted")?.message ?? "";
}

Deno.test("a class's poll interval is raised to the minimum, and the Accepted condition reports it", () =>
  withAccounts(async (accounts, world, classes) => {
    await ordersInGold(accounts, { defaults: { pollInterval: "1ms" } });
    await world.run(10_000);
    const before = accounts.cloud("gold").ledger.calls().length;
    await world.run(20_000);
    const calls = accounts.cloud("gold").ledger.calls().length - before;
    assert(calls >= 1 && calls <= 5, `${calls} calls in 20 s`);
    assertEquals(classes.condition("gold", "Accepted"), "True/Accepted");
    assertMatch(accepted(accounts), /pollInterval.*10s/);
  }));

/** Each mistake, with the text that must report it. */
const INVALID_CLASSES: Record<string, [Record<string, unknown>, string]> = {
  "an invalid poll interval": [{ defaults: { pollInterval: "5 minutes" } }, "spec.defaults.pollInterval"],
  "zero concurrency": [{ rateLimit: { concurrency: 0 } }, "spec.rateLimit.concurrency"],
  "a non-numeric rate": [{ rateLimit: { perSecond: "many" } }, "spec.rateLimit.perSecond"],
  "an engines value that is not a list": [{ allowed: { engines: "postgres" } }, "spec.allowed.engines"],
  "parameters that the provider rejects": [{ parameters: {} }, "parameters.cloud is missing"],
  "malformed parameters": [{ parameters: 3 }, "spec.parameters"],
};

for (const [what, [fault, field]] of Object.entries(INVALID_CLASSES)) {
  Deno.test(`a class with ${what} is rejected until it is fixed`, () =>
    withAccounts(async (accounts, world, classes) => {
      classes.apply("gold", { ...GOLD, ...fault } as never);
      accounts.start();
      world.cluster.create("default", "orders", { className: "gold" });
      await world.waitFor(() => classes.condition("gold", "Accepted") === "False/Invalid", 60_000);
      await world.reaches("orders", "Synced", "False/ClassMissing", 60_000);
      assertStringIncludes(accepted(accounts), field);
      assertStringIncludes(world.message("orders"), field);
      await world.run(60_000);
      assertEquals(accounts.names("gold"), []);
      classes.apply("gold", GOLD);
      await world.available("orders");
      await world.waitFor(() => classes.condition("gold", "Ready") === "True/Available", 20_000);
      const writes = classes.writes.length;
      await world.run(300_000);
      assertEquals(classes.writes.length, writes, "an idle class must not be written");
    }));
}

Deno.test("databases in an invalid class are observed but not changed", () =>
  withAccounts(async (accounts, world, classes) => {
    const process = await ordersInGold(accounts);
    process.crash();
    classes.apply("gold", { ...GOLD, rateLimit: { concurrency: 0 } });
    accounts.start();
    await world.reaches("orders", "Synced", "False/ClassMissing", 60_000);
    world.cluster.edit("default", "orders", { sizeGb: 77 });
    await world.run(1_800_000);
    assertEquals(world.condition("orders", "Ready"), "True/Available");
    assertEquals(accounts.cloud("gold").databases().map((d) => d.sizeGb), [20], world.describe());
    world.cluster.delete("default", "orders");
    await world.run(300_000);
    assertEquals(accounts.names("gold"), ["orders"]);
    classes.apply("gold", GOLD);
    await world.gone("orders");
    assertEquals(accounts.names("gold"), []);
  }));

/**
 * Calls `trigger` to update or delete `orders`. Then changes the class defaults while the operator is
 * rereading the database, just before it would send that update or delete.
 */
async function whileReading(
  accounts: Accounts,
  trigger: () => void,
  defaults: NonNullable<ClassSpec["defaults"]>,
): Promise<void> {
  const { world, classes } = accounts;
  classes.apply("gold", GOLD);
  accounts.start();
  const id = await provision(world, "orders", { className: "gold" });
  const { ledger, faults } = accounts.cloud("gold");
  const before = ledger.calls({ verb: "get" }).length;
  faults.add({ verbs: ["get"], id, times: 2, fault: { delayMs: 3_000 } });
  trigger();
  await world.waitFor(() => ledger.calls({ verb: "get" }).length > before, 60_000, 10);
  await world.run(500);
  classes.apply("gold", { ...GOLD, defaults });
}

Deno.test("a queued delete is canceled when the class default changes to Retain", () =>
  withAccounts(async (accounts, world) => {
    await whileReading(accounts, () => world.cluster.delete("default", "orders"), {
      deletionPolicy: "Retain",
    });
    await world.gone("orders");
    assertEquals(accounts.names("gold"), ["orders"], world.describe());
  }));

Deno.test("a queued update is canceled when the class default changes to Report", () =>
  withAccounts(async (accounts, world) => {
    await whileReading(accounts, () => world.cluster.edit("default", "orders", { sizeGb: 50 }), {
      driftPolicy: "Report",
    });
    await world.reaches("orders", "Synced", "False/DriftReported");
    assertEquals(accounts.cloud("gold").ledger.calls({ verb: "modify" }), []);
  }));

for (const adopts of [false, true]) {
  Deno.test(`a queued ${adopts ? "adoption" : "create"} is canceled when the class no longer allows it`, () =>
    withAccounts(async (accounts, world, classes) => {
      const rateLimit = { concurrency: 1 };
      classes.apply("gold", { ...GOLD, rateLimit });
      accounts.start();
      await world.waitFor(() => classes.condition("gold", "Ready") === "True/Available");
      const cloud = accounts.cloud("gold");
      const { id } = cloud.insert({ name: "old" });
      // The account allows one request at a time. Delay one request, so that later requests have to wait.
      cloud.faults.add({ verbs: adopts ? ["get"] : ["create"], times: 1, fault: { delayMs: 8_000 } });
      const busy = cloud.ledger.calls().length;
      if (!adopts) world.cluster.create("default", "first", { className: "gold" });
      await world.run(300);
      world.cluster.create("default", "orders", { className: "gold", ...(adopts ? { providerId: id } : {}) });
      await world.run(2_000);
      assertEquals(cloud.ledger.calls().length > busy, true);
      classes.apply("gold", { ...GOLD, rateLimit, allowed: { sizeGb: { max: 10 } } });
      await world.reaches("orders", "Synced", "False/NotAllowed");
      await world.run(30_000);
      const mine = cloud.ledger.mutatingCalls().filter((c) => JSON.stringify(c).includes("orders"));
      assertEquals(mine, [], world.describe());
    }));
}

const NOWHERE = { ...GOLD, allowed: { namespaceSelector: { matchLabels: { tier: "gold" } } } };

Deno.test("a class creates nothing for a namespace outside its selector", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", NOWHERE);
    accounts.start();
    world.cluster.create("default", "orders", { className: "gold" });
    await world.run(MINUTE);
    assertEquals(world.condition("orders", "Synced"), "False/NotAllowed");
    assertEquals(accounts.names("gold"), []);
  }));

Deno.test("a resource is not pinned to a class that became the default after its namespace was checked", () =>
  withAccounts(async (accounts, world, classes) => {
    const patch = classes.patch.bind(classes);
    classes.patch = async (...args) => {
      classes.apply("open", GOLD, { isDefault: false });
      classes.apply("gold", NOWHERE, { isDefault: true });
      await sleep(world.clock, 1_000);
      return await patch(...args);
    };
    classes.apply("open", GOLD, { isDefault: true });
    accounts.start();
    world.cluster.create("default", "orders");
    await world.reaches("orders", "Synced", "False/NotAllowed");
    assertEquals(world.get("orders")?.metadata.finalizers, undefined);
  }));

Deno.test("a removed finalizer is restored even if the class no longer allows the namespace", () =>
  withAccounts(async (accounts, world, classes) => {
    await ordersInGold(accounts);
    classes.apply("gold", NOWHERE);
    await world.run(1_000);
    world.cluster.meta("default", "orders", { finalizers: [] });
    await world.run(MINUTE);
    assertEquals(world.get("orders")?.metadata.finalizers, [FINALIZER]);
  }));

Deno.test("a waiting delete takes a final snapshot if the class asks for one meanwhile", () =>
  withAccounts(async (accounts, world, classes) => {
    const cloud = accounts.cloud("gold");
    const slow = { ...GOLD, rateLimit: { perSecond: 1 } };
    classes.apply("gold", slow);
    accounts.start();
    // The status keeps the snapshot's name from a first attempt, so the name does not hold back the second.
    await provision(world, "orders", { className: "gold", deletionPolicy: "Snapshot" });
    cloud.faults.refuse("delete", { status: 400, code: "InvalidParameter", message: "refused" });
    world.cluster.delete("default", "orders");
    await world.reaches("orders", "Synced", "False/DeleteFailed");
    const since = cloud.ledger.mark();
    world.cluster.edit("default", "orders", { deletionPolicy: undefined });
    await world.waitFor(() => cloud.ledger.calls({ verb: "get", since }).length > 0, MINUTE, 10);
    await world.run(200);
    classes.apply("gold", { ...slow, defaults: { deletionPolicy: "Snapshot" } });
    await world.gone("orders");
    assertEquals(cloud.snapshots().length, 1);
  }));
