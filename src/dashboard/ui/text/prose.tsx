/** Renders help text that contains inline code. @module */
import type { JSX } from "preact";

/** Renders `text`, turning spans in backticks into code elements. */
export function Prose({ text }: { readonly text: string }): JSX.Element {
  return <>{text.split("`").map((part, index) => index % 2 === 0 ? part : <code key={index}>{part}</code>)}
  </>;
}
