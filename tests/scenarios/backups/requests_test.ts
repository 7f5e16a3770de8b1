/**
 * Backups as restore points: taking one on request, restoring it, and copying it.
 *
 * @module
 */
import { assertEquals, assertNotMatch } from "@std/assert";
import { replacedIn } from "../../support/points.ts";
import { sample } from "../../support/sample.ts";
import { requestTransfer } from "../../support/transfers/requests.ts";
import { type BackupRig, backupTest, DAY, SWEEP } from "./backup_rig.ts";

backupTest("a backup is restored in place and copied, and a restore makes a backup due", {}, async (rig) => {
  const { world, transfers, status, runTransfer, backupsInStatus } = rig;
  await rig.createWithBackup();
  const rows = (name?: string) => transfers.storage.read(status(name).providerId!).data.rows;
  const before = rows().at(-1)!;
  assertEquals(await runTransfer({ kind: "Backup" }), "Complete");
  const [backup, after] = [backupsInStatus()[1]!, rows().at(-1)!];
  const has = (name?: string) => [before, after].map((row) => rows(name).includes(row));

  rig.create("copy", {
    restoreFrom: { database: { name: "orders" }, point: `backup/${backup}` },
    backupPolicy: "None",
  });
  await world.available("copy");
  assertEquals(has("copy"), [true, false]);

  assertEquals(await runTransfer({ kind: "Restore", point: `backup/${backup}` }), "Complete");
  assertEquals(has(), [true, false]);
  await world.waitFor(() => backupsInStatus().length === 3, 10_000);
  assertEquals(await runTransfer({ kind: "Undo", point: replacedIn(status())![0]!.name }), "Complete");
  assertEquals(has(), [true, true]);
  await world.waitFor(() => backupsInStatus().length === 4, 10_000);
});

backupTest("a request for a backup that is applied again takes no second one", {}, async (rig) => {
  const { world, runTransfer, backupsInBucket } = rig;
  await rig.createWithBackup();
  const time = new Date(world.clock.now()).toISOString();
  await runTransfer({ kind: "Backup" }, "orders", { time });
  await runTransfer({ kind: "Backup" });
  rig.process.restart();
  assertEquals([await runTransfer({ kind: "Backup" }, "orders", { time }), backupsInBucket().length], [
    "Complete",
    3,
  ]);
  await runTransfer({ kind: "Backup" });
  await world.run(SWEEP);
  assertEquals([await runTransfer({ kind: "Backup" }, "orders", { time }), backupsInBucket().length], [
    "Refused",
    4,
  ]);
});

backupTest("a backup restores a database that was dropped", {}, async (rig) => {
  const { world } = rig;
  const backup = await rig.createWithBackup("orders", { onMissing: "Report" });
  world.cloud.remove(rig.status().providerId!);
  await world.run(SWEEP);
  await rig.passTime(15 * DAY);
  assertEquals([world.condition("orders", "BackedUp"), rig.backupsInStatus()], ["False/BackupOverdue", [
    backup,
  ]]);
  assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }), "Complete");
  await world.available("orders");
});

const DAMAGE: Record<string, (rig: BackupRig, key: string, other: string) => unknown> = {
  "missing": ({ bucket }, key) => bucket.objects.delete(key),
  "cut": ({ bucket }, key) => bucket.tamper(key, { path: "", bytes: 1 }),
  "changed": ({ bucket }, key) => bucket.tamper(key),
  "another tenant's": ({ bucket }, key, other) => bucket.tamper(key, bucket.objects.get(other)),
};
for (const [what, damage] of Object.entries(DAMAGE)) {
  for (const file of sample(["manifest", "description", "dump"] as const, what)) {
    backupTest(`a backup whose ${file} is ${what} is not restored`, {}, async (rig) => {
      const { runTransfer, fileOf } = rig;
      const [backup, other] = [await rig.createWithBackup(), await rig.createWithBackup("other/theirs")];
      await runTransfer({ kind: "Backup" });
      const intact = rig.backupsInStatus()[1]!;
      const key = fileOf(backup, file);
      const { bytes } = rig.bucket.objects.get(key)!;
      damage(rig, key, fileOf(other, file));
      // Only the Job can tell that a dump of the right size is wrong.
      const needsJob = file === "dump" && rig.bucket.objects.get(key)?.bytes === bytes;
      assertEquals(
        await runTransfer({ kind: "Restore", point: `backup/${backup}` }),
        needsJob ? "Failed" : "Refused",
      );
      await rig.world.run(SWEEP);
      assertEquals([rig.transfers.oracle.commits, rig.transfers.leftovers()], [[], []]);
      assertEquals(await runTransfer({ kind: "Restore", point: `backup/${intact}` }), "Complete");
    });
  }
}

