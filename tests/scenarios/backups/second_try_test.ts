/** A request that changed no data causes no backup, and its second try loads the same one. @module */
import { assertEquals, assertNotMatch, assertRejects } from "@std/assert";
import { cancel } from "../../../src/plugin/commands/cancel.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { DetailedError } from "../../../src/plugin/terminal/detailed_error.ts";
import { HOUR } from "../../support/fleet.ts";
import { runPlugin } from "../../support/plugin.ts";
import { requestTransfer } from "../../support/transfers/requests.ts";
import { rejected } from "../../support/transfers/storage.ts";
import { type BackupRig, backupTest, DAY, SWEEP } from "./backup_rig.ts";

/** Runs the printed command after the next scheduled backup, and returns the ID of the backup that it loaded. */
async function retryTomorrow(rig: BackupRig, output: string): Promise<string | undefined> {
  rig.jobs.fate = () => ["succeeds", 0];
  await rig.world.run(SWEEP);
  assertEquals(rig.backupsInBucket().length, 1);
  await rig.passTime(DAY);
  assertEquals(rig.backupsInBucket().length, 2);
  await runPlugin(rig.world, restore, `${/kubectl edb restore (.*)/.exec(output)![1]} --yes`);
  return rig.status().transferHistory![0]!.source.backup;
}

backupTest("a canceled restore causes no backup, and cancel prints how to repeat it", {}, async (rig) => {
  const id = await rig.createWithBackup();
  rig.jobs.fate = (kind) => ["succeeds", kind === "Restore" ? HOUR : 0];
  requestTransfer(rig.transfers, "orders", { kind: "Restore", point: `backup/${id}` });
  await rig.world.waitFor(() => rig.status().transfer?.phase === "Filling");
  assertEquals(await retryTomorrow(rig, await runPlugin(rig.world, cancel, "orders")), id);
});

backupTest("a failed restore causes no backup, and prints how to repeat it", {}, async (rig) => {
  const id = await rig.createWithBackup();
  rig.jobs.fate = (kind) => [kind === "Restore" ? "fails" : "succeeds", 0];
  const flags = "--allow-owner-change --restart --namespace=default";
  const { details: [line] } = await assertRejects(
    () => runPlugin(rig.world, restore, `orders --from=backup/latest --yes ${flags}`),
    DetailedError,
  );
  assertEquals(line!.slice(-flags.length), flags);
  assertEquals(await retryTomorrow(rig, line!), id);
});

backupTest(
  "the command to try again asks first, and keeps the cluster but no credential",
  {},
  async (rig) => {
    const id = await rig.createWithBackup();
    rig.jobs.fate = (kind) => [kind === "Restore" ? "fails" : "succeeds", 0];
    const printedFlags = {
      "-y --kubeconfig file --context=west --token hunter2": "--kubeconfig=file --context=west",
      "--yes=true --cluster east --cluster west --token=hunter2": "--cluster=west",
      "--yes -s https://west:6443/k8s --client-key=key.pem": "--server=https://west:6443/k8s",
      "--yes -s=https://admin:hunter@2@west?token=hunter2": "--server=https://west",
      "--yes --server admin:hunter2@west --context=admin@west": "'--context=admin@west' --server=west",
    };
    for (const [given, printed] of Object.entries(printedFlags)) {
      const { details: [line] } = await assertRejects(
        () => runPlugin(rig.world, restore, `orders --from=backup/latest ${given}`),
        DetailedError,
      );
      assertEquals(/kubectl .*/.exec(line!)![0], `kubectl edb restore orders --from=backup/${id} ${printed}`);
    }
  },
);

backupTest(
  "a refused restore names its backup, but offers no command that must fail again",
  {},
  async (rig) => {
    const id = await rig.createWithBackup();
    rig.transfers.errors.set("check", rejected("Row-level security limits the owners of these objects."));
    const { message, details } = await assertRejects(
      () => runPlugin(rig.world, restore, "orders --from=backup/latest --yes"),
      DetailedError,
      "was refused",
    );
    const output = [message, ...details].join("\n");
    assertNotMatch(output, /try again|kubectl/);
    rig.transfers.errors.clear();
    assertEquals(await retryTomorrow(rig, `kubectl edb restore orders ${/--from=\S+/.exec(output)![0]}`), id);
  },
);

for (const kind of ["Restore", "Move"] as const) {
  backupTest(`a committed ${kind} gets its backup, even if failed requests follow it`, {}, async (rig) => {
    const point = `backup/${await rig.createWithBackup()}`;
    rig.edit({ backupPolicy: "None" });
    assertEquals(await rig.runTransfer(kind === "Move" ? { kind } : { kind, point }), "Complete");
    rig.jobs.fate = (kind) => [kind === "Restore" ? "fails" : "succeeds", 0];
    for (const _ of [1, 2]) assertEquals(await rig.runTransfer({ kind: "Restore", point }), "Failed");
    rig.edit({ backupPolicy: "Scheduled" });
    await rig.world.run(SWEEP);
    assertEquals(rig.backupsInBucket().length, 2);
  });
}

backupTest("a server that has lost a restore gets a backup", {}, async (rig) => {
  await rig.runTransfer({ kind: "Restore", point: `backup/${await rig.createWithBackup()}` });
  await rig.world.run(SWEEP);
  rig.world.waive("commit-once", "the server forgets a commit, as after a failover");
  const stored = rig.transfers.storage.find(rig.status().providerId!)!;
  stored.ledger!.generation = 0;
  await rig.passTime(HOUR);
  assertEquals(rig.backupsInBucket().length, 3);
});
