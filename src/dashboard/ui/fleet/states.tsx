/** Resource counts by state. @module */
import type { JSX } from "preact";
import type { FleetRow } from "../../server/api/types.ts";
import { TOP_STATES } from "../../../statechart/vocabulary.ts";
import { stateColorClass } from "../state_color.ts";
import { setFilter } from "../live/browser.ts";
import { displayText } from "../text/safe.ts";
import { count } from "../text/format.ts";
import { countBy, type FleetFilter } from "./query.ts";

/** Width of the stacked bar, in SVG units. */
const BAR_WIDTH = 1_000;
const MIN_SEGMENT_WIDTH = 6;

/** Props of {@linkcode States}. */
export interface StatesProps {
  readonly rows: readonly FleetRow[];
  readonly filter: FleetFilter;
}

/** Shows a stacked bar of the states and a filter button for each. */
export function States({ rows, filter }: StatesProps): JSX.Element {
  const counts = new Map(countBy(rows, (row) => row.state));
  const names = [
    ...TOP_STATES,
    ...[...counts.keys()].filter((name) => !TOP_STATES.some((each) => each === name)),
  ];
  return (
    <div class="states">
      <StateBar names={names} counts={counts} total={rows.length} />
      <ul class="tiles" aria-label="By state">
        {names.map((name) => {
          const pressed = filter.state === name;
          const number = counts.get(name) ?? 0;
          return (
            <li key={name}>
              <button
                type="button"
                class={`tile ${stateColorClass(name)} ${number === 0 ? "none" : ""}`}
                aria-pressed={pressed}
                onClick={() => setFilter({ ...filter, detail: undefined, state: pressed ? undefined : name })}
              >
                <span class="name">
                  <i class="dot" aria-hidden="true" />
                  {displayText(name)}
                </span>
                <b>{count(number)}</b>
              </button>
            </li>
          );
        })}
      </ul>
    </div>
  );
}

function StateBar({ names, counts, total }: {
  readonly names: readonly string[];
  readonly counts: ReadonlyMap<string, number>;
  readonly total: number;
}): JSX.Element {
  const present = names.filter((name) => (counts.get(name) ?? 0) > 0);
  const sized = present.map((name) =>
    Math.max(MIN_SEGMENT_WIDTH, (counts.get(name) ?? 0) / Math.max(1, total) * BAR_WIDTH)
  );
  const sum = sized.reduce((a, b) => a + b, 0);
  const gap = 3;
  let x = 0;
  return (
    <svg class="state-bar" viewBox={`0 0 ${BAR_WIDTH} 10`} preserveAspectRatio="none" aria-hidden="true">
      {present.map((name, index) => {
        const width = (sized[index] ?? 0) / sum * (BAR_WIDTH + gap);
        const rect = (
          <rect
            key={name}
            class={stateColorClass(name)}
            x={x}
            y="0"
            width={Math.max(1, width - gap)}
            height="10"
          />
        );
        x += width;
        return rect;
      })}
    </svg>
  );
}
