/** Checks that markup from resources and providers is displayed as text and never runs. */
import { assertEquals, assertRejects } from "@std/assert";
import type { BrowserContext, Page } from "./vendor.ts";
import { serveSamples } from "./sample_server.ts";
import { sampleDetail } from "../../unit/dashboard/ui/sample_database.ts";
import { sampleOrphans, sampleRow, sampleSummary } from "../../unit/dashboard/ui/samples.ts";
import { eventually } from "../../support/eventually.ts";
import { openPage } from "./browser.ts";
import { startOperator, TIMEOUT_MS } from "./operator.ts";
import { browserTest } from "./suite.ts";

/** XSS payloads. `mark` identifies the field that contained them. */
const image = (mark: string) => `<img src=x onerror="ran='${mark}';alert(1)">`;
const script = (mark: string) => `"><script>ran='${mark}';alert(1)</script>`;

/** Globals that record script execution and policy violations. */
interface Traces {
  ran?: string;
  reports?: string[];
}

/** Opens a page that records dialogs, policy violations and injected elements. */
async function openTraced(browser: BrowserContext) {
  const watched = await openPage(browser);
  const dialogs: string[] = [];
  watched.page.on("dialog", async (dialog) => {
    dialogs.push(dialog.message());
    await dialog.dismiss();
  });
  await watched.page.evaluateOnNewDocument(() => {
    const reports: string[] = (globalThis as Traces).reports = [];
    addEventListener("securitypolicyviolation", (event) => {
      reports.push(`${event.violatedDirective} ${event.blockedURI}`);
    });
  });
  const traces = () =>
    watched.page.evaluate(() => ({
      ran: (globalThis as Traces).ran ?? "nothing",
      reports: (globalThis as Traces).reports ?? ["the violation listener is missing"],
      elements: [...document.querySelectorAll("img[src=x], body script")].map((e) => e.outerHTML),
    }));
  return { ...watched, dialogs, traces };
}

const CLEAN = { ran: "nothing", reports: [], elements: [] };

/** Expands all sections and returns the visible text with whitespace collapsed. */
async function visibleText(page: Page): Promise<string> {
  return await page.evaluate(() => {
    for (const fold of document.querySelectorAll("details")) fold.open = true;
    return document.body.innerText.replace(/\s+/g, " ");
  });
}

async function waitForTexts(page: Page, texts: readonly string[]): Promise<void> {
  let missing: readonly string[] = texts;
  await eventually(
    "all texts are visible",
    async () => {
      const shown = await visibleText(page);
      missing = texts.filter((text) => !shown.includes(text));
      return missing.length === 0;
    },
    15_000,
    100,
  ).catch(async (cause) => {
    throw new Error(`Missing text: ${missing.join(", ")}\nin: ${await visibleText(page)}`, { cause });
  });
}

browserTest("markup from the provider and in annotations is displayed as text", async (browser) => {
  await using operator = await startOperator();
  const { page, dialogs, traces, errors } = await openTraced(browser);
  for (const field of ["engine", "version", "className"]) {
    await assertRejects(
      () => operator.patch("orders", { spec: { [field]: image(field) } }),
      Error,
      field,
    );
  }
  const id = async (name: string) => (await operator.detail(name)).row.providerId ?? "";
  const [orders, catalog] = [await id("orders"), await id("catalog")];
  operator.cloud.faults.add({
    verbs: ["modify"],
    fault: { response: { status: 400, code: "InvalidParameter", message: script("refusal") } },
  });
  operator.cloud.edit(orders, { engine: image("engine"), endpoint: script("endpoint") });
  operator.cloud.edit(catalog, { version: image("version") });
  for (const name of ["orders", "catalog"]) {
    await operator.patch(name, {
      metadata: {
        labels: { app: "x" },
        annotations: { "db.my.domain/reconcile": image("reconcile"), note: script("note") },
      },
    });
  }
  const detailContains = async (name: string, mark: string) =>
    JSON.stringify(await operator.detail(name)).includes(mark);
  await eventually(
    "the operator observes the payloads",
    async () =>
      await detailContains("orders", "ran='engine'") && await detailContains("orders", "ran='endpoint'") &&
      await detailContains("catalog", "ran='version'") && await detailContains("catalog", "ran='refusal'"),
    TIMEOUT_MS,
    200,
  );
  const cases: readonly (readonly [string, readonly string[]])[] = [
    ["/", ["<img src=x"]],
    [`/?q=${encodeURIComponent(image("query"))}`, ["No databases"]],
    ["/chart", ["Available"]],
    ["/databases/default/orders", [image("engine"), script("endpoint")]],
    ["/databases/default/catalog", [image("version"), script("refusal")]],
  ];
  for (const [path, texts] of cases) {
    await page.goto(operator.url + path);
    await waitForTexts(page, texts);
    assertEquals(await traces(), CLEAN, path);
  }
  assertEquals([dialogs, errors], [[], []]);
});

