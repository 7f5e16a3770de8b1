/**
 * The usual way through each inner diagram. The machine cannot tell, because it orders transitions by priority.
 *
 * @module
 */
import type { Branch } from "./chart.ts";

/** One transition of a normal path. `to` is the target's key. `guard` is set only if several lead there. */
interface Hop {
  readonly to: string;
  readonly event?: string;
  readonly guard?: string;
}

/** The transitions that a resource usually takes, in order, by the path of the diagram. */
export const NORMAL_PATHS: Readonly<Record<string, readonly Hop[]>> = {
  "Pending": [{ to: "addingFinalizer", event: "resource.needsFinalizer" }, {
    to: "Creating",
    event: "database.unrecorded",
    guard: "mayCreate",
  }],
  "Pending.discovering": [{ to: "identifyingTenant" }, { to: "unlocking" }],
  "Creating": [
    { to: "requesting", event: "database.unrecorded" },
    { to: "recordingId", event: "database.unrecorded" },
    { to: "provisioning", event: "database.provisioning" },
    { to: "Available", event: "database.inSync" },
  ],
  "Creating.failed": [{ to: "recordingIntent" }, { to: "deleting" }, { to: "awaitingDeletion" }, {
    to: "confirmingAbsence",
  }, { to: "clearingId" }],
  "Available": [{ to: "inSync", event: "database.inSync" }],
  "Drifted": [{ to: "spec", event: "database.drifted" }, {
    to: "awaitingUpdate",
    event: "database.modifying",
  }, { to: "Available", event: "database.inSync" }],
  "Drifted.spec": [{ to: "updating" }, { to: "awaitingUpdate", event: "database.modifying" }],
  "Drifted.missing": [{ to: "confirming" }, { to: "clearingId" }],
  "Drifted.notOwned": [{ to: "reported" }],
  "Drifted.renamed": [{ to: "searching" }, { to: "recordingId" }],
  "Deleting": [{ to: "present", event: "database.*" }, { to: "Finalized", event: "resource.removed" }],
  "Deleting.present": [{ to: "locking" }, { to: "removingFinalizer" }],
  "Deleting.absent": [{ to: "confirmingAbsence" }, { to: "removingFinalizer" }],
  "Deleting.renamed": [{ to: "searching" }, { to: "recordingId" }],
  "transfer": [
    { to: "accepting", event: "request.new" },
    { to: "preparing", event: "transfer.due" },
    { to: "starting", event: "job.created" },
    { to: "filling", event: "job.reading" },
    { to: "committing", event: "target.filled" },
    { to: "finishing", event: "transfer.committed" },
    { to: "cleaningUp", event: "transfer.settled" },
    { to: "done", event: "transfer.none" },
  ],
  "connectionSecret": [
    { to: "writing" },
    { to: "settingPassword", event: "done" },
    { to: "publishing", event: "done" },
    { to: "startingClock", event: "done" },
    { to: "done", event: "done" },
  ],
};

/** Returns the caption that names a diagram's normal path. */
export function normalPathLabel(diagram: string): string {
  return `Normal path: ${NORMAL_PATHS[diagram]?.map(({ to }) => to).join(" → ")}.`;
}

/** Whether a transition is on a diagram's normal path. Pass `from` for the result of an operation. */
export function isNormal(diagram: string, event: string, { target, guard }: Branch, from?: string): boolean {
  const hops = NORMAL_PATHS[diagram] ?? [];
  return hops.some((hop, index) =>
    hop.to === target?.split(".").at(-1) && (hop.event ?? "") === event &&
    (hop.guard === undefined || hop.guard === guard) && (from === undefined || from === hops[index - 1]?.to)
  );
}
