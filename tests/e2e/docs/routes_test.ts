/**
 * Follows the administrator's route and then the developer's, in the order of the index, on one cluster. The chart
 * is installed on a real API server, and the operator and its Jobs run as local processes.
 *
 * @module
 */
import { dirname } from "node:path";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { checkOut, shellEnv } from "../../docs/run.ts";
import { codeBlocks, read, readSection } from "../../docs/support.ts";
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
import { createAndConnect, deleteAndUndo, manageUsers, Reader, startEmpty, troubleshoot } from "./reader.ts";

const SETUP = "docs/tasks/administrator/set-up-server.md";
const IMPORT = "docs/tasks/administrator/import.md";
const PRODUCTION = "docs/tasks/administrator/prepare-for-production.md";
const MOVE = "docs/tasks/administrator/move-databases.md";
const COPY = "docs/tasks/developer/copy-and-restore.md";
const DELETE = "docs/tasks/developer/delete.md";
const GET_BACK = "docs/tasks/developer/get-data-back.md";
const GITOPS = "docs/tasks/developer/gitops.md";
const PASSWORD = "operator-0123456789";

/** Returns the page's first code block that contains `words`. */
async function blockWith(page: string, words: string): Promise<string> {
  return codeBlocks(await read(page)).find(({ text }) => text.includes(words))!.text;
}

/** Returns the pages of a numbered list in the index. */
async function route(heading: string): Promise<string[]> {
  const list = await readSection("docs/README.md", heading);
  return [...list.matchAll(/^\d+\. \[.*?\]\((.*?)\)/gm)].map(([, link]) => `docs/${link}`);
}

