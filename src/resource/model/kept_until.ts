/**
 * Until when is this data kept? The status, the purger and the purge of replaced data all ask {@linkcode keptUntil}.
 * Backups have their own rules, in `account/backups/expiry.ts`.
 * A deletion or a move *locks* a database: it disables the logins, and records when to drop it.
 *
 * A time is the earliest one. A due purge still waits while a resource records the database, names it, waits for it or
 * is restoring it (`account/upkeep/purge_dependents.ts`), and while many databases are missing. The purger extends the lock of
 * a long overdue database, and of a previous cluster's. The provider refuses to drop a database that is in use.
 *
 * One event overrides every answer about replaced and left-behind data: when a deleted resource's own database is
 * dropped, that data goes with it, except for an import's original.
 *
 * @module
 */
import type { Database, ReplacedDatabase } from "../../providers/provider.ts";
import { isRetained } from "./database.ts";
import { isOriginal } from "./ownership.ts";

/** The resource that has the data as a restore point, as it is now. */
export interface ResourceFacts {
  /** Its recovery window, but at least a day. Unset if it has `deletionProtection` or the policy `Retain`. */
  readonly windowSeconds: number | undefined;
  /** The status passes `true`, so that it goes on showing the expiry during an outage. */
  readonly isReady: boolean;
}

/** What has become of the *successor*, which is the database that took the data's place. */
export type Successor =
  | "inService"
  /** It exists, but has failed or has a conflict. */
  | "outOfService"
  /** Someone has since dropped it and created it again by hand, and no restore has followed. */
  | "recreatedByHand"
  /** Its resource was deleted, so it is locked or retained. */
  | "released"
  /** It no longer exists. That stays so if `onMissing: Recreate` gives the resource a new database. */
  | "gone";

/** Data that is out of service. An optional fact can only turn a time into a reason to keep the data. */
export type KeptData = (ReplacedData | WholeDatabase) & {
  /** Unset for a deleted resource's own database. */
  readonly successor?: Successor | undefined;
  /** Unset if no resource has the data as a restore point. */
  readonly resource?: ResourceFacts | undefined;
};

/** What a restore replaced, on the live database's server. After a move, it shares the answer of the old database. */
interface ReplacedData {
  readonly replaced: ReplacedDatabase;
  readonly resource: ResourceFacts;
}

/** A deleted resource's database, the old one that a move left behind, or a lost one whose server has returned. */
interface WholeDatabase {
  readonly database: Database;
  /** Whether a recovery has replaced it, even if its own record does not say so yet. */
  readonly hasReturned?: boolean;
}

/** Why data does not expire. If the reason ends, the original time applies again, even if that has passed. */
export type KeepReason =
  | "neverExpires"
  | "clone"
  | "retained"
  | "returned"
  | "lastData"
  | "resourceProtected"
  | "resourceNotReady"
  | "successorDamaged"
  | "successorReleased"
  | "imported";

/** The end of a window by the server's clock, in milliseconds since the epoch, and whether that has come. */
interface WindowEnd {
  readonly expiresAt: number;
  readonly isDue: boolean;
}

/** A time, or a reason to keep the data. */
export type Expiry =
  | (WindowEnd & { readonly keep?: never })
  | { readonly keep: KeepReason; readonly expiresAt?: never; readonly isDue?: never };

/** Returns the answer of the first rule that applies. The table "How long data is kept" in the reference has the same rows. */
export function keptUntil(data: KeptData): Expiry {
  const end = windowEnd(data);
  // The resource was retained or protected when the data left service, and no later edit changes that.
  // The same holds for a returned database, and for replaced data that the operator did not create.
  if (end === undefined) return { keep: "neverExpires" };

  if ("database" in data) {
    // Someone copied it together with its record, so the lock was meant for another database.
    if (isOriginal(data.database) === false) return { keep: "clone" };
    // It is tagged as retained, despite its lock.
    if (isRetained(data.database)) return { keep: "retained" };
    // Its drop has begun, so only its logins and its record remain.
    if (data.database.state === "Deleting") return end;
    // It has the only copy of the writes since its last backup.
    if (data.hasReturned) return { keep: "returned" };
  }

  const { resource, successor } = data;
  if (resource !== undefined) {
    // Without a resource that wants it, even the last data expires.
    if (successor === "gone") return { keep: "lastData" };
    if (resource.windowSeconds === undefined) return { keep: "resourceProtected" };
    if (!resource.isReady) return { keep: "resourceNotReady" };
  }
  if (successor === "outOfService" || successor === "recreatedByHand") return { keep: "successorDamaged" };
  // An undelete brings the restore points back too, so they stay as long as the successor does.
  if (successor === "released") return { keep: "successorReleased" };
  // The operator did not create it, so only an administrator drops it.
  if ("database" in data && data.database.dropStatement !== undefined) return { keep: "imported" };
  return end;
}

/** Returns `undefined` if the data got no window when it left service. */
function windowEnd(data: KeptData): WindowEnd | undefined {
  if ("database" in data) {
    // The deletion or the move fixed this time, and no later edit of the window changes it. It covers the resource's
    // window of that moment (for a move, at least a day), and the windows of the database's replaced data.
    const { lock } = data.database;
    return lock && { expiresAt: Date.parse(lock.purgeAt), isDue: lock.remainingSeconds <= 0 };
  }
  const { windowSeconds: promised, replacedAt, ageSeconds } = data.replaced;
  if (promised === undefined) return undefined;
  // A later edit can lengthen the window that the restore promised, but never shortens it.
  const seconds = Math.max(promised, data.resource.windowSeconds ?? 0);
  return { expiresAt: Date.parse(replacedAt) + seconds * 1_000, isDue: ageSeconds >= seconds };
}
