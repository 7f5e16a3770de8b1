/** Resource counts by health. @module */
import type { JSX } from "preact";
import type { FleetCounts } from "../../model/responses.ts";
import { HEALTH, type Health } from "../../model/health.ts";
import { StackedBar } from "../stacked_bar.tsx";
import { setFilter } from "../live/browser.ts";
import { count } from "../text/format.ts";
import type { FleetFilter } from "../../model/query.ts";

/** The levels that have a tile even if no database is at that level. */
const ALWAYS_SHOWN: readonly Health[] = [
  HEALTH.down,
  HEALTH.blocked,
  HEALTH.warning,
  HEALTH.waiting,
  HEALTH.ready,
];

/** Shows a stacked bar of the levels of health, worst first, and a filter button for each. */
export function HealthTiles({ counts, filter }: {
  readonly counts: FleetCounts["health"];
  readonly filter: FleetFilter;
}): JSX.Element {
  const levels = Object.values(HEALTH)
    .filter((level) => ALWAYS_SHOWN.includes(level) || level.key in counts || level.key === filter.health);
  return (
    <div class="health">
      <StackedBar parts={levels.map(({ key, tone }) => [tone, counts[key] ?? 0])} />
      <ul class="tiles" aria-label="By health">
        {levels.map(({ key, label, tone }) => {
          const pressed = filter.health === key;
          const number = counts[key] ?? 0;
          return (
            <li key={key}>
              <button
                type="button"
                class={`tile ${number === 0 ? "none" : tone}`}
                aria-pressed={pressed}
                onClick={() => setFilter({ ...filter, health: pressed ? undefined : key })}
              >
                <span class="name">
                  <i class="dot" aria-hidden="true" />
                  {label}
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
