/**
 * Decisions for a recorded database that does not carry the resource's UID. Only an authorized adoption changes it.
 *
 * @module
 */
import { type BackoffPolicy, exponentialMs } from "../util/backoff.ts";
import type { Decision } from "./decision.ts";
import { quote } from "./model/drift.ts";
import { ownership, presentDatabase } from "./facts.ts";
import type { ExternalState, Knowledge } from "./knowledge.ts";
import { no } from "./conditions.ts";
import type { View } from "./view.ts";
import { asksToAdopt, mayReclaim } from "./model/ownership.ts";

/** First and longest wait between reads of a database that holds a deletion up. */
const REREAD: BackoffPolicy = { baseMs: 30_000, capMs: 300_000 };

/** The recorded database, where it was last seen without this CR's UID. */
export function strayOf(k: Knowledge, view: View): ExternalState | undefined {
  const database = presentDatabase(k);
  if (database === undefined || database.id !== k.object.status?.providerId) return undefined;
  return ownership(k, database, view) === "foreign" ? database : undefined;
}

/** Wait after a read until the next, in milliseconds: it may be gone or have its tags back, and no list may say so. */
export function strayRereadMs(k: Knowledge): number {
  return exponentialMs(REREAD, Math.max(0, (k.strayReads ?? 1) - 1));
}

/** Reports the conflict, or adopts the database if the spec asks for that. */
export function decideStray({ object }: Knowledge, stray: ExternalState): Decision {
  const reclaimable = mayReclaim(object, stray);
  const verdict = no(
    "Conflict",
    `Database ${quote(stray.id)} does not carry this resource's UID, so the operator does not manage it.` +
      (reclaimable ? ` To adopt it, set spec.providerId to ${quote(stray.id)}.` : ""),
  );
  const step = reclaimable && asksToAdopt(object, stray.id) ? "adopt" : "idle";
  return { state: "Drifted", step, target: stray.id, ready: verdict, synced: verdict };
}
