/** Past `monthlyAfter`, one backup of each month stays. @module */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { copy } from "../../../src/plugin/commands/copy.ts";
import { status } from "../../../src/plugin/commands/status.ts";
import { MINUTE } from "../../support/fleet.ts";
import { longTest } from "../../support/long.ts";
import { runPlugin } from "../../support/plugin.ts";
import { backupsIn } from "../../support/points.ts";
import { withLossRig } from "../recovery/loss_rig.ts";
import { type BackupRig, backupTest, DAY, SWEEP } from "./backup_rig.ts";

const YEAR = { keep: "365d", monthlyAfter: "14d", startTime: "00:00" };

const dateOf = (id: string) => id.replace(/(....)(..)(..).*/, "$1-$2-$3");
const dates = (rig: BackupRig) => rig.backupsInBucket().map(dateOf);
const monthly = (rig: BackupRig) =>
  backupsIn(rig.status())!.filter((each) => each.monthly).map(({ id }) => id);
/** The clock starts on October 9, 2025. */
const skipTo = (rig: BackupRig, date: string) => rig.passTime(Date.parse(date) - rig.world.clock.now());

async function purge({ edit, world, transfers }: BackupRig): Promise<void> {
  // The data that a restore has replaced would delay the purge.
  transfers.age(30 * DAY);
  edit({ recoveryWindow: "0s" });
  await world.run(2 * SWEEP);
  await world.delete("orders");
  await world.run(SWEEP);
}

longTest("430 eventful days leave the right backup of each month", () =>
  withLossRig(async (rig) => {
    const { world, jobs } = rig;
    rig.configure(YEAR);
    await skipTo(rig, "2026-01-01");
    await rig.createWithBackup();
    const promised = new Map<string, string>();
    const breakDumps = () => jobs.fate = () => ["unloadable", 0];
    const mendDumps = () => jobs.fate = () => ["succeeds", 0];
    const configure = (settings: object) => {
      rig.configure(settings);
      promised.clear();
    };
    /** What happens after a day's backup. */
    const events: Record<string, () => unknown> = {
      "2026-03-31": breakDumps,
      "2026-04-20": mendDumps,
      "2026-05-20": breakDumps,
      "2026-06-30": mendDumps,
      "2026-07-31": rig.dropTables,
      "2026-08-09": () => {
        rig.transfers.oracle.emptyMs = 0;
        rig.transfers.oracle.write();
      },
      "2026-09-15": () => rig.edit({ backupPolicy: "None" }),
      "2026-09-16": () => rig.edit({ backupPolicy: "Scheduled" }),
      "2026-10-01": () => rig.runTransfer({ kind: "Backup" }),
      "2026-10-10": () => configure({ ...YEAR, monthlyAfter: undefined }),
      "2026-10-20": () => configure(YEAR),
      "2026-12-03": () => rig.lose().then(() => rig.recover()).then(() => world.run(SWEEP)),
    };
    for (let day = 1; day <= 430; day++) {
      const date = new Date(Date.UTC(2026, 0, 1 + day)).toISOString().slice(0, 10);
      await skipTo(rig, date);
      for (const { id, expiresAt = "" } of backupsIn(rig.status())!) {
        if (expiresAt > (promised.get(id) ?? "")) promised.set(id, expiresAt);
      }
      const stored = rig.backupsInBucket();
      for (const [id, time] of promised) {
        assert(stored.includes(id) || Date.parse(time) <= world.clock.now(), `${id} went before ${time}`);
      }
      await events[date]?.();
    }
    const expected = [
      "2026-04-21", // The earlier trials failed.
      "2026-05-05",
      "2026-06-01", // Every trial failed.
      "2026-07-01",
      "2026-08-10", // The earlier backups were empty.
      "2026-09-07",
      "2026-10-05",
      "2026-11-02",
      "2026-12-03", // The first backup after a recovery gets a trial.
      "2027-01-07",
      "2027-02-04",
      "2027-03-04",
    ];
    assertEquals(monthly(rig).map(dateOf), expected);
    assertEquals(dates(rig).slice(0, -14), expected.slice(0, -1));
    assertEquals(
      await rig.runTransfer({ kind: "Restore", point: `backup/${rig.backupsInBucket()[0]}` }),
      "Complete",
    );

    await purge(rig);
    await rig.passTime(15 * DAY);
    const last = "2027-03-07";
    assertEquals(dates(rig), [...expected, last]);
    await skipTo(rig, "2028-03-01");
    assertEquals(dates(rig), [expected.at(-1), last]);
    await skipTo(rig, "2028-03-08");
    assertEquals(rig.bucket.objects.size, 0);
  }));

