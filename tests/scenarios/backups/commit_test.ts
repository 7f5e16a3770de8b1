/**
 * The bucket gets a manifest or a trial's result only for what a Job is known to have done.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { ScheduledKind } from "../../../src/api/transfer.ts";
import { FILES } from "../../../src/backups/layout.ts";
import type { JobState } from "../../../src/kube/jobs_port.ts";
import { MINUTE } from "../../support/fleet.ts";
import { type BackupRig, backupTest, SWEEP } from "./backup_rig.ts";

type Change = (job: JobState) => JobState | undefined;

/** Changes what the operator reads of a Job once it has begun to commit. */
function changeJobAtCommit({ jobs, status }: BackupRig, kind: ScheduledKind, change: Change): void {
  const get = jobs.get.bind(jobs);
  jobs.get = async (name) => {
    const [job, transfer] = [await get(name), status().internal?.scheduledTransfer];
    return job && transfer?.kind === kind && transfer.phase === "Committing" ? change(job) : job;
  };
}

const CHANGES: Record<string, Change> = {
  "has vanished": () => undefined,
  "turns out to have failed": (job) => ({ ...job, phase: "Failed" }),
  "has lost its pod": () => ({ phase: "Succeeded" }),
};

for (const [what, change] of Object.entries(CHANGES)) {
  backupTest(`a backup whose Job ${what} before the commit gets no manifest`, {}, async (rig) => {
    changeJobAtCommit(rig, "ScheduledBackup", change);
    rig.create();
    await rig.world.reaches("orders", "BackedUp", "False/BackupFailed");
    assertEquals(rig.backupsInBucket(), []);
  });
}

backupTest("a failed trial whose Job has vanished before the commit does not pass", {}, async (rig) => {
  rig.jobs.fate = () => ["unloadable", 0];
  changeJobAtCommit(rig, "Trial", () => undefined);
  rig.create();
  await rig.world.reaches("orders", "BackedUp", "False/TrialFailed");
  assertEquals(rig.bucket.having(FILES.trial), []);
});

backupTest("a trial whose backup is damaged meanwhile records no result", {}, async (rig) => {
  const { world, bucket } = rig;
  rig.jobs.fate = (kind) => ["succeeds", kind === "Trial" ? SWEEP : 0];
  rig.create();
  await rig.reach("Trial");
  bucket.tamper(rig.fileOf("", "manifest"));
  await world.waitFor(() => world.events.some(({ reason }) => reason === "TrialFailed"), 2 * SWEEP, 1_000);
  assertEquals(bucket.having(FILES.trial), []);
});

backupTest("a repeated commit leaves the manifest as it is", {}, async (rig) => {
  const { world, bucket } = rig;
  bucket.latencyMs = 1_000;
  rig.create();
  await world.waitFor(() => rig.backupsInBucket().length === 1, MINUTE);
  const key = rig.fileOf("", "manifest");
  const written = bucket.objects.get(key);
  rig.process.restart();
  await rig.verified();
  assertEquals(bucket.objects.get(key), written);
});

backupTest("a database that changes its owner while a backup is prepared is not dumped", {}, async (rig) => {
  const { world } = rig;
  world.cloud.configure({ latencyMs: 200 });
  rig.create();
  await rig.reach("ScheduledBackup", "Preparing");
  const id = rig.status().providerId!;
  world.cloud.edit(id, { tags: { ...world.database(id)!.tags, [TAG.uid]: "another" } });
  await world.run(SWEEP);
  assertEquals([rig.jobs.started, rig.backupsInBucket()], [0, []]);
});
