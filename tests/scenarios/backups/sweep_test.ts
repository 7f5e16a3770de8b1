/**
 * What a sweep of the bucket removes, and whose objects it leaves alone.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { END_MARKER, FILES } from "../../../src/backups/layout.ts";
import type { Manifest } from "../../../src/backups/manifest.ts";
import { MINUTE } from "../../support/fleet.ts";
import { type BackupRig, backupTest, DAY, LIST, SWEEP } from "./backup_rig.ts";

/** Writes a valid end marker for a backup's database, with these changes to its tags. */
function markEnded({ bucket, fileOf }: BackupRig, backup: string, change = {}): void {
  const manifest = bucket.objects.get(fileOf(backup, "manifest"))!;
  const { database, dataTime } = manifest.value as Manifest;
  const path = manifest.path.split(backup)[0] + END_MARKER;
  bucket.tamper(path, {
    ...manifest,
    path,
    value: { time: dataTime, tags: { ...database.tags, ...change } },
  });
}

function isNamedAsUnclaimed({ classes }: BackupRig): boolean {
  return JSON.stringify(classes.get("gold")!.status!.conditions).includes("/default/orders/");
}

for (const [owner, tag] of Object.entries({ class: TAG.className, cluster: TAG.cluster })) {
  backupTest(
    `another ${owner}'s end marker does not let a lost database's backups expire`,
    {},
    async (rig) => {
      const backup = await rig.createWithBackup();
      rig.transfers.servers.of("a")!.lose();
      markEnded(rig, backup, { [tag]: "another" });
      await rig.world.run(LIST);
      await rig.passTime(15 * DAY);
      assertEquals(rig.backupsInBucket(), [backup]);
    },
  );
}

backupTest(
  "the class offers to remove neither a purged database's backups nor another class's",
  {},
  async (rig) => {
    const { world, bucket } = rig;
    const backup = await rig.createWithBackup("orders", { recoveryWindow: "0s" });
    await world.delete("orders");
    await world.run(SWEEP);
    assertEquals(isNamedAsUnclaimed(rig), false);
    const key = rig.fileOf(backup, "manifest");
    const value = structuredClone(bucket.objects.get(key)!.value) as Manifest;
    value.database.tags[TAG.className] = "another";
    bucket.tamper(key, { value });
    bucket.objects.delete(`${bucket.having(END_MARKER)[0]}/${END_MARKER}`);
    await world.run(LIST);
    assertEquals(isNamedAsUnclaimed(rig), false);
  },
);

backupTest(
  "a clock that is ahead holds back neither a live database's end marker nor the probe",
  {},
  async (rig) => {
    const backup = await rig.createWithBackup();
    for (let n = 0; n < 2; n++) await rig.runTransfer({ kind: "Backup" });
    rig.edit({ paused: true });
    const before = [...rig.bucket.objects.keys()];
    markEnded(rig, backup);
    rig.bucket.clockLeadMs = 20 * DAY;
    rig.process.restart();
    await rig.passTime(20 * DAY);
    assertEquals([...rig.bucket.objects.keys()], before);
  },
);

backupTest("a locked database keeps the end marker of a purge that has begun", {}, async (rig) => {
  const backup = await rig.createWithBackup();
  await rig.world.delete("orders");
  markEnded(rig, backup);
  await rig.world.run(LIST);
  assertEquals([rig.bucket.having(END_MARKER).length, rig.backupsReady()], [1, "True/Available"]);
});

backupTest("a database whose resource is being deleted keeps its end marker", {}, async (rig) => {
  const backup = await rig.createWithBackup();
  rig.edit({ paused: true });
  rig.world.cluster.delete("default", "orders");
  markEnded(rig, backup);
  await rig.world.run(LIST);
  assertEquals(rig.world.database(rig.status().providerId)?.state, "Available");
  assertEquals(rig.bucket.having(END_MARKER).length, 1);
});

backupTest("a database that is locked although it has a resource keeps its end marker", {}, async (rig) => {
  const backup = await rig.createWithBackup();
  rig.edit({ paused: true });
  rig.world.cloud.edit(rig.status().providerId!, { state: "Locked" });
  await rig.world.run(SWEEP);
  markEnded(rig, backup);
  await rig.world.run(LIST);
  assertEquals(rig.bucket.having(END_MARKER).length, 1);
});

