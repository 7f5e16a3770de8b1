/** Registers tests that share one browser. @module */
import { buildDashboard } from "../../../tools/build_dashboard.ts";
import { openBrowser } from "./browser.ts";
import type { Browser, BrowserContext } from "./vendor.ts";

let browser: Browser;

Deno.test.beforeAll(async () => {
  await buildDashboard();
  browser = await openBrowser();
});
Deno.test.afterAll(() => browser?.close());

/** Registers a test that runs in its own browser context. */
export function browserTest(
  name: string,
  test: (context: BrowserContext, t: Deno.TestContext) => Promise<void>,
  { ignore = false } = {},
): void {
  // The connection to the browser outlives each test, which the sanitizers would report as a leak.
  Deno.test(name, { ignore, sanitizeOps: false, sanitizeResources: false }, async (t) => {
    await using context = await browser.createBrowserContext();
    await test(context, t);
  });
}
