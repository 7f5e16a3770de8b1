/** Tests the statechart's layout, as a browser draws it. */
import { assert, assertEquals } from "@std/assert";
import { allDiagrams } from "../../../src/dashboard/chart/layout.ts";
import { ARROW_WORDS } from "../../../src/dashboard/chart/overview.ts";
import { TOP_STATES } from "../../../src/resource/vocabulary.ts";
import type { DatabaseDetail, TransferView } from "../../../src/dashboard/model/responses.ts";
import { sampleDetail } from "../../unit/dashboard/ui/sample_database.ts";
import { sampleRow } from "../../unit/dashboard/ui/samples.ts";
import { openPage, waitForText } from "./browser.ts";
import { serveSamples } from "./sample_server.ts";
import { browserTest } from "./suite.ts";
import type { Page } from "./vendor.ts";

const LAPTOP = { width: 1_366, height: 650 };
const SIX_STATES = TOP_STATES.map((state) => `[data-state="${state}"]`);

/** Returns the detail of a healthy database, which last came from Drifted. */
function healthy(change: Partial<DatabaseDetail> = {}): DatabaseDetail {
  const sample = sampleDetail(sampleRow(), Date.now());
  return { ...sample, actor: "hibernating", transfers: [], activeState: "Available.inSync", ...change };
}

function transfer(change: Partial<TransferView>): TransferView {
  return { ...sampleDetail(sampleRow(), Date.now()).transfers![0]!, ...change };
}

function edgesOf(page: Page, selector: string): Promise<{ top: number; bottom: number }> {
  return page.$eval(selector, (each) => {
    const { top, bottom } = each.getBoundingClientRect();
    return { top, bottom };
  });
}

browserTest(
  "a laptop's first screen shows all six states, which a transfer does not move",
  async (browser) => {
    const details = [healthy()];
    await using operator = serveSamples([], details);
    const { page } = await openPage(browser, LAPTOP);
    await page.goto(`${operator.url}/databases/shop/orders`);
    await page.waitForSelector("svg.one .active");
    for (const selector of [...SIX_STATES, ".stats.summary", ".timeline summary"]) {
      assert(
        (await edgesOf(page, selector)).bottom <= LAPTOP.height,
        `${selector} is below the first screen`,
      );
    }

    const before = await edgesOf(page, "svg.one");
    for (
      const [activeState, change] of [
        ["Available.transferring.filling", { kind: "Restore" }],
        ["Available.transferring.stoppingWriters", { kind: "Move" }],
        ["Available.transferring.committing", { kind: "Backup" }],
        ["Available.transferring.starting", { kind: "ScheduledBackup", isScheduled: true }],
        ["Available.inSync", { result: "Complete" }],
      ] as const
    ) {
      details[0] = healthy({ actor: "running", activeState, transfers: [transfer(change)] });
      await waitForText(page, activeState, "#chart-heading");
      assertEquals(await edgesOf(page, "svg.one"), before, activeState);
    }
  },
);

browserTest("a failed or aborting transfer is shown above the chart", async (browser) => {
  const details = [healthy()];
  await using operator = serveSamples([], details);
  const { page } = await openPage(browser, LAPTOP);
  const aborting = transfer({ state: "cleaningUp", states: ["aborting", "cleaningUp", "done"] });
  for (const each of [transfer({ result: "Failed" }), aborting]) {
    details[0] = healthy({ transfers: [each] });
    await page.goto(`${operator.url}/databases/shop/orders`);
    await page.waitForSelector("svg.one");
    assert((await edgesOf(page, ".panel.transfer")).bottom < (await edgesOf(page, ".chart-panel")).top);
  }
});

browserTest("only the active state and the arrow that led to it have color or weight", async (browser) => {
  await using operator = serveSamples([], [healthy()]);
  const { page } = await openPage(browser, LAPTOP);
  const emphasized: string[] = [];
  for (const { path } of allDiagrams()) {
    await page.goto(`${operator.url}/databases/shop/orders?state=${path}`);
    await page.waitForSelector("svg.one text");
    const found = await page.$eval(
      "svg.one",
      (svg) =>
        [...svg.querySelectorAll("text, .line, .shape")].filter((each) => {
          const { color, fontWeight, strokeWidth } = getComputedStyle(each);
          return color !== getComputedStyle(svg).color || Number(fontWeight) >= 600 ||
            parseFloat(strokeWidth) > 1.5;
        }).map((each) =>
          each.closest("[data-state]")?.getAttribute("data-state") ?? each.parentElement!.textContent
        ),
    );
    emphasized.push(...new Set(found));
  }
  assertEquals(emphasized, ["Available", ARROW_WORDS["Drifted Available"], "Available.inSync"]);
});

browserTest("opening a state shows its active substate, and a live update never scrolls", async (browser) => {
  const details = [healthy()];
  const history = { ...healthy().history, goneAt: new Date().toISOString() };
  let exists = true;
  await using operator = serveSamples([], details, {
    find: () => exists ? details[0]!.row.uid : undefined,
    lastDeleted: () => history,
    kept: () => [],
  });
  const { page } = await openPage(browser, LAPTOP);
  const showsInSync = () =>
    page.waitForFunction(() => {
      const box = document.querySelector('[data-state="Available.inSync"]')?.getBoundingClientRect();
      return box && box.top >= document.querySelector(".bar")!.clientHeight && box.bottom <= innerHeight;
    });
  await page.goto(`${operator.url}/databases/shop/orders`);
  await page.locator('[data-state="Available"] .title').click();
  await showsInSync();
  await page.goto("about:blank");
  await page.goto(`${operator.url}/databases/shop/orders?state=Available`);
  await showsInSync();

  await page.evaluate(() => scrollTo(0, 0));
  details[0] = healthy({ activeState: "Available.syncingSecret" });
  await page.waitForSelector('.active[data-state="Available.syncingSecret"]');
  exists = false;
  await waitForText(page, "Finalized", "#chart-heading");
  exists = true;
  await page.waitForSelector('.active[data-state="Available.syncingSecret"]');
  // Effects run after the next paint, so let another update pass.
  details[0] = healthy();
  await page.waitForSelector('.active[data-state="Available.inSync"]');
  assertEquals(await page.evaluate(() => scrollY), 0);
});

browserTest("no text crosses the border of a box, in any diagram", async (browser) => {
  await using operator = serveSamples([]);
  const { page } = await openPage(browser, LAPTOP);
  const crossing: string[] = [];
  for (const { path } of allDiagrams()) {
    await page.goto(`${operator.url}/chart?state=${path}`);
    await page.waitForSelector("svg.diagram text");
    const texts = await page.$eval("svg.diagram", (svg) => {
      const boxes = [...svg.querySelectorAll(".shape")].map((each) => each.getBoundingClientRect());
      // A counter is a badge, which sits on a border on purpose.
      return [...svg.querySelectorAll(":not(.counter) > text")].filter((text) => {
        const { left, right, top, bottom } = text.getBoundingClientRect();
        // A line of text is taller than its letters.
        const [high, low] = [top + 3, bottom - 3];
        return boxes.some((box) => {
          const overlaps = left < box.right && right > box.left && high < box.bottom && low > box.top;
          const isInside = left >= box.left && right <= box.right && high >= box.top && low <= box.bottom;
          return overlaps && !isInside;
        });
      }).map(({ textContent }) => textContent);
    });
    crossing.push(...texts.map((text) => `${path}: ${text}`));
  }
  assertEquals(crossing, []);
});