backupTest(
  "a month's backup is promised once it is verified, and then outlasts None and a purge",
  YEAR,
  async (rig) => {
    const promised = (date: string) =>
      backupsIn(rig.status())!.find(({ id }) => dateOf(id) === date)!.expiresAt!.slice(0, 10);
    const oldest = await rig.createWithBackup();
    for (const date of ["2025-10-31", "2025-11-01", "2025-11-02"]) await skipTo(rig, date);
    assertEquals(promised("2025-11-01"), "2025-11-15");
    for (const date of ["2025-11-09", "2025-11-10"]) await skipTo(rig, date);
    assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${oldest}` }), "Complete");
    rig.edit({ backupPolicy: "None" });
    await skipTo(rig, "2025-11-30");
    assertEquals([dates(rig), promised("2025-11-09")], [["2025-10-09", "2025-11-09"], "2026-11-09"]);
    await purge(rig);
    await skipTo(rig, "2026-11-08");
    assertEquals(dates(rig), ["2025-11-09"]);
    await skipTo(rig, "2026-11-10");
    assertEquals(rig.bucket.objects.size, 0);
  },
);

backupTest("a provisional monthly backup from before a gap shows the later date", YEAR, async (rig) => {
  await rig.createWithBackup();
  for (const date of ["2025-10-31", "2025-11-01", "2025-11-05"]) await skipTo(rig, date);
  const { monthly, expiresAt } = backupsIn(rig.status())!.find(({ id }) => dateOf(id) === "2025-11-01")!;
  assertEquals([monthly, expiresAt!.slice(0, 10)], [undefined, "2025-11-18"]);
});

backupTest("a deleted database's last backup is promised for a year, and restores", YEAR, async (rig) => {
  await rig.createWithBackup();
  for (const date of ["2025-12-02", "2025-12-16", "2025-12-17"]) await skipTo(rig, date);
  const last = rig.backupsInBucket().at(-1)!;
  await purge(rig);
  await skipTo(rig, "2026-01-01");
  await rig.createWithBackup();
  assertEquals(backupsIn(rig.status())!.find(({ id }) => id === last)?.expiresAt?.slice(0, 10), "2026-12-17");
  await skipTo(rig, "2026-12-16");
  assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${last}` }), "Complete");
});

backupTest("without a verified backup, a month keeps the first that failed no trial", YEAR, async (rig) => {
  rig.jobs.fate = () => ["unloadable", 0];
  rig.create();
  await rig.world.reaches("orders", "BackedUp", "False/TrialFailed", SWEEP, 1_000);
  rig.configure({ verifyInterval: "0s" });
  await rig.runTransfer({ kind: "Backup" });
  for (const date of ["2025-10-10", "2025-10-11", "2026-03-01", "2026-03-15"]) await skipTo(rig, date);
  assertEquals(dates(rig), ["2025-10-10", "2026-03-01", "2026-03-15"]);
});

for (const [days, left] of [[29, 0], [30, 2]] as const) {
  backupTest(
    `a database that is purged after ${days} days leaves ${left} monthly backups`,
    YEAR,
    async (rig) => {
      await rig.createWithBackup();
      await rig.passTime(days * DAY);
      await purge(rig);
      rig.configure({ monthlyAfter: "60d" });
      await rig.passTime(61 * DAY);
      assertEquals(rig.backupsInBucket().length, left);
    },
  );
}

Deno.test("a database that is purged soon after its recovery in a new cluster keeps its monthly backup", () =>
  withLossRig(async (rig) => {
    rig.configure(YEAR);
    await rig.createWithBackup();
    await rig.passTime(40 * DAY);
    rig.loseServerAndCluster();
    rig.configure(YEAR, { recovery: { previousClusters: [...rig.world.kube.previousClusters] } });
    await rig.assertAwaitsRecovery();
    await rig.recover();
    await rig.world.run(SWEEP);
    await purge(rig);
    await rig.passTime(15 * DAY);
    assertEquals(dates(rig), ["2025-10-09", "2025-11-18", "2025-11-18"]);
  }));

backupTest("frequent backups do not hide the monthly ones", { ...YEAR, interval: "1m" }, async (rig) => {
  const oldest = await rig.createWithBackup();
  await skipTo(rig, "2026-02-01");
  await rig.world.run(55.5 * MINUTE);
  assert(rig.backupsInBucket().length > rig.backupsInStatus().length);
  assertEquals([monthly(rig), rig.backupsInStatus().at(-1)], [
    rig.backupsInBucket().slice(0, 2),
    rig.backupsInBucket().at(-1),
  ]);
  assertStringIncludes(await runPlugin(rig.world, status, "orders"), oldest);
  await runPlugin(rig.world, copy, `orders opened --from=backup/${oldest}`);
  assertEquals(rig.status("opened").internal!.copySource!.backup, oldest);
});

backupTest(
  "years of monthly backups hide no requested one",
  { ...YEAR, keep: "1500d", verifyInterval: "0s" },
  async (rig) => {
    rig.create();
    await rig.world.run(SWEEP);
    for (let n = 0; n < 40; n++) await rig.passTime(31 * DAY);
    for (let n = 0; n < 3; n++) await rig.passTime(DAY);
    for (let n = 0; n < 30; n++) {
      await rig.runTransfer({ kind: "Backup" });
      await rig.world.run(10_000);
    }
    assertEquals(rig.backupsInStatus(), rig.backupsInBucket().slice(-64));
  },
);
