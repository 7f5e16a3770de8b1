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
    if (standing === "nameTaken" && !row.locked) return { state: "Failed", providerState: "CreateRefused" };
    return unfinishedCreate(row, record);
  }
  if (record.copy?.stage === "discarding") return COPYING;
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
  const isOpen = row.pristine || (row.public && isRecreated(row, record));
  if (!isCreatedByOperator(row.key) || !isOpen) return undefined;
  const message = `Every tenant on the server can connect to database ${row.name}, because it was created ` +
    "again. The operator revokes that access, unless the resource is paused or ObserveOnly.";
  return { state: "Modifying", providerState: "OpenToAll", problem: { kind: "Exposed", message } };
}
