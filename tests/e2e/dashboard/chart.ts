/** Tests the statechart's layout, as a browser draws it. */
import { assert, assertEquals } from "@std/assert";
import { allDiagrams } from "../../../src/dashboard/chart/layout.ts";
import type { DatabaseDetail } from "../../../src/dashboard/model/responses.ts";
import { sampleDetail } from "../../unit/dashboard/ui/sample_database.ts";
import { sampleRow } from "../../unit/dashboard/ui/samples.ts";
import { openPage, waitForText } from "./browser.ts";
import { serveSamples } from "./sample_server.ts";
import { browserTest } from "./suite.ts";

const LAPTOP = { width: 1_366, height: 650 };

browserTest(
  "a laptop's first screen shows the active state, which a backup does not move",
  async (browser) => {
    const idle: DatabaseDetail = {
      ...sampleDetail(sampleRow(), Date.now()),
      actor: "hibernating",
      transfers: [],
      activeState: "Available.inSync",
    };
    const details = [idle];
    await using operator = serveSamples([], details);
    const { page } = await openPage(browser, LAPTOP);
    await page.goto(`${operator.url}/databases/shop/orders`);
    await page.waitForSelector("svg.one .active");
    const bottomOf = (selector: string) =>
      page.$eval(selector, (each) => each.getBoundingClientRect().bottom);
    for (const selector of ["svg.one .active", ".stats.summary", ".timeline summary"]) {
      assert(await bottomOf(selector) <= LAPTOP.height, `${selector} is below the first screen`);
    }

    const before = await bottomOf("svg.one");
    details[0] = { ...idle, actor: "running", activeState: "Available.transferring.committing" };
    await waitForText(page, details[0].activeState, "#chart-heading");
    assertEquals(await bottomOf("svg.one"), before);
  },
);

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
