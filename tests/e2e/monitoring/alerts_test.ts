/** Evaluates the alerts with promtool, using metrics scraped from the operator in virtual time. */
import { assertEquals } from "@std/assert";
import { metricNames, readAlerts, RULES_PATH } from "../../support/monitoring/rules.ts";
import { runScenario, SCENARIOS } from "../../support/monitoring/scenarios.ts";
import { promtool } from "../support/promtool.ts";

const rules = await readAlerts();
const wanted = new Set(rules.flatMap((rule) => metricNames(rule.expr)));

Deno.test("promtool accepts the rules", async () => {
  const { code, stdout, stderr } = await promtool(["check", "rules", RULES_PATH]);
  assertEquals(code, 0, stdout + stderr);
});

Deno.test("every alert has a scenario that raises it", () => {
  const raised = new Set(SCENARIOS.flatMap((s) => s.fires));
  assertEquals(rules.map((rule) => rule.alert).filter((alert) => !raised.has(alert)), []);
});

for (const scenario of SCENARIOS) {
  const { name, fires } = scenario;
  Deno.test(`${name}: ${fires.length ? fires.join(", ") : "no alert"}`, async () => {
    const { series, minutes } = await runScenario(scenario, wanted);
    const file = await Deno.makeTempFile({ suffix: ".json" });
    try {
      const test = {
        interval: "1m",
        input_series: series,
        promql_expr_test: [{
          expr: `group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1d]))`,
          eval_time: `${minutes - 1}m`,
          exp_samples: fires.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
        }],
      };
      // promtool expects YAML, which is a superset of JSON.
      await Deno.writeTextFile(
        file,
        JSON.stringify({ rule_files: [RULES_PATH], evaluation_interval: "1m", tests: [test] }),
      );
      const { code, stdout, stderr } = await promtool(["test", "rules", file]);
      assertEquals(code, 0, stdout + stderr);
    } finally {
      await Deno.remove(file);
    }
  });
}
