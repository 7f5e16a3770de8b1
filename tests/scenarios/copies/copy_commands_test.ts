/**
 * `kubectl edb copy` makes a copy once, which keeps its moment.
 *
 * @module
 */
import {
  assert,
  assertEquals,
  assertMatch,
  assertNotEquals,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { copy } from "../../../src/plugin/commands/copy.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { status } from "../../../src/plugin/commands/status.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { GOLD } from "../../support/accounts.ts";
import { applyFromBackup, databaseOf, HOUR, MINUTE, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { runPlugin } from "../../support/plugin.ts";
import { provisionSkipping } from "../../support/skips.ts";
import { inWorld, type World } from "../../support/world.ts";
import { accepted, FROM_SOURCE, setUp } from "./copy_rig.ts";

function test(name: string, body: (setup: Awaited<ReturnType<typeof setUp>>) => Promise<void>): void {
  Deno.test(name, () => inWorld({ undelete: true }, async (world) => await body(await setUp(world))));
}

/** Copies `source`, and returns the new resource. */
async function copyTo(world: World, name: string, ...flags: string[]) {
  await runPlugin(world, copy, ["source", name, ...flags].join(" "));
  return world.get(name)!;
}

for (const withStatus of [false, true]) {
  test(`each copy under one name has new data, and returns from a backup (with status: ${withStatus})`, async ({ world, jobs }) => {
    const saved = [];
    for (let n = 0; n < 2; n++) {
      saved.push(await copyTo(world, "monday"));
      await world.delete("monday");
    }
    for (const each of saved) {
      applyFromBackup(world, each, withStatus);
      await world.run(2 * POLL_INTERVAL);
      await world.available("monday");
      const { providerId, copiedFrom } = world.get("monday")!.status!;
      assertEquals([providerId, copiedFrom?.time], [each.status!.providerId, each.status!.copiedFrom!.time]);
      await world.delete("monday");
    }
    assertEquals(jobs.started, 2);
  });

  test(`a purged copy from a backup says that it is gone (with status: ${withStatus})`, async ({ world, jobs }) => {
    await copyTo(world, "monday");
    const saved = world.cluster.edit("default", "monday", { recoveryWindow: "0s", onMissing: "Recreate" });
    await world.delete("monday");
    applyFromBackup(world, saved, withStatus);
    await world.run(HOUR);
    assertEquals([world.condition("monday", "Ready"), jobs.started, world.cloud.databases().length], [
      "False/ExternalMissing",
      1,
      1,
    ]);
    await world.delete("monday");
    await copyTo(world, "monday");
  });
}

test("a copy whose database is lost is not made again", async ({ world, jobs }) => {
  await copyTo(world, "monday");
  world.cluster.edit("default", "monday", { onMissing: "Recreate" });
  world.cloud.remove(databaseOf(world, "monday").id);
  await world.run(HOUR);
  assertEquals([world.condition("monday", "Ready"), jobs.started], ["False/ExternalMissing", 1]);
});

test("an unfinished copy from a backup is not finished with newer data", async ({ world, jobs }) => {
  jobs.fate = () => ["fails", 1_000];
  await assertRejects(() => copyTo(world, "monday"));
  const [saved, started] = [world.get("monday")!, jobs.started];
  world.cluster.vanish("default", "monday");
  applyFromBackup(world, saved);
  await world.run(10 * MINUTE);
  assertEquals([world.condition("monday", "Ready"), jobs.started], ["False/ExternalMissing", started]);
});

test("a copy does not take the place of a deleted database that had its name", async ({ world }) => {
  const id = await provision(world, "shop");
  await world.delete("shop");
  assertNotEquals((await copyTo(world, "shop")).status!.providerId, id);
  await world.delete("shop");
  world.cluster.create("default", "shop");
  await world.reaches("shop", "Ready", "False/DatabaseExists");
});

test("a copy that waited has the time of its data, which the commands show", async ({ world, jobs }) => {
  jobs.pendingMs = 5 * MINUTE;
  world.cluster.create("default", "late", { ...FROM_SOURCE, paused: true });
  await world.run(2 * HOUR);
  world.cluster.edit("default", "late", { paused: false });
  await world.waitFor(() => [...jobs.existing.values()][0]?.phase === "Running", HOUR, 1_000);
  const readAt = world.clock.now();
  await world.available("late");
  const time = world.get("late")!.status!.copiedFrom!.time!;
  assert(Math.abs(Date.parse(time) - readAt) <= 1_000, time);
  assertMatch(
    await runPlugin(world, status, "source --verbose"),
    new RegExp(`late +Copy +${time.slice(0, 19)}Z`),
  );
  assertStringIncludes(await runPlugin(world, status, "late"), time);
  assertStringIncludes(await runPlugin(world, restore, "source --from=late --yes"), time);
});

for (const name of ["staging", "renamed"]) {
  test(`a hand-written copy that is applied again as ${name} waits for an answer`, async ({ world, jobs }) => {
    const spec = { ...FROM_SOURCE, recoveryWindow: "1m", connectionSecretRef: { name: "login" } };
    const id = await provision(world, "staging", spec);
    await world.delete("staging");
    world.cluster.create("default", name, spec);
    await world.run(HOUR);
    assertEquals(world.condition(name, "Ready"), "False/DatabaseExists");
    assertStringIncludes(world.message(name), id);
    world.cluster.edit("default", name, { providerId: id });
    await world.available(name);
    assertEquals(jobs.started, 1);
  });
}

test("a hand-written copy that skips its earlier database gets new data", async ({ world }) => {
  const id = await provision(world, "staging", FROM_SOURCE);
  await world.delete("staging");
  assertNotEquals(await provisionSkipping(world, id, FROM_SOURCE, "staging"), id);
});

test("a copy can take over the Secret name of a deleted database", async ({ world }) => {
  const spec = { connectionSecretRef: { name: "login" } };
  const id = await provision(world, "old", spec);
  await world.delete("old");
  assertNotEquals(await provision(world, "new", { ...spec, ...FROM_SOURCE }), id);
});

test("a refusal ends the command at once, and the copy can be retried", async ({ world, transfers }) => {
  const refusal = new ProviderError("rejected", "Row-level security hides rows");
  transfers.errors.set("open", refusal);
  const start = world.clock.now();
  await assertRejects(() => copyTo(world, "c"), Error, refusal.message);
  assert(world.clock.now() - start < 2 * MINUTE);
  await world.run(HOUR);
  assertEquals(accepted(world.get("c")!.status).attempt, 1);
  transfers.errors.clear();
  world.cluster.annotate("default", "c", { [ANNOTATION.reconcile]: "now" });
  await world.available("c");
});

test("--class puts the copy in another class", async ({ world, classes }) => {
  classes.apply("offsite", GOLD);
  assertEquals((await copyTo(world, "far", "--class=offsite")).status!.className, "offsite");
});
