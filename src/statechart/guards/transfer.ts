/**
 * The guards that decide when the transfer machine runs.
 *
 * @module
 */
import type { Context } from "../../resource/context.ts";
import { dueReplaced } from "../../resource/model/replaced.ts";
import { isObserveOnly } from "../../resource/model/spec.ts";
import { hasFailedCopy, openTransfer } from "../../resource/model/transfer.ts";
import { presentDatabase } from "../../resource/queries/observation.ts";
import { suspensionOf } from "../../resource/queries/suspension.ts";
import { wantsCopy } from "../../resource/queries/transfer.ts";
import { canCallProvider, isRetryRequested } from "../../resource/queries/transfer_steps.ts";
import { untrackedTransfer } from "../../resource/queries/untracked_transfer.ts";
import { isAbandoned } from "./deletion.ts";

/**
 * The spec asks for a copy that this resource may fill. If the last one failed, a user has since edited the spec or
 * requested a reconcile.
 */
export function mayStartCopy({ object }: Context): boolean {
  return wantsCopy(object) && (!hasFailedCopy(object) || isRetryRequested(object));
}

/** The spec asks for a copy, and the last one was refused or has used up its attempts. */
export function hasExhaustedCopies({ object }: Context): boolean {
  return wantsCopy(object) && hasFailedCopy(object);
}

/** The resource is being deleted during a transfer, which must end first. A deletion applies to the live database. */
export function mustEndTransfer(ctx: Context): boolean {
  // The abandon annotation must work even if the provider is unusable, so it does not wait for `canCallProvider`.
  if (isAbandoned(ctx)) return openTransfer(ctx.object) !== undefined;

  // A transfer is untracked if the status has lost it, and only the record on the server still shows it.
  return (openTransfer(ctx.object) !== undefined || untrackedTransfer(ctx) !== undefined) &&
    canCallProvider(ctx);
}

/** The database is in service, and the resource is not suspended, so its Secrets are kept up during the transfer. */
export function maySyncSecrets(ctx: Context): boolean {
  // An incomplete copy has no endpoint in the status, and must get no connection Secret.
  return ctx.object.status?.endpoint !== undefined && suspensionOf(ctx) === undefined;
}

/** The window of a replaced database has ended, and the resource is neither retained nor protected. */
export function mayPurgeReplaced(ctx: Context): boolean {
  return !isObserveOnly(ctx.object) && dueReplaced(ctx.object, presentDatabase(ctx)) !== undefined;
}
