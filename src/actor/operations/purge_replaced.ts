/**
 * Drops the data that a restore replaced.
 *
 * @module
 */
import { dueReplaced } from "../../resource/model/replaced.ts";
import { mayPurgeReplaced } from "../../statechart/guards/transfer.ts";
import type { OperationRun } from "../env.ts";
import { guardedMutation } from "../guarded_mutation.ts";
import { precondition } from "../preconditions.ts";
import { readRecorded } from "../requests.ts";
import { emit } from "../status/events.ts";

/** Drops the oldest replaced database whose window has ended. */
export function purgeReplaced(run: OperationRun): Promise<void> {
  const { env, stores, ctx: { object } } = run;
  return guardedMutation(run, { priority: "poll", isWanted: mayPurgeReplaced }, async (mutation) => {
    const database = await mutation.readOwned();
    const { id } = database;
    const due = dueReplaced(stores.context().object, database);
    precondition("stillWanted", due);
    const request = { owner: object.metadata.uid, name: due.name };
    await mutation.transfer(id, (transfers, o) => transfers.purgeReplaced(id, request, o));
    const note = `Dropped ${due.point}, because its window has ended.`;
    emit(env, object, { type: "Normal", reason: "ReplacedDataPurged", action: "Purge", note });
    await readRecorded(run);
  });
}
