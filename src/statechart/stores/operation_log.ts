/**
 * Records the mutations that this process sent for one resource.
 *
 * @module
 */
import type { ExternalDatabase, UpdateAttempt } from "../../api/schema.ts";

/** A mutation and its outcome. */
export interface LogEntry {
  /** `retain` marks the end of a retention, whose requests are logged as `tag`. */
  readonly kind: "create" | "update" | "adopt" | "tag" | "retain" | "delete" | "removeFinalizer";
  /** An `unknown` mutation may have taken effect, or may still do so. `exists` is a create that met a duplicate. */
  readonly outcome: "accepted" | "refused" | "unknown" | "exists";
  /** When the request ended, in monotonic milliseconds. */
  readonly at: number;
  /** The database's ID, if the request named one. */
  readonly id?: string | undefined;
  /** The provider's error code. */
  readonly code?: string | undefined;
  /** The resource's incarnation at the time. */
  readonly incarnation: number;
}

/** The limit is reached only after many replacements, because a repeated mutation replaces its earlier entry. */
const MAX_ENTRIES = 32;

/** The log outlives actors. After a status wipe, only the log shows which account holds the database. */
export class OperationLog {
  /** The last time at which a database may have been created or tagged without its ID being returned. */
  uncertainSince = -Infinity;
  /** When the provider last accepted a create, update or delete. */
  mutatedAt = -Infinity;
  /** When this process added the finalizer to a new resource. Cleared by the first mutation. */
  provenNewAt = -Infinity;
  /** The last account that the status named. */
  account: string | undefined;
  /** The account of a database whose ID is not recorded. Unless it was `seen` there, the create was only sent there. */
  unrecorded: { readonly account: string; readonly seen: boolean } | undefined;
  /** Updates that the provider accepted but has not applied. */
  updateAttempts: readonly UpdateAttempt[];
  #entries: readonly LogEntry[] = [];

  constructor({ status }: ExternalDatabase) {
    this.account = status?.account;
    this.updateAttempts = status?.updateAttempts ?? [];
  }

  /** Appends an entry. */
  append(entry: LogEntry): void {
    const { kind, outcome, id, at } = entry;
    const others = this.#entries.filter((e) => e.kind !== kind || e.outcome !== outcome || e.id !== id);
    this.#entries = [...others, entry].slice(-MAX_ENTRIES);
    this.provenNewAt = -Infinity;
    if (outcome === "refused") return;
    if (kind === "adopt" || (kind === "create" && outcome !== "accepted")) this.reopenWindow(at);
    else if (outcome === "accepted" && ["create", "update", "delete"].includes(kind)) this.mutatedAt = at;
  }

  /** Returns the newest entry that matches. */
  last(matches: (entry: LogEntry) => boolean): LogEntry | undefined {
    return this.#entries.findLast(matches);
  }

  /** Returns the newest mutation of a kind that may have taken effect, optionally for one database. */
  sent(kind: LogEntry["kind"], id?: string): LogEntry | undefined {
    return this.last((e) => e.kind === kind && e.outcome !== "refused" && (id === undefined || e.id === id));
  }

  /** When the last update or tag write ended, if its outcome is unknown. Otherwise -Infinity. */
  get unknownUpdateAt(): number {
    const last = this.last((e) => ["update", "adopt", "tag"].includes(e.kind) && e.outcome !== "refused");
    return last?.outcome === "unknown" ? last.at : -Infinity;
  }

  /** Starts a new consistency window, during which "not found" proves nothing. */
  reopenWindow(now: number): void {
    this.uncertainSince = now;
    this.provenNewAt = -Infinity;
  }

  /** Drops the cleanup entries of a database that is wanted again, so that a later absence counts as a loss. */
  revokeCleanup(): void {
    this.#entries = this.#entries.filter((e) => !["retain", "delete", "removeFinalizer"].includes(e.kind));
  }
}
