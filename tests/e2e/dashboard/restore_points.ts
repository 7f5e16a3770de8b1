/** Tests that a database's page leads back to its data, with real servers and the real plugin. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { sql } from "../postgres/support.ts";
import { inOrder } from "../support/steps.ts";
import { openPage, textOf, waitForText } from "./browser.ts";
import { startShop } from "./shop.ts";
import { browserTest } from "./suite.ts";

browserTest("a database's page lists its restore points, and offers the best", async (browser, t) => {
  await using stack = new AsyncDisposableStack();
  const { operator, reader, jobs, old, next, addBucket } = await startShop(stack);
  await reader.query("CREATE TABLE orders AS SELECT 1", "shop");
  await reader.run("kubectl edb copy shop saved");

  const step = inOrder(t);
  const { page, errors } = await openPage(browser);
  await page.goto(`${operator.url}/databases/default/shop`);
  const textsOf = (selector: string) =>
    page.$$eval(selector, (all) => all.map((each) => each.textContent ?? ""));

  await step("a move shows its servers, its progress and its state, and then its result", async () => {
    // The Job seems to run until the page has been checked.
    const get = jobs.get.bind(jobs);
    jobs.get = async (...request) => {
      const job = await get(...request);
      return job?.phase === "Succeeded" ? { phase: "Running" } : job;
    };
    const checkPage = async () => {
      await page.waitForSelector('.transfer progress[value^="0."]', { timeout: 240_000 });
      assertEquals(await textsOf(".transfer h2, .track [aria-current]"), ["Move", "loading"]);
      assertMatch((await textsOf(".transfer .end")).join(), new RegExp(`:${old.port}.*:${next.port}`));
      assertEquals(await textsOf(".track li:not(.passed):has(.no-return) span"), ["committing"]);
      await page.locator(".transfer a").click();
      await page.waitForSelector('.active[data-state="transfer.filling"]');
    };
    await Promise.all([
      reader.run("kubectl edb move shop --version=18 --yes"),
      checkPage().finally(() => jobs.get = get),
    ]);
    await waitForText(page, "Complete", ".transfer.ended");
    assertEquals(await textsOf(".transfer progress, .track"), []);
    await waitForText(page, `Moved the database to 127.0.0.1:${next.port}`, ".timeline");
    assertNotMatch((await textsOf(".timeline summary")).join(), /[{}]/);
  });

  await step("after a move, it lists the old database and still lists the copy", async () => {
    await waitForText(page, "moved/", ".restore-points");
    assertMatch((await textsOf(".restore-points li > :first-child")).join(" "), /^moved\/\S+ saved$/);
    assertEquals(await textsOf('.restore-points a[href="/databases/default/saved"]'), ["saved"]);
  });

  await step("after DROP DATABASE, it offers a restore command that works, and never Recreate", async () => {
    await reader.run("kubectl edb copy shop latest");
    await sql(next, `DROP DATABASE ${await reader.secret("shop-connection", "database")} WITH (FORCE)`);
    await waitForText(page, "ExternalMissing", ".lead");
    assertEquals(await textsOf(".panel.transfer"), []);
    const command = await textOf(page, ".lead .command pre");
    assertEquals(command, "kubectl edb restore shop --from=latest -n default");
    assertNotMatch((await textsOf(".command")).join(), /Recreate/);
    await reader.run(`${command} --yes`);
    await reader.assertHasRow("shop");
  });

  await step("with a bucket, it shows the backup and both ages, and the class shows the bucket", async () => {
    assertEquals(await textsOf(".last-backup time"), []);
    const url = await addBucket();
    await eventually(
      "both ages",
      async () => /(ago|now)Last verified/.test(await textOf(page, ".summary")),
      240_000,
      500,
    );
    assertMatch(await textOf(page, ".restore-points"), /backup\/.*Ki · verified/s);
    assertMatch((await textsOf(".conditions li.True")).join(), /BackedUp/);
    await page.goto(operator.url);
    await page.locator('select:has([value="ok"])').fill("ok");
    await waitForText(page, "Showing", ".match-count");
    await waitForText(page, "default/shop", ".tr:has(.last-backup time)");
    await page.goto(`${operator.url}/classes`);
    await waitForText(page, url, "main");
  });
  assertEquals(errors, []);
});
