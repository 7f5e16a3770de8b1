/** Tests help links, background tabs, disconnections and large lists. */
import { assert, assertEquals } from "@std/assert";
import { serveSamples } from "./sample_server.ts";
import { sampleDetail } from "../../unit/dashboard/ui/sample_database.ts";
import { sampleFleet, sampleRow } from "../../unit/dashboard/ui/samples.ts";
import { openPage, waitForFocus, waitForText } from "./browser.ts";
import { browserTest } from "./suite.ts";
import { LONG } from "../../support/long.ts";
import { POLL_MS } from "../../../src/dashboard/ui/live/poller.ts";
import { delay } from "@std/async";

browserTest("reasons link to their help entries, and commands can be copied", async (browser) => {
  const now = Date.now();
  const row = sampleRow({ uid: "orders", attention: true });

  const detail = sampleDetail(row, now);
  const conditions = detail.conditions.map((each) =>
    each.type === "Synced" ? { ...each, reason: "DriftNotRepairable" } : each
  );
  await using operator = serveSamples(sampleFleet(4_000, now), [{ ...detail, conditions }]);
  const { page, errors } = await openPage(browser);
  /** Waits until the help entry for a condition reason is focused and visible. */
  const arrived = (reason: string) =>
    page.waitForFunction(
      (reason: string) => {
        const { activeElement } = document;
        const top = activeElement?.getBoundingClientRect().top ?? -1;
        return activeElement?.id === `reason-${reason}` && top > 0 && top < innerHeight;
      },
      {},
      reason,
    );

  await page.goto(operator.url);
  await page.waitForSelector('.attention a[href="/reasons/DeletionProtected"]');
  await page.click('.attention a[href="/reasons/DeletionProtected"]');
  await arrived("DeletionProtected");
  await page.click('.index a[href="/reasons/Conflict"]');
  await arrived("Conflict");
  await page.reload();
  await arrived("Conflict");

  await page.goto(`${operator.url}/databases/shop/orders`);
  await waitForText(page, "kubectl -n shop annotate edb orders", ".conditions");
  await browser.overridePermissions(operator.url, [
    "clipboard-read",
    "clipboard-sanitized-write",
  ]);
  await page.click(".conditions .command .copy");
  await waitForText(page, "Copied", ".conditions .command .copy");
  assertEquals(
    await page.evaluate(() => navigator.clipboard.readText()),
    'kubectl -n shop annotate edb orders --field-manager=edb --overwrite db.my.domain/reconcile="$(date +%s)"',
  );
  await page.click('.conditions a[href="/reasons/DriftNotRepairable"]');
  await arrived("DriftNotRepairable");
  assertEquals(errors, []);
});

browserTest("a hidden tab makes no API requests", async (browser) => {
  await using operator = serveSamples(sampleFleet(20, Date.now()));
  const { page, errors, requests } = await openPage(browser);
  await page.evaluateOnNewDocument(() => {
    let state = "hidden";
    Object.defineProperty(document, "visibilityState", { get: () => state });
    addEventListener("message", ({ data }) => {
      state = data;
      document.dispatchEvent(new Event("visibilitychange"));
    });
  });
  const setVisibility = (state: string) => page.evaluate((state: string) => postMessage(state), state);
  const apiRequests = () => requests.filter((url) => new URL(url).pathname.startsWith("/api/"));
  await page.goto(operator.url);
  await waitForText(page, "Loading");
  assertEquals(apiRequests(), []);
  await setVisibility("visible");
  await waitForText(page, "20 databases");
  await setVisibility("hidden");
  await page.waitForNetworkIdle({ idleTime: 3 * POLL_MS });
  operator.update(sampleRow({ uid: "new" }));
  await setVisibility("visible");
  await waitForText(page, "21 databases");
  assertEquals(errors, []);
});

