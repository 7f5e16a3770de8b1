/** The panel that shows a resource's conditions. @module */
import type { JSX } from "preact";
import type { ConditionView } from "../../server/api/types.ts";
import { helpFor, ReasonHelpText, ReasonLink, type ResourceName } from "../reasons/help.tsx";
import { displayText } from "../text/safe.ts";
import { RelativeTime } from "../timestamps.tsx";

/** Props of {@linkcode Conditions}. */
export interface ConditionsProps {
  readonly conditions: readonly ConditionView[];
  /** The resource to name in suggested commands. */
  readonly resource: ResourceName;
}

/** Lists conditions with help for each reason. The help is expanded if the user must act. */
export function Conditions({ conditions, resource }: ConditionsProps): JSX.Element {
  return (
    <section class="panel conditions" aria-labelledby="conditions-heading">
      <h2 id="conditions-heading">Conditions</h2>
      {conditions.length === 0 && <p class="muted">No conditions yet.</p>}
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
            {message !== "" && <p>{displayText(message)}</p>}
            {conditions.findIndex((each) =>
                  each.reason === reason
                ) === index && <WhatToDo key={reason} reason={reason} resource={resource} />}
          </li>
        ))}
      </ul>
    </section>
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
