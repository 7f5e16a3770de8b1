/**
 * Suspends recreation when many databases go missing at once. A wrong account, a wrong region or an outage is
 * a far more likely cause than that many deletions.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import { type Clock, LONG_AGO } from "../util/clock.ts";
import { isObserveOnly } from "../resource/model/spec.ts";

/**
 * The breaker opens, which blocks recreation, when more than 3 databases go missing within one poll interval
 * or between two polls, and they are more than 5% of the account's databases.
 */
const THRESHOLD_COUNT = 3;
const THRESHOLD_FRACTION = 0.05;

/** Tracks missing databases by resource UID and blocks their recreation while the breaker is open. */
export class CircuitBreaker {
  /**
   * The missing databases, by resource UID. `since` is when the database went missing, in monotonic
   * milliseconds. `byId` is true if a read by ID also failed to find it, and false if only a list omitted it.
   */
  readonly #absent = new Map<string, { readonly since: number; readonly byId: boolean }>();
  readonly #blocked = new Set<string>();
  /** When the last poll reported its missing databases, in monotonic milliseconds. */
  #listedAt = LONG_AGO;

  constructor(
    private readonly options: {
      readonly clock: Clock;
      /** Returns the length of the window in which missing databases are counted, in milliseconds. */
      readonly periodMs: () => number;
      /** Returns the number of databases that should exist in the account. */
      readonly expectedCount: () => number;
      /** Called when the breaker opens or closes, with the number of blocked resources. */
      readonly onChange: (isOpen: boolean, blocked: number) => void;
    },
  ) {}

  /** When the breaker last closed, in monotonic milliseconds, or LONG_AGO if it never has. */
  closedAt: number = LONG_AGO;

  get isOpen(): boolean {
    return this.#blocked.size > 0;
  }

  get blocked(): number {
    return this.#blocked.size;
  }

  /** Returns whether the resource is blocked from recreating its database. */
  isBlocked(uid: string): boolean {
    return this.#blocked.has(uid);
  }

  /** Records that a read by ID did not find the resource's database. */
  recordMissing(uid: string): void {
    const since = this.#absent.get(uid)?.since ?? this.options.clock.monotonic();
    this.#absent.set(uid, { since, byId: true });
    this.#evaluate();
  }

  /** Records that the databases of these resources were missing from the provider's list. */
  recordUnlisted(uids: readonly string[]): void {
    const since = this.options.clock.monotonic();
    for (const uid of uids) if (!this.#absent.has(uid)) this.#absent.set(uid, { since, byId: false });
    if (uids.length > 0) this.#evaluate();
    this.#listedAt = since;
  }

  /**
   * Records that the resource's database exists.
   *
   * An open breaker normally closes only when all missing databases are back. But if no read by ID confirmed
   * that this database was missing, the provider's list was probably stale. The breaker then closes as soon
   * as the number of missing databases is within the threshold.
   */
  recordPresent(uid: string): void {
    const missed = this.#absent.get(uid);
    this.forget(uid);
    if (!this.isOpen || missed === undefined || missed.byId || this.#absent.size > this.#threshold()) return;
    this.#blocked.clear();
    this.#close();
  }

  /**
   * Stops tracking a resource, for example because it was deleted or a user confirmed the loss of its
   * database.
   */
  forget(uid: string): void {
    this.#absent.delete(uid);
    if (this.#blocked.delete(uid) && this.#blocked.size === 0) this.#close();
  }

  #close(): void {
    this.closedAt = this.options.clock.monotonic();
    this.options.onChange(false, 0);
  }

  #threshold(): number {
    return Math.max(THRESHOLD_COUNT, this.options.expectedCount() * THRESHOLD_FRACTION);
  }

  #evaluate(): void {
    const { clock, periodMs, onChange } = this.options;
    const from = clock.monotonic() - periodMs();
    // An outage can delay a poll beyond its interval, so also count everything since the previous poll.
    const recent = [...this.#absent].filter(([, { since }]) => since >= from || since > this.#listedAt);
    if (!this.isOpen && recent.length <= this.#threshold()) return;
    const before = this.#blocked.size;
    // Block recreation only for databases that went missing recently. Older losses are unrelated and must not
    // keep the breaker open.
    for (const [uid] of recent) this.#blocked.add(uid);
    if (before === 0) onChange(true, this.#blocked.size);
  }
}

/**
 * Returns whether a complete list should include the resource's database. Lists select databases by the
 * operator's tags, so they omit ObserveOnly databases, which the operator never tags.
 */
export function isExpected(object: ExternalDatabase): boolean {
  const { metadata, status } = object;
  // `internal.observeOnly` says that the resource has not tagged its database yet, even if its policy is now Full.
  return !isObserveOnly(object) && status?.internal?.observeOnly !== true &&
    status?.providerId !== undefined &&
    status.endpoint !== undefined &&
    metadata.deletionTimestamp === undefined;
}
