/** Which kind of trial a backup gets, and what its result replaces. @module */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { GIB } from "../../../src/api/quantity.ts";
import { FILES } from "../../../src/backups/layout.ts";
import type { Manifest } from "../../../src/backups/manifest.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { backupsIn } from "../../support/points.ts";
import { lossTest } from "../recovery/loss_rig.ts";
import { type BackupRig, backupTest, DAY, SWEEP } from "./backup_rig.ts";

const FULL = { verifyMaxSizeGb: 1 };

/** Returns the reason of `BackedUp`, and then the trials of the listed backups. */
function trials({ world, status }: BackupRig): string[] {
  const results = backupsIn(status())!.flatMap(({ trial, verifiedAt }) =>
    trial === undefined ? [] : `${trial} ${verifiedAt ? "passed" : "failed"}`
  );
  return [world.condition("orders", "BackedUp"), ...results];
}

/** Makes all later backups those of a database of 2 GiB. */
function grow({ bucket }: BackupRig): void {
  bucket.listeners.push((verb, key, value) => {
    if (verb === "write" && key.endsWith(FILES.manifest)) (value as Manifest).database.usedBytes = 2 * GIB;
  });
}

backupTest("a class can turn trials off", { verifyInterval: "0s" }, async (rig) => {
  rig.create();
  await rig.world.run(SWEEP);
  assertEquals([trials(rig), rig.jobs.started], [["True/BackedUp"], 1]);
});

backupTest("a trial loads rows only once the class allows that", {}, async (rig) => {
  rig.jobs.fate = () => ["badRows", 0];
  await rig.createWithBackup();
  assertEquals(trials(rig), ["True/BackedUp", "Schema passed"]);
  rig.configure(FULL);
  await rig.world.run(SWEEP);
  assertEquals(trials(rig), ["False/TrialFailed", "Full failed"]);
});

for (const [verifyMaxSizeGb, result] of [[0, "Schema passed"], [2, "Full passed"]] as const) {
  backupTest(
    `schema trials replace no full ones until the limit becomes ${verifyMaxSizeGb}`,
    FULL,
    async (rig) => {
      await rig.createWithBackup();
      rig.jobs.fate = () => ["badRows", 0];
      await rig.passTime(8 * DAY);
      grow(rig);
      rig.jobs.fate = () => ["succeeds", 0];
      for (const days of [15, 13]) await rig.passTime(days * DAY);
      assertEquals(trials(rig), [
        "False/TrialFailed",
        "Full passed",
        "Full failed",
        "Schema passed",
        "Schema passed",
      ]);
      rig.configure({ verifyMaxSizeGb });
      await rig.world.run(2 * SWEEP);
      assertEquals(trials(rig), ["True/BackedUp", "Schema passed", result]);
    },
  );
}

backupTest("a lower limit does not overwrite a backup's full trial", { verifyMaxSizeGb: 2 }, async (rig) => {
  grow(rig);
  rig.jobs.fate = () => ["badRows", 0];
  rig.create();
  await rig.world.run(SWEEP);
  rig.configure({ ...FULL, verifyInterval: "1m" });
  await rig.world.run(SWEEP);
  assertEquals(trials(rig), ["False/TrialFailed", "Full failed"]);
});

const AFTER_FULL_DISK: Record<string, readonly [(rig: BackupRig) => unknown, string]> = {
  "verifyInterval has passed": [({ passTime }) => passTime(DAY), "Full passed"],
  "verifyInterval is shortened": [({ configure }) => configure({ verifyInterval: "1h" }), "Full passed"],
  "the limit is lowered": [({ configure }) => configure({ verifyMaxSizeGb: 0 }), "Schema passed"],
};
for (const [what, [happen, result]] of Object.entries(AFTER_FULL_DISK)) {
  backupTest(`no trial follows one that filled the disk until ${what}`, FULL, async (rig) => {
    const { world, jobs } = rig;
    jobs.fate = () => ["fillsDisk", 2_000];
    rig.create();
    await rig.reach("Trial");
    jobs.fate = () => ["succeeds", 0];
    // The next process finds the server down before it sees the Job's result.
    const server = rig.transfers.servers.of("a")!;
    server.stop();
    rig.process.restart();
    await world.run(SWEEP);
    server.bringBack();
    await rig.passTime(6 * DAY);
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "now" });
    await rig.runTransfer({ kind: "Backup" });
    await world.run(SWEEP);
    assertEquals([trials(rig), rig.transfers.leftovers()], [["False/TrialFailed"], []]);
    await happen(rig);
    await world.run(SWEEP);
    assertEquals(trials(rig), ["True/BackedUp", result]);
  });
}

