/**
 * Keeps one namespace from holding all of anything that the tenants of a SQL provider share.
 *
 * A tenant can make the operator's calls slow, for example by holding locks in its own databases. Each namespace
 * therefore has a share of everything that a call holds while it waits. Other providers have no such limits,
 * because their tenants cannot slow a call down.
 *
 * @module
 */
import { Semaphore } from "../../util/semaphore.ts";
import type { CallContext } from "./call_context.ts";

/**
 * The most that a namespace can hold, in the order in which an operation takes them. Keeping to that order
 * prevents deadlocks. One concurrency permit and one connection are always left for the other namespaces.
 */
const SHARES = {
  /** Of the reconcile queue's 64 permits. Most of a reconcile needs no connection, so fewer would slow creates. */
  reconciles: 48,
  /** Of the account's concurrency permits. This also bounds the namespace's calls in the rate limiter's queue. */
  slots: 32,
  /** Of each server's pooled connections. */
  connections: Infinity,
} as const;

/** Something that namespaces share. */
export type Shared = keyof typeof SHARES;

/** What {@linkcode NamespaceShares} needs to know about its provider account. */
export interface SharedAccount {
  /** The size of each server's connection pool, if tenants share the provider's connections. */
  readonly poolSize: () => number | undefined;
  readonly concurrency: () => number;
}

/** The shares of the namespaces in one provider account. */
export class NamespaceShares {
  /** A semaphore for each share, pool and database in use. `users` counts the calls that hold it or wait for it. */
  readonly #inUse = new Map<string, { readonly turns: Semaphore; users: number }>();

  constructor(private readonly account: SharedAccount) {}

  /** Returns how many of `shared` one namespace can hold, or `Infinity` if the provider needs no limit. */
  limitOf(shared: Shared): number {
    const connections = this.account.poolSize();
    if (connections === undefined) return Infinity;
    const total = { reconciles: Infinity, slots: this.account.concurrency(), connections }[shared];
    return Math.max(1, Math.min(SHARES[shared], total - 1));
  }

  /**
   * Waits for the namespace's turn at `shared`, then runs `work`. An operation does not wait for what it
   * already holds, and work without a namespace, such as a poll, never waits. The queues are bounded by the
   * namespace's share of reconciles. Rejects with the signal's reason if it aborts first.
   */
  run<T>(shared: Shared, context: CallContext, work: () => Promise<T>): Promise<T> {
    const { namespace, signal } = context;
    if (namespace === undefined || this.account.poolSize() === undefined) return work();
    context.shares ??= new Set();
    const held = context.shares;
    if (held.has(shared)) return work();

    return this.#inTurn(`${shared}/${namespace}`, this.limitOf(shared), signal, () => {
      held.add(shared);
      return work();
    }).finally(() => held.delete(shared));
  }

  /**
   * Waits for the namespace's turn at a connection, then until fewer calls of all namespaces use `pool` than it
   * has connections, and runs `work`. The rate limiter bounds that queue.
   */
  withConnection<T>(pool: string | undefined, context: CallContext, work: () => Promise<T>): Promise<T> {
    const size = this.account.poolSize();
    if (pool === undefined || size === undefined) return this.run("connections", context, work);
    return this.run("connections", context, () => this.#inTurn(`pool/${pool}`, size, context.signal, work));
  }

  /**
   * Waits until no other step of a transfer uses the database, and runs `work`. The rate limiter bounds that queue.
   *
   * Copies of one source each need the source's mutex for a moment. The provider refuses a step that finds the mutex
   * taken, which would cost that copy an attempt. A step that waits here has no connection yet, and its timeout has
   * not begun. The caller must already have its concurrency permit, or it could deadlock with the steps behind it.
   */
  withDatabase<T>(id: string, context: CallContext, work: () => Promise<T>): Promise<T> {
    return this.#inTurn(`database/${id}`, 1, context.signal, work);
  }

  #inTurn<T>(key: string, limit: number, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const share = this.#inUse.get(key) ?? { turns: new Semaphore(limit), users: 0 };
    this.#inUse.set(key, share);
    share.users++;
    return share.turns.run(work, signal).finally(() => {
      if (--share.users === 0) this.#inUse.delete(key);
    });
  }
}
