/**
 * Which backups expire, and the end markers that let the last ones go.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { CROWDED_OBJECTS } from "../../../src/backups/bucket.ts";
import { END_MARKER, FILES } from "../../../src/backups/layout.ts";
import { HOUR, MINUTE } from "../../support/fleet.ts";
import { backupsIn } from "../../support/points.ts";
import { requestTransfer } from "../../support/transfers/requests.ts";
import { type BackupRig, backupTest, DAY, LIST, SWEEP } from "./backup_rig.ts";

backupTest(
  "backups expire after keep, except the newest and the newest verified one",
  { keep: "3d" },
  async (rig) => {
    const { passTime, backupsInBucket, jobs } = rig;
    await rig.createWithBackup();
    for (let day = 0; day < 3; day++) await passTime(DAY);
    const [verified, , third, newest] = backupsInBucket();
    assertEquals(backupsIn(rig.status())!.map(({ expiresAt }) => expiresAt !== undefined), [
      false,
      true,
      true,
      false,
    ]);
    jobs.fate = () => ["fails", 0];
    await passTime(DAY);
    assertEquals(backupsInBucket(), [verified, third, newest]);
    await passTime(365 * DAY);
    assertEquals([backupsInBucket(), rig.backupsInStatus()], [[verified, newest], [verified, newest]]);
  },
);

backupTest(
  "a backup that a wrong clock dated in the future neither stops nor expires later ones",
  {},
  async (rig) => {
    await rig.createWithBackup();
    await rig.passTime(365 * DAY);
    await rig.passTime(-365 * DAY);
    const both = rig.backupsInBucket();
    rig.jobs.fate = () => ["fails", 0];
    await rig.passTime(15 * DAY);
    assertEquals([both.length, rig.backupsInBucket()], [2, both]);
  },
);

backupTest("backups that cannot be loaded never replace the verified one", {}, async (rig) => {
  const good = await rig.createWithBackup();
  rig.jobs.fate = () => ["unloadable", 0];
  for (let n = 0; n < 3; n++) await rig.passTime(15 * DAY);
  // The first failed backup has expired. The second precedes a recent gap.
  assertEquals([
    rig.backupsInBucket()[0],
    rig.backupsInBucket().length,
    rig.world.condition("orders", "BackedUp"),
  ], [
    good,
    3,
    "False/TrialFailed",
  ]);
});

backupTest("the last backup from before an outage outlasts the repair by 13 days", {}, async (rig) => {
  const { world } = rig;
  const verified = await rig.createWithBackup();
  for (let day = 0; day < 2; day++) await rig.passTime(DAY);
  const last = rig.backupsInBucket().at(-1)!;
  rig.process.crash();
  await rig.passTime(21 * DAY);
  rig.start();
  await world.run(2 * SWEEP);
  const damaged = await rig.verified();
  assertEquals(rig.backupsInBucket(), [verified, last, damaged]);
  const [, before, after] = backupsIn(rig.status())!;
  assertEquals(Date.parse(before!.expiresAt!), Date.parse(after!.dataTime) + 13 * DAY);

  await rig.passTime(12 * DAY);
  assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${last}` }), "Complete");
  await rig.passTime(DAY);
  assertEquals(rig.backupsInBucket()[0], damaged);
});

backupTest("frequent backups do not hide the one from before a gap", { interval: "1m" }, async (rig) => {
  const before = await rig.createWithBackup();
  await rig.passTime(21 * DAY);
  await rig.world.run(55.5 * MINUTE);
  assert(rig.backupsInBucket().length > rig.backupsInStatus().length);
  assertEquals([rig.backupsInStatus()[0], rig.backupsInStatus().at(-1)], [
    before,
    rig.backupsInBucket().at(-1),
  ]);
});

backupTest(
  "a clock that is ahead of the bucket's erases no backup, and stops nothing else",
  {},
  async (rig) => {
    const { world, bucket } = rig;
    await rig.createWithBackup();
    for (let n = 0; n < 2; n++) await rig.runTransfer({ kind: "Backup" });
    const before = rig.backupsInBucket();
    bucket.clockLeadMs = 20 * DAY;
    await rig.passTime(20 * DAY);
    assertEquals([rig.backupsInBucket().slice(0, -1), rig.backupsReady()], [before, "False/ExpiryFailed"]);
    assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${before[1]}` }), "Complete");

    bucket.clockLeadMs = HOUR;
    await world.run(2 * SWEEP);
    assertEquals([rig.backupsInBucket().includes(before[1]!), rig.backupsReady()], [false, "True/Available"]);
  },
);

backupTest("a full bucket expires its backups, except the last good ones", {}, async (rig) => {
  const verified = await rig.createWithBackup();
  for (let day = 0; day < 3; day++) await rig.passTime(DAY);
  const before = rig.backupsInBucket();
  rig.bucket.fault = "full";
  await rig.passTime(DAY);
  assertEquals([rig.backupsInBucket(), rig.backupsReady()], [before, "False/BucketUnavailable"]);
  rig.configure({ keep: "3d" });
  await rig.world.run(SWEEP);
  assertEquals(rig.backupsInBucket(), before.toSpliced(1, 1));
  rig.process.restart();
  await rig.passTime(21 * DAY);
  assertEquals(rig.backupsInBucket(), [verified, before.at(-1)]);
});

backupTest("only 30 requested backups are kept", {}, async (rig) => {
  const all = [await rig.createWithBackup()];
  await rig.world.run(SWEEP);
  for (let n = 0; n < 32; n++) {
    await rig.runTransfer({ kind: "Backup" });
    all.push(rig.backupsInStatus().at(-1)!);
    await rig.world.run(10_000);
  }
  assertEquals(rig.backupsInBucket(), all.toSpliced(1, 2));
});

const READERS: Record<string, (rig: BackupRig, backup: string) => unknown> = {
  "a restore": ({ transfers }, backup) =>
    requestTransfer(transfers, "orders", { kind: "Restore", point: `backup/${backup}` }),
  "a check": ({ runTransfer }, backup) =>
    runTransfer({ kind: "Restore", point: `backup/${backup}` }, "orders", { generation: undefined }),
  "a copy": ({ create, world }, backup) => {
    world.cloud.configure({ provisionMs: MINUTE });
    create("copy", { restoreFrom: { database: { name: "orders" }, point: `backup/${backup}` } });
  },
};
for (const [reader, read] of Object.entries(READERS)) {
  backupTest(`a backup that is due stays while ${reader} needs it`, { verifyInterval: "0s" }, async (rig) => {
    const { world, backupsInBucket } = rig;
    rig.create();
    await world.run(SWEEP);
    await rig.passTime(1.5 * DAY);
    const backup = backupsInBucket()[0]!;
    rig.jobs.fate = () => ["succeeds", SWEEP];
    await read(rig, backup);
    await world.run(5_000);
    rig.configure({ keep: "1d" });
    await world.run(reader === "a check" ? MINUTE : SWEEP - 10_000);
    assertEquals(backupsInBucket()[0], backup);
    await world.run(2 * SWEEP);
    assert(!backupsInBucket().includes(backup));
  });
}

backupTest("a sweep leaves a running backup and unknown objects alone", {}, async (rig) => {
  rig.bucket.tamper("cluster-1/default/orders/notes.txt");
  rig.jobs.fate = (kind) => ["succeeds", kind === "Trial" ? 0 : SWEEP];
  await rig.createWithBackup();
  assertEquals([rig.jobs.started, rig.bucket.having("notes.txt").length], [2, 1]);
});

backupTest("a sweep that is under way notices that backups are wanted again", {}, async (rig) => {
  const { bucket } = rig;
  const verified = await rig.createWithBackup();
  await rig.runTransfer({ kind: "Backup" });
  rig.edit({ backupPolicy: "None" });
  bucket.latencyMs = 1_000;
  bucket.listeners.push(() => rig.edit({ backupPolicy: "Scheduled", paused: true }));
  await rig.passTime(15 * DAY);
  assertEquals(rig.backupsInBucket(), [verified]);
});

/** What happens to `orders`, and whether its last backup then outlasts `keep`. */
const FATES: Record<string, readonly [(rig: BackupRig) => unknown, boolean]> = {
  "wants no backups": [({ edit }) => edit({ backupPolicy: "None" }), false],
  "is paused": [({ edit }) => edit({ paused: true }), true],
  "is unreachable": [({ transfers }) => transfers.servers.of("a")!.stop(), true],
  "is retained": [(rig) => deleteWith(rig, { deletionPolicy: "Retain" }), true],
  "is locked": [(rig) => deleteWith(rig, { recoveryWindow: "30d" }), true],
  "is purged": [(rig) => deleteWith(rig, { recoveryWindow: "1m" }), false],
  "is dropped with its resource": [(rig) => deleteWith(rig, { recoveryWindow: "0s" }), false],
};
for (const [what, [happen, stays]] of Object.entries(FATES)) {
  backupTest(`the last backup of a database that ${what} ${stays ? "stays" : "expires"}`, {}, async (rig) => {
    const backup = await rig.createWithBackup();
    await happen(rig);
    await rig.world.run(2 * SWEEP);
    assertEquals(rig.backupsInBucket(), [backup]);
    await rig.passTime(15 * DAY);
    assertEquals(rig.bucket.objects.size, stays ? Object.keys(FILES).length : 0);
    assertEquals(isNamedAsUnclaimed(rig), false);
  });
}

