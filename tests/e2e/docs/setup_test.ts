/** Runs the set-up page and the import guide with a real API server and real database servers. @module */
import { dirname } from "node:path";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { checkOut, runDocument, shellEnv, startShell } from "../../docs/run.ts";
import { codeBlocks, read, readSection } from "../../docs/support.ts";
import { paste } from "../postgres/paste.ts";
import { sql } from "../postgres/support.ts";
import { untilServed } from "../support/crd.ts";
import { startDeployed } from "../support/deployed.ts";
import { helmBinary, parseManifests } from "../support/helm.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import { findBinary, startKube } from "../support/kube.ts";
import { fixIn } from "../support/managed.ts";
import { connect, OPERATOR_PASSWORD, startMysql } from "../support/mysql.ts";
import { classReaches, Namespace, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { installPlugin } from "../support/plugin.ts";
import { startPostgres } from "../support/postgres.ts";
import { runOrThrow } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { LONG } from "../../support/long.ts";
import { ProductionFiles } from "./production_files.ts";
import { STOCK } from "../support/server_settings.ts";

const SETUP = await read("docs/tasks/administrator/set-up-server.md");
const CONNECT = await readSection("docs/tasks/administrator/set-up-server.md", "5. Connect an application");
const MAKE_DEFAULT = await readSection(
  "docs/tasks/administrator/set-up-server.md",
  "6. Make the class the default",
);
const IMPORT = await readSection("docs/tasks/administrator/import.md", "Import a database");
const CLOSE = await readSection("docs/tasks/administrator/import.md", "Close the database to other tenants");
const VERIFY = await readSection(
  "docs/tasks/administrator/prepare-for-production.md",
  "Verify the server's certificate",
);
const blocks = (page: string, wanted: string) =>
  codeBlocks(page).filter(({ language }) => language === wanted).map(({ text }) => text);

/** What differs between the engines. */
interface Subject {
  readonly engine: "postgres" | "mysql";
  readonly version: string;
  readonly port: number;
  /**
   * The path of the server's CA certificate. If set, the test also follows the production guide's TLS steps.
   * For PostgreSQL, tests/e2e/node/route_test.ts follows them instead.
   */
  readonly caFile?: string;
  admin(text: string, database?: string): Promise<unknown>;
  /** Runs the SQL of a message or a guide. Default: `admin`. */
  pasteSql?(text: string, database?: string): Promise<unknown>;
  query(uri: string, text: string): Promise<unknown>;
  /** Creates a database with the table `t`, for the login `NAME_owner` with the password `old`. */
  handmake(name: string): Promise<void>;
  /** Starts another server that has the database `twin`. Returns its URL. */
  second(): Promise<string>;
}

/** Follows both pages, on this machine for PostgreSQL and with Helm for MySQL. */
async function follow(t: Deno.TestContext, stack: AsyncDisposableStack, subject: Subject) {
  const step = inOrder(t);
  const { engine, version, port, admin, pasteSql = admin, query, handmake } = subject;
  const isPostgres = engine === "postgres";
  const kube = stack.use(await startKube());
  const ns = new Namespace(kube, "default");
  const directory = stack.adopt(await checkOut(), (path) => Deno.remove(path, { recursive: true }));
  await ProductionFiles.copyTo(directory);
  const path = shellEnv(
    await installPlugin(directory),
    dirname(await findBinary("kubectl")),
    dirname(await helmBinary()),
  );
  const shell = { directory, env: { ...path, KUBECONFIG: kube.kubeconfig, EDB_LISTEN: "127.0.0.1:0" } };
  const run = (script: string) => runDocument("commands", ["```sh", script, "```", ""].join("\n"), shell);
  const adapt = (page: string) =>
    page.replaceAll("postgres", engine).replace(/"(16|8)"/, `"${version}"`)
      .replace("=HOST", `=127.0.0.1 --from-literal=port=${port}`).replace(
        "=PASSWORD",
        `=${OPERATOR_PASSWORD}`,
      );
  /** Follows the import guide up to the SQL that its command prints. */
  async function prepareImport(name: string) {
    await run(`${adapt(blocks(IMPORT, "sh")[0]!).replaceAll("legacy", name).trim()} 2> import.sql`);
    await pasteSql(await Deno.readTextFile(`${directory}/import.sql`));
  }
  const uriOf = async (name: string) => (await ns.secret(`${name}-connection`))!.uri!;
  const apply = (name: string, spec: object, namespace = ns) =>
    namespace.apply(name, { engine, version, ...spec });
  const refusal = async (name: string, reason: string, namespace = ns) =>
    messageOf(await namespace.reaches(name, "Synced", `False/${reason}`), "Synced");
  const setClass = (spec: object) =>
    ns.kubectl(`patch edbclass ${engine} --type=merge -p ${JSON.stringify({ spec })}`);
  const grant = ({ name }: Namespace, ...providerIds: string[]) =>
    setClass({ adoption: [{ namespace: name, providerIds }] });
  async function retry(name: string) {
    await ns.annotate(name, ANNOTATION.reconcile, crypto.randomUUID());
    await ns.ready(name);
  }
  /** Retries an import that is open to all tenants on PostgreSQL, and runs the fix for that. */
  async function complete(name: string) {
    if (isPostgres) {
      await ns.annotate(name, ANNOTATION.reconcile, crypto.randomUUID());
      await pasteSql(fixIn(await refusal(name, "ImportIncomplete")).join("; "), name);
    }
    await retry(name);
  }
  const [local, withHelm] = blocks(SETUP, "shell");
  const trial = stack.use(new AsyncDisposableStack());
  async function install() {
    await run(withHelm!.replace(/^docker .*/, ""));
    stack.use(await startDeployed(kube, SYSTEM, NAME));
  }

  await step("the set-up page gives an application its database", async () => {
    if (isPostgres) {
      const [prepare, start] = local!.split(/&&\s+(?=deno)/);
      await run(prepare!);
      trial.use(startShell(start!, shell));
    } else await install();
    await untilServed(kube);
    const [forPostgres, forMysql] = SETUP.split("## MySQL and MariaDB");
    await runDocument("set-up-server.md", adapt(isPostgres ? forPostgres! : forMysql!), shell);
    if (!isPostgres) {
      const [manifest] = /^apiVersion.*?(?=^---)/ms.exec(forMysql!)!;
      await Deno.writeTextFile(`${directory}/examples/production/class.yaml`, manifest);
      await runDocument("set-up-server.md", MAKE_DEFAULT, shell);
    }
    const { name, key } = parseManifests(blocks(CONNECT, "yaml")[0]!)[0]!.env[0].valueFrom.secretKeyRef;
    await query((await ns.secret(isPostgres ? name : "wiki-connection"))![key]!, "CREATE TABLE t (n int)");
    await classReaches(kube, engine, "Configured", "True/Configured");
    await apply("named", { username: "db_named" });
    await ns.ready("named");
    await query(await uriOf("named"), "CREATE TABLE t (n int)");
  });
  await step("the examples work on the same server", async () => {
    const example = adapt(await read(`examples/${engine}.yaml`));
    await run(`kubectl apply -f - <<'EOF'\n${example}EOF`);
    await ns.ready(isPostgres ? "search" : "shop");
    if (isPostgres) {
      await run("kubectl apply -f examples/classes.yaml; kubectl wait --for=condition=Ready edbclass --all");
    } else {
      // The example has replaced the class's manifest, and the later steps need a default class.
      await ns.kubectl("annotate edbclass mysql db.my.domain/is-default-class=true");
    }
  });
  await step("the import guide gives a Secret and no drift, and changes no password", async () => {
    await handmake("legacy");
    await prepareImport("legacy");
    await setClass({ allowed: { extensions: ["citext", "dblink", "pg_trgm"] } });
    await runDocument("docs/tasks/administrator/import.md", adapt(IMPORT), shell);
    if (isPostgres) await pasteSql(blocks(CLOSE, "sql")[1]!);
    await runDocument("docs/tasks/administrator/import.md", CLOSE, shell);
    assertEquals((await ns.ready("legacy")).status!.observed!.sizeGb, 20);
    await query(await uriOf("legacy"), "INSERT INTO t VALUES (1)");
    await query(`${engine}://legacy_owner:old@127.0.0.1:${port}/legacy`, "SELECT * FROM t");
    assertEquals(
      (await ns.events("legacy", "Available")).filter(({ reason }) => reason === "DriftReported"),
      [],
    );
  });
  await step("the guide imports a second database into the namespace", async () => {
    await handmake("second");
    // On MySQL, the new login gets no rights from the former user, so that may have both databases.
    if (!isPostgres) await admin("GRANT ALL ON second.* TO legacy_owner");
    await prepareImport("second");
    await runDocument(
      "docs/tasks/administrator/import.md",
      adapt(IMPORT).replaceAll("legacy", "second"),
      shell,
    );
    await complete("second");
    if (!isPostgres) {
      await assertRejects(async () => query(await uriOf("second"), "TABLE legacy.t"), Error, "denied");
    }
    const granted = await ns.kubectl(`get edbclass ${engine} -o jsonpath={.spec.adoption[*].providerIds[*]}`);
    assertEquals(granted, "legacy second");
  });
  await step("each refusal of an import leads to its fix", async () => {
    await handmake("db_old");
    await handmake("my_app");
    await apply("old", { databaseName: "db_old" });
    assertStringIncludes(await refusal("old", "Conflict"), "spec.providerId");
    for (const [name, providerId] of [["old", "db_old"], ["app", "my_app"]] as const) {
      await apply(name, { providerId, databaseName: providerId });
      await ns.waitFor(name, (each) => messageOf(each, "Synced").includes("is not authorized"));
      await run(`kubectl edb import ${engine} ${providerId}`);
      // The MySQL operator's own grant covers the prefix db_.
      if (isPostgres || name === "app") {
        await pasteSql(fixIn(await refusal(name, "CreateFailed")).join("; "), providerId);
      }
      await retry(name);
      await query(await uriOf(name), "INSERT INTO t VALUES (1)");
    }
    assertEquals((await ns.kubectl("get secrets -o name")).match(/.*archive.*/g), null);
  });

  if (subject.caFile !== undefined) {
    await step("the production guide's steps to verify-full expose an application without TLS", async () => {
      // Adapt the guide's commands to the imported database `legacy`, and to MariaDB's client, which CI installs.
      const page = adapt(VERIFY).replaceAll("orders", "legacy");
      const [publish, changeMode] = blocks(page, "sh");
      const inline = (start: string) => page.split("`").find((text) => text.startsWith(start))!;
      const check = inline("mysql -h").replace(/--ssl-mode\S+/, inline("--ssl-verify"))
        .replace(" -p ", ` -p${OPERATOR_PASSWORD} `);
      const checkAndPublish = publish!.replace(/.*psql.*/, `${check} &&`);
      const publishFor = (host: string) =>
        run(`HOST=${host} PORT=${port} CA_FILE=${subject.caFile}\n${checkAndPublish}`);
      const connectWithoutTls = async () => {
        await query(await uriOf("legacy"), "TABLE t"); // MySQL must first have the password in its cache.
        using session = await connect({ uri: await uriOf("legacy") });
        return await session.sql("TABLE t");
      };

      await assertRejects(() => publishFor("127.0.0.2"), Error, "TLS");
      await publishFor("127.0.0.1");
      await run(changeMode!);
      await connectWithoutTls();
      await run(inline("kubectl edb rotate"));
      await assertRejects(connectWithoutTls, Error, "denied");
      const { uri, sslmode, "ca.crt": ca } = (await ns.secret("legacy-connection"))!;
      using verified = await connect({ uri: uri!, ssl: { ca: ca!, verifyIdentity: true } });
      assertEquals([sslmode, await verified.sql("TABLE t")], ["verify-full", [{ n: 1 }]]);

      await run(changeMode!.split("&&")[0]!.replace("verify-full", "prefer"));
      await until("TLS is optional again", () => connectWithoutTls().then(() => true, () => false), 90_000);
    }, { ignore: !LONG });
  }

  const other = await Namespace.create(kube);
  await step("a granted name selects no database that is created, recorded or reserved", async () => {
    await apply("chosen", { databaseName: "db_chosen", deletionPolicy: "Retain" });
    const ids = [(await ns.ready("chosen")).status!.providerId!, (await ns.ready("app")).status!.providerId!];
    await ns.kubectl("delete edb chosen app");
    const names = ["db_chosen", "my_app", ...isPostgres ? ["postgres"] : []];
    const absent = ["externaldatabase", isPostgres ? "template1" : "mysql"];
    await grant(other, ...names, ...absent);
    for (const [n, providerId] of [...names, ...ids, ...absent].entries()) {
      await apply(`thief-${n}`, { providerId }, other);
      await refusal(`thief-${n}`, absent.includes(providerId) ? "CreateFailed" : "Conflict", other);
    }
    await other.deleteAll();
    // Its own namespace needs no grant to name it.
    await apply("again", { providerId: "db_chosen" });
    assertEquals((await ns.ready("again")).status!.providerId, ids[0]);
  }, { ignore: !isPostgres && !LONG });
  if (isPostgres) {
    await step(
      "an import gets a dedicated owner, keeps its extensions and reports unusable objects",
      async () => {
        await admin("CREATE DATABASE shared");
        await admin("CREATE EXTENSION citext; CREATE TABLE audit (id serial)", "shared");
        await grant(ns, "shared", "bossed");
        await apply("shared", { providerId: "shared", extensions: ["citext"] });
        await pasteSql(fixIn(await refusal("shared", "CreateFailed")).join("; "), "shared");
        await retry("shared");
        assertEquals(await admin("SELECT 1 WHERE pg_has_role('edb_operator', 'admin', 'MEMBER')"), []);
        const events = await ns.events("shared", "Available");
        assert(!events.some(({ reason }) => reason === "DriftReported"));
        await query(await uriOf("shared"), "INSERT INTO audit DEFAULT VALUES");
      },
    );
    await step(
      "an owner with a second database is refused before anything changes, and can be replaced",
      async () => {
        await admin("CREATE ROLE boss");
        for (const name of ["bossed", "spared"]) await admin(`CREATE DATABASE ${name} OWNER boss`);
        await prepareImport("bossed");
        assertEquals(await admin("SELECT 1 WHERE pg_has_role('edb_operator', 'boss', 'MEMBER')"), []);
        await admin("GRANT boss TO edb_operator WITH ADMIN OPTION");
        await run("kubectl create -f bossed.yaml");
        const fix = fixIn(await refusal("bossed", "CreateFailed"));
        assertEquals(
          await admin("SELECT FROM externaldatabase.records WHERE database = 'bossed'", "externaldatabase"),
          [],
        );
        await pasteSql(fix.join("; "), "bossed");
        await retry("bossed");
        await query(await uriOf("bossed"), "CREATE TABLE t ()");
      },
    );
    await step("a database waits without a login for an extension that needs a superuser", async () => {
      for (const name of ["waits", "quits"]) {
        await apply(name, { databaseName: name, extensions: ["dblink", "citext"] });
      }
      const fix = fixIn(await refusal("waits", "ProvisioningBlocked"));
      await refusal("quits", "ProvisioningBlocked");
      assertEquals(await ns.secret("waits-connection"), undefined);
      const login =
        "SELECT rolcanlogin FROM pg_roles r JOIN pg_database ON datdba = r.oid WHERE datname = 'waits'";
      assertEquals(await admin(login), [{ rolcanlogin: false }]);
      await pasteSql(fix.join("; "), "waits");
      await ns.patch("quits", { spec: { extensions: ["citext"] } });
      for (const name of ["waits", "quits"]) await ns.ready(name);
      await query(await uriOf("waits"), "SELECT dblink_get_connections(), 'a'::citext");
      await query(await uriOf("quits"), "SELECT 'a'::citext");
    });
  }
  await step("a name on two servers is refused, and only a tenant with a grant learns that", async () => {
    await handmake("twin");
    await prepareImport("twin");
    const servers = `${engine}://edb_operator:${OPERATOR_PASSWORD}@127.0.0.1:${port}\n${await subject
      .second()}`;
    const data = JSON.stringify({ data: { servers: btoa(servers) } });
    await new Namespace(kube, SYSTEM).kubectl(`patch secret ${engine}-servers -p ${data}`);
    const reachable = () => ns.kubectl(`get edbclass ${engine} -o jsonpath={.status.servers[*].reachable}`);
    await until("both servers are listed", async () => await reachable() === "true true", 90_000);
    await grant(other, "db_watched");
    await handmake("db_watched");
    await apply("observer", { providerId: "db_watched", managementPolicy: "ObserveOnly" }, other);
    await other.ready("observer"); // A name on one of the servers works, and a missing quota is not drift.

    const server = (await ns.get("legacy"))!.status!.providerId!.split("/")[0];
    const messages = new Set<string>();
    for (
      const [n, providerId] of ["twin", "legacy", "absent", `${server}/twin`, `${server}/absent`].entries()
    ) {
      await apply(`guess-${n}`, { providerId, ...n % 2 === 1 && { managementPolicy: "ObserveOnly" } }, other);
      messages.add((await refusal(`guess-${n}`, "Conflict", other)).replaceAll(providerId, ""));
    }
    assertEquals(messages.size, 1, [...messages].join("\n"));
    await grant(other, "twin");
    assertStringIncludes(await refusal("guess-0", "CreateFailed", other), `${server}/twin`);
    await apply("by-id", { providerId: `${server}/twin` }, other);
    await refusal("by-id", "Conflict", other);

    // The administrator's shell must not run what a tenant puts in the name.
    const hostile = "x'; exit 1; '$(exit 1)";
    await apply("hostile", { providerId: hostile }, other);
    assert(!(await refusal("hostile", "Conflict", other)).includes("kubectl"));
  }, { ignore: !isPostgres && !LONG });
  if (!isPostgres) return;
  await step("Helm takes over from the trial, and can upgrade its CRDs", async () => {
    const uri = await uriOf("orders");
    await trial.disposeAsync();
    await install();
    await ns.patch("orders", { spec: { sizeGb: 21 } });
    await ns.waitFor("orders", (each) => each?.status?.observed?.sizeGb === 21);
    await query(uri, "SELECT * FROM t");

    await run(`cp -rL deploy/helm/${NAME} next
      sed -i 's/Desired state/Next state/' next/files/crds/*
      helm upgrade ${NAME} ./next --namespace ${SYSTEM} --reset-then-reuse-values --force-conflicts`);
    assertStringIncludes(await ns.kubectl("get crd -o json"), "Next state");
  });
}

Deno.test("an administrator sets up PostgreSQL with the operator on their machine", async (t) => {
  await using stack = new AsyncDisposableStack();
  const start = async () => {
    const server = stack.use(await startPostgres(16, STOCK));
    await sql(server, blocks(SETUP, "sql")[0]!.replace("…", OPERATOR_PASSWORD));
    return server;
  };
  const server = await start();
  await follow(t, stack, {
    engine: "postgres",
    version: "16",
    port: server.port,
    admin: (text, database) => sql(server, text, { database }),
    pasteSql: (text, database) => paste(server, text, { database }),
    query: (uri, text) => runOrThrow("psql", ["-Xwc", text, uri]),
    async handmake(name) {
      await sql(
        server,
        `CREATE ROLE ${name}_owner LOGIN PASSWORD 'old' ${name === "my_app" ? "CREATEDB" : ""}`,
      );
      await sql(server, `CREATE DATABASE ${name} OWNER ${name}_owner`);
      await sql(server, "CREATE TABLE t (n int)", { user: `${name}_owner`, password: "old", database: name });
    },
    async second() {
      const second = await start();
      await sql(second, "CREATE DATABASE twin");
      return second.urlOf({ user: "edb_operator", password: OPERATOR_PASSWORD });
    },
  });
});

Deno.test("an administrator sets up MySQL with Helm", async (t) => {
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await startMysql("mysql", ["--log-bin=binlog"], STOCK)); // This runs the page's SQL, on a stock server.
  await follow(t, stack, {
    engine: "mysql",
    version: server.version,
    port: server.port,
    caFile: server.caFile,
    admin: server.sql,
    async query(uri, text) {
      using session = await connect({ uri, ssl: { rejectUnauthorized: false } });
      return await session.sql(text);
    },
    async handmake(name) {
      await server.sql(`CREATE DATABASE ${name}; CREATE TABLE ${name}.t (n int);
        CREATE USER ${name}_owner IDENTIFIED BY 'old'; GRANT ALL ON ${name}.* TO ${name}_owner`);
    },
    async second() {
      const second = stack.use(await startMysql("mariadb", [], STOCK));
      await second.sql("CREATE DATABASE twin; GRANT ALL ON twin.* TO edb_operator WITH GRANT OPTION");
      return second.url();
    },
  });
});
