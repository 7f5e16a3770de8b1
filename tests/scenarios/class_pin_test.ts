/**
 * What a resource has begun stays in its class's account, whatever becomes of finalizer and pin before the status names
 * the class (A4, S1, S2), in virtual time.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { ANNOTATION, PINNED_CLASS } from "../../src/api/constants.ts";
import { createNoProvider } from "../../src/providers/none.ts";
import { amongAccounts, GOLD } from "./classes_support.ts";

const SILVER = { provider: "simulated", parameters: { cloud: "silver" } } as const;

/** What a person does to the metadata while the create is under way. */
const MEDDLING = {
  "finalizer and pin are stripped": { finalizers: undefined, annotations: undefined },
  "the finalizer is stripped": { finalizers: undefined },
  "the pin is stripped": { annotations: undefined },
  "the pin names another class": { annotations: { [PINNED_CLASS]: "silver" } },
} as const;

for (const [what, change] of Object.entries(MEDDLING)) {
  for (const latencyMs of [600, 3_000]) {
    for (const flags of ["an account of its own", "none"] as const) {
      Deno.test(`S1, S2: ${what} while a create of ${latencyMs} ms is under way; the flags name ${flags}: one database, in its class's account, which goes with it`, () =>
        amongAccounts(async (accounts) => {
          const { world, classes } = accounts;
          classes.apply("silver", SILVER);
          classes.apply("gold", GOLD, { isDefault: true });
          accounts.start(flags === "none" ? { provider: createNoProvider("none") } : {});
          await world.run(5_000);
          accounts.cloud("gold").configure({ latencyMs });
          world.cluster.create("default", "a");
          const finalized = () => (world.get("a")?.metadata.finalizers?.length ?? 0) > 0;
          await world.until("the finalizer", finalized, 20_000, 10);
          await world.run(50);
          world.cluster.meta("default", "a", change);
          await world.until(
            "in step",
            () => world.condition("a", "Ready") === "True/Available" && finalized(),
            60_000,
          );
          assertEquals(world.get("a")?.status?.className, "gold");
          assertEquals(
            [accounts.names("gold"), accounts.names("silver"), world.cloud.databases()],
            [["a"], [], []],
          );
          world.cluster.delete("default", "a");
          await world.until("gone", () => world.get("a") === undefined, 200_000);
          assertEquals(accounts.names("gold"), []);
        }));
    }
  }
}

Deno.test("S2: a class that is pinned by hand on a resource of the flags' account moves nothing", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    classes.apply("gold", GOLD);
    accounts.start();
    await world.run(5_000);
    world.cloud.configure({ latencyMs: 2_000 });
    world.cluster.create("default", "a");
    await world.until("the finalizer", () => world.get("a")?.metadata.finalizers !== undefined, 20_000, 10);
    world.cluster.annotate("default", "a", { [PINNED_CLASS]: "gold", [ANNOTATION.reconcile]: "now" });
    await world.available("a");
    assertEquals([accounts.names("gold"), world.cloud.databases().length], [[], 1]);
    assertEquals(world.get("a")?.status?.className, undefined);
    world.cluster.delete("default", "a");
    await world.until("gone", () => world.get("a") === undefined, 200_000);
    assertEquals(world.cloud.databases(), []);
  }));
