/** Renders a diagram as a self-contained SVG file. @module */
import { renderToString } from "preact-render-to-string";
import { topOf, TRANSFER } from "../../statechart/path.ts";
import { type Diagram, LINE, WIDTH, wrap } from "./diagram.ts";
import { LEGEND, NOTATION, TRANSFER_NOTATION } from "./labels.ts";
import { Lines, Shapes } from "./shapes.tsx";
import { diagramCss } from "./style.ts";

/** Returns the SVG text, with a heading and a short legend. It follows the viewer's light or dark theme. */
export function toSvg(diagram: Diagram, title = diagram.path || "ExternalDatabase lifecycle"): string {
  const description = wrap(diagram.description, WIDTH - 28);
  const legend = legendOf(diagram);
  const top = 36 + description.length * LINE;
  const legendY = top + diagram.height + 8;
  const height = legendY + legend.length * LINE - 5;
  const darkCss = diagramCss((_, dark) => dark);
  const css = `${diagramCss((light) => light)}@media (prefers-color-scheme: dark) {${darkCss}}`;
  const svg = renderToString(
    <svg
      xmlns="http://www.w3.org/2000/svg"
      class="diagram"
      width={WIDTH}
      height={height}
      viewBox={`0 0 ${WIDTH} ${height}`}
    >
      <title>{title}</title>
      <style>{css}</style>
      <rect class="paper" width={WIDTH} height={height} rx={8} />
      <Lines class="heading" x={14} y={28} lines={[title]} />
      <Lines x={14} y={46} lines={description} />
      {diagram.normalPath && (
        <g class={topOf(diagram.path) || undefined}>
          <text class="title" x={WIDTH - 14} y={26} text-anchor="end">{diagram.normalPath}</text>
        </g>
      )}
      <g transform={`translate(0 ${top})`}>
        <Shapes diagram={diagram} />
      </g>
      <Lines class="note" x={14} y={legendY} lines={legend} />
    </svg>,
  );
  return `${svg}\n`;
}

function legendOf({ path }: Diagram): string[] {
  if (path === "") return [];
  return path === TRANSFER ? [TRANSFER_NOTATION] : [NOTATION, LEGEND[0]];
}
