/**
 * `kubectl edb status` summarizes a resource. It reads no Secret, so the role `view` is enough.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../api/backups.ts";
import { KIND } from "../../api/constants.ts";
import { deletionEffect } from "../../api/deletion_effect.ts";
import { formatQuantity } from "../../api/quantity.ts";
import { type RestorePoint, restorePointsOf } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type AcceptedTransfer, type EndedTransfer, isOpen } from "../../api/transfer.ts";
import { alignColumns } from "../../util/columns.ts";
import { formatDuration } from "../../util/format_duration.ts";
import type { Invocation } from "../invocation.ts";
import type { ClusterAccess, CoreEvent } from "../cluster/kubectl.ts";
import { unreadiness, usersOf } from "../cluster/resource.ts";
import { nounOf } from "../cluster/transfer_status.ts";

const MAX_EVENTS = 10;

/** Prints the summary. An unhealthy database is not an error, as in `kubectl describe`. */
export async function status({ kubectl, name, clock, print }: Invocation): Promise<void> {
  const table = (rows: string[][]) => alignColumns(rows).forEach((line) => print(line.trimEnd()));
  const section = (header: string[], rows: string[][]) => {
    if (rows.length === 0) return;
    print("");
    table([header, ...rows]);
  };
  const database = await kubectl.find(name);
  if (database === undefined) throw new Error(await notFound(kubectl, name));
  const points = restorePointsOf(database, await kubectl.list());
  table([
    ...healthRows(database),
    ...transferRows(database, clock.now()),
    ...databaseRows(database),
    ["Deletion:", deletionEffect(database, points, clock.now())],
  ]);
  section(["USER", "ACCESS", "SECRET", "NEXT ROTATION"], userRows(database, clock.now()));
  const backupColumns = points.some(({ backup }) => backup) ? ["AGE", "SIZE", "VERIFIED"] : [];
  section(
    ["RESTORE POINT", "KIND", "DATA FROM", "EXPIRES", ...backupColumns],
    points.map((point) => [...pointCells(point), ...backupCells(point, clock.now())]),
  );
  if (points.some(({ kind, purgeAt }) => kind !== "Backup" && purgeAt) && unreadiness(database)) {
    print("No replaced or moved data expires while the database is not ready.");
  }
  for (const line of historyLines(database.status?.transferHistory ?? [])) print(line);
  section(
    ["LAST SEEN", "TYPE", "REASON", "MESSAGE"],
    eventRows(await kubectl.events(`uid=${database.metadata.uid}`), clock.now()),
  );
}

/** Only the operator knows the locked databases. A tenant can see the Event of a deletion, until that expires. */
async function notFound(kubectl: ClusterAccess, name: string): Promise<string> {
  const last = (await kubectl.events(`kind=${KIND}`, `name=${name}`)).toSorted((a, b) =>
    seenAt(a) - seenAt(b)
  )
    .findLast(({ reason = "" }) => ["Locked", "Retained", "Deleted"].includes(reason));
  const advice = last?.message ??
    "If it was deleted within its recovery window, apply its manifest again to undo the deletion and get the data back.";
  return `NotFound: there is no ${KIND} ${name} in this namespace. ${advice}`;
}

/** Describes the resource: its state, and what is wrong with it. */
function healthRows({ metadata, status = {} }: ExternalDatabase): string[][] {
  const { conditions = [], state = "Pending" } = status;
  const blocked = state !== "Available" && conditions.some((c) => c.type === "Stalled");
  const rows = [["Name:", `${metadata.namespace}/${metadata.name}`], [
    "State:",
    blocked ? `${state} (blocked)` : state,
  ]];
  for (const type of ["Ready", "Synced", "WithinQuota", "BackedUp"]) {
    const condition = conditions.find((c) => c.type === type);
    if (condition === undefined || (type === "WithinQuota" && condition.status === "True")) continue;
    const { status, reason, message } = condition;
    const isFine = status === "True";
    rows.push([`${type}:`, isFine ? status : `${status} (${reason})`]);
    // Ready and Synced often have the same cause.
    if (!isFine && !rows.some(([, text]) => text === message)) rows.push(["", message]);
  }
  if (status.observedGeneration !== metadata.generation) {
    rows.push(["", "The operator has not seen the current spec yet. If this lasts, ask an administrator."]);
  }
  return rows;
}

/** Describes the open transfer, whose progress is in `Synced`, or the refusal of the last request. */
function transferRows({ status }: ExternalDatabase, now: number): string[][] {
  const transfer = status?.transfer;
  if (transfer === undefined) return [];
  const age = ageOf(transfer.time, now);
  if (transfer.phase === "Refused") {
    return [["Request:", `The last ${nounOf(transfer.kind)} was refused ${age} ago. ${transfer.message}`]];
  }
  if (!isOpen(transfer)) return [];
  const { kind, phase, message, notices = [] } = transfer;
  const isEnding = phase === "Aborting" || phase === "CleaningUp";
  return [
    ["Transfer:", `${kind} ${otherEnd(transfer)}, ${phase} for ${age}`],
    ...(isEnding && message !== undefined ? [["", message]] : []),
    ...notices.map((notice) => ["", `Warning: ${notice}`]),
  ];
}

