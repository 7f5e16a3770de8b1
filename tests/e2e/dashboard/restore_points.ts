/** Tests that a database's page leads back to its data, with real servers and the real plugin. */
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { generateX25519Identity } from "age-encryption";
import { LocalJobs } from "../../../src/kube/local_jobs/jobs.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { shellEnv } from "../../docs/run.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../unit/cli/support.ts";
import { Reader } from "../docs/reader.ts";
import { newServer, OPERATOR, sql } from "../postgres/support.ts";
import { CLASSES, SECRETS } from "../providers/cluster.ts";
import { findBinary } from "../support/kube.ts";
import { CLIENTS_PATH } from "../support/local_jobs.ts";
import { installPlugin } from "../support/plugin.ts";
import { inOrder } from "../support/steps.ts";
import { openPage, textOf, waitForText } from "./browser.ts";
import { DATABASES, startOperator } from "./operator.ts";
import { browserTest } from "./suite.ts";

browserTest("a database's page lists its restore points, and offers the best", async (browser, t) => {
  await using stack = new AsyncDisposableStack();
  const use = <T extends AsyncDisposable>(started: Promise<T>) => started.then((each) => stack.use(each));
  const [old, next] = await Promise.all([use(newServer(15)), use(newServer(18))]);
  const { path: directory } = await use(tempDirectory());
  const jobs = stack.use(
    new LocalJobs({ clock: systemClock, searchPath: CLIENTS_PATH, temporaryFolder: tmpdir() }),
  );
  const operator = await use(startOperator(jobs));
  const env = shellEnv(await installPlugin(directory), dirname(await findBinary("kubectl")));
  const reader = new Reader({ directory, env: { ...env, KUBECONFIG: operator.kubeconfig } });
  const create = (path: string, kind: string, name: string, spec: object) =>
    operator.kube("POST", path, { apiVersion: "crd.my.domain/v1", kind, metadata: { name }, spec });
  await operator.kube("POST", SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "servers" },
    data: { servers: btoa([old, next].map((server) => server.urlOf(OPERATOR)).join("\n")) },
  });
  await create(CLASSES, "ExternalDatabaseClass", "postgres", {
    provider: "postgres",
    credentialsSecretRef: { name: "servers" },
  });
  const spec = { className: "postgres", engine: "postgres", version: "15", sizeGb: 1 };
  await create(DATABASES, "ExternalDatabase", "shop", spec);
  await reader.ready("shop");
  await reader.query("CREATE TABLE orders AS SELECT 1", "shop");
  await reader.run("kubectl edb copy shop saved");

  const step = inOrder(t);
  const { page, errors } = await openPage(browser);
  await page.goto(`${operator.url}/databases/default/shop`);
  const textsOf = (selector: string) =>
    page.$$eval(selector, (all) => all.map((each) => each.textContent ?? ""));

  await step("after a move, it lists the old database and still lists the copy", async () => {
    await reader.run("kubectl edb move shop --version=18 --yes");
    await waitForText(page, "db_moved__", ".restore-points");
    assertMatch((await textsOf(".restore-points li > :first-child")).join(" "), /^db_moved__\w+ saved$/);
    assertEquals(await textsOf('.restore-points a[href="/databases/default/saved"]'), ["saved"]);
  });

  await step("after DROP DATABASE, it offers a restore command that works, and never Recreate", async () => {
    await reader.run("kubectl edb copy shop latest");
    await sql(next, `DROP DATABASE ${await reader.secret("shop-connection", "database")} WITH (FORCE)`);
    await waitForText(page, "ExternalMissing", ".lead");
    const command = await textOf(page, ".lead .command pre");
    assertEquals(command, "kubectl edb restore shop --from=latest -n default");
    assertNotMatch((await textsOf(".command")).join(), /Recreate/);
    await reader.run(`${command} --yes`);
    await reader.assertHasRow("shop");
  });

  await step("with a bucket, it shows the backup and both ages, and the class shows the bucket", async () => {
    const data = { ageIdentity: btoa(await generateX25519Identity()) };
    await operator.kube("POST", SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "key" },
      data,
    });
    await Deno.mkdir(`${directory}/bucket`);
    const backups = { url: `file://${directory}/bucket`, secretRef: { name: "key" } };
    await operator.kube("PATCH", `${CLASSES}/postgres`, { spec: { backups } });
    await eventually(
      "both ages",
      async () => (await textsOf(".restore-points .stats time")).length === 2,
      240_000,
      500,
    );
    assertMatch(await textOf(page, ".restore-points"), /backup\/.*Ki · verified/s);
    assertMatch((await textsOf(".conditions li.True")).join(), /BackedUp/);
    await page.goto(`${operator.url}/classes`);
    await waitForText(page, backups.url, "main");
  });
  assertEquals(errors, []);
});
