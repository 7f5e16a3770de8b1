/**
 * `kubectl edb restore` asks the operator to replace a database's data, and shows its progress.
 *
 * @module
 */
import { replacedWindow } from "../api/replaced_window.ts";
import { isOpen } from "../api/transfer.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { TransferIntent } from "../api/transfer_request.ts";
import { equal } from "../util/equal.ts";
import type { Invocation } from "./arguments.ts";
import { confirm } from "./programs.ts";
import { copiesOf, momentOf, requirePostgres, unreadiness } from "./resource.ts";
import { type Applications, restartOrAdvise, restartReminder } from "./restart.ts";
import { planRestart, printCopyGaps } from "./restore_effects.ts";
import { kubectlCommand } from "./shell.ts";
import { check, finish, otherRequest, start } from "./transfer.ts";
import { acceptedIntent } from "./transfer_status.ts";

/** The data that is to become the live data. */
interface Incoming {
  readonly intent: TransferIntent;
  /** Completes the sentence "This replaces the data in NAME with". */
  readonly description: string;
}

/** Restores a database from a copy, or undoes the last restore. If that is already under way, follows it. */
export async function restore(invocation: Invocation): Promise<void> {
  const { kubectl, name, copy, print } = invocation;
  const target = requirePostgres(await kubectl.database(name));
  const incoming = copy === undefined ? lastReplaced(target) : await chosenCopy(invocation, target, copy);
  const { requested, applications } = isOpen(target.status?.transfer)
    ? {
      requested: requireSameRestore(invocation, target, incoming),
      applications: await planRestart(invocation, target),
    }
    : await checkAndRequest(invocation, target, incoming);
  await finish(invocation, requested, applications && restartReminder(invocation, applications));
  print(`${name} is restored${copy === undefined ? "" : ` from ${copy}`}.`);
  if (applications !== undefined) await restartOrAdvise(invocation, target, applications);
}

function lastReplaced({ metadata, status }: ExternalDatabase): Incoming {
  const last = status?.replaced?.at(-1);
  if (last === undefined) {
    throw new Error(`${metadata.name} has no replaced data, so there is nothing to undo.`);
  }
  return {
    intent: { kind: "Undo", replaced: last.name },
    description: `the data that it had until ${last.replacedAt}`,
  };
}

async function chosenCopy(invocation: Invocation, target: ExternalDatabase, copy: string): Promise<Incoming> {
  const { kubectl, name } = invocation;
  const source = requirePostgres(await kubectl.database(copy));
  const isItsCopy = copiesOf(name, [source]).length > 0;
  if (!isItsCopy && copiesOf(copy, [target]).length > 0) {
    throw new Error(
      `${name} is a copy of ${copy}, and this would overwrite it. If you want that, restore it from a new copy of ${copy}. ` +
        "You probably meant: " +
        kubectlCommand(invocation, `edb restore ${copy} --from=${name}`),
    );
  }
  if (unreadiness(source)) throw new Error(`${copy} is not ready. ${unreadiness(source)}`);
  const moment = source.spec.restoreFrom ? `, which was copied at ${momentOf(source)}` : "";
  const caution = isItsCopy ? "" : `. ${copy} is not a copy of ${name}`;
  return {
    intent: { kind: "Restore", copy: { name: copy, uid: source.metadata.uid } },
    description: `the data in ${copy}${moment}${caution}`,
  };
}

/** Returns the resource, or throws unless its open restore is the one that the user asks for. */
function requireSameRestore(
  invocation: Invocation,
  target: ExternalDatabase,
  { intent }: Incoming,
): ExternalDatabase {
  if (equal(acceptedIntent(target), intent)) return target;
  throw otherRequest(invocation);
}

/** Has the operator check the restore, asks the user, and returns the resource with the request. */
async function checkAndRequest(
  invocation: Invocation,
  target: ExternalDatabase,
  { intent, description }: Incoming,
): Promise<{ requested: ExternalDatabase; applications: Applications | undefined }> {
  const { name, yes, print } = invocation;
  const { metadata: { namespace }, spec, status } = target;
  const checked = await check(invocation, target, intent);

  const window = replacedWindow(spec, status?.policies);
  print(`This replaces the data in ${namespace}/${name} with ${description}.`);
  print("Applications keep their Secrets. Their sessions end once, at the swap.");
  if (readyReason(target) !== "ExternalMissing") {
    print("All tables are replaced, so the database loses every row that the restored data lacks.");
    const undo = kubectlCommand(invocation, `edb restore ${name} --undo`);
    print(
      `The current data is kept${window ? ` for at least ${window}` : ""}. To go back to it, run: ${undo}`,
    );
  }
  for (const notice of checked.notices ?? []) print(`Warning: ${notice}`);
  await printCopyGaps(invocation, intent);
  const applications = await planRestart(invocation, target, checked);
  if (!yes && !await confirm("Restore?")) throw new Error("Nothing was changed. In a script, add --yes.");
  return { requested: await start(invocation, target, intent, checked), applications };
}

function readyReason({ status }: ExternalDatabase): string | undefined {
  return status?.conditions?.find(({ type }) => type === "Ready")?.reason;
}
