/**
 * Reads the current state, its conditions and its next deadline from a snapshot of the machine.
 *
 * @module
 */
import type { AnyActorRef, SnapshotFrom } from "xstate";
import type { Conditions } from "../resource/conditions/condition.ts";
import { failureCondition, isRefusal } from "../resource/conditions/failure.ts";
import { NEVER, NOW } from "../util/clock.ts";
import type { DatabaseMachine } from "./machine.ts";
import { pathOf } from "./path.ts";
import type { StateMeta } from "./setup.ts";
import type { TopState } from "../resource/vocabulary.ts";

/** A snapshot of the machine. */
export type DatabaseSnapshot = SnapshotFrom<DatabaseMachine>;

/** Returns the top-level state. */
export function topStateOf({ value }: DatabaseSnapshot): TopState {
  return (typeof value === "string" ? value : Object.keys(value)[0]) as TopState;
}

/**
 * Returns the transfer machine's snapshot while a transfer runs, and otherwise the given snapshot. Pass the result to
 * `metaOf`, `conditionsOf` and `deadlinesOf`.
 */
export function activeOf(snapshot: DatabaseSnapshot): DatabaseSnapshot {
  const children: Record<string, AnyActorRef | undefined> = snapshot.children;
  return children["transfer"]?.getSnapshot() ?? snapshot;
}

/** Returns the current state's path. In the transfer machine, it looks like `Available.transferring.filling`. */
export function statePathOf(snapshot: DatabaseSnapshot): string {
  const active = activeOf(snapshot);
  return active === snapshot ? pathOf(snapshot.value) : `${pathOf(snapshot.value)}.${pathOf(active.value)}`;
}

/** Returns the `meta` of the current nested state. */
export function metaOf(snapshot: DatabaseSnapshot): StateMeta {
  const [meta] = Object.values(snapshot.getMeta());
  if (meta === undefined) {
    throw new Error(
      `Bug in the statechart: the actor stopped in the choice state ${JSON.stringify(snapshot.value)}`,
    );
  }
  return meta as StateMeta;
}

/**
 * Returns `Ready` and `Synced` for the current state. Call it right after a transition, because the context
 * is mutable.
 */
export function conditionsOf(snapshot: DatabaseSnapshot, meta: StateMeta): Conditions {
  const ctx = snapshot.context;
  // While an operation waits for its retry, its error replaces the state's usual message.
  const failure = meta.operation && snapshot.hasTag("backoff")
    ? ctx.backoff.failures[meta.operation]
    : undefined;
  const synced = failure === undefined
    ? meta.synced(ctx)
    : failureCondition(failure, undefined, meta.failureReason?.(ctx, failure));

  // The resource may not observe this database, so `Ready` must not describe the database either.
  const denied = failure?.operation === "observe" && isRefusal(failure);
  return { ready: denied ? synced : meta.ready?.(ctx, synced) ?? synced, synced };
}

/** Returns the deadlines of a waiting state, in monotonic milliseconds. NEVER means that there is none. */
export function deadlinesOf(
  { context: ctx }: DatabaseSnapshot,
  { operation, dueAt, wakeAt }: StateMeta,
): { operationAt: number; resyncAt: number } {
  const future = (at = NEVER) => at > ctx.view.now ? at : NEVER;
  const operationAt = operation &&
    Math.max(dueAt?.(ctx) ?? NOW, ctx.backoff.retryAt(operation, ctx.view));
  return { operationAt: future(operationAt), resyncAt: future(wakeAt?.(ctx)) };
}
