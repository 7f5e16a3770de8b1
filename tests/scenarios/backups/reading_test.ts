/**
 * What the operator lists and reads of a large or failing bucket, and what has to wait for that.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { FILES } from "../../../src/backups/layout.ts";
import { OWN_NAMESPACE } from "../../support/accounts.ts";
import { assertQuiet, MINUTE } from "../../support/fleet.ts";
import { lossTest } from "../recovery/loss_rig.ts";
import { type BackupRig, backupTest, DAY, LIST, SWEEP } from "./backup_rig.ts";

const manifestReads = ({ bucket }: BackupRig) =>
  bucket.requests.filter((each) => each.startsWith("read") && each.endsWith(FILES.manifest));

/** Copies the objects of `orders` to the names `db-0` and so on, and returns those. */
function multiply({ bucket }: BackupRig, count: number): string[] {
  const originals = [...bucket.objects];
  return Array.from({ length: count }, (_, n) => {
    for (const [key, object] of originals) {
      const path = key.replace(/orders\/\w+/, `db-${n}/${`${n}`.padStart(20, "0")}`).replace(
        /Z-\w+/,
        "Z-000000",
      );
      bucket.tamper(path, { ...object, path });
    }
    return `db-${n}`;
  });
}

lossTest("a recovery does not wait for the manifests of other databases", async (rig) => {
  const { world, classes } = rig;
  await rig.runTransfer({ kind: "Backup" });
  multiply(rig, 100);
  rig.bucket.requests.length = 0;
  rig.loseServerAndCluster();
  await world.waitFor(() => rig.status().recoveryPoint !== undefined);
  await rig.begin();
  assert(manifestReads(rig).length < 40, `${manifestReads(rig).length}`);
  await world.run(SWEEP);
  const { complete, unrecoveredCount, unrecovered } = classes.get("gold")!.status!.backups!;
  assertEquals([complete, unrecoveredCount, unrecovered.length], [true, 100, 50]);
  assertEquals(manifestReads(rig).filter((each) => each.includes("/db-")).length, 100);
});

lossTest("a create does not wait behind the resources of a rebuilt cluster", async (rig) => {
  const names = multiply(rig, 30);
  rig.bucket.latencyMs = 1_000;
  rig.loseServerAndCluster();
  for (const name of [...names, "new"]) rig.create(name);
  await rig.world.available("new");
  assert(names.filter((name) => rig.backupsInStatus(name).length === 0).length > 15);
  await rig.world.reaches(names, "Ready", "False/AwaitingRecovery", SWEEP, 1_000);
});

lossTest(
  "one failed read after a restart is repeated alone, and changes no condition",
  async (rig, backup) => {
    const { world, bucket, classes, jobs } = rig;
    await rig.runTransfer({ kind: "Backup" });
    await rig.createWithBackup("sales");
    await world.run(SWEEP);
    const before = [classes.writes.length, jobs.started];
    let failures = 0;
    bucket.fails = (request) => request === `read ${rig.fileOf(backup, "manifest")}` && failures++ === 0;
    bucket.requests.length = 0;
    bucket.latencyMs = 2_000;
    rig.process.restart();
    await assertQuiet(world, SWEEP);
    assertEquals([manifestReads(rig).length, classes.writes.length, jobs.started], [4, ...before]);
  },
);

lossTest("a series that cannot be read loses no backup, and holds up no other", async (rig, backup) => {
  await rig.createWithBackup("sales");
  for (let n = 0; n < 2; n++) await rig.runTransfer({ kind: "Backup" });
  const before = rig.backupsInStatus();
  rig.bucket.fails = (request) => request === `read ${rig.fileOf(backup, "manifest")}`;
  rig.process.restart();
  await rig.passTime(15 * DAY);
  assertEquals(before.filter((id) => rig.backupsInBucket().includes(id)), before);
  assertEquals(["orders", "sales"].map((name) => rig.world.condition(name, "BackedUp")), [
    "False/BucketUnavailable",
    "True/BackedUp",
  ]);
});

