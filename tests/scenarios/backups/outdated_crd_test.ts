/**
 * No Job starts for a transfer whose record an outdated CRD has dropped.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { isRolledBack } from "../../../src/kube/reflector/rewind.ts";
import { buildResource } from "../../support/builders.ts";
import { HOUR, MINUTE } from "../../support/fleet.ts";
import type { World } from "../../support/world.ts";
import { backupTest } from "./backup_rig.ts";

/** Drops the status fields with this name from the operator's writes, until the returned function is called. */
function dropField({ cluster }: World, name: string): () => void {
  const { patchStatus } = cluster;
  cluster.patchStatus = (key, operations, options) => {
    const kept = operations.filter(({ path }) => !path.endsWith(`/${name}`));
    const pruned = JSON.stringify(kept, (field, value) => field === name ? undefined : value);
    return patchStatus(key, JSON.parse(pruned), options);
  };
  return () => cluster.patchStatus = patchStatus;
}

// A trial follows the Job of its backup.
for (const [field, jobs] of [["scheduledTransfer", 0], ["attempt", 0], ["trial", 1]] as const) {
  backupTest(`scheduled work waits while the CRD lacks "${field}"`, {}, async (rig) => {
    const { world } = rig;
    const upgrade = dropField(world, field);
    rig.create();
    await world.reaches("orders", "Synced", "Unknown/CrdOutdated");
    assertStringIncludes(world.message("orders"), field);
    await world.run(10 * MINUTE);
    assertEquals([rig.jobs.started, world.condition("orders", "Ready")], [jobs, "True/Available"]);
    assert(world.cluster.writes.length < 100, `${world.cluster.writes.length} writes`);

    upgrade();
    await rig.passTime(HOUR);
    await rig.verified();
    assertEquals(world.condition("orders", "Synced"), "True/Available");
  });
}

backupTest(
  "the report of a dropped field ends although the field is never written again",
  {},
  async (rig) => {
    await rig.createWithBackup();
    const upgrade = dropField(rig.world, "transferHistory");
    await rig.runTransfer({ kind: "Backup" });
    await rig.world.reaches("orders", "Synced", "Unknown/CrdOutdated");
    upgrade();
    await rig.world.reaches("orders", "Synced", "True/Available", 5 * MINUTE);
  },
);

backupTest("the retries of a deletion do not hide the report of a dropped field", {}, async (rig) => {
  const { world } = rig;
  await rig.createWithBackup("orders", { deletionPolicy: "Snapshot", recoveryWindow: "0s" });
  dropField(world, "finalSnapshot");
  world.store.delete({ namespace: "default", name: "orders" });
  await world.run(10_000);
  const seen = new Set([world.condition("orders", "Synced")]);
  world.store.listen(() => void seen.add(world.condition("orders", "Synced")));
  await world.run(10 * MINUTE);
  assertEquals([...seen], ["Unknown/CrdOutdated"]);
});

Deno.test("a version whose status lacks a field in an older watch is not taken for a restore of etcd", () => {
  const whole = buildResource({ status: { state: "Deleting", finalSnapshot: "last" } });
  const pruned = { ...whole, status: { state: "Deleting" } };
  const other = { ...whole, status: { state: "Available" } };
  assertEquals([isRolledBack(whole, pruned), isRolledBack(pruned, whole), isRolledBack(other, whole)], [
    false,
    false,
    true,
  ]);
});
