/** Interrupts and cancels transfers with the installed plugin, an operator process and real servers. */
import { dirname } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { assert, assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { LOGGING_IN } from "../../../src/kube/job_messages.ts";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { readSection } from "../../docs/support.ts";
import { readText } from "../../support/subprocess.ts";
import { App, isSleeping, MOVE, type Rig, startRig } from "../move/rig.ts";
import { leftovers, RECORD_DATABASE, sql } from "../postgres/support.ts";
import { succeeds } from "../support/helm.ts";
import { until } from "../support/namespace.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { run } from "../support/process.ts";
import { assertRefused } from "../support/refusals.ts";
import { inOrder } from "../support/steps.ts";

const CANCEL = "kubectl edb cancel db";
const RESTORE = "kubectl edb restore db --from=saved --yes";

function envOf({ kube }: Rig): Record<string, string> {
  return { ...shellEnv(`${kube.dir}/bin`, dirname(kube.kubectlBin)), KUBECONFIG: kube.kubeconfig };
}

/**
 * Runs a command until `isDue` passes for its output. Then interrupts only the plugin, which must end its watch, and
 * returns the last line of its standard error.
 */
async function interrupt(
  { rig, ns }: App,
  line: string,
  isDue: (output: string) => boolean | Promise<boolean>,
): Promise<string> {
  await using child = new Deno.Command("sh", {
    args: ["-c", `exec ${line} -n ${ns.name}`],
    env: envOf(rig),
    detached: true,
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const output = { stdout: "", stderr: "" };
  const reading = (["stdout", "stderr"] as const).map(async (name) => {
    for await (const text of child[name].pipeThrough(new TextDecoderStream())) output[name] += text;
  });
  await until("the moment for Ctrl-C", () => isDue(output.stdout + output.stderr));
  child.kill("SIGINT");
  await Promise.all(reading);
  await child.stdin.close();
  assertEquals((await child.status).code, 130, output.stderr);
  await noWatchIn(ns.name);
  return output.stderr.trim().split("\n").at(-1)!;
}

/** The Job can be ahead of the status and of the plugin, whose last words depend on what it has seen. */
function showsLoadOn(server: PostgresServer) {
  return async (output: string) => output.includes("Loading...") && await isSleeping(server);
}

function noWatchIn(namespace: string): Promise<unknown> {
  return until(
    "the watch has ended",
    async () => (await run("pgrep", ["-f", `=${namespace} .*--watch`])).code === 1,
  );
}

/** Runs a command in a terminal of 80 columns, and presses Ctrl-C once it has drawn `row`. Returns the raw output. */
async function interruptInTerminal({ rig, ns }: App, line: string, row: RegExp): Promise<string> {
  await using child = new Deno.Command("script", {
    // An echoed ^C could land anywhere in the plugin's last words.
    args: ["-qec", `stty cols 80 rows 24 -echo; exec ${line} -n ${ns.name}`, "/dev/null"],
    env: { ...envOf(rig), NO_COLOR: "1" },
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  let output = "";
  const reading = readText(child.stdout, (text) => output += text);
  await until(`${row}`, () => row.test(stripVTControlCharacters(output)));
  const keyboard = child.stdin.getWriter();
  await keyboard.write(Uint8Array.of(3));
  await reading;
  await keyboard.close();
  assertEquals((await child.status).code, 130, output);
  await noWatchIn(ns.name);
  return output;
}

/** Holds up the Jobs that fill a database on this server, until the result is disposed. */
async function hold(server: PostgresServer): Promise<AsyncDisposable> {
  await sql(server, "CREATE ROLE hold");
  return { [Symbol.asyncDispose]: async () => void await sql(server, "DROP ROLE hold") };
}

/** Returns the command at the end of a message. */
function advised(message: string): string {
  const [, command] = /: (kubectl [^:]*)$/.exec(message.trim()) ?? [];
  assert(command, `No command in: ${message}`);
  return command;
}

/** Runs the cancel command, which must fail for this cause, and returns its error. */
async function failedCancel(app: App, cause: RegExp, line = CANCEL): Promise<string> {
  const { code, stdout, stderr } = await app.shell(line);
  assertEquals(code, 1, stdout + stderr);
  assertMatch(stderr, cause);
  return stderr;
}

async function historyOf({ ns }: App): Promise<string[]> {
  const { transferHistory = [] } = (await ns.get("db"))!.status!;
  return transferHistory.map(({ kind, phase }) => `${kind} ${phase}`);
}

async function follow({ rig, ns }: App, page: string, heading: string): Promise<void> {
  await runDocument(page, (await readSection(page, heading)).replaceAll("orders", "db"), {
    directory: rig.kube.dir,
    env: envOf(rig),
    prelude: `kubectl() { command kubectl "$@" -n ${ns.name}; }`,
  });
}

Deno.test("Ctrl-C and kubectl edb cancel", async (t) => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  const { from, to } = rig;
  const app = await App.create(rig);
  const step = inOrder(t);
  const status = () => succeeds(app.shell("kubectl edb status db --verbose"));
  const assertCanceled = async (kind: string) => {
    await app.write(); // The command has waited for this.
    assertEquals([(await historyOf(app))[0], await leftovers(to)], [`${kind} Canceled`, []]);
    await app.assertOn(from);
  };

  await step("without a request, there is nothing to cancel", async () => {
    assertMatch(await succeeds(app.shell(CANCEL)), /nothing to cancel/);
  });

  await step("after Ctrl-C a move goes on, and the guide's command reopens the database", async () => {
    {
      await using _held = await hold(to);
      assertMatch(await interrupt(app, MOVE, showsLoadOn(to)), /goes on.*kubectl edb cancel db/);
      await assertRefused(app.write(), "login refused");
      assertMatch(await status(), new RegExp(`:${to.port}[^]*^Transfer: +Move to .*, Filling`, "m"));
      await follow(app, "docs/tasks/administrator/move-databases.md", "Cancel a move");
    }
    await assertCanceled("Move");
  });

  await step("neither Ctrl-C at the question nor a refusal replaces the last result", async () => {
    const note = await interrupt(app, "kubectl edb move db --version=18", (text) => text.includes("[y/N]"));
    assertMatch(note, /Nothing was changed/);
    assertMatch(await status(), /^Move +Canceled/m);
    assertStringIncludes((await app.shell("kubectl edb move db --version=14 --yes")).stderr, "older version");
    const text = await status();
    assertMatch(text, /^Request: .*move was refused[^]*older\s+version[^]*^Move +Canceled/m);
    assertNotMatch(text, /Restore|Failed/);
    assertEquals(await historyOf(app), ["Move Canceled"]);
    await app.assertOn(from);
  });

  await step("a drain shows why its Job has not started, and its note cancels the move", async () => {
    await rig.configure(from);
    {
      using _stalled = rig.jobs.stall(18);
      const drain = `kubectl edb drain shared 127.0.0.1:${from.port} --version=18 --yes`;
      const note = await interrupt(app, drain, (text) => text.includes(LOGGING_IN));
      await app.write();
      await succeeds(rig.shell(advised(note)));
    }
    await assertCanceled("Move");
    await rig.configure();
  });

  await step("in a terminal, a drain has a row and a total, and NO_COLOR applies", async () => {
    await rig.configure(from);
    {
      await using _held = await hold(to);
      const drain = `kubectl edb drain shared 127.0.0.1:${from.port} --version=18 --yes`;
      const output = await interruptInTerminal(
        app,
        drain,
        /\/db +Loading .* \d+:\d\d\s+Total .* 0 of 1 +\d+:\d\d/,
      );
      assertStringIncludes(output, "Warning: ");
      assertNotMatch(output, /\[\d+m/);
      await succeeds(rig.shell(advised(output)));
    }
    await assertCanceled("Move");
    await rig.configure();
  });

  await step("a copy is canceled by deleting its resource", async () => {
    const before = await leftovers(from);
    {
      await using _held = await hold(from);
      const note = await interrupt(app, "kubectl edb copy db saved", showsLoadOn(from));
      await succeeds(rig.shell(/"(kubectl .*)"/.exec(note)![1]!));
      await failedCancel(app, /not complete.*delete its resource/, "kubectl edb cancel saved");
      await succeeds(app.shell("kubectl delete edb saved"));
    }
    assertEquals([await app.ns.get("saved"), await leftovers(from)], [undefined, before]);
  });

  await step("a restore has one live line, and the guide's command cancels it", async () => {
    await succeeds(app.shell("kubectl edb copy db saved"));
    await app.write();
    {
      await using _held = await hold(from);
      // Two drawings with no line break between them.
      const output = await interruptInTerminal(
        app,
        RESTORE,
        /(Loading +[█░]{10} +\S+ of about \S+ +\d+:\d\d){2}/,
      );
      const afterErasing = output.split("\x1b[0J").at(-1)!;
      assertMatch(afterErasing, /^\s*The operator goes on.*kubectl edb cancel db/);
      await follow(app, "docs/tasks/developer/copy-and-restore.md", "Cancel a restore");
    }
    await assertCanceled("Restore");
  });

  await step("nothing starts without a yes, and no drain without a cordon", async () => {
    const before = await historyOf(app);
    const drain = `kubectl edb drain shared 127.0.0.1:${from.port} --version=18 --yes`;
    assertEquals((await app.shell(drain)).code, 1);
    await rig.configure(from);
    for (const [command, answer] of [[RESTORE, "n"], [MOVE, ""], [drain, "not yet"]] as const) {
      const { code, stderr } = await app.shell(`echo ${answer} | ${command.replace(" --yes", "")}`);
      assertEquals([code, stderr.includes("[y/N]")], [1, true], stderr);
    }
    await rig.configure();
    assertEquals(await historyOf(app), before);
    await app.assertOn(from);
  });

  await step("it is too late for a restore that has completed, and the advised undo works", async () => {
    {
      await using _held = await hold(from);
      await interrupt(app, RESTORE, () => isSleeping(from));
    }
    await until("the restore is complete", async () => (await historyOf(app))[0] === "Restore Complete");
    await succeeds(rig.shell(`${advised(await failedCancel(app, /too late/))} --yes`));
    await app.assertOn(from);
  });

  await step("the command that a refusal advises removes an invalid request", async () => {
    await app.ns.annotate("db", ANNOTATION.transfer, "nonsense");
    const refused = await app.ns.waitFor("db", ({ status }) => status?.transfer?.phase === "Refused");
    await succeeds(rig.shell(/"(kubectl .*)"/.exec(refused.status!.transfer!.message!)![1]!));
    assertEquals((await app.ns.get("db"))!.metadata.annotations?.[ANNOTATION.transfer], undefined);
  });

  await step("a request that the operator has not seen is withdrawn without it", async () => {
    await rig.restart(async () => {
      assertMatch(await interrupt(app, MOVE, (text) => text.includes("Checking")), /Nothing was changed/);
      assertMatch(await succeeds(app.shell(CANCEL)), /withdrawn/);
      assertEquals((await app.ns.get("db"))!.metadata.annotations?.[ANNOTATION.transfer], undefined);
    });
  });

  await step("without the server it fails, and the database reopens when the server is back", async () => {
    {
      await using _held = await hold(to);
      await interrupt(app, MOVE, () => isSleeping(to));
      await from.halt();
      await failedCancel(app, /cannot reach the server/);
      await from.start();
      await until("the move has ended", async () => (await historyOf(app))[0] === "Move Canceled");
    }
    await assertCanceled("Move");
  });

  await step("it is too late once a move has switched, and the status keeps what the move lost", async () => {
    await app.admin("CREATE ROLE auditor; GRANT SELECT ON orders TO auditor");
    // This keeps the operator from opening the new database.
    const alter = (change: string) =>
      sql(to, `ALTER TABLE externaldatabase.records ${change}`, RECORD_DATABASE);
    {
      await using _held = await hold(to);
      await interrupt(app, MOVE, () => isSleeping(to));
      await alter(`ADD CONSTRAINT held CHECK (record !~ '"committed"') NOT VALID`);
    }
    await app.ns.waitFor("db", ({ status }) => status?.transfer?.phase === "Finishing");
    await failedCancel(app, /too late/);
    await alter("DROP CONSTRAINT held");
    await until("the move is complete", async () => (await historyOf(app))[0] === "Move Complete");
    await until("the new Secret", async () => (await app.secret()).port === `${to.port}`);
    await app.assertOn(to);
    assertMatch(await status(), /^Move +Complete .*\n.*\n +Warning: .*auditor/m);
  });
});