lossTest("a restart does not hide unreadable backups", async (rig, backup) => {
  rig.bucket.tamper(rig.fileOf(backup, "manifest"));
  await rig.world.run(LIST);
  const writes = rig.classes.writes.length;
  rig.bucket.latencyMs = 5_000;
  rig.process.restart();
  await rig.world.run(SWEEP);
  assertEquals([rig.backupsReady(), rig.classes.writes.length], ["False/UnreadableBackups", writes]);
});

backupTest("a backup does not expire in favor of one that has vanished since the last list", {
  verifyInterval: "0s",
}, async (rig) => {
  rig.create();
  await rig.world.run(SWEEP);
  await rig.passTime(DAY);
  const [older, newer] = rig.backupsInBucket();
  rig.edit({ paused: true });
  rig.bucket.objects.delete(rig.fileOf(newer!, "manifest"));
  await rig.passTime(15 * DAY);
  assertEquals(rig.backupsInBucket(), [older]);
});

lossTest("a class whose Secret lacks a key is not Ready, and its databases keep working", async (rig) => {
  const { world, classes } = rig;
  classes.writeSecret(OWN_NAMESPACE, "bucket", {});
  await world.run(MINUTE);
  rig.create("sales");
  rig.edit({ sizeGb: 30 });
  await world.run(SWEEP);
  await world.available("orders");
  assertEquals(world.database(rig.status().providerId)?.sizeGb, 30);
  assertEquals([classes.condition("gold", "Ready"), rig.status("sales").providerId], [
    "False/BucketUnavailable",
    undefined,
  ]);
  rig.setKeys("first");
  await world.available("sales");
  rig.bucket.fault = "down";
  await world.run(SWEEP);
  assertEquals([classes.condition("gold", "Ready"), rig.backupsReady()], [
    "True/Available",
    "False/BucketUnavailable",
  ]);
});

lossTest("a folder that is too full to be listed stops only new backups", async (rig, backup) => {
  const { world, bucket } = rig;
  bucket.maxListed = 20;
  for (let n = 0; n < 30; n++) bucket.tamper(`cluster-1/${n}`);
  rig.process.restart();
  await world.reaches("orders", "BackedUp", "False/BucketUnavailable");
  rig.create("sales");
  await world.available("sales");
  assertEquals([
    await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }),
    await rig.runTransfer({ kind: "Backup" }),
  ], [
    "Complete",
    "Refused",
  ]);
  await world.run(SWEEP);
  assertEquals([rig.backupsInBucket(), rig.classes.condition("gold", "Ready")], [[backup], "True/Available"]);
  rig.loseServerAndCluster();
  await rig.assertAwaitsRecovery();
  await rig.recover();
});

backupTest(
  "the warning about a full folder counts the requested backups that exist",
  // The folder has room for 45,000 backups, and 44,999 are scheduled.
  { interval: "1h", keep: "44998h", verifyInterval: "0s" },
  async (rig) => {
    rig.create();
    await rig.world.run(SWEEP);
    for (const warns of [false, true]) {
      await rig.runTransfer({ kind: "Backup" });
      await rig.world.run(SWEEP);
      assertEquals(rig.classes.condition("gold", "Configured") === "False/Warning", warns);
    }
  },
);

backupTest(
  "a class warns once its databases would fill the folder",
  { interval: "20m", keep: "365d" },
  async (rig) => {
    const warns = () => rig.classes.condition("gold", "Configured") === "False/Warning";
    await rig.createWithBackup();
    assertEquals(warns(), false);
    rig.create("sales");
    await rig.world.waitFor(warns, 10_000);
    for (const fix of [{ interval: "1h" }, { monthlyAfter: "14d" }]) {
      rig.configure({});
      await rig.world.waitFor(warns, 10_000);
      rig.configure(fix);
      await rig.world.waitFor(() => !warns(), 10_000);
    }
  },
);

backupTest("BackupsReady is never True for a slow bucket whose writes fail", {}, async (rig) => {
  rig.bucket.fault = "losesResponses";
  rig.bucket.latencyMs = 5_000;
  const seen = new Set<string | undefined>();
  for (let second = 0; second < 20; second++) {
    // Each edit has the status written.
    rig.configure({ keep: `${20 + second}d` });
    await rig.world.run(1_000);
    seen.add(rig.backupsReady());
  }
  assertEquals([...seen], ["Unknown/Pending", "False/BucketUnavailable"]);
});
