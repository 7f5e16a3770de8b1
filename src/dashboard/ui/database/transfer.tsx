/** The panel that shows a transfer's ends, its progress and its place in the transfer machine. @module */
import type { JSX } from "preact";
import type { TransferKind } from "../../../api/transfer.ts";
import { TRANSFER } from "../../../statechart/path.ts";
import type { POINT_OF_NO_RETURN } from "../../../statechart/transfer/machine.ts";
import type { TransferEnd, TransferView } from "../../model/responses.ts";
import { Link } from "../link.tsx";
import { plural } from "../text/format.ts";
import { displayText } from "../text/safe.ts";
import { Age, RelativeTime } from "../timestamps.tsx";

const TITLES: Record<TransferKind, string> = {
  Copy: "Copy",
  Restore: "Restore",
  Undo: "Restore of replaced data",
  Move: "Move",
  Recovery: "Recovery",
  Backup: "Backup",
  ScheduledBackup: "Scheduled backup",
  Trial: "Trial restore",
};

/** Importing the value would put the whole machine in the page's script. */
const COMMITTING: typeof POINT_OF_NO_RETURN = "committing";

/** The states whose own names would mean little outside the statechart. */
const STEPS = new Map([["stoppingWriters", "stopping writes"], ["filling", "loading"], [
  "cleaningUp",
  "cleaning up",
]]);

/** Renders one transfer. */
export function Transfer({ transfer }: { readonly transfer: TransferView }): JSX.Element {
  const { kind, source, target, state, states, since, result, failures, progress, message } = transfer;
  if (result !== undefined) return <EndedTransfer {...transfer} />;
  const isAborting = !states.includes(COMMITTING);
  return (
    <section class={`panel transfer ${isAborting ? "warning" : "running"}`} aria-label={TITLES[kind]}>
      <div class="heading">
        <h2>{TITLES[kind]}</h2>
        <span class="badge big">{isAborting ? "Aborting" : "In progress"}</span>
        <span class="muted">
          {stepName(kind, state)} for <Age at={since} />
          {failures > 0 && ` · ${plural(failures, "failed attempt")}`}
        </span>
        <Link href={`?state=${TRANSFER}`}>Show in the statechart</Link>
      </div>
      <div class="usage">
        <progress key={progress === undefined} aria-label="Data in the target" value={progress} />
        <p>{displayText(message)}</p>
      </div>
      <End label="From" {...source} />
      <End label="To" {...target} />
      <Track {...transfer} />
    </section>
  );
}

function EndedTransfer({ kind, source, target, result, since, message }: TransferView): JSX.Element {
  const otherEnd = kind === "Move" ? `to ${target.place}` : `from ${source.name}`;
  return (
    <p class={`panel transfer ended ${result === "Failed" ? "tone-warning" : ""}`}>
      <b>{TITLES[kind]}</b> {displayText(kind === "Backup" ? target.name : otherEnd)} · {displayText(result)}
      {" "}
      <RelativeTime at={since} />
      {result === "Failed" && <span class="muted">{displayText(`. ${message ?? ""}`)}</span>}
    </p>
  );
}

function stepName(kind: TransferKind, state: string): string {
  if (state === "filling" && (kind === "Backup" || kind === "ScheduledBackup")) return "backing up";
  return displayText(STEPS.get(state) ?? state);
}

function End({ label, name, place }: TransferEnd & { readonly label: string }): JSX.Element {
  return (
    <p class="end">
      <small class="muted">{label}</small>
      <b>{displayText(name)}</b>
      <span class="muted">{displayText(place)}</span>
    </p>
  );
}

function Track({ kind, states, state }: TransferView): JSX.Element {
  const changesData = !["Backup", "ScheduledBackup", "Trial"].includes(kind);
  return (
    <ol class="track" aria-label="States of the transfer">
      {states.map((each, index) => (
        <li
          key={each}
          class={index < states.indexOf(state) ? "passed" : undefined}
          aria-current={each === state ? "step" : undefined}
        >
          <span>{stepName(kind, each)}</span>
          {each === COMMITTING && changesData && <small class="no-return">Point of no return</small>}
        </li>
      ))}
    </ol>
  );
}
