/** Renders a diagram as SVG elements. The dashboard adds its live data through the callbacks. @module */
import type { JSX } from "preact";
import { topOf } from "../../statechart/path.ts";
import { type Arrow, type Boundary, type Box, type Diagram, LINE } from "./diagram.ts";

/** Renders the boxes and arrows. */
export function Shapes({ diagram, wrapBox = (shape) => shape, wrapArrow = (shape) => shape }: {
  readonly diagram: Diagram;
  readonly wrapBox?: (shape: JSX.Element, box: Box) => JSX.Element;
  readonly wrapArrow?: (shape: JSX.Element, arrow: Arrow) => JSX.Element;
}): JSX.Element {
  const overview = diagram.path === "";
  // Arrows share segments, where the bold ones must be on top. Only they have a color.
  const boldLast = diagram.arrows.toSorted((a, b) => Number(a.bold ?? false) - Number(b.bold ?? false));
  return (
    <g class={overview ? "overview" : "opened"}>
      {diagram.boxes.map((box, index) => (
        <g key={index} class={`${box.kind} ${topOf(box.path)}`} transform={`translate(${box.x} ${box.y})`}>
          {wrapBox(<BoxShape box={box} titleY={titleBaseline(box, overview)} />, box)}
        </g>
      ))}
      {diagram.boundary && <BoundaryShape {...diagram.boundary} />}
      {boldLast.map((arrow, index) => (
        <g key={index} class={arrow.bold ? topOf(diagram.path || arrow.to!) : undefined}>
          {wrapArrow(<ArrowShape {...arrow} overview={overview} />, arrow)}
        </g>
      ))}
    </g>
  );
}

/** Renders lines of text. `y` is the first baseline. */
export function Lines({ x, y, lines, class: className }: {
  readonly x: number;
  readonly y: number;
  readonly lines: readonly string[];
  readonly class?: string;
}): JSX.Element {
  return (
    <>
      {lines.map((line, i) => line && <text key={i} class={className} x={x} y={y + i * LINE}>{line}</text>)}
    </>
  );
}

function BoxShape({ box, titleY }: { readonly box: Box; readonly titleY: number }): JSX.Element {
  const { kind, width, height, title, note, lines, details = [] } = box;
  const textY = titleY + (titleY > 20 ? 19 : LINE);
  return (
    <>
      <rect class="shape" width={width} height={height} rx={8} />
      {kind === "final" && <rect class="shape" x={-3} y={-3} width={width + 6} height={height + 6} rx={11} />}
      {kind === "choice" && <path class="solid" d="M17 5l5.5 5.5-5.5 5.5-5.5-5.5z" />}
      <Lines class="title" x={kind === "choice" ? 27 : 12} y={titleY} lines={[title]} />
      {note && <text class="note" x={width - 12} y={14} text-anchor="end">{note}</text>}
      <Lines x={12} y={textY} lines={lines} />
      <Lines class="detail" x={12} y={textY + lines.length * LINE} lines={details} />
    </>
  );
}

function BoundaryShape({ x, y, width, title, note }: Boundary): JSX.Element {
  return (
    <g class="boundary">
      <path d={`M${x} ${y}h${width}`} />
      <text class="title" x={x + 68} y={y + 20}>{title}</text>
      <text class="detail" x={x + 220} y={y + 20}>{note}</text>
    </g>
  );
}

function titleBaseline({ lines }: Box, overview: boolean): number {
  if (overview) return 24;
  return lines.length > 0 ? 15 : 13;
}

function ArrowShape(
  { from, to, points, bold, label, overview }: Arrow & { readonly overview: boolean },
): JSX.Element {
  const [fromX, fromY] = points.at(-2)!;
  const [x, y] = points.at(-1)!;
  const boldHead = overview ? "M3 0l-15-7.5v15z" : "M3 0l-11-5.5v11z";
  const angle = Math.atan2(y - fromY, x - fromX) * 180 / Math.PI;
  return (
    <g class={bold ? "bold" : undefined}>
      <path class="line" d={`M${points.join(" ")}`} />
      {from.length === 0 && <circle class="solid" cx={fromX} cy={fromY} r={5} />}
      {to !== undefined && (
        <path
          class="solid"
          d={bold ? boldHead : "M1 0l-9-4v8z"}
          transform={`translate(${x} ${y}) rotate(${angle})`}
        />
      )}
      {label && <Lines class="label" {...label} />}
      {label?.notes && (
        <Lines class="note" x={label.x} y={label.y + label.lines.length * LINE + 3} lines={label.notes} />
      )}
    </g>
  );
}
