/**
 * Finds a database's siblings: extra databases that have the same owner role. A restore of `orders` fills a
 * `db_staging__…`, and keeps the former data as `db_replaced__…`. What a move has left behind becomes `db_moved__…`, if
 * it is an import or its name is needed again.
 *
 * A sibling's name says whose it is and when it was made, so a lost or outdated record hides none. Tenants can neither
 * create nor rename databases. Only the record says whether replaced data may be dropped.
 *
 * @module
 */
import { pointName } from "../../../api/point_names.ts";
import type { TransferRecord } from "../../provider.ts";
import { databaseName } from "../../sql/names.ts";
import type { DatabaseRecord } from "../record.ts";
import { HALF_DROPPED } from "../statements.ts";
import { type CatalogRow, isCreatedByOperator, isRecreated, type SiblingRow } from "./rows.ts";

type Kind = "staging" | "replaced" | "moved";
type Family = { readonly row: CatalogRow; readonly record: DatabaseRecord | undefined };

/** A replaced database that exists. */
export interface Replaced extends SiblingRow {
  /** Its name as a restore point. */
  readonly point: string;
  readonly ageSeconds: number;
  /** Whether the record proves that the operator created this very database. */
  readonly created: boolean;
  readonly windowSeconds: number | undefined;
  /** How long it has been in service in total. Unset unless it is known to have come from a restore. */
  readonly servedMs: number | undefined;
}

/** Starts the names of the siblings of the database whose record has this key. */
export function siblingPrefix(key: string, kind: Kind): string {
  return `${databaseName({ namespace: undefined, name: "", clientToken: key }, `db_${kind}_`)}_`;
}

/** Returns the siblings of one kind, oldest first. */
export function siblingsOf({ key, siblings }: CatalogRow, kind: Kind): SiblingRow[] {
  return siblings?.filter(({ name }) => name.startsWith(siblingPrefix(key, kind))) ?? [];
}

/** Returns when a sibling got its name, in milliseconds since the epoch. */
export function timeOf(name: string): number {
  return Number(name.split("_").at(-1));
}

/** Returns a name that sorts after the existing ones, even if the server's clock was set back. */
export function newSiblingName(row: CatalogRow, kind: Kind): string {
  const later = siblingsOf(row, kind).map(({ name }) => timeOf(name) + 1);
  return siblingPrefix(row.key, kind) + Math.max(row.now.getTime(), ...later);
}

/** Returns the replaced databases, oldest first. */
export function replacedOf({ row, record }: Family): Replaced[] {
  return siblingsOf(row, "replaced").map((sibling) => {
    const noted = record?.transfers?.replaced?.find(({ name }) => name === sibling.name);
    // The name alone is no proof: the data may be an import's original, or an administrator may have created another
    // database under this name. Such data gets no window, so it never expires.
    const created = noted !== undefined && !isRecreated(sibling, noted);
    const ageSeconds = Math.max(0, Math.floor((row.now.getTime() - timeOf(sibling.name)) / 1_000));
    const { windowSeconds, servedMs } = created ? noted : {};
    const point = pointName("Replaced", timeOf(sibling.name));
    return { ...sibling, point, ageSeconds, created, windowSeconds, servedMs };
  });
}

/** The data that a complete move has left behind. */
export interface LeftBehindData extends Pick<SiblingRow, "name" | "limit"> {
  /** The name that it gets as a sibling. */
  readonly siblingName: string;
  /** Its name as a restore point. */
  readonly point: string;
  readonly time: string;
}

/** Returns the data that a complete move has left behind, if that very database still exists. */
export function leftBehindDataOf({ row, record }: Family): LeftBehindData | undefined {
  const { stage, switchedAt: time, hasReturned } = record?.transfers?.move ?? {};
  if (stage !== "retired" || time === undefined) return undefined;
  const siblingName = siblingPrefix(row.key, "moved") + Date.parse(time);
  // Until it is renamed, the data is still under the database's own name.
  const { name, instance, limit } = siblingsOf(row, "moved").find((each) => each.name === siblingName) ?? row;
  // Someone has dropped the database (it then has no `limit`), has begun to drop it, or has created it again.
  if (limit === null || limit === HALF_DROPPED || isRecreated({ instance }, record)) return undefined;
  return { name, limit, siblingName, point: pointName(hasReturned ? "Returned" : "Moved", time), time };
}

/**
 * Returns the transfer state, with `recreatedAt` if someone has dropped the database and created it again. The new
 * database may be empty, so the earlier restore points may be the last copies of the data, and must not expire.
 */
export function withRecreation({ row, record }: Family): DatabaseRecord["transfers"] {
  if (!isRecreated(row, record)) return record?.transfers;
  // A database without any request can still have backups to protect.
  const last = { request: "", outcome: "aborted", attempt: 0 } as const;
  return { generation: 0, last, ...record?.transfers, recreatedAt: row.now.toISOString() };
}

/** Describes a database's transfers. */
export function transferRecordOf(family: Family): TransferRecord {
  const { generation = 0, earlierCommit, last, staging, move, completedMoves, recreatedAt } =
    withRecreation(family) ?? {};
  const leftBehind = leftBehindDataOf(family);
  const { key, name, owner_can_log_in } = family.row;
  // The owner of an import may keep its login. A move closes that database by renaming it. An import whose lost server
  // has come back (`hasReturned`) is closed without a rename, so its name is no sign that it is open.
  const isOpen = isCreatedByOperator(key)
    ? owner_can_log_in === true
    : leftBehind?.name === name && !move?.hasReturned;
  const hasStaging = staging !== undefined || siblingsOf(family.row, "staging").length > 0;
  return {
    generation,
    ...(earlierCommit !== undefined && { earlierCommit }),
    ...(last && { last }),
    ...(hasStaging && { hasStaging: true }),
    ...(move && { move: { to: move.to, stage: move.stage, ...(move.address && { address: move.address }) } }),
    ...(leftBehind &&
      {
        left: {
          name: leftBehind.point,
          time: leftBehind.time,
          isOpen,
          ...(move?.hasReturned && { hasReturned: true }),
        },
      }),
    ...(completedMoves && { completedMoves }),
    ...(recreatedAt && { recreatedAt }),
    replaced: replacedOf(family).map(({ name, point, ageSeconds, windowSeconds }) => ({
      name,
      point,
      replacedAt: new Date(timeOf(name)).toISOString(),
      ageSeconds,
      ...(windowSeconds !== undefined && { windowSeconds }),
    })),
  };
}

/** Returns the siblings of every kind. */
export function allSiblings({ row }: Family): SiblingRow[] {
  return [...siblingsOf(row, "staging"), ...siblingsOf(row, "replaced"), ...siblingsOf(row, "moved")];
}
