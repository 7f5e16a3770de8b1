/**
 * Reads the alerting rules and parses their PromQL.
 *
 * @module
 */
import { parser } from "@prometheus-io/lezer-promql";
import { parse } from "yaml";

export interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly description: string };
}

export const RULES_PATH =
  new URL("../../../deploy/helm/externaldatabase-operator/files/alerts.yaml", import.meta.url).pathname;

export async function readAlerts(): Promise<readonly AlertRule[]> {
  const { groups } = parse(await Deno.readTextFile(RULES_PATH)) as {
    groups: { rules: AlertRule[] }[];
  };
  return groups.flatMap((group) => group.rules);
}

/** Returns the metric names in a PromQL expression. Throws on a syntax error. */
export function metricNames(expression: string): string[] {
  const names: string[] = [];
  parser.parse(expression).iterate({
    enter({ type, from, to }) {
      if (type.isError) throw new Error(`Invalid PromQL at offset ${from}: ${expression}`);
      if (type.name === "Identifier") names.push(expression.slice(from, to));
    },
  });
  return names;
}
