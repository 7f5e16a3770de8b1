/** Tests that the dashboard shows every problem with its cause, and invents none. */
import { assert, assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import type { FleetRow } from "../../../src/dashboard/model/fleet.ts";
import { eventually } from "../../support/eventually.ts";
import { sampleDetail } from "../../unit/dashboard/ui/sample_database.ts";
import { sampleRow, sampleSummary } from "../../unit/dashboard/ui/samples.ts";
import { newServer, OPERATOR } from "../postgres/support.ts";
import { parseManifests } from "../support/helm.ts";
import { inOrder } from "../support/steps.ts";
import { openPage, textOf, waitForText } from "./browser.ts";
import { DATABASES, startOperator, TIMEOUT_MS } from "./operator.ts";
import { serveSamples } from "./sample_server.ts";
import { browserTest } from "./suite.ts";

const PHONE = { width: 360, height: 740 };
const QUIET = { ...sampleSummary([]), accounts: [], orphans: 0 };

browserTest("one outage is listed before many lesser problems, and none is left out", async (browser) => {
  const lesser = [
    "InvalidSpec",
    "NotAllowed",
    "Conflict",
    "CopyFailed",
    "ClassMissing",
    "CreateFailed",
    "DatabaseExists",
  ];
  const row = (name: string, change: Partial<FleetRow>) =>
    sampleRow({ uid: name, name, message: `The cause of ${name}.`, ...change });
  const rows = [
    ...lesser.flatMap((reason) =>
      [1, 2, 3, 4].map((n) =>
        row(`${reason}-${n}`, { state: "Pending", ready: "False", reason, attention: true })
      )
    ),
    row("drifted", {
      attention: true,
      synced: { status: "False", reason: "DriftReported", message: "The cause of drifted." },
      overQuota: { reason: "QuotaExceeded", message: "It is also too large." },
    }),
    row("unreachable", { ready: "Unknown", reason: "ProviderUnavailable" }),
    row("stopped", { ready: "False", reason: "DatabaseStopped", attention: true }),
  ];
  await using operator = serveSamples(rows, [], { summary: () => QUIET, orphans: () => [] });
  const { page, errors } = await openPage(browser, PHONE);
  await page.goto(operator.url);
  await page.waitForSelector(".attention article");
  assertEquals(await page.$$eval(".attention h3 a", (all) => all.map((each) => each.textContent)), [
    ...["DatabaseStopped", "ProviderUnavailable", ...lesser.toSorted(), "DriftReported", "QuotaExceeded"],
  ]);
  await page.$$eval(".attention button", (all) => all.forEach((button) => button.click()));
  for (const { message } of rows) await waitForText(page, message, ".attention");
  assertEquals(errors, []);
});

browserTest("a database's page opens with the progress that its Ready condition reports", async (browser) => {
  const message = "Copying staging/orders: 120Mi of about 200Mi.";
  const row = sampleRow({ state: "Creating", ready: "False", reason: "Copying", message });
  await using operator = serveSamples([], [sampleDetail(row)]);
  const { page } = await openPage(browser, PHONE);
  await page.goto(`${operator.url}/databases/shop/orders`);
  await waitForText(page, message, ".lead");
  assert(await page.$eval(".lead", (lead) => lead.getBoundingClientRect().bottom < innerHeight));
});

browserTest(
  "a database's page starts with its summary, and shows the active state legibly",
  async (browser) => {
    const row = sampleRow({ state: "Drifted", detail: "Drifted.spec.updating" });
    await using operator = serveSamples([], [sampleDetail(row)]);
    for (const display of [{ width: 1_440, height: 900 }, PHONE]) {
      const { page } = await openPage(browser, display);
      await page.goto(`${operator.url}/databases/shop/orders`);
      await page.waitForFunction(() => {
        const title = document.querySelector(".diagram .active .title")?.getBoundingClientRect();
        return title && title.left > 0 && title.right < innerWidth && title.height > 14;
      });
      assert(await page.$eval(".summary", (summary) => summary.getBoundingClientRect().bottom < innerHeight));
    }
  },
);

browserTest("the dashboard reports classes and databases on a PostgreSQL server", async (browser, t) => {
  await using cleanup = new AsyncDisposableStack();
  const server = cleanup.adopt(await newServer(16), (server) => server.stop());
  const operator = cleanup.use(await startOperator());
  const step = inOrder(t);
  const { page, errors } = await openPage(browser);
  const create = (kind: string, name: string, spec: object) =>
    operator.kube(
      "POST",
      kind === "ExternalDatabase" ? DATABASES : "/apis/crd.my.domain/v1/externaldatabaseclasses",
      {
        apiVersion: "crd.my.domain/v1",
        kind,
        metadata: { name },
        spec,
      },
    );
  const createClass = (name: string, spec: object) =>
    create("ExternalDatabaseClass", name, { provider: "postgres", credentialsSecretRef: { name }, ...spec });
  const createDatabase = (name: string, spec: object) =>
    create("ExternalDatabase", name, {
      className: "shared",
      engine: "postgres",
      version: "16",
      sizeGb: 1,
      ...spec,
    });
  const until = (what: string, holds: (rows: readonly FleetRow[]) => boolean) =>
    eventually(what, async () => holds(await operator.rows()), TIMEOUT_MS, 100);
  await operator.kube("POST", "/api/v1/namespaces/default/secrets", {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "shared" },
    data: { servers: btoa(server.urlOf(OPERATOR)) },
  });
  await createClass("shared", { allowed: { extensions: ["citext"] } });
  await createDatabase("shop", { extensions: ["citext"], users: [{ name: "reports", access: "ReadOnly" }] });
  await createDatabase("undo", {});
  await createDatabase("archive", { deletionPolicy: "Retain", databaseName: "archive" });
  await until(
    "all are in sync",
    (rows) => rows.filter((row) => row.ready === "True" && row.synced?.status === "True").length === 6,
  );

  await step(
    "an idle database looks healthy, and shows its usage, its Secrets and how to connect",
    async () => {
      const { row } = await operator.detail("shop");
      await eventually("the actor is idle", () => operator.hibernate(row.uid), TIMEOUT_MS, 50);
      await page.goto(`${operator.url}/databases/default/shop`);
      await page.waitForSelector(".conditions.tone-success");
      assertEquals(await page.$$eval(".status-line .flag, .fields tr.unknown", (all) => all.length), 0);
      assertStringIncludes(await textOf(page, ".fields"), "citext");
      assertEquals((await page.$eval("main", (main) => main.innerText)).match(/Ready/g), ["Ready"]);
      await waitForText(page, "hibernating", ".actor");
      for (const text of ["Mi of 1Gi", "kubectl edb connect shop -n default", "shop-connection"]) {
        await waitForText(page, text, ".summary");
      }
      await waitForText(page, "ReadOnly", ".secrets");
    },
  );

  await step("a database over its quota, or with an unsupported engine, needs attention", async () => {
    await page.goto(operator.url);
    await page.waitForSelector(".attention.healthy");
    operator.cloud.edit((await operator.detail("orders")).row.providerId!, { usedGb: 21 });
    await createDatabase("typo", { engine: "postgress" });
    for (const text of ["QuotaExceeded", "postgress"]) await waitForText(page, text, ".attention");
    await waitForText(page, "postgress", '[data-row="0"] .c-condition');
    await waitForText(page, "21Gi of 20Gi", '[data-row="1"] .usage.danger');
    await page.click('[data-row="1"] a');
    await waitForText(page, "21", ".lead.tone-warning");
  });

  await step("a class lists its servers, and its locked and retained databases", async () => {
    for (const name of ["undo", "archive"]) await operator.kube("DELETE", `${DATABASES}/${name}`);
    await until("both are gone", (rows) => rows.length === 5);
    await page.click('.bar a[href="/classes"]');
    await waitForText(page, `127.0.0.1:${server.port}`, ".servers");
    await waitForText(page, "default/undo", ".class:has(.servers) .recoverable");
    await waitForText(page, "default/archive", ".class:has(.servers) .retained");
    assertEquals(await page.$$eval(".recoverable li, .retained li", (all) => all.length), 2);
  });

  await step("a deleted database is found by a search, and its manifest undeletes it", async () => {
    for (const [query, found] of [["q=undo", 1], ["q=archive", 0], ["namespace=other", 0]] as const) {
      await page.goto(`${operator.url}/?${query}`);
      await page.waitForSelector(".no-results");
      assertEquals((await page.$$(".recoverable li")).length, found, query);
    }
    await page.goto(operator.url);
    await page.locator(".recoverable a").click();
    await waitForText(page, "(in 7 d)", ".recoverable:has(pre) h2");
    await waitForText(page, "Deleted, and kept", ".timeline");
    await operator.kube("POST", DATABASES, parseManifests(await textOf(page, ".recoverable pre"))[0]);
    await page.waitForSelector(".conditions.tone-success");
  });

  await step("the history reads as a timeline, with the detail folded and nothing red", async () => {
    await operator.patch("undo", { metadata: { annotations: { [ANNOTATION.rotatePassword]: "1" } } });
    for (const text of ["Created", "Deleted, and kept", "Undeleted", "Password rotated"]) {
      await waitForText(page, text, ".timeline");
    }
    assertNotMatch(
      await page.$eval(".timeline", (all) => (all as HTMLElement).innerText),
      /unrecorded|\/status/,
    );
    assertStringIncludes(await textOf(page, ".timeline"), "notFound");
    assertEquals(await textOf(page, ".timeline .danger"), "");
  });

  await step("a blocked database shows no progress and no connect command", async () => {
    await createDatabase("taken", { databaseName: "archive" });
    await page.goto(`${operator.url}/databases/default/taken`);
    await waitForText(page, "Stalled", ".status-line");
    assertNotMatch(await textOf(page, ".actor"), /Next action/);
    assertEquals(await textOf(page, ".summary .command"), "");
  });

  await step("a failing class shows its cause, even if no resource uses it", async () => {
    await page.goto(`${operator.url}/classes`);
    await createClass("no-secret", {});
    await createClass("invalid", { parameters: { connectionLimit: "plenty" } });
    await server.halt();
    await page.waitForSelector(".servers .danger");
    for (const path of ["/classes", "/"]) {
      await page.click(`.bar nav a[href="${path}"]`);
      const where = path === "/" ? ".attention" : "main";
      for (const text of ["CredentialsMissing", "connectionLimit", `:${server.port}`]) {
        await waitForText(page, text, where);
      }
      assertNotMatch(await textOf(page, "main"), /postgres(ql)?:\/\//);
      assert(!(await textOf(page, "main")).includes(OPERATOR.password));
    }
  });

  await step("the databases of a stopped server count as down, and are not called Available", async () => {
    await waitForText(page, "2", ".tile.danger b");
    await page.click(".tile.danger");
    await waitForText(page, "Showing 2 of");
    assertNotMatch(await textOf(page, ".tbody"), /Available/);
    await page.goto(`${operator.url}/chart`);
    await waitForText(page, "2 down", '.down[data-state="Available"]');
  });
  assertEquals(errors, []);
});
