/**
 * When backups and trials run, and what they cost in between.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { FILES } from "../../../src/backups/layout.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { keyOf } from "../../simulation/harness/plans/plan.ts";
import { assertQuiet, HOUR, MINUTE, POLL_INTERVAL } from "../../support/fleet.ts";
import { backupsIn } from "../../support/points.ts";
import { backupTest, DAY, SWEEP } from "./backup_rig.ts";

backupTest("backups and trials follow their intervals, although the actor hibernates", {
  interval: "1h",
  verifyInterval: "150m",
}, async (rig) => {
  const { world, status } = rig;
  await rig.createWithBackup();
  const seen = new Set<string>();
  world.store.listen(() =>
    seen.add(`${world.condition("orders", "Ready")} ${world.condition("orders", "Synced")}`)
  );
  await world.run(58 * MINUTE);
  assertEquals([[...rig.process.operator.supervisor.runners][0]!.hibernating, rig.backupsInStatus().length], [
    true,
    1,
  ]);
  await world.run(2 * HOUR + 3 * MINUTE);
  assertEquals(backupsIn(status())!.map(({ verifiedAt }) => verifiedAt !== undefined), [
    true,
    false,
    true,
    false,
  ]);
  assertEquals([...seen], ["True/Available True/Available"]);
  assertEquals([status().transfer, status().transferHistory, rig.transfers.leftovers()], [
    undefined,
    undefined,
    [],
  ]);
  assertEquals([world.condition("orders", "BackedUp"), rig.backupsReady()], [
    "True/BackedUp",
    "True/Available",
  ]);
});

backupTest(
  "an idle class lists its bucket hourly, and a restart or a lost status starts no backup",
  {},
  async (rig) => {
    const { world, bucket, jobs, classes } = rig;
    const backup = await rig.createWithBackup();
    await world.run(SWEEP);
    const verbs = () =>
      bucket.requests.splice(0).filter((each) => !each.includes("_probe")).map((each) => each.split(" ")[0]);
    verbs();
    await assertQuiet(world, 3 * POLL_INTERVAL);
    assertEquals(verbs(), []);
    await assertQuiet(world, 2 * HOUR);
    assertEquals(bucket.requests.splice(0).filter((each) => each.startsWith("list")), [
      "list cluster-1/",
      "list ",
      "list cluster-1/",
      "list ",
    ]);

    const writes = classes.writes.length;
    bucket.latencyMs = 3_000;
    rig.process.restart();
    await assertQuiet(world, MINUTE);
    assertEquals([verbs().sort(), classes.writes.length], [["list", "list", "read", "read"], writes]);

    world.cluster.setStatus("default", "orders", {});
    await world.run(SWEEP);
    assertEquals(rig.status().lastBackupAt, rig.status().restorePoints![0]!.dataTime);
    assertEquals([rig.backupsInStatus(), jobs.started], [[backup], 2]);
  },
);

backupTest("a hundred databases that are due at once take turns, and leave one to users", {}, async (rig) => {
  const { world, jobs } = rig;
  rig.configure({}, { backups: undefined });
  const names = Array.from({ length: 100 }, (_, n) => `team-${n % 4}/db-${n}`);
  for (const name of names) world.cluster.create(keyOf(name).namespace, keyOf(name).name, {});
  await world.available(...names);
  const running = new Map<string, string | undefined>();
  const most = { all: 0, trials: 0 };
  world.store.listen(({ object }) => {
    const kinds = [
      ...running.set(object.metadata.name, object.status?.internal?.scheduledTransfer?.kind).values(),
    ];
    most.all = Math.max(most.all, kinds.filter(Boolean).length);
    most.trials = Math.max(most.trials, kinds.filter((kind) => kind === "Trial").length);
  });
  jobs.fate = (kind) => ["succeeds", kind === "Backup" ? 0 : 20_000];
  world.cluster.latencyMs = 20;
  rig.configure({});
  await world.waitFor(() => jobs.started === 2);
  const waiting = names.find((name) => running.get(keyOf(name).name) === undefined);
  assertEquals([await rig.runTransfer({ kind: "Backup" }, waiting), rig.backupsInBucket().length], [
    "Complete",
    1,
  ]);
  jobs.fate = () => ["succeeds", 0];
  await world.waitFor(() => rig.bucket.having(FILES.trial).length === 100, 10 * MINUTE, 5_000);
  assertEquals([most, jobs.started], [{ all: 2, trials: 1 }, 201]);
});

backupTest("startTime anchors backups and trials, and a missed backup is made up once", {
  startTime: "02:00",
  verifyInterval: "2d",
}, async (rig) => {
  const { world, status } = rig;
  const until = (hour: number) => DAY - (world.clock.now() - hour * HOUR) % DAY;
  world.clock.jumpWall(until(15));
  await rig.createWithBackup();
  for (let day = 0; day < 2; day++) await rig.passTime(until(2) - MINUTE);
  await rig.passTime(3 * DAY + until(9));
  await rig.passTime(until(2) - MINUTE);
  const times = (field: "dataTime" | "verifiedAt") =>
    backupsIn(status())!.map((each) => each[field]?.slice(11, 16));
  assertEquals(times("dataTime"), ["15:00", "02:00", "02:00", "09:00", "02:00"]);
  assertEquals(times("verifiedAt"), ["15:00", undefined, "02:00", "09:00", undefined]);
});

backupTest("a Job whose clock is behind does not repeat its backup", { startTime: "02:00" }, async (rig) => {
  const { world, jobs } = rig;
  await rig.createWithBackup();
  const get = jobs.get.bind(jobs);
  jobs.get = (name) => get(name).then((job) => job && { ...job, message: `${Number(job.message) - 60}` });
  await rig.passTime(DAY - (world.clock.now() - 2 * HOUR) % DAY);
  assertEquals(rig.backupsInBucket().length, 2);
});

backupTest("a database that began as a copy is backed up", {}, async (rig) => {
  await rig.createWithBackup();
  await rig.createWithBackup("orders-2", { restoreFrom: { database: { name: "orders" } } });
  assertEquals(rig.backupsInBucket().length, 2);
});

const WITHOUT_BACKUPS = [
  [{ backupPolicy: "None" }, "BackupsDisabled"],
  [{ paused: true }, "Paused"],
  [{ managementPolicy: "ObserveOnly" }, "BackupsDisabled"],
] as const;
for (const [spec, reason] of WITHOUT_BACKUPS) {
  backupTest(`${JSON.stringify(spec)} ends a running backup, and allows no other`, {}, async (rig) => {
    const { world } = rig;
    rig.create();
    await rig.reach("ScheduledBackup");
    rig.edit({ ...spec, providerId: rig.status().providerId });
    await world.run(SWEEP);
    assertEquals([world.condition("orders", "BackedUp"), rig.transfers.leftovers()], [`False/${reason}`, []]);
    assertEquals([await rig.runTransfer({ kind: "Backup" }), rig.backupsInBucket(), rig.jobs.started], [
      "Refused",
      [],
      1,
    ]);
  });
}

backupTest(
  "a class that turns backups off ends the running one, and keeps the bucket as it is",
  {},
  async (rig) => {
    rig.create();
    await rig.reach("Trial");
    rig.configure({}, { backups: undefined });
    await rig.passTime(15 * DAY);
    assertEquals([rig.world.condition("orders", "BackedUp"), rig.backupsReady()], [
      "False/BackupsDisabled",
      "none",
    ]);
    assertEquals([rig.backupsInStatus(), rig.backupsInBucket().length, rig.transfers.leftovers()], [
      [],
      1,
      [],
    ]);
  },
);

backupTest("a database whose drift is only reported is backed up", {}, async (rig) => {
  const { world, status } = rig;
  await rig.createWithBackup("orders", { driftPolicy: "Report" });
  world.cloud.edit(status().providerId!, { sizeGb: 5 });
  await world.reaches("orders", "Synced", "False/DriftReported", SWEEP, 1_000);
  const seen = new Set<string>();
  world.store.listen(() => seen.add(`${status().state} ${world.condition("orders", "Synced")}`));
  await rig.passTime(DAY);
  assertEquals([rig.backupsInStatus().length, [...seen]], [2, ["Drifted False/DriftReported"]]);
});

backupTest("an imported database is backed up", {}, async (rig) => {
  const providerId = "a/legacy";
  rig.world.cloud.insert({ id: providerId, name: "legacy", engine: "postgres", version: "14.2", sizeGb: 20 });
  rig.configure({}, { adoption: [{ namespace: "default", providerIds: [providerId] }] });
  const backup = await rig.createWithBackup("orders", { providerId });
  assertEquals(rig.backupsInBucket(), [backup]);
});

backupTest(
  "a deleted resource that now only observes waits for the provider to end its trial",
  {},
  async (rig) => {
    const { world } = rig;
    rig.create();
    await rig.reach("Trial");
    rig.process.crash();
    rig.edit({ managementPolicy: "ObserveOnly", providerId: rig.status().providerId });
    world.cluster.delete("default", "orders");
    world.cloud.faults.add({ verbs: ["info"], forMs: 2 * MINUTE, fault: { response: API_ERRORS.forbidden } });
    rig.start();
    await world.run(MINUTE);
    assertEquals(rig.status().internal?.scheduledTransfer?.kind, "Trial");
    await world.gone("orders", 2 * SWEEP);
    assertEquals(rig.transfers.leftovers(), []);
  },
);

backupTest("backups go on while a repoint is refused", {}, async (rig) => {
  rig.create();
  await rig.reach("ScheduledBackup");
  rig.edit({ providerId: "a/unknown" });
  await rig.verified();
  await rig.passTime(DAY);
  assertEquals([rig.status().state, rig.backupsInStatus().length, rig.transfers.leftovers()], [
    "Drifted",
    2,
    [],
  ]);
});

backupTest(
  "scheduled backups do not push other steps out of the history",
  { interval: "1m" },
  async (rig) => {
    await rig.createWithBackup();
    await rig.world.run(20 * MINUTE);
    const { entries, dropped } = rig.history.of(rig.world.get("orders")!.metadata.uid)!.toJSON();
    assertEquals([dropped > 0, entries[0]!.n], [true, 1]);
  },
);

backupTest("a move is followed by one backup, even if the clock was set back a little", {}, async (rig) => {
  await rig.createWithBackup();
  rig.world.clock.jumpWall(-50_000);
  await rig.runTransfer({ kind: "Move" });
  await rig.world.run(SWEEP);
  assertEquals(rig.backupsInBucket().length, 2);
});

backupTest("a hibernating actor takes its backup soon after the machine was suspended", {}, async (rig) => {
  const { world } = rig;
  await rig.createWithBackup();
  await world.run(SWEEP);
  const [runner] = rig.process.operator.supervisor.runners;
  assertEquals(runner!.hibernating, true);
  world.clock.jumpWall(3 * DAY);
  await world.run(MINUTE);
  assertEquals([rig.backupsInBucket().length, runner!.hibernating], [2, true]);
});

backupTest("a backup follows soon after a clock that was ahead is corrected", {}, async (rig) => {
  await rig.createWithBackup();
  await rig.world.run(SWEEP);
  rig.world.clock.jumpWall(-3 * DAY);
  await rig.world.run(MINUTE);
  assertEquals(rig.backupsInBucket().length, 2);
});
