/**
 * Generates the table of alerts for the documentation.
 *
 * @module
 */
import { parse } from "yaml";
import { code, table } from "./markdown.ts";

const SOURCE = new URL("../../deploy/helm/externaldatabase-operator/files/alerts.yaml", import.meta.url);

interface Rules {
  readonly groups: readonly {
    readonly name: string;
    readonly rules: readonly {
      readonly alert: string;
      readonly expr: string;
      readonly for?: string;
      readonly labels: { readonly severity: string };
      readonly annotations: { readonly summary: string; readonly description: string };
    }[];
  }[];
}

async function rules(): Promise<Rules> {
  return parse(await Deno.readTextFile(SOURCE)) as Rules;
}

/** One row an alert, in Markdown. Values that a firing alert fills in are shown as `…`. */
export async function alertsTable(): Promise<string> {
  const rows = (await rules()).groups.flatMap((group) =>
    group.rules.map(({ alert, labels, annotations: { summary, description } }) => {
      const says = summary.replace(/\{\{[^}]*\}\}/g, "…");
      return [code(alert), labels.severity, says, description.trim()];
    })
  );
  return table(["alert", "severity", "says", "what it means, what to do"], rows);
}
