/**
 * Finds the restore point that `--from` or `--undo` names.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../api/backups.ts";
import { asRestorePoint, isCopyOf, type RestorePoint, restorePointsOf } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { TransferIntent } from "../../api/transfer_request.ts";
import type { Invocation } from "../invocation.ts";
import { chooseBackup } from "./chosen_backup.ts";
import { isReadOnly, requirePostgres, unreadiness } from "../cluster/resource.ts";
import { choiceTable } from "../status/points.ts";
import { DetailedError } from "../terminal/detailed_error.ts";

/** The data that is to become the live data. */
export interface Incoming {
  readonly intent: TransferIntent;
  /** Completes the sentence "Restored NAME from". */
  readonly description: string;
}

/**
 * Returns the selected restore point, and prints any warnings about it. Throws if it does not exist.
 * `resources` must include all resources of the target's namespace.
 */
export function chosenData(
  invocation: Invocation,
  target: ExternalDatabase,
  resources: readonly ExternalDatabase[],
): Incoming {
  const { from, undo } = invocation;
  const neighbors = resources.filter(({ metadata }) => metadata.namespace === target.metadata.namespace);
  const copy = neighbors.find(({ metadata }) => metadata.name === from);
  if (copy !== undefined) return chosenCopy(invocation, target, requirePostgres(copy));
  const backup = from?.startsWith(BACKUP_PREFIX) ? chooseBackup(invocation, target, from) : undefined;
  if (backup !== undefined) {
    return { intent: { kind: "Restore", point: backup.name }, description: backup.description };
  }
  const point = restorePointsOf(target, []).find((each) =>
    undo ? each.kind === "Replaced" : each.name === from
  );
  if (point !== undefined) return { intent: point.intent, description: describeKept(point) };
  throw noSuchPoint(invocation, restorePointsOf(target, neighbors));
}

function noSuchPoint({ name, from, undo, clock }: Invocation, points: readonly RestorePoint[]): Error {
  if (undo) return new Error(`${name} has no replaced data, so there is nothing to undo.`);
  const problem = from === undefined
    ? "A restore needs a restore point."
    : `${name} has no restore point "${from}".`;
  if (points.length === 0) return new Error(`${problem} The status of ${name} lists none.`);
  return new DetailedError(`${problem} Choose one with --from:`, choiceTable(points, clock.now()));
}

function describeKept({ name, kind, dataTime }: RestorePoint): string {
  if (kind === "Returned") return `${name} (the database that its recovery replaced)`;
  return `${name} (the data that it had until ${kind === "Moved" ? "its move" : dataTime})`;
}

function chosenCopy(invocation: Invocation, target: ExternalDatabase, source: ExternalDatabase): Incoming {
  const { name, warn } = invocation;
  const copy = source.metadata.name;
  const isItsCopy = isCopyOf(source, target);
  if (!isItsCopy && isCopyOf(target, source)) {
    throw new Error(
      `${name} is a copy of ${copy}, and this would overwrite ${name}. ` +
        `To reset ${name}, make a new copy of ${copy}, and restore ${name} from the new copy. ` +
        `Only if you want to replace the data of ${copy} instead, swap the two names.`,
    );
  }
  if (unreadiness(source) && !isReadOnly(source)) {
    throw new Error(`${copy} is not ready. ${unreadiness(source)}`);
  }
  if (!isItsCopy) warn(`${copy} is not a copy of ${name}.`);
  // Some SQL objects may have been left out when the copy was made, so the restore would lack them too.
  // Repeat the warnings that name them.
  const made = source.status?.transferHistory?.find(({ kind, phase }) =>
    kind === "Copy" && phase === "Complete"
  );
  for (const notice of made?.notices ?? []) warn(`From when ${copy} was made: ${notice}`);
  const { intent, dataTime } = asRestorePoint(source);
  return { intent, description: source.spec.restoreFrom ? `${copy} (copied at ${dataTime})` : copy };
}
