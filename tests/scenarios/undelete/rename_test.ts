/**
 * A Secret name that led to a locked database does not silently lead to an empty one after a rename.
 *
 * @module
 */
import { assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { loginWorks } from "../../support/cloud_queries.ts";
import { HOUR, MINUTE, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { provisionSkipping, skipping } from "../../support/skips.ts";
import { DEPARTURES, ONE_HOUR, restart, type UndeleteRig, undeleteTest } from "./undelete_rig.ts";

const FIXED = { ...ONE_HOUR, connectionSecretRef: { name: "login" } };

/** Checks that `shop` waits past the recovery window, and then follows its advice to keep the data. */
async function assertWaits({ world, cloud, id }: UndeleteRig): Promise<void> {
  await world.run(2 * HOUR);
  assertEquals([world.condition("shop", "Ready"), cloud.databases().map((d) => d.id)], [
    "False/DatabaseExists",
    [id],
  ]);
  assertStringIncludes(world.message("shop"), id);
  world.cluster.edit("default", "shop", { providerId: id });
  await world.available("shop");
  const { password } = world.secrets.read(world.get("shop")!.status!.binding!.name)!;
  assertEquals(loginWorks(cloud, id, password!), true);
}

for (const [how, depart] of Object.entries(DEPARTURES)) {
  undeleteTest(
    `a renamed resource waits for a database that was ${how}, even in a former default class`,
    FIXED,
    async (s) => {
      await depart(s);
      await restart(s);
      s.world.cluster.create("default", "shop", FIXED);
      await assertWaits(s);
    },
  );

  undeleteTest(`a renamed resource waits for a database that is ${how} afterward`, FIXED, async (s) => {
    s.world.cluster.create("default", "shop", FIXED);
    await s.world.reaches("shop", "Ready", "False/SecretConflict");
    await depart(s);
    await assertWaits(s);
  });
}

undeleteTest("a renamed resource waits if it names the earlier default Secret", ONE_HOUR, async (s) => {
  s.world.cluster.edit("default", "orders", { connectionSecretRef: {} });
  await s.world.run(MINUTE);
  await s.world.delete("orders");
  s.world.cluster.create("default", "shop", { connectionSecretRef: { name: "orders-connection" } });
  await assertWaits(s);
});

undeleteTest("a renamed resource waits although its annotation skips another database", FIXED, async (s) => {
  await s.world.delete("orders");
  s.world.cluster.create("default", "shop", FIXED, skipping("db-earlier"));
  await assertWaits(s);
});

undeleteTest("a skip gives the Secret a new database, which then returns", FIXED, async (s) => {
  await s.world.delete("orders");
  const id = await provisionSkipping(s.world, s.id, FIXED, "shop");
  assertNotEquals(id, s.id);
  assertEquals(s.reasons().includes("DatabaseSkipped"), true);
  await s.world.delete("shop");
  assertEquals(await provision(s.world, "shop", FIXED), id);
  await s.world.run(HOUR + POLL_INTERVAL);
  assertEquals(s.state(), "gone");
});

undeleteTest(
  "another tenant can use the Secret name, and learns nothing about its database",
  FIXED,
  async (s) => {
    await s.world.delete("orders");
    s.world.kube.recreateNamespace("default");
    const events = s.world.events.length;
    await provision(s.world, "shop", { ...FIXED, className: "gold" });
    await s.world.run(HOUR + POLL_INTERVAL);
    assertEquals([s.state(), s.world.events.slice(events).filter(({ note }) => note.includes(s.id))], [
      "gone",
      [],
    ]);
  },
);

undeleteTest("a resource that already has a database can take over the Secret name", FIXED, async (s) => {
  await provision(s.world, "shop");
  await s.world.delete("orders");
  s.world.cluster.edit("default", "shop", FIXED);
  await s.world.run(HOUR + POLL_INTERVAL);
  assertEquals([s.state(), s.world.condition("shop", "Synced")], ["gone", "True/Available"]);
});

for (const deletionPolicy of ["Delete", "Retain"] as const) {
  undeleteTest(`a rename with providerId keeps policy ${deletionPolicy} and the others`, {
    deletionPolicy,
    recoveryWindow: "9d",
    onMissing: "Report",
  }, async (s) => {
    const { policies } = s.world.get("orders")!.status!;
    await s.world.delete("orders");
    await provision(s.world, "shop", { providerId: s.id });
    const { status } = s.world.get("shop")!;
    assertEquals([status?.policies, status?.adopted], [policies, undefined]);
  });
}

undeleteTest(
  "the advice for a renamed resource also works in a class that allows only Delete",
  FIXED,
  async (s) => {
    await s.world.delete("orders");
    s.world.cluster.create("default", "shop", FIXED);
    await assertWaits(s);
    await s.world.delete("shop");
    assertEquals(await provision(s.world, "shop", { ...FIXED, providerId: s.id }), s.id);
  },
  { allowed: { deletionPolicies: ["Delete"] } },
);

for (const original of [false, undefined]) {
  undeleteTest(
    `a replica does not hold a Secret name that its resource gave up (original: ${original})`,
    FIXED,
    async (s) => {
      const replica = s.cloud.clone(s.id).id;
      s.world.clones.set(replica, s.id);
      s.accounts.fields.set(replica, { original });
      s.world.cluster.edit("default", "orders", { connectionSecretRef: {} });
      await s.world.run(2 * POLL_INTERVAL);
      // Without proof of the original, only the resource can tell the replica from its database.
      if (original === false) await s.world.delete("orders");
      assertNotEquals(await provision(s.world, "shop", FIXED), s.id);
    },
  );
}
