/** The plugin takes, lists, restores and copies backups. @module */
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { backup } from "../../../src/plugin/commands/backup.ts";
import { cancel } from "../../../src/plugin/commands/cancel.ts";
import { copy } from "../../../src/plugin/commands/copy.ts";
import { move } from "../../../src/plugin/commands/move.ts";
import { reconcile, rotate } from "../../../src/plugin/commands/requests.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { status } from "../../../src/plugin/commands/status.ts";
import { MINUTE } from "../../support/fleet.ts";
import { runPlugin } from "../../support/plugin.ts";
import { sample } from "../../support/sample.ts";
import { provisionSkipping } from "../../support/skips.ts";
import { requestTransfer } from "../../support/transfers/requests.ts";
import { type BackupRig, backupTest, DAY, LIST, SWEEP } from "./backup_rig.ts";

const LATEST = "--from=backup/latest";
const results = (rig: BackupRig) =>
  rig.status().transferHistory?.map(({ kind, phase }) => `${kind} ${phase}`);

backupTest("the latest backup of a missing database becomes a copy that gets no backups", {}, async (rig) => {
  const { world } = rig;
  await rig.createWithBackup("orders", { backupPolicy: "Scheduled", onMissing: "Report" });
  assertStringIncludes(await runPlugin(world, backup, "orders"), `backup/${rig.backupsInStatus()[1]}`);
  world.cloud.remove(rig.status().providerId!);
  await world.reaches("orders", "Ready", "False/ExternalMissing", 2 * SWEEP);
  await runPlugin(world, copy, `orders opened ${LATEST}`);
  assertEquals(rig.status("opened").internal!.copySource!.backup, rig.backupsInStatus()[1]);
  assertEquals(world.condition("opened", "BackedUp"), "False/BackupsDisabled");
});

backupTest("only a well-formed ID reaches the operator, listed or not", {}, async (rig) => {
  await rig.createWithBackup();
  for (const from of ["", "orders", "backup/monday"]) {
    await assertRejects(
      () => runPlugin(rig.world, copy, `orders opened --from=${from}`),
      Error,
      "no restore point",
    );
  }
  await assertRejects(() =>
    runPlugin(rig.world, restore, "orders --yes --from=backup/20200101T000000Z-123abc")
  );
  assertEquals([rig.status().transfer?.phase, rig.world.get("opened")], ["Refused", undefined]);
});

backupTest("the commands point out a failed trial and an earlier database", {}, async (rig) => {
  const { world } = rig;
  const value = {
    time: new Date(world.clock.now()).toISOString(),
    kind: "Schema",
    error: "A function is missing.",
  };
  rig.bucket.tamper(rig.fileOf(await rig.createWithBackup(), "trial"), { value });
  await world.run(LIST);
  assertMatch(await runPlugin(world, status, "orders"), /TrialFailed.*\nbackup\/\S+ +Backup +\d.* failed$/s);
  const id = rig.status().providerId!;
  await world.delete("orders");
  await provisionSkipping(world, id, { connectionSecretRef: {}, backupPolicy: "None" });
  assertStringIncludes(await runPlugin(world, status, "orders"), "(earlier database)");
  assertMatch(
    await runPlugin(world, restore, `orders --yes ${LATEST}`),
    /^Warning.*trial.*\nWarning.*earlier/,
  );
});

const DURING_BACKUP = [
  [restore, ` --yes ${LATEST}`, ["Restore Complete", "Backup Canceled"]],
  [move, " --yes", ["Move Complete", "Backup Canceled"]],
  [cancel, "", ["Backup Canceled"]],
  [backup, "", ["Backup Complete"]],
] as const;

for (const [command, flags, expected] of sample(DURING_BACKUP)) {
  backupTest(`${command.name} during a requested backup leads to ${expected}`, {}, async (rig) => {
    await rig.createWithBackup();
    rig.jobs.fate = (kind) => ["succeeds", kind === "Backup" ? 5 * MINUTE : 0];
    requestTransfer(rig.transfers, "orders", { kind: "Backup" });
    await rig.world.run(MINUTE);
    await runPlugin(rig.world, command, `orders${flags}`);
    assertEquals(results(rig), [...expected]);
  });
}

backupTest("backup replaces no restore, whether that is accepted yet or not", {}, async (rig) => {
  requestTransfer(rig.transfers, "orders", {
    kind: "Restore",
    point: `backup/${await rig.createWithBackup()}`,
  });
  rig.jobs.fate = () => ["succeeds", 2 * MINUTE];
  for (const ms of [MINUTE, SWEEP]) {
    await assertRejects(() => runPlugin(rig.world, backup, "orders"));
    await rig.world.run(ms);
  }
  assertEquals(results(rig), ["Restore Complete"]);
});

backupTest(
  "after onMissing: Recreate, backup/latest points to the lost data, which stays",
  {},
  async (rig) => {
    const { world } = rig;
    const lost = await rig.createWithBackup("orders", { onMissing: "Recreate" });
    world.cloud.remove(rig.status().providerId!);
    await world.waitFor(() => rig.backupsInStatus().length === 2, 3 * SWEEP, 1_000);
    await rig.passTime(15 * DAY);
    const advice = `--from=backup/${lost}`;
    assertStringIncludes(await runPlugin(world, restore, `orders --yes ${LATEST}`), advice);
    await runPlugin(world, restore, `orders --yes ${advice}`);
  },
);

for (const command of [backup, copy, move, reconcile, restore, rotate]) {
  backupTest(
    `${command.name} says once that nothing has answered while no operator runs`,
    {},
    async (rig) => {
      await rig.createWithBackup("orders", { connectionSecretRef: {} });
      rig.process.crash();
      const args = command === restore ? `orders ${LATEST}` : "orders";
      const lines: string[] = [];
      await assertRejects(
        () => runPlugin(rig.world, command, `${args} --timeout=90s`, lines),
        Error,
        "Timed out",
      );
      assertEquals(lines.filter((line) => line.startsWith("Nothing has answered")).length, 1);
    },
  );
}

backupTest(
  "frequent requests leave the scheduled backups, and backup names the one that it displaces",
  {},
  async (rig) => {
    await rig.createWithBackup();
    const outputs = [];
    for (let n = 0; n < 32; n++) {
      outputs.push(await runPlugin(rig.world, backup, "orders"));
      await rig.passTime(DAY / 4);
    }
    const named = outputs.map((text) => text.match(/(?<=backup\/)[\w-]+/g)!).map((ids) => [...new Set(ids)]);
    const [taken, displaced] = [named.map(([id]) => id!), named.flatMap((ids) => ids.slice(1))];
    assertEquals(displaced, taken.slice(0, 2));
    assertEquals(rig.backupsInBucket().filter((id) => taken.includes(id)), taken.slice(2));
    assertEquals(rig.backupsInBucket().filter((id) => !taken.includes(id)).length, 9);
  },
);

backupTest("a request that a wrong clock has expired is refused with both times", {}, async (rig) => {
  await rig.createWithBackup();
  rig.world.processes[0]!.clock.skewMs = 120 * MINUTE;
  const { message } = await assertRejects(() => runPlugin(rig.world, backup, "orders"), Error);
  const [requested, seen] = message.match(/\d{4}-[\d-]+T[\d:.]+Z/g)!.map(Date.parse);
  assertEquals(Math.round((seen! - requested!) / MINUTE), 120);
});
