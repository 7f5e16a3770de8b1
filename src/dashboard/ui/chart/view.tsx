/** The statechart with counts for all resources. @module */
import type { JSX } from "preact";
import { LEGEND, NOTATION } from "../../chart/labels.ts";
import { Link } from "../link.tsx";
import { summary } from "../live/model.ts";
import { stateColorClass } from "../state_color.ts";
import { count } from "../text/format.ts";
import { listPath, Statechart } from "./statechart.tsx";

/** The view at `/chart`. */
export function ChartView(): JSX.Element {
  const occupied = Object.entries(summary.value?.configurations ?? {}).filter(([, total]) => total > 0)
    .sort();
  return (
    <>
      <div class="view-header">
        <h1 tabIndex={-1}>Statechart</h1>
        <p class="muted">
          Boxes count databases, and arrows count transitions in the last minute. Select a state to open it.
        </p>
      </div>
      <div class="chart-columns">
        <div class="panel">
          <Statechart summary={summary.value} />
        </div>
        <div class="panel chart-notes">
          <h2>Databases by state</h2>
          <ul>
            {occupied.map(([path, total]) => (
              <li key={path} class={stateColorClass(path)}>
                <Link href={listPath(path)}>{path}</Link>
                <b>{count(total)}</b>
              </li>
            ))}
          </ul>
          <h2>How to read the chart</h2>
          {[...LEGEND, NOTATION].map((rule) => <p key={rule} class="muted">{rule}</p>)}
        </div>
      </div>
    </>
  );
}
