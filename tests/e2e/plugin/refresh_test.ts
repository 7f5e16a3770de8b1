/** Runs the example's nightly refresh with its own Role, but without a pod. ../node/pipelines_test.ts runs it in one. */
import { cp } from "node:fs/promises";
import { dirname } from "node:path";
import { assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { shellEnv, startShell } from "../../docs/run.ts";
import { blockWith, read, ROOT } from "../../docs/support.ts";
import { client } from "../deploy/support.ts";
import { isSleeping, startRig } from "../move/rig.ts";
import { leftovers, OPERATOR, sql } from "../postgres/support.ts";
import { accountKubeconfig } from "../support/account.ts";
import { succeeds } from "../support/helm.ts";
import { Namespace, until } from "../support/namespace.ts";
import { CUSTOMERS, GRANT, PIPELINES, SCRUBBED } from "../support/pipelines.ts";
import { run } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";

const SCRUB = await read("examples/pipelines/refresh/scrub.sql");

Deno.test("the nightly refresh leaves staging with its old data or a fully scrubbed copy", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  const { kube, to: server } = rig;
  const [production, staging] = [new Namespace(kube, "production"), new Namespace(kube, "staging")];
  const directory = await Deno.makeTempDir({ dir: kube.dir });
  await cp(`${ROOT}examples/pipelines`, directory, { recursive: true });
  for (const file of ["staging.yaml", "refresh/incoming.yaml"]) {
    const manifest = await read(`examples/pipelines/${file}`);
    await Deno.writeTextFile(
      `${directory}/${file}`,
      manifest.replace("Name: postgres", "Name: shared").replace('"16"', '"18"'),
    );
  }

  /** Creates the namespace with the Job's account, and returns an environment in which kubectl uses both. */
  const installIn = async (namespace: Namespace) => {
    await client(kube).ok(`create namespace ${namespace.name}`);
    await namespace.kubectl(`apply -f ${directory}/refresh/rbac.yaml -f ${directory}/staging.yaml`);
    const KUBECONFIG = await accountKubeconfig(kube, namespace.name, "orders-refresh");
    await client(kube, KUBECONFIG).ok(`config set-context --current --namespace=${namespace.name}`);
    await namespace.ready("orders-staging");
    return { ...shellEnv(`${kube.dir}/bin`, dirname(kube.kubectlBin)), KUBECONFIG };
  };
  const [inProduction, inStaging] = await Promise.all([installIn(production), installIn(staging)]);
  const refresh = async (scrub = SCRUB, env = inStaging) => {
    await Deno.writeTextFile(`${directory}/refresh/scrub.sql`, scrub);
    return await run("bash", [`${directory}/refresh/refresh.sh`], { env, timeoutMs: 240_000 });
  };
  const startRefresh = () =>
    startShell("bash refresh/refresh.sh; echo SUCCEEDED", { directory, env: inStaging });

  await production.provision("orders", { className: "shared", version: "18" });
  // Each check uses the first URI, so it also shows that staging has kept its Secret.
  const productionUri = (await production.secret("orders-connection"))!.uri!;
  const stagingUri = (await staging.secret("orders-staging-connection"))!.uri!;
  const query = async (uri: string, text: string) =>
    (await succeeds(run("psql", ["-XAtc", text, uri]))).trim();
  await query(productionUri, CUSTOMERS);
  await query(stagingUri, "CREATE TABLE customers AS SELECT 'old'");
  const assertStagingHas = async (customers: string) => {
    assertEquals(await query(stagingUri, "TABLE customers"), customers);
    assertEquals((await staging.list()).map(({ metadata }) => metadata.name), ["orders-staging"]);
    assertEquals((await leftovers(server)).filter((name) => name.includes("incoming")), []);
  };

  await step("without a grant, it fails with the cause", async () => {
    const { code, stderr } = await refresh();
    assertEquals(code, 1);
    assertStringIncludes(stderr, "copyGrants");
    await assertStagingHas("old");
    await rig.configure(undefined, GRANT.spec);
  });

  await step(
    "in production's namespace, it changes nothing, and its Role cannot reach production",
    async () => {
      assertEquals((await refresh(SCRUB, inProduction)).code, 1);
      assertEquals((await production.list()).map(({ status }) => status?.transfer), [undefined, undefined]);
      const job = client(kube, inProduction.KUBECONFIG);
      const forbidden = [
        ...["patch", "update", "delete"].map((verb) => `${verb} edb/orders`),
        "deletecollection edb",
        "delete edb/orders-staging",
        "get secret/orders-connection",
        "list secrets",
      ];
      for (const action of forbidden) {
        assertEquals(
          (await job.run(`auth can-i ${action}`)).stdout,
          "no\n",
          action,
        );
      }
      await job.ok("auth can-i patch edb/orders-staging");
    },
  );

  const badScrubs = {
    "has no statements": `-- To do\n/* ${SCRUB} */\n`,
    "fails in the middle": "TRUNCATE sessions;\nUPDATE customers SET id = NULL;\nSELECT 1;",
    "cannot see all rows": `ALTER TABLE customers ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
      ${SCRUB} ALTER TABLE customers DISABLE ROW LEVEL SECURITY, NO FORCE ROW LEVEL SECURITY;`,
  };
  for (const [problem, scrub] of Object.entries(badScrubs)) {
    await step(`a scrub that ${problem} keeps the rows out of staging and the log`, async () => {
      const { code, stdout, stderr } = await refresh(scrub);
      await assertStagingHas("old");
      assertEquals([code !== 0, stderr.includes("scrub.sql")], [true, true], stderr);
      assertNotMatch(stdout + stderr, /Lovelace/);
    });
  }

  await step("a policy that names a role stops the refresh", async () => {
    await sql(server, "CREATE ROLE analyst");
    await query(productionUri, "CREATE POLICY named ON customers TO analyst USING (true)");
    const { code, stderr } = await refresh();
    assertEquals([code, stderr.includes("named")], [1, true], stderr);
    await assertStagingHas("old");
    await query(productionUri, "DROP POLICY named ON customers");
  });

  await step("the next night succeeds, with production's timeout, path and forced row security", async () => {
    await sql(server, `ALTER ROLE "${OPERATOR.user}" BYPASSRLS`);
    const { database } = (await production.secret("orders-connection"))!;
    await query(
      productionUri,
      `CREATE SCHEMA shop; ALTER TABLE customers SET SCHEMA shop;
      ALTER TABLE shop.customers ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
      CREATE POLICY everyone ON shop.customers USING (true);
      CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
      CREATE CONSTRAINT TRIGGER audit AFTER UPDATE ON shop.customers INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION audit();
      ALTER DATABASE ${database} SET search_path = shop, public; ALTER DATABASE ${database} SET statement_timeout = '1min';
      ALTER DATABASE ${database} SET transaction_timeout = '1min'`,
    );
    const orders_staging = (await staging.secret("orders-staging-connection"))!.database!;
    await query(stagingUri, await blockWith(PIPELINES, "SET search_path", { orders_staging }));

    const hasNoTimeout =
      "DO $$ BEGIN ASSERT current_setting('statement_timeout') = '0' AND current_setting('transaction_timeout') = '0'; END $$;";
    await succeeds(
      refresh((await blockWith(PIPELINES, "NO FORCE")).replace(/^--.*/m, () => SCRUB + hasNoTimeout)),
    );
    await assertStagingHas(SCRUBBED);
    assertEquals(await query(stagingUri, "SELECT row_security_active('customers')"), "t");
  });

  await step("a run waits for the restore of one that was killed, and then makes its own copy", async () => {
    await sql(server, "CREATE ROLE hold");
    {
      await using _killed = startRefresh();
      await until("the restore waits", () => isSleeping(server), 180_000);
    }
    await query(productionUri, "UPDATE customers SET id = 2");
    await using next = startRefresh();
    await until("the next run waits", () => next.output().includes("running transfer"));
    await sql(server, "DROP ROLE hold");
    await next.finished;
    assertStringIncludes(next.output(), "SUCCEEDED");
    await assertStagingHas(SCRUBBED.replaceAll("1", "2"));
    const { transferHistory } = (await staging.ready("orders-staging")).status!;
    assertEquals(transferHistory!.map(({ phase }) => phase), Array(3).fill("Complete"));
    assertEquals(await query(productionUri, "SELECT name FROM customers"), "Ada Lovelace");
  });
});
