/**
 * Whatever waits takes no steps, and the change that it waits for wakes it.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import type { TransferIntent } from "../../../src/api/transfer_request.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { SILVER } from "../../support/accounts.ts";
import { HOUR, MINUTE } from "../../support/fleet.ts";
import { requestTransfer, restoreOf } from "../../support/transfers/requests.ts";
import type { World } from "../../support/world.ts";
import { type BackupRig, backupTest, SWEEP } from "../backups/backup_rig.ts";
import { lossTest } from "../recovery/loss_rig.ts";
import { undeleteTest } from "../undelete/undelete_rig.ts";

/** How long a reaction may take, in milliseconds. It is shorter than any periodic check. */
const AT_ONCE_MS = 1_000;

function assertAsleep({ processes, clock }: World, name: string): void {
  const runner = processes[0]!.operator.supervisor.runners.find((each) => each.object.metadata.name === name);
  assert(runner!.wakeAt > clock.monotonic() + MINUTE, `${name} polls`);
}

/** Creates resources on one server, one after the other, so that they wait in this order. */
async function createInOrder({ world, create, transfers }: BackupRig, names: string[]): Promise<void> {
  transfers.servers.of("b")!.cordoned = true;
  for (const name of names) {
    create(name);
    await world.available(name);
    await world.run(1_000);
  }
}

const NO_TRIALS = { verifyInterval: "0s" };
const COPY = { restoreFrom: { database: { name: "source" } }, backupPolicy: "None" } as const;

backupTest("each backup that ends starts the one that has waited longest", NO_TRIALS, async (rig) => {
  const { world, jobs, status } = rig;
  const names = ["d", "a", "c", "b"];
  jobs.fate = () => ["succeeds", 2 * MINUTE];
  await createInOrder(rig, names);
  for (const [n, next] of names.slice(1).entries()) {
    assertAsleep(world, next);
    await world.waitFor(() => !status(names[n]).internal?.scheduledTransfer, SWEEP);
    await world.run(100);
    assertEquals(names.filter((name) => status(name).internal?.scheduledTransfer), [next]);
  }
});

backupTest("a queued request starts when a Job ends, also after a restart", NO_TRIALS, async (rig) => {
  const { world, jobs, status } = rig;
  await createInOrder(rig, ["a", "b", "c"]);
  await world.run(MINUTE);
  jobs.fate = () => ["succeeds", SWEEP];
  for (const name of ["c", "b", "a"]) {
    requestTransfer(rig.transfers, name, { kind: "Backup" });
    await world.run(20_000);
  }
  rig.process.restart();
  await world.run(MINUTE);
  assertEquals([status("a").transfer?.phase, jobs.existing.size], ["Queued", 2]);
  assertAsleep(world, "a");
  await world.waitFor(() => status("c").transfer?.phase === "Complete", SWEEP);
  await world.waitFor(() => status("a").transfer?.phase === "Filling", AT_ONCE_MS);
});

/** Takes both turns of the namespace. Only one becomes free, so that the transfers that wait run one at a time. */
async function takeTurns({ world, jobs, create, status }: BackupRig): Promise<void> {
  for (const [name, ms] of [["long", HOUR], ["short", 2 * MINUTE]] as const) {
    jobs.fate = () => ["succeeds", ms];
    create(name, COPY);
    await world.waitFor(() => status(name).transfer?.phase === "Filling");
  }
  jobs.fate = () => ["succeeds", 10_000];
}

/** Queues a transfer for each resource, and returns their names in the order in which the transfers completed. */
async function completionOrder(
  { world, transfers, create, status }: BackupRig,
  queue: Record<string, TransferIntent | "copy">,
): Promise<string[]> {
  for (const [name, intent] of Object.entries(queue)) {
    if (intent === "copy") create(name, COPY);
    else requestTransfer(transfers, name, intent);
    await world.run(10_000);
    assertEquals(status(name).transfer?.phase, "Queued", name);
  }
  const names = Object.keys(queue);
  await world.waitFor(() => names.every((name) => status(name).transfer?.phase === "Complete"), SWEEP);
  return names.sort((a, b) => status(a).transfer!.time.localeCompare(status(b).transfer!.time));
}

backupTest("restores go before copies, and backups and moves keep their places", NO_TRIALS, async (rig) => {
  await createInOrder(rig, ["source", "move", "backup", "restore1", "restore2"]);
  rig.transfers.servers.of("b")!.cordoned = false;
  await rig.world.run(SWEEP);
  await takeTurns(rig);
  const order = await completionOrder(rig, {
    move: { kind: "Move" },
    copy1: "copy",
    backup: { kind: "Backup" },
    copy2: "copy",
    copy3: "copy",
    restore1: { kind: "Restore", point: `backup/${rig.backupsInStatus("restore1")[0]}` },
    restore2: restoreOf(rig.transfers, "source"),
  });
  assertEquals(order, ["move", "restore1", "backup", "restore2", "copy1", "copy2", "copy3"]);
});

