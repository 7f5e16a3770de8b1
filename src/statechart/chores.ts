/**
 * A *chore* is work that a child machine does while the actor waits. Each says when it is next due.
 *
 * @module
 */
import type { Context } from "../resource/context.ts";
import { NEVER } from "../util/clock.ts";
import { secretOutdatedAt } from "./secret_machine.ts";
import { activeOf, type DatabaseSnapshot } from "./snapshot.ts";
import { scheduledStepAt } from "./transfer/machine.ts";

/** The event that starts a chore, and when to send it, in monotonic milliseconds. */
export interface Chore {
  readonly event: { readonly type: "secret.outdated" | "backup.due" };
  readonly dueAt: (ctx: Context) => number;
}

/** The connection Secrets come before the status, because an application that sees Ready needs them. */
export const URGENT_CHORE: Chore = { event: { type: "secret.outdated" }, dueAt: secretOutdatedAt };

/** Scheduled backups and their trials run only once nothing else is left to do. */
export const BACKGROUND_CHORE: Chore = { event: { type: "backup.due" }, dueAt: scheduledStepAt };

/** Returns when a chore is due, or `NEVER` if the actor's current state does not run it. */
export function choreDueAt({ event, dueAt }: Chore, snapshot: DatabaseSnapshot): number {
  const at = dueAt(activeOf(snapshot).context);
  return at < NEVER && snapshot.can(event) ? at : NEVER;
}
