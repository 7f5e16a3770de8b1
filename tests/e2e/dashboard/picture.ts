/**
 * `deno task tool --lock=tests/e2e/deno.lock tests/e2e/dashboard/picture.ts`: takes docs/dashboard.png, the page as README.md shows it, from ten thousand samples.
 *
 * @module
 */
import { FakeOperator } from "../../unit/dashboard/ui/fake_operator.ts";
import { sampleFleet } from "../../unit/dashboard/ui/samples.ts";
import { buildPage } from "../../../tools/build_dashboard.ts";
import { openBrowser, openPage } from "./browser.ts";

await buildPage();
await using operator = new FakeOperator();
operator.rows = sampleFleet(10_000, Date.now());
await using browser = await openBrowser();
const { page } = await openPage(browser, { width: 1_400, height: 808 });
await page.emulateMediaFeatures([{ name: "prefers-reduced-motion", value: "reduce" }]);
await page.goto(`${operator.url}/chart`);
await page.waitForSelector("svg.all .card");
await page.screenshot({ path: new URL("../../../docs/dashboard.png", import.meta.url).pathname });
