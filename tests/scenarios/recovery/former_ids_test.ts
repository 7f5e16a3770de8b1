/**
 * A database is recognized by each ID that it has had, but is not mistaken for an import that reuses one of them.
 *
 * @module
 */
import { assert, assertEquals, assertNotEquals, assertRejects } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { idOnServer, serverOf } from "../../../src/api/provider_id.ts";
import { restorePointsOf } from "../../../src/api/restore_points.ts";
import { nestCopies } from "../../../src/dashboard/model/query.ts";
import { fleetRows } from "../../../src/dashboard/server/operator/rows.ts";
import { move } from "../../../src/plugin/commands/move.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { provision } from "../../support/fleet.ts";
import { type Origin, ORIGINS, originTests, prepareImport } from "../../support/origins.ts";
import { runPlugin } from "../../support/plugin.ts";
import { provisionSkipping, removeSkip, skipping } from "../../support/skips.ts";
import { SWEEP } from "../backups/backup_rig.ts";
import { type LossRig, withLossRig } from "./loss_rig.ts";

/** Defines tests in which `orders` has no backups, and has moved from `a` to `b`, where it has the ID `middle`. */
function movedTest(
  name: string,
  body: (rig: LossRig, middle: string) => Promise<void>,
  origins: readonly Origin[] = ORIGINS,
): void {
  originTests(name, origins, (origin) =>
    withLossRig(async (rig) => {
      const spec = origin === "imported" ? prepareImport(rig.world.cloud, rig.classes) : {};
      rig.create("orders", { ...spec, backupPolicy: "None", onMissing: "Report" });
      await rig.world.available("orders");
      await body(rig, await moveTo(rig, "b"));
    }));
}

/** Moves `orders` to the next server, which must be this one, and returns its new ID. */
async function moveTo({ world, status }: LossRig, identity: string): Promise<string> {
  await runPlugin(world, move, "orders --yes");
  await world.available("orders");
  const id = status().providerId!;
  assertEquals(serverOf(id), identity);
  return id;
}

function copyOf({ world }: LossRig, source: string, name: string): Promise<string> {
  return provision(world, name, { restoreFrom: { database: { name: source } }, backupPolicy: "None" });
}

function copiesOf({ world }: LossRig, name: string): string[] {
  const points = restorePointsOf(world.get(name)!, world.cluster.all());
  return points.filter(({ kind }) => kind === "Copy").map((point) => point.name);
}

/** Returns the names in the dashboard's list. A nested copy is indented. */
function dashboardList({ world, process }: LossRig): string[] {
  const rows = nestCopies(fleetRows(process.operator, world.clock));
  return rows.map(({ name, nested }) => nested ? `  ${name}` : name);
}

async function backUp({ edit, runTransfer }: LossRig): Promise<void> {
  edit({ backupPolicy: "Scheduled" });
  assertEquals(await runTransfer({ kind: "Backup" }), "Complete");
}

/** Drops a database and its record. */
function drop({ world, transfers }: LossRig, id: string): void {
  world.cloud.remove(id);
  transfers.storage.forget(id);
}

/** Drops what a move has left at `id`, and returns the spec that imports another database with that ID. */
function reuse(rig: LossRig, id: string) {
  const { world, classes } = rig;
  world.waive("one-writer", "The oracle takes two databases with one name for the same");
  drop(rig, id);
  return { ...prepareImport(world.cloud, classes, id), backupPolicy: "None" } as const;
}

movedTest("the recovery point stays after a restart while its server is down", async (rig, middle) => {
  await moveTo(rig, "c");
  await rig.lose();
  const offered = rig.advised();
  const newest = rig.status().restorePoints!.find(({ providerId }) => providerId === middle)!;
  assertEquals(offered, { kind: "Recovery", point: newest.name });
  rig.server(middle).stop();
  rig.process.restart();
  await rig.world.run(2 * SWEEP);
  assertEquals(rig.advised(), offered);
});

movedTest("a copy from between two moves is not overwritten by mistake after a rename", async (rig) => {
  const { world } = rig;
  await copyOf(rig, "orders", "nightly");
  const providerId = await moveTo(rig, "c");
  await world.delete("orders");
  await provision(world, "shop", { providerId });
  assertEquals(copiesOf(rig, "shop"), ["nightly"]);
  const commits = rig.transfers.oracle.commits.length;
  await assertRejects(() => runPlugin(world, restore, "nightly --from=shop --yes"), Error, "is a copy of");
  assertEquals(rig.transfers.oracle.commits.length, commits);
});

movedTest("the dashboard nests a copy after a move, a recovery and a rename", async (rig, middle) => {
  await copyOf(rig, "orders", "nightly");
  const id = await moveTo(rig, "c");
  assertEquals(dashboardList(rig), ["orders", "  nightly"]);
  await backUp(rig);
  drop(rig, id);
  await rig.world.run(2 * SWEEP);
  const providerId = await rig.recover();
  assertNotEquals(providerId, middle);
  await rig.world.delete("orders");
  await provision(rig.world, "shop", { providerId });
  assertEquals(dashboardList(rig), ["shop", "  nightly"]);
});

