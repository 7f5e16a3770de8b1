/** Follows the advice for manifests that stay in Git, are renamed or import a database, on both engines. @module */
import { dirname } from "node:path";
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { identifier } from "../../../src/providers/postgres/statements.ts";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { read } from "../../docs/support.ts";
import { logged, startOperator } from "../../support/operator_process.ts";
import { OPERATOR } from "../postgres/support.ts";
import { installCrd } from "../support/crd.ts";
import { applyAll } from "../support/helm.ts";
import { type Kube, startKube } from "../support/kube.ts";
import { cureFor } from "../support/managed.ts";
import { classManifest, Namespace, until } from "../support/namespace.ts";
import { manifest, messageOf } from "../support/operator.ts";
import { installPlugin } from "../support/plugin.ts";
import { concurrently } from "../support/steps.ts";
import { type Server, startMariadbServer, startPostgresServer } from "../workload/servers.ts";
import { assertRefused } from "../support/refusals.ts";

const GITOPS = "docs/tasks/developer/gitops.md";
const SECRET = { connectionSecretRef: { name: "login" } };
const READER = { users: [{ name: "reader", access: "ReadOnly", secretRef: { name: "reader" } }] };

/** Creates a namespace whose resource `orders` has one row, and whose class is named after the engine. */
async function withOrders(kube: Kube, server: Server, namespace: string, fields: object) {
  const { engine, version } = server;
  const ns = new Namespace(kube, `${namespace}-${engine}`);
  const spec = { className: engine, engine, version, ...fields };
  const directory = `${kube.dir}/${ns.name}`;
  await Deno.mkdir(`${directory}/manifests`, { recursive: true });
  await Deno.writeTextFile(
    `${directory}/manifests/orders.yaml`,
    JSON.stringify(manifest(ns.name, "orders", spec)),
  );
  await ns.kubectl(`create namespace ${ns.name}`);
  await ns.provision("orders", spec);
  const sql = async (statement: string, secret = "login", from = ns) => {
    const { username, password, database } = (await from.secret(secret))!;
    await using session = await server.connect({
      username: username!,
      password: password!,
      database: database!,
    });
    return await session.sql(statement);
  };
  const status = (await ns.get("orders"))!.status!;
  await sql("CREATE TABLE t AS SELECT 1 AS n", status.binding!.name);
  return {
    ns,
    spec,
    status,
    sql,
    assertRow: async (n = 1, secret?: string, from?: Namespace) =>
      assertEquals(await sql("SELECT n FROM t", secret, from), [{ n }]),
    async undo() {
      await ns.deleteAll();
      await ns.provision("orders", spec);
    },
    async follow(page: string, heading: string) {
      const section = (await read(page)).split(/^## /m).find((text) => text.startsWith(heading))!;
      const commands = section.replaceAll("cart", "orders").replaceAll(
        "import postgres",
        `import ${engine}`,
      ).replaceAll(
        "store",
        `store-${engine}`,
      );
      await runDocument(page, commands, {
        directory,
        env: { ...shellEnv(`${kube.dir}/bin`, dirname(kube.kubectlBin)), KUBECONFIG: kube.kubeconfig },
        prelude: `kubectl() { command kubectl "$1" -n ${ns.name} "\${@:2}"; }`,
      });
    },
  };
}

Deno.test("following the advice about manifests loses no data", async (t) => {
  await using stack = new AsyncDisposableStack();
  const use = <T extends AsyncDisposable>(started: Promise<T>) => started.then((each) => stack.use(each));
  const [kube, ...servers] = await Promise.all([
    use(startKube()),
    use(startPostgresServer()),
    use(startMariadbServer()),
  ]);
  await Promise.all([installCrd(kube), installPlugin(kube.dir)]);
  await applyAll(
    kube,
    servers.flatMap(({ engine, provider, url }) => {
      const metadata = { namespace: "default", name: engine };
      const spec = { provider, credentialsSecretRef: metadata };
      const adoption = [{ namespace: `import-${engine}`, providerIds: [`db_${engine}`] }];
      return [
        { apiVersion: "v1", kind: "Secret", metadata, stringData: { servers: url } },
        classManifest(engine, spec),
        classManifest(`${engine}-imports`, { ...spec, adoption, defaults: { recoveryWindow: "0s" } }),
      ];
    }),
  );
  const operator = stack.use(startOperator(kube.kubeconfig, ["--poll-interval=10s", "--call-timeout=10s"]));
  const purgeReports = (id: string) =>
    logged(operator).filter(({ code, providerId }) => code === "PurgeBlocked" && providerId === id);

  const cases: Record<string, (server: Server) => Promise<void>> = {
    async "applying a manifest again is an undo, before and after it starts empty on purpose"(server) {
      const app = await withOrders(kube, server, "create", { ...SECRET, ...READER });
      await app.undo();
      await app.assertRow();
      await app.follow("docs/tasks/developer/get-data-back.md", "Start empty on purpose");
      await app.ns.ready("orders");
      await app.ns.events("orders", "DatabaseSkipped");
      await app.sql("CREATE TABLE t AS SELECT 2 AS n");
      await app.undo();
      await app.assertRow(2);
      await app.ns.deleteAll();
      await app.ns.provision("orders", { ...app.spec, providerId: app.status.providerId });
      await app.assertRow(1);
    },

    async "a rename keeps the data, logins and policies, and a move keeps the data"(server) {
      const app = await withOrders(kube, server, "rename", {
        ...SECRET,
        ...READER,
        databaseName: "db_shop",
        username: "db_shop",
      });
      const secrets = () => Promise.all(["login", "reader"].map((name) => app.ns.secret(name)));
      const before = await secrets();
      await app.follow(GITOPS, "Rename a resource");
      const { policies } = (await app.ns.ready("shop")).status!;
      assertEquals([policies?.deletionPolicy, policies?.driftPolicy, await secrets()], [
        "Retain",
        "Repair",
        before,
      ]);
      await app.assertRow(1, "reader");
      const store = new Namespace(kube, `store-${server.engine}`);
      await store.kubectl(`create namespace ${store.name}`);
      await app.follow("docs/tasks/administrator/share-between-namespaces.md", "Move a resource");
      await app.assertRow(1, "login", store);
      for (const old of ["login", "reader"]) await assertRefused(app.sql("SELECT 1", old), "login refused");
    },

    async "a rename without providerId waits if it keeps a user's Secret, and so does the purge"(server) {
      const app = await withOrders(kube, server, "forgotten", { ...READER, recoveryWindow: "1s" });
      await app.ns.apply("shop", app.spec);
      await app.ns.reaches("shop", "Ready", "False/SecretConflict");
      await app.ns.delete("orders");
      const waiting = await app.ns.reaches("shop", "Ready", "False/DatabaseExists");
      const providerId = app.status.providerId!;
      assert(messageOf(waiting, "Ready").includes(providerId));
      await until("the purge is held", () => purgeReports(providerId).length > 0);
      await app.ns.provision("shop", { ...app.spec, providerId });
      await app.assertRow(1, "reader");
      assertEquals((await app.ns.get("shop"))?.status?.policies, app.status.policies);
    },

    async "a policy that was set outside Git returns after the resource is lost"(server) {
      const app = await withOrders(kube, server, "policy", SECRET);
      await app.ns.patch("orders", { spec: { deletionPolicy: "Retain" } });
      const { metadata: { uid } } = await app.ns.ready("orders");
      await app.ns.annotate("orders", ANNOTATION.abandon, uid); // Its deletion then makes no call.
      await app.undo();
      assertEquals((await app.ns.get("orders"))?.status?.policies?.deletionPolicy, "Retain");
    },

    async "an import is locked but not dropped, until the administrator runs the reported statement"(server) {
      const name = `db_${server.engine}`;
      if (server.engine === "postgres") {
        const operatorRole = identifier(OPERATOR.user);
        await server.admin(
          `CREATE ROLE legacy_owner; GRANT legacy_owner TO ${operatorRole} WITH ADMIN OPTION`,
        );
        await server.admin(`CREATE DATABASE ${name} OWNER legacy_owner`);
        await server.admin(`REVOKE CONNECT ON DATABASE ${name} FROM PUBLIC`);
      } else await server.admin(`CREATE DATABASE ${name}`);
      const className = `${server.engine}-imports`;
      const app = await withOrders(kube, server, "import", {
        ...SECRET,
        className,
        providerId: name,
        deletionPolicy: "Delete",
      });
      const links = () =>
        purgeReports(app.status.providerId!).flatMap((line) =>
          /docs\/\S+/.exec(Object.values(line).join("\n")) ?? []
        );
      await app.ns.deleteAll();
      await until("the guide is named", () => links().length === 1);
      await app.undo();
      await app.assertRow();
      await app.ns.deleteAll();
      await until("the guide is named again", () => links().length === 2);
      await server.admin(await cureFor(links()[1], "", { orders: name }));
      await until(
        "its record is removed",
        async () => !(await server.objects()).some((each) => each.includes(name)),
      );
    },
  };
  await concurrently(
    t,
    Object.fromEntries(
      Object.entries(cases).flatMap(([name, run]) =>
        servers.map((server) => [`${name} (${server.engine})`, () => run(server)])
      ),
    ),
  );
});
