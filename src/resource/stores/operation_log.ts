/**
 * Records the mutations that this process sent for one resource.
 *
 * A request can take effect although its response was lost, and reads can lag behind it. The log tells the actor when
 * "not found" cannot be trusted yet, so that it neither creates a second database nor leaves one behind.
 *
 * @module
 */
import type { ExternalDatabase, UpdateAttempt } from "../../api/schema.ts";
import { LONG_AGO } from "../../util/clock.ts";

/** A mutation and its outcome. */
export interface LogEntry {
  /**
   * The type of request. A `retain` entry is a marker rather than a request. It means that the operator has
   * finished tagging the database as retained.
   */
  readonly kind:
    | "create"
    | "update"
    | "adopt"
    | "tag"
    | "retain"
    | "lock"
    | "purge"
    | "delete"
    | "removeFinalizer";
  /**
   * `unknown` means that the request may have been applied, or still may be. `exists` means "already exists".
   */
  readonly outcome: "accepted" | "refused" | "unknown" | "exists";
  /** When the request ended, in monotonic milliseconds. */
  readonly at: number;
  /** The database's ID, if the request named one. */
  readonly id?: string | undefined;
  /** The provider's error code. */
  readonly code?: string | undefined;
  /** The value of `status.incarnation`, the database's sequence number, when the request was sent. */
  readonly incarnation: number;
}

/**
 * Maximum size of the log. It is rarely reached, because a retry overwrites the entry of the previous
 * attempt.
 */
const MAX_ENTRIES = 32;

/**
 * The mutations sent for one resource. The log survives actor restarts and the loss of the resource's status.
 */
export class OperationLog {
  /** The last time that a database may have been created or adopted without the operator receiving its ID. */
  uncertainSince = LONG_AGO;
  /** When the provider last accepted a create, update or delete. */
  mutatedAt = LONG_AGO;
  /**
   * When this process added the finalizer to a new resource. No database could exist at that time, so a
   * create that follows soon can skip the search for one. Any mutation resets this to LONG_AGO.
   */
  provenNewAt = LONG_AGO;
  /** The last value of `status.account`. It is kept even if someone clears the status. */
  account: string | undefined;
  /**
   * The provider account that received a create request. Set only until the database's ID is in the status.
   * `seen` means that the database was found in that account.
   */
  unrecorded: { readonly account: string; readonly seen: boolean } | undefined;
  /** Updates that the provider accepted but has not applied. */
  updateAttempts: readonly UpdateAttempt[];
  #entries: readonly LogEntry[] = [];

  constructor({ status }: ExternalDatabase) {
    this.account = status?.account;
    this.updateAttempts = status?.internal?.updateAttempts ?? [];
  }

  append(entry: LogEntry): void {
    const { kind, outcome, id, at } = entry;
    // A retry replaces its earlier entry, so that many retries cannot evict a create with an unknown outcome.
    const others = this.#entries.filter((e) => e.kind !== kind || e.outcome !== outcome || e.id !== id);
    this.#entries = [...others, entry].slice(-MAX_ENTRIES);
    this.provenNewAt = LONG_AGO;

    if (outcome === "refused") return;
    // After an adoption, or a create that returned no ID, the resource may have a database that no search shows yet.
    if (kind === "adopt" || (kind === "create" && outcome !== "accepted")) this.reopenWindow(at);
    else if (outcome === "accepted" && ["create", "update", "delete"].includes(kind)) this.mutatedAt = at;
  }

  /** Takes over what a new version of the resource records about its database. */
  followStatus({ status }: ExternalDatabase): void {
    this.account = status?.account ?? this.account;
    if (status?.providerId !== undefined) this.unrecorded = undefined;
  }

  /** Records which provider account holds the database, unless that is known. */
  learnAccount(account: string | undefined): void {
    this.account ??= account;
  }

  /** Records that this account received a create that may have succeeded. The first such account counts. */
  createSentTo(account: string): void {
    this.unrecorded ??= { account, seen: false };
  }

  /** Records that this account holds the database, whose ID could not be written to the status. */
  foundUnrecordedIn(account: string): void {
    this.unrecorded = { account, seen: true };
  }

  /** See {@linkcode provenNewAt}. */
  proveNew(now: number): void {
    this.provenNewAt = now;
  }

  putUpdateAttempts(attempts: readonly UpdateAttempt[]): void {
    this.updateAttempts = attempts;
  }

  /** Forgets what concerned only a database that has been replaced. */
  forgetDatabase(): void {
    this.unrecorded = undefined;
    this.updateAttempts = [];
  }

  last(matches: (entry: LogEntry) => boolean): LogEntry | undefined {
    return this.#entries.findLast(matches);
  }

  /** Returns the newest mutation of a kind that may have taken effect, optionally for one database. */
  sent(kind: LogEntry["kind"], id?: string): LogEntry | undefined {
    return this.last((e) => e.kind === kind && e.outcome !== "refused" && (id === undefined || e.id === id));
  }

  /** When the last update or tag write ended, if its outcome is unknown. Otherwise LONG_AGO. */
  get unknownUpdateAt(): number {
    const last = this.last((e) => ["update", "adopt", "tag"].includes(e.kind) && e.outcome !== "refused");
    return last?.outcome === "unknown" ? last.at : LONG_AGO;
  }

  /**
   * Records that a database may have just been created, so "not found" is not trusted until the provider
   * catches up.
   */
  reopenWindow(now: number): void {
    this.uncertainSince = now;
    this.provenNewAt = LONG_AGO;
  }

  /**
   * Forgets the requests to remove the database, because it is kept after all. If the database disappears
   * later, that counts as an unexpected loss.
   */
  revokeCleanup(): void {
    this.#entries = this.#entries.filter((e) =>
      !["retain", "lock", "purge", "delete", "removeFinalizer"].includes(e.kind)
    );
  }
}
