/** The panel that compares the spec with the observed database. @module */
import type { JSX } from "preact";
import type { FieldComparison } from "../../server/api/types.ts";
import { ScrollTable } from "../scroll_table.tsx";
import { displayText } from "../text/safe.ts";

const LABELS = { same: "in sync", differs: "differs", unknown: "not reported" } as const;

/** Props of {@linkcode Fields}. */
export interface FieldsProps {
  readonly fields: readonly FieldComparison[];
  readonly generation: number;
  readonly observedGeneration: number | undefined;
}

/** Shows the desired and observed value of each field. */
export function Fields({ fields, generation, observedGeneration }: FieldsProps): JSX.Element {
  return (
    <section class="panel fields" aria-labelledby="fields-heading">
      <h2 id="fields-heading">Desired and observed</h2>
      <p class="muted">
        Generation {generation}
        {observedGeneration === generation
          ? " (reconciled)"
          : observedGeneration === undefined
          ? " (not reconciled yet)"
          : ` (last reconciled: ${observedGeneration})`}
      </p>
      <ScrollTable
        label="Desired and observed values"
        headers={["Field", "Desired", "Observed", <span key="result" class="sr-only">Comparison</span>]}
      >
        {fields.map(({ field, desired, observed, result }) => (
          <tr key={field} class={result}>
            <th scope="row">{displayText(field)}</th>
            <Value text={displayText(desired)} />
            <Value text={displayText(observed)} />
            <td class="result">{LABELS[result]}</td>
          </tr>
        ))}
      </ScrollTable>
    </section>
  );
}

/** A table cell. A long value, such as an ID, may break in the middle of a word; a short value may not. */
function Value({ text }: { readonly text: string }): JSX.Element {
  return <td class={text.length > 14 ? "long" : undefined}>{text || "–"}</td>;
}
