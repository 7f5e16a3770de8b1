/**
 * The operator was rolled back, and finds documents that a later version wrote.
 *
 * @module
 */
import {
  assertEquals,
  assertNotEquals,
  assertNotMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { DISMISSAL, END_MARKER } from "../../../src/backups/layout.ts";
import { FORMAT } from "../../../src/backups/manifest.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { runPlugin } from "../../support/plugin.ts";
import { backupsIn } from "../../support/points.ts";
import { exitsWith, follow, lossTest } from "../recovery/loss_rig.ts";
import { type BackupRig, DAY, LIST, SWEEP } from "./backup_rig.ts";

/** Returns the bucket key of each kind of document that has a format version. */
const KEYS: Record<string, (rig: BackupRig, backup: string) => string> = {
  "manifest": ({ fileOf }, backup) => fileOf(backup, "manifest"),
  "description": ({ fileOf }, backup) => fileOf(backup, "description"),
  "trial's result": ({ fileOf }, backup) => fileOf(backup, "trial"),
  "end marker": ({ fileOf }, backup) => fileOf(backup, "dump").split(backup)[0] + END_MARKER,
  "dismissal": ({ fileOf }, backup) => fileOf(backup, "dump").split(backup)[0] + DISMISSAL,
};

/** Writes a document that keeps today's fields, so that only its format can stop the operator. */
function upgrade({ bucket, fileOf, world }: BackupRig, backup: string, key: string): void {
  const stored = bucket.objects.get(key) ?? bucket.objects.get(fileOf(backup, "manifest"))!;
  const value = { ...stored.value as object, format: FORMAT + 1 };
  bucket.tamper(key, { ...stored, path: key, value, writtenAt: world.clock.now() });
}

function objectsOf({ bucket }: BackupRig, backup: string, key: string) {
  return [...bucket.objects].filter(([each]) => each.includes(backup) || each === key);
}

for (const [document, keyOf] of Object.entries(KEYS)) {
  lossTest(`a newer ${document} is reported, and neither expired nor overwritten`, async (rig, backup) => {
    const key = keyOf(rig, backup);
    upgrade(rig, backup, key);
    const before = objectsOf(rig, backup, key);
    await rig.world.run(LIST);
    for (const days of [1, 15, 13]) await rig.passTime(days * DAY);
    assertEquals([objectsOf(rig, backup, key), rig.backupsReady()], [before, "False/UnreadableBackups"]);
    assertStringIncludes(JSON.stringify(rig.classes.get("gold")!.status), "Upgrade the operator");
    assertEquals(rig.world.condition("orders", "BackedUp"), "True/BackedUp");

    rig.edit({ recoveryWindow: "0s" });
    rig.world.cluster.delete("default", "orders");
    await rig.world.run(SWEEP);
    await rig.passTime(15 * DAY);
    assertEquals(objectsOf(rig, backup, key), before);
  });

  lossTest(
    `recover waits for an upgrade if the newest backup has a newer ${document}`,
    async (rig, backup) => {
      const key = keyOf(rig, backup);
      const original = rig.bucket.objects.get(key);
      upgrade(rig, backup, key);
      rig.loseServerAndCluster();
      assertStringIncludes(await exitsWith(1, rig), "upgrade the operator");
      assertEquals(rig.status().providerId, undefined);
      await rig.world.run(SWEEP);
      assertEquals(rig.backupsReady(), "False/UnreadableBackups");

      if (original === undefined) rig.bucket.objects.delete(key);
      else rig.bucket.tamper(key, original);
      await rig.world.run(LIST);
      await exitsWith(0, rig);
      assertEquals(rig.status().transferHistory?.[0]?.source.backup, backup);
    },
  );
}

lossTest(
  "a lost server's database waits for an upgrade, although it has an older backup",
  async (rig, older) => {
    await rig.passTime(DAY);
    const backup = backupsIn(rig.status())!.at(-1)!.id;
    assertNotEquals(backup, older);
    const lost = await rig.lose();
    upgrade(rig, backup, rig.fileOf(backup, "manifest"));
    await rig.world.run(LIST);
    assertStringIncludes(await exitsWith(1, rig), "upgrade the operator");
    assertEquals([rig.status().providerId, rig.writableServers()], [lost, ["a"]]);
  },
);

lossTest("backup/latest is refused if the newest backup has a newer format", async (rig, older) => {
  await rig.runTransfer({ kind: "Backup" });
  const newest = rig.backupsInBucket().at(-1)!;
  upgrade(rig, newest, rig.fileOf(newest, "manifest"));
  await rig.world.run(LIST);
  const restoring = () => runPlugin(rig.world, restore, "orders --from=backup/latest --yes");
  const { message } = await assertRejects(restoring, Error, newest);
  assertEquals(await follow(rig, message), older);
});

lossTest("a retained database whose record has a newer format is not taken for lost", async (rig) => {
  const id = rig.status().providerId!;
  rig.edit({ deletionPolicy: "Retain" });
  await rig.world.delete("orders");
  rig.transfers.servers.newerRecords.add(id);
  await rig.world.run(SWEEP);
  for (const text of [await exitsWith(1, rig), JSON.stringify(rig.classes.get("gold")!.status!.conditions)]) {
    assertStringIncludes(text, "upgrade the operator");
    assertNotMatch(text, /\brm\b/);
  }
  rig.transfers.servers.newerRecords.clear();
  await exitsWith(0, rig);
});

lossTest("a live database whose record has a newer format keeps asking for the upgrade", async (rig) => {
  rig.transfers.servers.newerRecords.add(rig.status().providerId!);
  await rig.world.run(4 * SWEEP);
  for (const type of ["Ready", "Synced"] as const) {
    assertStringIncludes(rig.world.message("orders", type), "upgrade the operator");
  }
});
