/**
 * Follows the administrator's route in the order of the index, and then the developer's guides in reverse, with only the
 * role `edit`. The chart is installed on a real API server. The operator and its Jobs are local processes.
 *
 * @module
 */
import { dirname } from "node:path";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { checkOut, shellEnv } from "../../docs/run.ts";
import { blockWith, readSection } from "../../docs/support.ts";
import { replacedDatabasesIn } from "../../support/points.ts";
import { sql } from "../postgres/support.ts";
import { startDeployed } from "../support/deployed.ts";
import { helmBinary } from "../support/helm.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import { startKube } from "../support/kube.ts";
import { operatorJobs } from "../support/local_jobs.ts";
import { Namespace, until } from "../support/namespace.ts";
import { installPlugin } from "../support/plugin.ts";
import { startPostgres } from "../support/postgres.ts";
import { inOrder } from "../support/steps.ts";
import { addTenants } from "../support/tenants.ts";
import { ProductionFiles } from "./production_files.ts";
import {
  createAndConnect,
  deleteAndUndo,
  erase,
  manageUsers,
  ORDERS,
  Reader,
  resize,
  startEmpty,
  troubleshoot,
} from "./reader.ts";
import { STOCK } from "../support/server_settings.ts";

const SETUP = "docs/tasks/administrator/set-up-server.md";
const IMPORT = "docs/tasks/administrator/import.md";
const PRODUCTION = "docs/tasks/administrator/prepare-for-production.md";
const MOVE = "docs/tasks/administrator/move-databases.md";
const RECLAIM = "docs/tasks/administrator/reclaim-databases.md";
const SHARE = "docs/tasks/administrator/share-between-namespaces.md";
const COPY = "docs/tasks/developer/copy-and-restore.md";
const GET_BACK = "docs/tasks/developer/get-data-back.md";
const GITOPS = "docs/tasks/developer/gitops.md";
const PASSWORD = "operator-0123456789";

/** Returns the pages of a list in the index. */
async function route(heading: string): Promise<string[]> {
  const list = await readSection("docs/README.md", heading);
  return [...list.matchAll(/^(?:\d+\.|-) \[.*?\]\((.*?)\)/gm)].map(([, link]) => `docs/${link}`);
}

/** Returns the variable that selects the newest restore point of a kind. */
async function newest(reader: Reader, kind: string): Promise<{ POINT: string }> {
  const [, point] = (await reader.run("kubectl edb status orders")).match(`\n(\\S+) +${kind} +\\d`)!;
  return { POINT: point! };
}

