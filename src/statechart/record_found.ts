/**
 * Decides whether to record a database that was found by its tags.
 *
 * @module
 */
import type { Decision } from "./decision.ts";
import type { StatusReport } from "./decide_removal.ts";
import type { ExternalState, Knowledge } from "./knowledge.ts";
import { UNRECORDED_MS, type View } from "./view.ts";
import type { TopState } from "./vocabulary.ts";

/**
 * Records the database, or repeats a stale lookup because another resource may have adopted the database
 * since.
 */
export function recordFound(
  { lookup }: Knowledge,
  view: View,
  database: ExternalState,
  report: StatusReport,
  recording: TopState = "Creating",
): Decision {
  const old = lookup !== undefined && view.now - lookup.sentAt > UNRECORDED_MS;
  return old ? { ...report, step: "lookup" } : { ...report, state: recording, step: "record", database };
}
