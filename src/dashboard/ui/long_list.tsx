/** A list that starts short and grows on request. @module */
import { useState } from "preact/hooks";
import type { JSX } from "preact";
import { count } from "./text/format.ts";

/** How many items each click adds. */
const STEP = 50;

/** Shows the `first` items, and a button that counts and reveals the rest. `children` renders one `<li>`. */
export function LongList<T>({ items, first, children }: {
  readonly items: readonly T[];
  readonly first: number;
  readonly children: (item: T) => JSX.Element;
}): JSX.Element {
  const [shown, setShown] = useState(first);
  const rest = items.length - shown;
  return (
    <ul class="long-list">
      {items.slice(0, shown).map(children)}
      {rest > 0 && (
        <li key="more">
          <button type="button" class="more" onClick={() => setShown(shown + STEP)}>
            Show {rest > STEP && `${STEP} of `}
            {count(rest)} more
          </button>
        </li>
      )}
    </ul>
  );
}