browserTest("a page shows that it is disconnected, keeps its data, and recovers", async (browser) => {
  await using first = serveSamples(sampleFleet(20, Date.now()));
  const { page, errors } = await openPage(browser);
  await page.goto(first.url);
  await page.waitForSelector(".connection.live");
  await first.close();
  await page.waitForSelector(".connection.lost");
  await page.waitForSelector(".outage");
  await waitForText(page, "20 databases");
  await using _second = serveSamples(sampleFleet(30, Date.now()), [], {}, first.address.port);
  await page.waitForSelector(".connection.live");
  await waitForText(page, "30 databases");
  assertEquals(errors, []);
});

browserTest("a long group of problems links to the filtered list", async (browser) => {
  const problem = { ready: "False", reason: "DatabaseStopped", attention: true } as const;
  const rows = sampleFleet(300, Date.now()).map((row, n) => n < 100 ? { ...row, ...problem } : row);
  await using operator = serveSamples(rows);
  const { page, errors } = await openPage(browser);
  await page.goto(operator.url);
  await page.locator('.attention article:has([href*="DatabaseStopped"]) .more').click();
  await page.locator('.attention li a[href*="reason=DatabaseStopped"]').click();
  await waitForText(page, "100 of 300", ".match-count");
  assertEquals(errors, []);
});

browserTest("a list of 10,000 databases renders only the visible rows", async (browser) => {
  await using operator = serveSamples(sampleFleet(10_000, Date.now()));
  const { page, errors } = await openPage(browser);
  await page.goto(operator.url);
  await waitForText(page, "10,000 databases");
  const drawn = () => page.$$eval(".tbody [role=row]", (rows) => rows.length);
  assert(await drawn() < 60);
  for (const part of [0.25, 0.5, 0.99]) {
    await page.evaluate((part: number) => scrollTo(0, document.documentElement.scrollHeight * part), part);
    // The middle of the viewport must contain a rendered row.
    await page.waitForFunction(() =>
      document.elementFromPoint(innerWidth / 2, innerHeight / 2)?.closest("[data-row]") !== null
    );
    assert(await drawn() < 60);
  }
  // Scrolling reuses row elements. An element that now shows another database must not keep the focus.
  await page.evaluate(() => scrollTo(0, 0));
  await page.waitForSelector('[data-row="0"] a');
  await page.focus('[data-row="0"] a');
  await page.evaluate(() => scrollTo(0, document.documentElement.scrollHeight / 2));
  await page.waitForFunction(() => document.activeElement === document.body);
  await page.waitForSelector(".tbody [role=row] a");
  await page.focus(".tbody [role=row] a");
  await page.keyboard.press("End");
  await waitForFocus(page, 9_999);
  // A search covers the rows that the page has not loaded, wherever the list is scrolled to.
  await page.type("input[type=search]", "-04321");
  await waitForText(page, "1 of 10,000", ".match-count");
  await waitForText(page, "catalog-04321", ".tbody");
  assertEquals(errors, []);
});

if (LONG) {
  browserTest("1,000 changes per second use less than half of the browser's main thread", async (browser) => {
    const rows = sampleFleet(10_000, Date.now());
    await using operator = serveSamples(rows);
    const { page, errors } = await openPage(browser);
    await page.goto(operator.url);
    await page.waitForSelector(".connection.live");
    const session = await page.createCDPSession();
    await session.send("Performance.enable", { timeDomain: "threadTicks" });
    const cpuMs = async () => {
      const { metrics } = await session.send("Performance.getMetrics");
      return metrics.find(({ name }) => name === "ThreadTime")!.value * 1_000;
    };
    const [cpuBefore, startedAt] = [await cpuMs(), performance.now()];
    for (let first = 0; first < 5_000; first += 250) {
      for (const row of rows.slice(first, first + 250)) {
        operator.update({ ...row, state: "Drifted", message: "changed" });
      }
      await delay(250);
    }
    const utilization = (await cpuMs() - cpuBefore) / (performance.now() - startedAt);
    assert(utilization < 0.5, `utilization was ${utilization}`);
    operator.update(sampleRow({ uid: "last", namespace: "a", name: "last-change", attention: true }));
    await waitForText(page, "last-change");
    assertEquals(errors, []);
  });
}
