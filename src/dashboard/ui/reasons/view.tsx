/** The reference view that explains every condition and Event reason. @module */
import { useEffect } from "preact/hooks";
import type { JSX } from "preact";
import { type ActionOwner, REASON_MEANINGS } from "../../../resource/conditions/reasons.ts";
import { type Reason, REASONS } from "../../../resource/vocabulary.ts";
import { formatFilter } from "../../model/query.ts";
import { Link } from "../link.tsx";
import { summary } from "../live/model.ts";
import { reasonPath } from "../route.ts";
import { count, plural } from "../text/format.ts";
import { ACTION_LABELS, ReasonHelpText } from "./help.tsx";

/** Group order. Reasons that need manual intervention come first. */
const GROUPS: readonly ActionOwner[] = ["user", "operator", "nobody"];
const ALL = Object.keys(REASONS) as Reason[];

/** The view at `/reasons`. At `/reasons/{reason}` it scrolls to that entry. */
export function ReasonsView({ reason }: { readonly reason: string | undefined }): JSX.Element {
  const selected = ALL.find((each) => each.toLowerCase() === reason?.toLowerCase());
  useEffect(() => {
    if (selected === undefined) return;
    // Focus the selected reason in the second animation frame. In the first, navigation moves the focus to
    // the page heading.
    const frame = requestAnimationFrame(() =>
      requestAnimationFrame(() => {
        const heading = document.getElementById(headingId(selected));
        heading?.closest("article")?.scrollIntoView({ block: "start" });
        heading?.focus({ preventScroll: true });
      })
    );
    return () => cancelAnimationFrame(frame);
  }, [selected]);
  const counts = new Map(Object.entries(summary.value?.reasons ?? {}));
  return (
    <>
      <div class="view-header">
        <h1 tabIndex={-1}>Reasons</h1>
        <p class="muted">
          These reasons appear in Events and in the <code>Ready</code>, <code>Synced</code> and{" "}
          <code>WithinQuota</code>{" "}
          conditions. Failed operations are retried with exponential backoff. Editing the spec triggers an
          immediate retry.
        </p>
        {reason !== undefined && selected === undefined && (
          <p class="danger">Unknown reason. Choose one from the list below.</p>
        )}
        <nav class="index" aria-label="All reasons">
          {GROUPS.map((actionBy) => (
            <section key={actionBy}>
              <h2>{ACTION_LABELS[actionBy]}</h2>
              <ul>
                {reasonsIn(actionBy).map((each) => (
                  <li key={each}>
                    <Link href={reasonPath(each)} current={each === selected}>{each}</Link>
                    {counts.has(each) && <span class="number">{count(counts.get(each) ?? 0)}</span>}
                  </li>
                ))}
              </ul>
            </section>
          ))}
        </nav>
      </div>
      <div class="entries">
        {GROUPS.flatMap(reasonsIn).map((each) => (
          <article
            key={each}
            class={each === selected ? "panel entry selected" : "panel entry"}
            aria-labelledby={headingId(each)}
          >
            <div class="heading">
              <h2 id={headingId(each)} tabIndex={-1}>{each}</h2>
              <span class={REASON_MEANINGS[each].actionBy === "user" ? "flag danger" : "flag"}>
                {ACTION_LABELS[REASON_MEANINGS[each].actionBy]}
              </span>
              <span class="muted">on {REASONS[each].join(", ")}</span>
              {counts.has(each) && (
                <Link href={`/${formatFilter({ reason: each })}`}>
                  {plural(counts.get(each) ?? 0, "database")}
                </Link>
              )}
            </div>
            <ReasonHelpText help={REASON_MEANINGS[each]} />
          </article>
        ))}
      </div>
    </>
  );
}

function reasonsIn(actionBy: ActionOwner): Reason[] {
  return ALL.filter((each) => REASON_MEANINGS[each].actionBy === actionBy);
}

function headingId(reason: Reason): string {
  return `reason-${reason}`;
}
