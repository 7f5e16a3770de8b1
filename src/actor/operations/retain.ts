/**
 * Marks a database as retained: it outlives its resource and can be adopted again.
 *
 * Without the tag, the database would be reported as an orphan. A *superseded* database is a retained database that
 * its resource has switched away from (repoint.ts).
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { type Database, ProviderError } from "../../providers/provider.ts";
import { keepsDatabase } from "../../statechart/guards/deletion.ts";
import { isRenamed, isRetained, isSuperseded } from "../../resource/model/database.ts";
import { isOriginal, originalTag, ownership } from "../../resource/model/ownership.ts";
import { outdatedPolicies } from "../../resource/model/policies_tag.ts";
import { isTerminating } from "../../resource/model/resource.ts";
import { type OperationRun } from "../env.ts";
import { guardedMutation, type Mutation } from "../guarded_mutation.ts";
import { precondition } from "../preconditions.ts";
import { readById, readRecorded } from "../requests.ts";

/**
 * Tags the resource's database as retained. If the resource was switching to another database, tags that one
 * too.
 */
export function retain(run: OperationRun): Promise<void> {
  const { providerId, internal: { repointingTo } = {} } = run.ctx.object.status ?? {};
  return guardedMutation(run, { priority: "urgent", isWanted: keepsDatabase }, async (mutation) => {
    if (repointingTo !== undefined) await retainTarget(mutation, repointingTo);
    const database = await readRecorded(run);
    // Someone has renamed the database unnoticed. The statechart must record the new name first.
    precondition("nameUnchanged", database === undefined || !isRenamed(run.ctx.object, database));
    await setRetained(mutation, database, true);
    mutation.log("retain", providerId, database === undefined ? "refused" : "accepted");
  });
}

/**
 * Sets the retained tag on the database that the resource was switching to. Skips a database that has the
 * resource's tags only because it was copied from another database.
 */
export async function retainTarget(mutation: Mutation, id: string, superseded = false): Promise<void> {
  const target = await readById(mutation.run, id);
  if (target.kind === "present" && isOriginal(target.database)) {
    await setRetained(mutation, target.database, true, superseded);
  }
}

/**
 * Sets or removes the retained and superseded tags. Does nothing if the database is gone, being deleted or not the
 * resource's.
 */
export async function setRetained(
  mutation: Mutation,
  database: Database | undefined,
  retained: boolean,
  superseded = false,
): Promise<void> {
  const { ctx } = mutation.run;
  if (database === undefined || ownership(ctx, database) !== "ours") return;

  // The tags are all that remains of a deleted resource's policies, and an undelete reads them.
  const policies = isTerminating(ctx.object) && outdatedPolicies(ctx, database);
  const isTagged = !policies && isRetained(database) === retained && isSuperseded(database) === superseded;
  if (database.state === "Deleting" || (isTagged && !database.lock)) return;
  try {
    // This request also unlocks a locked database, which would otherwise be purged although it is to be kept.
    await mutation.tag("tag", database, {
      [TAG.retained]: retained ? ctx.object.metadata.uid : null,
      ...(isSuperseded(database) !== superseded &&
        { [TAG.superseded]: superseded ? ctx.object.metadata.uid : null }),
      ...policies,
      [TAG.original]: originalTag(database),
    });
  } catch (error) {
    // A failed database may never accept tags. Keep it untagged rather than block the resource's deletion.
    if (!(error instanceof ProviderError && error.errorClass === "busy" && database.state === "Failed")) {
      throw error;
    }
  }
}
