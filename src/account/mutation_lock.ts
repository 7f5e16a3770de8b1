/**
 * Allows one mutation per database at a time, across all resources. Without this lock, a resource could adopt
 * a database while a delete or update from its previous owner can still take effect.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import { ProviderError } from "../providers/provider.ts";

/**
 * The kind of a mutation. `metadata` covers tags and deletion protection. `values` covers version, size and
 * password, which a delayed earlier call could overwrite.
 */
export type MutationKind = "metadata" | "values" | "delete";

/**
 * How long to remember a tag write, in milliseconds. This exceeds the time that any call spends in the queue.
 */
const TAGGED_MS = 3_600_000;

/** Options for requesting a {@linkcode Permit}. */
export interface PermitOptions {
  /** Whether the mutation writes tags, which determine the database's owner. */
  readonly tags?: boolean | undefined;
  /** The operation's signal, which links the mutation to the operation's earlier read. */
  readonly reader?: AbortSignal | undefined;
}

/** One mutation's claim on the lock. */
export interface Permit {
  /** Send time of the read that the mutation is based on, in monotonic milliseconds. */
  readonly readAt: number;
  /**
   * Acquires the lock. Call immediately before sending.
   * @throws {ProviderError} A retryable error if another mutation conflicts.
   */
  acquire(): void;
  /** Releases the lock. Pass the error if the mutation failed. */
  release(error?: unknown): void;
}

/**
 * Tracks the mutations that can still take effect. Maps are keyed by database ID and hold monotonic
 * milliseconds.
 */
export class MutationLock {
  /** IDs of the databases that have a mutation in flight. */
  readonly #inFlight = new Set<string>();
  /** Until when an update with an unknown outcome can take effect. */
  readonly #pendingUpdates = new Map<string, number>();
  /** Until when a delete with an unknown outcome can take effect. */
  readonly #pendingDeletes = new Map<string, number>();
  /** Until when a tag write with an unknown outcome can take effect. */
  readonly #pendingTags = new Map<string, number>();
  /** Time of the last tag write that succeeded or may have succeeded. */
  readonly #taggedAt = new Map<string, number>();
  /** When each operation, identified by its signal, last read each database. */
  readonly #reads = new WeakMap<AbortSignal, Map<string, number>>();

  /** `effectBoundMs` returns how long a call can still take effect after it times out. */
  constructor(private readonly clock: Clock, private readonly effectBoundMs: () => number) {}

  /** Records that an operation sent a read for the database. */
  read(id: string, reader: AbortSignal): void {
    const reads = this.#reads.get(reader) ?? new Map<string, number>();
    this.#reads.set(reader, reads.set(id, this.clock.monotonic()));
  }

  /** Returns a permit for a mutation of the database, without acquiring the lock yet. */
  permit(id: string, kind: MutationKind, { tags = false, reader }: PermitOptions = {}): Permit {
    let acquired = false;
    const read = reader && this.#reads.get(reader)?.get(id);
    const readAt = read ?? this.clock.monotonic();
    return {
      readAt,
      acquire: () => {
        if (acquired) return;
        if (this.#inFlight.has(id)) throw conflict("is in progress");
        if (kind === "values" && this.#isWithin(this.#pendingUpdates, id)) {
          throw conflict("may still take effect");
        }
        // Do not retain or adopt a database that an earlier call may still delete.
        if (tags && this.#isWithin(this.#pendingDeletes, id)) throw conflict("may still take effect");
        // Another resource may have adopted the database, even if reads do not show its tags yet.
        if (kind !== "metadata" && this.#isWithin(this.#pendingTags, id)) {
          throw conflict("may still take effect");
        }
        // The tags were written after the caller checked ownership, so the owner may have changed.
        if ((this.#taggedAt.get(id) ?? Number.NEGATIVE_INFINITY) > readAt) {
          throw conflict("was made after the database was last read");
        }
        acquired = true;
        this.#inFlight.add(id);
      },
      release: (error) => {
        if (!acquired) return;
        this.#inFlight.delete(id);
        if (tags && (error === undefined || isUnknown(error))) this.#noteTagged(id);
        if (!isUnknown(error)) return;
        const until = this.clock.monotonic() + this.effectBoundMs();
        if (tags) this.#pendingTags.set(id, until);
        if (kind === "metadata") return;
        (kind === "values" ? this.#pendingUpdates : this.#pendingDeletes).set(id, until);
      },
    };
  }

  #noteTagged(id: string): void {
    const now = this.clock.monotonic();
    for (const [each, at] of this.#taggedAt) {
      if (at > now - TAGGED_MS) break; // entries are ordered by time
      this.#taggedAt.delete(each);
    }
    this.#taggedAt.delete(id);
    this.#taggedAt.set(id, now);
  }

  #isWithin(times: Map<string, number>, id: string): boolean {
    const now = this.clock.monotonic();
    for (const [each, until] of times) if (until <= now) times.delete(each);
    return times.has(id);
  }
}

/** Returns whether a failed call may still have taken effect. */
function isUnknown(error: unknown): boolean {
  return error !== undefined && (!(error instanceof ProviderError) || error.errorClass === "unknown");
}

function conflict(what: string): ProviderError {
  return new ProviderError("retryable", `Another change to this database ${what}`);
}