backupTest(
  "backups with an unlisted key are reported and kept, and restore once it is listed",
  {},
  async (rig) => {
    const backup = await rig.createWithBackup();
    rig.setKeys("second");
    await rig.passTime(15 * DAY);
    assertEquals([rig.backupsReady(), rig.backupsInBucket()[0]], ["False/UnreadableBackups", backup]);
    // In a rehearsal with the wrong key, these are production's backups.
    assertNotMatch(JSON.stringify(rig.classes.get("gold")!.status), /remove/);
    assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }), "Refused");
    rig.configure({ keep: "30d" });
    rig.setKeys("second first");
    await rig.world.waitFor(() => rig.backupsReady() === "True/Available");
    assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }), "Complete");
  },
);

for (const kind of ["Restore", "Backup"] as const) {
  backupTest(`a queued ${kind} loses no attempt at a restart`, {}, async (rig) => {
    const { world, status, jobs } = rig;
    const backup = await rig.createWithBackup();
    jobs.fate = () => ["succeeds", 60_000];
    for (const name of ["a", "b"]) rig.create(name, { restoreFrom: { database: { name: "orders" } } });
    await world.waitFor(() => ["a", "b"].every((name) => status(name).transfer?.phase === "Filling"));
    requestTransfer(
      rig.transfers,
      "orders",
      kind === "Restore" ? { kind, point: `backup/${backup}` } : { kind },
    );
    await world.waitFor(() => status().transfer?.phase === "Queued");
    rig.process.crash();
    await world.run(60_000);
    rig.bucket.latencyMs = 8_000;
    rig.start();
    await world.waitFor(() => status().transferHistory !== undefined, SWEEP, 1_000);
    assertEquals(status().transferHistory!.map(({ phase, failures }) => [phase, failures]), [[
      "Complete",
      0,
    ]]);
  });
}

/** Collects each combination of `Reconciling` and `Stalled` that the resource has from now on. */
function watchProgress({ world }: BackupRig): Set<string> {
  const types = ["Reconciling", "Stalled"] as const;
  const seen = new Set<string>();
  world.store.listen(() =>
    seen.add(
      types.filter((type) => world.condition("orders", type).startsWith("True")).join(),
    )
  );
  return seen;
}

backupTest("a requested backup is not reconciliation, even if it fails", {}, async (rig) => {
  await rig.createWithBackup();
  const seen = watchProgress(rig);
  assertEquals(await rig.runTransfer({ kind: "Backup" }), "Complete");
  rig.jobs.fate = () => ["fails", 2_000];
  assertEquals(await rig.runTransfer({ kind: "Backup" }), "Failed");
  await rig.world.run(SWEEP);
  assertEquals([...seen], [""]);
});

backupTest("a resource stays Stalled during a requested backup", {}, async (rig) => {
  await rig.createWithBackup("orders", { driftPolicy: "Report" });
  rig.world.cloud.edit(rig.status().providerId!, { sizeGb: 5 });
  await rig.world.reaches("orders", "Stalled", "True/DriftReported", SWEEP, 1_000);
  const seen = watchProgress(rig);
  assertEquals([await rig.runTransfer({ kind: "Backup" }), [...seen]], ["Complete", ["Stalled"]]);
});

backupTest(
  "an edit that waits for a requested backup is Reconciling until it is applied",
  {},
  async (rig) => {
    const { world, status } = rig;
    await rig.createWithBackup();
    rig.jobs.fate = () => ["succeeds", 60_000];
    requestTransfer(rig.transfers, "orders", { kind: "Backup" });
    await world.waitFor(() => status().transfer?.phase === "Filling");
    rig.edit({ sizeGb: 50 });
    await world.waitFor(() => status().observedGeneration === 2);
    await world.waitFor(() => !world.condition("orders", "Reconciling").startsWith("True"), SWEEP);
    assertEquals([status().transfer?.phase, status().observed?.sizeGb], ["Complete", 50]);
  },
);
