/** An actor's statechart beside its history. Selecting a step shows it in the chart. @module */
import { useEffect, useState } from "preact/hooks";
import type { ComponentChildren, JSX } from "preact";
import type { HistoryAnswer } from "../../../actor/history/types.ts";
import { Statechart } from "../chart/statechart.tsx";
import { announcement } from "../live/model.ts";
import { displayText } from "../text/safe.ts";
import { History } from "./history.tsx";
import { HistoryControls } from "./history_controls.tsx";
import { type Frame, indexAt, moveSelection, stepFrame } from "./steps.ts";

/** Renders both panels. While no step is selected, the chart shows `present`, and screen readers hear `health`. */
export function Story({ history, present, health, headline, children }: {
  readonly history: HistoryAnswer;
  readonly present: Frame;
  readonly health: string;
  readonly headline?: string | undefined;
  /** Shown below the chart. */
  readonly children?: ComponentChildren;
}): JSX.Element {
  const { entries } = history;
  const [at, setAt] = useState<number | undefined>(undefined);
  const entry = at === undefined || entries.length === 0 ? undefined : entries[indexAt(entries, at)];
  const frame = entry ? stepFrame(entry) : present;
  const move = (by: number) => setAt((old) => moveSelection(entries, old, by));
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      if (event.defaultPrevented || event.altKey || event.ctrlKey || event.metaKey) return;
      if (event.target instanceof HTMLElement && usesArrowKeys(event.target)) return;
      if (event.key === "ArrowLeft") move(-1);
      else if (event.key === "ArrowRight") move(1);
      else if (event.key === "Escape") setAt(undefined);
      else return;
      event.preventDefault();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  });
  // Announce the selected step, or the current state, to screen readers.
  const description = entry
    ? `Step ${entry.n}: ${entry.event}, ${entry.from} to ${entry.to}`
    : `${history.namespace}/${history.name}: ${health}`;
  useEffect(() => {
    announcement.value = description;
  }, [description]);
  return (
    <>
      <section class="panel chart-panel" aria-labelledby="chart-heading">
        <h2 id="chart-heading" class={frame.crashed ? "danger" : undefined}>
          {entry ? `Step ${entry.n}` : "Now"}: {frame.crashed && "crashed in "}
          {displayText(frame.active)}
        </h2>
        <Statechart frame={frame} />
        {children}
        <HistoryControls entries={entries} at={entry?.n} onMove={move} onSelect={setAt} />
      </section>
      <History history={history} headline={headline} at={entry?.n} onSelect={setAt} />
    </>
  );
}

/** Whether the focused element needs the arrow keys, as form controls and scrollable areas do. */
function usesArrowKeys(focused: HTMLElement): boolean {
  const frame = focused.closest(".frame, .scroll");
  return focused.closest("input, select, textarea") !== null ||
    frame !== null && frame.scrollWidth > frame.clientWidth;
}
