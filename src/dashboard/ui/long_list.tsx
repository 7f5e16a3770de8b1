/** A list that starts short and grows on request. @module */
import { useState } from "preact/hooks";
import type { JSX } from "preact";
import { count } from "./text/format.ts";

/** How many items each click adds. */
const STEP = 50;

/** Shows the `first` items, and a button that counts and reveals the rest. `children` renders one `<li>`. */
export function LongList<T>({ items, total = items.length, first, all, children }: {
  readonly items: readonly T[];
  /** The length of the whole list, if `items` is only its start. */
  readonly total?: number;
  readonly first: number;
  /** A link to the whole list, which appears when `items` run out before `total`. */
  readonly all?: JSX.Element | undefined;
  readonly children: (item: T) => JSX.Element;
}): JSX.Element {
  const [shown, setShown] = useState(first);
  const rest = total - shown;
  const next = Math.min(STEP, items.length - shown);
  return (
    <ul class="long-list">
      {items.slice(0, shown).map(children)}
      {next > 0 && (
        <li key="more">
          <button type="button" class="more" onClick={() => setShown(shown + STEP)}>
            Show {rest > next && `${next} of `}
            {count(rest)} more
          </button>
        </li>
      )}
      {next <= 0 && total > items.length && <li key="all">{all}</li>}
    </ul>
  );
}
