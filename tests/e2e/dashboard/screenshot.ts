/**
 * Regenerates docs/dashboard.png. Run `deno task tool --lock=tests/e2e/deno.lock
 * tests/e2e/dashboard/screenshot.ts`.
 *
 * @module
 */
import { serveSamples } from "./sample_server.ts";
import { sampleFleet } from "../../unit/dashboard/ui/samples.ts";
import { buildDashboard } from "../../../tools/build_dashboard.ts";
import { openBrowser, openPage } from "./browser.ts";

await buildDashboard();
await using operator = await serveSamples(sampleFleet(10_000, Date.now()));
await using browser = await openBrowser();
const { page } = await openPage(browser, { width: 1_400, height: 990 });
await page.emulateMediaFeatures([{ name: "prefers-reduced-motion", value: "reduce" }]);
await page.goto(`${operator.url}/chart`);
await page.waitForSelector(".diagram .total");
await page.screenshot({ path: new URL("../../../docs/dashboard.png", import.meta.url).pathname });
