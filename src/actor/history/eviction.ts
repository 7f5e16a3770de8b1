/**
 * Chooses the step that a full history gives up, so that frequent steps never push out rare ones.
 *
 * Otherwise, scheduled backups would evict the step that created or restored the database.
 *
 * @module
 */
import { TRANSFER_WORDS } from "../../resource/conditions/transfer.ts";
import { originOf, topOf } from "../../statechart/path.ts";
import type { HistoryEntry } from "./types.ts";

interface Candidate extends Pick<HistoryEntry, "cause" | "results"> {
  readonly route: Pick<HistoryEntry, "event" | "from" | "via" | "to" | "drift">;
  readonly isRoutine: boolean;
}

/** The lowest rank goes first. */
const RANK = { routine: 0, detail: 1, news: 2, landmark: 3, arrival: 4 } as const;

/** The reasons of the Events that say where the data came from, and where it went. */
const LANDMARKS: ReadonlySet<string> = new Set([
  ...["Created", "Recorded", "Adopted", "Undeleted", "RecordRebuilt", "ExternalMissing"],
  ...["Deleted", "Locked", "Retained", "Abandoned", "Released"],
  ...[TRANSFER_WORDS.Copy, TRANSFER_WORDS.Restore, TRANSFER_WORDS.Move, TRANSFER_WORDS.Recovery]
    .flatMap(({ action, done }) => [`${action}Started`, `${action}Failed`, `${action}Canceled`, done]),
]);

/** Returns the index of the oldest step of the lowest rank. The last step stays, because it may get more results. */
export function indexToEvict(steps: readonly Candidate[]): number {
  // Without the step that led to the present top-level state, an earlier step would seem to have led there.
  const arrival = steps.findLast(({ route }) => originOf(route) !== undefined);
  const ranks = steps.slice(0, -1).map((step) => step === arrival ? RANK.arrival : rankOf(step));
  if (ranks.includes(RANK.routine)) return ranks.indexOf(RANK.routine);
  // The newest quarter stays too, or a history that is full of landmarks could not explain the present.
  const older = ranks.slice(0, Math.ceil(ranks.length * 3 / 4));
  return Math.max(0, older.indexOf(Math.min(...older)));
}

function rankOf(step: Candidate): number {
  if (isLandmark(step)) return RANK.landmark;
  const { route: { from, to }, cause, results, isRoutine } = step;
  // Scheduled work that fails can do so again at every interval.
  if (cause !== "" || results.some(({ events }) => events)) return isRoutine ? RANK.detail : RANK.news;
  const isPoll = from === to && results.every(({ outcome }) => outcome === "ok");
  return isRoutine || isPoll ? RANK.routine : RANK.detail;
}

function isLandmark({ route: { event, from, to, drift }, results }: Candidate): boolean {
  if (event.startsWith("actor.") || drift !== undefined) return true;
  if (topOf(to) === "Deleting" && topOf(from) !== "Deleting") return true;
  return results.some(({ events }) => events?.some(({ reason }) => LANDMARKS.has(reason)));
}
