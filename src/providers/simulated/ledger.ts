/**
 * The simulated cloud's log of calls and changes, which tests assert on.
 *
 * @module
 */
import type { CallVerb } from "../classify.ts";

/** One call. `at` and `effectAt` are monotonic milliseconds of the cloud's clock. */
export interface CallEntry {
  readonly seq: number;
  readonly at: number;
  readonly verb: CallVerb;
  /** The name that the client sent, if any. */
  readonly caller: string | undefined;
  /** The requested id, or the id that a create returned. */
  id: string | undefined;
  /** The UID tag of the request or the database. */
  uid: string | undefined;
  readonly clientToken: string | undefined;
  /** Tags in a create or modify, and the filter of a list. */
  readonly tags: Readonly<Record<string, string | null>> | undefined;
  /** The result that the caller saw: `ok`, an error code, `lost`, `aborted` or `pending`. */
  outcome: string;
  /**
   * The result inside the cloud. `none` is a read or an unapplied call, and `replayed` is an idempotent
   * repeat.
   */
  effect: "none" | "pending" | "done" | "replayed" | "refused";
  effectAt: number | undefined;
  /** When the call ended for the caller. */
  answeredAt: number | undefined;
}

/** A change to a database. */
export interface Effect {
  readonly seq: number;
  /** Monotonic milliseconds of the cloud's clock. */
  readonly at: number;
  /** `gone` marks a completed deletion. `change` is an automatic or manual change. */
  readonly kind: "create" | "modify" | "delete" | "gone" | "change";
  /** Whether an API call, the cloud itself or a manual edit caused the change. */
  readonly by: "api" | "cloud" | "console";
  readonly id: string;
  readonly uid: string | undefined;
  readonly account: string;
  readonly caller: string | undefined;
  readonly clientToken: string | undefined;
  /** Tags after the change. */
  readonly tags: Readonly<Record<string, string>>;
  /** A human-readable description. */
  readonly detail: string;
}

/** A size-limited log of calls and changes. */
export class Ledger {
  readonly #calls: CallEntry[] = [];
  readonly #effects: Effect[] = [];
  readonly #open = new Map<number, CallEntry>();
  #seq = 0;
  #dropped = 0;

  /** `bound` is the number of entries kept of each kind. */
  constructor(private readonly bound = 200_000) {}

  /** Number of entries discarded because of the size limit. If it is not 0, the log is incomplete. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Records that a call was sent. */
  open(entry: Omit<CallEntry, "seq" | "outcome" | "effectAt" | "answeredAt">): CallEntry {
    const record: CallEntry = {
      ...entry,
      seq: ++this.#seq,
      outcome: "pending",
      effectAt: undefined,
      answeredAt: undefined,
    };
    this.#push(this.#calls, record);
    if (record.effect === "pending") this.#open.set(record.seq, record);
    return record;
  }

  /** Returns the entry of a pending call and stops tracking it as pending. */
  take(seq: number): CallEntry | undefined {
    const entry = this.#open.get(seq);
    this.#open.delete(seq);
    return entry;
  }

  /** Records a change. */
  effect(effect: Omit<Effect, "seq">): void {
    this.#push(this.#effects, { ...effect, seq: ++this.#seq });
  }

  #push<T>(list: T[], item: T): void {
    list.push(item);
    if (list.length > this.bound * 1.1) {
      this.#dropped += list.length - this.bound;
      list.splice(0, list.length - this.bound);
    }
  }

  /** Returns matching calls in order. `since` is a value from {@linkcode mark}. */
  calls(
    filter: { readonly verb?: CallVerb; readonly uid?: string; readonly since?: number } = {},
  ): CallEntry[] {
    return this.#calls.filter((c) =>
      (filter.verb === undefined || c.verb === filter.verb) &&
      (filter.uid === undefined || c.uid === filter.uid) && c.seq > (filter.since ?? 0)
    );
  }

  /** Returns the create, modify and delete calls. */
  mutatingCalls(since = 0): CallEntry[] {
    return this.#calls.filter((c) =>
      c.seq > since && (c.verb === "create" || c.verb === "modify" || c.verb === "delete")
    );
  }

  /** Returns matching changes in order. */
  effects(
    filter: {
      readonly kind?: Effect["kind"];
      readonly uid?: string;
      readonly by?: Effect["by"];
      readonly since?: number;
    } = {},
  ): Effect[] {
    return this.#effects.filter((e) =>
      (filter.kind === undefined || e.kind === filter.kind) &&
      (filter.uid === undefined || e.uid === filter.uid) &&
      (filter.by === undefined || e.by === filter.by) && e.seq > (filter.since ?? 0)
    );
  }

  /** Returns the creations caused by API calls, optionally for one UID. */
  createEffects(uid?: string): Effect[] {
    return this.effects({ kind: "create", by: "api", ...(uid === undefined ? {} : { uid }) });
  }

  /** Returns the latest sequence number, for use as `since`. */
  mark(): number {
    return this.#seq;
  }

  /** Clears the log. */
  clear(): void {
    this.#calls.length = 0;
    this.#effects.length = 0;
    this.#dropped = 0;
  }
}
