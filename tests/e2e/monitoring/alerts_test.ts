/** Evaluates the alerts with promtool, using metrics scraped from the operator in virtual time. */
import { assertEquals } from "@std/assert";
import type { Reason } from "../../../src/resource/vocabulary.ts";
import { MAX_LABEL_VALUES } from "../../../src/telemetry/instruments.ts";
import { createMetrics } from "../../../src/telemetry/prometheus.ts";
import type { AccountSample } from "../../../src/telemetry/samples.ts";
import { metricNames, readAlerts, readPanelQueries } from "../../support/monitoring/rules.ts";
import { runScenario, SCENARIOS } from "../../support/monitoring/scenarios.ts";
import { OTHER_PROGRAM } from "../../support/monitoring/series.ts";
import { findKind, type Manifest, renderChart } from "../support/helm.ts";
import { ALERT_METRICS, assertFired, assertQueries, forAnHour } from "../support/promtool.ts";

const rules = await readAlerts();
const panels = await readPanelQueries();

Deno.test("every alert has a scenario that raises it", () => {
  const raised = new Set(SCENARIOS.flatMap((s) => s.fires));
  assertEquals(rules.map((rule) => rule.alert).filter((alert) => !raised.has(alert)), []);
});

for (const scenario of SCENARIOS) {
  const { name, fires } = scenario;
  Deno.test(`${name}: ${fires.length ? fires.join(", ") : "no alert"}`, async () => {
    const { series, minutes } = await runScenario(scenario, ALERT_METRICS);
    await assertFired(series, "group by (alertname)", {
      [minutes - 1]: fires.map((alert) => `alertname="${alert}"`),
    });
  });
}

Deno.test("a reason that a tenant's manifest or Secret can cause raises only a warning", async () => {
  const reasons: Reason[] = [
    "InvalidSpec",
    "NotAllowed",
    "ImmutableFieldChanged",
    "Conflict",
    "DatabaseExists",
    "SecretConflict",
    "SecretPending",
  ];
  const scrape = [
    'leader_election_master_status{name="externaldatabase"} 1',
    ...reasons.map((reason) =>
      `externaldatabase_not_ready{name="${reason}",reason="${reason}",was_ready="true"} 1`
    ),
  ];
  await assertFired(forAnHour(scrape.join("\n")), "group by (severity, name)", {
    60: reasons.map((reason) => `severity="warning",name="${reason}"`),
  });
});

Deno.test("the alerts for a nearly full server and an exceeded quota name the largest of 200 databases", async () => {
  const databases = Array.from(
    { length: 200 },
    (_, n) => ({
      namespace: "shop",
      name: `db-${n}`,
      connections: n,
      bytes: n,
      overQuota: n === 3 || n === 4,
    }),
  );
  const usage = [{ server: "db:5432", connections: { open: 19_900, capacity: 20_000 }, databases }];
  const account = { databaseClass: "shared", queue: {}, usage } as Partial<AccountSample> as AccountSample;
  const metrics = createMetrics({});
  metrics.attach(() => ({ leading: true, synced: true, actors: [], accounts: [account] }));
  const scrape = `${await metrics.render()}\nexternaldatabase_over_quota{database_class="shared"} 2`;
  assertEquals(scrape.match(/^externaldatabase_database_connections/gm)!.length, MAX_LABEL_VALUES + 1);

  const names = (alertname: string, labels: Record<string, string>, largest: string[]) => {
    const { summary, description } = rules.find(({ alert }) => alert === alertname)!.annotations;
    const exp_annotations = {
      summary: summary.replace("{{ $value }}", "2").replace(
        /{{ \$labels\.(\w+) }}/,
        (_, name) => labels[name]!,
      ),
      description: description.replace(/{{- range.*/s, largest.join(" ")),
    };
    const exp_labels = { ...labels, job: "externaldatabase-operator", severity: "warning" };
    return { alertname, eval_time: "60m", exp_alerts: [{ exp_labels, exp_annotations }] };
  };
  const wanted = new Set([
    ...ALERT_METRICS,
    "externaldatabase_database_connections",
    "externaldatabase_database_bytes",
  ]);
  await assertQueries(forAnHour(scrape, wanted), [], [
    names(
      "ExternalDatabaseServerNearlyFull",
      { server: "db:5432" },
      [199, 198, 197, 196, 195].map((n) => `shop/db-${n} (${n})`),
    ),
    names("ExternalDatabaseOverQuota", { database_class: "shared", instance: "a" }, [
      "shop/db-4 (4B)",
      "shop/db-3 (3B)",
    ]),
  ]);
});

Deno.test("the other program exports every standard metric that a rule or panel uses", () => {
  const exported = OTHER_PROGRAM.flatMap(({ series }) => metricNames(series));
  const used = [...ALERT_METRICS, ...panels.flatMap(metricNames)];
  assertEquals(used.filter((name) => !name.startsWith("externaldatabase_") && !exported.includes(name)), []);
});

Deno.test("no panel shows another program's series", async () => {
  await assertQueries(
    [],
    panels.map((query) => ({ expr: query.replace(" or vector(0)", ""), eval_time: "10m", exp_samples: [] })),
  );
});

Deno.test("the panels of standard metrics show a program that identifies itself as the operator", async () => {
  const series = 'externaldatabase_build_info{job="externaldatabase-operator",instance="other"}';
  const checks = panels.filter((query) => /\b(process|deno|rest_client)_/.test(query))
    .map((query) => ({ expr: `absent(${query})`, eval_time: "10m", exp_samples: [] }));
  await assertQueries([{ series, values: "1+0x10" }], checks);
});

Deno.test("one release's metrics do not hide that another is down", async () => {
  const checks = [];
  for (const name of ["up", "down"]) {
    const objects = await renderChart(
      `--set=fullnameOverride=${name},namespaces={a},serviceMonitor.enabled=true,prometheusRule.enabled=true`,
    );
    const { expr } = findKind(objects, "PrometheusRule").spec.groups[0].rules
      .find(({ alert }: Manifest) => alert === "ExternalDatabaseOperatorDown");
    checks.push({
      expr: `count(${expr})`,
      eval_time: "5m",
      exp_samples: name === "up" ? [] : [{ labels: "{}", value: 1 }],
    });
  }
  const series = 'leader_election_master_status{name="externaldatabase",job="up"}';
  await assertQueries([{ series, values: "1+0x9" }], checks);
});
