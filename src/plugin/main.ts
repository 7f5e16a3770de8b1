/**
 * The entry point of the `kubectl edb` plugin. See docs/reference/kubectl-plugin.md.
 *
 * @module
 */
import { systemClock } from "../util/clock.ts";
import { messageOf } from "../util/text.ts";
import { addServer } from "./admin/add.ts";
import { setCordon } from "./admin/cordon.ts";
import { importDatabase } from "./admin/import.ts";
import { listServers } from "./admin/list.ts";
import { removeServer } from "./admin/remove.ts";
import { complete } from "./cli/completion.ts";
import { parseCommand } from "./cli/parse.ts";
import { Kubectl, KubectlFailed } from "./cluster/kubectl.ts";
import { runInstalled, type RunKubectl } from "./cluster/run_kubectl.ts";
import { backup } from "./commands/backup.ts";
import { cancel } from "./commands/cancel.ts";
import { connect } from "./commands/connect.ts";
import { copy } from "./commands/copy.ts";
import { drain } from "./commands/drain.ts";
import { move } from "./commands/move.ts";
import { recover } from "./commands/recover.ts";
import { reconcile, rotate } from "./commands/requests.ts";
import { restore } from "./commands/restore.ts";
import { status } from "./commands/status.ts";
import type { Command } from "./invocation.ts";
import { invoke } from "./invoke.ts";
import { DetailedError } from "./terminal/detailed_error.ts";
import { Screen } from "./terminal/screen.ts";
import { processStreams, type Streams } from "./terminal/streams.ts";

const COMMANDS = {
  status,
  connect,
  rotate,
  reconcile,
  backup,
  copy,
  restore,
  move,
  drain,
  recover,
  cancel,
  "server list": listServers,
  "server add": addServer,
  "server cordon": setCordon,
  "server uncordon": setCordon,
  "server remove": removeServer,
  import: importDatabase,
};
/** The longest time for one run of kubectl, in milliseconds. */
const REQUEST_MS = 120_000;
/** The same during a completion, which blocks the shell. */
const COMPLETION_MS = 10_000;

/** The signals that end a command, and the exit codes that a shell would report for them. */
const SIGNALS = [["SIGINT", 130], ["SIGTERM", 143]] as const;

/** Returns the exit code: 1 after any error, as in kubectl, or that of the database client. */
export async function main(args: readonly string[], runKubectl = runInstalled): Promise<number> {
  const streams = processStreams(systemClock);
  try {
    if (args[0] === "__complete") return await printCompletions(args.slice(1), streams, runKubectl);
    const command = parseCommand(args);
    if (typeof command !== "string") return await run(command, streams, runKubectl);
    console.log(command);
    return 0;
  } catch (error) {
    streams.stderr(`error: ${messageOf(error)}`);
    if (error instanceof DetailedError) error.details.forEach((line) => streams.stderr(line));
    return 1;
  }
}

/** kubectl's errors are dropped, because they would land in the middle of the user's command line. */
async function printCompletions(
  words: readonly string[],
  streams: Streams,
  runKubectl: RunKubectl,
): Promise<number> {
  const runQuietly: RunKubectl = (args, options) => runKubectl(args, { ...options, onError() {} });
  const lines = await complete(words, (flags) => new Kubectl(flags, COMPLETION_MS, systemClock, runQuietly));
  for (const line of lines) streams.stdout(line);
  return 0;
}

async function run(command: Command, streams: Streams, runKubectl: RunKubectl): Promise<number> {
  const clock = systemClock;
  const screen = new Screen(streams, clock, command.output === undefined ? "stdout" : "stderr");
  const stopped = new AbortController();
  const runBesideScreen: RunKubectl = (args, options) =>
    runKubectl(args, {
      ...(screen.isLive && { onError: (line) => screen.write("stderr", line) }),
      ...options,
      signal: AbortSignal.any([options.signal, stopped.signal]),
    });
  const kubectl = new Kubectl(
    command.kubectlFlags,
    Math.min(command.timeoutMs, REQUEST_MS),
    clock,
    runBesideScreen,
  );

  using listeners = new DisposableStack();
  // `connect` leaves the signals to the database client.
  for (const [signal, code] of command.verb === "connect" ? [] : SIGNALS) {
    const stop = () => {
      stopped.abort();
      screen.printPartingNotes();
      Deno.exit(code);
    };
    Deno.addSignalListener(signal, stop);
    listeners.defer(() => Deno.removeSignalListener(signal, stop));
  }
  try {
    return await invoke<number | void>(COMMANDS[command.verb], command, { kubectl, clock, screen }) ?? 0;
  } catch (error) {
    if (!(error instanceof KubectlFailed)) throw error;
    screen.printPartingNotes();
    return error.code;
  }
}

if (import.meta.main) Deno.exit(await main(Deno.args));
