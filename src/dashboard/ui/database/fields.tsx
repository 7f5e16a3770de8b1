/** The panel that compares the spec with the observed database. @module */
import type { JSX } from "preact";
import type { DatabaseDetail } from "../../model/responses.ts";
import { displayText } from "../text/safe.ts";

const LABELS = { same: "in sync", differs: "differs", unknown: "not reported", stale: "last seen" } as const;

type FieldsProps = Pick<DatabaseDetail, "fields" | "generation" | "observedGeneration">;

/** Shows the desired and observed value of each field. */
export function Fields({ fields, generation, observedGeneration }: FieldsProps): JSX.Element {
  return (
    <section class="panel fields" aria-labelledby="fields-heading">
      <h2 id="fields-heading">Desired and observed</h2>
      <p class="muted">
        Generation {generation}
        {reconcileNote(generation, observedGeneration)}
      </p>
      {/* The region can take the focus, so that it can be scrolled with the keyboard. */}
      <div class="scroll" role="region" aria-label="Desired and observed values" tabIndex={0}>
        <table>
          <thead>
            <tr>
              {["Field", "Desired", "Observed"].map((head) => <th key={head} scope="col">{head}</th>)}
              <th scope="col">
                <span class="sr-only">Comparison</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {fields.map(({ field, desired, observed, result }) => (
              <tr key={field} class={result}>
                <th scope="row">{displayText(field)}</th>
                <Value text={displayText(desired)} />
                <Value text={displayText(observed)} />
                <td class="result">{LABELS[result]}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}

/** A table cell. A long value, such as an ID, may break in the middle of a word; a short value may not. */
function Value({ text }: { readonly text: string }): JSX.Element {
  return <td class={text.length > 14 ? "long" : undefined}>{text || "–"}</td>;
}

function reconcileNote(generation: number | undefined, observed: number | undefined): string {
  if (observed === generation) return " (reconciled)";
  return observed === undefined ? " (not reconciled yet)" : ` (last reconciled: ${observed})`;
}