backupTest("a sweep leaves the unfinished backup of another class's database", {}, async (rig) => {
  const { world, bucket } = rig;
  const backup = await rig.createWithBackup("orders", { deletionPolicy: "Retain" });
  const id = rig.status().providerId!;
  await world.delete("orders");
  world.cloud.edit(id, { tags: { ...world.database(id)!.tags, [TAG.className]: "another" } });
  await world.run(SWEEP);
  bucket.objects.delete(rig.fileOf(backup, "manifest"));
  await world.run(LIST);
  assertEquals(bucket.having(FILES.dump).length, 1);
});

/** Ways to lose the live data while a server still has a database with its name. */
const LOSSES: Record<string, (rig: BackupRig) => unknown> = {
  "has failed": ({ world, status }) => world.cloud.edit(status().providerId!, { state: "Failed" }),
  "is lost after a move": async ({ runTransfer, world, transfers }) => {
    await runTransfer({ kind: "Move" });
    await world.run(MINUTE);
    transfers.servers.of("b")!.lose();
  },
};
for (const [what, lose] of Object.entries(LOSSES)) {
  backupTest(`no backup of a database that ${what} expires`, {}, async (rig) => {
    await rig.createWithBackup();
    for (let n = 0; n < 2; n++) await rig.runTransfer({ kind: "Backup" });
    await lose(rig);
    await rig.world.run(SWEEP);
    const before = rig.backupsInBucket();
    await rig.passTime(15 * DAY);
    assertEquals(rig.backupsInBucket(), before);
  });
}

backupTest("an adopted database does not keep the earlier tenant's last backup", {}, async (rig) => {
  await rig.createWithBackup("orders", { deletionPolicy: "Retain" });
  const providerId = rig.status().providerId!;
  await rig.world.delete("orders");
  rig.configure({}, { adoption: [{ namespace: "other", providerIds: [providerId] }] });
  rig.jobs.fate = () => ["fails", 0];
  rig.create("other/theirs", { providerId });
  await rig.world.available("other/theirs");
  await rig.passTime(15 * DAY);
  assertEquals(rig.backupsInBucket(), []);
});

const copyOf = (backup: string) => ({
  restoreFrom: { database: { name: "orders" }, point: `backup/${backup}` },
});

/** Resources that will not read the backup. */
const BYSTANDERS: Record<string, (rig: BackupRig, backup: string) => unknown> = {
  "a copy in another namespace": ({ create }, backup) => create("other/copy", copyOf(backup)),
  "a new resource": ({ create }) => create("new", { paused: true }),
  "a complete copy": ({ create, world }, backup) => {
    create("copy", { ...copyOf(backup), backupPolicy: "None" });
    return world.available("copy");
  },
  "a copy that never starts": ({ create, world }, backup) => {
    create("copy", { ...copyOf(backup), paused: true });
    return world.run(SWEEP);
  },
  "the check of another backup": ({ runTransfer, backupsInBucket }) =>
    runTransfer({ kind: "Restore", point: `backup/${backupsInBucket().at(-1)}` }, "orders", {
      generation: undefined,
    }),
};
for (const [who, appear] of Object.entries(BYSTANDERS)) {
  backupTest(`${who} does not delay a backup's expiry`, { verifyInterval: "1d" }, async (rig) => {
    const backup = await rig.createWithBackup();
    for (let n = 0; n < 2; n++) await rig.passTime(1.5 * DAY);
    await appear(rig, backup);
    await rig.world.run(5_000);
    rig.configure({ keep: "2d" });
    await rig.world.run(MINUTE);
    assertEquals(rig.backupsInBucket().includes(backup), false);
  });
}

backupTest(
  "a sweep that is under way spares a backup that is wanted again, and removes the rest",
  {},
  async (rig) => {
    const { bucket } = rig;
    const verified = await rig.createWithBackup();
    await rig.runTransfer({ kind: "Backup" });
    rig.edit({ backupPolicy: "None" });
    bucket.tamper(rig.fileOf(verified, "dump").replace(verified, "20200101T000000Z-000000"));
    bucket.latencyMs = 1_000;
    bucket.listeners.push(() => rig.edit({ backupPolicy: "Scheduled", paused: true }));
    await rig.passTime(15 * DAY);
    assertEquals([rig.backupsInBucket(), bucket.having(FILES.dump).length], [[verified], 1]);
  },
);
