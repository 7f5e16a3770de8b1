/** Components that show timestamps and update every second. @module */
import type { JSX } from "preact";
import { now } from "./live/model.ts";
import { relative, roundedDuration, timeOfDay } from "./text/format.ts";

/** Shows a relative time such as `3 m ago`, with the exact time as a tooltip. */
export function RelativeTime({ at }: { readonly at: string | undefined }): JSX.Element {
  if (at === undefined) return <span class="muted">–</span>;
  return <time dateTime={at} title={at}>{relative(at, now.value)}</time>;
}

/** Shows the time elapsed since `at`, such as `3 m`. */
export function Age({ at }: { readonly at: string | undefined }): JSX.Element {
  if (at === undefined) return <span class="muted">–</span>;
  return <time dateTime={at} title={at}>{roundedDuration(now.value - Date.parse(at))}</time>;
}

/** Shows a countdown to `at`, or "due now" once it has passed. */
export function Countdown({ at }: { readonly at: string | undefined }): JSX.Element {
  return at !== undefined && Date.parse(at) <= now.value
    ? <time dateTime={at} title={at}>due now</time>
    : <RelativeTime at={at} />;
}

/** Shows the local time of day. */
export function TimeOfDay({ at }: { readonly at: string }): JSX.Element {
  return <time dateTime={at} title={at}>{timeOfDay(at)}</time>;
}
