/**
 * The rules for locking, undeleting and purging, which apply with the `undelete` setting. The cloud's HTTP
 * API has no such calls. They imitate the SQL providers, so that tests can run the operator against them.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { CallVerb } from "../classify.ts";
import { type CloudCall, conflict, invalid } from "../http/protocol.ts";
import type { LockRequest, PurgeRequest, UnlockRequest } from "../provider.ts";
import type { CloudRecord } from "./types.ts";

/** A call that locks or purges a database. */
export type UndeleteCall =
  | { readonly verb: "lock"; readonly id: string; readonly request: LockRequest }
  | { readonly verb: "purge"; readonly id: string; readonly request: PurgeRequest };

/** The fields that the `undelete` setting adds to a modify call. */
export interface LockChange {
  readonly unlock?: UnlockRequest["lock"] | undefined;
  readonly postponePurgeSeconds?: number | undefined;
}

/** Any call to the simulated cloud. */
export type SimulatedCall = CloudCall | UndeleteCall;

/** Returns the verb whose error handling applies. Locking and purging are forms of deletion. */
export function apiVerb(verb: SimulatedCall["verb"]): CallVerb {
  return verb === "lock" || verb === "purge" ? "delete" : verb;
}

/** Throws a 409 or 400 error unless the call may go ahead. `now` is in epoch milliseconds. */
export function checkRemoval(record: CloudRecord, { verb, request }: UndeleteCall, now: number): void {
  const busy = (why: string) => conflict("InvalidState", `Database ${record.id} ${why}`);
  if (record.tags[TAG.uid] !== request.owner) throw busy("has another owner");
  if (record.conflict !== undefined) throw invalid(record.conflict);
  if (verb === "lock") {
    if (!["Available", "Failed", "Locked"].includes(record.state)) throw busy(`is ${record.state}`);
    if (record.protected) {
      throw conflict("DeletionProtected", `Database ${record.id} has deletion protection`);
    }
  } else if (record.purgeAt === undefined) throw busy("is not locked");
  else if (record.state !== "Deleting") {
    if (now < record.purgeAt) throw busy("is not due");
    if (record.purgeRefusal !== undefined) throw invalid(record.purgeRefusal);
  }
}

/** Returns true if a modify call unlocks the database or postpones its purge. Throws 409 if it cannot. */
export function changesLock(record: CloudRecord, { unlock, postponePurgeSeconds }: LockChange): boolean {
  if (unlock === undefined && postponePurgeSeconds === undefined) return false;
  if (record.state !== "Locked" || (unlock !== undefined && Date.parse(unlock.purgeAt) !== record.purgeAt)) {
    throw conflict("InvalidState", `Database ${record.id} does not have the expected lock`);
  }
  return true;
}
