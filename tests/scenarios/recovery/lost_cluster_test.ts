/**
 * A new resource finds backups with its name: when it waits, and who may recover them.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { recover } from "../../../src/plugin/commands/recover.ts";
import { runPlugin } from "../../support/plugin.ts";
import { leftBehindIn } from "../../support/points.ts";
import { followSkipAdvice } from "../../support/skips.ts";
import { DAY, SWEEP } from "../backups/backup_rig.ts";
import { type LossRig, lossTest } from "./loss_rig.ts";

lossTest("the same manifest waits in a new cluster, and gets its data back", async (rig) => {
  rig.loseServerAndCluster();
  await rig.assertAwaitsRecovery();
  await rig.passTime(15 * DAY);
  await rig.recover();
  await rig.bringBack("a");
  assertEquals(rig.writableServers(), ["b"]);
});

lossTest("a waiting resource takes back its database if the server returns", async (rig) => {
  const id = rig.status().providerId!;
  rig.loseServerAndCluster();
  await rig.assertAwaitsRecovery();
  await rig.bringBack(id);
  assertEquals([rig.status().providerId, rig.writableServers()], [id, ["a"]]);
});

/** Recovers `orders` and loses it again, with the cluster. Returns the ID of the first database, which is back. */
async function loseTwice(rig: LossRig): Promise<string> {
  const first = await rig.lose();
  await rig.recover();
  await rig.runTransfer({ kind: "Backup" });
  rig.loseServerAndCluster();
  rig.server("b").lose();
  await rig.bringBack("a");
  return first;
}

lossTest("a new resource gets a database that a recovery has replaced if it names that", async (rig) => {
  rig.edit({ providerId: await loseTwice(rig) });
  await rig.world.available("orders");
});

lossTest("a new resource does not take back a database that a recovery has replaced", async (rig) => {
  await loseTwice(rig);
  assertEquals([rig.status().providerId, await rig.runTransfer(rig.advised())], [undefined, "Refused"]);
  rig.server("a").lose();
  await rig.assertAwaitsRecovery();
  await rig.recover();
  await rig.bringBack("a");
  assertEquals(leftBehindIn(rig.status())?.[0]?.kind, "Returned");
});

lossTest("a take-back waits for the bucket's first response", async (rig) => {
  await rig.lose();
  await rig.recover();
  await rig.runTransfer({ kind: "Backup" });
  rig.bucket.latencyMs = 10_000;
  rig.loseServerAndCluster();
  rig.server("b").lose();
  await rig.bringBack("a");
  assertEquals(rig.status().providerId, undefined);
  await rig.assertAwaitsRecovery();
});

lossTest("a take-back goes on while the bucket fails", async (rig) => {
  const id = rig.status().providerId!;
  rig.bucket.fault = "slow";
  rig.loseServerAndCluster();
  await rig.bringBack(id);
  assertEquals(rig.status().providerId, id);
});

lossTest("a returned database does not expire its successor's last backup", async (rig) => {
  rig.loseServerAndCluster();
  await rig.assertAwaitsRecovery();
  await rig.recover();
  await rig.runTransfer({ kind: "Backup" });
  await rig.lose();
  const last = rig.backupsInBucket().at(-1);
  await rig.bringBack("a");
  await rig.passTime(15 * DAY);
  assertEquals(rig.backupsInBucket().at(-1), last);
});

lossTest("a new cluster can reopen what a move left behind", async (rig) => {
  const old = rig.status().providerId;
  await rig.runTransfer({ kind: "Move" });
  rig.loseServerAndCluster();
  rig.server("b").lose();
  await rig.bringBack("a");
  assertEquals(await rig.recover(), old);
});

lossTest("a create waits for the bucket's first list, but not for later ones", async (rig) => {
  rig.bucket.fault = "down";
  rig.loseServerAndCluster();
  await rig.world.run(SWEEP);
  assertEquals(rig.writableServers(), ["a"]);
  rig.bucket.fault = undefined;
  await rig.assertAwaitsRecovery();
  rig.bucket.fault = "down";
  await rig.world.run(SWEEP);
  rig.create("sales");
  await rig.world.available("sales");
});

lossTest("a manifest that cannot be decrypted counts as a backup", async (rig) => {
  rig.setKeys("wrong");
  rig.loseServerAndCluster();
  await rig.assertAwaitsRecovery();
  rig.setKeys("first");
  await rig.assertAwaitsRecovery();
  await rig.recover();
});

lossTest("a resource that starts empty leaves the lost database's backups", async (rig, backup) => {
  rig.loseServerAndCluster();
  await rig.assertAwaitsRecovery();
  await followSkipAdvice(rig.world);
  await rig.verified();
  await rig.passTime(15 * DAY);
  assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }), "Complete");
});

lossTest("a cluster that does not replace the old one waits, but cannot recover", async (rig, backup) => {
  rig.loseServerAndCluster();
  rig.configure({});
  await rig.assertAwaitsRecovery();
  assertEquals([
    rig.backupsInStatus(),
    await rig.runTransfer({ kind: "Recovery", point: `backup/${backup}` }),
  ], [
    [],
    "Refused",
  ]);
});

lossTest("a namespace that is created again recovers only with namespaceMatch Name", async (rig, backup) => {
  await rig.lose();
  rig.world.abandon("orders");
  await rig.world.delete("orders");
  rig.world.kube.recreateNamespace("default");
  rig.create();
  await rig.assertAwaitsRecovery();
  assertEquals([
    rig.backupsInStatus(),
    await rig.runTransfer({ kind: "Recovery", point: `backup/${backup}` }),
  ], [
    [],
    "Refused",
  ]);
  rig.configure({}, { recovery: { namespaceMatch: "Name" } });
  await rig.assertAwaitsRecovery();
  await rig.recover();
});

lossTest("another namespace cannot recover from a tenant's backup", async (rig, backup) => {
  await rig.createWithBackup("other/orders");
  await rig.lose();
  assertEquals(
    await rig.runTransfer({ kind: "Recovery", point: `backup/${backup}` }, "other/orders"),
    "Refused",
  );
});

lossTest("a preview's namespace that is created again does not wait", async ({ world, edit, create }) => {
  edit({ recoveryWindow: "0s" });
  await world.delete("orders");
  world.kube.recreateNamespace("default");
  create();
  await world.available("orders");
  assertEquals(world.transitions.filter(({ reason }) => reason === "AwaitingRecovery"), []);
});

lossTest(
  "a purged database does not return, but a resource with its name can restore it",
  async (rig, backup) => {
    rig.edit({ recoveryWindow: "0s" });
    await rig.world.delete("orders");
    await rig.createWithBackup();
    assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }), "Complete");
  },
);

lossTest("a same-named resource recovers a database that was dropped by hand", async (rig) => {
  rig.edit({ onMissing: "Report" });
  rig.world.cloud.remove(rig.status().providerId!);
  await rig.world.run(2 * SWEEP);
  await rig.world.delete("orders");
  rig.create();
  await rig.assertAwaitsRecovery();
  await rig.recover();
});

lossTest("recover waits for a resource that the new operator has not checked yet", async (rig) => {
  rig.bucket.latencyMs = 2_000;
  rig.loseServerAndCluster();
  await runPlugin(rig.world, recover, "gold --yes", [], rig.classes);
  assertEquals(rig.status().transfer?.phase, "Complete");
});
