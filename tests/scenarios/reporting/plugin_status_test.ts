/** `kubectl edb status` fits one screen, and leads with what is wrong. @module */
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { status } from "../../../src/plugin/commands/status.ts";
import { wrap } from "../../../src/plugin/terminal/wrap.ts";
import { runPlugin } from "../../support/plugin.ts";
import { backupTest, DAY } from "../backups/backup_rig.ts";
import { lossTest } from "../recovery/loss_rig.ts";

lossTest("the status of a database with two weeks of backups fits one screen", async (rig) => {
  for (let day = 1; day < 14; day++) await rig.passTime(DAY);
  await rig.runTransfer({ kind: "Backup" });
  await rig.runTransfer({ kind: "Restore", point: `backup/${rig.backupsInBucket().at(-1)}` });
  await rig.passTime(0);
  const summary = await runPlugin(rig.world, status, "orders");
  const lines = summary.split("\n");
  assert(lines.length <= 30 && lines.every((line) => line.length <= 100), summary);

  const verbose = await runPlugin(rig.world, status, "orders --verbose");
  assertEquals(rig.backupsInBucket().filter((id) => !verbose.includes(id)), []);
  const { state, restorePoints } = JSON.parse(await runPlugin(rig.world, status, "orders -o json"));
  assertEquals([state, restorePoints.length], ["Available", rig.backupsInBucket().length + 1]);
});

lossTest("the status of a lost database leads with the cause, and with a command that works", async (rig) => {
  await rig.lose();
  const [problems = ""] = (await runPlugin(rig.world, status, "orders")).split("\nState:");
  assertMatch(problems, /^Name:.*\nReady: +False \(AwaitingRecovery\)/);
  await runPlugin(rig.world, restore, `${/"kubectl edb restore (.*?)"/.exec(problems)![1]} --yes`);
  await rig.world.available("orders");
});

backupTest("the status of a resource that cannot get a database promises no backup", {}, async (rig) => {
  rig.create("orders", { extensions: ["unknown"] });
  await rig.world.run(60_000);
  assertEquals(rig.world.get("orders")?.status?.state, "Pending");
  assertNotMatch(await runPlugin(rig.world, status, "orders"), /BackedUp/);
});

Deno.test("a wrapped message keeps its SQL on one line", () => {
  const sql = "ALTER ROLE a SET b = 'c  d';";
  assertEquals(wrap(`Ask someone to run this: ${sql}`, 14), ["Ask someone to", "run this:", sql]);
});
