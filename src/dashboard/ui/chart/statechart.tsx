/** Adds links, counts and highlights to the generated diagrams. @module */
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { isIn, stepOf, topOf, TRANSFER } from "../../../statechart/path.ts";
import { type Arrow, type Box, type Diagram, WIDTH } from "../../chart/diagram.ts";
import { Shapes } from "../../chart/shapes.tsx";
import type { FleetSummary } from "../../model/responses.ts";
import type { Frame } from "../database/steps.ts";
import { formatFilter } from "../../model/query.ts";
import { Link } from "../link.tsx";
import { chart, filter } from "../live/model.ts";
import { count, plural } from "../text/format.ts";
import { displayText } from "../text/safe.ts";

/** The data drawn over a diagram: resource counts per state, or the active state of one resource. */
interface Live {
  readonly summary?: FleetSummary | undefined;
  readonly frame?: Frame | undefined;
}

/** The page and diagram that were opened last. It outlives the component, which a live update can replace. */
let opened = "";

/** Shows the diagram that the URL's `state` parameter selects, with links to the others. */
export function Statechart({ summary, frame }: Live): JSX.Element {
  const diagrams = chart.value;
  const selected = filter.value.state;
  const nav = useRef<HTMLElement>(null);
  const scroller = useRef<HTMLDivElement>(null);
  // Opening a state removes the link that had the keyboard focus. Move the focus to the new diagram's tab, and
  // then scroll to the active substate.
  useEffect(() => {
    const previous = opened;
    if (diagrams !== undefined) opened = location.pathname + location.search;
    if (opened === previous || !selected) return;
    nav.current?.querySelector<HTMLElement>("[aria-current]")?.focus();
    scroller.current?.querySelector(".active")?.scrollIntoView({ block: "nearest" });
  }, [diagrams, selected]);
  // On a narrow screen, the diagram scrolls sideways. Keep the active state in view.
  useEffect(() => {
    const active = scroller.current?.querySelector(".active")?.getBoundingClientRect();
    if (active) scroller.current!.scrollLeft += active.left - scroller.current!.getBoundingClientRect().left;
  }, [diagrams, selected, frame?.active]);
  if (diagrams === undefined) return <p class="muted">Loading chart…</p>;
  const diagram = diagrams.find(({ path }) => path === selected) ?? diagrams[0]!;
  const tabs = diagrams.filter(({ path }) => !path.includes(".") || topOf(path) === topOf(diagram.path));
  const caption = (
    <p class="muted">
      <b>{frame ? arrivalText(diagram, frame) : diagram.normalPath}</b> {diagram.description}
    </p>
  );
  return (
    <div class="statechart">
      <nav ref={nav} class="diagram-tabs" aria-label="Diagrams">
        {tabs.map(({ path }) => (
          <Link key={path} href={`?state=${path}`} current={path === diagram.path}>
            {path.includes(".") ? `› ${stepOf(path)}` : path || "Overview"}
          </Link>
        ))}
      </nav>
      {diagram.path !== "" && caption}
      <label class="checkbox zoom">
        <input type="checkbox" defaultChecked={frame !== undefined} />Enlarge the diagram
      </label>
      <div ref={scroller} class="frame" tabIndex={0} role="group" aria-label="Diagram">
        <LiveDiagram key={diagram.path} diagram={diagram} summary={summary} frame={frame} />
      </div>
      {diagram.path === "" && caption}
    </div>
  );
}

/** Returns the URL of the list of databases in a state. */
export function listPath(path: string): string {
  if (topOf(path) === TRANSFER) return `/${formatFilter({ detail: path })}`;
  return `/${formatFilter({ state: topOf(path), detail: path.includes(".") ? path : undefined })}`;
}

/** Returns whether an arrow of the overview led to the active state. */
function isTaken({ from, to }: Arrow, { origin, active }: Frame): boolean {
  return to === topOf(active) && (origin === "" ? from.length === 0 : from.some((each) => each === origin));
}

