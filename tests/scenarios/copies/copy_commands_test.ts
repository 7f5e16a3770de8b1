/**
 * `kubectl edb copy` makes a copy once, which keeps its moment. `--keep` can be undone.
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
import { copy } from "../../../src/plugin/copy.ts";
import { restore } from "../../../src/plugin/restore.ts";
import { status } from "../../../src/plugin/status.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { GOLD } from "../../support/accounts.ts";
import { applyFromBackup, databaseOf, HOUR, MINUTE, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { runPlugin } from "../../support/plugin.ts";
import { requestTransfer, restoreOf } from "../../support/transfers/requests.ts";
import { inWorld, type World } from "../../support/world.ts";
import { accepted, FROM_SOURCE, setUp } from "./copy_rig.ts";

function test(name: string, body: (setup: Awaited<ReturnType<typeof setUp>>) => Promise<void>): void {
  Deno.test(name, () => inWorld({ recovery: true }, async (world) => await body(await setUp(world))));
}

/** Copies `source`, and returns the new resource. */
async function copyTo(world: World, name: string, ...flags: string[]) {
  await runPlugin(world, copy, ["source", name, ...flags].join(" "));
  return world.get(name)!;
}

const names = (world: World) =>
  world.cluster.all().flatMap(({ metadata }) => metadata.deletionTimestamp ? [] : metadata.name).sort();
const hoursLeft = (world: World, id = "") =>
  Math.round((world.cloud.get(id)!.purgeAt! - world.clock.now()) / HOUR);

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
  assertMatch(await runPlugin(world, status, "source"), new RegExp(`late +Copy +${time.slice(0, 19)}Z`));
  assertStringIncludes(await runPlugin(world, status, "late"), time);
  assertStringIncludes(await runPlugin(world, restore, "source --from=late --yes"), time);
});

