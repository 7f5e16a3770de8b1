/**
 * The style sheet of the diagrams, for both SVG files and the dashboard.
 *
 * @module
 */

/** Fonts about as narrow as the layout assumes. The default on many Linux systems, DejaVu Sans, is too wide. */
const FONTS = "Helvetica, Arial, DejaVu Sans Condensed, sans-serif";

/** Returns the diagram CSS. `color` turns a light-theme color and a dark-theme color into one CSS value. */
export function diagramCss(color: (light: string, dark: string) => string): string {
  const paper = color("#ffffff", "#161c25");
  const muted = color("#566272", "#9aa7b8");
  const ink = color("#18202b", "#e8edf4");
  return `
.diagram { font: 12px ${FONTS}; color: ${muted}; fill: ${ink} }
.diagram .Pending { color: ${color("#5058cc", "#9aa2ff")} }
.diagram .Creating, .diagram .connectionSecret, .diagram .transfer { color: ${color("#1668bd", "#6db3ff")} }
.diagram .Available { color: ${color("#117042", "#5fd19a")} }
.diagram .Drifted { color: ${color("#8f5600", "#f0b450")} }
.diagram .Deleting, .diagram .boundary { color: ${color("#b8322d", "#ff8b85")} }
.diagram .Finalized { color: ${ink} }
.diagram .heading { font-size: 22px; font-weight: 700 }
.diagram .detail { fill: currentColor }
.diagram .title { font-size: 13px; font-weight: 700; fill: currentColor }
.diagram .note { font-size: 11px; fill: ${muted} }
.diagram .shape { fill: currentColor; fill-opacity: 0.05; stroke: currentColor; stroke-opacity: 0.55 }
.diagram .mutating .shape { fill-opacity: 0.13; stroke-width: 2.2; stroke-opacity: 1 }
.diagram .mutating .note { fill: currentColor; font-weight: 700 }
.diagram .choice .shape { fill-opacity: 0; stroke: ${muted} }
.diagram .reference .shape, .diagram .group .shape { fill-opacity: 0; stroke-dasharray: 4 3 }
.diagram .reference .title, .diagram .exit .title { font-size: 12px }
.diagram .reference .title { font-weight: 400 }
.diagram .exit .shape { fill-opacity: 0.16; stroke: none }
.diagram .boundary path { stroke: currentColor; stroke-width: 3; stroke-dasharray: 10 5 }
.diagram .boundary .title { font-size: 15px }
.diagram .paper, .diagram .counter text { fill: ${paper} }
.diagram .line { fill: none; stroke: currentColor; stroke-width: 1.3 }
.diagram .opened .line { stroke-width: 1; shape-rendering: crispEdges }
.diagram .opened .bold .line { stroke-width: 3 }
.diagram .opened .bold .label { fill: currentColor }
.diagram .solid, .diagram .overview .label { fill: currentColor }
.diagram .overview .label { font-size: 13px }
.diagram .overview .bold { font-weight: 700 }
.diagram .overview .bold .line { stroke-width: 4 }
.diagram .overview .title { font-size: 19px }
.diagram .overview .compound .shape { fill-opacity: 0.08; stroke-width: 1.5 }
`;
}
