/**
 * The nested states of Creating for a database that is to be a copy, while no transfer fills it.
 *
 * A copy starts as an incomplete database. These states write no Secret, so that no application uses partial data.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import { copyRequestOf } from "../../api/copy_request.ts";
import { no } from "../../resource/conditions/condition.ts";
import { copyGone } from "../../resource/conditions/predecessors.ts";
import { causeThen } from "../../resource/conditions/provider_failure.ts";
import { restoreFirst } from "../../resource/conditions/recovery_advice.ts";
import { MAX_ATTEMPTS } from "../../resource/model/transfer.ts";
import { quotedId } from "../../resource/queries/observation.ts";
import { IGNORE, type StateConfig, waiting } from "../setup.ts";

/** The state of a copy whose transfer has failed. */
export const copyFailed: StateConfig = waiting({
  description:
    `The copy was refused or filled the disk, or ${MAX_ATTEMPTS} attempts failed in a row. Waits for a spec edit or a reconcile request.`,
  synced: ({ object: { status } }) =>
    no(
      "CopyFailed",
      causeThen(
        status?.transfer?.message ?? "",
        `Copying ${status?.internal?.copySource?.name ?? "the source"} failed.`,
        `Fix the cause, then set the ${ANNOTATION.reconcile} annotation to try again.`,
      ),
    ),
  on: { "secret.outdated": IGNORE },
});

/** The state of an unfinished copy that must not be filled. */
export const copyIncomplete: StateConfig = waiting({
  description:
    "The database is an unfinished copy, and the spec does not ask to finish it, or the server was restored after the resource had used it.",
  synced: (ctx) =>
    // A spent request is a copy's manifest that was applied again. Filling it now would give it newer data. An endpoint
    // in the status means that the copy was once in use, so its server has been restored to an earlier time.
    copyRequestOf(ctx.object)?.isSpent ? copyGone(ctx) : no(
      "CopyFailed",
      `Database ${quotedId(ctx)} is an unfinished copy and cannot be used. ` +
        (ctx.object.status?.endpoint === undefined
          ? "To finish it, set spec.restoreFrom.database and managementPolicy Full. Otherwise, delete this resource."
          : "It was complete before, so it is not copied again. " +
            restoreFirst(ctx, "Ask an administrator to restore a later backup.")),
    ),
  on: { "secret.outdated": IGNORE },
});