/** Returns a table of the ended transfers. Their long texts are on lines of their own. */
function historyLines(history: readonly EndedTransfer[]): string[] {
  if (history.length === 0) return [];
  const [header, ...rows] = alignColumns([
    ["TRANSFER", "RESULT", "ENDED AT", "SOURCE OR TARGET"],
    ...history.map((each) => [each.kind, each.phase, each.time, otherEnd(each)]),
  ]).map((line) => line.trimEnd());
  const entries = history.flatMap(({ phase, message, notices = [] }, index) => [
    rows[index]!,
    ...(message === undefined ? [] : [`  ${message}`]),
    // Any other transfer has lost nothing.
    ...(phase === "Complete" ? notices.map((notice) => `  Warning: ${notice}`) : []),
  ]);
  return ["", header!, ...entries];
}

function otherEnd({ kind, source, target }: AcceptedTransfer): string {
  if (kind === "Backup") return "to the bucket";
  if (source.backup !== undefined) return `from ${BACKUP_PREFIX}${source.backup}`;
  return kind === "Move" ? `to ${target}` : `from ${source.replaced ?? source.name}`;
}

/** Describes the database as it was observed, or as the spec requests it until then. */
function databaseRows({ spec, status = {} }: ExternalDatabase): string[][] {
  const { observed = {}, copiedFrom } = status;
  const size = `${observed.sizeGb ?? spec.sizeGb}Gi`;
  return [
    ...(copiedFrom?.time ? [["Copied at:", copiedFrom.time]] : []),
    ["Engine:", `${observed.engine ?? spec.engine} ${observed.version ?? spec.version}`],
    ["Class:", status.className ?? spec.className ?? "<default>"],
    ["Endpoint:", status.endpoint ?? "<none>"],
    observed.used === undefined ? ["Size:", size] : ["Usage:", `${observed.used} of ${size}`],
    ...connectionRows(status),
  ];
}

function connectionRows({ observed }: NonNullable<ExternalDatabase["status"]>): string[][] {
  if (observed?.connections === undefined) return [];
  const { main = "unlimited", users = {} } = observed.connections;
  const shares = Object.entries({ "<main>": main, ...users }).map(([user, share]) => `${user} ${share}`);
  return [["Limits:", `${shares.join(", ")} connections`]];
}

function userRows(database: ExternalDatabase, now: number): string[][] {
  const until = (time?: string) => time === undefined ? NaN : Date.parse(time) - now;
  return usersOf(database).flatMap(({ name, access, binding }) => {
    if (name === undefined && binding === undefined) return [];
    const [next, overlap] = [until(binding?.nextRotationTime), until(binding?.overlapEndTime)];
    const when = next > 0 ? `in ${formatDuration(next)}` : "due";
    const rotation = Number.isNaN(next) ? "<none>" : when;
    const note = overlap > 0 ? ` (the previous login works for ${formatDuration(overlap)})` : "";
    return [[name ?? "<main>", access, binding?.name ?? "<none>", rotation + note]];
  });
}

function pointCells(
  { name, kind, dataTime, purgeAt = "<kept>", unready, backup, isOfEarlierDatabase }: RestorePoint,
): string[] {
  const remarks = [unready, isOfEarlierDatabase && "earlier database", backup?.requested && "requested"];
  const note = remarks.filter(Boolean).join(", ");
  const times = [dataTime, purgeAt].map((time) => time.replace(/\.\d+Z$/, "Z"));
  return [name, note === "" ? kind : `${kind} (${note})`, ...times];
}

function backupCells({ backup }: RestorePoint, now: number): string[] {
  if (backup === undefined) return [];
  const { dataTime, bytes, empty, trial, verifiedAt, trialFailedAt } = backup;
  const cells = [ageOf(dataTime, now), formatQuantity(bytes)];
  if (empty) return [...cells, "<empty>"];
  if (trialFailedAt !== undefined) return [...cells, `failed ${ageOf(trialFailedAt, now)} ago`];
  if (verifiedAt === undefined) return [...cells, "<never>"];
  return [...cells, `${ageOf(verifiedAt, now)} ago (${trial === "Full" ? "with rows" : "schema only"})`];
}

function ageOf(time: string, now: number): string {
  return formatDuration(Math.max(0, now - Date.parse(time)));
}

function seenAt({ series, eventTime, metadata }: CoreEvent): number {
  return Date.parse(series?.lastObservedTime ?? eventTime ?? metadata.creationTimestamp);
}

function eventRows(events: readonly CoreEvent[], now: number): string[][] {
  return events.toSorted((a, b) => seenAt(a) - seenAt(b)).slice(-MAX_EVENTS).map((event) => {
    const { series, type = "", reason = "", message = "" } = event;
    const age = formatDuration(Math.max(0, now - seenAt(event)));
    return [series ? `${age} (x${series.count})` : age, type, reason, message];
  });
}
