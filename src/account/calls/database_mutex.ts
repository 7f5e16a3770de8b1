/**
 * Allows one mutation per database at a time, across all resources. Without this mutex, a resource could adopt
 * a database while a delete or update from its previous owner can still take effect.
 *
 * @module
 */
import { type Clock, LONG_AGO } from "../../util/clock.ts";
import { ProviderError } from "../../providers/provider.ts";

/**
 * What a mutation changes: `metadata` is tags or deletion protection, and `values` is any other
 * update.
 */
export type MutationKind = "metadata" | "values" | "delete";

/**
 * How long to remember that a database's tags were changed. This must exceed the time that a call can be
 * queued, so that a queued call still detects that the database may have a new owner.
 */
const TAGGED_MS = 3_600_000;

/** Options for requesting a {@linkcode Permit}. */
export interface PermitOptions {
  /** Whether the mutation writes tags, which determine the database's owner. */
  readonly tags?: boolean | undefined;
  /** When the read that the mutation is based on was sent, in monotonic milliseconds. @default now */
  readonly readAt?: number;
}

/** A handle with which one mutation acquires and releases the mutex on a database. */
export interface Permit {
  /**
   * Acquires the mutex. Call immediately before sending.
   * @throws {ProviderError} A retryable error if another mutation conflicts.
   */
  acquire(): void;
  /** Releases the mutex. Pass the error if the mutation failed. */
  release(error?: unknown): void;
}

/**
 * Tracks the mutations that can still take effect. Maps are keyed by database ID and hold monotonic
 * milliseconds.
 */
export class DatabaseMutex {
  /** IDs of the databases that have a mutation in flight. */
  readonly #inFlight = new Set<string>();
  /** For each database, the time until which an update that got no clear response may still be applied. */
  readonly #pendingUpdates = new Map<string, number>();
  /** For each database, the time until which a delete that got no clear response may still be applied. */
  readonly #pendingDeletes = new Map<string, number>();
  /** For each database, the time until which a tag change that got no clear response may still be applied. */
  readonly #pendingTags = new Map<string, number>();
  /** Time of the last tag write that succeeded or may have succeeded. */
  readonly #taggedAt = new Map<string, number>();

  /** `effectBoundMs` returns how long a call can still take effect after it times out. */
  constructor(private readonly clock: Clock, private readonly effectBoundMs: () => number) {}

  /** Returns a permit for a mutation of the database, without acquiring the mutex yet. */
  permit(
    id: string,
    kind: MutationKind,
    { tags = false, readAt = this.clock.monotonic() }: PermitOptions = {},
  ): Permit {
    let acquired = false;
    return {
      acquire: () => {
        if (acquired) return;
        if (this.#inFlight.has(id)) throw conflict("is in progress");
        // An earlier update, such as the last owner's password, could take effect after this update and overwrite it.
        if (kind === "values" && this.#isWithin(this.#pendingUpdates, id)) {
          throw conflict("may still take effect");
        }
        // Adopting or retaining a database writes its tags. Refuse that while an earlier delete may still be
        // applied.
        if (tags && this.#isWithin(this.#pendingDeletes, id)) throw conflict("may still take effect");
        // An unconfirmed tag change may have given the database a new owner, so refuse updates and deletes
        // for now.
        if (kind !== "metadata" && this.#isWithin(this.#pendingTags, id)) {
          throw conflict("may still take effect");
        }
        // The tags were written after the caller checked ownership, so the owner may have changed.
        if ((this.#taggedAt.get(id) ?? LONG_AGO) > readAt) {
          throw conflict("was made after the database was last read");
        }
        acquired = true;
        this.#inFlight.add(id);
      },
      release: (error) => {
        if (!acquired) return;
        this.#inFlight.delete(id);
        if (tags && (error === undefined || isUnknown(error))) this.#noteTagged(id);
        // After a timeout, the provider may still apply the request, so conflicting changes stay blocked for a while.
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
