/**
 * Tells when a load may compute other values than the source had, because it runs in another time zone.
 *
 * A row from 00:30 in Berlin is from the day before in UTC, so a generated date changes, or a check fails. Loading in
 * the source's zone would do the same to the rows from before that zone was set. Nothing records the zone in which a
 * row was written, so a load keeps the server's default.
 *
 * @module
 */
import type { Session } from "../session.ts";
import type { SourceSettings } from "./settings.ts";

const GUIDE = "docs/tasks/developer/copy-and-restore.md#values-that-depend-on-the-time-zone";

/** The names of UTC. A server's default is often `Etc/UTC` or `GMT`, while applications set `UTC`. */
const UTC = /^(etc\/)?(utc|uct|gmt|greenwich|universal|zulu)([+-]?0)?$/i;

/** Reads the zone that a load will use. It needs a visit to the empty target, because the operator's role can set its own. */
export async function readTimeZone(inner: Session): Promise<string> {
  const [row] = await inner.query<{ zone: string }>("SELECT current_setting('TimeZone') AS zone");
  return row!.zone;
}

/** Returns a notice if the source or its owner role sets another zone than `loadZone`. */
export function timeZoneNotice({ wanted }: SourceSettings, loadZone: string): string | undefined {
  const sourceZone = [wanted.owner.TimeZone, wanted.database.TimeZone].find((zone) =>
    zone !== undefined && canonical(zone) !== canonical(loadZone)
  );
  if (sourceZone === undefined) return undefined;

  // A POSIX zone can contain any text, with which a tenant could imitate the operator's advice.
  const shown = sourceZone.slice(0, 40).replace(/[^\w/<>:.,+-]/g, "?");
  return `The source sets the time zone ${shown}, but its rows are loaded in ${loadZone}. ` +
    `Computed values and constraints that depend on the zone can change or fail. See ${GUIDE}.`;
}

function canonical(zone: string): string {
  return UTC.test(zone) ? "utc" : zone.toLowerCase();
}