movedTest("a copy is tried again after its source has moved once more", async (rig) => {
  const { world, jobs } = rig;
  const isMoving = () => rig.status().transfer?.phase !== "Complete";
  jobs.fate = () => [isMoving() ? "succeeds" : "killed", 2_000];
  rig.create("nightly", { restoreFrom: { database: { name: "orders" } } });
  await world.waitFor(() => rig.status("nightly").transfer?.phase === "Filling");
  world.cluster.edit("default", "nightly", { paused: true });
  await world.run(SWEEP);
  await moveTo(rig, "c");
  assertEquals(rig.status("nightly").copiedFrom, undefined);
  jobs.fate = () => ["succeeds", 2_000];
  world.cluster.edit("default", "nightly", { paused: false });
  await world.available("nightly");
});

movedTest(
  "the ID from between two moves skips a database, even once the annotation is gone",
  async (rig, middle) => {
    const { world } = rig;
    const last = await moveTo(rig, "c");
    await world.delete("orders");
    const id = await provisionSkipping(world, middle);
    assertNotEquals(id, last);
    removeSkip(world);
    await world.delete("orders");
    assertEquals(await provision(world), id);
  },
);

movedTest(
  "an annotation with a former ID of the resource's own database is reported",
  async (rig, middle) => {
    await moveTo(rig, "c");
    rig.world.store.annotate(rig.world.get("orders")!.metadata, skipping(middle).annotations);
    await rig.world.reaches("orders", "Synced", "False/InvalidSpec");
  },
);

movedTest("the ID of a dropped database skips what its move has left behind", async (rig, id) => {
  const { world } = rig;
  world.cloud.remove(id);
  await world.run(2 * SWEEP);
  await world.delete("orders");
  await provisionSkipping(world, id);
  assert(world.cloud.get(idOnServer(id, "a")));
});

/** Backs up `orders` on `b` and on `c`, and loses the cluster and every database. The manifest then has `providerId`. */
async function keepOnlyBackups(rig: LossRig, providerId: string | undefined): Promise<void> {
  rig.edit({ providerId });
  await rig.world.available("orders");
  await backUp(rig);
  const id = await moveTo(rig, "c");
  await backUp(rig);
  rig.server("b").lose();
  drop(rig, id);
  rig.loseServerAndCluster();
  await rig.world.run(SWEEP);
}

movedTest("the ID in an older backup skips a lost database", async (rig, middle) => {
  await keepOnlyBackups(rig, undefined);
  await rig.assertAwaitsRecovery();
  rig.world.store.annotate(rig.world.get("orders")!.metadata, skipping(middle).annotations);
  await rig.world.available("orders");
});

movedTest(
  "in a new cluster, a manifest with the ID from between two moves waits until it has the first ID",
  async (rig, middle) => {
    await keepOnlyBackups(rig, middle);
    assertEquals([rig.status().providerId, rig.writableServers().includes("c")], [undefined, false]);
    rig.edit({ providerId: rig.classes.get("gold")!.status!.backups!.unrecovered![0]!.id });
    await rig.assertAwaitsRecovery();
    await rig.recover();
  },
  ["imported"], // A created database does not move while its ID is in the spec.
);

/** Leaves two deleted imports of `orders`. One is at `middle`. Returns the ID of the other, which was there before. */
async function leaveTwoImports(rig: LossRig, middle: string): Promise<string> {
  const { world } = rig;
  const moved = await moveTo(rig, "c");
  await provision(world, "other", reuse(rig, middle));
  await world.delete("other");
  await world.delete("orders");
  const { tags } = world.cloud.get(middle)!;
  world.cloud.edit(middle, { tags: { ...tags, [TAG.crName]: "orders" } });
  await world.run(SWEEP);
  return moved;
}

movedTest("a reused ID skips only the import that has it now", async (rig, middle) => {
  const moved = await leaveTwoImports(rig, middle);
  assertEquals(await provisionSkipping(rig.world, middle), moved);
}, ["imported"]);

movedTest("a reused ID does not skip one import after the other is dropped", async (rig, middle) => {
  const moved = await leaveTwoImports(rig, middle);
  await provisionSkipping(rig.world, middle);
  drop(rig, middle);
  await rig.world.run(2 * SWEEP);
  await rig.world.delete("orders");
  assertEquals(await provisionSkipping(rig.world, middle), moved);
}, ["imported"]);

movedTest("a reused ID does not give a database another's copies", async (rig, middle) => {
  await copyOf(rig, "orders", "of-orders");
  await moveTo(rig, "c");
  await provision(rig.world, "other", reuse(rig, middle));
  await copyOf(rig, "other", "of-other");
  assertEquals([copiesOf(rig, "orders"), copiesOf(rig, "other")], [["of-orders"], ["of-other"]]);
  assertEquals(dashboardList(rig), ["orders", "  of-orders", "other", "  of-other"]);
  await rig.world.delete("other");
  assertEquals(copiesOf(rig, "orders"), ["of-orders"]);
}, ["imported"]);
