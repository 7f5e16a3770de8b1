/** The ages that the alerts use exist exactly for the databases that should get backups and trials. @module */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { readOperator } from "../../../src/cli/runtime/metrics.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { createMetrics } from "../../../src/telemetry/prometheus.ts";
import { runPlugin } from "../../support/plugin.ts";
import { type BackupRig, backupTest, DAY, LIST, SWEEP } from "./backup_rig.ts";

/** Returns both ages in whole days. */
function ages({ world, process }: BackupRig, { operator } = process) {
  return readOperator(operator, "working", world.clock).backups!
    .flatMap(({ ageMs, verifiedAgeMs }) => [ageMs, verifiedAgeMs].map((ms) => ms && Math.floor(ms / DAY)));
}

/** Returns the age of `status.lastBackupAt` in whole days. */
function statusAge({ world, status }: BackupRig): number | undefined {
  const { lastBackupAt } = status();
  return lastBackupAt === undefined
    ? undefined
    : Math.floor((world.clock.now() - Date.parse(lastBackupAt)) / DAY);
}

backupTest("every write has the time of the last listed backup, until that expires", {}, async (rig) => {
  const agreements = new Set<boolean>();
  rig.world.store.listen(() => {
    const { lastBackupAt, restorePoints } = rig.status();
    agreements.add(lastBackupAt === restorePoints?.findLast(({ kind }) => kind === "Backup")?.dataTime);
  });
  const backup = await rig.createWithBackup();
  await rig.passTime(DAY);
  await rig.runTransfer({ kind: "Backup" });
  await rig.world.run(SWEEP);
  assertStringIncludes(
    await runPlugin(rig.world, restore, `orders --from=backup/${backup} --yes`),
    "Restored",
  );
  rig.edit({ backupPolicy: "None" });
  await rig.passTime(DAY);
  assertEquals(statusAge(rig), 1);
  await rig.passTime(15 * DAY);
  await rig.world.run(LIST);
  assertEquals([statusAge(rig), [...agreements]], [undefined, [true]]);
});

backupTest("a database that replaces a lost one does not inherit its last backup", {}, async (rig) => {
  const { world, status } = rig;
  await rig.createWithBackup("orders", { onMissing: "Recreate" });
  const { providerId, lastBackupAt } = status();
  const seen = new Set<string | undefined>();
  world.store.listen(() => {
    if (status().providerId !== providerId) seen.add(status().lastBackupAt);
  });
  world.cloud.remove(providerId!);
  await world.waitFor(() => rig.backupsInStatus().length === 2, 3 * SWEEP, 1_000);
  assertEquals([seen.size, seen.has(lastBackupAt)], [2, false]);
});

backupTest("the ages are known while a new process cannot list the bucket", {}, async (rig) => {
  await rig.createWithBackup();
  await rig.passTime(8 * DAY);
  await rig.passTime(DAY);
  rig.process.crash();
  rig.bucket.fault = "down";
  rig.world.clock.jumpWall(2 * DAY);
  const next = rig.start();
  await rig.world.run(SWEEP);
  assertEquals(ages(rig, next), [2, 3]);
  assertEquals(statusAge(rig), 2);
});

for (
  const spec of [{ backupPolicy: "None" }, { managementPolicy: "ObserveOnly" }] as const
) {
  backupTest(`a resource with ${JSON.stringify(spec)} has no ages`, {}, async (rig) => {
    await rig.createWithBackup();
    rig.edit(spec);
    await rig.world.run(SWEEP);
    assertEquals(ages(rig), []);
  });
}

const STOPS: Record<string, (rig: BackupRig) => unknown> = {
  "the resource is paused": ({ edit }) => edit({ paused: true }),
  "the class loses its backups": ({ configure }) => configure({}, { backups: undefined }),
  "the class is invalid": ({ configure }) => configure({ keep: "1m" }),
};
for (const [what, stop] of Object.entries(STOPS)) {
  backupTest(`the age keeps growing if ${what}, until the policy is None`, {}, async (rig) => {
    const { world } = rig;
    await rig.createWithBackup();
    await rig.passTime(DAY);
    stop(rig);
    await rig.passTime(2 * DAY);
    rig.process.crash();
    const next = rig.start();
    await world.run(SWEEP);
    assertEquals([ages(rig, next), rig.backupsInBucket().length], [[2, undefined], 2]);
    assertEquals(statusAge(rig), 2);
    const metrics = createMetrics({});
    metrics.attach(() => readOperator(next.operator, "working", world.clock));
    assertMatch(
      await metrics.render(),
      /backup_age_seconds\{class="gold".*backup_interval_seconds\{class="gold"\} 86400/s,
    );
    rig.edit({ backupPolicy: "None" });
    await world.run(SWEEP);
    assertEquals(ages(rig, next), []);
  });
}

backupTest("without trials, there is no age of verification", { verifyInterval: "0s" }, async (rig) => {
  rig.bucket.fault = "full";
  rig.create();
  await rig.world.available("orders");
  await rig.passTime(DAY);
  assertEquals(ages(rig), [1, undefined]);
});
