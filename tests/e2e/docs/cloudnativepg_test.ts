/**
 * Follows the CloudNativePG guide with a restricted operator. A plain PostgreSQL server stands in for the Cluster,
 * with the roles, the default `pg_hba` rule and the Secret that CloudNativePG creates.
 *
 * @module
 */
import { dirname } from "node:path";
import { assertEquals } from "@std/assert";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { codeBlocks, read, readSection } from "../../docs/support.ts";
import { serveTls, sql } from "../postgres/support.ts";
import { makeCertificates } from "../support/certificates.ts";
import { startDeployed } from "../support/deployed.ts";
import { applyAll, CHART, helm, type Manifest, parseManifests, succeeds } from "../support/helm.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import { startKube } from "../support/kube.ts";
import { Namespace } from "../support/namespace.ts";
import { startPostgres } from "../support/postgres.ts";
import { run } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { STOCK } from "../support/server_settings.ts";

const GUIDE = "docs/tasks/administrator/cloudnativepg.md";
/** This is no loopback address, but on Linux it reaches the servers that listen on one. */
const HOST = "0.0.0.0";

Deno.test("the CloudNativePG guide keeps the Cluster's replication and metrics working", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const kube = stack.use(await startKube());
  const server = stack.use(await startPostgres(18, STOCK));
  const page = await read(GUIDE);
  const [cluster, databaseClass] = codeBlocks(page).filter(({ language }) => language === "yaml")
    .flatMap(({ text }) => parseManifests(text)) as [Manifest, Manifest];
  const shell = {
    directory: kube.dir,
    env: { ...shellEnv(dirname(kube.kubectlBin)), KUBECONFIG: kube.kubeconfig },
  };
  const follow = async (heading: string) => runDocument(GUIDE, await readSection(GUIDE, heading), shell);
  const psql = (uri: string, text = "SELECT") => run("psql", ["-XqwAtc", text, uri]);
  const urlOf = (user: string, database: string) => server.urlOf({ user, password: "generated", database });
  const ns = new Namespace(kube, "default");
  const tenantIn = async (database: string) => {
    const { username: user = "", password = "" } = (await ns.secret("orders-connection"))!;
    return (await psql(server.urlOf({ user, password, database }))).code === 0;
  };

  await step("the exporter can query the Cluster's database", async () => {
    await follow("1. Create the server");
    const { database, owner, postInitApplicationSQL } = cluster.spec.bootstrap.initdb;
    await sql(server, `CREATE ROLE ${owner} LOGIN PASSWORD 'generated'`);
    await sql(server, `CREATE DATABASE ${database} OWNER ${owner}`);
    for (const statement of postInitApplicationSQL) await sql(server, statement, { database });
    // CloudNativePG's roles do not exist while those statements run.
    await sql(server, "CREATE ROLE streaming_replica LOGIN REPLICATION PASSWORD 'generated'");
    await sql(server, "CREATE ROLE cnpg_metrics_exporter LOGIN IN ROLE pg_monitor PASSWORD 'generated'");
    await makeCertificates(server.dir);
    await serveTls(server, [...cluster.spec.postgresql?.pg_hba ?? [], "host"].join("\n"));
    await applyAll(kube, [{
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: `${cluster.metadata.name}-app`, namespace: cluster.metadata.namespace },
      stringData: {
        username: owner,
        password: "generated",
        dbname: database,
        host: "shared-rw",
        port: `${server.port}`,
      },
    }]);
    await succeeds(psql(urlOf("cnpg_metrics_exporter", database), "TABLE pg_stat_replication"));
  });
  await step("a restricted operator reads the Secret, and the class has no warning", async () => {
    const [, secret] = /`(\S+)` to the Helm value `classSecrets`/.exec(page)!;
    const values = `--set=namespaces={default},classSecrets={${secret}}`;
    await succeeds(helm(["install", NAME, CHART, "-n", SYSTEM, "--create-namespace", values], kube));
    stack.use(await startDeployed(kube, SYSTEM, NAME));
    databaseClass.spec.parameters.host = HOST;
    await applyAll(kube, [databaseClass]);
    await follow("2. Create the class");
    await ns.provision("orders", { className: "shared", version: "18" });
    const { uri } = (await ns.secret("orders-connection"))!;
    await succeeds(psql(uri!, "CREATE TABLE t ()"));
    assertEquals((await psql(uri!.replace("sslmode=require", "sslmode=disable"))).code, 2);
    assertEquals(await tenantIn("app"), false);
  });
  await step("closing the database postgres keeps out tenants, but not the Cluster's roles", async () => {
    assertEquals(await tenantIn("postgres"), true);
    const [list, close] = codeBlocks(await read("docs/reference/postgres.md"))
      .filter(({ text }) => text.includes("'postgres'")).map(({ text }) => text);
    const admin = (text: string) => succeeds(psql(server.url, text));
    const listed = async () => ((await admin(list!)).match(/^\w+/gm) ?? []).sort();
    assertEquals(await listed(), ["cnpg_metrics_exporter", "edb_operator", "streaming_replica"]);

    await admin("CREATE ROLE rewind LOGIN PASSWORD 'generated'");
    assertEquals((await psql(server.url, close)).code, 1);
    await succeeds(psql(urlOf("rewind", "postgres")));
    await admin("GRANT CONNECT ON DATABASE postgres TO rewind");
    await admin(close!);
    for (const role of ["streaming_replica", "cnpg_metrics_exporter", "edb_operator", "rewind"]) {
      await succeeds(psql(urlOf(role, "postgres")));
    }
    assertEquals([await listed(), await tenantIn("postgres")], [[], false]);
  });
});
