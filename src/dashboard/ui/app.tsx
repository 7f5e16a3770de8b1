/** The dashboard's layout: navigation, connection status and the current view. @module */
import { useEffect } from "preact/hooks";
import type { JSX } from "preact";
import { ChartView } from "./chart/view.tsx";
import { ClassesView } from "./classes/view.tsx";
import { DatabaseView } from "./database/view.tsx";
import { FleetView } from "./fleet/view.tsx";
import { Icon } from "./icons.tsx";
import { Link } from "./link.tsx";
import { announcement, connection, database, finalHistory, outage, route, summary } from "./live/model.ts";
import { ReasonsView } from "./reasons/view.tsx";
import type { Route } from "./route.ts";
import { roundedDuration } from "./text/format.ts";
import { displayText } from "./text/safe.ts";
import { nextTheme, theme } from "./theme.ts";

/** The root component. */
export function App(): JSX.Element {
  const current = route.value;
  const title = titleOf(current);
  useEffect(() => {
    document.title = title;
  }, [title]);
  return (
    <>
      <a class="skip" href="#view">Skip to content</a>
      <header class="bar">
        <Link href="/" class="brand" label="External databases home">
          <Icon name="logo" />
          <span>External databases</span>
        </Link>
        <nav aria-label="Views">
          <Link href="/" current={current.view === "fleet"}>Databases</Link>
          <Link href="/classes" current={current.view === "classes"}>Classes</Link>
          <Link href="/chart" current={current.view === "chart"}>Chart</Link>
          <Link href="/reasons" current={current.view === "reasons"}>Reasons</Link>
        </nav>
        <ConnectionStatus />
        <button
          type="button"
          class="quiet"
          onClick={nextTheme}
          aria-label={`Change theme (current: ${theme.value})`}
          title={`Theme: ${theme.value}`}
        >
          <Icon name="theme" />
        </button>
      </header>
      <main id="view" tabIndex={-1} class={`view ${current.view}`}>
        <OutageWarning />
        <View current={current} />
      </main>
      <p class="sr-only" role="status" aria-live="polite">{announcement.value}</p>
    </>
  );
}

/** Why a replica's list of databases is empty or incomplete. */
const WITHOUT_DATA = {
  standby: "This replica is on standby",
  starting: "This replica has not listed the databases yet",
  stopping: "This replica is stopping",
} as const;

function View({ current }: { readonly current: Route }): JSX.Element {
  const phase = summary.value?.phase ?? "leading";
  // A loaded history stays readable after its operator has ended.
  const isKept = phase === "stopping" && Boolean(database.value ?? finalHistory.value);
  if (phase !== "leading" && !isKept && current.view !== "reasons" && current.view !== "notFound") {
    return (
      <section class="empty">
        <h1 tabIndex={-1}>{WITHOUT_DATA[phase]}</h1>
        <p>
          Only a running leader knows the state of the databases. <a href="/readyz">This replica's status</a>
          {" "}
          names the leader or the problem.
        </p>
      </section>
    );
  }
  switch (current.view) {
    case "fleet":
      return <FleetView />;
    case "classes":
      return <ClassesView />;
    case "chart":
      return <ChartView />;
    case "reasons":
      return <ReasonsView reason={current.reason} />;
    case "database":
      return <DatabaseView key={`${current.namespace}/${current.name}`} {...current} />;
    case "notFound":
      return (
        <section class="empty">
          <h1 tabIndex={-1}>Page not found</h1>
          <p>
            <Link href="/">View all databases</Link>
          </p>
        </section>
      );
  }
}

/** Says "Live" only while a leader answers and can see the cluster. */
function ConnectionStatus(): JSX.Element {
  const phase = summary.value?.phase ?? "leading";
  const state = phase === "leading" ? connection.value.state : phase;
  return (
    <p class={`connection ${outage.value ? "lost" : state}`} role="status">
      <i class="indicator" aria-hidden="true" />
      <span>{outage.value ? "Disconnected" : state.replace(/^./, (first) => first.toUpperCase())}</span>
      {outage.value && <span class="wide">{` for ${roundedDuration(outage.value.ageMs)}`}</span>}
    </p>
  );
}

function OutageWarning(): JSX.Element | null {
  if (outage.value === undefined) return null;
  const { cause, ageMs } = outage.value;
  return (
    <p class="panel outage tone-danger">
      <b>This page shows data from {roundedDuration(ageMs)} ago.</b> {displayText(cause)}
    </p>
  );
}

function titleOf(current: Route): string {
  const { view } = current;
  if (view === "fleet") return "External databases";
  if (view === "database") return `${current.namespace}/${current.name} · External databases`;
  const names = { classes: "Classes", chart: "Statechart", reasons: "Reasons", notFound: "Not found" };
  return `${(view === "reasons" ? current.reason : undefined) ?? names[view]} · External databases`;
}
