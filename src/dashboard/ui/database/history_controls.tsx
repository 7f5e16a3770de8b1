/** Controls for stepping through an actor's history. @module */
import type { JSX } from "preact";
import type { HistoryEntry } from "../../../actor/history/types.ts";
import { Icon } from "../icons.tsx";
import { displayText } from "../text/safe.ts";
import { timeOfDay } from "../text/format.ts";
import { indexAt, transitionText, triggerText } from "./steps.ts";

/** Props of {@linkcode HistoryControls}. */
export interface HistoryControlsProps {
  readonly entries: readonly HistoryEntry[];
  /** The number of the selected history entry, or undefined if the live state is shown. */
  readonly at: number | undefined;
  readonly onMove: (by: number) => void;
  readonly onSelect: (at: number | undefined) => void;
}

/** Renders the buttons, the slider and a summary of the selected step. */
export function HistoryControls({ entries, at, onMove, onSelect }: HistoryControlsProps): JSX.Element {
  const index = at === undefined ? entries.length : indexAt(entries, at);
  const entry = entries[index];
  const label = entry ? `Step ${entry.n}, ${timeOfDay(entry.at)}, ${entry.event}` : "Now";
  return (
    <div class="history-controls">
      <div class="controls" role="group" aria-label="History navigation">
        <button type="button" onClick={() => onMove(-1)} disabled={entries.length === 0 || index === 0}>
          <Icon name="back" />
          <span class="sr-only">Previous step</span>
        </button>
        <input
          type="range"
          min="0"
          max={entries.length}
          value={index}
          disabled={entries.length === 0}
          aria-label="History step"
          aria-valuetext={label}
          onInput={(event) => onSelect(entries[event.currentTarget.valueAsNumber]?.n)}
        />
        <button type="button" onClick={() => onMove(1)} disabled={entry === undefined}>
          <Icon name="forward" />
          <span class="sr-only">Next step</span>
        </button>
        <button
          type="button"
          class="now"
          onClick={() => onSelect(undefined)}
          aria-pressed={entry === undefined}
        >
          Now
        </button>
      </div>
      {entry
        ? (
          <p class="step-summary">
            <b>{timeOfDay(entry.at)}</b> <code>{triggerText(entry)}</code> {displayText(entry.cause)}
            <span class="muted">{` · ${transitionText(entry)}`}</span>
          </p>
        )
        : (
          <p class="step-summary muted">
            Use the buttons, slider or arrow keys to view earlier steps.
          </p>
        )}
    </div>
  );
}