async function deleteWith({ edit, world }: BackupRig, spec: Parameters<BackupRig["edit"]>[0]): Promise<void> {
  edit(spec);
  await world.run(5_000);
  await world.delete("orders");
}

function isNamedAsUnclaimed({ classes }: BackupRig): boolean {
  return JSON.stringify(classes.get("gold")!.status!.conditions).includes(
    "The backups in cluster-1/default/orders/",
  );
}

for (const recoveryWindow of ["0s", "1m"]) {
  for (const fault of ["down", "slow"] as const) {
    backupTest(
      `a purge after ${recoveryWindow} waits for a bucket that is ${fault}, but no finalizer does`,
      {},
      async (rig) => {
        const { world, bucket } = rig;
        await rig.createWithBackup("orders", { recoveryWindow });
        const id = rig.status().providerId;
        bucket.fault = fault;
        await world.delete("orders", MINUTE);
        await world.run(SWEEP);
        rig.process.restart();
        await world.run(SWEEP);
        assertEquals(world.database(id)?.state, "Locked");
        bucket.fault = undefined;
        await world.waitFor(() => world.database(id) === undefined, HOUR, MINUTE);
        assertEquals(bucket.having(END_MARKER).length, 1);
      },
    );
  }
}

backupTest("a database that is undeleted after its end marker was written loses that", {}, async (rig) => {
  const { world, bucket } = rig;
  await rig.createWithBackup("orders", { recoveryWindow: "1m" });
  const { providerId } = rig.status();
  bucket.fault = "losesResponses";
  await world.delete("orders");
  await world.waitFor(() => bucket.having(END_MARKER).length === 1, 2 * SWEEP, 1_000);
  rig.create("orders", { providerId });
  await world.available("orders");
  bucket.fault = undefined;
  await world.run(2 * SWEEP);
  assertEquals([bucket.having(END_MARKER), rig.backupsInBucket().length], [[], 1]);
});

