/**
 * The JSON representation of a resource's history. Timestamps are in RFC 3339 format.
 *
 * @module
 */

/** The history of one resource, oldest entry first. */
export interface HistoryAnswer {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The number of entries that were evicted. */
  readonly dropped: number;
  /** How often this process restarted the resource's actor. Waking from hibernation does not count. */
  readonly restarts?: number;
  readonly goneAt?: string | undefined;
  readonly entries: readonly HistoryEntry[];
}

/** An event that an actor handled, and the resulting transition. */
export interface HistoryEntry {
  /** The entry's position in the resource's history. It starts at 1, and again after an operator restart. */
  readonly n: number;
  readonly at: string;
  /**
   * The event, such as `database.drifted`. Several are separated by commas: `resource.deleting,
   * database.notFound`. The supervisor adds `actor.crashed` and `actor.restarted`.
   */
  readonly event: string;
  /** What changed in the resource or its database since the previous entry, in sentences, or `""`. */
  readonly cause: string;
  /** Set if the database began to differ from an unchanged spec, or matches that spec again. */
  readonly drift?: "found" | "repaired" | undefined;
  /** The named guards that passed, in order. */
  readonly guards: readonly string[];
  /** The state before the event, as a dotted path. `""` marks the start of an actor. */
  readonly from: string;
  readonly to: string;
  readonly via: readonly string[];
  /** The time spent in `from`. */
  readonly durationMs: number;
  readonly generation: number;
  /** The reason of the `Ready` condition after the event. */
  readonly ready: string;
  /** The reason of the `Synced` condition after the event. */
  readonly synced: string;
  /**
   * The operations that finished in the new state. If repeated steps were merged into this entry, only the
   * last repeat's operations are kept.
   */
  readonly results: readonly OperationRecord[];
  /** The number of later, equivalent entries that were merged into this one. */
  readonly repeated?: number | undefined;
  readonly lastAt?: string | undefined;
}

/** The result of an operation. */
export interface OperationRecord {
  readonly operation: string;
  /** `ok`, `canceled`, or the error class. */
  readonly outcome: string;
  /** The error message and the retry delay. */
  readonly detail?: string | undefined;
  readonly calls: readonly CallRecord[];
  /** The Kubernetes Events that it emitted. `warning` is the text of a Warning, and `note` that of a transfer's other Events. */
  readonly events?:
    | readonly { readonly reason: string; readonly warning?: string; readonly note?: string }[]
    | undefined;
}

/** A call to the provider or the Kubernetes API. */
export interface CallRecord {
  readonly to: "cloud" | "kubernetes";
  /** The client method, such as `create` or `patchStatus`. */
  readonly verb: string;
  /** `ok`, or the error class. */
  readonly outcome: string;
  /** The error message or a summary of the change, without credentials. */
  readonly detail?: string | undefined;
  readonly durationMs: number;
}
