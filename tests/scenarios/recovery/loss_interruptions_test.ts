/**
 * A server is lost during each kind of transfer, and a recovery is interrupted.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { ProviderError } from "../../../src/providers/provider.ts";
import { sample } from "../../support/sample.ts";
import { undoOf } from "../../support/transfers/requests.ts";
import { DAY, SWEEP } from "../backups/backup_rig.ts";
import { exitsWith, type LossRig, lossTest } from "./loss_rig.ts";

const OUTAGE = new ProviderError("retryable", "Connection refused");

/** Each leaves a transfer of `orders` open. */
const OPEN: Record<string, (rig: LossRig, backup: string) => Promise<void>> = {
  "a backup": (rig) => rig.begin({ kind: "Backup" }),
  "a restore": (rig, backup) => rig.begin({ kind: "Restore", point: `backup/${backup}` }),
  "a move": (rig) => rig.begin({ kind: "Move" }),
  async "an undo"(rig, backup) {
    await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` });
    rig.transfers.errors.set("commit", OUTAGE);
    await rig.begin(undoOf(rig.transfers, "orders"), "Committing");
    rig.transfers.errors.clear();
  },
  "a scheduled backup"(rig) {
    rig.world.clock.jumpWall(DAY);
    rig.process.restart();
    return rig.reach("ScheduledBackup");
  },
  "a trial"(rig) {
    rig.world.clock.jumpWall(8 * DAY);
    rig.process.restart();
    return rig.reach("Trial");
  },
};

for (const [what, begin] of sample(Object.entries(OPEN))) {
  lossTest(`a database that is lost during ${what} is recovered`, async (rig, backup) => {
    await begin(rig, backup);
    const old = await rig.lose();
    await rig.recover();
    await rig.bringBack(old);
    assertEquals([rig.writableServers().length, rig.transfers.leftovers()], [1, []]);
  });

  lossTest(`a server that is unlisted during ${what} serves again once it is listed`, async (rig, backup) => {
    await begin(rig, backup);
    await rig.bringBack(await rig.lose());
    await rig.world.available("orders");
    assertEquals([rig.writableServers(), rig.transfers.leftovers()], [["a"], []]);
  });
}

for (const [lost, kept] of [["a", "b"], ["b", "a"]] as const) {
  lossTest(`a move that loses server ${lost} after its switch ends with one database`, async (rig) => {
    rig.transfers.errors.set("finish", OUTAGE);
    await rig.begin({ kind: "Move" }, "Finishing");
    rig.server(lost).lose();
    rig.transfers.errors.clear();
    await rig.ends("Complete");
    if (lost === "b") await rig.assertAwaitsRecovery().then(() => rig.recover());
    await rig.bringBack(lost);
    await rig.world.available("orders");
    assertEquals([rig.writableServers(), rig.transfers.leftovers()], [[kept], []]);
  });
}

for (const phase of ["Finishing", "CleaningUp"]) {
  lossTest(
    `a move's old database is reopened if the new server is lost in the phase ${phase}`,
    async (rig) => {
      const { world, classes, transfers } = rig;
      // This class last saw the old database in service.
      classes.apply("silver", { provider: "postgres", defaults: { pollInterval: "24h" } });
      await world.run(SWEEP);
      const { providerId, endpoint } = rig.status();
      const mixed: unknown[] = [];
      world.store.listen(({ object: { status } }) => {
        if (status?.endpoint === endpoint && status?.providerId !== providerId) mixed.push(status);
      });
      transfers.errors.set(phase === "Finishing" ? "finish" : "close", OUTAGE);
      await rig.begin({ kind: "Move" }, phase);
      rig.server("b").lose();
      transfers.errors.clear();
      await rig.ends("Complete");
      await exitsWith(0, rig);
      assertEquals([rig.status().providerId, mixed], [providerId, []]);
    },
  );
}

lossTest("a copy whose server is lost is never published, and its source is recovered", async (rig) => {
  rig.create("copy", { restoreFrom: { database: { name: "orders" } } });
  await rig.world.waitFor(() => rig.status("copy").transfer?.phase === "Filling");
  await rig.lose();
  await rig.recover();
  await rig.verified();
  assertEquals([rig.status("copy").endpoint, rig.transfers.leftovers()], [undefined, []]);
});

lossTest("a recovery that loses its target can be repeated on a third server", async (rig) => {
  await rig.lose();
  await rig.begin();
  rig.server("b").lose();
  await rig.ends("Failed");
  await rig.recover();
  await rig.bringBack("b");
  assertEquals([rig.writableServers(), rig.transfers.leftovers()], [["a", "c"], []]);
});

/** Each makes `orders` await a recovery. */
const LOSSES: Record<string, (rig: LossRig) => Promise<unknown>> = {
  "a server": (rig) => rig.lose(),
  "a cluster"(rig) {
    rig.loseServerAndCluster();
    return rig.assertAwaitsRecovery();
  },
  async "a move's new server"(rig) {
    await rig.runTransfer({ kind: "Move" });
    await rig.lose();
  },
};

for (const what of sample(["a server", "a cluster"])) {
  lossTest(`a recovery from the loss of ${what} gives way to the server's return`, async (rig) => {
    await LOSSES[what]!(rig);
    rig.jobs.fate = () => ["succeeds", SWEEP];
    await rig.begin();
    await rig.bringBack("a");
    await rig.world.available("orders");
    assertEquals(rig.writableServers(), ["a"]);
  });

  lossTest(
    `a deletion ends the recovery from the loss of ${what}, and keeps the backup`,
    async (rig, backup) => {
      await LOSSES[what]!(rig);
      await rig.begin();
      if (what === "a server") rig.world.abandon("orders");
      await rig.world.delete("orders");
      rig.create();
      await rig.assertAwaitsRecovery();
      assertEquals([rig.backupsInStatus(), rig.transfers.leftovers()], [[backup], []]);
    },
  );
}

for (const [what, lose] of Object.entries(LOSSES)) {
  for (const moment of sample(["before", "after"], what)) {
    lossTest(
      `a recovery from the loss of ${what} survives a kill ${moment} each phase is recorded`,
      async (rig) => {
        const { world, transfers } = rig;
        await lose(rig);
        // Each phase ends with a write of the status, so the same write is never interrupted twice.
        const seen = new Set<string | undefined>();
        world.cluster.fault = ({ verb, phase }) => {
          const step = rig.status().transfer?.phase;
          if (verb !== "patchStatus" || phase !== moment || seen.has(step)) return;
          seen.add(step);
          world.processes[0]!.crash("killed");
          rig.start();
          throw new Error("The operator was killed");
        };
        await rig.recover();
        await world.run(SWEEP);
        const commits = transfers.oracle.commits.filter(({ kind }) => kind === "Recovery");
        assertEquals([seen.has("Committing"), commits.length, transfers.leftovers()], [true, 1, []]);
      },
    );
  }
}