backupTest(
  "backups without a database or a valid end marker stay, and the class names them",
  {},
  async (rig) => {
    const { world, bucket } = rig;
    const backup = await rig.createWithBackup("orders", { onMissing: "Report" });
    await rig.runTransfer({ kind: "Backup" });
    world.cloud.remove(rig.status().providerId!);
    await world.run(2 * SWEEP);
    assertEquals(isNamedAsUnclaimed(rig), false);
    await world.delete("orders", HOUR, 1_000);
    bucket.tamper(rig.fileOf(backup, "dump").split(backup)[0] + END_MARKER);
    await world.run(LIST);
    await rig.passTime(15 * DAY);
    assertEquals([rig.backupsInBucket().length, isNamedAsUnclaimed(rig)], [2, true]);
  },
);

backupTest(
  "the class does not offer to remove the backups of a retained database whose server is down",
  {},
  async (rig) => {
    await rig.createWithBackup();
    await deleteWith(rig, { deletionPolicy: "Retain" });
    rig.transfers.servers.of("a")!.stop();
    await rig.world.run(2 * SWEEP);
    assertEquals(isNamedAsUnclaimed(rig), false);
    rig.process.restart();
    await rig.world.run(2 * SWEEP);
    assertEquals(isNamedAsUnclaimed(rig), false);
  },
);

backupTest(
  "a moved database keeps its backups, and the purge of the old one ends nothing",
  {},
  async (rig) => {
    const { world } = rig;
    const backup = await rig.createWithBackup();
    const old = rig.status().providerId;
    await rig.runTransfer({ kind: "Move" });
    rig.transfers.age(7 * DAY);
    await world.waitFor(() => world.database(old) === undefined, HOUR, MINUTE);
    assertEquals(rig.bucket.requests.filter((each) => each.endsWith(END_MARKER)), []);
    assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }), "Complete");
  },
);

backupTest(
  "a database that the deletion of the CRD retains keeps its backups once it is lost",
  {},
  async (rig) => {
    const { world } = rig;
    const backup = await rig.createWithBackup("orders", { recoveryWindow: "0s" });
    const id = rig.status().providerId!;
    world.cluster.crd = "terminating";
    await world.delete("orders");
    world.cloud.remove(id);
    await rig.passTime(15 * DAY);
    assertEquals(rig.backupsInBucket(), [backup]);
  },
);

backupTest(
  "a crowded bucket gets no backups until some have expired, and still restores",
  {},
  async (rig) => {
    const { world, bucket, runTransfer } = rig;
    const backup = await rig.createWithBackup();
    for (let n = 0; n < 2; n++) await runTransfer({ kind: "Backup" });
    await rig.passTime(2 * DAY);
    for (let n = bucket.objects.size; n <= CROWDED_OBJECTS; n++) bucket.tamper(`cluster-1/${n}`);
    rig.configure({ keep: "13d" });
    await world.reaches("orders", "BackedUp", "False/BucketUnavailable", SWEEP, 1_000);
    assertEquals([
      await runTransfer({ kind: "Backup" }),
      await runTransfer({ kind: "Restore", point: `backup/${backup}` }),
    ], [
      "Refused",
      "Complete",
    ]);
    rig.configure({ keep: "1d" });
    await world.reaches("orders", "BackedUp", "True/BackedUp", SWEEP, 1_000);
  },
);

backupTest(
  "a database that was created again by hand keeps its last earlier backup until a restore",
  {},
  async (rig) => {
    const backup = await rig.createWithBackup();
    rig.transfers.recreate(rig.status().providerId!);
    for (const days of [15, 13]) await rig.passTime(days * DAY);
    assertEquals([rig.backupsInBucket().length, rig.backupsInBucket()[0]], [3, backup]);
    assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }), "Complete");
    await rig.passTime(8 * DAY);
    assertEquals(rig.backupsInBucket().includes(backup), false);
  },
);
