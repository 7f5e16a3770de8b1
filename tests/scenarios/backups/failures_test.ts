/**
 * Backups and trials whose Job, bucket or operator fails.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { FILES } from "../../../src/backups/layout.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { OWN_NAMESPACE } from "../../support/accounts.ts";
import { assertQuiet, MINUTE } from "../../support/fleet.ts";
import { backupsIn } from "../../support/points.ts";
import { sample } from "../../support/sample.ts";
import { assertOffersNoSkipCommand, followSkipAdvice } from "../../support/skips.ts";
import { restoreOf } from "../../support/transfers/requests.ts";
import { backupTest, DAY, SWEEP } from "./backup_rig.ts";

const FATES = ["fails", "killed", "evicted", "lost", "vanishes", "pending"] as const;

for (const fate of sample(FATES)) {
  backupTest(
    `a backup whose Job has the fate "${fate}" leaves nothing, and is retried with a backoff`,
    {},
    async (rig) => {
      const { world, jobs, bucket } = rig;
      jobs.fate = () => [fate, 2_000];
      rig.create();
      await world.run(19 * MINUTE);
      assertEquals([world.condition("orders", "BackedUp"), rig.backupsInBucket()], [
        "False/BackupFailed",
        [],
      ]);
      assertEquals(jobs.started, fate === "pending" ? 4 : 5);
      jobs.fate = () => ["succeeds", 0];
      const backup = await rig.verified();
      await world.run(SWEEP);
      assertEquals([...bucket.objects.keys(), ...bucket.uploads].filter((key) => !key.includes(backup)), []);
      assertEquals([world.condition("orders", "BackedUp"), rig.transfers.leftovers()], ["True/BackedUp", []]);
    },
  );
}

backupTest(
  "a database that cannot be dumped says why, and a reconcile request ends the backoff",
  {},
  async (rig) => {
    const { world, transfers } = rig;
    transfers.errors.set("open", new ProviderError("rejected", "A table forces row security."));
    rig.create();
    await world.run(25 * MINUTE);
    assertStringIncludes(world.message("orders", "BackedUp"), "A table forces row security.");
    transfers.errors.clear();
    await assertQuiet(world, MINUTE);
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "now" });
    await world.reaches("orders", "BackedUp", "True/BackedUp", 10_000);
  },
);

backupTest(
  "a dump that cannot be loaded fails its one trial, and the next backup is tried at once",
  {},
  async (rig) => {
    const { world, jobs } = rig;
    jobs.fate = () => ["unloadable", 0];
    rig.create();
    await world.run(SWEEP);
    assertEquals([world.condition("orders", "BackedUp"), jobs.started], ["False/TrialFailed", 2]);
    assert(backupsIn(rig.status())![0]!.trialFailedAt);
    jobs.fate = () => ["succeeds", 0];
    await rig.runTransfer({ kind: "Backup" });
    await world.reaches("orders", "BackedUp", "True/BackedUp", 10_000);
  },
);

backupTest("a trial that is killed says nothing about its backup", {}, async (rig) => {
  rig.jobs.fate = (kind) => [kind === "Trial" ? "killed" : "succeeds", 0];
  rig.create();
  await rig.world.reaches("orders", "BackedUp", "False/TrialFailed");
  assertEquals(rig.bucket.having(FILES.trial), []);
  rig.jobs.fate = () => ["succeeds", 0];
  assertEquals([await rig.verified()], rig.backupsInBucket());
});

for (const kind of ["ScheduledBackup", "Trial"] as const) {
  const phases = ["Queued", "Preparing", "Filling", "Committing", "Finishing", "CleaningUp"];
  for (const phase of sample(phases, kind)) {
    backupTest(`a ${kind} survives a restart in the phase ${phase}`, {}, async (rig) => {
      const { world } = rig;
      world.cluster.latencyMs = 20;
      rig.bucket.latencyMs = 1_000;
      rig.create();
      await rig.reach(kind, phase);
      rig.process.restart();
      assertEquals([[await rig.verified()], rig.transfers.leftovers()], [rig.backupsInBucket(), []]);
      const failures = world.events.filter(({ type }) => type === "Warning");
      assertEquals(failures.length, phase === "Preparing" ? 1 : 0);
    });
  }
}

backupTest("a dump that vanishes before its commit gets no manifest", {}, async (rig) => {
  const { world, bucket } = rig;
  world.cluster.latencyMs = 20;
  rig.create();
  await world.waitFor(() => bucket.having(FILES.dump).length > 0, MINUTE, 10);
  bucket.objects.delete(rig.fileOf("", "dump"));
  await world.reaches("orders", "BackedUp", "False/BackupFailed");
  assertEquals(rig.backupsInBucket(), []);
});

backupTest("a manifest whose response was lost is a backup", {}, async (rig) => {
  rig.create();
  await rig.reach("ScheduledBackup");
  rig.bucket.fault = "losesResponses";
  await rig.world.run(SWEEP);
  rig.bucket.fault = undefined;
  assertEquals([[await rig.verified()], rig.jobs.started], [rig.backupsInBucket(), 2]);
});

const BUCKET_FAULTS = ["down", "slow", "full", "losesResponses"] as const;

for (const fault of sample(BUCKET_FAULTS)) {
  backupTest(`a bucket with the fault "${fault}" is reported, and holds up nothing else`, {}, async (rig) => {
    const { world, bucket, runTransfer } = rig;
    await rig.createWithBackup();
    bucket.fault = fault;
    bucket.requests.length = 0;
    await rig.passTime(DAY);
    assertEquals([world.condition("orders", "BackedUp"), rig.backupsReady()], [
      "False/BucketUnavailable",
      "False/BucketUnavailable",
    ]);
    assert(bucket.requests.length < 30, `${bucket.requests}`);
    assertEquals([await runTransfer({ kind: "Backup" }), rig.jobs.started], ["Refused", 2]);
    rig.create("copy", { restoreFrom: { database: { name: "orders" } } });
    await world.available("orders", "copy");
    assertEquals(await runTransfer(restoreOf(rig.transfers, "copy")), "Complete");
    bucket.fault = undefined;
    await world.run(2 * SWEEP);
    assertEquals([world.condition("orders", "BackedUp"), rig.backupsReady(), rig.backupsInStatus().length], [
      "True/BackedUp",
      "True/Available",
      2,
    ]);
  });
}

backupTest("a bucket that denies deletes still gets backups", {}, async (rig) => {
  await rig.createWithBackup();
  rig.bucket.fault = "deniesDeletes";
  for (const days of [15, 13]) await rig.passTime(days * DAY);
  assertEquals([rig.backupsReady(), rig.backupsInStatus().length], ["False/ExpiryFailed", 3]);
  rig.bucket.fault = undefined;
  await rig.world.run(SWEEP);
  assertEquals([rig.backupsReady(), rig.backupsInStatus().length], ["True/Available", 2]);
});

backupTest("a class without its bucket's Secret says so, and is not Ready", {}, async (rig) => {
  const { world, classes } = rig;
  classes.deleteSecret(OWN_NAMESPACE, "bucket");
  rig.create();
  await world.reaches("orders", "Ready", "Unknown/ProviderUnavailable");
  assertOffersNoSkipCommand(world.message("orders"));
  await followSkipAdvice(world);
  await world.available("orders");
  await world.run(MINUTE);
  assertEquals([rig.backupsReady(), classes.condition("gold", "Ready")], [
    "False/BucketUnavailable",
    "False/BucketUnavailable",
  ]);
  rig.setKeys("first");
  await world.reaches("orders", "BackedUp", "True/BackedUp", 10_000);
});

backupTest(
  "a failed backup is retried although a longer interval makes none due",
  { interval: "1m" },
  async (rig) => {
    await rig.createWithBackup();
    rig.jobs.fate = () => ["fails", 0];
    await rig.world.reaches("orders", "BackedUp", "False/BackupFailed");
    rig.jobs.fate = () => ["succeeds", 0];
    rig.configure({ interval: "24h" });
    await rig.world.reaches("orders", "BackedUp", "True/BackedUp");
  },
);

backupTest("a resource whose class is invalid does not pass for backed up", {}, async (rig) => {
  const backup = await rig.createWithBackup();
  rig.configure({ interval: "0s" });
  await rig.world.reaches("orders", "BackedUp", "False/ClassMissing");
  assertEquals(rig.backupsInStatus(), [backup]);
  rig.configure({});
  await rig.world.reaches("orders", "BackedUp", "True/BackedUp");
});

for (const [kind, reason] of [["ScheduledBackup", "BackupFailed"], ["Trial", "TrialFailed"]] as const) {
  backupTest(`the Job of a ${kind} that cannot start gives its cause at once`, {}, async (rig) => {
    rig.jobs.fate = (each) => [each === kind ? "pending" : "succeeds", 0];
    rig.create();
    await rig.reach(kind, "Starting");
    await rig.world.reaches("orders", "BackedUp", `False/${reason}`, 5_000);
    assertStringIncludes(rig.world.message("orders", "BackedUp"), "ImagePullBackOff");
  });
}

backupTest("a Job that is only slow to start is no failure", {}, async (rig) => {
  rig.jobs.pendingMs = 2 * MINUTE;
  rig.create();
  await rig.world.run(MINUTE);
  assertEquals(rig.world.condition("orders", "BackedUp"), "Unknown/BackupPending");
});
