/**
 * Rechecks a mutation's preconditions after it has waited in the rate limiter.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { PROOF_MS } from "../../statechart/facts.ts";
import type { Knowledge } from "../../statechart/knowledge.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { isManaged, type OperationEnv, readObject, SupersededError } from "./env.ts";

/** A live read of a resource and its send time, in monotonic milliseconds. */
export interface Read {
  readonly object: ExternalDatabase;
  readonly readAt: number;
}

/** Rereads the resource before a delayed mutation is sent, because a stalled watch can hide changes. */
export class PreconditionCheck {
  /** The result of the second read, if there was one. `object` is undefined if the resource was deleted. */
  reread: { readonly object: ExternalDatabase | undefined } | undefined;

  /** `check` throws {@linkcode SupersededError} to cancel the mutation. */
  constructor(
    private readonly env: OperationEnv,
    private readonly read: Read,
    private readonly signal: AbortSignal,
    private readonly check: (object: ExternalDatabase | undefined) => void,
  ) {}

  /** Rereads and checks the resource if the first read is older than {@linkcode PROOF_MS}. */
  async runIfStale(): Promise<void> {
    const { env, read } = this;
    if (env.clock.monotonic() - read.readAt <= PROOF_MS) return;
    const object = await readObject(env, read.object, this.signal);
    this.reread = { object };
    this.check(object);
  }
}

/** Returns whether a live read shows a managed resource with the same spec and database as the cached copy. */
export function isUnchanged(live: ExternalDatabase, cached: ExternalDatabase): boolean {
  return isManaged(live) && live.metadata.generation === cached.metadata.generation &&
    live.status?.providerId === cached.status?.providerId;
}

/** Returns a check that always reads the resource, for an irreversible change that was planned from the watch cache. */
export function liveRead(
  env: OperationEnv,
  object: ExternalDatabase,
  signal: AbortSignal,
): PreconditionCheck {
  return new PreconditionCheck(env, { object, readAt: Number.NEGATIVE_INFINITY }, signal, (live) => {
    if (live === undefined || !isUnchanged(live, object)) throw new SupersededError("The resource changed");
  });
}

/** Converts the second read, if any, to an operation result. */
export function recheckResult({ reread }: PreconditionCheck): OperationResult {
  if (reread === undefined) return {};
  return reread.object === undefined ? { gone: true } : { object: reread.object };
}

/** Returns the result of a canceled mutation: the reread resource, or else the cached one. */
export function superseded({ object }: Knowledge, recheck: PreconditionCheck): OperationResult {
  return recheck.reread === undefined ? { object } : recheckResult(recheck);
}
