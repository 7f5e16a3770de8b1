/**
 * A backup belongs to the tenant in its manifest, whoever now has its name or its database.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { END_MARKER } from "../../../src/backups/layout.ts";
import type { Manifest } from "../../../src/backups/manifest.ts";
import { backupsIn } from "../../support/points.ts";
import { provisionSkipping } from "../../support/skips.ts";
import { type BackupRig, backupTest, DAY, LIST, SWEEP } from "./backup_rig.ts";

/** Asserts that a resource and its namespace can neither see, restore nor copy a backup of `default/orders`. */
async function assertHidden(
  { world, runTransfer, backupsInStatus, create, status }: BackupRig,
  backup: string,
  name = "default/orders",
) {
  assertEquals([
    backupsInStatus(name).includes(backup),
    await runTransfer({ kind: "Restore", point: `backup/${backup}` }, name),
  ], [
    false,
    "Refused",
  ]);
  create(`${name}-copy`, {
    restoreFrom: { database: { namespace: "default", name: "orders" }, point: `backup/${backup}` },
  });
  await world.reaches(`${name}-copy`, "Synced", "False/NotAllowed");
  assertEquals(status(`${name}-copy`).providerId, undefined);
}

/** Backs up `orders`, and deletes it but not its database. */
async function retained({ createWithBackup, status, world }: BackupRig) {
  const backup = await createWithBackup("orders", { deletionPolicy: "Retain" });
  const providerId = status().providerId!;
  await world.delete("orders");
  return { backup, providerId };
}

backupTest(
  "a namespace that is created again can neither read nor expire the earlier one's backups",
  {},
  async (rig) => {
    const { backup, providerId } = await retained(rig);
    rig.world.kube.recreateNamespace("default");
    await provisionSkipping(rig.world, providerId, { connectionSecretRef: {} });
    await rig.verified();
    await assertHidden(rig, backup);
    rig.process.restart();
    await rig.passTime(15 * DAY);
    assertEquals([rig.backupsInBucket()[0], rig.backupsInStatus().includes(backup)], [backup, false]);
  },
);

backupTest(
  "another tenant that adopts a database does not get its backups, which then expire",
  {},
  async (rig) => {
    const { backup, providerId } = await retained(rig);
    rig.configure({}, { adoption: [{ namespace: "other", providerIds: [providerId] }] });
    const own = await rig.createWithBackup("other/theirs", { providerId });
    await assertHidden(rig, backup, "other/theirs");
    rig.jobs.fate = () => ["fails", 0];
    await rig.passTime(15 * DAY);
    assertEquals(rig.backupsInBucket(), [own]);
  },
);

backupTest("another cluster's backups in the same bucket are neither read nor expired", {}, async (rig) => {
  const { bucket, world } = rig;
  const backup = await rig.createWithBackup("orders", { recoveryWindow: "0s" });
  await world.delete("orders");
  const key = rig.fileOf(backup, "manifest");
  const value = structuredClone(bucket.objects.get(key)!.value) as Manifest;
  value.database.tags[TAG.cluster] = "another";
  bucket.tamper(key, { value });
  await world.run(LIST);
  await rig.createWithBackup();
  await assertHidden(rig, backup);
  for (const days of [15, 13]) await rig.passTime(days * DAY);
  assertEquals(rig.backupsInBucket()[0], backup);
});

backupTest(
  "a renamed resource keeps its backups, and its purge ends those of both names",
  {},
  async (rig) => {
    const { backup, providerId } = await retained(rig);
    assertEquals(
      await rig.createWithBackup("sales", { providerId, deletionPolicy: "Delete", recoveryWindow: "0s" }),
      backup,
    );
    assertEquals(
      await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }, "sales", {
        generation: undefined,
      }),
      "Checked",
    );
    await rig.runTransfer({ kind: "Backup" }, "sales");
    await rig.world.delete("sales");
    assertEquals(rig.bucket.having(END_MARKER).length, 2);
  },
);

backupTest(
  "an empty same-named resource can restore the earlier database's backup, and never expires it",
  {},
  async (rig) => {
    const { backup, providerId } = await retained(rig);
    await provisionSkipping(rig.world, providerId, { connectionSecretRef: {} });
    await rig.verified();
    await rig.passTime(15 * DAY);
    assertEquals([
      rig.backupsInStatus()[0],
      await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }),
    ], [
      backup,
      "Complete",
    ]);
  },
);

