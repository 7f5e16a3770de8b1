/** The ages that the alerts use exist exactly for the databases that should get backups and trials. @module */
import { assertEquals } from "@std/assert";
import { readOperator } from "../../../src/cli/runtime/metrics.ts";
import { type BackupRig, backupTest, DAY, SWEEP } from "./backup_rig.ts";

/** Returns both ages in whole days. */
function ages({ world, process }: BackupRig, { operator } = process) {
  return readOperator(operator, "working", world.clock).backups!
    .flatMap(({ ageMs, verifiedAgeMs }) => [ageMs, verifiedAgeMs].map((ms) => ms && Math.floor(ms / DAY)));
}

backupTest("the ages are known while a new process cannot list the bucket", {}, async (rig) => {
  await rig.backedUp();
  await rig.skip(8 * DAY);
  await rig.skip(DAY);
  rig.process.crash();
  rig.bucket.fault = "down";
  rig.world.clock.jumpWall(2 * DAY);
  const next = rig.start();
  await rig.world.run(SWEEP);
  assertEquals(ages(rig, next), [2, 3]);
});

for (
  const spec of [{ backupPolicy: "None" }, { paused: true }, { managementPolicy: "ObserveOnly" }] as const
) {
  backupTest(`a resource with ${JSON.stringify(spec)} has no ages`, {}, async (rig) => {
    await rig.backedUp();
    rig.edit(spec);
    await rig.world.run(SWEEP);
    assertEquals(ages(rig), []);
  });
}

for (const settings of [{ verifyInterval: "0s" }, { verifyMaxSizeGb: 0 }]) {
  backupTest(
    `with ${JSON.stringify(settings)}, a large database has no age of verification`,
    settings,
    async (rig) => {
      rig.bucket.fault = "full";
      rig.create();
      await rig.world.available("orders");
      rig.world.cloud.edit(rig.status().providerId!, { usedGb: 2 });
      await rig.skip(DAY);
      assertEquals(ages(rig), [1, undefined]);
      rig.bucket.fault = undefined;
      await rig.world.run(2 * SWEEP);
      assertEquals(ages(rig), [0, undefined]);
    },
  );
}
