/**
 * Which data `kubectl edb recover` takes, and when it exits with 0. The oracles check the rows.
 *
 * @module
 */
import { assertEquals, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import REFERENCE from "../../../docs/reference/backups.md" with { type: "text" };
import { UNLOADABLE_ADVICE } from "../../../src/api/restore_points.ts";
import type { Trial } from "../../../src/backups/manifest.ts";
import { HOUR, MINUTE } from "../../support/fleet.ts";
import { idsToSkip, skipping } from "../../support/skips.ts";
import { DAY, SWEEP } from "../backups/backup_rig.ts";
import { exitsWith, follow, type LossRig, lossTest } from "./loss_rig.ts";

/** Takes the server of a resource back to before its database was created. */
function loseWithRecord({ world, transfers: { storage, oracle }, status }: LossRig, name = "orders"): string {
  const id = status(name).providerId!;
  oracle.setBack(storage.read(id));
  world.cloud.remove(id);
  storage.forget(id);
  return id;
}

/** Each spoils the newest backup, and returns the backups to choose from. The message must offer the first. */
const FLAWS: Record<string, (rig: LossRig) => Promise<("newest" | "older")[]>> = {
  async "failed its trial"(rig) {
    await rig.passTime(8 * DAY);
    const key = rig.fileOf(rig.backupsInBucket().at(-1)!, "trial");
    const value = { ...rig.bucket.objects.get(key)!.value as Trial, error: "The server lacked a library." };
    rig.bucket.tamper(key, { value });
    return ["newest", "older"];
  },
  async "is empty"(rig) {
    rig.dropTables();
    await rig.passTime(DAY);
    return ["older", "newest"];
  },
  async "is of a database that was created again by hand"(rig) {
    rig.transfers.recreate(rig.status().providerId!);
    await rig.passTime(DAY);
    return ["newest", "older"];
  },
  async "is of a database that was created again by hand, and left empty"(rig) {
    rig.transfers.recreate(rig.status().providerId!);
    rig.dropTables();
    await rig.passTime(DAY);
    return ["older", "newest"];
  },
  async "is unreadable"(rig) {
    await rig.passTime(DAY);
    rig.bucket.objects.delete(rig.fileOf(rig.backupsInBucket().at(-1)!, "description"));
    return ["older"];
  },
};
for (const [flaw, spoil] of Object.entries(FLAWS)) {
  for (const loss of ["lose", "loseServerAndCluster"] as const) {
    const where = loss === "lose" ? "" : ", in a new cluster";
    lossTest(`recover takes nothing if the newest backup ${flaw}${where}`, async (rig, older) => {
      const order = await spoil(rig);
      const offered = order.map((which) => which === "older" ? older : rig.backupsInBucket().at(-1));
      await rig[loss]();
      const output = await exitsWith(1, rig);
      assertStringIncludes(output, rig.backupsInBucket().at(-1)!);
      assertEquals([rig.status().transfer, rig.writableServers()], [undefined, ["a"]]);
      assertEquals(output.match(/(?<=--from=backup.)\S+/g), [offered[0]]);
      for (const text of [...offered, "#if-the-newest-backup-has-a-problem"]) {
        assertStringIncludes(output, text!);
      }
      // One run of each pair follows the message, and the other makes the last choice in the linked section.
      const linked = /^kubectl edb restore .*/m.exec(REFERENCE)![0].replace(
        '"${POINT:?}"',
        `backup/${offered.at(-1)}`,
      );
      const [advice, expected] = loss === "lose" ? [output, offered[0]] : [`"${linked}"`, offered.at(-1)];
      assertEquals(await follow(rig, advice), expected);
      await exitsWith(0, rig);
    });
  }
}

lossTest(
  "the advice for a dropped database starts with a newer backup that failed its trial",
  async (rig, older) => {
    await FLAWS["failed its trial"]!(rig);
    const newest = rig.backupsInBucket().at(-1);
    rig.world.cloud.remove(rig.status().providerId!);
    const output = await exitsWith(1, rig);
    assertEquals(output.match(/(?<=--from=backup.)\S+/g), [newest, older]);
    assertEquals(await follow(rig, output), newest);
  },
);

lossTest(
  "a database that its server seems to lack offers no recovery once that server fails",
  async (rig) => {
    rig.edit({ onMissing: "Report" });
    loseWithRecord(rig);
    await rig.world.waitFor(() => rig.status().recoveryPoint !== undefined, 2 * SWEEP, 1_000);
    rig.server("a").stop();
    await rig.world.run(2 * SWEEP);
    assertEquals([rig.status().recoveryPoint, await rig.runTransfer(rig.advised())], [undefined, "Refused"]);
  },
);

lossTest("recover tries no older backup after the newest has failed to load", async (rig, older) => {
  rig.jobs.fate = () => ["unloadable", 2_000];
  await rig.runTransfer({ kind: "Backup" });
  await rig.lose();
  const output = await exitsWith(1, rig);
  for (const advice of [older, UNLOADABLE_ADVICE]) assertStringIncludes(output, advice);
  assertEquals([rig.status().transfer?.phase, rig.writableServers()], ["Failed", ["a"]]);
});

lossTest(
  "recover does not take what a move left behind while newer backups are out of sight",
  async (rig) => {
    assertEquals(await rig.runTransfer({ kind: "Move" }), "Complete");
    await rig.passTime(DAY);
    rig.configure({}, { backups: undefined });
    await rig.lose();
    await exitsWith(1, rig);
    // An earlier version's status does not name the last backup.
    const { lastBackup: _, ...internal } = rig.status().internal!;
    rig.world.cluster.setStatus("default", "orders", { ...rig.status(), internal });
    await rig.world.run(SWEEP);
    await exitsWith(1, rig);
    assertEquals(rig.writableServers(), ["b"]);
    rig.configure({});
  },
);

lossTest("recover takes an empty backup only if none has data, and says so once", async (rig) => {
  rig.transfers.oracle.emptyMs = SWEEP;
  rig.jobs.fate = () => ["unloadable", 0];
  for (const name of ["unused", "broken"]) rig.create(name);
  await rig.world.run(2 * SWEEP);
  await rig.runTransfer({ kind: "Backup" }, "broken");
  await rig.world.reaches("broken", "BackedUp", "False/TrialFailed");
  await rig.lose();
  const output = await exitsWith(1, rig);
  assertEquals(output.split("\n").filter((line) => /unused.*empty/.test(line)).length, 1, output);
  assertStringIncludes(output, UNLOADABLE_ADVICE);
  assertEquals(["unused", "broken"].map((name) => rig.world.condition(name, "Ready")), [
    "True/Available",
    "False/AwaitingRecovery",
  ]);
});

lossTest("recover names a server that has just crashed, even one without resources", async (rig) => {
  for (const server of [rig.server("a"), rig.server("c")]) {
    await exitsWith(0, rig);
    server.stop();
    assertStringIncludes(await exitsWith(1, rig), `server remove gold ${server.endpoint} --lost`);
    server.start();
  }
});

lossTest("recover does not report an outage that has just ended", async (rig) => {
  rig.server("a").stop();
  await rig.world.run(2 * SWEEP);
  // Slow down the API server, so that the class reports the end of the outage before the resource does.
  rig.world.cluster.latencyMs = 5_000;
  rig.server("a").start();
  await exitsWith(0, rig);
});

lossTest("recover works before the operator has noticed the loss", async (rig) => {
  rig.server("a").lose();
  await exitsWith(0, rig);
  assertEquals(rig.status().transfer?.phase, "Complete");
});

lossTest("recover fails while no operator runs", async (rig) => {
  rig.process.crash();
  await assertRejects(() => exitsWith(1, rig), Error, "has not read the servers");
});

lossTest("recover fails for a database that was just dropped, and names its restore", async (rig) => {
  rig.world.cloud.remove(rig.status().providerId!);
  await follow(rig, await exitsWith(1, rig));
  assertEquals(rig.status().transfer?.kind, "Restore");
});

lossTest("recover brings back many databases that are missing with their records, in place", async (rig) => {
  const others = ["b", "c", "d", "e", "f"];
  for (const name of others) await rig.createWithBackup(name);
  const names = ["orders", ...others];
  const ids = names.map((name) => loseWithRecord(rig, name));
  await exitsWith(0, rig);
  assertEquals(names.map((name) => rig.status(name).transferHistory?.[0]?.target), ids);
});

lossTest(
  "a recovery in place survives polls and a restart, and can be repeated after a failure",
  async (rig) => {
    const { world } = rig;
    rig.edit({ onMissing: "Report" });
    loseWithRecord(rig);
    await world.run(2 * SWEEP);
    rig.jobs.fate = () => ["fails", 3 * SWEEP];
    await rig.begin();
    rig.edit({ onMissing: "Recreate" }); // It must not apply meanwhile.
    await world.run(SWEEP);
    rig.process.restart();
    await world.run(SWEEP);
    assertEquals([rig.status().state, rig.status().transfer?.phase], ["Drifted", "Filling"]);
    rig.edit({ onMissing: "Report" });
    rig.jobs.fate = () => ["fails", 0];
    await world.waitFor(() => rig.status().transfer?.phase === "Failed", HOUR, 1_000);
    await world.run(MINUTE);
    rig.jobs.fate = () => ["succeeds", 0];
    await follow(rig, world.message("orders", "Ready"));
  },
);

/** Leaves only the backups of `orders`, and returns what the command says about that. */
async function loseRetained(rig: LossRig): Promise<string> {
  rig.edit({ deletionPolicy: "Retain" });
  await rig.world.delete("orders");
  await exitsWith(0, rig);
  rig.server("a").lose();
  const output = await exitsWith(1, rig);
  assertStringIncludes(output, "default/orders");
  return output;
}

lossTest(
  "recover fails for a database that is only in the bucket, until its manifest is applied",
  async (rig) => {
    await loseRetained(rig);
    rig.create();
    await exitsWith(0, rig);
    assertEquals(rig.status().transfer?.phase, "Complete");
  },
);

lossTest(
  "recover fails for a database that is only in the bucket, until its backups are removed",
  async (rig) => {
    const output = await loseRetained(rig);
    // In a rehearsal, these are production's backups.
    assertNotMatch(output, /\brm\b/);
    assertStringIncludes(output, "#unclaimed-backups");
    const [, folder] = /s3:..bucket.prefix.(\S+)/.exec(output)!;
    for (const key of rig.bucket.objects.keys()) if (key.startsWith(folder!)) rig.bucket.objects.delete(key);
    await exitsWith(0, rig);
  },
);

lossTest(
  "recover fails for data that was copied to another name, until a person skips it",
  async (rig, backup) => {
    const { world } = rig;
    await loseRetained(rig);
    rig.create("sales", { restoreFrom: { database: { name: "orders" }, point: `backup/${backup}` } });
    await world.available("sales");
    assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }, "sales"), "Complete");
    const id = idsToSkip(await exitsWith(1, rig));
    rig.create();
    world.store.annotate(world.get("orders")!.metadata, skipping(id!).annotations);
    await world.available("orders");
    await world.delete("orders");
    await exitsWith(0, rig);
    assertEquals(rig.backupsInBucket()[0], backup);
  },
);

