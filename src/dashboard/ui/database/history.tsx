/** The panel that lists an actor's events, transitions and API calls. @module */
import { useEffect, useRef, useState } from "preact/hooks";
import type { JSX } from "preact";
import type { CallRecord, HistoryAnswer, HistoryEntry } from "../../server/api/types.ts";
import { stepOf, topOf } from "../../../statechart/path.ts";
import { stateColorClass } from "../state_color.ts";
import { displayText } from "../text/safe.ts";
import { count, duration, plural, timeOfDay } from "../text/format.ts";
import { TimeOfDay } from "../timestamps.tsx";
import { CopyButton } from "../copy.tsx";
import { groupByGeneration, hasEffect, historyText, visitedStates } from "./steps.ts";

/** Props of {@linkcode History}. */
export interface HistoryProps {
  readonly history: HistoryAnswer;
  readonly at: number | undefined;
  readonly onSelect: (at: number | undefined) => void;
}

/** Lists history entries grouped by resource generation, newest first. */
export function History({ history, at, onSelect }: HistoryProps): JSX.Element {
  const { entries, dropped } = history;
  const [showAll, setShowAll] = useState(false);
  const list = useRef<HTMLElement>(null);
  useEffect(() => {
    const step = at === undefined
      ? undefined
      : list.current?.querySelector<HTMLElement>(`[data-step="${at}"]`);
    const frame = step?.closest<HTMLElement>(".generations");
    if (!step || !frame) return;
    // scrollIntoView would also scroll the window and move the chart out of view.
    const top = step.offsetTop - frame.offsetTop;
    const bottom = top + step.offsetHeight;
    if (top < frame.scrollTop) frame.scrollTop = top - 40;
    else if (bottom > frame.scrollTop + frame.clientHeight) frame.scrollTop = bottom - frame.clientHeight + 8;
  }, [at]);
  const moves = entries.filter(hasEffect);
  const hidden = entries.length - moves.length;
  return (
    <section class="panel history" aria-labelledby="history-heading" ref={list}>
      <div class="heading">
        <h2 id="history-heading">History</h2>
        <span class="muted">
          {plural(entries.length, "step")}
          {dropped > 0 && ` (${count(dropped)} older steps discarded)`}
        </span>
        {hidden > 0 && (
          <label class="checkbox">
            <input
              type="checkbox"
              checked={showAll}
              onChange={(event) => setShowAll(event.currentTarget.checked)}
            />
            {`Show ${plural(hidden, "step")} without changes`}
          </label>
        )}
        <CopyButton text={() => historyText(history)} label="Copy history" />
      </div>
      {entries.length === 0 && <p class="muted">No activity since the operator started.</p>}
      <div class="generations" tabIndex={0} role="region" aria-label="Steps, newest first">
        {groupByGeneration(showAll ? entries : moves).map((group) => (
          <section
            key={group.generation}
            id={`generation-${group.generation}`}
          >
            <h3>
              Generation {group.generation}
              <span class="muted">{plural(group.entries.length, "step")}</span>
            </h3>
            <ol reversed>
              {group.entries.map((entry) => (
                <Step key={entry.n} entry={entry} selected={entry.n === at} onSelect={onSelect} />
              ))}
            </ol>
          </section>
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
  const { n, at, event, cause, to, durationMs, calls, repeated = 0, lastAt } = entry;
  const states = visitedStates(entry);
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
        <code>{displayText(event)}</code>
        {repeated > 0 && (
          <span class="flag">×{count(repeated + 1)}{lastAt && `, last ${timeOfDay(lastAt)}`}</span>
        )}
      </button>
      <p class="cause">{displayText(cause)}</p>
      <p class="state-path">
        {states.length === 1 ? <StateName path={to} /> : states.map((path, index) => (
          <span key={index}>
            {index > 0 && <span class="muted" aria-label="to">→</span>}
            <StateName path={path} short={index > 0 && topOf(states[index - 1] ?? "") === topOf(path)} />
          </span>
        ))}
        <span class="muted">after {duration(durationMs)}</span>
      </p>
      {calls.length > 0 && (
        <ul class="calls" aria-label="Calls">
          {calls.map((call, index) => <Call key={index} call={call} />)}
        </ul>
      )}
    </li>
  );
}

function StateName(
  { path, short = false }: { readonly path: string; readonly short?: boolean },
): JSX.Element {
  if (path === "") return <span class="state-name f5">start</span>;
  const step = displayText(stepOf(path));
  return (
    <span class={`state-name ${stateColorClass(path)}`}>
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
  const good = outcome === "ok";
  return (
    <li class={good ? "success" : "danger"}>
      <span class="to">{displayText(to)}</span>
      <code>{displayText(verb)}</code>
      <b>{displayText(outcome)}</b>
      <span class="muted">{duration(durationMs)}</span>
      {detail && <span class="detail">{displayText(detail)}</span>}
    </li>
  );
}
