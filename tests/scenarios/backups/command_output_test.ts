/** What the plugin prints and completes outside a terminal. @module */
import { assertEquals, assertMatch, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { complete } from "../../../src/plugin/cli/completion.ts";
import { backup } from "../../../src/plugin/commands/backup.ts";
import { cancel } from "../../../src/plugin/commands/cancel.ts";
import { copy } from "../../../src/plugin/commands/copy.ts";
import { move } from "../../../src/plugin/commands/move.ts";
import { recover } from "../../../src/plugin/commands/recover.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { status } from "../../../src/plugin/commands/status.ts";
import type { Invocation } from "../../../src/plugin/invocation.ts";
import { DetailedError } from "../../../src/plugin/terminal/detailed_error.ts";
import { HOUR, MINUTE } from "../../support/fleet.ts";
import { accessTo, runPlugin } from "../../support/plugin.ts";
import { lossTest } from "../recovery/loss_rig.ts";
import { backupTest } from "./backup_rig.ts";

backupTest(
  "restore names the backup that it took, and lists the points if it cannot take one",
  {},
  async (rig) => {
    const id = await rig.createWithBackup();
    await rig.passTime(9 * HOUR);
    const output = await runPlugin(rig.world, restore, "orders --from backup/latest --yes");
    assertMatch(output, new RegExp(`^✓.*backup/${id} \\(9h old`, "m"));
    for (const from of ["", " --from yesterday", " --from backup/monday", " --from="]) {
      const { details } = await assertRejects(
        () => runPlugin(rig.world, restore, `orders --yes${from}`),
        DetailedError,
      );
      assertMatch(details.join("\n"), new RegExp(`AGE.*SIZE[^]*^backup/${id} .* 9h `, "m"));
    }
    assertEquals(rig.status().transferHistory!.length, 1);
  },
);

backupTest(
  "a backup prints one line for each phase, and its JSON names a point to restore",
  {},
  async (rig) => {
    await rig.createWithBackup();
    rig.jobs.fate = () => ["succeeds", MINUTE / 4];
    const [phases, json] = (await runPlugin(rig.world, backup, "orders -o json")).split(/\n(?=\{)/);
    assertEquals(phases!.split("\n"), ["Starting...", "Backing up...", "Finishing..."]);
    const { restorePoint, bytes } = JSON.parse(json!);
    assertEquals(typeof bytes, "number");
    await runPlugin(rig.world, restore, `orders --from=${restorePoint} --yes`);
    assertEquals(rig.status().transferHistory![0]!.source.backup, rig.backupsInStatus()[1]);
  },
);

const RESTORE = "orders --from=backup/latest --yes";

for (
  const [command, args] of [[backup, "orders"], [copy, "orders"], [move, "orders --yes"], [
    restore,
    RESTORE,
  ]] as const
) {
  backupTest(`a long ${command.name} logs its time twice a minute, and blames nobody`, {}, async (rig) => {
    await rig.createWithBackup();
    rig.jobs.fate = () => ["succeeds", 5 * MINUTE];
    const output = await runPlugin(rig.world, command, args);
    assertEquals(output.match(/ elapsed$/gm)?.length, 10, output);
    assertNotMatch(output, /not running|%/);
  });
}

backupTest("a request that waits for a scheduled backup blames nobody", {}, async (rig) => {
  rig.jobs.fate = () => ["succeeds", 5 * MINUTE];
  rig.create();
  await rig.reach("ScheduledBackup");
  assertNotMatch(await runPlugin(rig.world, backup, "orders"), /not running/);
});

backupTest("a plan says which server needs room, and status says where a move went", {}, async (rig) => {
  await rig.createWithBackup();
  const roomIn = (output: string) => /about \d\S* on disk.*/.exec(output)?.[0];
  assertStringIncludes(roomIn(await runPlugin(rig.world, restore, RESTORE))!, rig.status().endpoint!);
  assertEquals(roomIn(await runPlugin(rig.world, restore, "orders --undo --yes")), undefined);
  assertStringIncludes(roomIn(await runPlugin(rig.world, move, "orders --yes"))!, "new server");
  assertStringIncludes(await runPlugin(rig.world, status, "orders"), `Move to ${rig.status().endpoint}`);
});

backupTest("a warning comes before the work, and again after the result", {}, async (rig) => {
  await rig.createWithBackup();
  await rig.createWithBackup("other");
  const output = await runPlugin(rig.world, restore, "orders --from=other --yes");
  assertMatch(output, /^(Warning: other is not a copy.*)\n[^]*✓[^]*\n\1$/);
});

lossTest(
  "an interrupted recover names each cancel command with only the resource's namespace",
  async (rig) => {
    await rig.lose();
    rig.jobs.fate = () => ["succeeds", 2 * MINUTE];
    const interrupted = {
      recover(invocation: Invocation) {
        invocation.clock.setTimeout(() => invocation.screen.printPartingNotes(), MINUTE);
        return recover(invocation);
      },
    };
    const output = await runPlugin(rig.world, interrupted.recover, "gold --yes -n shop", [], rig.classes);
    assertEquals(output.match(/kubectl edb cancel.*/g), ["kubectl edb cancel orders --namespace=default"]);
  },
);

backupTest("an unfinished copy prints no command that would delete the finished copy", {}, async (rig) => {
  await rig.createWithBackup();
  rig.jobs.fate = () => ["succeeds", HOUR];
  const interrupted = {
    copy(invocation: Invocation) {
      invocation.clock.setTimeout(() => invocation.screen.printPartingNotes(), MINUTE);
      return copy(invocation);
    },
  };
  const lines: string[] = [];
  const timeout = await assertRejects(
    () => runPlugin(rig.world, interrupted.copy, "orders saved --timeout=2m --context=west", lines),
    Error,
  );
  const refusal = await assertRejects(() => runPlugin(rig.world, cancel, "saved"), Error, "not complete");
  const commands = [...lines, timeout.message, refusal.message].join("\n").match(/kubectl [^"\n]*/g);
  assertEquals(commands, Array(2).fill("kubectl edb status saved --context=west"));
});

backupTest("the shell completes verbs, flags, resources and restore points", {}, async (rig) => {
  const points = ["backup/latest", `backup/${await rig.createWithBackup()}`];
  const expected = {
    "res": ["restore"],
    "server un": ["uncordon"],
    "restore orders --un": ["--undo"],
    "backup orders --un": [],
    "backup orders -o ": ["json"],
    "restore --timeout 1h ": ["orders"],
    "restore orders ": [],
    "restore orders --from ": points,
    "restore --yes edb/orders --from=b": points,
    "recover g": ["gold"],
  };
  for (const [line, candidates] of Object.entries(expected)) {
    const answer = await complete(`-n shop ${line}`.split(" "), (flags) => {
      assertEquals(flags, ["--namespace=shop"]);
      return accessTo(rig.world, rig.classes);
    });
    assertEquals(answer, [...candidates, ":4"], line);
  }
});
