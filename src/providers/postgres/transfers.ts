/**
 * Chooses the source and the target for each kind of transfer.
 *
 * @module
 */
import type { TransferKind } from "../../api/transfer.ts";
import { reopens } from "../capabilities/transfers.ts";
import type { Source, Target, TransferRef, Transfers } from "../provider.ts";
import { backupSource, ownDatabase } from "./backup/source.ts";
import { backupTarget, trialTarget } from "./backup/target.ts";
import { copyTarget } from "./copy/target.ts";
import { purgeLeftBehind, retire } from "./move/old_database.ts";
import { moveSource } from "./move/source.ts";
import { moveTarget } from "./move/target.ts";
import { reopeningTarget } from "./recovery/reopening.ts";
import { recoveryTarget } from "./recovery/target.ts";
import { purgeReplaced } from "./restore/purge.ts";
import { REPLACED_DATA, restoreTarget, undoTarget } from "./restore/target.ts";
import { databaseSource } from "./transfer/source.ts";
import { type Perform, type Steps, stepsOf } from "./transfer/step.ts";

type End<T> = (steps: Steps, transfer: TransferRef) => T;

const ENDS: Readonly<Record<TransferKind, { source: End<Source>; target: End<Target> }>> = {
  Copy: { source: databaseSource, target: copyTarget },
  Restore: { source: databaseSource, target: restoreTarget },
  Undo: { source: () => REPLACED_DATA, target: undoTarget },
  Move: { source: moveSource, target: moveTarget },
  Recovery: {
    // A recovery `reopens` if it puts a left-behind database back into service in place. Then nothing is copied.
    source: (steps, transfer) => reopens(transfer) ? REPLACED_DATA : databaseSource(steps, transfer),
    target: (steps, transfer) => (reopens(transfer) ? reopeningTarget : recoveryTarget)(steps, transfer),
  },
  Backup: { source: ownDatabase, target: backupTarget },
  ScheduledBackup: { source: ownDatabase, target: backupTarget },
  // A trial reads its backup through `backupSource` below. This source has no description, and can only be closed.
  Trial: { source: (_, transfer) => backupSource(undefined, transfer), target: trialTarget },
};

/** Creates the provider's {@linkcode Transfers}. */
export function createTransfers(perform: Perform): Transfers {
  const steps = stepsOf(perform);
  return {
    source: (transfer) => ENDS[transfer.kind].source(steps, transfer),
    backupSource,
    target(transfer) {
      const target = ENDS[transfer.kind].target(steps, transfer);
      return {
        ...target,
        // An application may be down until the abort, so a typo in the list of servers must not prevent it.
        abort: (mayRetry, options) => target.abort(mayRetry, { ...options, mayUseLastList: true }),
      };
    },
    purgeReplaced: (id, { owner, name }, options) =>
      steps.change(id, options, (step) => purgeReplaced(step, owner, name)),
    purgeLeftBehind: (id, { owner }, options) =>
      steps.change(id, options, (step) => purgeLeftBehind(step, owner)),
    retire: (id, request, options) => steps.change(id, options, (step) => retire(step, request)),
  };
}
