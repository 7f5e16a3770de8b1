/**
 * Backups as restore points: taking one on request, restoring it, and copying it.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { backupTest } from "./backup_rig.ts";

backupTest("a backup is restored in place and copied, and a restore makes a backup due", {}, async (rig) => {
  const { world, transfers, status, ask, listed } = rig;
  await rig.backedUp();
  const rows = (name?: string) => transfers.storage.read(status(name).providerId!).data.rows;
  const before = rows().at(-1)!;
  assertEquals(await ask({ kind: "Backup" }), "Complete");
  const [backup, after] = [listed()[1]!, rows().at(-1)!];
  const has = (name?: string) => [before, after].map((row) => rows(name).includes(row));

  rig.create("copy", { restoreFrom: { database: { name: "orders" }, backup } });
  await world.available("copy");
  assertEquals(has("copy"), [true, false]);
  assertEquals(world.condition("copy", "BackedUp"), "False/BackupsDisabled");

  assertEquals(await ask({ kind: "Restore", backup }), "Complete");
  assertEquals(has(), [true, false]);
  await world.waitFor(() => listed().length === 3, 10_000);
  assertEquals(await ask({ kind: "Undo", replaced: status().replaced![0]!.name }), "Complete");
  assertEquals(has(), [true, true]);
  await world.waitFor(() => listed().length === 4, 10_000);
});
