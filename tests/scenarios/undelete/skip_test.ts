/**
 * The annotation `skip-database` skips the databases that it names. Left in a manifest, it skips nothing else.
 *
 * @module
 */
import { assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { GOLD } from "../../support/accounts.ts";
import { HOUR, MINUTE, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { ORIGINS } from "../../support/origins.ts";
import {
  assertOffersNoSkipCommand,
  followSkipAdvice,
  provisionSkipping,
  removeSkip,
  skipping,
} from "../../support/skips.ts";
import { DEPARTURES, ONE_HOUR, restart, type Spec, type UndeleteRig, undeleteTest } from "./undelete_rig.ts";

const RETAIN = { deletionPolicy: "Retain" } as const;

const skipTest = (name: string, spec: Spec, body: (rig: UndeleteRig) => Promise<void>) =>
  undeleteTest(name, spec, body, {}, ORIGINS);

function warnings({ world }: UndeleteRig): string[] {
  return world.events.filter((e) => e.type === "Warning" && e.reason === "DatabaseSkipped").map((e) =>
    e.note
  );
}

/** Deletes `orders`, applies it with an annotation that names its database, and returns the ID of the new one. */
async function startOver({ world }: UndeleteRig, spec: Spec = ONE_HOUR): Promise<string> {
  const old = world.get("orders")!.status!.providerId!;
  await world.delete("orders");
  const id = await provisionSkipping(world, old, spec);
  assertNotEquals(id, old);
  return id;
}

for (const [how, depart] of Object.entries(DEPARTURES)) {
  skipTest(
    `with a stale annotation, a database that was ${how} returns, also after a restart`,
    {},
    async (s) => {
      const id = await startOver(s);
      await depart(s);
      s.cloud.faults.add({ verbs: ["list"], times: 1, fault: { delayMs: 20_000 } });
      await restart(s);
      assertEquals(await provisionSkipping(s.world, s.id), id);
    },
  );
}

skipTest(
  "with a stale annotation, a re-created namespace waits, and its data stays",
  ONE_HOUR,
  async (s) => {
    const id = await startOver(s);
    const { uid } = s.world.get("orders")!.metadata;
    await s.world.delete("orders");
    s.world.kube.recreateNamespace("default");
    s.world.cluster.create("default", "orders", ONE_HOUR, skipping(s.id, uid));
    await s.world.run(2 * HOUR);
    assertEquals(s.world.condition("orders", "Ready"), "False/DatabaseExists");
    assertEquals(s.cloud.databases().map((each) => each.id), [id]);
    await s.editClass({ recovery: { namespaceMatch: "Name" } });
    await s.world.available("orders");
    assertEquals(s.world.get("orders")!.status!.providerId, id);
  },
);

skipTest(
  "a skip warns about the database, and lapses once a resource takes that back",
  ONE_HOUR,
  async (s) => {
    await startOver(s);
    for (const fact of [s.id, new Date(s.cloud.get(s.id)!.purgeAt!).toISOString()]) {
      assertStringIncludes(warnings(s).join(), fact);
    }
    await s.world.delete("orders");
    assertEquals(await provision(s.world, "orders", { providerId: s.id }), s.id);
    s.world.cluster.edit("default", "orders", { providerId: undefined });
    await s.world.delete("orders");
    assertEquals(await provision(s.world), s.id);
  },
);

skipTest("a skip outlasts the annotation, the status and the resource", RETAIN, async (s) => {
  const id = await startOver(s);
  removeSkip(s.world);
  s.world.cluster.setStatus("default", "orders", {});
  s.process.restart();
  await s.world.run(2 * POLL_INTERVAL);
  assertEquals(s.world.condition("orders", "Synced"), "True/Available");
  await s.world.delete("orders");
  assertEquals(await provision(s.world), id);
});

skipTest("to start over a second time, it is enough to name the second database", RETAIN, async (s) => {
  await startOver(s);
  const third = await startOver(s);
  await s.world.run(2 * HOUR);
  assertEquals(s.cloud.databases().map(({ id }) => id), [s.id, third]);
  await s.world.delete("orders");
  assertEquals(await provision(s.world), third);
});

skipTest("a skip outlasts a database that is recreated", RETAIN, async (s) => {
  const id = await startOver(s, { onMissing: "Recreate" });
  removeSkip(s.world);
  s.cloud.remove(id);
  await s.world.run(4 * POLL_INTERVAL);
  assertEquals([s.world.condition("orders", "Synced"), s.cloud.databases().length], ["True/Available", 2]);
});

skipTest("a skip counts only for the tenant that made it", RETAIN, async (s) => {
  const id = await startOver(s);
  await s.world.delete("orders");
  s.world.kube.recreateNamespace("default");
  s.world.cluster.create("default", "orders", {}, skipping(id));
  await s.world.reaches("orders", "Ready", "False/DatabaseExists");
  await followSkipAdvice(s.world);
  await s.world.available("orders");
  assertEquals(s.cloud.databases().length, 3);
});

skipTest(
  "an annotation that names the resource's own database is reported",
  {},
  async ({ world, id }) => {
    world.store.annotate(world.get("orders")!.metadata, skipping(id).annotations);
    await world.reaches("orders", "Synced", "False/InvalidSpec");
    assertEquals(world.condition("orders", "Ready"), "True/Available");
    await followSkipAdvice(world);
    await world.available("orders");
    await world.delete("orders");
    assertEquals(await provision(world), id);
  },
);

for (const [className, operator] of [["gold", "up"], ["gold", "down"], ["bronze", "up"]]) {
  skipTest(
    `the advised command skips an earlier namespace's database in class ${className} while the operator is ${operator}`,
    ONE_HOUR,
    async (s) => {
      await s.world.delete("orders");
      s.world.kube.recreateNamespace("default");
      s.accounts.classes.apply("bronze", GOLD);
      s.world.cluster.create("default", "orders", { className });
      await s.world.reaches("orders", "Ready", "False/DatabaseExists");
      if (operator === "down") s.process.crash();
      await followSkipAdvice(s.world);
      if (operator === "down") s.accounts.start();
      await s.world.available("orders");
      removeSkip(s.world);
      await s.world.run(HOUR + POLL_INTERVAL);
      assertEquals([s.state(), warnings(s).length, s.world.condition("orders", "Synced")], [
        "gone",
        1,
        "True/Available",
      ]);
    },
  );
}

skipTest("the UID skips no database that can be found, even just after a restart", {}, async (s) => {
  await s.world.delete("orders");
  const { metadata } = s.world.cluster.create("default", "orders", { className: "gold", version: "15" });
  s.world.store.annotate(metadata, skipping(metadata.uid).annotations);
  await s.world.run(MINUTE);
  s.cloud.faults.add({ verbs: ["list"], times: 1, fault: { delayMs: 20_000 } });
  s.process.restart();
  await s.world.run(POLL_INTERVAL);
  assertEquals([s.world.condition("orders", "Ready"), s.cloud.databases().length], [
    "False/DatabaseExists",
    1,
  ]);
});

for (const wanted of ["earlier", "new"]) {
  skipTest(
    `the UID only ends the wait for a list, and then the ${wanted} database is chosen`,
    ONE_HOUR,
    async (s) => {
      const { world } = s;
      const { uid } = world.get("orders")!.metadata;
      await world.delete("orders");
      s.cloud.faults.add({ verbs: ["list"], fault: { response: API_ERRORS.unavailable } });
      s.process.restart();
      await world.run(MINUTE);
      world.cluster.create("default", "orders", {}, skipping(uid));
      await world.run(2_000);
      assertEquals(s.cloud.databases().length, 1);
      await world.reaches("orders", "Synced", "Unknown/ProviderUnavailable");
      assertOffersNoSkipCommand(world.message("orders"));
      await followSkipAdvice(world);
      await world.reaches("orders", "Ready", "True/Available");
      s.cloud.faults.clear();
      // Naming the new database does not name the earlier one.
      world.cluster.edit("default", "orders", { providerId: world.get("orders")!.status!.providerId });
      await world.run(2 * HOUR);
      assertEquals([s.state(), world.condition("orders", "Synced")], ["Locked", "False/DatabaseExists"]);

      if (wanted === "new") await followSkipAdvice(world);
      else {
        await world.delete("orders");
        world.cluster.create("default", "orders");
        await world.reaches("orders", "Ready", "False/DatabaseExists");
        world.cluster.edit("default", "orders", { providerId: s.id });
      }
      await world.available("orders");
      removeSkip(world);
      await world.run(3 * POLL_INTERVAL);
      assertEquals([s.state(), world.condition("orders", "Synced")], [
        wanted === "new" ? "gone" : "Available",
        "True/Available",
      ]);
    },
  );
}