Deno.test("the administrator's and the developer's guides work one after another", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const use = <T extends AsyncDisposable>(started: Promise<T>) => started.then((each) => stack.use(each));
  const [kube, server, newer] = await Promise.all([
    use(startKube()),
    use(startPostgres(15, STOCK)),
    use(startPostgres(18, STOCK)),
  ]);
  const ns = new Namespace(kube, "default");
  const directory = stack.adopt(await checkOut(), (path) => Deno.remove(path, { recursive: true }));
  await ProductionFiles.copyTo(directory, { version: "15" });
  const env = {
    ...shellEnv(await installPlugin(directory), dirname(kube.kubectlBin), dirname(await helmBinary())),
    KUBECONFIG: kube.kubeconfig,
    ADMIN_URI: server.url,
    HOST: "127.0.0.1",
    PORT: `${server.port}`,
    BACKUP_PASSWORD: "backup",
    POOLER_PASSWORD: "pooler",
    DUMP_FILE: `${kube.dir}/server.sql`,
    TOKEN: PASSWORD,
  };
  // Only versions, addresses and passwords are filled in. Every name stays as printed.
  const reader = new Reader({ directory, env }, (text) =>
    text.replace(/(?<="|PostgreSQL )16/g, "15")
      .replace("=HOST", `=127.0.0.1 --from-literal=port=${server.port}`)
      .replace(/(?<=[=:])PASSWORD/g, PASSWORD)
      .replaceAll("db1.example.com:5432", `127.0.0.1:${server.port}`)
      .replace(
        /^kubectl edb server add/m,
        `echo postgres://edb_operator:${PASSWORD}@db2.example.com:5432 | $&`,
      )
      .replaceAll("db2.example.com:5432", `127.0.0.1:${newer.port}`));
  const createLogin = (await blockWith(SETUP, "CREATE ROLE")).replace("…", PASSWORD);

  /** Creates a database by hand, and follows the import guide up to the creation of its resource. */
  async function handmake(name: string) {
    await sql(server, `CREATE ROLE ${name}_owner`);
    await sql(server, `CREATE DATABASE ${name} OWNER ${name}_owner`);
    await sql(server, `SET ROLE ${name}_owner; CREATE TABLE t AS SELECT '${name}' AS name`, {
      database: name,
    });
    await sql(server, await reader.run(`kubectl edb import postgres ${name} 2>&1 > /dev/null`));
    await sql(server, (await blockWith(IMPORT, "REVOKE")).replaceAll("legacy", name));
  }

  await step("set up a server", async () => {
    await sql(server, createLogin);
    await reader.run((await blockWith(SETUP, "helm install")).replace(/^docker .*/, ""));
    stack.use(await startDeployed(kube, SYSTEM, NAME, {}, operatorJobs(kube.dir)));
    await reader.follow(SETUP, "3. Store the login");
    await reader.follow(SETUP, "4. Create a class and a database");
    await reader.follow(SETUP, "6. Make the class the default");
  });
  await step("import, observe and repoint", async () => {
    await reader.run("cp examples/production/class.yaml in-git.yaml");
    await reader.apply("in-git.yaml", await blockWith(IMPORT, "adoption:"));
    assertEquals(await ns.kubectl("get edbclass postgres -o jsonpath={..providerIds[*]}"), "legacy");
    for (const name of ["legacy", "billing", "restored"]) await handmake(name);
    await reader.follow(IMPORT, "Import a database");
    await reader.follow(IMPORT, "Close the database to other tenants");
    assertEquals(await reader.query("TABLE t", "legacy"), "legacy");

    await reader.run("kubectl edb import postgres billing > billing.yaml");
    await reader.apply("billing.yaml", await blockWith(IMPORT, "ObserveOnly"));
    await reader.ready("billing");
    assertEquals(await ns.secret("billing-connection"), undefined);
    await reader.run("sed /managementPolicy/d billing.yaml | kubectl apply -f -");
    await ns.ready("billing");
    assertEquals(await reader.query("TABLE t", "billing"), "billing");

    await reader.follow(IMPORT, "Point a resource at another database");
    assertEquals(await reader.query("TABLE t", "legacy"), "restored");
    await reader.run("kubectl patch edbclass postgres --type=merge -p 'spec: {adoption: []}'");
    await reader.run("kubectl edb reconcile legacy");
  });
  await step("prepare for production", async () => {
    await reader.follow(PRODUCTION, "Set limits");
    await sql(server, await blockWith("docs/reference/postgres.md", "REVOKE"));
    await reader.follow(PRODUCTION, "Let your own roles connect");
    const closed = "SELECT 1 FROM pg_database WHERE NOT has_database_privilege('backup', oid, 'CONNECT')";
    await until("the backup role can connect", async () => (await sql(server, closed)).length === 0);
    await reader.follow(PRODUCTION, "Back up the server");
    assertStringIncludes(await Deno.readTextFile(env.DUMP_FILE), "CREATE DATABASE billing");
    await reader.follow(PRODUCTION, "Log in with a short-lived token");

    await sql(newer, createLogin);
    const [createRoles] = (await blockWith(PRODUCTION, "CREATE ROLE")).split("kubectl apply");
    await reader.run(`ADMIN_URI='${newer.url}'\n${createRoles}true`);
    await reader.follow(PRODUCTION, "Add a server");
    assertEquals(await reader.query("SELECT rolconnlimit FROM pg_roles WHERE rolname = session_user"), "40");

    await reader.follow(PRODUCTION, "Turn on monitoring");
    assertStringIncludes(
      await reader.run(`helm template deploy/helm/${NAME} -f examples/production/values.yaml`),
      "kind: PrometheusRule",
    );
  });

  assertEquals([...reader.pages], await route("For administrators"));

  const developer = reader.withKubeconfig(await addTenants(kube, "default"));
  await assertRejects(() => developer.run("kubectl get edbclass"), Error, "Forbidden");
  await step("create and connect", () => createAndConnect(developer));
  await step("rename a resource", async () => {
    await developer.run(
      "sed s/orders/cart/ manifests/orders.yaml | tee manifests/cart.yaml | kubectl apply -f -",
    );
    await developer.ready("cart");
    await developer.query("CREATE TABLE orders AS SELECT 1", "cart");
    const uri = await developer.secret("cart-connection");
    await developer.follow(GITOPS, "Rename a resource");
    assertEquals(await developer.secret("shop-connection"), uri);
    await developer.assertHasRow("shop");
  });
  await step("get data back", async () => {
    await developer.run("kubectl edb copy orders");
    const copy = await newest(developer, "Copy");
    await developer.query("DROP TABLE orders");
    await developer.follow(GET_BACK, "A table was dropped", copy);
    await developer.assertHasRow();
    await sql(
      server,
      `DROP DATABASE ${await developer.secret("orders-connection", "database")} WITH (FORCE)`,
    );
    await assertRejects(() => developer.run("kubectl edb reconcile orders"), Error, "was not found");
    await developer.follow(GET_BACK, "The database is missing");
    // The newest point is the data without the table, so choose another, as the guide says.
    const [advised] = (await developer.run("kubectl edb status orders")).match(/kubectl edb restore [^"]+/)!;
    await developer.run(`${advised.replace(/replaced\/[\w.]+Z/, copy.POINT)} --yes`);
    await developer.assertHasRow();
    await developer.run("kubectl delete edb orders");
    await developer.follow(GET_BACK, "A resource was deleted");
    await developer.ready();
    await developer.assertHasRow();
    await startEmpty(developer);
  });
  await step("protect the database from deletion", async () => {
    await developer.follow("docs/tasks/developer/delete.md", "Protect a database from deletion");
    await assertRejects(() => developer.run("kubectl delete edb orders"), Error, "deletionProtection");
    await developer.apply(ORDERS, "spec: {deletionProtection: false}");
  });
  await step("delete and undo", () => deleteAndUndo(developer));
  await step("troubleshoot", () => troubleshoot(developer));
  await step("copy and restore", async () => {
    await developer.follow(COPY, "Make a copy");
    await developer.query("UPDATE orders SET id = 2");
    await developer.follow(COPY, "Restore");
    await developer.assertHasRow();
    await developer.follow(COPY, "Undo a restore");
    assertEquals(await developer.query("TABLE orders"), "2");
    assertStringIncludes(await developer.run("kubectl edb status orders --verbose"), "Undo");
    await developer.follow(GET_BACK, "A table was dropped", await newest(developer, "Replaced"));
    await developer.assertHasRow();
    await developer.follow(COPY, "Copy with a manifest");
    assertEquals(await sql(server, "SELECT 1 FROM pg_database WHERE datname ~ 'pr_123'"), []);
  });
  await step("resize", async () => {
    await resize(developer);
    await developer.assertHasRow();
  });
  await step("add a user and rotate passwords", () => manageUsers(developer));
  await step("erase the database, its replaced data and its copy", async () => {
    const { status } = JSON.parse(await developer.run("kubectl get edb orders -o json"));
    const names = [
      await developer.secret("orders-connection", "database"),
      await developer.secret("orders-before-connection", "database"),
      replacedDatabasesIn(status).at(-1),
    ];
    const select = `SELECT 1 FROM pg_database WHERE datname = ANY('{${names}}')`;
    assertEquals((await sql(server, select)).length, 3);
    await erase(developer);
    assertEquals(await sql(server, select), []);
  });
  const [first, ...others] = await route("For application developers");
  assertEquals([...developer.pages], [first, ...others.toReversed()]);

  await step("copy and move a resource to another namespace", async () => {
    await reader.run("kubectl create namespace store; ln -s examples/production/class.yaml .");
    await reader.follow(SHARE);
    await reader.assertHasRow("shop -n store");
  });
  await step("get data back after that namespace is deleted", async () => {
    await reader.run("kubectl patch edbclass postgres --type=merge -p 'spec: {adoption: []}'");
    await reader.run("kubectl delete namespace store; kubectl create namespace store");
    await reader.follow(RECLAIM, "A namespace was deleted");
    await reader.ready("shop -n store");
    await reader.assertHasRow("shop -n store");
  });

  await step("move one database, drain the first server, and remove it", async () => {
    await reader.query("CREATE TABLE moved AS SELECT 7");
    await reader.follow(MOVE, "Measure the downtime");
    // The guide to upgrades sends developers to this section.
    await developer.follow(MOVE, "Move one database");
    await reader.query("DROP TABLE moved");
    await reader.follow(GET_BACK, "A table was dropped", await newest(reader, "Moved"));
    await reader.run("kubectl delete edb billing");
    // An earlier step renamed this resource by setting spec.providerId. Remove the field, as that guide advises.
    await reader.run("kubectl patch edb shop -n store --type=merge -p 'spec: {providerId: null}'");
    // The imports that were deleted above remain, so the drain fails after it has moved the rest.
    await assertRejects(() => reader.follow(MOVE, "Drain a server"), Error, "No resource uses");
    await assertRejects(() => reader.follow(MOVE, "Remove a server"), Error, "Moved");
    await reader.follow(MOVE, "Remove a lost server");
    await reader.assertLeftNoSecret(PASSWORD);
    await server.halt();
    assertEquals([await reader.query("TABLE moved"), await reader.query("TABLE t", "legacy")], [
      "7",
      "restored",
    ]);
    await reader.run("kubectl edb rotate shop -n store");
    await reader.assertHasRow("shop -n store");
  });
});
