/**
 * The entry point of the `kubectl edb` plugin. See docs/reference/kubectl-plugin.md.
 *
 * @module
 */
import { systemClock } from "../util/clock.ts";
import { escapeUnsafe, messageOf } from "../util/text.ts";
import { addServer } from "./admin/add.ts";
import { setCordon } from "./admin/cordon.ts";
import { importDatabase } from "./admin/import.ts";
import { listServers } from "./admin/list.ts";
import { removeServer } from "./admin/remove.ts";
import { parseCommand } from "./cli/parse.ts";
import { backup } from "./commands/backup.ts";
import { cancel } from "./commands/cancel.ts";
import { connect } from "./commands/connect.ts";
import { copy } from "./commands/copy.ts";
import { drain } from "./commands/drain.ts";
import { Kubectl, KubectlFailed, type RunKubectl } from "./cluster/kubectl.ts";
import { move } from "./commands/move.ts";
import { PartingNote } from "./terminal/parting_note.ts";
import { recover } from "./commands/recover.ts";
import { reconcile, rotate } from "./commands/requests.ts";
import { restore } from "./commands/restore.ts";
import { status } from "./commands/status.ts";
import { DetailedError } from "./terminal/detailed_error.ts";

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

/** Returns the exit code: 1 after any error, as in kubectl, or that of the database client. */
export async function main(args: readonly string[], runKubectl?: RunKubectl): Promise<number> {
  // Tenants control much of the text, which must not control the reader's terminal.
  const print = (line: string) => console.log(escapeUnsafe(line));
  const note = new PartingNote();
  const ifStopped = (text: string) => note.set(text);
  try {
    const command = parseCommand(args);
    if (typeof command === "string") {
      console.log(command);
      return 0;
    }
    const kubectl = new Kubectl(
      command.kubectlFlags,
      Math.min(command.timeoutMs, REQUEST_MS),
      systemClock,
      runKubectl,
    );
    return await COMMANDS[command.verb]({ ...command, kubectl, clock: systemClock, print, ifStopped }) ?? 0;
  } catch (error) {
    if (error instanceof KubectlFailed) {
      note.print();
      return error.code;
    }
    console.error(`error: ${escapeUnsafe(messageOf(error))}`);
    if (error instanceof DetailedError) error.details.forEach((line) => console.error(escapeUnsafe(line)));
    return 1;
  }
}

if (import.meta.main) Deno.exit(await main(Deno.args));
