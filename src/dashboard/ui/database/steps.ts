/**
 * Functions for navigating an actor's history and formatting it as text.
 *
 * @module
 */
import type { CallRecord, HistoryAnswer, HistoryEntry } from "../../../actor/history/types.ts";
import { originOf, topOf } from "../../../statechart/path.ts";
import type { DatabaseDetail } from "../../model/responses.ts";
import { duration, plural, roundedDuration } from "../text/format.ts";
import { displayText } from "../text/safe.ts";

/** The state and the arrow to highlight in the chart. */
export interface Frame {
  /** The active state as a dotted path. */
  readonly active: string;
  /** The top-level state from which the marked arrow leads to the active state, or `""` for the initial arrow. */
  readonly origin: string | undefined;
  /** Whether the database is down, which overrides the color of the active state. So does a crashed actor. */
  readonly down?: boolean;
  readonly crashed?: boolean;
}

/** Returns the chart highlight for the current state, with the arrow that led to it, if the history has that step. */
export function presentFrame(active: string, entries: readonly HistoryEntry[]): Frame {
  const isElsewhere = ({ to, event }: HistoryEntry) =>
    topOf(to) !== topOf(active) || event === "actor.restarted";
  const stay = entries.slice(entries.findLastIndex(isElsewhere) + 1);
  return { active, origin: stay.map(originOf).findLast((origin) => origin !== undefined) };
}

/** Returns the chart highlight for a history entry. */
export function stepFrame(entry: HistoryEntry): Frame {
  return { active: entry.to, origin: originOf(entry), crashed: entry.event === "actor.crashed" };
}

/**
 * Moves the history selection `by` entries from entry number `at`, and returns the new entry number. For both
 * `at` and the result, undefined means the live state, which comes after the newest entry.
 */
export function moveSelection(
  entries: readonly HistoryEntry[],
  at: number | undefined,
  by: number,
): number | undefined {
  const current = at === undefined ? entries.length : indexAt(entries, at);
  const target = Math.max(0, current + by);
  return target >= entries.length ? undefined : entries[target]?.n;
}

/** Returns the index of entry number `at`, or of the oldest entry if that one was discarded. */
export function indexAt(entries: readonly HistoryEntry[], at: number): number {
  const index = entries.findIndex((entry) => entry.n >= at);
  return index < 0 ? entries.length - 1 : index;
}

/** Formats an event and the guards that passed, as in the chart: `database.unrecorded [mayCreate]`. */
export function triggerText({ event, guards }: HistoryEntry): string {
  return displayText(guards.length === 0 ? event : `${event} [${guards.join(", ")}]`);
}

/** Says what happened in the state of an entry that has no transition. */
export function inPlaceText({ event }: HistoryEntry): string {
  if (event === "actor.crashed") return "crashed in";
  return event === "actor.restarted" ? "restarted after" : "stayed in";
}

/** Formats an entry's transition, or the state in which it happened. */
export function transitionText(entry: HistoryEntry): string {
  const { from, to, durationMs } = entry;
  if (from === to) return `${inPlaceText(entry)} ${to}`;
  return `${from || "start"} → ${to} after ${duration(durationMs)}`;
}

/** Formats a call, for example `cloud modify: ok after 200 ms – sizeGb 20`. */
function callText(call: CallRecord): string {
  const detail = call.detail ? ` – ${displayText(call.detail)}` : "";
  return `${call.to} ${call.verb}: ${displayText(call.outcome)} after ${duration(call.durationMs)}${detail}`;
}

/** Formats an entry as lines of text: event and guards, transition, results. */
function entryLines(entry: HistoryEntry): string[] {
  const { at, n, cause, ready, synced, repeated, results } = entry;
  const repeats = repeated ? ` (×${repeated + 1})` : "";
  return [
    `${at}  #${n}  ${triggerText(entry)}${repeats}${cause && `: ${displayText(cause)}`}`,
    `    ${transitionText(entry)}; Ready ${ready}, Synced ${synced}`,
    ...results.flatMap(({ operation, outcome, detail, calls }) => [
      `    ${operation}: ${outcome}${detail ? ` – ${displayText(detail)}` : ""}`,
      ...calls.map((call) => `      ${callText(call)}`),
    ]),
  ];
}

/** Formats the history as plain text, oldest first. */
export function historyText(history: HistoryAnswer): string {
  const { namespace, name, uid, dropped, entries } = history;
  const lines = [`History of ${namespace}/${name} (uid ${uid}), oldest first`];
  if (dropped > 0) lines.push(`(${dropped} less important steps are not kept)`);
  let generation: number | undefined;
  for (const entry of entries) {
    if (entry.generation !== generation) lines.push("", `generation ${entry.generation}`);
    generation = entry.generation;
    lines.push(...entryLines(entry));
  }
  return `${lines.join("\n")}\n`;
}

/** Formats a resource's detail as plain text, for pasting into a ticket. */
export function detailText(detail: DatabaseDetail, now: number): string {
  const { row, fields, conditions, cache, policies } = detail;
  const next = row.nextTryAt === undefined
    ? "none scheduled"
    : `${row.nextTryAt} (in ${roundedDuration(Date.parse(row.nextTryAt) - now)})`;
  return [
    `${row.namespace}/${row.name} (uid ${row.uid})`,
    `State        ${detail.activeState}`,
    `Actor        ${detail.actor}, ${plural(detail.history.restarts ?? 0, "restart")}`,
    `Endpoint     ${displayText(row.endpoint) || "none"}`,
    `Provider ID  ${displayText(row.providerId) || "none"}`,
    `Generation   ${detail.generation}, observed ${detail.observedGeneration ?? "none"}`,
    `Next action  ${next}`,
    `Last read    ${cache.readAt ?? "none"} (${cache.kind})`,
    ...Object.entries(policies).map(([name, value]) => `${name.padEnd(12)} ${displayText(value)}`),
    "",
    ...conditions.map((each) =>
      `${each.type}=${each.status} ${each.reason}: ${displayText(each.message)}` +
      (each.since ? ` (since ${each.since})` : "")
    ),
    "",
    ...fields.map((each) =>
      `${each.field}: desired ${displayText(each.desired) || "–"}, ` +
      `observed ${displayText(each.observed) || "–"} (${each.result})`
    ),
    "",
    historyText(detail.history),
  ].join("\n");
}