lossTest("a recovery goes before a copy", async (rig) => {
  rig.server("c").cordoned = true;
  await rig.lose();
  await rig.createWithBackup("source");
  await takeTurns(rig);
  assertEquals(await completionOrder(rig, { copy: "copy", orders: rig.advised() }), ["orders", "copy"]);
});

backupTest("a restore that cannot use a turn leaves it to a copy", NO_TRIALS, async (rig) => {
  await createInOrder(rig, ["source", "orders", "other/source"]);
  await rig.world.run(MINUTE);
  await takeTurns(rig);
  rig.jobs.fate = () => ["succeeds", 40_000];
  rig.create("other/running", COPY);
  await rig.world.run(10_000);
  const queue = { "other/copy": "copy", orders: restoreOf(rig.transfers, "source") } as const;
  assertEquals(await completionOrder(rig, queue), ["other/copy", "orders"]);
});

backupTest("a turn passes from a resource that vanishes, and skips a paused one", NO_TRIALS, async (rig) => {
  const { world } = rig;
  rig.jobs.fate = () => ["succeeds", HOUR];
  await createInOrder(rig, ["first", "orders", "last"]);
  rig.edit({ paused: true });
  world.cluster.vanish("default", "first");
  await world.waitFor(() => rig.status("last").internal?.scheduledTransfer !== undefined, AT_ONCE_MS);
});

backupTest("a backup that gets no turn becomes overdue", { ...NO_TRIALS, interval: "5m" }, async (rig) => {
  await createInOrder(rig, ["orders"]);
  await rig.world.run(MINUTE);
  rig.jobs.fate = () => ["succeeds", 2 * HOUR];
  rig.create("slow");
  await rig.world.reaches("orders", "BackedUp", "False/BackupOverdue", HOUR + 5 * MINUTE, MINUTE);
});

undeleteTest("a resource that waits for another's Secret name wakes when that is free", {
  connectionSecretRef: { name: "shared" },
}, async ({ world }) => {
  world.cluster.create("default", "sales", { connectionSecretRef: { name: "shared" } });
  await world.reaches("sales", "Synced", "False/SecretConflict");
  await world.run(MINUTE);
  assertAsleep(world, "sales");
  world.cluster.vanish("default", "orders");
  await world.reaches("sales", "Synced", "False/DatabaseExists", AT_ONCE_MS);
});

undeleteTest("the poll of another class wakes a resource that its database has blocked", {}, async (rig) => {
  const { world, cloud, accounts } = rig;
  await world.delete("orders");
  accounts.classes.apply("silver", { ...SILVER, defaults: { pollInterval: "1h" } });
  world.cluster.create("default", "orders", { className: "silver" });
  await world.reaches("orders", "Synced", "False/DatabaseExists");
  await world.run(MINUTE);
  cloud.remove(rig.id);
  const since = cloud.ledger.mark();
  await world.waitFor(() => cloud.ledger.calls({ verb: "list", since }).length > 0, SWEEP);
  await world.waitFor(() => world.condition("orders", "Synced") !== "False/DatabaseExists", AT_ONCE_MS);
});

backupTest("a class reports an outage of its server or its bucket at once", {}, async (rig) => {
  const { world, classes } = rig;
  await world.run(MINUTE);
  rig.transfers.servers.of("b")!.stop();
  await world.waitFor(() => world.logged("ServerUnusable").length > 0);
  await world.waitFor(() => classes.condition("gold", "Ready").startsWith("False"), AT_ONCE_MS);
  rig.transfers.servers.of("b")!.lose();
  await world.run(MINUTE);
  rig.bucket.fault = "down";
  await world.waitFor(() => world.logged("BucketFailed").length > 0, SWEEP);
  await world.waitFor(() => rig.backupsReady() === "False/BucketUnavailable", AT_ONCE_MS);
});

backupTest("a class's status is written again soon after a failed write", {}, async (rig) => {
  const { world, classes } = rig;
  await world.run(MINUTE);
  const { patchStatus } = classes;
  classes.patchStatus = () => Promise.reject(new KubeError("timeout", "The API server did not respond"));
  rig.configure({ interval: "0s" });
  await world.run(2_000);
  classes.patchStatus = patchStatus;
  await world.waitFor(() => classes.condition("gold", "Accepted") === "False/Invalid", 35_000);
});

lossTest(
  "in a rebuilt cluster, a neighbor's changes do not wake a resource that awaits its recovery",
  async (rig) => {
    const process = rig.loseServerAndCluster();
    await rig.assertAwaitsRecovery();
    const [runner] = process.operator.supervisor.runners;
    const { wakeAt } = runner!;
    rig.create("neighbor");
    await rig.world.run(10_000);
    assertEquals([rig.status("neighbor").state, runner!.wakeAt], ["Available", wakeAt]);
  },
);
