/** Checks that markup from resources and providers is displayed as text and never runs. */
import { assertEquals } from "@std/assert";
import type { BrowserContext, Page } from "./vendor.ts";
import { serveSamples } from "./sample_server.ts";
import { sampleDetail } from "../../unit/dashboard/ui/sample_database.ts";
import { poisoned, sampleOrphans, sampleRow, sampleSummary } from "../../unit/dashboard/ui/samples.ts";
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
  const isShown = () => visibleText(page).then((shown) => texts.every((text) => shown.includes(text)));
  await eventually(`${texts} is visible`, isShown, 15_000, 100).catch(async (cause) => {
    throw new Error(`The page shows: ${await visibleText(page)}`, { cause });
  });
}

browserTest("markup from the provider and in annotations is displayed as text", async (browser) => {
  await using operator = await startOperator();
  const { page, dialogs, traces, errors } = await openTraced(browser);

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
  const detail = poisoned(sampleDetail(sampleRow({ className: "a", attention: true }), now));
  const row = { ...detail.row, namespace: "shop", name: "orders" };
  await using operator = serveSamples([], [{ ...detail, row }], {
    orphans: () => poisoned(sampleOrphans),
    summary: () => poisoned(sampleSummary([row], now)),
  });
  const { page, dialogs, traces, errors } = await openTraced(browser);
  for (const path of ["/", "/classes", "/chart", "/databases/shop/orders"]) {
    await page.goto(operator.url + path);
    await waitForTexts(page, [path === "/chart" ? "Available" : "<script>alert(2)</script>"]);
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
