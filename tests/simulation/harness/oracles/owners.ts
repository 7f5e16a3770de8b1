/**
 * Tracks which resource owns each database, according to its UID tag. The safety checks use this history to
 * tolerate an operator that has not yet noticed a change of owner.
 *
 * @module
 */
import { TAG } from "../../../../src/api/constants.ts";
import type { Effect } from "../../../../src/providers/simulated/ledger.ts";
import type { Observed } from "./observed.ts";

export interface TagChange {
  /** The tags before the change, if the database existed. */
  readonly before: Readonly<Record<string, string>> | undefined;
  /** The call was sent before another resource took over the database, but took effect afterward. */
  readonly late: boolean;
}

export class Owners {
  readonly #tags = new Map<string, Readonly<Record<string, string>>>();
  /** Every pair of database ID and UID tag that has existed. */
  readonly #ever = new Set<string>();
  /** When an API call last changed each database's owner tag, by database ID. */
  readonly #transferAt = new Map<string, number>();
  /** Like `#transferAt`, but the time at which `record` processed the change, which can be later. */
  readonly #takenAt = new Map<string, number>();
  /** When each previous owner lost a database, by database ID and UID. */
  readonly #lostAt = new Map<string, number>();

  /** `noticeMs` is how long the operator may take to notice that a database has a new owner. */
  constructor(private readonly world: Observed, private readonly noticeMs: number) {}

  record(effect: Effect): TagChange {
    const { id, uid, kind, by, at, tags } = effect;
    const before = this.#tags.get(id);
    this.#tags.set(id, tags);
    this.#ever.add(key(id, tags[TAG.uid]));
    if (by !== "api" || kind !== "modify" || before === undefined || before[TAG.uid] === uid) {
      return { before, late: false };
    }
    const late = this.sentAt(effect) < (this.#transferAt.get(id) ?? Number.NEGATIVE_INFINITY);
    const now = this.world.clock.monotonic();
    this.#transferAt.set(id, at);
    this.#takenAt.set(id, now);
    this.#lostAt.set(key(id, before[TAG.uid]), now);
    return { before, late };
  }

  /** Returns whether the database was ever tagged with the UID. */
  wasEverTagged(id: string, uid: string): boolean {
    return this.#ever.has(key(id, uid));
  }

  wasTakenRecently(id: string): boolean {
    return this.#isRecent(this.#takenAt.get(id));
  }

  wasLostRecently(id: string, uid: string): boolean {
    return this.#isRecent(this.#lostAt.get(key(id, uid)));
  }

  #isRecent(at: number | undefined): boolean {
    return at !== undefined && this.world.clock.monotonic() - at < this.noticeMs;
  }

  /** Returns when the operator sent the modify call that tagged database `id` with `uid`. */
  sentAt({ id, uid, at }: Effect): number {
    const calls = this.world.cloudOf(id).ledger.calls({ verb: "modify" });
    return calls.findLast((call) => call.id === id && call.tags?.[TAG.uid] === uid)?.at ?? at;
  }
}

function key(id: string, uid: string | undefined): string {
  return `${id} ${uid}`;
}
