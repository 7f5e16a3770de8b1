/** A class's `allowed.maxUsers` refuses new users, and nothing else. @module */
import { assert, assertEquals } from "@std/assert";
import { ACCESS_LEVELS } from "../../../src/api/users.ts";
import { Rng } from "../../simulation/harness/random.ts";
import { assertQuiet, HOUR, MINUTE } from "../../support/fleet.ts";
import { FakeClasses } from "../../support/kube/classes.ts";
import { inWorld, type World } from "../../support/world.ts";
import { LoginsRig, MAIN } from "./logins_rig.ts";

const REFUSED = ["True/Available", "False/NotAllowed"];

const readers = (...names: string[]) => names.map((name) => ({ name, access: "ReadOnly" as const }));
const conditions = (
  world: World,
) => [world.condition("orders", "Ready"), world.condition("orders", "Synced")];
const logins = (rig: LoginsRig) => [...rig.passwords.keys()].filter((name) => name !== "primary").sort();

/** Runs a test in which the class allows two users, and the resource `orders` lists three: a, b and c. */
function maxUsersTest(
  name: string,
  body: (rig: LoginsRig, world: World, allow: (maxUsers: number) => void) => Promise<void>,
) {
  Deno.test(name, () =>
    inWorld({ passwords: "always" }, async (world) => {
      const classes = new FakeClasses(world.clock);
      const allow = (maxUsers: number) =>
        classes.apply("gold", { provider: "simulated", allowed: { maxUsers } }, { isDefault: true });
      allow(2);
      const rig = new LoginsRig(world, classes);
      world.cluster.create("default", "orders", { users: readers("a", "b", "c") });
      await world.run(5 * MINUTE);
      await body(rig, world, allow);
    }));
}

maxUsersTest(
  "a user beyond maxUsers gets no login or Secret, and blocks nothing else",
  async (rig, world, allow) => {
    assertEquals([conditions(world), rig.names], [REFUSED, ["orders-a", "orders-b", MAIN]]);
    const before = rig.names.map((name) => rig.secret(name));
    allow(0);
    rig.edit({ sizeGb: 77, users: readers("c", "b", "a") });
    rig.request("1");
    await world.run(10 * MINUTE);
    assertEquals([conditions(world), logins(rig)], [REFUSED, ["a_ReadOnly", "b_ReadOnly"]]);
    assertEquals(world.get("orders")!.status!.observed!.sizeGb, 77);
    assert(!before.some((secret) => rig.works(secret)));
    assert(rig.names.every((name) => rig.works(rig.secret(name))));

    const requests = rig.requests.length;
    rig.restart();
    await assertQuiet(world, HOUR);
    assertEquals(rig.requests.length, requests);

    allow(3);
    await world.available("orders");
    assert(rig.works(rig.secret("orders-c")));
  },
);

maxUsersTest("a forged status gives no user a place", async (rig, world) => {
  const [binding] = world.get("orders")!.status!.userBindings!;
  world.editStatus("orders", { userBindings: [{ ...binding!, user: "c", name: "orders-c" }] });
  rig.edit({ users: readers("c", "a", "b") });
  rig.restart();
  await world.run(10 * MINUTE);
  assertEquals([conditions(world), logins(rig)], [REFUSED, ["a_ReadOnly", "b_ReadOnly"]]);
});

maxUsersTest("a revoked user keeps its place until its sessions have ended", async (rig, world) => {
  rig.refuses = ({ endSessions }) => endSessions === true;
  rig.edit({ users: [{ name: "a", access: "Owner" }, ...readers("c")] });
  await world.run(10 * MINUTE);
  assertEquals(logins(rig), ["a_ReadOnly", "b_ReadOnly"]);
  rig.refuses = () => false;
  await world.run(HOUR);
  assertEquals([world.condition("orders", "Synced"), logins(rig)], ["True/Available", [
    "a_Owner",
    "c_ReadOnly",
  ]]);
});

maxUsersTest("maxUsers holds during random edits, failures and restarts", async (rig, world) => {
  const rng = new Rng(1, "users");
  let most = 0;
  rig.refuses = () => {
    most = Math.max(most, logins(rig).length);
    return rng.chance(0.3);
  };
  for (let n = 0; n < 100; n++) {
    const names = new Set(Array.from({ length: rng.int(0, 5) }, () => rng.pick([..."abcde"])));
    rig.edit({ users: [...names].map((name) => ({ name, access: rng.pick(ACCESS_LEVELS) })) });
    if (rng.chance(0.1)) rig.restart();
    await world.run(rng.pick([10, 200, 5_000, 2 * MINUTE]));
  }
  rig.edit({ users: readers("x", "y", "z") });
  await world.run(HOUR);
  assertEquals([most, logins(rig), rig.names], [2, ["x_ReadOnly", "y_ReadOnly"], [
    MAIN,
    "orders-x",
    "orders-y",
  ]]);
});
