/** A bar that shows proportions. @module */
import type { JSX } from "preact";

/** Draws one segment for each CSS class and amount. It is decorative, so show the numbers beside it. */
export function StackedBar(
  { parts }: { readonly parts: readonly (readonly [string, number])[] },
): JSX.Element {
  return (
    <div class="stacked-bar" aria-hidden="true">
      {parts.map(([color, flexGrow], n) => flexGrow > 0 && <i key={n} class={color} style={{ flexGrow }} />)}
    </div>
  );
}
