/** A table that scrolls horizontally when it is wider than its container. @module */
import type { ComponentChildren, JSX } from "preact";

/** Props of {@linkcode ScrollTable}. */
export interface ScrollTableProps {
  /** The accessible name. */
  readonly label: string;
  /** The column headers. */
  readonly headers: readonly ComponentChildren[];
  /** The table rows. */
  readonly children: ComponentChildren;
}

/** Renders a table in a focusable region, so that it can be scrolled with the keyboard. */
export function ScrollTable({ label, headers, children }: ScrollTableProps): JSX.Element {
  return (
    <div class="scroll" role="region" aria-label={label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {headers.map((head, index) => <th key={index} scope="col">{head}</th>)}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}
