/**
 * Clusters that share a bucket, its prefix and its key: a rehearsal, staging, and a cluster that replaces another.
 *
 * @module
 */
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { guardedBucket } from "../../../src/account/backups/guarded_bucket.ts";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { END_MARKER, FILES } from "../../../src/backups/layout.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { MINUTE } from "../../support/fleet.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { followSkipAdvice } from "../../support/skips.ts";
import { FakeBucket } from "../../support/transfers/bucket.ts";
import { NEIGHBOR, type NeighborOptions, startNeighbor } from "../../support/transfers/neighbor.ts";
import { recoveryOf, requestTransfer } from "../../support/transfers/requests.ts";
import { exitsWith, type LossRig, lossTest } from "../recovery/loss_rig.ts";
import { DAY, LIST, SWEEP } from "./backup_rig.ts";

const FIRST = "cluster-1";

const folder = ({ bucket }: LossRig, cluster: string) =>
  [...bucket.objects].filter(([key]) => key.startsWith(`${cluster}/`));
const report = ({ classes }: LossRig) => classes.get("gold")!.status!.backups!;
const message = ({ classes }: LossRig) =>
  classes.get("gold")!.status!.conditions!.find(({ type }) => type === "BackupsReady")!.message;

/** Starts a second cluster with one resource, and gives that a minute. */
async function neighborWith(
  { transfers, world }: LossRig,
  name: string,
  options: Partial<NeighborOptions> = {},
) {
  const neighbor = startNeighbor(transfers, world.clock, {
    className: "gold",
    ageIdentity: "first",
    fail: world.fail,
    ...options,
  });
  neighbor.world.cluster.create("default", name, { connectionSecretRef: {}, recoveryWindow: "0s" });
  await world.run(MINUTE);
  return neighbor;
}

/** Recovers `orders` in a second cluster, which then backs it up. */
async function rehearse(rig: LossRig) {
  const rehearsal = await neighborWith(rig, "orders", { previousClusters: [FIRST], backups: { keep: "1d" } });
  requestTransfer(rehearsal.transfers, "orders", recoveryOf(rehearsal.transfers, "orders")!);
  await rehearsal.world.reaches("orders", "BackedUp", "True/BackedUp", SWEEP);
  return rehearsal;
}

lossTest("a rehearsal that erases its resource leaves production's data", async (rig, backup) => {
  const before = folder(rig, FIRST);
  using rehearsal = await rehearse(rig);
  await rehearsal.world.delete("orders");
  await rig.lose();
  await rig.passTime(2 * DAY);
  assertEquals(folder(rig, FIRST), before);
  assertEquals(folder(rig, NEIGHBOR).map(([key]) => key.split("/").at(-1)), [END_MARKER]);
  rig.loseServerAndCluster();
  await exitsWith(1, rig);
  assertEquals(rig.status().recoveryBlock, { clusters: [NEIGHBOR], point: `backup/${backup}` });
  await exitsWith(0, rig, `--ignore-cluster=${NEIGHBOR}`);
});

lossTest("recover notices a rehearsal's backup that is newer than the status", async (rig) => {
  await rig.lose();
  using _ = await rehearse(rig);
  assert(rig.status().recoveryPoint);
  // The class answers the command's request long before the resource has written its status.
  const { cluster } = rig.world;
  cluster.fault = ({ verb, phase }) => {
    const isAsked = ANNOTATION.transfer in (rig.world.get("orders")!.metadata.annotations ?? {});
    if (verb === "patchStatus" && phase === "before" && !isAsked) throw new KubeError("network", "reset");
  };
  assertStringIncludes(await exitsWith(1, rig), NEIGHBOR);
  assertEquals(rig.writableServers(), ["a"]);
});

lossTest("a marker with another key blocks a recovery only if it is newer than the backup", async (rig) => {
  using staging = await neighborWith(rig, "orders", { ageIdentity: "another" });
  await followSkipAdvice(staging.world);
  await staging.world.available("orders");
  await rig.lose();
  await exitsWith(1, rig);
  await rig.bringBack("a");
  await rig.runTransfer({ kind: "Backup" });
  await rig.lose();
  await exitsWith(0, rig);
});

lossTest("recover takes nothing while another cluster's folder cannot be listed", async (rig) => {
  using _ = await neighborWith(rig, "sales");
  await rig.lose();
  rig.bucket.fails = (request) => request.includes(NEIGHBOR);
  await exitsWith(1, rig);
  rig.bucket.fails = () => false;
  await exitsWith(0, rig);
});

lossTest(
  "a rehearsal's later backups do not keep a new cluster from its surviving database",
  async (rig, backup) => {
    const { providerId } = rig.status();
    using _ = await rehearse(rig);
    rig.world.replaceCluster();
    rig.configure({}, { recovery: { previousClusters: [FIRST] } });
    rig.start();
    await rig.world.available("orders");
    assertEquals([rig.status().providerId, rig.backupsInStatus()], [providerId, [backup]]);
  },
);

lossTest("a new resource finds another cluster's backups that the last list lacks", async (rig) => {
  using _ = await neighborWith(rig, "sales");
  rig.create("sales");
  await rig.assertAwaitsRecovery("sales");
  await rig.world.run(LIST);
  const [other] = report(rig).otherClusters;
  assertEquals([other!.id, other!.databases, other!.server?.startsWith("x.")], [NEIGHBOR, 1, true]);
});

