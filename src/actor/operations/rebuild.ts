/**
 * Rebuilds the lost record of a database on a database server from the resource that records its ID.
 *
 * The record holds the database's tags. Without the record, the database has no known owner, and the operator cannot
 * manage it. If the class sets `rebuildRecords`, the resource's status counts as proof of ownership.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { mayRebuildRecord } from "../../statechart/guards/drift.ts";
import { originalTag } from "../../resource/model/ownership.ts";
import { isAdopted } from "../../resource/model/policies.ts";
import { OperationError } from "../../resource/stores/backoff.ts";
import { quote } from "../../util/text.ts";
import type { OperationRun } from "../env.ts";
import { guardedMutation } from "../guarded_mutation.ts";
import { precondition } from "../preconditions.ts";
import { readRecorded } from "../requests.ts";
import { emit } from "../status/events.ts";
import { StatusWriter } from "../status/status_writer.ts";
import { authorizeNamespace } from "./authorize.ts";
import { createRequestOf } from "./create.ts";

/** Writes the resource's tags again, unless another resource records the same database. */
export function rebuildRecord(run: OperationRun): Promise<void> {
  const { env, ctx: { object }, signal } = run;
  return guardedMutation(run, { priority: "create", isWanted: mayRebuildRecord }, async (mutation) => {
    const namespace = await authorizeNamespace(env, object, signal);
    const database = await readRecorded(run);
    precondition("stillWanted", database);
    const recorders = env.recordedBy(database.id);
    if (recorders.some(({ metadata }) => metadata.uid !== object.metadata.uid)) {
      throw new OperationError("taken", `Another resource also records database ${quote(database.id)}`);
    }

    const tags = {
      ...createRequestOf(object, env.clusterId(), namespace.uid, true).tags,
      [TAG.original]: originalTag(database),
      [TAG.firstId]: object.status?.internal?.firstProviderId ?? null,
      [TAG.timeline]: object.status?.internal?.timeline ?? null,
      [TAG.adopted]: isAdopted(object) ? object.metadata.uid : null,
    };

    // The new record starts at generation 0. Forget the generations of earlier restores, or ../status/lost_restores.ts
    // would report those restores as lost.
    const transferHistory = object.status?.transferHistory?.map(({ generation: _, ...entry }) => entry);
    await new StatusWriter(run).patch(object, { transferHistory });
    await mutation.tag("adopt", database, tags, undefined, { sameTenant: true });
    await readRecorded(run);
    const note = `Rebuilt the operator's record of database ${quote(database.id)}.`;
    emit(env, object, { type: "Normal", reason: "RecordRebuilt", action: "Rebuild", note });
  });
}