/** Backs up `orders`, and lets a new cluster take it over under this name. Returns the first cluster's backup. */
async function inherited(rig: BackupRig, name: string, spec: Partial<ExternalDatabaseSpec>) {
  const { world } = rig;
  const { backup, providerId } = await retained(rig);
  world.replaceCluster();
  const recovery = { previousClusters: [...world.kube.previousClusters] };
  rig.configure({}, { recovery });
  rig.start();
  rig.create(name, { providerId, ...spec });
  await world.available(name);
  return { backup, providerId, recovery };
}

/** Ways in which a team that has inherited a database leaves its namespace. */
const DEPARTURES: Record<string, [name: string, spec: Partial<ExternalDatabaseSpec>]> = {
  "erases it": ["orders", { deletionPolicy: "Delete", recoveryWindow: "0s", backupPolicy: "None" }],
  "renames it, backs it up and retains it": ["sales", { deletionPolicy: "Retain" }],
};
for (const [what, [name, spec]] of Object.entries(DEPARTURES)) {
  backupTest(`a previous cluster's backups stay with the tenant that ${what}`, {}, async (rig) => {
    const { world } = rig;
    const { backup, recovery } = await inherited(rig, name, spec);
    if (spec.backupPolicy !== "None") await rig.runTransfer({ kind: "Backup" }, name);
    assertEquals(rig.backupsInStatus(name)[0], backup);
    await world.delete(name);
    world.kube.recreateNamespace("default");
    world.processes[0]!.crash("restarted");
    rig.start();
    rig.create("orders", { connectionSecretRef: { name: "theirs" } });
    await rig.verified();
    await assertHidden(rig, backup);
    rig.configure({}, { recovery: { ...recovery, namespaceMatch: "Name" } });
    assertEquals(await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }), "Complete");
  });
}

backupTest(
  "a tenant that adopts an inherited database does not get a previous cluster's backups",
  {},
  async (rig) => {
    const { backup, providerId, recovery } = await inherited(rig, "orders", { deletionPolicy: "Retain" });
    await rig.runTransfer({ kind: "Backup" });
    await rig.world.delete("orders");
    rig.world.kube.recreateNamespace("default");
    rig.configure({}, { recovery, adoption: [{ namespace: "default", providerIds: [providerId] }] });
    await rig.createWithBackup("orders", { providerId });
    await assertHidden(rig, backup);
  },
);

backupTest(
  "the status promises no expiry for another class's backups, or a lost database's",
  {},
  async (rig) => {
    const { world, classes } = rig;
    const expiring = () => backupsIn(rig.status())!.filter(({ expiresAt }) => expiresAt).map(({ id }) => id);
    const { providerId } = await retained(rig);
    classes.apply("silver", {
      ...classes.get("gold")!.spec,
      adoption: [{ namespace: "default", providerIds: [providerId] }],
    });
    rig.create("orders", { className: "silver", providerId });
    await world.available("orders");
    for (const _ of [1, 2, 3]) await rig.runTransfer({ kind: "Backup" });
    await rig.passTime(8 * DAY);
    const own = rig.backupsInStatus().slice(1, -1);
    assertEquals(expiring(), own);
    rig.transfers.servers.of(providerId)!.lose();
    await world.run(2 * SWEEP);
    assertEquals(expiring(), []);
  },
);

backupTest("a database whose tags name another tenant is not backed up in a loop", {}, async (rig) => {
  const { world } = rig;
  const backup = await rig.createWithBackup();
  const id = rig.status().providerId!;
  world.cloud.edit(id, { tags: { ...world.database(id)!.tags, [TAG.namespaceUid]: "another" } });
  await rig.passTime(DAY);
  assertEquals([world.condition("orders", "BackedUp"), rig.backupsInBucket()], ["False/BackupFailed", [
    backup,
  ]]);
});

backupTest(
  "backups follow a database that a re-created namespace undeletes, until it is adopted",
  {},
  async (rig) => {
    const { world } = rig;
    const { backup, providerId } = await retained(rig);
    for (const copy of ["first-copy", "second-copy"]) {
      world.kube.recreateNamespace("default");
      rig.configure({}, { recovery: { namespaceMatch: "Name" } });
      rig.create();
      await world.available("orders");
      rig.configure({});
      await world.run(SWEEP);
      assertEquals([
        rig.backupsInStatus()[0],
        await rig.runTransfer({ kind: "Restore", point: `backup/${backup}` }),
      ], [
        backup,
        "Complete",
      ]);
      rig.create(copy, { restoreFrom: { database: { name: "orders" }, point: `backup/${backup}` } });
      await world.available(copy);
      for (const name of [copy, "orders"]) await world.delete(name);
    }
    world.kube.recreateNamespace("default");
    rig.configure({}, { adoption: [{ namespace: "default", providerIds: [providerId] }] });
    await rig.createWithBackup("orders", { providerId });
    await assertHidden(rig, backup);
  },
);
