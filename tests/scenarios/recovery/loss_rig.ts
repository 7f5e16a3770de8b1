/**
 * The set-up of the scenarios in which a server is lost.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { serverOf } from "../../../src/api/provider_id.ts";
import { recover as recoverClass } from "../../../src/plugin/commands/recover.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { type Invocation } from "../../../src/plugin/invocation.ts";
import { type Origin, originTests, prepareImport } from "../../support/origins.ts";
import { runPlugin } from "../../support/plugin.ts";
import { recoveryOf, requestTransfer } from "../../support/transfers/requests.ts";
import { inWorld, type World } from "../../support/world.ts";
import { setUpBackups, SWEEP } from "../backups/backup_rig.ts";

/** Like `setUpBackups`, with the servers `a`, `b` and `c`. New databases go to the first that is up. */
function setUpLoss(world: World) {
  const rig = setUpBackups(world, {}, ["a", "b", "c"]);
  const { transfers, status } = rig;
  const server = (id: string) => transfers.servers.of(id)!;
  const assertAwaitsRecovery = async (name = "orders") => {
    await world.reaches(name, "Ready", "False/AwaitingRecovery", 2 * SWEEP, 1_000);
    await world.run(SWEEP);
  };
  const advised = () => recoveryOf(transfers, "orders")!;
  return {
    ...rig,
    server,
    /** Waits until a resource awaits a recovery, and for the poll after that. */
    assertAwaitsRecovery,
    advised,
    /** Loses the server of `orders`, and returns the ID of its database. */
    async lose() {
      const id = status().providerId!;
      server(id).lose();
      await assertAwaitsRecovery();
      return id;
    },
    async bringBack(id: string) {
      server(id).bringBack();
      await world.run(2 * SWEEP);
    },
    /** Loses the server `a` and the cluster, and starts an operator whose class may take over. */
    loseServerAndCluster() {
      server("a").lose();
      world.replaceCluster();
      rig.configure({}, { recovery: { previousClusters: [...world.kube.previousClusters] } });
      return rig.start();
    },
    /** Sets the class's `previousClusters` to the clusters with these numbers. The first has the number 0. */
    setPreviousClusters(...numbers: number[]) {
      const previousClusters = numbers.map((n) => world.kube.previousClusters[n]!);
      rig.configure({}, { recovery: { previousClusters } });
    },
    /** Recovers `orders`, and returns the ID of its database once that is available. */
    async recover(intent = advised()) {
      assertEquals(await rig.runTransfer(intent), "Complete", status().transfer?.message);
      await world.available("orders");
      return status().providerId!;
    },
    /** Makes a request, and waits for a phase. */
    begin(intent = advised(), phase = "Filling") {
      requestTransfer(transfers, "orders", intent);
      return world.waitFor(() => status().transfer?.phase === phase, SWEEP, 10);
    },
    ends: (phase: string) => world.waitFor(() => status().transfer?.phase === phase, 3 * SWEEP, 1_000),
    /** Returns the servers, listed or not, on which a database accepts writes. */
    writableServers: () =>
      transfers.storage.all().filter((each) => transfers.storage.acceptsWrites(each)).map(({ cloud }) =>
        serverOf(cloud.id)
      ).sort(),
  };
}

export type LossRig = ReturnType<typeof setUpLoss>;

/** Runs `body` in a new world. */
export function withLossRig(body: (rig: LossRig) => Promise<void>): Promise<void> {
  return inWorld({ undelete: true, provisionMs: 100, modifyMs: 100 }, (world) => body(setUpLoss(world)));
}

/** Defines a test that starts with the resource `orders` on the server `a`, and the ID of its verified backup. */
export function lossTest(
  name: string,
  body: (rig: LossRig, backup: string) => Promise<void>,
  origins: readonly Origin[] = ["created"],
): void {
  originTests(name, origins, (origin) =>
    withLossRig(async (rig) => {
      const spec = origin === "imported" ? prepareImport(rig.world.cloud, rig.classes) : {};
      const backup = await rig.createWithBackup("orders", spec);
      // A manifest with `providerId` never starts empty, so it would have nothing to skip.
      if (origin === "imported") rig.edit({ providerId: undefined });
      await body(rig, backup);
    }));
}

/** Runs the command, checks its exit code, and returns its output. */
export async function exitsWith(expected: number, { world, classes }: LossRig, flags = ""): Promise<string> {
  let code: number | undefined;
  const recover = async (invocation: Invocation) => code = await recoverClass(invocation);
  const output = await runPlugin(world, recover, `gold --yes ${flags}`.trim(), [], classes);
  assertEquals(code, expected, output);
  return output;
}

/** Runs the first restore command in a message. Returns the ID of the backup that it loaded. */
export async function follow(
  { world, status }: LossRig,
  message: string,
): Promise<string | undefined> {
  const [, args] = /"kubectl edb restore (.*?)"/.exec(message) ?? [];
  assert(args, message);
  await runPlugin(world, restore, `${args} --yes`);
  await world.reaches("orders", "Ready", "True/Available");
  return status().transferHistory![0]!.source.backup;
}
