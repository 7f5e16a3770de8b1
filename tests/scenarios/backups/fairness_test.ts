/**
 * No tenant can keep a server's turns from the others.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { HOUR, MINUTE } from "../../support/fleet.ts";
import { requestTransfer } from "../../support/transfers/requests.ts";
import { backupTest } from "./backup_rig.ts";

for (const requests of [0, 2]) {
  backupTest(`a tenant's slow backups and ${requests} slow requests leave a turn to others`, {
    verifyInterval: "0s",
  }, async ({ world, jobs, create, transfers }) => {
    jobs.fate = () => ["succeeds", HOUR];
    const names = ["greedy/a", "greedy/b", "greedy/c"];
    for (const name of names) {
      create(name);
      await world.run(10_000);
    }
    for (const name of names.slice(3 - requests)) requestTransfer(transfers, name, { kind: "Backup" });
    await world.run(10_000);
    jobs.fate = () => ["succeeds", 0];
    create();
    await world.reaches("orders", "BackedUp", "True/BackedUp", MINUTE);
  });
}

backupTest("a tenant that restarts its trial before the deadline loses the turn", {}, async (rig) => {
  const { world, jobs } = rig;
  jobs.fate = (kind) => ["succeeds", kind === "Trial" ? HOUR : 0];
  rig.create();
  await rig.reach("Trial");
  rig.create("other/waiting");
  await world.run(MINUTE);
  world.cluster.annotate("default", "orders", { [ANNOTATION.transfer]: "invalid" });
  await world.run(MINUTE);
  assertEquals(rig.status("other/waiting").internal?.scheduledTransfer?.kind, "Trial");
});

backupTest("a backup that takes longer than the interval does not keep its turn", {
  interval: "1m",
  verifyInterval: "0s",
}, async ({ world, jobs, create, backupsInStatus }) => {
  jobs.fate = () => ["succeeds", 2 * MINUTE];
  for (const name of ["one/a", "two/b", "orders"]) {
    create(name);
    await world.run(20_000);
  }
  await world.waitFor(() => backupsInStatus().length > 0, 5 * MINUTE, 1_000);
});
