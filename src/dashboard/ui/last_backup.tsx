/** The age of a database's last backup. @module */
import type { JSX } from "preact";
import type { FleetRow } from "../model/fleet.ts";
import { displayText } from "./text/safe.ts";
import { RelativeTime } from "./timestamps.tsx";

/** Shows the age, and below it the reason of `BackedUp` unless that is True. */
export function LastBackup({ row }: { readonly row: FleetRow }): JSX.Element {
  const { lastBackupAt, notBackedUp, providerId } = row;
  const { reason = "", message } = notBackedUp ?? {};
  // Without `BackedUp`, the operator takes no backups. It cannot see those of a cloud or a server's administrator.
  const isLeftToOthers = notBackedUp === undefined;
  // A resource without a database can be waiting for the recovery of one that has backups.
  const isUnknown = isLeftToOthers || providerId === undefined || reason === "BucketUnavailable";
  const none = isUnknown ? <span class="muted">Unknown</span> : <b class="warning">No backup</b>;
  return (
    <span class="last-backup">
      {lastBackupAt === undefined ? none : <RelativeTime at={displayText(lastBackupAt)} />}
      {notBackedUp && <small class="muted" title={displayText(message)}>{displayText(reason)}</small>}
    </span>
  );
}
