/** Follows "Get data back" and the migration guide on two real clusters, with PostgreSQL and MariaDB. @module */
import { dirname } from "node:path";
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { ANNOTATION, IS_DEFAULT_CLASS } from "../../../src/api/constants.ts";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { read, readSection } from "../../docs/support.ts";
import { logged, startOperator } from "../../support/operator_process.ts";
import { LONG } from "../../support/long.ts";
import { installCrd } from "../support/crd.ts";
import { applyAll } from "../support/helm.ts";
import { type Kube, startKube } from "../support/kube.ts";
import { CLASSES, classManifest, classReaches, Namespace, request, until } from "../support/namespace.ts";
import { manifest, messageOf } from "../support/operator.ts";
import { installPlugin } from "../support/plugin.ts";
import { concurrently } from "../support/steps.ts";
import {
  type Credentials,
  type Server,
  startMariadbServer,
  startPostgresServer,
} from "../workload/servers.ts";
import { assertRefused } from "../support/refusals.ts";

const PAGES = ["docs/tasks/developer/get-data-back.md", "docs/tasks/administrator/reclaim-databases.md"];
const SECTIONS = (await Promise.all(PAGES.map(read))).flatMap((page) => page.split(/^## /m));
const MIGRATION = await readSection("docs/tasks/administrator/migrate.md", "Migrate to another cluster");

/** Each server has a class that is named after its engine. */
function classOf({ engine, provider }: Server, name: string = engine, spec = {}) {
  return classManifest(name, {
    provider,
    credentialsSecretRef: { namespace: "default", name: engine },
    ...spec,
  });
}

/** A resource with one row of data, and its manifests in a folder that stands for Git. */
class App {
  readonly dir: string;
  readonly className: string;
  ns: Namespace;

  constructor(
    kube: Kube,
    readonly server: Server,
    readonly name: string,
    readonly spec: Record<string, unknown> = {},
  ) {
    this.ns = new Namespace(kube, `${name}-${server.engine}`);
    this.dir = `${kube.dir}/${this.ns.name}`;
    this.className = `${spec["className"] ?? server.engine}`;
  }

  async create(): Promise<this> {
    const { engine, version } = this.server;
    const items = [
      { apiVersion: "v1", kind: "Namespace", metadata: { name: this.ns.name } },
      manifest(this.ns.name, this.name, { className: engine, engine, version, ...this.spec }),
    ];
    await Deno.mkdir(`${this.dir}/manifests`, { recursive: true });
    await Deno.writeTextFile(
      `${this.dir}/manifests/app.json`,
      JSON.stringify({ apiVersion: "v1", kind: "List", items }),
    );
    await this.follow("A resource was deleted");
    await using session = await this.connect();
    await session.sql("CREATE TABLE t AS SELECT 1 AS n");
    return this;
  }

  /** Runs the commands under a heading of the guide. */
  follow(heading: string, env = {}): Promise<void> {
    return this.run(SECTIONS.find((text) => text.startsWith(heading))!, env);
  }

  run(markdown: string, env: object): Promise<void> {
    const { kubeconfig, kubectlBin, dir } = this.ns.kube;
    return runDocument(
      this.ns.name,
      markdown.replaceAll(/(edbclass|import) postgres/g, `$1 ${this.className}`),
      {
        directory: this.dir,
        env: { ...shellEnv(`${dir}/bin`, dirname(kubectlBin)), KUBECONFIG: kubeconfig, ...env },
        prelude:
          `kubectl() { if [ $1 = edb ]; then command kubectl "$@"; else command kubectl -n ${this.ns.name} "$@"; fi; }`,
      },
    );
  }

  /** Follows the migration guide, with this resource's names. */
  async migrate(to: Kube, guide = MIGRATION): Promise<void> {
    await applyAll(to, [{ apiVersion: "v1", kind: "Namespace", metadata: { name: this.ns.name } }]);
    const commands = guide.replaceAll("orders", this.name).replace("NS=default", `NS=${this.ns.name}`);
    await this.run(commands, { OLD: this.ns.kube.kubeconfig, NEW: to.kubeconfig });
    this.ns = new Namespace(to, this.ns.name);
  }

  /** Returns the connection Secret as a backup would hold it. */
  async savedSecret() {
    const path = `/api/v1/namespaces/${this.ns.name}/secrets/${this.name}-connection`;
    const { body } = await request(this.ns.kube, "GET", path);
    return { ...body, metadata: { ...body.metadata, uid: null, resourceVersion: null, managedFields: null } };
  }

  async rotate(): Promise<void> {
    const value = crypto.randomUUID();
    await this.ns.kubectl(`annotate --overwrite edb ${this.name} ${ANNOTATION.rotatePassword}=${value}`);
    await this.ns.waitFor(
      this.name,
      ({ status }) =>
        [status?.binding, ...status?.userBindings ?? []].every((each) => each?.rotation === value),
      "the rotation",
    );
  }

  async login(secret = `${this.name}-connection`): Promise<Credentials> {
    await this.ns.ready(this.name);
    const { username, password, database } = (await this.ns.secret(secret))!;
    return { username: username!, password: password!, database: database! };
  }

  async connect(login?: Credentials) {
    return await this.server.connect(login ?? await this.login());
  }

  async assertHasData(login?: Credentials): Promise<void> {
    await using session = await this.connect(login);
    assertEquals(await session.sql("SELECT n FROM t"), [{ n: 1 }]);
  }

  /** Waits for `DatabaseExists` with a message that includes `text`. */
  async waits(text: string): Promise<void> {
    await this.ns.waitFor(this.name, (each) => messageOf(each, "Synced").includes(text), text);
    await this.ns.reaches(this.name, "Ready", "False/DatabaseExists");
  }
}

Deno.test("applying the manifests again brings the data back", async (t) => {
  await using stack = new AsyncDisposableStack();
  const use = <T extends AsyncDisposable>(started: Promise<T>) => started.then((each) => stack.use(each));
  const [old, next, ...servers] = await Promise.all([
    use(startKube()),
    use(startKube()),
    use(startPostgresServer()),
    use(startMariadbServer()),
  ]);
  const operate = (kube: Kube) =>
    stack.use(startOperator(kube.kubeconfig, ["--poll-interval=10s", "--call-timeout=10s"]));
  const operators = await Promise.all([old, next].map(async (kube) => {
    await installCrd(kube);
    await installPlugin(kube.dir);
    await applyAll(
      kube,
      servers.flatMap((server) => [
        {
          apiVersion: "v1",
          kind: "Secret",
          metadata: { namespace: "default", name: server.engine },
          stringData: { servers: server.url },
        },
        classOf(server),
        classOf(server, `${server.engine}-named`),
        classOf(server, `${server.engine}-moving`),
        classOf(server, `${server.engine}-kept`, { defaults: { deletionPolicy: "Retain" } }),
      ]),
    );
    return operate(kube);
  }));
  const OLD_ID = (await request(old, "GET", "/api/v1/namespaces/kube-system")).body.metadata.uid;
  const variantServers = LONG ? servers : [servers[0]];
  const onEach = (chosen: readonly Server[], cases: Record<string, (server: Server) => Promise<void>>) =>
    concurrently(
      t,
      Object.fromEntries(
        Object.entries(cases).flatMap(([name, run]) =>
          chosen.map((server) => [`${name} (${server.engine})`, () => run(server)])
        ),
      ),
    );

  for (const server of variantServers) {
    await t.step(`after the default class has changed (${server.engine})`, async () => {
      const makeDefault = (chosen: Server) =>
        Promise.all(
          servers.map((each) =>
            request(old, "PATCH", `${CLASSES}/${each.engine}`, {
              metadata: { annotations: { [IS_DEFAULT_CLASS]: `${each === chosen}` } },
            })
          ),
        );
      await makeDefault(server);
      const app = await new App(old, server, "default", { className: undefined }).create();
      await makeDefault(servers.find((each) => each !== server)!);
      await app.ns.deleteAll();
      await app.follow("A resource was deleted");
      await app.assertHasData();
    });
  }

  await onEach(servers, {
    async "after a retained resource was deleted, with the same login"(server) {
      const app = await new App(old, server, "kept", { className: `${server.engine}-kept` }).create();
      const login = await app.login();
      await using session = await app.connect();
      await app.ns.deleteAll();
      await app.follow("A resource was deleted");
      assertEquals([await app.login(), await session.sql("SELECT n FROM t")], [login, [{ n: 1 }]]);
      await app.assertHasData();
    },

    async "after its namespace was deleted, even once the recovery window has ended"(server) {
      const app = await new App(old, server, "namespace").create();
      const { username, database } = await app.login();
      await app.ns.kubectl(`delete namespace ${app.ns.name}`);
      await app.follow("A resource was deleted");
      await app.waits("namespaceMatch");
      // A short window could end before the resource is back.
      await server.admin(
        `UPDATE externaldatabase.records SET record = regexp_replace(record, '(?<="purgeAt":)"[^"]*"',
          '${JSON.stringify(new Date())}')
        WHERE ${server.engine === "postgres" ? "database" : "name"} = '${database}'`,
        "externaldatabase",
      );
      await app.waits("The purge waits for this resource");
      await app.follow("A namespace was deleted");
      await app.assertHasData();
      assertEquals((await app.login()).username, username);
    },

    async "in a migration, which the application does not notice and which affects no other database"(
      server,
    ) {
      const className = `${server.engine}-moving`;
      const app = await new App(old, server, "orders", {
        className,
        deletionProtection: true,
        rotation: { overlap: "1h" },
        users: [{ name: "reports", access: "ReadOnly", secretRef: { name: "reader" } }],
      }).create();
      const overlapping = await app.login();
      await app.rotate();
      const logins = [await app.login(), await app.login("reader")];
      await using session = await app.connect(logins[0]);
      await using reader = await app.connect(logins[1]);
      if (server.engine === "mariadb") {
        await session.sql("CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO SELECT 1");
      }
      const before = (await app.ns.get(app.name))!;

      // This database has no session, and a resource with its name in the new cluster asks for it.
      const staying = await new App(old, server, "staying", { className }).create();
      const { spec: stayingSpec, status: stayingStatus } = (await staying.ns.get("staying"))!;
      const sameNamespace = new Namespace(next, staying.ns.name);
      await next.kubectl("create", "namespace", sameNamespace.name);
      await applyAll(next, [
        manifest(sameNamespace.name, "staying", { ...stayingSpec, providerId: stayingStatus!.providerId }),
      ]);
      const adoption = ["another", app.ns.name].map((namespace) => ({ namespace, providerIds: ["legacy"] }));
      await request(next, "PATCH", `${CLASSES}/${className}`, { spec: { adoption } });
      const classIn = async (kube: Kube) => (await request(kube, "GET", `${CLASSES}/${className}`)).body.spec;
      const classBefore = await classIn(next);

      // The old cluster has no grant for the namespace yet, so the way back runs the guide's other branch.
      for (const to of [next, old]) {
        const from = app.ns;
        await app.migrate(to);
        assertEquals([await app.login(), await app.login("reader")], logins);
        for (const each of [session, reader]) assertEquals(await each.sql("SELECT n FROM t"), [{ n: 1 }]);
        for (const login of [...logins, overlapping]) await app.assertHasData(login);
        await assertRefused(reader.sql("DELETE FROM t"), "no privilege");
        const { spec, status } = (await app.ns.get(app.name))!;
        const { recoveryWindow: _, ...policies } = before.status!.policies!;
        assertEquals([spec, status?.endpoint], [before.spec, before.status!.endpoint]);
        assertEquals(status?.policies, { ...policies, deletionPolicy: "Retain" });
        for (const name of ["orders-connection", "reader"]) assertEquals(await from.secret(name), undefined);
      }
      if (server.engine === "mariadb") {
        const [event] = await session.sql("SHOW EVENTS");
        assertEquals([event?.["Status"], event?.["Definer"]], ["ENABLED", `${logins[0]!.username}@%`]);
      }
      assertEquals(await classIn(next), classBefore);
      assertEquals((await classIn(old)).adoption, [{ namespace: app.ns.name, providerIds: [] }]);
      await sameNamespace.reaches("staying", "Synced", "False/Conflict");
      await staying.assertHasData();
    },

    async "in a migration without the Secret, which ends the old access and is not reversed"(server) {
      const app = await new App(old, server, "sold", { className: `${server.engine}-kept` }).create();
      const login = await app.login();
      await using session = await app.connect();
      const from = app.ns;
      await app.migrate(next, MIGRATION.replace(/old get secrets .*/, "true"));
      await app.assertHasData();
      await assertRefused(session.sql("SELECT n FROM t"), "session ended");
      await assertRefused(app.connect(login), "login refused");

      const nextId = (await request(next, "GET", "/api/v1/namespaces/kube-system")).body.metadata.uid;
      await app.ns.deleteAll();
      await request(old, "PATCH", `${CLASSES}/${app.className}`, {
        spec: { recovery: { previousClusters: [nextId] } },
      });
      app.ns = from;
      await app.follow("A resource was deleted");
      await app.waits("taken over");
    },
  });

  await onEach(variantServers, {
    async "but not if a new namespace skips it, until the class and spec.providerId say so"(
      server,
    ) {
      const className = `${server.engine}-create`;
      await applyAll(old, [classOf(server, className)]);
      const app = await new App(old, server, "create", { className }).create();
      await app.ns.deleteAll();
      await app.follow("A resource was deleted");
      await app.assertHasData();
      const { providerId } = (await app.ns.get(app.name))!.status!;
      await app.ns.kubectl(`delete namespace ${app.ns.name}`);
      await app.follow("A resource was deleted");
      await app.ns.followSkipAdvice(app.name);
      assertNotEquals((await app.ns.ready(app.name)).status!.providerId, providerId);
      const events = await app.ns.events(app.name, "DatabaseSkipped");
      assert(events.some(({ message }) => message.includes(providerId)));

      await app.follow("A namespace was deleted");
      await app.ns.deleteAll();
      await app.ns.provision(app.name, {
        ...app.spec,
        engine: server.engine,
        version: server.version,
        providerId,
      });
      await app.assertHasData();

      const matched = await new App(old, server, "matched", app.spec).create();
      await matched.ns.kubectl(`delete namespace ${matched.ns.name}`);
      await matched.follow("A resource was deleted");
      await matched.assertHasData();
    },

    async "in a migration of chosen names or an import, after which the manifest in Git still applies"(
      server,
    ) {
      const className = `${server.engine}-named`;
      const { username, password, pathname } = new URL(server.url);
      await using admin = await server.connect({
        username: decodeURIComponent(username),
        password: decodeURIComponent(password),
        database: decodeURIComponent(pathname.slice(1)),
      });
      if (server.engine === "postgres") {
        await admin.sql("CREATE ROLE legacy ROLE CURRENT_USER");
        await admin.sql("CREATE DATABASE db_legacy OWNER legacy");
        await admin.sql(
          "SET ROLE legacy; GRANT CONNECT ON DATABASE db_legacy TO SESSION_USER; REVOKE CONNECT ON DATABASE db_legacy FROM PUBLIC",
        );
      } else await admin.sql("CREATE DATABASE db_legacy");
      await request(old, "PATCH", `${CLASSES}/${className}`, {
        spec: { adoption: [{ namespace: `imported-${server.engine}`, providerIds: ["db_legacy"] }] },
      });
      const specs = {
        named: {
          databaseName: "db_named",
          username: "db_named",
          deletionPolicy: "Delete",
        },
        imported: { providerId: "db_legacy" },
      };
      for (const [name, spec] of Object.entries(specs)) {
        const app = await new App(old, server, name, { className, ...spec }).create();
        const login = await app.login();
        await using session = await app.connect();
        const { policies } = (await app.ns.get(name))!.status!;
        await app.migrate(next);
        await app.follow("A resource was deleted");
        assertEquals([await app.login(), await session.sql("SELECT n FROM t")], [login, [{ n: 1 }]]);
        await app.rotate();
        await app.assertHasData();
        await assertRefused(app.connect(login), "login refused");
        assertEquals((await app.ns.get(name))!.status!.policies, policies);
      }
    },
  });

  const lost = new Map(
    await Promise.all(servers.map(async (server) => {
      const apps = await Promise.all(
        ["idle", "busy", "forgotten"].map((name) => new App(old, server, name).create()),
      );
      const before = await Promise.all(
        apps.map(async (app) => ({
          app,
          login: await app.login(),
          status: (await app.ns.get(app.name))!.status!,
        })),
      );
      return [server, before] as const;
    })),
  );
  const rotated = new Map(
    await Promise.all(servers.map(async (server) => {
      const app = await new App(old, server, "rotated").create();
      const outdated = await app.savedSecret();
      await app.rotate();
      return [server, { app, outdated, login: await app.login() }] as const;
    })),
  );
  await Promise.all(operators.map((each) => each.end()));
  const nextOperator = operate(next);
  await onEach(servers, {
    async "after the cluster was lost, but not from under a client without its Secret"(server) {
      const [idle, busy, forgotten] = lost.get(server)!;
      const secret = await busy!.app.savedSecret();
      await using session = await busy!.app.connect(busy!.login);
      for (const { app } of [idle!, busy!]) {
        app.ns = new Namespace(next, app.ns.name);
        await app.follow("A resource was deleted");
        await app.waits(OLD_ID);
      }
      await idle!.app.follow("The cluster is lost", { OLD_ID });
      await idle!.app.assertHasData();
      const { status } = (await idle!.app.ns.get("idle"))!;
      assertEquals([status?.policies, (await idle!.app.login()).username], [
        idle!.status.policies,
        idle!.login.username,
      ]);
      await assertRefused(idle!.app.connect(idle!.login), "login refused");

      await busy!.app.waits("client session");
      await busy!.app.waits(`"${busy!.login.username}"`);
      await applyAll(next, [secret]);
      assertEquals([await busy!.app.login(), await session.sql("SELECT n FROM t")], [busy!.login, [{
        n: 1,
      }]]);

      const isOrphan = ({ code, providerId }: Record<string, unknown>) =>
        code === "OrphanFound" && providerId === forgotten!.status.providerId;
      await until("the orphan is reported", () => logged(nextOperator).some(isOrphan));
      await forgotten!.app.assertHasData(forgotten!.login);
    },
  });

  await onEach(servers, {
    async "but not from under a client with a Secret whose password is outdated"(server) {
      const { app, outdated, login } = rotated.get(server)!;
      await using _session = await app.connect(login);
      app.ns = new Namespace(next, app.ns.name);
      await next.kubectl("create", "namespace", app.ns.name);
      await applyAll(next, [outdated]);
      await app.follow("The cluster is lost", { OLD_ID });
      await app.waits("client session");
      await app.assertHasData(login);
    },
  });

  const { app } = lost.get(servers[0])![0]!;
  await t.step("after its class was deleted", async () => {
    await Deno.writeTextFile(`${app.dir}/class.yaml`, JSON.stringify(classOf(app.server)));
    await request(next, "DELETE", `${CLASSES}/${app.className}`);
    await app.follow("A class was deleted");
    await classReaches(next, app.className, "Ready", "True/Available");
    await app.assertHasData();
  });
});
