/**
 * Tells an actor's history as a timeline. The milestones are changes, Kubernetes Events, drift, crashes and restarts.
 *
 * @module
 */
import type { HistoryEntry, OperationRecord } from "../../../actor/history/types.ts";
import { equal } from "../../../util/equal.ts";

/** Something that happened to a resource. */
export interface Milestone {
  readonly title: string;
  /** What changed at its last step, and the texts of that step's Events. */
  readonly notes: readonly string[];
  readonly warning: boolean;
  /** How often it happened in a row. */
  readonly times: number;
  /** The steps since the previous milestone, oldest first. Never empty. */
  readonly entries: readonly HistoryEntry[];
}

/** The titles of the Events whose reason does not read well as words. */
const TITLES: ReadonlyMap<string, string> = new Map(Object.entries({
  Recorded: "Found again by its tags",
  Updating: "Update requested",
  Deleting: "Deletion started",
  Locked: "Deleted, and kept until its purge",
}));

/** Returns the milestones, newest first. The steps since the last milestone form one more. */
export function timelineOf(entries: readonly HistoryEntry[]): Milestone[] {
  const milestones: Milestone[] = [];
  let steps: HistoryEntry[] = [];
  for (const entry of entries) {
    steps.push(entry);
    // A change is a milestone even without an Event. Otherwise, Monday's edit would seem to cause Friday's crash.
    if (eventsOf(entry).length === 0 && entry.cause === "" && entry !== entries.at(-1)) continue;
    const [last] = milestones;
    const milestone = milestoneOf(steps, entry, last);
    // A backup that fails every hour would otherwise bury everything else.
    if (last?.title === milestone.title && equal(last.notes, milestone.notes)) {
      milestones[0] = { ...last, times: last.times + milestone.times, entries: [...last.entries, ...steps] };
    } else milestones.unshift(milestone);
    steps = [];
  }
  return milestones;
}

function milestoneOf(entries: readonly HistoryEntry[], last: HistoryEntry, previous?: Milestone): Milestone {
  const events = eventsOf(last);
  const titles = events.map(({ reason }) => TITLES.get(reason) ?? inWords(reason));
  const texts = events.map(({ warning, note }) => warning ?? note ?? "");
  return {
    title: [...new Set(titles)].join(" · ") || titleWithoutEvent(last, previous),
    notes: [...new Set([last.cause, ...texts])].filter(Boolean),
    warning: events.some(({ warning }) => warning !== undefined),
    times: events.length > 0 ? 1 + (last.repeated ?? 0) : 1,
    entries,
  };
}

function titleWithoutEvent({ to, synced, cause }: HistoryEntry, previous?: Milestone): string {
  if (to === "Finalized") return "Finalized";
  if (cause !== "") return "Change noticed";
  if (synced === "Available") return "Matches the spec";
  return previous?.title === inWords(synced) ? "Still waiting" : inWords(synced);
}

/** Returns a step's Kubernetes Events, and in the same form what only the history records. */
function eventsOf({ event, drift, results }: HistoryEntry): NonNullable<OperationRecord["events"]> {
  if (event === "actor.crashed") return [{ reason: "ActorCrashed", warning: "" }];
  if (event === "actor.restarted") return [{ reason: "ActorRestarted", warning: "" }];
  const emitted = results.flatMap(({ events = [] }) => events);
  const except = (implied: string) => emitted.filter(({ reason }) => reason !== implied);
  if (drift === "found") return [{ reason: "DriftFound", warning: "" }, ...except("Updating")];
  if (drift === "repaired") return [{ reason: "DriftRepaired" }, ...except("Available")];
  return emitted;
}

/** Turns `PasswordRotated` into `Password rotated`. */
function inWords(reason: string): string {
  return reason.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}
