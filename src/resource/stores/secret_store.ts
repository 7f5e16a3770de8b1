/**
 * Holds the state of one user's connection Secret. It stores only random IDs of passwords (revisions).
 *
 * @module
 */
import type { ImportFindings } from "../../providers/provider.ts";
import { isOlderVersion } from "../../api/resource_version.ts";
import { LONG_AGO, NEVER } from "../../util/clock.ts";
import type { ObservedSecret, OwnSecret } from "../model/connection_secret.ts";
import type { PasswordSource } from "../model/users.ts";
import type { Backoff } from "./backoff.ts";
import { RepairLog } from "./repair_log.ts";

/** A change that the Secret informer reports. */
export interface SecretEvent {
  readonly secret?: ObservedSecret;
  /** The UID of a Secret that was deleted. */
  readonly gone?: string;
}

/** A password that the provider accepted for the database `id`. */
export interface AcceptedPassword {
  readonly id: string;
  readonly revision: string;
  /**
   * When the provider started to apply the password. Cleared once a later read shows the database as
   * available, which means that the password has taken effect.
   */
  readonly pendingSince?: number | undefined;
  /**
   * Set if the password was sent just after an operator restart. A delayed request from the previous process
   * could still overwrite it, so it is sent again later.
   */
  readonly provisional?: boolean | undefined;
}

/** What a read of a user's `passwordSecretRef` has found, without the password. */
export interface SourceRead {
  readonly source: PasswordSource;
  /** When the read began, in monotonic milliseconds. */
  readonly at: number;
  /** The resourceVersion that was read. Unset if no such Secret has the label. */
  readonly version: string | undefined;
  /** The resourceVersion that the watch had at that time. */
  readonly watched: string | undefined;
  /** The class's `allowed.minPasswordLength` at that time. */
  readonly minLength: number | undefined;
  /** Why the source is of no use, and the fix. */
  readonly problem: string | undefined;
}

/** Tracks one Secret from watch events and API responses, which can arrive in either order. */
export class SecretCache {
  /** The newest state of the Secret, or `undefined` if it has not been read. */
  observed: ObservedSecret | undefined;
  #watchedAt = LONG_AGO;
  #readAt = LONG_AGO;
  #invalidatedAt = LONG_AGO;
  #gone: { readonly uid: string; readonly at: number } | undefined;

  /** Whether the cache was invalidated and the Secret has not been read since. */
  get invalid(): boolean {
    return this.#readAt < this.#invalidatedAt;
  }

  /** Marks the Secret as stale. Its last known state is kept, so that the resource stays ready meanwhile. */
  invalidate(now: number): void {
    this.#invalidatedAt = now;
  }

  /** Takes the Secret from the informer's cache, unless something is already known about it. */
  seed(watched: readonly OwnSecret[], isWanted: (secret: OwnSecret) => boolean): void {
    this.observed ??= watched.find(isWanted);
  }

  /** Applies a watch event. `isWanted` returns whether a Secret is the one to track. */
  watched(
    { secret, gone }: SecretEvent,
    isWanted: (secret: OwnSecret) => boolean,
    now: number,
  ): void {
    const known = this.observed;
    if (gone !== undefined) {
      this.#gone = { uid: gone, at: now };
      if (known?.kind === "ours" && known.uid === gone) this.observed = { kind: "absent" };
    }

    // `unasked` means that the operator has deleted the Secret as unneeded. A late event must not bring it back.
    if (secret?.kind !== "ours" || known?.kind === "unasked") return;
    // If a UID returns after a DELETED event, the Secret had only stopped matching the watch's label selector.
    if (secret.uid === this.#gone?.uid) this.#gone = undefined;
    // Follow the Secret that is already tracked. A lagging watch can deliver an older version than a response did.
    const applies = known?.kind === "ours"
      ? known.name === secret.name &&
        !isOlderVersion(secret.resourceVersion, known.resourceVersion)
      : isWanted(secret);
    if (!applies) return;

    // Tenants can edit which user a Secret is for, and whether it is pending. It is then no longer the tracked Secret.
    const reassigned = known?.kind === "ours" &&
      (known.user !== secret.user || known.pending !== secret.pending);
    this.observed = reassigned ? { kind: "absent" } : secret;
    this.#watchedAt = now;
  }

  /** Stores the response to a request sent at `sentAt`, unless the watch has reported something newer since. */
  put(secret: ObservedSecret, sentAt: number): void {
    const known = this.observed;
    this.#readAt = sentAt;
    // While the response was on its way, the watch may have reported the Secret's deletion or a newer version.
    if (secret.kind !== "ours") this.observed = secret;
    else if (this.#gone?.uid === secret.uid && this.#gone.at >= sentAt) this.observed = { kind: "absent" };
    else {
      const watched = known?.kind === "ours" && known.uid === secret.uid && this.#watchedAt >= sentAt;
      if (!watched || !isOlderVersion(secret.resourceVersion, known.resourceVersion)) this.observed = secret;
    }
  }
}

/** What the operator knows about one user's connection Secret and password. */
export class SecretStore {
  /** The Secret that applications read. */
  readonly published: Readonly<SecretCache> = new SecretCache();
  /** The Secret that holds the next password until it is published. */
  readonly pending: Readonly<SecretCache> = new SecretCache();
  readonly repairs: Readonly<RepairLog> = new RepairLog();
  /** The password that this process last set. */
  password: AcceptedPassword | undefined;
  /** The last read of `passwordSecretRef`. It is set once the user's Secrets follow what was read. */
  sourceRead: SourceRead | undefined;
  /** UIDs of the user's Secrets that this process deleted. A lagging watch can still show them. */
  removed: readonly string[] = [];
  /** Like `removed`, for the Secrets of users that have left the spec. Only set for the main user. */
  revoked: readonly string[] = [];
  /** When the Secret machine last ran an operation for this user, in monotonic milliseconds. */
  servedAt = LONG_AGO;
  /** Whether the password must be set again, because the server rejected it. */
  suspect = false;
  /** What this process last found when it checked an imported database. Only set for the main user. */
  importCheck: ImportFindings | undefined;

  /** Each user has its own `backoff`, so that its failures never delay another. */
  constructor(readonly user: string | undefined, readonly backoff: Readonly<Backoff>) {}

  accept(password: AcceptedPassword): void {
    this.password = password;
    this.suspect = false;
  }

  /** Records that the provider has replaced the password with one of its own. */
  forgetPassword(): void {
    this.password = undefined;
  }

  putSourceRead(read: SourceRead | undefined): void {
    this.sourceRead = read;
  }

  putImportCheck(findings: ImportFindings): void {
    this.importCheck = findings;
  }

  markServed(now: number): void {
    this.servedAt = now;
  }

  markRemoved(uids: readonly string[]): void {
    this.removed = uids;
  }

  markRevoked(uids: readonly string[]): void {
    this.revoked = uids;
  }

  /** Records that the server refused the published password. */
  refuse(): void {
    this.password = undefined;
    this.suspect = true;
  }

  /**
   * Marks the pending password as applied. Call this when a read sent at `sentAt` shows the database as
   * available. A read sent before the password change is ignored.
   */
  databaseAvailable(id: string, sentAt: number): void {
    const { password } = this;
    if (password?.id === id && sentAt >= (password.pendingSince ?? NEVER)) {
      this.password = { ...password, pendingSince: undefined };
    }
  }
}
