/** The panel that shows the conditions behind a resource's health. @module */
import type { JSX } from "preact";
import type { DatabaseDetail } from "../../model/responses.ts";
import { healthOf } from "../../model/health.ts";
import { helpFor, ReasonHelpText, ReasonLink, type ResourceName } from "../reasons/help.tsx";
import { displayText } from "../text/safe.ts";
import { RelativeTime } from "../timestamps.tsx";

interface ConditionsProps extends Pick<DatabaseDetail, "row" | "conditions"> {
  /** The message at the top of the page, which is not repeated. */
  readonly headline: string | undefined;
}

/** Lists the conditions, folded while all are met. Help is expanded if the user must act. */
export function Conditions({ row, conditions, headline }: ConditionsProps): JSX.Element {
  const allMet = conditions.every(({ status }) => status === "True");
  return (
    <details class={`panel conditions tone-${healthOf(row).tone}`} open={!allMet}>
      <summary>Conditions</summary>
      <ul>
        {conditions.map(({ type, status, reason, message, since, unwritten }, index) => (
          <li key={type} class={status}>
            <p class="condition-heading">
              <b>{displayText(type)}</b>
              <span class="result">{status}</span>
              <ReasonLink reason={reason} />
              {since && (
                <span class="muted">
                  <RelativeTime at={since} />
                </span>
              )}
              {unwritten && <span class="flag">status update pending</span>}
            </p>
            {message !== headline && <p class="muted">{displayText(message)}</p>}
            {conditions.findIndex((each) =>
                  each.reason === reason
                ) === index && <WhatToDo key={reason} reason={reason} resource={row} />}
          </li>
        ))}
      </ul>
    </details>
  );
}

function WhatToDo(
  { reason, resource }: { readonly reason: string; readonly resource: ResourceName },
): JSX.Element | null {
  const meaning = helpFor(reason);
  if (meaning === undefined || meaning.actionBy === "nobody") return null;
  return (
    <details open={meaning.actionBy === "user"}>
      <summary>Explanation and next steps</summary>
      <ReasonHelpText help={meaning} resource={resource} />
    </details>
  );
}
