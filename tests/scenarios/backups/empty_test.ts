/** Backups of a database that has no data yet, or no longer. @module */
import { assertEquals, assertRejects } from "@std/assert";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { HOUR } from "../../support/fleet.ts";
import { runPlugin } from "../../support/plugin.ts";
import { backupsIn } from "../../support/points.ts";
import { backupTest, DAY, SWEEP } from "./backup_rig.ts";

backupTest(
  "empty backups get no trial, and follow at doubling times",
  { interval: "5h", keep: "5h" },
  async (rig) => {
    const { world, jobs } = rig;
    rig.dropTables();
    rig.create();
    await world.run(SWEEP);
    const hours = [];
    for (let hour = 1; hour <= 17; hour++) {
      const before = jobs.started;
      await world.run(HOUR);
      if (jobs.started > before) hours.push(hour);
    }
    assertEquals([hours, jobs.started], [[1, 3, 7, 12, 17], 6]);
    assertEquals([world.condition("orders", "BackedUp"), backupsIn(rig.status())!.at(-1)!.empty], [
      "True/BackedUp",
      true,
    ]);
  },
);

backupTest("the first backup with data is tried at once, and ends the short waits", {}, async (rig) => {
  rig.transfers.oracle.emptyMs = SWEEP;
  rig.jobs.fate = () => ["unloadable", 0];
  rig.create();
  await rig.world.run(HOUR + SWEEP);
  assertEquals(rig.world.condition("orders", "BackedUp"), "False/TrialFailed");
  await rig.passTime(DAY - HOUR);
  assertEquals(backupsIn(rig.status())!.map(({ empty }) => empty), [true, undefined]);
});

backupTest("empty backups never displace the newest one with data", { verifyInterval: "0s" }, async (rig) => {
  const { world } = rig;
  rig.create();
  await world.run(SWEEP);
  await rig.runTransfer({ kind: "Backup" });
  const withData = rig.backupsInBucket()[1]!;
  rig.dropTables();
  await rig.passTime(DAY);
  for (let n = 0; n < 31; n++) {
    await rig.runTransfer({ kind: "Backup" });
    await world.run(10_000);
  }
  rig.jobs.fate = (kind) => [kind === "Copy" ? "succeeds" : "fails", 0];
  await rig.passTime(15 * DAY);
  assertEquals([rig.backupsInBucket()[0], rig.backupsInBucket().length], [withData, 3]);
});

backupTest(
  "backup/latest is refused if a scheduled backup has followed the loss of all tables",
  {},
  async (rig) => {
    const { world } = rig;
    rig.jobs.fate = () => ["succeeds", 10_000];
    rig.create();
    await world.waitFor(
      () => world.get("orders")?.status?.internal?.scheduledTransfer !== undefined,
      SWEEP,
      100,
    );
    rig.jobs.pendingMs = 5_000;
    // The first scheduled backup gives way to this one, and runs again afterward.
    await rig.runTransfer({ kind: "Backup" });
    rig.dropTables();
    await world.run(SWEEP);
    const { message } = await assertRejects(
      () => runPlugin(world, restore, "orders --from=backup/latest --yes"),
      Error,
    );
    await runPlugin(world, restore, `orders ${/--from=[\w/-]+/.exec(message)} --yes`);
    const restores = rig.status().transferHistory!.filter(({ kind }) => kind === "Restore");
    assertEquals(restores.map(({ phase, source }) => [phase, source.backup]), [[
      "Complete",
      rig.backupsInBucket()[0],
    ]]);
  },
);
