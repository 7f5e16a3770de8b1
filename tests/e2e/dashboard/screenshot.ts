/**
 * Regenerates docs/images/dashboard.png from a real run: an actor crashes, and then restores its database from a copy.
 * Run `deno task tool --lock=tests/e2e/deno.lock tests/e2e/dashboard/screenshot.ts`.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { buildDashboard } from "../../../tools/build_dashboard.ts";
import { openBrowser, openPage, waitForText } from "./browser.ts";
import { startShop } from "./shop.ts";

await buildDashboard();
await using stack = new AsyncDisposableStack();
const { operator, reader, addBucket } = await startShop(stack);
const { page } = await openPage(stack.use(await openBrowser()), { width: 1_366, height: 782 });
await page.emulateMediaFeatures([{ name: "prefers-reduced-motion", value: "reduce" }]);
await page.goto(`${operator.url}/databases/default/shop`);

await reader.query("CREATE TABLE products AS SELECT 1 AS id", "shop");
await addBucket();
await page.waitForSelector(".summary ::-p-text(Last verified)", { timeout: 120_000 });
await operator.crash("shop");
await waitForText(page, "Actor restarted", ".timeline");
// Enough data for the restore to take several seconds.
await reader.query("CREATE TABLE orders AS SELECT generate_series(1, 5000000) AS id", "shop");
await reader.run("kubectl edb copy shop before-migration");
const restored = reader.run("kubectl edb restore shop --from=before-migration --yes");
await page.waitForFunction(
  () => (document.querySelector<HTMLProgressElement>("[aria-label=Restore] progress")?.value ?? 0) > 0.3,
  { timeout: 120_000 },
);
await page.screenshot({
  path: fileURLToPath(new URL("../../../docs/images/dashboard.png", import.meta.url)),
});
await restored;
