/**
 * The data that an operation or event contributes to the actor's context.
 *
 * @module
 */
import type { ExternalDatabase, UpdateAttempt } from "../api/schema.ts";
import type { ObservedSecret } from "./model/connection_secret.ts";
import type { Lookup, Observation, PasswordSet } from "./knowledge.ts";

/** An update to the actor's context. Omitted fields change nothing. Times are monotonic milliseconds. */
export interface OperationResult {
  readonly object?: ExternalDatabase | undefined;
  /**
   * The resourceVersion lost in a cluster restore. If set, `object` is current even though its version is
   * older.
   */
  readonly lostVersion?: string | undefined;
  readonly gone?: true | undefined;
  /** The resource's removal was reported by a watch or list, not by a live read. */
  readonly goneFromWatch?: true | undefined;
  /** The account that holds the database, if it could not be recorded in the status. */
  readonly account?: string | undefined;
  /** The account that held the database when the write of its ID was rejected. */
  readonly seenUnder?: string | undefined;
  /** A resource that was considered deleted still exists. */
  readonly foundAlive?: true | undefined;
  readonly finalizerWrittenOnNew?: true | undefined;
  /** Another process added the finalizer first and may be creating the database. */
  readonly finalizerOfAnother?: true | undefined;
  /** This process added the finalizer, and `object` is the response. */
  readonly finalizerWritten?: true | undefined;
  readonly observation?: Observation | undefined;
  readonly lookup?: Lookup | undefined;
  /** The outcome and end time of a create request. */
  readonly create?: {
    readonly outcome: "answered" | "refused" | "unknown" | "exists";
    readonly at: number;
    readonly code?: string | undefined;
    /** The last verified account at the time of the request. */
    readonly under?: string | undefined;
  } | undefined;
  /** An adoption may have tagged a database whose ID is not recorded yet. */
  readonly tagged?: { readonly id: string; readonly at: number } | undefined;
  /** The outcome and end time of an update request. */
  readonly modify?: { readonly outcome: "answered" | "unknown"; readonly at: number } | undefined;
  readonly repair?: readonly UpdateAttempt[] | undefined;
  readonly secret?: ObservedSecret | undefined;
  /** When the first request for `secret` was sent. Later watch events can supersede the response. */
  readonly secretAt?: number | undefined;
  /** A Secret delivered by the watch. Older versions are ignored, except after a cluster restore. */
  readonly watchedSecret?:
    | { readonly secret: ObservedSecret; readonly restored?: boolean | undefined }
    | undefined;
  readonly secretsRemoved?: readonly string[] | undefined;
  /** UID of a deleted Secret. */
  readonly secretGone?: string | undefined;
  readonly passwordSet?: PasswordSet | undefined;
  /** A delete of this id was sent and may take effect. */
  readonly asked?: { readonly id: string; readonly at: number } | undefined;
  /** A delete of this id was accepted. */
  readonly removed?: { readonly id: string; readonly at: number } | undefined;
  readonly crdTerminating?: boolean | undefined;
  readonly retained?: true | undefined;
  readonly released?: true | undefined;
  readonly releaseAsked?: true | undefined;
  /** A status write of the database ID was sent and may have succeeded. */
  readonly recordAsked?: true | undefined;
  /** This process recorded the database ID, and `object` is the response. */
  readonly recorded?: true | undefined;
  /** `object` came from a watch or list and may be stale. */
  readonly fromWatch?: true | undefined;
  readonly copies?: readonly string[] | undefined;
  readonly reported?: { readonly text: string; readonly resourceVersion: string } | undefined;
  readonly unlistedAt?: number | undefined;
  readonly unreadable?: { readonly errorClass: string; readonly message: string } | null | undefined;
}
