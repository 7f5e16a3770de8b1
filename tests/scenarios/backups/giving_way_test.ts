/**
 * Scheduled backups and trials hold up nothing else.
 *
 * @module
 */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { databaseOf, MINUTE } from "../../support/fleet.ts";
import { requestTransfer, restoreOf } from "../../support/transfers/requests.ts";
import { type BackupRig, backupTest, DAY, SWEEP } from "./backup_rig.ts";

/** Each of these ends within a minute, while the scheduled Job would take five. */
const WORK: Record<string, (rig: BackupRig) => Promise<void>> = {
  "a restore": async ({ runTransfer, transfers }) =>
    assertEquals(await runTransfer(restoreOf(transfers, "source")), "Complete"),
  "a move": async ({ runTransfer }) => assertEquals(await runTransfer({ kind: "Move" }), "Complete"),
  "a requested backup": async ({ runTransfer }) =>
    assertEquals(await runTransfer({ kind: "Backup" }), "Complete"),
  "a deletion": ({ world }) => world.delete("orders"),
  "a repair": ({ world, status }) => {
    world.cloud.edit(status().providerId!, { sizeGb: 5 });
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "now" });
    return world.waitFor(() => databaseOf(world, "orders").sizeGb === 20);
  },
  "a rotation": ({ world }) => {
    const password = () => world.secrets.read("orders-connection")!["password"];
    const before = password();
    world.cluster.annotate("default", "orders", { [ANNOTATION.rotatePassword]: "now" });
    return world.waitFor(() => password() !== before);
  },
};

for (const kind of ["ScheduledBackup", "Trial"] as const) {
  for (const [what, work] of Object.entries(WORK)) {
    backupTest(`${what} does not wait for a ${kind}`, {}, async (rig) => {
      const { world, jobs } = rig;
      await rig.createWithBackup("source");
      jobs.fate = (each) => ["succeeds", each === kind ? 5 * MINUTE : 0];
      rig.create();
      await rig.reach(kind);
      jobs.fate = () => ["succeeds", 0];
      const began = world.clock.now();
      await work(rig);
      assert(world.clock.now() - began < MINUTE);
      await world.run(SWEEP);
      assertEquals([rig.transfers.leftovers(), world.events.filter(({ reason }) => /Failed/.test(reason))], [
        [],
        [],
      ]);
      assertEquals(world.condition("orders", "BackedUp"), what === "a deletion" ? "none" : "True/BackedUp");
    });
  }

  backupTest(`a ${kind} is cleaned up after its database is dropped`, {}, async (rig) => {
    const { world, jobs } = rig;
    jobs.fate = (each) => ["succeeds", each === kind ? 20 * MINUTE : 0];
    rig.create("orders", { onMissing: "Report" });
    await rig.reach(kind);
    world.cloud.remove(rig.status().providerId!);
    await world.run(30 * MINUTE);
    assertEquals([rig.status().internal?.scheduledTransfer, jobs.existing.size], [undefined, 0]);
  });
}

backupTest(
  "a check can be confirmed after backups and trials",
  { interval: "1m", verifyInterval: "1m" },
  async (rig) => {
    const intent = { kind: "Restore", point: `backup/${await rig.createWithBackup()}` } as const;
    await rig.runTransfer(intent, "orders", { generation: undefined });
    const { transfer } = rig.status();
    assert(transfer?.phase === "Checked");
    await rig.world.waitFor(() => rig.jobs.started === 5, SWEEP);
    assertEquals(rig.status().transfer, transfer);
    assertEquals(await rig.runTransfer(intent, "orders", { generation: transfer.generation }), "Complete");
  },
);

backupTest("after a move, the Secret gets its new address before the next backup begins", {}, async (rig) => {
  const { world, status } = rig;
  await rig.createWithBackup();
  const secret = () => world.secrets.read("orders-connection");
  const before = secret();
  let atStart: typeof before;
  world.store.listen(() => {
    if (status().internal?.scheduledTransfer !== undefined) atStart ??= secret();
  });
  assertEquals(await rig.runTransfer({ kind: "Move" }), "Complete");
  await world.run(MINUTE);
  assertNotEquals(secret(), before);
  assertEquals(atStart, secret());
});

backupTest("each due backup gives way to lock waits three times, and that is no failure", {
  verifyInterval: "0s",
}, async (rig) => {
  const { world, jobs } = rig;
  jobs.fate = () => ["blocks", 2_000];
  rig.create();
  await rig.reach("ScheduledBackup");
  await world.run(MINUTE / 3);
  assertEquals(
    [jobs.started, rig.status().internal?.scheduledTransfer],
    [1, undefined],
    "the migration gets some time",
  );
  await world.run(SWEEP);
  assertEquals([jobs.started, rig.backupsInBucket().length], [4, 1]);
  await rig.passTime(DAY);
  assertEquals([jobs.started, rig.backupsInBucket().length], [8, 2]);
  assertEquals(world.events.filter(({ type }) => type === "Warning"), []);
});

for (const kind of ["Backup", "Move"] as const) {
  const outcome = kind === "Backup" ? "a fourth waits for it" : "a move still comes first";
  backupTest(`a scheduled dump gives way to three requested backups, and ${outcome}`, {
    verifyInterval: "0s",
  }, async (rig) => {
    const { world, jobs } = rig;
    jobs.fate = (each) => ["succeeds", each === "ScheduledBackup" ? 20 * MINUTE : 0];
    rig.create();
    for (const count of [1, 2, 3]) {
      await rig.reach("ScheduledBackup");
      assertEquals([await rig.runTransfer({ kind: "Backup" }), rig.backupsInBucket().length], [
        "Complete",
        count,
      ]);
    }
    await rig.reach("ScheduledBackup");
    requestTransfer(rig.transfers, "orders", { kind });
    await world.waitFor(() => rig.status().transferHistory!.length === 4, 30 * MINUTE, 1_000);
    assertEquals([rig.status().transfer!.phase, rig.backupsInBucket().length], [
      "Complete",
      kind === "Backup" ? 5 : 3,
    ]);
  });
}