for (const ifExists of [undefined, "Create"] as const) {
  for (const name of ["staging", "renamed"]) {
    test(`a hand-written copy with ifExists ${ifExists} that is applied again as ${name} waits for an answer`, async ({ world, jobs }) => {
      const spec = { ...FROM_SOURCE, ifExists, recoveryWindow: "1m", connectionSecretRef: { name: "login" } };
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
}

test("Create answers a hand-written copy that had none with new data", async ({ world }) => {
  const id = await provision(world, "staging", FROM_SOURCE);
  await world.delete("staging");
  assertNotEquals(await provision(world, "staging", { ...FROM_SOURCE, ifExists: "Create" }), id);
});

test("a copy can take over the Secret name of a deleted database", async ({ world }) => {
  const spec = { connectionSecretRef: { name: "login" } };
  const id = await provision(world, "old", spec);
  await world.delete("old");
  assertNotEquals(await provision(world, "new", { ...spec, ...FROM_SOURCE }), id);
});

for (
  const [recoveryWindow, pruned, deleted] of [[{}, 24, 168], [{ min: "2d" }, 48, 168], [
    { max: "2h" },
    2,
    2,
  ]] as const
) {
  test(`--keep leaves a pruned copy ${pruned} hours to come back, and a deleted one ${deleted}`, async ({ world, classes }) => {
    classes.apply("gold", { ...GOLD, allowed: { recoveryWindow } }, { isDefault: true });
    const { providerId } = (await copyTo(world, "a", "--keep=7")).status!;
    const output = await runPlugin(world, copy, "source b --keep=1");
    await world.gone("a");
    assertEquals(hoursLeft(world, providerId), pruned);

    const { id } = databaseOf(world, "b");
    await world.delete("b");
    assertEquals(hoursLeft(world, id), deleted);

    applyFromBackup(world, JSON.parse(/'(\{.*\})'/.exec(output)![1]!));
    await world.available("a");
    await copyTo(world, "c", "--keep=1");
    assertEquals([names(world), databaseOf(world, "a").id], [["a", "c", "source"], providerId]);
  });
}

test("--keep prunes only its own older copies that nothing protects or uses", async ({ world, transfers, jobs }) => {
  await copyTo(world, "by-hand");
  await provision(world, "other");
  await runPlugin(world, copy, "other of-other --keep=9");
  for (const name of ["old", "protected", "restored", "copied", "ready", "lost"]) {
    await copyTo(world, name, "--keep=9");
  }
  world.cluster.edit("default", "protected", { deletionProtection: true });
  jobs.fate = () => ["succeeds", HOUR];
  requestTransfer(transfers, "other", restoreOf(transfers, "restored"));
  await world.run(MINUTE);
  jobs.fate = () => ["succeeds", 1_000];
  world.cluster.create("default", "unfinished", {
    paused: true,
    restoreFrom: { database: { name: "copied" } },
  });
  world.cloud.remove(databaseOf(world, "lost").id);
  await world.reaches("lost", "Ready", "False/ExternalMissing", 2 * POLL_INTERVAL);
  const before = names(world);
  await copyTo(world, "new", "--keep=2");
  assertEquals(names(world), [...before, "new"].filter((name) => name !== "old").sort());
});

test("--keep goes by the age of the data after a backup was restored", async ({ world }) => {
  const saved = await copyTo(world, "older", "--keep=9");
  await copyTo(world, "newer", "--keep=9");
  await world.delete("older");
  applyFromBackup(world, saved);
  await world.available("older");
  await copyTo(world, "newest", "--keep=2");
  assertEquals(names(world), ["newer", "newest", "source"]);
});

test("--keep does not count a copy that is being deleted, and never prunes the one that it made", async ({ world }) => {
  for (const name of ["a", "b"]) await copyTo(world, name, "--keep=9");
  world.cluster.edit("default", "b", { paused: true });
  world.cluster.delete("default", "b");
  await copyTo(world, "c", "--keep=2");
  assertEquals(names(world), ["a", "c", "source"]);
  world.editStatus("a", {
    copiedFrom: { time: new Date(world.clock.now() + HOUR).toISOString() },
  });
  await copyTo(world, "d", "--keep=1");
  assertEquals(names(world), ["a", "d", "source"]);
});

test("a refusal ends the command at once, only the last failed copy stays, and it can be retried", async ({ world, transfers }) => {
  world.waive("purge-early", "The cloud does not know that this database never held a tenant's data");
  await copyTo(world, "good", "--keep=1");
  const refusal = new ProviderError("rejected", "Row-level security hides rows");
  transfers.errors.set("open", refusal);
  await assertRejects(() => copyTo(world, "by-hand"));
  for (const name of ["a", "b", "c"]) {
    const start = world.clock.now();
    await assertRejects(() => copyTo(world, name, "--keep=1"), Error, refusal.message);
    assert(world.clock.now() - start < 2 * MINUTE);
  }
  await world.run(HOUR);
  assertEquals(names(world), ["by-hand", "c", "good", "source"]);
  assertEquals([accepted(world.get("c")!.status).attempt, world.cloud.databases().length], [1, 4]);
  transfers.errors.clear();
  world.cluster.annotate("default", "c", { [ANNOTATION.reconcile]: "now" });
  await world.available("c");
});

test("--class puts the copy in another class", async ({ world, classes }) => {
  classes.apply("offsite", GOLD);
  assertEquals((await copyTo(world, "far", "--class=offsite")).status!.className, "offsite");
});

test("--keep prunes nothing if the new copy fails, or on a cloud instance", async ({ world, jobs, fields }) => {
  await copyTo(world, "a", "--keep=1");
  jobs.fate = () => ["fails", 1_000];
  await assertRejects(() => copyTo(world, "b", "--keep=1"));
  fields.set(databaseOf(world, "source").id, { identifier: "instance" });
  await world.run(2 * POLL_INTERVAL);
  await assertRejects(() => copyTo(world, "c", "--keep=1"));
  assertEquals(names(world), ["a", "b", "source"]);
});