Deno.test("the administrator's and the developer's guides work one after another", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const use = <T extends AsyncDisposable>(started: Promise<T>) => started.then((each) => stack.use(each));
  const [kube, server, newer] = await Promise.all([
    use(startKube()),
    use(startPostgres(15)),
    use(startPostgres(18)),
  ]);
  const ns = new Namespace(kube, "default");
  const directory = stack.adopt(await checkOut(), (path) => Deno.remove(path, { recursive: true }));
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
      .replace("REGISTRY", "registry.example")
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
  /** Restores the newest point of a kind, with the guide's command. */
  async function restoreNewest(kind: string) {
    const [, point] = (await reader.run("kubectl edb status orders")).match(`\n(db_\\w+) +${kind} `)!;
    await reader.follow(COPY, "Go back further", { POINT: point! });
  }

  await step("set up a server", async () => {
    await sql(server, createLogin);
    await reader.run((await blockWith(SETUP, "helm install")).replace(/^docker .*/, ""));
    stack.use(await startDeployed(kube, SYSTEM, NAME, {}, operatorJobs(kube.dir)));
    await reader.follow(SETUP, "3. Store the login");
    await reader.follow(SETUP, "4. Create a class and a database");
  });
  await step("import, observe and repoint", async () => {
    for (const name of ["legacy", "billing", "restored"]) await handmake(name);
    await reader.follow(IMPORT, "Import a database");
    await reader.follow(IMPORT, "Close the database to other tenants");
    assertEquals(await reader.query("TABLE t", "legacy"), "legacy");

    await reader.follow(IMPORT, "Observe a database without changing it");
    assertEquals(await ns.secret("billing-connection"), undefined);
    await ns.patch("billing", { spec: { managementPolicy: null } });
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
    const [createRoles] = (await blockWith(PRODUCTION, "CREATE ROLE")).split("ROLES=");
    await reader.run(`ADMIN_URI='${newer.url}'\n${createRoles}true`);
    await reader.follow(PRODUCTION, "Add a server");
    assertEquals(await reader.query("SELECT rolconnlimit FROM pg_roles WHERE rolname = session_user"), "20");

    const values = await blockWith(PRODUCTION, "serviceMonitor");
    assertStringIncludes(
      await reader.run(`helm template deploy/helm/${NAME} -f - <<EOF\n${values}EOF`),
      "kind: PrometheusRule",
    );
  });

  await step("create and connect", () => createAndConnect(reader));
  await step("add a user and rotate passwords", () => manageUsers(reader));
  await step("copy and restore", async () => {
    await reader.follow(COPY, "Make a copy");
    await reader.query("UPDATE orders SET id = 2");
    await reader.follow(COPY, "Restore");
    await reader.assertHasRow();
    await reader.follow(COPY, "Undo a restore");
    assertEquals(await reader.query("TABLE orders"), "2");
    await reader.follow(COPY, "See what happened");
    await restoreNewest("Replaced");
    await reader.assertHasRow();
    await reader.follow(COPY, "Copy with a manifest");
    assertEquals(await sql(server, "SELECT 1 FROM pg_database WHERE datname ~ 'pr_123'"), []);
  });
  await step("troubleshoot", () => troubleshoot(reader));
  await step("delete and undo", async () => {
    await deleteAndUndo(reader);
    // The data that the restore replaced is still promised, so the database is only locked.
    await ns.patch("orders", { spec: { deletionPolicy: "Delete", recoveryWindow: "0s" } });
    await reader.run("kubectl edb reconcile orders");
    const [{ purgeAt } = {}] = (await ns.get("orders"))!.status!.replaced!;
    assertStringIncludes(await reader.run("kubectl edb status orders"), `until ${purgeAt}`);
    await reader.follow(DELETE, "Erase the data now");
    await reader.applyAgain();
    await reader.assertHasRow();
  });
  await step("get data back", async () => {
    await reader.query("DROP TABLE orders");
    await reader.follow(GET_BACK, "A table was dropped");
    await reader.assertHasRow();
    await sql(server, `DROP DATABASE ${await reader.secret("orders-connection", "database")} WITH (FORCE)`);
    await assertRejects(() => reader.run("kubectl edb reconcile orders"), Error, "was not found");
    await reader.follow(GET_BACK, "The database is missing");
    // The newest point is the data without the table, so choose another, as the guide says.
    const [advised] = (await reader.run("kubectl edb status orders")).match(/kubectl edb restore [^"]+/)!;
    await reader.run(`${advised.replace(/db_replaced__\w+/, "orders-before")} --yes`);
    await reader.assertHasRow();
    await reader.run("kubectl delete edb orders");
    await reader.follow(GET_BACK, "A resource was deleted");
    await reader.ready();
    await reader.assertHasRow();
    await startEmpty(reader);
  });
  await step("rename the resource, and move it to another namespace", async () => {
    const uri = await reader.secret();
    await reader.follow(GITOPS, "Rename a resource");
    assertEquals(await reader.secret("shop-connection"), uri);
    await reader.assertHasRow("shop");
    await reader.run("kubectl create namespace store");
    await reader.follow(GITOPS, "Move a resource to another namespace");
    await reader.assertHasRow("shop -n store");
  });
  await step("get data back after that namespace is deleted", async () => {
    await reader.run("kubectl patch edbclass postgres --type=merge -p 'spec: {adoption: []}'");
    await reader.run("kubectl delete namespace store; kubectl create namespace store");
    await reader.follow(GET_BACK, "A namespace was deleted");
    await reader.ready("shop -n store");
    await reader.assertHasRow("shop -n store");
  });

  assertEquals([...reader.pages], [
    ...await route("For administrators"),
    ...await route("For application developers"),
  ]);

  await step("move one database, drain the first server, and remove it", async () => {
    await ns.provision("orders", { version: "15", ifExists: "Create" });
    await reader.query("CREATE TABLE moved AS SELECT 7");
    await reader.follow(MOVE, "Move one database");
    await reader.query("DROP TABLE moved");
    await reader.follow(MOVE, "Go back after a move");
    await restoreNewest("Moved");
    await reader.follow(MOVE, "Move an imported database");
    await reader.run("kubectl delete edb billing");
    // The guide to renaming has set this field, and the table of refusals says to remove it.
    await reader.run("kubectl patch edb shop -n store --type=merge -p 'spec: {providerId: null}'");
    // The imports that were deleted above remain, so the drain fails after it has moved the rest.
    await assertRejects(() => reader.follow(MOVE, "Drain a server"), Error, "No resource uses");
    await assertRejects(() => reader.follow(MOVE, "Remove a server"), Error, "Moved");
    await reader.run(`${(await blockWith(MOVE, "server remove")).trim()} --lost`);
    await reader.assertLeftNoSecret(PASSWORD);
    await server.halt();
    assertEquals([await reader.query("TABLE moved"), await reader.query("TABLE t", "legacy-new")], [
      "7",
      "restored",
    ]);
    await reader.run("kubectl edb rotate shop -n store");
    await reader.assertHasRow("shop -n store");
  });
});
