/** The panel that shows a resource's timeline, and the events, transitions and API calls behind it. @module */
import { useEffect, useRef } from "preact/hooks";
import type { JSX } from "preact";
import type {
  CallRecord,
  HistoryAnswer,
  HistoryEntry,
  OperationRecord,
} from "../../../actor/history/types.ts";
import { stepOf, topOf } from "../../../statechart/path.ts";
import { TOP_STATES } from "../../../resource/vocabulary.ts";
import { displayText } from "../text/safe.ts";
import { count, duration, timeOfDay } from "../text/format.ts";
import { RelativeTime, TimeOfDay } from "../timestamps.tsx";
import { CopyButton } from "../copy.tsx";
import { historyText, inPlaceText, triggerText } from "./steps.ts";
import { timelineOf } from "./timeline.ts";

/** Props of {@linkcode History}. */
export interface HistoryProps {
  readonly history: HistoryAnswer;
  /** The message at the top of the page, which is not repeated. */
  readonly headline: string | undefined;
  readonly at: number | undefined;
  readonly onSelect: (at: number | undefined) => void;
}

/** Lists the milestones, newest first. Each unfolds to its steps. */
export function History({ history, headline, at, onSelect }: HistoryProps): JSX.Element {
  const { entries } = history;
  const crash = entries.findLast(({ event }) => event === "actor.crashed");
  // The history shortens long messages.
  const isNew = (note: string) => !headline?.startsWith(note.replace(/…$/, ""));
  const list = useRef<HTMLElement>(null);
  useEffect(() => {
    const step = at === undefined
      ? undefined
      : list.current?.querySelector<HTMLElement>(`[data-step="${at}"]`);
    const frame = step?.closest<HTMLElement>(".timeline");
    if (!step || !frame) return;
    // Bring the selected history entry into view by scrolling only the list. scrollIntoView would also scroll
    // the page, and move the chart off the screen.
    const top = step.offsetTop - frame.offsetTop;
    const bottom = top + step.offsetHeight;
    if (top < frame.scrollTop) frame.scrollTop = top - 40;
    else if (bottom > frame.scrollTop + frame.clientHeight) frame.scrollTop = bottom - frame.clientHeight + 8;
  }, [at]);
  return (
    <section class="panel history" aria-labelledby="history-heading" ref={list}>
      <div class="heading">
        <h2 id="history-heading">History</h2>
        <CopyButton text={() => historyText(history)} label="Copy history" />
      </div>
      {crash && (
        <button type="button" class="last-crash warning" onClick={() => onSelect(crash.n)}>
          <span>
            Last crash: <RelativeTime at={crash.lastAt ?? crash.at} />
          </span>
          <b>Show</b>
        </button>
      )}
      {entries.length === 0 && <p class="muted">No activity since the operator started.</p>}
      <div class="timeline" tabIndex={0} role="region" aria-label="Timeline, newest first">
        {timelineOf(entries).map(({ title, notes, warning, times, entries }) => (
          <details
            key={entries[0]!.n}
            open={entries.some(({ n }) => n === at)}
          >
            <summary>
              <b class={warning ? "warning" : undefined}>{displayText(title)}</b>
              {times > 1 && <span class="muted">{` ×${count(times)}`}</span>}
              <RelativeTime at={entries.at(-1)!.lastAt ?? entries.at(-1)!.at} />
              {notes.filter(isNew).map((note) => <small key={note}>{displayText(note)}</small>)}
            </summary>
            <ol reversed>
              {entries.toReversed().map((entry) => (
                <Step key={entry.n} entry={entry} selected={entry.n === at} onSelect={onSelect} />
              ))}
            </ol>
          </details>
        ))}
      </div>
    </section>
  );
}

function Step({ entry, selected, onSelect }: {
  readonly entry: HistoryEntry;
  readonly selected: boolean;
  readonly onSelect: (at: number | undefined) => void;
}): JSX.Element {
  const { n, at, from, to, durationMs, results, repeated = 0, lastAt } = entry;
  return (
    <li data-step={n} class={selected ? "step selected" : "step"}>
      <button
        type="button"
        class="step-button"
        aria-pressed={selected}
        onClick={() => onSelect(selected ? undefined : n)}
      >
        <span class="sr-only">Show step {n} in the chart:</span>
        <TimeOfDay at={at} />
        <code>{triggerText(entry)}</code>
        {repeated > 0 && (
          <span class="flag">×{count(repeated + 1)}{lastAt && `, last ${timeOfDay(lastAt)}`}</span>
        )}
      </button>
      <p class="state-path">
        {from === to && <span class="muted">{inPlaceText(entry)}</span>}
        <StateName path={from} />
        {from !== to && (
          <>
            <span class="muted" aria-label="to">→</span>
            <StateName path={to} short={topOf(from) === topOf(to)} />
            <span class="muted">after {duration(durationMs)}</span>
          </>
        )}
      </p>
      {results.map((result, index) => <Result key={index} {...result} />)}
    </li>
  );
}

function Result({ operation, outcome, detail, calls }: OperationRecord): JSX.Element {
  return (
    <ul class="calls" aria-label="Result and calls">
      <li class={toneOf(outcome)}>
        <b>{displayText(operation)}: {displayText(outcome)}</b>
        {detail && <span class="detail">{displayText(detail)}</span>}
      </li>
      {calls.map((call, index) => <Call key={index} call={call} />)}
    </ul>
  );
}

function StateName(
  { path, short = false }: { readonly path: string; readonly short?: boolean },
): JSX.Element {
  if (path === "") return <span class="state-name">start</span>;
  const step = displayText(stepOf(path));
  const color = `f${TOP_STATES.findIndex((name) => name === topOf(path))}`;
  return (
    <span class={`state-name ${color}`}>
      {short && step !== "" ? step : (
        <>
          <b>{displayText(topOf(path))}</b>
          {step !== "" && `.${step}`}
        </>
      )}
    </span>
  );
}

function Call({ call }: { readonly call: CallRecord }): JSX.Element {
  const { to, verb, outcome, detail, durationMs } = call;
  return (
    <li class={toneOf(outcome)}>
      <span class="to">{displayText(to)}</span>
      <code>{displayText(verb)}</code>
      <b>{displayText(outcome)}</b>
      <span class="muted">{duration(durationMs)}</span>
      {detail && <span class="detail">{displayText(detail)}</span>}
    </li>
  );
}

/** "Not found" is an answer, not a failure. If it is unexpected, the operation fails or the resource warns. */
function toneOf(outcome: string): string {
  if (outcome === "ok") return "success";
  return ["notFound", "absent", "canceled"].includes(outcome) ? "" : "danger";
}
