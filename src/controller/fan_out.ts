/**
 * Distributes a complete list of an account's databases to the actors.
 *
 * @module
 */
import { type CircuitBreaker, isExpected } from "../account/circuit_breaker.ts";
import type { ActorRunner } from "../actor/runner.ts";
import { type ListResult, parseErrorFor } from "../account/poller.ts";
import { copiesOf, isSuccessor } from "../statechart/model/ownership.ts";

/** Number of actors to notify before yielding to the event loop. */
const BATCH_SIZE = 500;

/** Sends each actor the list's result for its database. `pause` yields to the event loop. */
export async function fanOut(
  list: ListResult,
  runners: readonly ActorRunner[],
  breaker: CircuitBreaker,
  pause: () => Promise<void>,
): Promise<void> {
  // Update the circuit breaker before yielding. Otherwise an actor could recreate its database before the
  // breaker opens.
  count(list, runners, breaker);
  const missing: ActorRunner[] = [];
  let n = 0;
  for (const runner of runners) {
    if (++n % BATCH_SIZE === 0) await pause();
    const { uid } = runner.object.metadata;
    const id = runner.object.status?.providerId;
    if (runner.finished) continue;
    if (id === undefined) {
      // Report only matches. A create must be based on a lookup by UID, because this list is filtered by
      // other tags.
      const found = (list.byUid.get(uid) ?? []).map((l) => l.database);
      if (found.length > 0) runner.send({ type: "external.found", found, sentAt: list.sentAt });
      continue;
    }
    const listed = list.byId.get(id);
    if (listed === undefined) {
      const message = parseErrorFor(list, id);
      if (message === undefined) missing.push(runner);
      else runner.send({ type: "external.unreadable", errorClass: "retryable", message });
      continue;
    }
    const tagged = (list.byUid.get(uid) ?? []).map((l) => l.database);
    runner.listed({ type: "external.listed", ...listed, copies: copiesOf(id, tagged) });
    if (tagged.some((d) => isSuccessor(runner.object, d))) {
      runner.send({ type: "external.found", found: tagged, sentAt: list.sentAt });
    }
  }
  for (const runner of missing) runner.send({ type: "external.unlisted", sentAt: list.sentAt });
}

/** Reports present and missing databases to the circuit breaker. */
function count(list: ListResult, runners: readonly ActorRunner[], breaker: CircuitBreaker): void {
  const absent: string[] = [];
  for (const { object, finished } of runners) {
    const id = object.status?.providerId;
    if (id === undefined || finished) continue;
    if (list.byId.has(id)) breaker.recordPresent(object.metadata.uid);
    else if (parseErrorFor(list, id) !== undefined) continue; // unreadable does not mean missing
    else if (isExpected(object)) absent.push(object.metadata.uid);
  }
  breaker.recordUnlisted(absent);
}