lossTest("recover ignores the backups of a purged database", async (rig, backup) => {
  rig.edit({ recoveryWindow: "0s" });
  await rig.world.delete("orders");
  await exitsWith(0, rig);
  assertEquals(rig.backupsInBucket(), [backup]);
});

lossTest("recover fails while the bucket cannot be listed", async (rig) => {
  rig.bucket.fault = "down";
  await exitsWith(1, rig);
  rig.bucket.fault = undefined;
  await exitsWith(0, rig);
});

lossTest("recover only notes another cluster's backups, until the class lists that cluster", async (rig) => {
  const { endpoint } = rig.status();
  rig.loseServerAndCluster();
  const previousClusters = [...rig.world.kube.previousClusters];
  rig.configure({});
  await rig.world.delete("orders");
  const output = await exitsWith(0, rig);
  for (const fact of [...previousClusters, endpoint!]) assertStringIncludes(output, fact);
  rig.configure({}, { recovery: { previousClusters } });
  assertStringIncludes(await exitsWith(1, rig), "default/orders");
});

for (const version of [13, 18]) {
  lossTest(`recover --version=${version}, which no server can take, names a flag that works`, async (rig) => {
    await rig.lose();
    const output = await exitsWith(1, rig, `--version=${version}`);
    await exitsWith(0, rig, /--version=\d+/.exec(output)![0]);
  });
}

lossTest(
  "a resource whose backups are of another class is not simply told to delete itself",
  async (rig, backup) => {
    await loseRetained(rig);
    const key = [...rig.bucket.objects.keys()].find((key) =>
      key.includes(backup) && key.includes("manifest")
    )!;
    const manifest = JSON.stringify(rig.bucket.objects.get(key)!.value);
    rig.bucket.tamper(key, { value: JSON.parse(manifest.replaceAll('"gold"', '"silver"')) });
    await rig.passTime(DAY);
    rig.create();
    await rig.world.reaches("orders", "Synced", "False/AwaitingRecovery");
    assertStringIncludes(rig.world.message("orders"), 'className "silver"');
    assertNotMatch(rig.world.message("orders"), /delete/i);
  },
);
