/** The plugin waits with a watch, which can lag, end or fail. @module */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { type ClusterAccess, KubectlFailed } from "../../../src/plugin/cluster/kubectl.ts";
import { backup } from "../../../src/plugin/commands/backup.ts";
import { copy } from "../../../src/plugin/commands/copy.ts";
import { recover } from "../../../src/plugin/commands/recover.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { aborted } from "../../../src/util/wait.ts";
import { MINUTE } from "../../support/fleet.ts";
import { accessTo, runPlugin } from "../../support/plugin.ts";
import { requestTransfer } from "../../support/transfers/requests.ts";
import { lossTest } from "../recovery/loss_rig.ts";
import { type BackupRig, backupTest } from "./backup_rig.ts";

const LATEST = "orders --from=backup/latest --yes";

/** Runs a command with some requests replaced, and returns its runs of kubectl. */
async function runsOf(
  { world, classes }: BackupRig,
  command: Parameters<typeof runPlugin>[1],
  args: string,
  replaced: Partial<ClusterAccess> = {},
): Promise<string[]> {
  const runs: string[] = [];
  const kubectl = new Proxy({ ...accessTo(world, classes), ...replaced }, {
    get(access, request: keyof ClusterAccess) {
      if (request !== "inNamespace") runs.push(request);
      return access[request];
    },
  });
  await runPlugin(world, command, args, [], classes, kubectl);
  return runs;
}

const requestOf = ({ world }: BackupRig) => world.get("orders")!.metadata.annotations?.[ANNOTATION.transfer];

backupTest("a long backup or restore runs kubectl at most six times", {}, async (rig) => {
  await rig.createWithBackup();
  await runPlugin(rig.world, copy, "orders saved");
  rig.jobs.fate = () => ["succeeds", 3 * MINUTE];
  for (
    const [command, args] of [[backup, "orders"], [restore, LATEST], [
      restore,
      "orders --from=saved --yes",
    ]] as const
  ) {
    const runs = await runsOf(rig, command, args);
    assert(runs.length <= 6, runs.join());
    assertEquals([rig.status().transfer?.phase, requestOf(rig)], ["Complete", undefined]);
  }
});

lossTest("a recovery of twenty databases runs kubectl at most four times for each", async (rig) => {
  const names = Array.from({ length: 19 }, (_, n) => `db-${n}`);
  for (const id of ["b", "c"]) rig.server(id).cordoned = true;
  for (const name of names) await rig.createWithBackup(name);
  rig.server("b").cordoned = false;
  await rig.lose();
  rig.jobs.fate = () => ["succeeds", 10_000];
  const runs = await runsOf(rig, recover, "gold --yes");
  for (const name of names) assertEquals(rig.status(name).transfer?.phase, "Complete");
  assert(runs.length <= 4 * 20, `${runs.length}: ${runs}`);
});

backupTest("a command ignores a state that is older than its own request", {}, async (rig) => {
  await rig.createWithBackup();
  const old = rig.world.get("orders")!;
  await runsOf(rig, restore, LATEST, {
    watchDatabases: (name, listener) =>
      accessTo(rig.world).watchDatabases(name, {
        ...listener,
        onEvent: (type, object) => [object, old].forEach((each) => listener.onEvent(type, each)),
      }),
  });
  assertEquals(rig.status().transfer?.phase, "Complete");
});

backupTest("a command outlasts an outage of the API server, and then watches again", {}, async (rig) => {
  const { world } = rig;
  await rig.createWithBackup();
  rig.jobs.fate = () => ["succeeds", 2 * MINUTE];
  const backAt = world.clock.now() + MINUTE;
  const runs = await runsOf(rig, backup, "orders", {
    find: () => Promise.reject(new KubectlFailed(1)),
    async watchDatabases(name, listener) {
      if (world.clock.now() >= backAt) await accessTo(world).watchDatabases(name, listener);
    },
  });
  assert(runs.length < 30, "the retries have no backoff");
  assertEquals(rig.status().transfer?.phase, "Complete");
});

backupTest("a command notices a deletion that its watch has missed", {}, async (rig) => {
  await rig.createWithBackup();
  const replaced: Partial<ClusterAccess> = {
    watchDatabases(_, { signal }) {
      rig.world.store.delete({ namespace: "default", name: "orders" });
      return aborted(signal);
    },
  };
  await assertRejects(() => runsOf(rig, backup, "orders", replaced), Error, "was deleted");
});

backupTest("a restore does not replace a request that its watch has not reported yet", {}, async (rig) => {
  await rig.createWithBackup();
  let isLagging = false;
  const replaced: Partial<ClusterAccess> = {
    watchDatabases: (name, listener) =>
      accessTo(rig.world).watchDatabases(name, {
        ...listener,
        onEvent: (type, object) => isLagging || listener.onEvent(type, object),
      }),
    // This request comes between the check and the question.
    visibleWorkloads() {
      isLagging = true;
      requestTransfer(rig.transfers, "orders", { kind: "Backup" });
      return accessTo(rig.world).visibleWorkloads();
    },
  };
  await assertRejects(() => runsOf(rig, restore, `${LATEST} --restart --timeout=1m`, replaced));
  await rig.world.run(MINUTE);
  assertEquals(rig.status().transferHistory?.map(({ kind, phase }) => `${kind} ${phase}`), [
    "Backup Complete",
  ]);
});
