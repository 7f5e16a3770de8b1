/** The statechart with counts for all resources. @module */
import type { JSX } from "preact";
import { LEGEND, NOTATION } from "../../chart/labels.ts";
import type { FleetSummary } from "../../model/responses.ts";
import { Link } from "../link.tsx";
import { summary } from "../live/model.ts";
import { Stat } from "../stat.tsx";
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
        {summary.value && <Totals {...summary.value} />}
      </div>
      <div class="chart-columns">
        <div class="panel">
          <Statechart summary={summary.value} />
        </div>
        <div class="panel chart-notes">
          <h2>Databases by state</h2>
          <ul>
            {occupied.map(([path, total]) => (
              <li key={path}>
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

function Totals({ actors, totals }: FleetSummary): JSX.Element {
  return (
    <section class="panel">
      <h2>Actors</h2>
      <dl class="stats">
        <Stat name="Running">{count(actors.running)}</Stat>
        <Stat name="Hibernating">{count(actors.hibernating)}</Stat>
        {actors.queued > 0 && <Stat name="Queued">{count(actors.queued)}</Stat>}
        <Stat name="Crashed">{count(actors.crashed)}</Stat>
        <Stat name="Restarts so far">{count(totals.restarts)}</Stat>
      </dl>
      <p class="muted">An idle actor hibernates until something changes.</p>
    </section>
  );
}
