/** Follows the guide to extensions with the production class and the real pgvector. The developer has only the role `edit`. @module */
import { dirname } from "node:path";
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { linePattern, shellEnv } from "../../docs/run.ts";
import { blockWith, codeBlocks, read, readSection } from "../../docs/support.ts";
import { startOperator } from "../../support/operator_process.ts";
import { backupsIn } from "../../support/points.ts";
import { tempDirectory } from "../../support/subprocess.ts";
import { newServer, OPERATOR, sql } from "../postgres/support.ts";
import { installCrd } from "../support/crd.ts";
import { applyAll, parseManifests, renderRbac, succeeds } from "../support/helm.ts";
import { startKube } from "../support/kube.ts";
import { INSTALLATIONS, operatorJobs } from "../support/local_jobs.ts";
import { Namespace, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { installPlugin } from "../support/plugin.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { run } from "../support/process.ts";
import { startS3 } from "../support/s3.ts";
import { inOrder } from "../support/steps.ts";
import { addTenants } from "../support/tenants.ts";
import { ProductionFiles } from "./production_files.ts";
import { Reader } from "./reader.ts";
import { STOCK } from "../support/server_settings.ts";

const GUIDE = "docs/tasks/developer/use-extensions.md";
const CLASS = "examples/production/class.yaml";
const PROGRAMS = `${INSTALLATIONS}/18/bin`;

/** Copies pgvector from the full installation, because the server's build from npm lacks it. */
async function addPgvector({ dir }: PostgresServer): Promise<void> {
  const script = `cp "$("$0/pg_config" --pkglibdir)/vector.so" "$(dirname "$(find "$1" -name pg_trgm.so)")"
    cp "$("$0/pg_config" --sharedir)"/extension/vector* "$(dirname "$(find "$1" -name pg_trgm.control)")"`;
  await succeeds(run("sh", ["-ec", script, PROGRAMS, `${dir}/native`]));
}

Deno.test("the guides lead from the README's manifests to a restored database with pgvector", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const use = <T extends AsyncDisposable>(started: Promise<T>) => started.then((each) => stack.use(each));
  const [kube, server, s3, { path: directory }] = await Promise.all([
    use(startKube()),
    use(newServer(18, STOCK)),
    use(startS3()),
    use(tempDirectory()),
  ]);
  await Promise.all([installCrd(kube), addPgvector(server)]);
  const ns = new Namespace(kube, "default");
  const bucket = await s3.newBucket();
  const secret = (name: string, stringData: object) => ({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace: ns.name, name },
    stringData,
  });
  await applyAll(kube, [
    ...(await renderRbac()).filter(({ kind }) => kind === "ClusterRole"),
    secret("postgres-servers", { servers: server.urlOf(OPERATOR) }),
    secret("backups", bucket.secret),
  ]);
  const jobs = operatorJobs(kube.dir);
  stack.use(
    startOperator(kube.kubeconfig, [jobs.flag, "--poll-interval=10s", "--leader-elect=false"], jobs.launch),
  );
  const env = {
    ...shellEnv(await installPlugin(directory), dirname(kube.kubectlBin), PROGRAMS),
    KUBECONFIG: kube.kubeconfig,
    ADMIN_URI: server.url,
  };
  const administrator = new Reader({ directory, env });
  const developer = administrator.withKubeconfig(await addTenants(kube, ns.name));
  const specWith = (extensions: string[]) => ({ version: "18", backupPolicy: "None", extensions });

  await step("the README's manifests give the table that it shows", async () => {
    const [database, ofClass, table] = codeBlocks(await readSection("README.md", "What it looks like"));
    await applyAll(kube, parseManifests(ofClass!.text.replace("my-bucket", bucket.name)));
    await applyAll(kube, parseManifests(database!.text));
    await ns.waitFor("my-database", ({ status }) => status?.lastBackupAt !== undefined);
    const printed = await developer.run("kubectl get edb");
    for (const line of table!.text.trim().split("\n")) {
      assertMatch(printed, linePattern(line.replace(/\d\S*/g, "…")));
    }
    await developer.run("kubectl delete edb my-database");
  });

  await step("each extension of the production class installs without an administrator", async () => {
    const files = await ProductionFiles.copyTo(directory, { bucket: bucket.name });
    await files.uncomment("class", "annotations");
    await administrator.run(`kubectl apply -f ${CLASS}`);
    await developer.follow("docs/tasks/developer/create-and-connect.md", "Create the database");
    await developer.follow(GUIDE, "Install a trusted extension");

    const { extensions } = parseManifests(await read(CLASS))[0]!.spec.allowed;
    await ns.provision("trusted", specWith(extensions));
    const installed = await developer.query("SELECT extname FROM pg_extension", "trusted");
    assertEquals(new Set(installed.split("\n")), new Set(["plpgsql", ...extensions]));
  });

  await step("an administrator gives pgvector to a used, a blocked and a later database", async () => {
    // Allow vector before the template exists, so that a new database is blocked. The guide later overwrites this patch.
    await administrator.run(
      "kubectl patch edbclass postgres --type=merge -p 'spec: {allowed: {extensions: [pg_trgm, vector]}}'",
    );
    await ns.apply("blocked", specWith(["vector"]));
    const blocked = await ns.reaches("blocked", "Ready", "False/ProvisioningBlocked");
    await administrator.follow(GUIDE, "Extensions that need an administrator", {
      DATABASE: await developer.secret("orders-connection", "database"),
    });
    assertEquals(await ns.secret("blocked-connection"), undefined);
    await administrator.run(await blockWith(GUIDE, "${DATABASE"), {
      DATABASE: /db_default_blocked_\w+/.exec(messageOf(blocked, "Ready"))![0],
    });
    await developer.run("kubectl edb reconcile blocked");
    await ns.provision("later", specWith(["vector"]));
    for (const name of ["orders", "blocked", "later"]) {
      assertEquals(await developer.query("SELECT '[1]'::vector", name), "[1]");
    }
  });

  await step("a backup restores the rows and the indexes of both extensions", async () => {
    await developer.follow(GUIDE, "Use pgvector");
    await developer.follow(GUIDE, "Check that a backup restores");
    assertEquals(await developer.query("SELECT count(*) FROM pg_indexes WHERE tablename = 'products'"), "2");
  });

  await step("the backup also restores after the recovery window has ended", async () => {
    const POINT = `backup/${backupsIn((await ns.get("orders"))!.status)!.at(-1)!.id}`;
    const database = await developer.secret("orders-connection", "database");
    await developer.follow("docs/tasks/developer/delete.md", "Erase the data now");
    const select = `SELECT 1 FROM pg_database WHERE datname = '${database}'`;
    await until("the database is dropped", async () => (await sql(server, select)).length === 0);

    const page = "docs/tasks/developer/get-data-back.md";
    const [list, restore] = codeBlocks(await readSection(page, "The recovery window has ended"));
    assertStringIncludes(await developer.run(list!.text), POINT);
    assertEquals(await developer.query("SELECT to_regclass('products')"), "");
    await developer.run(restore!.text, { POINT });
    assertEquals(await developer.query("TABLE products"), "coffee|[1,0,0]\ntea|[0,1,0]");
  });
});
