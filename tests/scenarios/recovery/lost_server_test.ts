/**
 * A resource loses its server, is recovered, and sees the server return. The oracles check the rows.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { BACKUP_PREFIX } from "../../../src/api/backups.ts";
import { END_MARKER } from "../../../src/backups/layout.ts";
import { withoutResource } from "../../../src/plugin/transfer/remaining.ts";
import { HOUR, MINUTE } from "../../support/fleet.ts";
import { backupsIn, leftBehindIn } from "../../support/points.ts";
import { recoveryOf, requestTransfer } from "../../support/transfers/requests.ts";
import { DAY, SWEEP } from "../backups/backup_rig.ts";
import { lossTest } from "./loss_rig.ts";

lossTest("a lost database is neither recreated nor recovered after a mere check", async (rig, backup) => {
  rig.edit({ onMissing: "Recreate" });
  const id = await rig.lose();
  await rig.passTime(15 * DAY);
  assertEquals(rig.status().state, "Drifted");
  assertEquals(await rig.runTransfer(rig.advised(), "orders", { generation: undefined }), "Checked");
  assertEquals([rig.writableServers(), rig.backupsInBucket()], [["a"], [backup]]);
  await rig.bringBack(id);
  await rig.world.available("orders");
  assertEquals(rig.status().providerId, id);
});

lossTest("a recovery loads the backup that it names, and keeps the password", async (rig) => {
  const password = () => rig.world.secrets.read("orders-connection")!["password"];
  const before = password();
  await rig.runTransfer({ kind: "Backup" });
  await rig.runTransfer({ kind: "Backup" });
  await rig.lose();
  const id = await rig.recover({ kind: "Recovery", point: `backup/${rig.backupsInBucket()[1]}` });
  assertEquals(password(), before);
  assert(rig.world.database(id)!.login);
});

lossTest("a recovered database's backup gives way to other recoveries, but not for long", async (rig) => {
  const { world, transfers } = rig;
  await rig.createWithBackup("other/slow");
  await rig.lose();
  rig.jobs.fate = () => ["succeeds", HOUR];
  requestTransfer(transfers, "other/slow", recoveryOf(transfers, "other/slow")!);
  await world.run(MINUTE);
  rig.jobs.fate = () => ["succeeds", 2_000];
  const id = await rig.recover();
  const isBackedUp = () => backupsIn(rig.status())!.some(({ providerId }) => providerId === id);
  await world.run(SWEEP);
  assert(!isBackedUp());
  await world.waitFor(isBackedUp, 30 * MINUTE, 10_000);
  assertEquals(rig.status("other/slow").transfer?.phase, "Filling");
});

lossTest("all backups from before a recovery stay until a later one passes a trial", async (rig) => {
  for (let day = 0; day < 2; day++) await rig.passTime(DAY);
  const earlier = rig.backupsInBucket();
  await rig.lose();
  rig.jobs.fate = () => ["unloadable", 0];
  await rig.recover();
  await rig.passTime(15 * DAY);
  assertEquals(rig.backupsInBucket().slice(0, 3), earlier);
  rig.jobs.fate = () => ["succeeds", 0];
  for (const days of [1, 13]) await rig.passTime(days * DAY);
  assertEquals(rig.backupsInBucket().filter((id) => earlier.includes(id)), []);
});

lossTest("a recovery is refused until every listed server was read", async (rig) => {
  await rig.lose();
  rig.server("c").stop();
  rig.process.restart();
  await rig.assertAwaitsRecovery();
  assertEquals(await rig.runTransfer(rig.advised()), "Refused");
  await rig.bringBack("c");
  await rig.recover();
});

lossTest("a recovery works while a server that was read earlier is down", async (rig) => {
  rig.server("c").stop();
  await rig.lose();
  await rig.recover();
});

lossTest("a database is not recovered twice, even if its status forgets the first time", async (rig) => {
  await rig.lose();
  const [status, intent] = [rig.status(), rig.advised()];
  await rig.recover();
  assertEquals(await rig.runTransfer(intent), "Refused");
  rig.world.editStatus("orders", status);
  rig.process.restart();
  await rig.assertAwaitsRecovery();
  assertEquals([await rig.runTransfer(intent), rig.writableServers()], ["Refused", ["a", "b"]]);
});

lossTest("a returned database is locked, and purged only with its successor", async (rig) => {
  const old = await rig.lose();
  await rig.recover();
  await rig.bringBack(old);
  assertEquals(rig.writableServers(), ["b"]);
  rig.edit({ recoveryWindow: "5m" });
  await rig.passTime(7 * DAY);
  assertEquals(leftBehindIn(rig.status())?.map(({ kind, expiresAt }) => [kind, expiresAt]), [[
    "Returned",
    undefined,
  ]]);
  await rig.world.delete("orders");
  assert(rig.world.database(old));
  await rig.world.run(SWEEP);
  assertEquals(rig.world.cloud.databases(), []);
});

lossTest("a drain does not call a server empty that has a returned database", async (rig) => {
  const old = await rig.lose();
  await rig.recover();
  rig.server(old).cordoned = true;
  await rig.bringBack(old);
  const held = rig.classes.get("gold")!.status!.servers!.flatMap(({ held = [] }) => held);
  assertEquals(withoutResource(held, [rig.world.get("orders")!]).map(({ mayBeNeeded }) => mayBeNeeded), [
    true,
  ]);
});

lossTest("after a second loss, a returned database is reopened only by name", async (rig, backup) => {
  const old = await rig.lose();
  rig.jobs.fate = (kind) => [kind === "Recovery" ? "succeeds" : "pending", 2_000];
  await rig.recover();
  await rig.bringBack(old);
  const second = await rig.lose();
  assertEquals(rig.status().recoveryPoint, BACKUP_PREFIX + backup);
  assertEquals(await rig.recover({ kind: "Recovery", point: leftBehindIn(rig.status())![0]!.name }), old);
  await rig.bringBack(second);
  assertEquals(rig.writableServers(), ["a"]);
});

lossTest("two lost databases that return become two restore points", async (rig) => {
  for (let n = 0; n < 2; n++) {
    await rig.lose();
    await rig.recover();
  }
  rig.server("a").bringBack();
  await rig.bringBack("b");
  assertEquals([rig.writableServers(), new Set(leftBehindIn(rig.status())?.map(({ name }) => name)).size], [[
    "c",
  ], 2]);
});

lossTest("a returned database stays open while the recovered one is missing", async (rig) => {
  const old = await rig.lose();
  rig.world.cloud.remove(await rig.recover());
  await rig.bringBack(old);
  assertEquals(rig.writableServers(), ["a"]);
});

lossTest("a database that returns after its resource's deletion is locked too", async (rig) => {
  const old = await rig.lose();
  const id = await rig.recover();
  await rig.world.delete("orders");
  await rig.bringBack(old);
  assertEquals(rig.writableServers(), []);
  rig.create();
  await rig.world.available("orders");
  assertEquals(rig.status().providerId, id);
});

lossTest("a deleted database that returns after its recovery outlasts its window", async (rig) => {
  const old = rig.status().providerId!;
  await rig.world.delete("orders");
  rig.server(old).lose();
  await rig.world.run(SWEEP);
  rig.create();
  await rig.assertAwaitsRecovery();
  await rig.recover();
  await rig.passTime(7 * DAY);
  await rig.bringBack(old);
  assertEquals([leftBehindIn(rig.status())?.[0]?.providerId, rig.bucket.having(END_MARKER)], [old, []]);
});

lossTest("a lost database's last backup stays until a new one is verified", async (rig, backup) => {
  await rig.lose();
  rig.jobs.fate = () => ["unloadable", 2_000];
  await rig.recover();
  await rig.passTime(15 * DAY);
  assertEquals(rig.backupsInBucket()[0], backup);
  rig.jobs.fate = () => ["succeeds", 2_000];
  for (const days of [8, 13]) await rig.passTime(days * DAY);
  assert(!rig.backupsInBucket().includes(backup));
});

lossTest(
  "a full trial that may have killed a server waits for an administrator after the recovery",
  async (rig) => {
    const { world, jobs } = rig;
    jobs.fate = () => ["fillsDisk", 2_000];
    rig.configure({ verifyMaxSizeGb: 1 });
    await world.reaches("orders", "BackedUp", "False/TrialFailed", 2 * SWEEP);
    jobs.fate = () => ["succeeds", 0];
    await rig.lose();
    await rig.recover();
    await world.run(2 * SWEEP);
    assertEquals(world.condition("orders", "BackedUp"), "False/TrialFailed");
    rig.configure({ verifyMaxSizeGb: 0 });
    await world.reaches("orders", "BackedUp", "True/BackedUp", 2 * SWEEP);
  },
);

lossTest("a server that fails before the next poll still counts its newest databases", async (rig) => {
  const servers = () => rig.classes.get("gold")!.status!.servers!;
  for (const name of ["second", "third"]) rig.create(name);
  for (const name of ["second", "third"]) await rig.world.available(name);
  for (const server of rig.transfers.servers.all) server.stop();
  await rig.world.run(SWEEP);
  assertEquals(servers().reduce((sum, { databases = 0 }) => sum + databases, 0), 3);
  for (const server of rig.transfers.servers.all) server.start();
});

lossTest("a move names the server that is reserved for recoveries", async (rig) => {
  await rig.lose();
  await rig.createWithBackup("sales");
  Object.defineProperty(rig.server("c"), "endpoint", { value: rig.status().endpoint });
  await rig.world.run(2 * SWEEP);
  assertEquals(await rig.runTransfer({ kind: "Move" }, "sales", { generation: undefined }), "Refused");
  assert(
    rig.status("sales").transfer!.message!.includes("identity=a"),
    rig.status("sales").transfer!.message,
  );
});