/** Names the marked arrow, which a narrow screen can cut off and a screen reader cannot see. */
function arrivalText({ path, arrows }: Diagram, frame: Frame): string | undefined {
  const label = path === "" ? arrows.find((arrow) => isTaken(arrow, frame))?.label : undefined;
  return label && `Came from ${frame.origin}: ${label.lines.join(" ")}.`;
}

function LiveDiagram({ diagram, summary, frame }: Live & { readonly diagram: Diagram }): JSX.Element {
  const overview = diagram.path === "";
  const activeClass = frame?.down || frame?.crashed ? "active down" : "active";
  // Beside one actor, the normal path would look like the path that the actor took.
  const arrows = diagram.arrows.map((arrow) =>
    frame ? { ...arrow, bold: overview && isTaken(arrow, frame) } : arrow
  );

  function totalIn(paths: readonly string[]): number {
    return summary ? paths.reduce((sum, path) => sum + countIn(summary, path), 0) : 0;
  }

  function wrapBox(shape: JSX.Element, { kind, path, opens, covers = [], width, height }: Box): JSX.Element {
    if (kind === "group" || kind === "reference") return shape;
    const paths = kind === "exit" ? [] : [path, ...covers];
    const active = frame !== undefined && paths.some((each) => isIn(frame.active, each));
    const highlight = active ? activeClass : "";
    const total = totalIn(paths);
    const down = overview ? summary?.down[path] : undefined;
    return (
      <g data-state={path} class={down ? "down" : highlight}>
        {opens ? <Link href={`?state=${opens}`}>{shape}</Link> : shape}
        {active && overview && (
          <text class="child solid" x={width - 12} y={height - 12}>{displayText(stepOf(frame.active))}</text>
        )}
        {down && <text class="child solid" x={width - 12} y={20}>{count(down)} down</text>}
        {summary && (overview || total > 0) && (
          <Link
            href={covers.length > 0 ? `?state=${opens}` : listPath(path)}
            label={`${plural(total, "database")} in ${path}`}
          >
            {overview
              ? <text class="total solid" x={width - 12} y={height - 10}>{count(total)}</text>
              : <Counter x={width / 2 + 8} y={10} value={total} />}
          </Link>
        )}
      </g>
    );
  }

  function wrapArrow(shape: JSX.Element, { from, to, points, bold }: Arrow): JSX.Element {
    if (!overview) return shape;
    const recent = summary?.flow.filter((flow) => from.includes(flow.from) && flow.to === to)
      .reduce((sum, flow) => sum + flow.lastMinute, 0) ?? 0;
    const [x, y] = points[0]!;
    return (
      <g class={recent > 0 || (frame && bold) ? "taken" : ""}>
        {shape}
        {recent > 0 && <Counter x={x} y={y} value={recent} />}
      </g>
    );
  }

  return (
    <svg
      class={frame ? "diagram one" : "diagram all"}
      viewBox={`0 0 ${WIDTH} ${diagram.height}`}
      role="group"
      aria-label={frame ? `Statechart: ${displayText(frame.active)} is active` : "Statechart"}
    >
      <Shapes diagram={{ ...diagram, arrows }} wrapBox={wrapBox} wrapArrow={wrapArrow} />
    </svg>
  );
}

function Counter(
  { x, y, value }: { readonly x: number; readonly y: number; readonly value: number },
): JSX.Element {
  const width = count(value).length * 6 + 12;
  return (
    <g class="counter">
      <rect class="solid" x={x - width / 2} y={y - 8} width={width} height={16} rx={8} />
      <text x={x} y={y + 4}>{count(value)}</text>
    </g>
  );
}

function countIn({ states, configurations }: FleetSummary, path: string): number {
  const inside = Object.entries(configurations).filter(([state]) => isIn(state, path));
  return states[path] ?? inside.reduce((sum, [, total]) => sum + total, 0);
}
