/**
 * Decides how long data is kept after it was taken out of service. The status, the purger and the purge of
 * replaced data all use {@linkcode keptUntil}. Backups have their own rules, in `account/backups/expiry.ts`.
 * A deletion or a move *locks* a database: it disables the logins, and records when to drop it.
 *
 * An expiry time is the earliest time at which the data can be dropped. The purge is delayed while a resource
 * records the database, names it, waits for it or is restoring it (see `account/upkeep/purge_dependents.ts`),
 * and while many databases are missing. The purger also extends the lock if the purge is long overdue, or if
 * the database is from a previous cluster. The provider refuses to drop a database that is in use.
 *
 * There is one exception to these rules. When a deleted resource's database is dropped, the data that its
 * restores replaced and its moves left behind is dropped too, except for the original of an imported
 * database.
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
  /**
   * Whether the resource is Ready. Code that builds the status passes `true`, so that the expiry time stays
   * visible during an outage.
   */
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

/**
 * Data that is out of service. The optional fields never change the expiry time. They can only add a reason
 * to keep the data, so a caller must supply those that apply before it drops anything.
 */
export type KeptData = (ReplacedData | WholeDatabase) & {
  /** Unset for a deleted resource's own database. */
  readonly successor?: Successor | undefined;
  /** Unset if no resource has the data as a restore point. */
  readonly resource?: ResourceFacts | undefined;
};

/**
 * Data that a restore replaced, on the same server as the live database. After a move, it is kept as long as
 * the database that the move left behind.
 */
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
    // This may be the only data left, so keep it. This rule applies only while a resource has it as a restore
    // point.
    if (successor === "gone") return { keep: "lastData" };
    if (resource.windowSeconds === undefined) return { keep: "resourceProtected" };
    // While the live database is not Ready or is damaged, someone may yet need to restore this data.
    if (!resource.isReady) return { keep: "resourceNotReady" };
  }
  if (successor === "outOfService" || successor === "recreatedByHand") return { keep: "successorDamaged" };
  // An undelete brings the restore points back too, so they stay as long as the successor does.
  if (successor === "released") return { keep: "successorReleased" };
  // The operator did not create it, so only an administrator drops it.
  if ("database" in data && data.database.dropAdvice !== undefined) return { keep: "imported" };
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
  // The restore told the user how long the replaced data stays. A later edit of `spec.recoveryWindow` can
  // extend that time, but must not shorten it.
  const seconds = Math.max(promised, data.resource.windowSeconds ?? 0);
  return { expiresAt: Date.parse(replacedAt) + seconds * 1_000, isDue: ageSeconds >= seconds };
}
