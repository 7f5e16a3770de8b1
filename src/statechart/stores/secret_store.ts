/**
 * Holds the state of a resource's connection Secret. It stores only random IDs of passwords (revisions).
 *
 * @module
 */
import { isOlderVersion } from "../../api/resource_version.ts";
import type { ObservedSecret } from "../model/connection_secret.ts";
import type { SecretKind } from "../model/secret_kind.ts";

/** A change that the Secret informer reports. */
export interface SecretEvent {
  readonly secret?: ObservedSecret;
  /** The cluster was restored, so `secret` applies even if it is older than the stored copy. */
  readonly restored?: boolean;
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

/** Tracks the connection Secret from watch events and API responses, which can arrive in either order. */
export class SecretStore {
  /** The newest state of the Secret, or `undefined` if it has not been read. */
  observed: ObservedSecret | undefined;
  /** The password that this process last set. */
  password: AcceptedPassword | undefined;
  /** UIDs of Secrets that this process deleted. A lagging watch can still show them. */
  removed: readonly string[] = [];
  #watchedAt = -Infinity;
  #gone: { readonly uid: string; readonly at: number } | undefined;

  /**
   * `suspect` means that the password must be set again, because the Secret may come from a backup or the
   * database server rejected the password.
   */
  constructor(readonly kind: SecretKind, public suspect = false) {}

  /** Applies a watch event. `name` is the name that the resource's Secret should have. */
  watched({ secret, restored, gone }: SecretEvent, name: string | undefined, now: number): void {
    const known = this.observed;
    if (gone !== undefined) {
      this.#gone = { uid: gone, at: now };
      if (known?.kind === "ours" && known.uid === gone) this.observed = { kind: "absent" };
    }
    if (secret?.kind !== "ours" || known?.kind === "unasked") return;
    const applies = known?.kind === "ours"
      ? known.name === secret.name &&
        (restored || !isOlderVersion(secret.resourceVersion, known.resourceVersion))
      : secret.name === name;
    if (!applies) return;
    this.observed = secret.readOnly === this.kind.readOnly ? secret : { kind: "absent" };
    this.#watchedAt = now;
  }

  /** Stores the response to a request sent at `sentAt`, unless the watch has reported something newer since. */
  put(secret: ObservedSecret, sentAt: number): void {
    const known = this.observed;
    if (secret.kind !== "ours") this.observed = secret;
    else if (this.#gone?.uid === secret.uid && this.#gone.at >= sentAt) this.observed = { kind: "absent" };
    else {
      const watched = known?.kind === "ours" && known.uid === secret.uid && this.#watchedAt >= sentAt;
      if (!watched || !isOlderVersion(secret.resourceVersion, known.resourceVersion)) this.observed = secret;
    }
  }

  /** Records that the provider accepted a password. */
  accept(password: AcceptedPassword): void {
    this.password = password;
    this.suspect = false;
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
    if (password?.id === id && sentAt >= (password.pendingSince ?? Infinity)) {
      this.password = { ...password, pendingSince: undefined };
    }
  }
}
