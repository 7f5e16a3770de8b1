/**
 * A cluster is rebuilt from Git, whose class may lack the lost cluster's ID or have the wrong URL.
 *
 * @module
 */
import { assertEquals, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { Manifest } from "../../../src/backups/manifest.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { runPlugin } from "../../support/plugin.ts";
import { followSkipAdvice } from "../../support/skips.ts";
import { MISTYPED_URL } from "../../support/transfers/bucket.ts";
import { SWEEP } from "../backups/backup_rig.ts";
import { exitsWith, follow, type LossRig, lossTest } from "./loss_rig.ts";

const loaded = ({ status }: LossRig) => status().transferHistory?.[0]?.source.backup;

/** Loses the second cluster with the server `b`, and starts a third that lists only the first. Returns the second's ID. */
function loseSecond(rig: LossRig): string {
  rig.server("b").lose();
  rig.loseServerAndCluster();
  rig.setPreviousClusters(0);
  return rig.world.kube.previousClusters[1]!;
}

/** Recovers `orders` in a second cluster, and returns the ID of its backup there. */
async function recoverInSecond(rig: LossRig): Promise<string> {
  rig.loseServerAndCluster();
  await exitsWith(0, rig);
  await rig.world.run(SWEEP);
  return rig.backupsInStatus().at(-1)!;
}

lossTest("recover takes nothing until the class lists the cluster with the newest backup", async (rig) => {
  const newest = await recoverInSecond(rig);
  const second = loseSecond(rig);
  const output = await exitsWith(1, rig);
  assertStringIncludes(rig.status().recoveryProblem!, `"${second}" (20`);
  assertNotMatch(output, /"kubectl (patch|edb recover|edb restore)/);
  assertEquals([rig.status().recoveryPoint, loaded(rig)], [undefined, undefined]);
  await exitsWith(1, rig, `--ignore-cluster=${rig.world.kube.previousClusters[0]}`);
  await assertRejects(() => runPlugin(rig.world, restore, "orders --from=backup/latest --yes"));
  rig.setPreviousClusters(0, 1);
  await exitsWith(0, rig);
  assertEquals(loaded(rig), newest);
});

lossTest("--ignore-cluster takes the older data, and the notes come before the plan", async (rig, older) => {
  const newest = await recoverInSecond(rig);
  const second = loseSecond(rig);
  const [flag] = /--ignore-cluster=[\w-]+/.exec(await exitsWith(1, rig))!;
  const [notes] = (await exitsWith(0, rig, flag)).split("RESTORE POINT");
  assertEquals([notes!.includes(second), loaded(rig)], [true, older]);
  // The choice can still be corrected.
  await rig.world.run(SWEEP);
  rig.setPreviousClusters(0, 1);
  assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${newest}` }), "Complete");
});

lossTest("restore takes an older backup that a person names", async (rig, older) => {
  await recoverInSecond(rig);
  loseSecond(rig);
  await rig.assertAwaitsRecovery();
  await runPlugin(rig.world, restore, `orders --from=backup/${older} --yes`);
  assertEquals(loaded(rig), older);
});

/** What a second cluster can do instead of backing up `orders` under its name. */
const USES: Record<string, (rig: LossRig) => Promise<unknown>> = {
  async skipped({ world }) {
    await followSkipAdvice(world);
    await world.available("orders");
  },
  async purged(rig) {
    rig.edit({ backupPolicy: "None", recoveryWindow: "0s" });
    await exitsWith(0, rig);
    await rig.world.delete("orders");
  },
  async renamed(rig) {
    rig.edit({ backupPolicy: "None", deletionPolicy: "Retain" });
    await exitsWith(0, rig);
    const { providerId } = rig.status();
    await rig.world.delete("orders");
    await rig.createWithBackup("sales", { providerId });
    await rig.world.delete("sales");
  },
};
for (const [what, use] of Object.entries(USES)) {
  lossTest(`recover takes nothing if an unlisted cluster has ${what} the database`, async (rig) => {
    rig.loseServerAndCluster();
    await rig.assertAwaitsRecovery();
    await use(rig);
    const second = loseSecond(rig);
    if (rig.world.get("orders") === undefined) rig.create();
    await exitsWith(1, rig);
    assertEquals([rig.status().recoveryBlock?.clusters, loaded(rig)], [[second], undefined]);
  });
}

lossTest("recover takes nothing if another tenant has a later backup", async (rig, older) => {
  await rig.runTransfer({ kind: "Backup" });
  await rig.lose();
  const key = rig.fileOf(rig.backupsInBucket().at(-1)!, "manifest");
  const value = structuredClone(rig.bucket.objects.get(key)!.value) as Manifest;
  value.database.tags[TAG.namespaceUid] = "another";
  rig.bucket.tamper(key, { value });
  const output = await exitsWith(1, rig);
  assertEquals(output.includes(rig.backupsInBucket().at(-1)!), false);
  assertEquals(await follow(rig, output), older);
});

lossTest("a resource that started empty offers no older backup than an unlisted cluster's", async (rig) => {
  const { world, classes } = rig;
  const newest = await recoverInSecond(rig);
  const second = loseSecond(rig);
  world.waive("await-recovery", "The operator cannot know of the bucket");
  classes.apply("gold", { provider: "postgres" }, { isDefault: true });
  await world.available("orders");
  rig.setPreviousClusters(0);
  assertNotMatch(await exitsWith(1, rig), /--from=/);
  assertStringIncludes(world.message("orders"), second);
  rig.setPreviousClusters(0, 1);
  assertEquals(await follow(rig, await exitsWith(1, rig)), newest);
  await exitsWith(0, rig);
});

for (const [what, url] of Object.entries({ "a mistyped prefix": MISTYPED_URL, "no bucket": undefined })) {
  lossTest(`recover fails for a listed cluster if the class has ${what}`, async (rig, backup) => {
    const { world } = rig;
    world.waive("await-recovery", "The operator cannot know of the backups");
    rig.edit({ backupPolicy: "None" });
    rig.loseServerAndCluster();
    const recovery = { previousClusters: [...world.kube.previousClusters] };
    rig.configure(url ? { url } : {}, { recovery, ...(!url && { backups: undefined }) });
    await world.available("orders");
    const output = await exitsWith(1, rig);
    for (const fact of [...recovery.previousClusters, url ?? "spec.backups"]) {
      assertStringIncludes(output, fact);
    }
    rig.setPreviousClusters(0);
    assertEquals(await follow(rig, await exitsWith(1, rig)), backup);
    await exitsWith(0, rig);
  });
}

lossTest(
  "recover loads nothing while a listed cluster has no folder, unless that is ignored",
  async (rig, backup) => {
    rig.loseServerAndCluster();
    rig.loseServerAndCluster();
    const [flag] = /--ignore-cluster=[\w-]+/.exec(await exitsWith(1, rig))!;
    assertEquals(loaded(rig), undefined);
    await exitsWith(0, rig, flag);
    assertEquals(loaded(rig), backup);
    await exitsWith(1, rig);
  },
);

lossTest(
  "a rebuilt cluster with the same ID does not take its new backups for the lost one's",
  async (rig) => {
    const { world } = rig;
    rig.configure({}, { recovery: { previousClusters: [world.kube.clusterId] } });
    await exitsWith(1, rig);
    rig.edit({ deletionPolicy: "Retain" });
    await world.delete("orders");
    rig.server("a").lose();
    world.kube.recreateNamespace("default");
    rig.create();
    await exitsWith(0, rig);
    await world.run(SWEEP);
    await exitsWith(0, rig);
  },
);

lossTest(
  "a rebuilt cluster with the same ID notices a mistyped prefix, although a server has survived",
  async (rig) => {
    const { world } = rig;
    world.waive("await-recovery", "The operator cannot know of the backups");
    rig.edit({ deletionPolicy: "Retain" });
    await world.delete("orders");
    world.kube.recreateNamespace("default");
    const recovery = { previousClusters: [world.kube.clusterId] };
    // Jobs reach only one bucket, so the earlier objects leave it instead.
    const { objects } = rig.transfers.bucket;
    const earlier = [...objects];
    objects.clear();
    rig.configure({ url: "s3://bucket/another" }, { recovery });
    await world.run(SWEEP);
    // Neither the survivor's new backups nor those of a deleted database show that the URL is right.
    await rig.createWithBackup("orders", { deletionPolicy: "Retain" });
    await rig.createWithBackup("brief");
    await world.delete("brief");
    await exitsWith(1, rig);
    for (const [key, object] of earlier) objects.set(key, object);
    rig.configure({}, { recovery });
    await exitsWith(0, rig);
  },
);

lossTest(
  "a previous cluster's backups stay with the tenant that restored one into a new database",
  async (rig, backup) => {
    const { world } = rig;
    world.waive("await-recovery", "The operator cannot know of the backups");
    rig.edit({ recoveryWindow: "0s" });
    rig.loseServerAndCluster().crash();
    rig.configure({}, { backups: undefined });
    await world.run(SWEEP);
    rig.start();
    await world.available("orders");
    rig.setPreviousClusters(0);
    assertEquals(await follow(rig, await exitsWith(1, rig)), backup);
    await world.run(SWEEP);
    await world.delete("orders");
    world.kube.recreateNamespace("default");
    rig.create();
    await rig.assertAwaitsRecovery();
    assertStringIncludes(world.message("orders"), "namespaceMatch");
    await followSkipAdvice(world, "orders");
    await world.available("orders");
    await world.run(SWEEP);
    assertEquals(rig.backupsInStatus().includes(backup), false);
    assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }), "Refused");
  },
);
