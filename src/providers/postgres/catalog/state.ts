/**
 * Derives a database's state. An unfinished create or delete is still running if another session holds the
 * database's mutex, and was interrupted otherwise.
 *
 * @module
 */
import type { Database } from "../../provider.ts";
import { type DatabaseRecord, isIncomplete } from "../record.ts";
import { HALF_DROPPED } from "../statements.ts";
import { type CatalogRow, isCreatedByOperator, isRecreated } from "./rows.ts";
import { siblingsOf } from "./siblings.ts";
import type { Standing } from "./standing.ts";

type State = Pick<Database, "state" | "providerState" | "mayHoldData" | "problem">;

/** The `providerState` of a record whose database was dropped. Callers see such a database as absent. */
export const DROPPED = "Dropped";

/**
 * The `providerState` of a partly created database that already accepts connections. The operator has not yet
 * allowed connections, so someone else created the database or allowed them, and it may hold their data.
 */
export const NOT_EMPTY = "DatabaseNotEmpty";

const AVAILABLE: State = { state: "Available", providerState: "Available" };
const COPYING: State = { state: "Provisioning", providerState: "Copying" };
const MOVED: State = { state: "Failed", providerState: "Moved", mayHoldData: true };
const DELETING: State = { state: "Deleting", providerState: "Deleting" };

/** Returns the state of a database with this standing. */
export function stateOf(standing: Standing, row: CatalogRow, record: DatabaseRecord | undefined): State {
  // The resource was deleted (`row.locked` is the mutex, and unrelated). `Locked` promises that the data is still
  // there, which is false once a purge has begun or someone has dropped the database.
  if (record?.lock !== undefined) {
    const isGone = (standing === "missing" || standing === "nameTaken") &&
      !hasLeftBehindSiblings(row, record);
    return isGone || record.deleting ? DELETING : { state: "Locked", providerState: "Locked" };
  }
  switch (standing) {
    case "ours":
      return stateOfOurs(row, record!);
    case "missing":
    case "nameTaken":
      return stateWithoutDatabase(standing, row, record!);
    case "otherOwner":
      return { state: "Failed", providerState: "OwnerChanged", mayHoldData: true };
    case "recordOutdated":
      return { state: "Failed", providerState: "RecordOutdated", mayHoldData: true };
    case "unmanaged":
    case "recordLost":
    case "recreated":
      return damage(row) ?? AVAILABLE;
  }
}

function stateOfOurs(row: CatalogRow, record: DatabaseRecord): State {
  if (record.deleting) return unfinishedDelete(row);
  if (!record.ready && row.connectable) {
    return { state: "Failed", providerState: NOT_EMPTY, mayHoldData: true };
  }
  // `ready` says only that the database accepts connections. It is `unchecked` until the create's last step.
  if (!record.ready || record.unchecked) return unfinishedCreate(row, record);
  if (isIncomplete(record)) return COPYING;
  return departure(record) ?? damage(row) ?? exposure(row, record) ?? AVAILABLE;
}

function stateWithoutDatabase(
  standing: "missing" | "nameTaken",
  row: CatalogRow,
  record: DatabaseRecord,
): State {
  if (record.deleting) return unfinishedDelete(row);
  if (!record.ready) {
    // Someone else took the name between the create's steps, so the create can never finish.
    if (standing === "nameTaken" && !row.locked) return { state: "Failed", providerState: "CreateRefused" };
    return unfinishedCreate(row, record);
  }
  // A copy has dropped its own target to start again, so the database is not lost.
  if (record.copy?.stage === "discarding") return COPYING;
  // After a move, the data can remain under a sibling's name. Otherwise, someone else has dropped the database.
  return hasLeftBehindSiblings(row, record)
    ? departure(record)!
    : { state: "Failed", providerState: DROPPED };
}

/** Returns whether a move has left siblings behind. They stay listed even if no database has the record's name. */
function hasLeftBehindSiblings(row: CatalogRow, { transfers }: DatabaseRecord): boolean {
  const siblings = [...siblingsOf(row, "moved"), ...siblingsOf(row, "replaced")];
  return transfers?.move?.switchedAt !== undefined && siblings.length > 0;
}

function unfinishedCreate(row: CatalogRow, { obstacle }: DatabaseRecord): State {
  const problem = obstacle ? { kind: "Blocked", message: obstacle } as const : undefined;
  if (row.locked) return { state: "Provisioning", providerState: "Provisioning", problem };
  return {
    state: "Provisioning",
    providerState: "CreateInterrupted",
    problem: problem ?? { kind: "Unfinished" },
  };
}

/** An interrupted delete is `Failed`, so that the operator sends it again. */
function unfinishedDelete(row: CatalogRow): State {
  return row.locked ? DELETING : { state: "Failed", providerState: "DeleteInterrupted" };
}

/** Returns the state of a database that a move has closed. One that waits for its purge is `Locked` instead. */
function departure({ transfers }: DatabaseRecord): State | undefined {
  switch (transfers?.move?.stage) {
    // A move disables the logins at `stopped`, and has left the database behind at `retired`.
    case "stopped":
    case "switched":
      return { state: "Modifying", providerState: "Moving", problem: { kind: "Offline" } };
    case "retired":
      return MOVED;
    default:
      return undefined;
  }
}

/** Returns the state of a database that someone else has made unusable. */
function damage(row: CatalogRow): State | undefined {
  if (row.limit === HALF_DROPPED) {
    return { state: "Failed", providerState: "DropInterrupted", problem: { kind: "DataLost" } };
  }
  if (!row.connectable) {
    return { state: "Failed", providerState: "ConnectionsRefused", problem: { kind: "Closed" } };
  }
  return undefined;
}

/** Returns the state of a database that someone has created again, with PostgreSQL's default privileges. */
function exposure(row: CatalogRow, record: DatabaseRecord): State | undefined {
  // The operator revokes `PUBLIC`'s access in each create, so untouched privileges mean that someone else created the
  // database. An import keeps its grants, because its earlier applications may depend on them.
  const isOpen = row.pristine || (row.public && isRecreated(row, record));
  if (!isCreatedByOperator(row.key) || !isOpen) return undefined;
  const message = `Every tenant on the server can connect to database ${row.name}, because it was created ` +
    "again. The operator revokes that access, unless the resource is paused or ObserveOnly.";
  return { state: "Modifying", providerState: "OpenToAll", problem: { kind: "Exposed", message } };
}
