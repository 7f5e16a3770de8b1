/**
 * Checks accessibility and layout. Set DASHBOARD_SCREENSHOTS to a folder to save a screenshot of each view.
 */
import { assertEquals } from "@std/assert";
import { axe, type BrowserContext, type Page } from "./vendor.ts";
import { serveSamples } from "./sample_server.ts";
import { sampleDetail } from "../../unit/dashboard/ui/sample_database.ts";
import { sampleFleet, sampleRow } from "../../unit/dashboard/ui/samples.ts";
import { type Display, openPage, waitForText } from "./browser.ts";
import { browserTest } from "./suite.ts";
import { LONG } from "../../support/long.ts";

interface Violation {
  readonly id: string;
  readonly impact: string | null;
  readonly nodes: readonly { readonly html: string; readonly failureSummary?: string }[];
}

async function axeViolations(page: Page): Promise<string[]> {
  // Code injected through the DevTools protocol is exempt from the Content Security Policy.
  await page.evaluate(axe.source);
  const violations = await page.evaluate(async () => {
    const { axe } = globalThis as unknown as { axe: { run(): Promise<{ violations: Violation[] }> } };
    return (await axe.run()).violations;
  });
  return violations.filter(({ impact }) => impact === "serious" || impact === "critical").map((
    { id, nodes },
  ) =>
    `${id}: ${
      nodes.slice(0, 3).map(({ html, failureSummary }) => `${html.slice(0, 200)} ${failureSummary}`).join(
        "\n",
      )
    }`
  );
}

/** A dashboard page to audit. `ready` waits until the page has loaded, and expands collapsed sections. */
type View = readonly [name: string, path: string, ready: (page: Page) => Promise<unknown>];

const VIEWS: readonly View[] = [
  ["fleet", "/", async (page) => {
    await waitForText(page, "DeletionProtected");
    await page.click(".attention .more");
  }],
  ["classes", "/classes", (page) => page.waitForSelector(".recoverable li")],
  ["chart", "/chart", (page) => page.waitForSelector("svg.all .total")],
  ["database", "/databases/shop/orders", async (page) => {
    await page.waitForSelector("svg.one .active");
    for (let i = 0; i < 4; i++) await page.keyboard.press("ArrowLeft");
    await page.waitForSelector(".step.selected");
    await page.evaluate(() => scrollTo(0, 0));
  }],
  ["reasons", "/reasons/Conflict", (page) => page.waitForSelector(".entry.selected")],
  ["opened", "/chart", async (page) => {
    await page.waitForSelector("svg.all .total");
    await page.click('.diagram-tabs a[href$="Drifted"]');
    await page.waitForSelector(".opened");
  }],
  ["stuck", "/databases/shop/stuck", async (page) => {
    await page.waitForSelector("svg.one .active");
    await page.waitForSelector(".conditions details[open]");
  }],
];

/** These are checked in only one theme and screen size. */
const SIMPLE_VIEWS: readonly View[] = [
  ["filtered", "/?detail=Drifted.spec.updating&q=o", (page) => waitForText(page, "of", ".match-count")],
  ["no-results", "/?q=nosuch", (page) => waitForText(page, "No databases")],
  ["missing", "/databases/shop/none", (page) => waitForText(page, "not found")],
  ["invalid-path", "/databases/%E0/x", (page) => waitForText(page, "not found")],
];

/** Themes and screen sizes to check. Only `test:long` uses more than the first two. */
const DISPLAYS: readonly Display[] = [
  { scheme: "light", width: 1_440, height: 900 },
  { scheme: "dark", width: 390, height: 844 },
  { scheme: "dark", width: 1_440, height: 900 },
  { scheme: "light", width: 390, height: 844 },
  { scheme: "light", width: 1_920, height: 1_080 },
];

/** Returns the words in table cells that wrap onto a second line. */
function brokenWords(page: Page): Promise<string[]> {
  return page.$$eval(
    "th, td:not(.long), td p",
    (cells) =>
      cells.flatMap((cell) => [...cell.childNodes]).flatMap((node) =>
        [...(node.nodeValue ?? "").matchAll(/\w+/g)].filter((match) => {
          const range = new Range();
          range.setStart(node, match.index);
          range.setEnd(node, match.index + match[0].length);
          return range.getClientRects().length > 1;
        }).map(([word]) => word)
      ),
  );
}

/** Returns the counts, links and messages that do not fit the screen or their container. */
function cutOff(page: Page): Promise<string[]> {
  return page.$$eval(
    ".diagram :is(.total, .counter), .bar nav, .attention li p, .lead, .note",
    (all) =>
      all.filter((each) =>
        each.getBoundingClientRect().right > innerWidth ||
        each instanceof HTMLElement && each.scrollWidth > each.clientWidth
      ).map((each) => each.textContent),
  );
}

async function inspect(browser: BrowserContext, url: string, folder: string | undefined): Promise<string[]> {
  const found: string[] = [];
  for (const display of LONG ? DISPLAYS : DISPLAYS.slice(0, 1)) {
    const { page, errors } = await openPage(browser, display);
    for (const [name, path, ready] of display === DISPLAYS[0] ? [...VIEWS, ...SIMPLE_VIEWS] : VIEWS) {
      await page.goto(url + path);
      await page.waitForSelector(".connection.live");
      await ready(page);
      const where = `${name}, ${display.scheme}, ${display.width} wide`;
      found.push(...(await axeViolations(page)).map((fault) => `${where}: ${fault}`));
      const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      if (wide > 0) found.push(`${where}: ${wide} pixels wider than the screen`);
      found.push(...(await cutOff(page)).map((text) => `${where}: "${text}" is cut off`));
      found.push(...(await brokenWords(page)).map((word) => `${where}: "${word}" is split across lines`));
      if (folder) {
        await page.screenshot({
          fullPage: name === "stuck",
          path: `${folder}/${name}-${display.scheme}-${display.width}.png`,
        });
      }
    }
    found.push(...errors);
    await page.close();
  }
  return found;
}

browserTest(
  "no view has serious accessibility violations, overflow or broken words in tables",
  async (browser) => {
    const now = Date.now();
    const row = sampleRow({
      uid: "orders",
      used: "7.4Gi",
      state: "Drifted",
      detail: "Drifted.spec.updating",
    });

    const detail = sampleDetail(row, now);
    const stuck = sampleDetail({
      ...row,
      uid: "stuck",
      name: "stuck",
      ready: "False",
      reason: "SecretConflict",
      message: "Secret stuck-connection exists and belongs to something else.",
      attention: true,
    }, now);
    await using operator = serveSamples(sampleFleet(4_000, now), [detail, stuck]);
    assertEquals(await inspect(browser, operator.url, Deno.env.get("DASHBOARD_SCREENSHOTS")), []);
  },
  { ignore: !LONG },
);
