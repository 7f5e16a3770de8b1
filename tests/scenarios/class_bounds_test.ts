/**
 * Classes that were stored out of bounds, under an older CRD or a loosened one (H2).
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { type Accounts, amongAccounts, GOLD, ordersInGold } from "./classes_support.ts";

function accepted({ classes }: Accounts): string {
  return classes.get("gold")?.status?.conditions?.find((c) => c.type === "Accepted")?.message ?? "";
}

Deno.test("H2: a class's poll interval below the least is taken as that, and Accepted says so", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    classes.apply("gold", { ...GOLD, defaults: { pollInterval: "1ms" } });
    accounts.start();
    world.cluster.create("default", "orders", { className: "gold" });
    await world.available("orders");
    await world.run(10_000);
    const before = accounts.cloud("gold").ledger.calls().length;
    await world.run(20_000);
    const calls = accounts.cloud("gold").ledger.calls().length - before;
    assert(calls >= 1 && calls <= 5, `${calls} calls in 20 s`);
    assertEquals(classes.condition("gold", "Accepted"), "True/Accepted");
    assertMatch(accepted(accounts), /defaults\.pollInterval is "1ms" and is taken as 10s/);
  }));

const MEANINGLESS: readonly (readonly [string, Record<string, unknown>, RegExp])[] = [
  [
    "a poll interval that is no duration",
    { defaults: { pollInterval: "5 minutes" } },
    /spec\.defaults\.pollInterval is "5 minutes": must be a duration/,
  ],
  ["no calls at once", { rateLimit: { concurrency: 0 } }, /spec\.rateLimit\.concurrency is 0: /],
  [
    "a rate that is no number",
    { rateLimit: { perSecond: "many" } },
    /spec\.rateLimit\.perSecond is "many": /,
  ],
  [
    "engines that are no list",
    { allowed: { engines: "postgres" } },
    /spec\.allowed\.engines is "postgres": /,
  ],
  ["no parameters", { parameters: 3 }, /spec\.parameters is 3: /],
];

for (const [what, fault, told] of MEANINGLESS) {
  Deno.test(`H2: a class with ${what} is refused, it and its resources say why, and mended it is used`, () =>
    amongAccounts(async (accounts) => {
      const { world, classes } = accounts;
      classes.apply("gold", { ...GOLD, ...fault } as never);
      accounts.start();
      world.cluster.create("default", "orders", { className: "gold" });
      await world.until("told", () => classes.condition("gold", "Accepted") === "False/Invalid", 60_000);
      await world.until("told", () => world.condition("orders", "Synced") === "False/ClassMissing", 60_000);
      for (
        const message of [accepted(accounts), world.get("orders")?.status?.conditions?.[1]?.message ?? ""]
      ) {
        assertMatch(message, told);
        assertMatch(message, /edit the class/);
      }
      await world.run(60_000);
      assertEquals(accounts.names("gold"), []);
      classes.apply("gold", GOLD);
      await world.available("orders");
    }));
}

Deno.test("H2: the databases of a class that became invalid are still read, and nothing is changed until it is mended", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    const process = await ordersInGold(accounts);
    process.crash();
    classes.apply("gold", { ...GOLD, rateLimit: { concurrency: 0 } });
    accounts.start();
    await world.until("told", () => world.condition("orders", "Synced") === "False/ClassMissing", 60_000);
    world.cluster.edit("default", "orders", { sizeGb: 77 });
    await world.run(1_800_000);
    assertEquals(world.condition("orders", "Ready"), "True/Available");
    assertEquals(accounts.cloud("gold").databases().map((d) => d.sizeGb), [20], world.describe());
    world.cluster.delete("default", "orders");
    await world.run(300_000);
    assertEquals(accounts.names("gold"), ["orders"]);
    classes.apply("gold", GOLD);
    await world.until("gone", () => world.get("orders") === undefined);
    assertEquals(accounts.names("gold"), []);
  }));
