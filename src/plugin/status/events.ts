/**
 * The parts of `kubectl edb status` that come from Kubernetes Events.
 *
 * @module
 */
import { KIND } from "../../api/constants.ts";
import { formatDuration } from "../../util/format_duration.ts";
import type { ClusterAccess, CoreEvent } from "../cluster/kubectl.ts";
import { table } from "./format.ts";

/** Returns a header and one line for each Event, oldest first. */
export function eventTable(events: readonly CoreEvent[], now: number): string[] {
  return table(["LAST SEEN", "TYPE", "REASON", "MESSAGE"], eventRows(events, now));
}

/**
 * Returns the error message for a resource that does not exist. A tenant cannot list locked databases, so the
 * advice comes from the Event of the deletion, if that Event has not expired.
 */
export async function notFound(kubectl: ClusterAccess, name: string): Promise<string> {
  const events = await kubectl.events(`kind=${KIND}`, `name=${name}`);
  const last = oldestFirst(events)
    .findLast(({ reason = "" }) => ["Locked", "Retained", "Deleted"].includes(reason));
  const advice = last?.message ??
    "If it was deleted within its recovery window, apply its manifest again to undo the deletion and get the data back.";
  return `NotFound: there is no ${KIND} ${name} in this namespace. ${advice}`;
}

function oldestFirst(events: readonly CoreEvent[]): CoreEvent[] {
  return events.toSorted((a, b) => seenAt(a) - seenAt(b));
}

function seenAt({ series, eventTime, metadata }: CoreEvent): number {
  return Date.parse(series?.lastObservedTime ?? eventTime ?? metadata.creationTimestamp);
}

function eventRows(events: readonly CoreEvent[], now: number): string[][] {
  return oldestFirst(events).map((event) => {
    const { series, type = "", reason = "", message = "" } = event;
    const age = formatDuration(Math.max(0, now - seenAt(event)));
    return [series ? `${age} (x${series.count})` : age, type, reason, message];
  });
}
