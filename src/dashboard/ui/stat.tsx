/** A labeled figure. @module */
import type { ComponentChildren, JSX } from "preact";

/** One entry of a `<dl class="stats">`. */
export function Stat(
  { name, note, children }: {
    readonly name: string;
    readonly note?: string | undefined;
    readonly children: ComponentChildren;
  },
): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>
        <b>{children}</b>
        {note && <small class="muted">{note}</small>}
      </dd>
    </div>
  );
}