backupTest("a trial whose Job cannot be read does not block a deletion", {}, async (rig) => {
  rig.create();
  await rig.reach("Trial");
  rig.jobs.get = () => Promise.reject(new KubeError("forbidden", "The operator cannot get Jobs"));
  await rig.world.delete("orders", SWEEP, 1_000);
  assertEquals(rig.transfers.leftovers(), []);
});

const FINDING = "A restore can lack rows of the extension jobs.";

backupTest("a trial's finding survives a restart, and a requested backup clears it", {}, async (rig) => {
  const { world, transfers } = rig;
  transfers.finding = FINDING;
  rig.create();
  await rig.reach("Trial");
  rig.process.restart();
  await rig.verified();
  assertEquals(trials(rig), ["False/NeedsAdministrator", "Schema passed"]);
  assertStringIncludes(world.message("orders", "BackedUp"), FINDING);

  transfers.finding = undefined;
  await rig.passTime(DAY);
  assertEquals([trials(rig), rig.backupsInBucket().length], [
    ["False/NeedsAdministrator", "Schema passed"],
    2,
  ]);
  for (let n = 0; n < 2; n++) {
    await rig.runTransfer({ kind: "Backup" });
    await world.run(SWEEP);
    assertEquals(trials(rig), ["True/BackedUp", "Schema passed", "Schema passed"]);
  }
});

backupTest("a trial's finding hides no other problem, and ends with the class's trials", {}, async (rig) => {
  const { world, jobs } = rig;
  const request = () => rig.runTransfer({ kind: "Backup" }).then(() => world.run(SWEEP));
  rig.transfers.finding = FINDING;
  jobs.fate = () => ["unloadable", 0];
  rig.create();
  await world.run(SWEEP);
  assertEquals(trials(rig), ["False/TrialFailed", "Schema failed"]);
  jobs.fate = () => ["succeeds", 0];
  await request();
  assertEquals(world.condition("orders", "BackedUp"), "False/NeedsAdministrator");
  jobs.fate = (kind) => [kind === "Trial" ? "killed" : "succeeds", 0];
  await request();
  assertEquals(world.condition("orders", "BackedUp"), "False/TrialFailed");
  rig.configure({ verifyInterval: "0s" });
  await world.run(SWEEP);
  assertEquals(world.condition("orders", "BackedUp"), "True/BackedUp");
});

backupTest(
  "a failed trial of a backup that needs the template links to the guide on updates",
  {},
  async (rig) => {
    rig.bucket.listeners.push((verb, key, value) => {
      if (verb === "write" && key.endsWith(FILES.manifest)) (value as Manifest).prerequisites = "template";
    });
    rig.jobs.fate = () => ["unloadable", 0];
    rig.create();
    await rig.world.run(SWEEP);
    assertStringIncludes(rig.world.message("orders", "BackedUp"), "use-extensions.md#update-an-extension");
  },
);

lossTest("a trial's finding does not change the backup that a recovery chooses", async (rig) => {
  rig.transfers.finding = FINDING;
  await rig.passTime(8 * DAY);
  assertEquals(rig.world.condition("orders", "BackedUp"), "False/NeedsAdministrator");
  await rig.lose();
  assertEquals(rig.status().recoveryPoint, backupsIn(rig.status())!.at(-1)!.name);
});
