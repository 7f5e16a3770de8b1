/** Tests the dashboard against a running operator with a simulated provider. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import type { Page } from "./vendor.ts";
import { eventually } from "../../support/eventually.ts";
import { inOrder } from "../support/steps.ts";
import { openPage, textOf, waitForFocus, waitForText } from "./browser.ts";
import { DATABASES, type RunningOperator, startOperator, TIMEOUT_MS } from "./operator.ts";
import { browserTest } from "./suite.ts";

/** Returns the highlighted top-level state. */
const activeState = (page: Page) => textOf(page, "svg.one .active .title");
const activeChild = (page: Page) => textOf(page, "svg.one .child");

async function providerIdOf(operator: RunningOperator, name: string): Promise<string> {
  const { row } = await operator.detail(name);
  assert(row.providerId);
  return row.providerId;
}

browserTest("the dashboard follows a running operator", async (browser, t) => {
  await using operator = await startOperator();
  const step = inOrder(t);
  const { page, errors, requests } = await openPage(browser);

  await step("lists the databases and counts them by health", async () => {
    const response = await page.goto(operator.url);
    const policy = response?.headers()["content-security-policy"] ?? "";
    assertStringIncludes(policy, "default-src 'none'");
    assertMatch(policy, /script-src 'self'(;|$)/);
    assertMatch(policy, /style-src 'self'(;|$)/);
    await waitForText(page, "3 databases");
    for (const name of ["orders", "catalog", "analytics"]) await waitForText(page, name, ".table");
    assertEquals(await textOf(page, ".tile.success b"), "3");
    await waitForText(page, "Live", ".connection");
    await waitForText(page, "No action needed");
  });

  await step("stores filters in the URL and supports the back button", async () => {
    await page.type("input[type=search]", "cata");
    await page.waitForFunction(() => document.querySelectorAll(".tbody [role=row]").length === 1);
    assertEquals(new URL(page.url()).search, "?q=cata");
    await page.click(".tile.none");
    await waitForText(page, "No databases");
    await page.goBack();
    await page.waitForFunction(() => document.querySelectorAll(".tbody [role=row]").length === 1);
  });

  await step(
    "the chart shows counts per state, opens a state and links to the filtered list",
    async () => {
      await page.goto(`${operator.url}/chart`);
      await page.waitForSelector("svg.all .total");
      const cards = await page.$$eval("svg.all [data-state]", (all) =>
        all.map((
          card,
        ) => [card.querySelector(".title")?.textContent, card.querySelector(".total")?.textContent]));
      assertEquals(cards, [["Pending", "0"], ["Creating", "0"], ["Available", "3"], ["Drifted", "0"], [
        "Deleting",
        "0",
      ], [
        "Finalized",
        "0",
      ]]);
      await page.click('[data-state="Available"] .title');
      await waitForText(page, "3", '[data-state="Available.inSync"] .counter');
      await page.waitForSelector(".diagram-tabs [aria-current]:focus");
      await page.$eval('[data-state="Available.inSync"] a', (link) => link.focus());
      await page.keyboard.press("Enter");
      await waitForText(page, "3 of 3");
      assertEquals(new URL(page.url()).search, "?state=Available&detail=Available.inSync");
    },
  );

  await step("supports keyboard navigation in the table", async () => {
    // Wait for navigation to focus the heading. Otherwise it would steal the focus from the row below.
    await page.waitForFunction(() => document.activeElement?.tagName === "H1");
    await page.focus('.tbody [data-row="0"] a');
    await page.keyboard.press("ArrowDown");
    await waitForFocus(page, 1);
    await page.keyboard.press("End");
    await waitForFocus(page, 2);
    await page.keyboard.press("Enter");
    await waitForText(page, "orders", "h1");
    // Screen readers must start at the new view's heading.
    await page.waitForFunction(() => document.activeElement?.tagName === "H1");
  });

  // The last step needs this. It comes early, because a deletion waits for some seconds after a crash.
  await operator.crash("analytics");

  await step("shows a database's state, fields, conditions and history", async () => {
    await page.waitForSelector("svg.one .active");
    assertEquals([await activeState(page), await activeChild(page)], ["Available", "inSync"]);
    for (const text of ["sizeGb", "in sync", "Ready", "Synced", "create", "finalizer"]) {
      await waitForText(page, text);
    }
    await waitForText(page, "Next action");
  });

  await step(
    "the chart follows history navigation",
    async () => {
      const active = (to: string) =>
        page.waitForFunction(
          (to: string) =>
            document.querySelector("svg.one")?.getAttribute("aria-label")?.includes(`${to} is active`),
          {},
          to,
        );
      // Read which history entry is selected instead of assuming it, because the history can grow.
      await page.keyboard.press("ArrowLeft");
      await page.waitForFunction(() =>
        document.querySelector("#chart-heading")?.textContent?.startsWith("Step")
      );
      const newest = parseInt((await textOf(page, "#chart-heading")).slice("Step ".length));
      const { history } = await operator.detail("orders");
      const until = history.entries.filter((entry) => entry.n <= newest);
      const expected = until.map((entry) => entry.to).reverse();
      assert(expected.length > 5);
      const shown: string[] = [];
      for (const to of expected) {
        await active(to);
        shown.push(`${await activeState(page)}.${await activeChild(page)}`);
        await page.keyboard.press("ArrowLeft");
      }
      assertEquals(shown, expected);
      assertEquals(
        await textOf(page, "#chart-heading"),
        `Step ${history.entries[0]?.n}: ${history.entries[0]?.to}`,
      );
      await page.click(".controls button:nth-of-type(2)");
      await active(history.entries[1]?.to ?? "");
      await page.keyboard.press("Escape");
      await waitForText(page, "Now: Available.inSync", "#chart-heading");
    },
  );

  await step("copies the history as text", async () => {
    await browser.overridePermissions(operator.url, [
      "clipboard-read",
      "clipboard-sanitized-write",
    ]);
    await page.click(".view-header .copy");
    await waitForText(page, "Copied", ".view-header .copy");
    const text = await page.evaluate(() => navigator.clipboard.readText());
    assertStringIncludes(text, "default/orders");
    assertStringIncludes(text, "cloud create: ok");
  });

  await step(
    "shows drift and its correction live in the chart and the history",
    async () => {
      // Record every state that the chart highlights.
      await page.evaluate(() => {
        const seen: string[] = (globalThis as unknown as { seen: string[] }).seen = [];
        const record = () => {
          const now = document.querySelector("svg.one .active .title")?.textContent;
          if (now && now !== seen.at(-1)) seen.push(now);
        };
        record();
        new MutationObserver(record).observe(document.body, {
          subtree: true,
          childList: true,
          attributes: true,
          characterData: true,
        });
      });
      const before = (await operator.detail("orders")).history.entries.at(-1)?.n ?? 0;
      const focused = () =>
        page.evaluate(() => document.activeElement?.closest("[data-step]")?.getAttribute("data-step"));
      await page.click(".timeline summary");
      await page.focus("[data-step] .step-button");
      const reading = await focused();
      assert(reading);
      operator.cloud.edit(await providerIdOf(operator, "orders"), { version: "14.1" });
      await page.waitForFunction(
        () => (globalThis as unknown as { seen: string[] }).seen.join() === "Available,Drifted,Available",
        { timeout: TIMEOUT_MS },
      );
      assertEquals(
        await focused(),
        reading,
        "new history entries must not move the focus",
      );
      const { history } = await operator.detail("orders");
      const since = history.entries.filter((entry) => entry.n > before);
      const out = since.find((entry) =>
        entry.from.startsWith("Available.") && entry.to.startsWith("Drifted.")
      );
      const modify = since.flatMap((entry) => entry.results).flatMap(({ calls }) => calls).find((call) =>
        call.verb === "modify"
      );
      assert(out && modify, JSON.stringify(since));
      assertEquals([modify.to, modify.outcome], ["cloud", "ok"]);
      assertStringIncludes(out.cause, "14.1");
      // The dashboard shows the same entries as the API.
      const historyText = await textOf(page, ".history");
      for (
        const text of [
          "Drift found",
          "Drift repaired",
          out.cause,
          out.event,
          "modify",
          modify.detail ?? "",
          modify.outcome,
        ]
      ) {
        assertStringIncludes(historyText, text);
      }
      await page.$eval(`details:has([data-step="${out.n}"])`, (details) => details.setAttribute("open", ""));
      await page.click(`[data-step="${out.n}"] .step-button`);
      await page.waitForFunction(() => document.querySelectorAll("svg.one .taken").length > 0);
      assertEquals(await activeState(page), "Drifted");
      await page.keyboard.press("Escape");
    },
  );

  await step("lists a database that needs attention first, with its Synced message", async () => {
    await operator.patch("catalog", { spec: { version: "7.0" } });
    await page.goto(operator.url);
    await eventually(
      "the resource needs attention",
      async () => (await operator.rows()).some((row) => row.attention),
      TIMEOUT_MS,
      100,
    );
    await waitForText(page, "7.0", ".attention");
    await page.waitForFunction(() =>
      document.querySelector('.tbody [data-row="0"]')?.textContent?.includes("catalog")
    );
  });

  await step("an open database shows the last steps of its deletion", async () => {
    await page.goto(`${operator.url}/databases/default/analytics`);
    await page.waitForSelector(".history [data-step]");
    operator.cloud.settings.deleteMs = 100;
    await operator.kube("DELETE", `${DATABASES}/analytics`);
    await waitForText(page, "deleted", ".status-line");
    await waitForText(page, "Finalized", ".history");
  });

  await step(
    "a deleted database's page has its history, which stays usable without the operator",
    async () => {
      await page.reload();
      await page.waitForSelector('.active[data-state="Finalized"]');
      await waitForText(page, "Created", ".timeline");
      await page.setOfflineMode(true);
      await page.waitForSelector(".connection.lost");
      await page.click(".last-crash");
      await waitForText(page, "actor.crashed", ".step.selected");
      await page.waitForSelector('.active.down[data-state="Available"]');
      for (const place of ["#chart-heading", ".step-summary", ".step.selected"]) {
        await waitForText(page, "crashed in", place);
      }
    },
  );

  assertEquals(errors, []);
  assert(requests.length > 10 && requests.every((url) => url.startsWith(operator.url)), requests.join("\n"));
});
