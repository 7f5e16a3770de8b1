/**
 * The events that the supervisor and the poller send to an actor.
 *
 * @module
 */
import type { ObservedSecret } from "./model/connection_secret.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { ExternalState } from "./knowledge.ts";

/** An event of the machine. `sentAt` is when the provider request was sent, in monotonic milliseconds. */
export type DatabaseEvent =
  /**
   * The resource changed. After a cluster restore, the event also carries the resourceVersion that was lost.
   */
  | { readonly type: "object.changed"; readonly object: ExternalDatabase; readonly lostVersion?: string }
  /** The resource was deleted, or replaced by one with the same name. */
  | { readonly type: "object.gone" }
  /** A poll returned the database. `copies` lists the other databases with the same UID tag. */
  | {
    readonly type: "external.listed";
    readonly database: ExternalState;
    readonly sentAt: number;
    readonly copies: readonly string[];
  }
  /** A poll found tagged databases for a resource with no recorded ID. */
  | { readonly type: "external.found"; readonly found: readonly ExternalState[]; readonly sentAt: number }
  /** A complete poll did not return the database. */
  | { readonly type: "external.unlisted"; readonly sentAt: number }
  /** The poll failed. */
  | { readonly type: "external.unreadable"; readonly errorClass: string; readonly message: string }
  /**
   * A connection Secret changed, was restored from a backup or was deleted. `gone` is the deleted Secret's
   * UID.
   */
  | {
    readonly type: "binding.changed";
    readonly secret?: ObservedSecret;
    readonly restored?: boolean;
    readonly gone?: string;
  }
  /** A poll finished, or the account or its circuit breaker changed. */
  | { readonly type: "world.changed" };
