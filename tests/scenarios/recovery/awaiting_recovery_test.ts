/**
 * Which resources await a recovery, and which do not.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { databaseNameIn, idOnServer } from "../../../src/api/provider_id.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { MINUTE } from "../../support/fleet.ts";
import { followSkipAdvice, provisionSkipping } from "../../support/skips.ts";
import { SWEEP } from "../backups/backup_rig.ts";
import { type LossRig, lossTest } from "./loss_rig.ts";

/** Asserts that a resource reports an outage, and is offered no recovery. */
async function assertNotLost({ world, status }: LossRig, name = "orders"): Promise<void> {
  await world.run(SWEEP);
  assertEquals([world.condition(name, "Ready"), status(name).recoveryPoint], [
    "False/ProviderUnavailable",
    undefined,
  ]);
}

lossTest("an ObserveOnly resource is not lost with its server", async (rig, backup) => {
  rig.edit({ managementPolicy: "ObserveOnly", providerId: rig.status().providerId });
  await rig.world.run(MINUTE);
  rig.server("a").lose();
  await assertNotLost(rig);
  assertEquals(await rig.runTransfer({ kind: "Recovery", point: `backup/${backup}` }), "Refused");
});

lossTest("an observer that asks to manage a lost database cannot recover it", async (rig) => {
  const providerId = rig.status().providerId!;
  rig.edit({ deletionPolicy: "Retain" });
  await rig.world.delete("orders");
  rig.configure({}, { adoption: [{ namespace: "default", providerIds: [providerId] }] });
  rig.create("observer", { managementPolicy: "ObserveOnly", providerId, connectionSecretRef: undefined });
  await rig.world.reaches("observer", "Ready", "True/Available");
  rig.server("a").lose();
  await rig.world.run(SWEEP);
  rig.world.cluster.edit("default", "observer", { managementPolicy: "Full" });
  await assertNotLost(rig, "observer");
});

lossTest("a deleted resource is offered no recovery", async (rig) => {
  await rig.lose();
  rig.world.cluster.delete("default", "orders");
  await rig.world.run(SWEEP);
  assertEquals([rig.world.condition("orders", "Synced"), rig.status().recoveryPoint], [
    "False/ProviderUnavailable",
    undefined,
  ]);
});

lossTest(
  "a server that is down is not lost, even if it has never reported its identity",
  async (rig, backup) => {
    const server = rig.server("a");
    server.stop();
    await assertNotLost(rig);
    Object.defineProperty(server, "status", { value: { ...server.status, identity: undefined } });
    rig.process.restart();
    await assertNotLost(rig);
    assertEquals(await rig.runTransfer({ kind: "Recovery", point: `backup/${backup}` }), "Refused");
  },
);

lossTest("a provider that cannot load backups offers no recovery", async (rig) => {
  rig.transfers.wrap = (cloud) => rig.transfers.servers.wrap(cloud);
  rig.server("a").lose();
  rig.process.restart();
  await assertNotLost(rig);
});

const SPECS: Record<string, (id: string) => Partial<ExternalDatabaseSpec>> = {
  "no providerId": () => ({}),
  "the database's name as providerId": (id) => ({ providerId: databaseNameIn(id) }),
  "a providerId from before a move": (id) => ({ providerId: idOnServer(id, "c") }),
};
for (const [what, specFor] of Object.entries(SPECS)) {
  lossTest(`a new resource with ${what} is offered the lost database's backup`, async (rig, backup) => {
    const spec = specFor(rig.status().providerId!);
    rig.loseServerAndCluster();
    rig.edit(spec);
    await rig.assertAwaitsRecovery();
    assertEquals(rig.status().recoveryPoint, `backup/${backup}`);
  });
}

lossTest("a new ObserveOnly resource is offered no backup", async (rig) => {
  const { providerId } = rig.status();
  rig.loseServerAndCluster();
  rig.edit({ managementPolicy: "ObserveOnly", providerId });
  await rig.world.run(SWEEP);
  assertEquals(rig.status().recoveryPoint, undefined);
});

lossTest("a new resource in another class waits, but cannot recover", async (rig, backup) => {
  rig.loseServerAndCluster();
  rig.classes.apply("silver", rig.classes.get("gold")!.spec);
  rig.edit({ className: "silver" });
  await rig.assertAwaitsRecovery();
  assertEquals([
    rig.status().recoveryPoint,
    await rig.runTransfer({ kind: "Recovery", point: `backup/${backup}` }),
  ], [
    undefined,
    "Refused",
  ]);
});

lossTest(
  "a purged database's newer backup is not offered in place of the lost one's",
  async (rig, backup) => {
    const { providerId } = rig.status();
    rig.loseServerAndCluster();
    await rig.assertAwaitsRecovery();
    rig.edit({ recoveryWindow: "0s" });
    await followSkipAdvice(rig.world);
    await rig.verified();
    await rig.world.delete("orders");
    rig.create("orders", { providerId });
    await rig.assertAwaitsRecovery();
    assertEquals(rig.status().recoveryPoint, `backup/${backup}`);
  },
);

lossTest("a new resource does not take back the database that a lost one had skipped", async (rig) => {
  const skipped = rig.status().providerId!;
  await rig.world.delete("orders");
  rig.server("a").cordoned = true;
  await provisionSkipping(rig.world, skipped);
  const backup = await rig.verified();
  await rig.lose();
  rig.world.abandon("orders");
  await rig.world.delete("orders");
  rig.create();
  await rig.assertAwaitsRecovery();
  assertEquals(rig.status().recoveryPoint, `backup/${backup}`);
});

lossTest("a resource takes back its database although its backups cannot be read", async (rig) => {
  const { providerId } = rig.status();
  await rig.world.delete("orders");
  rig.setKeys("wrong");
  await rig.world.run(MINUTE);
  rig.create();
  await rig.world.available("orders");
  assertEquals(rig.status().providerId, providerId);
});

lossTest(
  "a resource takes back a recovered database whose only backup is from the lost server",
  async (rig) => {
    await rig.lose();
    rig.jobs.fate = (kind) => [kind === "Recovery" ? "succeeds" : "fails", 0];
    const providerId = await rig.recover();
    await rig.world.delete("orders");
    rig.create();
    await rig.world.available("orders");
    assertEquals(rig.status().providerId, providerId);
  },
);

lossTest("a resource that names its database does not wait for the bucket's first response", async (rig) => {
  const { providerId } = rig.status();
  await rig.world.delete("orders");
  rig.bucket.fault = "slow";
  rig.setKeys("second first"); // The operator lists the bucket anew.
  await rig.world.run(1_000);
  rig.create("orders", { providerId });
  await rig.world.waitFor(() => rig.status().providerId === providerId);
  assert(rig.world.logged("BucketFailed").length === 0);
});

lossTest("a new resource is offered no backup while the server with its database is unread", async (rig) => {
  await rig.world.delete("orders");
  rig.server("a").stop();
  rig.process.restart();
  rig.create();
  await rig.world.run(SWEEP);
  assertEquals([rig.status().providerId, rig.status().recoveryPoint], [undefined, undefined]);
});
