/**
 * A class reports its databases in the namespaces that its operator does not watch, and changes nothing there.
 *
 * @module
 */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { DAY, SWEEP } from "../backups/backup_rig.ts";
import { exitsWith, type LossRig, lossTest } from "./loss_rig.ts";

/** Replaces the operator with one that watches only this namespace. */
async function watchOnly({ world, startIn }: LossRig, namespace: string): Promise<void> {
  await world.processes.at(-1)!.stop();
  startIn(namespace);
  await world.run(2 * SWEEP);
}

function messageOf({ classes }: LossRig, type: string): string {
  return classes.get("gold")!.status!.conditions!.find((each) => each.type === type)?.message ?? "";
}

lossTest("a class names an unwatched namespace until it is listed again", async (rig) => {
  await watchOnly(rig, "other");
  assertMatch(messageOf(rig, "Configured"), /\bdefault\b/);
  await watchOnly(rig, "default");
  assertEquals(messageOf(rig, "Configured"), "");
}, ["created", "imported"]);

lossTest("a retained database in an unwatched namespace gets no warning, also after a move", async (rig) => {
  rig.edit({ deletionPolicy: "Retain" });
  assertEquals(await rig.runTransfer({ kind: "Move" }), "Complete");
  await rig.world.delete("orders");
  await watchOnly(rig, "other");
  assertEquals([rig.world.cloud.databases().length, messageOf(rig, "Configured")], [2, ""]);
});

lossTest(
  "a deleted namespace's data stays until the namespace is created and listed again",
  async (rig, backup) => {
    const { world } = rig;
    world.waive(
      "purge-early",
      "It measures the window on the monotonic clock, and only the wall clock moves",
    );
    await world.delete("orders");
    await watchOnly(rig, "other");
    await rig.passTime(60 * DAY);
    assertEquals([world.cloud.databases().length, rig.backupsInBucket()], [1, [backup]]);
    assertMatch(messageOf(rig, "Configured"), /\bdefault\b/);

    world.kube.recreateNamespace("default");
    await watchOnly(rig, "default");
    await rig.passTime(DAY);
    await watchOnly(rig, "other");
    assertEquals([world.cloud.databases(), rig.backupsInBucket(), messageOf(rig, "Configured")], [
      [],
      [],
      "",
    ]);
  },
);

const LOSSES: Record<string, (rig: LossRig) => unknown> = {
  "its server": (rig) => rig.server("a").lose(),
  "its server and the cluster": (rig) => rig.loseServerAndCluster(),
  "its server, the cluster and its manifest"(rig) {
    rig.loseServerAndCluster();
    rig.world.cluster.vanish("default", "orders");
  },
};
for (const [what, lose] of Object.entries(LOSSES)) {
  lossTest(`recover fails for an unwatched database that has lost ${what}`, async (rig) => {
    lose(rig);
    await watchOnly(rig, "other");
    assertMatch(await exitsWith(1, rig), /default\/orders.*does not watch/);
    // That note advises removing the backups.
    assertNotMatch(messageOf(rig, "BackupsReady"), /never expire/);

    if (rig.world.get("orders") === undefined) rig.create();
    await watchOnly(rig, "default");
    await exitsWith(0, rig);
    await rig.world.available("orders");
  });
}