browserTest("markup in any API field is displayed as text", async (browser) => {
  const now = Date.now();
  const row = sampleRow({
    engine: image("engine"),
    version: script("version"),
    className: image("className"),
    message: script("message"),
    endpoint: image("endpoint"),
    providerId: script("providerId"),
    reason: image("reason"),
    synced: { status: "False", reason: script("synced"), message: script("message") },
    attention: true,
  });
  const detail = sampleDetail(row, now);
  const orphans = sampleOrphans.map((orphan) => ({ ...orphan, providerId: image("orphan") }));
  const summary = sampleSummary([row], now);
  const accounts = [{
    ...summary.accounts[0]!,
    class: image("account"),
    provider: script("provider"),
    identity: image("identity"),
  }];
  await using operator = serveSamples([], [{
    ...detail,
    fields: [{
      field: image("field"),
      desired: script("desired"),
      observed: image("observed"),
      result: "differs",
    }],
    conditions: detail.conditions.map((condition, n) => ({
      ...condition,
      reason: image(`reason${n}`),
      message: script(`message${n}`),
    })),
    deletion: image("deletion"),
    policies: { driftPolicy: image("policy") },
    failures: [{
      operation: "modify",
      errorClass: image("class"),
      message: script("failure"),
      attempts: 2,
      retryAt: new Date(now + 60_000).toISOString(),
    }],
    history: {
      ...detail.history,
      entries: detail.history.entries.map((entry) => ({
        ...entry,
        event: image(`event${entry.n}`),
        cause: script(`cause${entry.n}`),
        guards: [image("guard")],
        results: entry.results.map(({ calls }) => ({
          operation: image("operation"),
          outcome: image("outcome"),
          detail: script("result"),
          calls: calls.map((call) => ({ ...call, verb: image("verb"), detail: script("detail") })),
        })),
      })),
    },
  }], { orphans: () => orphans, summary: () => ({ ...summary, accounts }) });
  const { page, dialogs, traces, errors } = await openTraced(browser);
  const cases: readonly (readonly [string, readonly string[]])[] = [
    ["/", [
      ...[image("engine"), script("version"), image("className"), script("message"), script("synced")],
      ...[image("account"), image("orphan")],
    ]],
    ["/classes", [image("account"), script("provider"), image("identity")]],
    ["/chart", ["Available"]],
    ["/databases/shop/orders", [
      ...[image("endpoint"), script("providerId"), image("className")],
      ...[image("field"), script("desired"), image("observed"), image("reason0"), script("message1")],
      ...[
        image("policy"),
        script("failure"),
        image("event1"),
        script("cause2"),
        image("verb"),
        script("detail"),
      ],
    ]],
  ];
  for (const [path, texts] of cases) {
    await page.goto(operator.url + path);
    await waitForTexts(page, texts);
    // Also select a history entry, because a different component renders the selected entry's text.
    if (path.startsWith("/databases/")) {
      // Retry, because the key handler is attached after rendering.
      await eventually(
        "a step is shown",
        async () => {
          await page.keyboard.press("ArrowLeft");
          return await page.$(".step.selected") !== null;
        },
        TIMEOUT_MS,
        50,
      );
      for (let i = 0; i < 2; i++) await page.keyboard.press("ArrowLeft");
    }
    assertEquals(await traces(), CLEAN, path);
  }
  assertEquals([dialogs, errors], [[], []]);
  // Control: real markup must be detected, or the checks above would prove nothing.
  await page.evaluate((text) => document.body.insertAdjacentHTML("beforeend", text), image("control"));
  await eventually("a report", async () => (await traces()).reports.length > 0, 10_000, 50);
  assertEquals((await traces()).elements.length, 1);
});