lossTest(
  "beside a running staging cluster, a rebuilt one names both, and gets production's data",
  async (rig) => {
    using staging = await neighborWith(rig, "orders");
    await followSkipAdvice(staging.world);
    await rig.world.run(MINUTE);
    await rig.runTransfer({ kind: "Backup" });
    const backup = rig.backupsInStatus().at(-1);
    await staging.world.reaches("orders", "BackedUp", "True/BackedUp", SWEEP);
    rig.loseServerAndCluster();
    rig.configure({});
    await rig.assertAwaitsRecovery();
    assertEquals([FIRST, NEIGHBOR].filter((id) => !rig.world.message("orders").includes(`"${id}"`)), []);
    rig.configure({}, { recovery: { previousClusters: [FIRST] } });
    await rig.assertAwaitsRecovery();
    assertEquals(rig.status().recoveryPoint, `backup/${backup}`);
    await rig.recover();
  },
);

lossTest("a database that another cluster has purged causes no wait", async (rig) => {
  using staging = await neighborWith(rig, "sales");
  await staging.world.delete("sales");
  await rig.createWithBackup("sales");
});

lossTest(
  "another cluster's unreadable, numerous or denied objects do not change BackupsReady",
  async (rig) => {
    const before = message(rig);
    using _ = await neighborWith(rig, "sales", { ageIdentity: "another" });
    await rig.world.run(LIST);
    assertEquals([message(rig), report(rig).unrecoveredCount], [before, 0]);
    rig.bucket.maxListed = 20;
    for (let n = 0; n < 30; n++) rig.bucket.tamper(`${NEIGHBOR}/${n}`);
    await rig.world.run(LIST);
    await rig.createWithBackup("third");
    rig.bucket.fails = (request) => request.includes(NEIGHBOR);
    await rig.world.run(LIST);
    assertEquals([message(rig), await rig.runTransfer({ kind: "Backup" })], [before, "Complete"]);
  },
);

lossTest(
  "a previous cluster's backups stay, and this one takes its own and keeps the end marker",
  async (rig, backup) => {
    const { world, bucket } = rig;
    rig.edit({ recoveryWindow: "0s" });
    world.replaceCluster();
    bucket.objects.delete(rig.fileOf(backup, "trial"));
    const before = folder(rig, FIRST);
    rig.configure({}, { recovery: { previousClusters: [FIRST] } });
    rig.start();
    assert(await rig.verified() !== backup);
    const started = rig.jobs.started;
    await world.run(LIST);
    assertEquals([bucket.having(FILES.trial).length, rig.jobs.started], [1, started]);
    await world.delete("orders");
    await rig.passTime(15 * DAY);
    assertEquals([folder(rig, FIRST), report(rig).unrecoveredCount], [before, 0]);

    rig.loseServerAndCluster();
    await rig.createWithBackup();
  },
);

lossTest(
  "a class that gets its bucket late lists the lost database, and does not offer to remove it",
  async (rig) => {
    const { providerId } = rig.status();
    const recovery = { previousClusters: [FIRST] };
    rig.world.waive("await-recovery", "the class has no bucket");
    rig.loseServerAndCluster();
    rig.configure({}, { recovery, backups: undefined });
    await rig.world.available("orders");
    rig.configure({}, { recovery });
    await rig.world.run(SWEEP);
    assertEquals([report(rig).complete, report(rig).unrecovered.map(({ id }) => id)], [true, [providerId]]);
    assert(!message(rig).includes(FIRST), message(rig));
  },
);

lossTest(
  "a class is not Ready while another cluster's folder cannot be listed for a new resource",
  async (rig) => {
    using _ = await neighborWith(rig, "sales");
    rig.bucket.fails = (request) => request.includes(NEIGHBOR);
    rig.create("sales");
    await rig.world.run(MINUTE);
    assertEquals([rig.classes.condition("gold", "Ready"), rig.backupsReady()], [
      "False/BucketUnavailable",
      "True/Available",
    ]);
    rig.bucket.fails = () => false;
    await rig.assertAwaitsRecovery("sales");
    assertEquals(rig.classes.condition("gold", "Ready"), "True/Available");
  },
);

Deno.test("no change leaves the cluster's folder", async () => {
  const [clock, { signal }] = [new ManualClock(), new AbortController()];
  const fake = new FakeBucket(clock);
  const open = await fake.open("", { ageIdentity: "key" });
  const bucket = guardedBucket(open, "prod", clock, () => {});
  for (const folder of ["x", "prod-2/x", "prod/../x"]) {
    await assertRejects(() => bucket.write(folder, {}, signal));
    await assertRejects(() => bucket.delete(folder, signal));
    await assertRejects(() => bucket.abortUploads(folder, signal));
    await assertRejects(() => bucket.streamerEnv({ direction: "upload", folder, sourceBytes: 0 }));
  }
  for (const id of ["", "..", "a/b"]) assertThrows(() => guardedBucket(open, id, clock, () => {}));
  assertEquals(fake.requests, []);
});
