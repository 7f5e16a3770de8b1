/**
 * Pastes the blocks of the administrator's guides into a shell that goes on after an error, as a terminal does.
 * The reader already has applications, classes and roles, and makes mistakes.
 *
 * @module
 */
import { dirname } from "node:path";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { editCommand, shellEnv } from "../../docs/run.ts";
import { codeBlocks, readSection, ROOT } from "../../docs/support.ts";
import { paste as pasteSql } from "../postgres/paste.ts";
import { sql } from "../postgres/support.ts";
import { outcome } from "../postgres/tenants.ts";
import { untilServed } from "../support/crd.ts";
import { startDeployed } from "../support/deployed.ts";
import { applyAll, CHART, helm, parseManifests, succeeds } from "../support/helm.ts";
import { JOB_NAMESPACE, NAME, SYSTEM } from "../support/installed.ts";
import { startKube } from "../support/kube.ts";
import { connect, OPERATOR_PASSWORD, startMysql } from "../support/mysql.ts";
import { classReaches, Namespace, until } from "../support/namespace.ts";
import { installPlugin } from "../support/plugin.ts";
import { startPostgres } from "../support/postgres.ts";
import { run } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { ProductionFiles } from "./production_files.ts";
import { STOCK } from "../support/server_settings.ts";

/** The first server's password, which needs escaping in a URL. */
const PASSWORD = "a b+c/?#@%";

/** Returns the blocks in one language of a section of an administrator's guide. */
async function blocksOf(page: string, heading: string, language = "sh"): Promise<string[]> {
  const blocks = codeBlocks(await readSection(`docs/tasks/administrator/${page}.md`, heading));
  return blocks.filter((block) => block.language === language).map(({ text }) => text);
}

Deno.test("pasting a guide's block breaks nothing that the reader has, and fails if a step failed", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const use = <T extends AsyncDisposable>(started: Promise<T>) => started.then((each) => stack.use(each));
  const [kube, server, second, mariadb] = await Promise.all([
    use(startKube()),
    use(startPostgres(16, STOCK)),
    use(startPostgres(16, STOCK)),
    use(startMysql("mariadb", [], STOCK)),
  ]);
  await succeeds(helm(["install", NAME, CHART, "-n", SYSTEM, "--create-namespace"], kube));
  const [ns, system] = [new Namespace(kube, "default"), new Namespace(kube, SYSTEM)];
  const cwd = kube.dir;
  const files = await ProductionFiles.copyTo(cwd);
  const env = {
    ...shellEnv(await installPlugin(cwd), dirname(kube.kubectlBin)),
    KUBECONFIG: kube.kubeconfig,
  };
  const paste = (script: string, variables = {}) =>
    run("bash", ["-c", script], { cwd, env: { ...env, ...variables }, timeoutMs: 180_000 });
  async function fails(script: string, variables = {}) {
    const { code, stdout } = await paste(script, variables);
    assert(code !== 0, `${script}\nsucceeded: ${stdout}`);
  }
  const withLogin = (block: string, port: number, password: string) =>
    block.replace("=HOST", `=127.0.0.1 --from-literal=port=${port}`).replace("=PASSWORD", `='${password}'`);
  const [showDefault, applyClass] = await blocksOf("set-up-server", "6. Make the class the default");
  const defaults = () => succeeds(paste(showDefault!));
  const addToClass = (fragment: string) => editCommand("examples/production/class.yaml", fragment);
  const classSecret = () => system.secret("postgres-servers");
  const [createLogin] = await blocksOf("set-up-server", "1. Create the operator's login", "sql");
  await sql(server, createLogin!.replace("…", PASSWORD));
  await sql(second, createLogin!.replace("…", "second"));

  // The operator starts after this step, so that it does not call AWS.
  await step("the RDS guide creates the Secret that its class names", async () => {
    await untilServed(kube);
    await Deno.copyFile(`${ROOT}examples/rds.yaml`, `${cwd}/examples/rds.yaml`);
    for (const block of await blocksOf("use-rds", "Set up the class")) await succeeds(paste(block));
    const name = await ns.kubectl("get edbclass rds -o jsonpath={.spec.credentialsSecretRef.name}");
    assertEquals(await system.secret(name), { AWS_ACCESS_KEY_ID: "ID", AWS_SECRET_ACCESS_KEY: "KEY" });
    await succeeds(paste("kubectl delete -f examples/rds.yaml"));
  });
  stack.use(await startDeployed(kube, SYSTEM, NAME));

  await step(
    "setting up MySQL after PostgreSQL creates a MySQL database, and keeps the default class",
    async () => {
      const [store] = await blocksOf("set-up-server", "3. Store the login");
      const [create] = await blocksOf("set-up-server", "4. Create a class and a database");
      await succeeds(paste(withLogin(store!, server.port, PASSWORD) + create));
      assertEquals(await defaults(), "");
      const [annotation] = await blocksOf("set-up-server", "6. Make the class the default", "yaml");
      await succeeds(paste(addToClass(annotation!) + applyClass));
      const [forMysql] = await blocksOf("set-up-server", "MySQL and MariaDB");
      const filledIn = withLogin(forMysql!, mariadb.port, OPERATOR_PASSWORD)
        .replace("engine: mysql", "engine: mariadb").replace('"8"', `"${parseInt(mariadb.version)}"`);
      await succeeds(paste(filledIn));
      using session = await connect({ uri: (await ns.secret("wiki-connection"))!.uri! });
      await session.sql("CREATE TABLE t (n int)");
      assertEquals(await defaults(), "postgres");

      // The names are taken, and the waits would pass because of the existing resources.
      await files.replace("database", "sizeGb: 20", "sizeGb: 30");
      await fails(create!);
      await fails(filledIn);
      assertEquals((await ns.ready("orders")).spec.sizeGb, 20);
    },
  );

  await step(
    "an import lists the logins that would lose access, and revokes nothing until they have a grant",
    async () => {
      for (const role of ["legacy_owner", "app", "unrelated"]) {
        await sql(server, `CREATE ROLE ${role} LOGIN PASSWORD 'old'`);
      }
      await sql(server, "CREATE DATABASE legacy OWNER legacy_owner");
      await ns.provision("named", { version: "16", username: "db_named" });
      const logIn = (user: string, password = "old") =>
        outcome(server, { user, password, database: "legacy" });
      const psql = (stdin: string, uri = server.url) => run("psql", ["-Xw", uri], { stdin });
      const CLOSE = "Close the database to other tenants";
      const [list, close] = await blocksOf("import", CLOSE, "sql");
      const [check] = await blocksOf("import", CLOSE);

      const [prepare, create] = await blocksOf("import", "Import a database");
      await pasteSql(server, (await paste(prepare!)).stderr, { database: "legacy" });
      await succeeds(paste(create!));
      assertEquals((await pasteSql(server, list!)).map((row) => row.split("|")[0]).sort(), [
        "app",
        "unrelated",
      ]);
      assertStringIncludes((await psql(close!)).stderr, "app");
      assertEquals([await logIn("app"), await logIn("unrelated")], ["ok", "ok"]);
      await fails(check!.replace("2m", "1s"));

      await sql(server, "GRANT CONNECT ON DATABASE legacy TO app");
      const filledIn = close!.replace("'{}'", "'{unrelated}'");
      // PostgreSQL only warns if a role that is not the owner runs the REVOKE.
      assertStringIncludes(
        (await psql(filledIn, server.urlOf({ user: "app", password: "old" }))).stderr,
        "ERROR",
      );
      await pasteSql(server, filledIn, { database: "legacy" });
      await succeeds(paste(check!));
      const { username, password } = (await ns.secret("orders-connection"))!;
      assertEquals(
        [
          await logIn("app"),
          await logIn("legacy_owner"),
          await logIn("unrelated"),
          await logIn(username!, password),
        ],
        ["ok", "ok", "42501", "42501"],
      );
    },
  );

  const production = (heading: string, language?: string) =>
    blocksOf("prepare-for-production", heading, language);
  const setParameters = (parameters: object) =>
    ns.kubectl(`patch edbclass postgres --type=merge -p ${JSON.stringify({ spec: { parameters } })}`);
  await step(
    "the platform's roles are added to connectRoles, and an existing role is left alone",
    async () => {
      const [block] = await production("Let your own roles connect");
      const variables = { ADMIN_URI: server.url, BACKUP_PASSWORD: "it's", POOLER_PASSWORD: "pooler" };
      const listed = () => ns.kubectl("get edbclass postgres -o jsonpath={.spec.parameters.connectRoles}");
      await sql(
        server,
        "CREATE ROLE monitor; ALTER ROLE monitor SET search_path = pg_catalog; CREATE ROLE pgbouncer",
      );
      await setParameters({ connectRoles: "monitor" });
      const [fragment] = await production("Let your own roles connect", "yaml");
      await succeeds(paste(addToClass(fragment!.replace("connectRoles: ", "$&monitor,"))));
      await fails(block!, variables);
      const roles = "SELECT rolname, rolconfig FROM pg_roles WHERE rolname IN ('backup', 'pgbouncer')";
      assertEquals([await listed(), await sql(server, roles)], ["monitor", [{
        rolname: "pgbouncer",
        rolconfig: null,
      }]]);

      await sql(server, "DROP ROLE pgbouncer");
      await fails(block!, { ...variables, BACKUP_PASSWORD: "" });
      await succeeds(paste(block!, variables));
      assertEquals(await listed(), "monitor,backup,pgbouncer");
      assertEquals(await outcome(server, { user: "backup", password: "it's", database: "postgres" }), "ok");
      await files.replace("class", /^ +connectRoles:.*\n/m, "");
      await succeeds(paste(applyClass!));
    },
  );
  await step("a failed backup keeps the previous one, and a missing token keeps the password", async () => {
    await Deno.writeTextFile(`${cwd}/server.sql`, "previous");
    const [backUp] = await production("Back up the server");
    await fails(backUp!, {
      HOST: "127.0.0.1",
      PORT: `${server.port}`,
      BACKUP_PASSWORD: "wrong",
      DUMP_FILE: "server.sql",
    });
    assertEquals(await Deno.readTextFile(`${cwd}/server.sql`), "previous");
    await fails((await production("Log in with a short-lived token"))[0]!);
    assertEquals((await classSecret())!.password, PASSWORD);
  });
  await step(
    "a pooler's address reaches the Secrets, and goes when it is removed from the file",
    async () => {
      const publishes = (host: string) =>
        until(`the Secret has ${host}`, async () => {
          await paste("kubectl edb reconcile orders");
          return (await ns.secret("orders-connection"))!.host === host;
        });
      const [fragment] = await production("Pool connections with PgBouncer", "yaml");
      const [apply] = await production("Pool connections with PgBouncer");
      await succeeds(paste(addToClass(fragment!) + apply));
      await publishes("pgbouncer.example.com");
      await files.replace("class", /^ +clientEndpoint:.*\n/m, "");
      await succeeds(paste(apply!));
      await publishes("127.0.0.1");
    },
  );
  await step("the exemptions from a policy admit only the operator and its Jobs", async () => {
    const [exemptions] = await blocksOf("install", "Exempt the operator from your own policies", "yaml");
    const common = { apiVersion: "admissionregistration.k8s.io/v1", metadata: { name: "strict" } };
    const rule = { apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["secrets"] };
    const spec = {
      ...parseManifests(exemptions!)[0]!.spec,
      matchConstraints: { resourceRules: [rule] },
      validations: [{ expression: "false" }],
    };
    await applyAll(kube, [
      { ...common, kind: "ValidatingAdmissionPolicy", spec },
      {
        ...common,
        kind: "ValidatingAdmissionPolicyBinding",
        spec: { policyName: "strict", validationActions: ["Deny"] },
      },
    ]);
    const create = "kubectl create secret generic other --dry-run=server";
    await until("the policy applies", async () => (await paste(create)).code !== 0);
    await succeeds(paste(`${create} -n ${JOB_NAMESPACE}`));
    await succeeds(paste("kubectl edb rotate orders")); // This creates a Secret for the pending password.
    await ns.kubectl("delete validatingadmissionpolicybinding strict");
  });

  const [append] = await production("Add a server");
  const urlOf = (port: number, password: string) => `postgres://edb_operator:${password}@127.0.0.1:${port}`;
  const add = (port: number, password: string) => `echo '${urlOf(port, password)}' | ${append}`;
  await step("a server is not added if that would break the class", async () => {
    const before = await classSecret();
    await fails(add(second.port, "wrong"));
    await fails(add(server.port, encodeURIComponent(PASSWORD)));
    // psql accepts this password in a URL, but the operator would refuse the whole list.
    await sql(second, "ALTER ROLE edb_operator PASSWORD 'a#b'");
    await fails(add(second.port, "a#b"));
    await setParameters({ connect_timeout: "5" });
    await fails(add(second.port, "a%23b"));
    assertEquals(await classSecret(), before);
  });
  await step("adding a server without TLS keeps the first server's resources Ready", async () => {
    const connection = await ns.secret("orders-connection");
    const [moveParameters] = await production("Add a server", "shell");
    await fails(moveParameters!);
    await succeeds(paste(moveParameters!, { URL: urlOf(server.port, encodeURIComponent(PASSWORD)) }));
    await classReaches(kube, "postgres", "Ready", "True/Available");
    await succeeds(paste(add(second.port, "a%23b")));
    const added = await classSecret();
    await fails(add(second.port, "a%23b"));
    assertEquals([await classSecret(), await ns.secret("orders-connection")], [added, connection]);
    await succeeds(paste("kubectl edb rotate orders"));
    await ns.ready("orders");
  });
  await step("adding a MySQL server keeps the first server's TLS mode", async () => {
    const other = await use(startMysql("mariadb", [], STOCK));
    await system.kubectl('patch secret mysql-servers -p {"stringData":{"sslmode":"require"}}');
    await succeeds(paste(add(other.port, OPERATOR_PASSWORD).replaceAll("postgres", "mysql")));
    await succeeds(paste("kubectl edb rotate wiki"));
    assertEquals((await ns.secret("wiki-connection"))!.sslmode, "require");
    await fails(`kubectl edb server remove mysql 127.0.0.1:${mariadb.port}`);
    await succeeds(paste(`kubectl edb server remove mysql 127.0.0.1:${other.port}`));
  });
  await step("an upgrade with an unknown address does not damage the list of servers", async () => {
    const before = await classSecret();
    const [note, , store] = await blocksOf("maintain-servers", "Upgrade a server");
    await fails(note!, { SERVER: "unknown:5432" });
    await fails(store!, { URL: urlOf(server.port, encodeURIComponent(PASSWORD)) });
    assertEquals(await classSecret(), before);
  });
  await step(
    "applying the production files again keeps what other guides have added to the class",
    async () => {
      await ns.kubectl(
        'patch edbclass postgres --field-manager=edb --type=merge -p {"spec":{"recovery":{"previousClusters":["lost"]}}}',
      );
      await setParameters({ identity: "1" });
      const state =
        async () => [await ns.kubectl("get edbclass postgres -o jsonpath={.spec}"), await defaults()];
      const before = await state();
      for (const flags of ["", "--server-side --force-conflicts"]) {
        await succeeds(paste(`kubectl apply -k examples/production ${flags}`));
        assertEquals(await state(), before);
      }
    },
  );
  await step("uninstalling deletes no resource that was not retained", async () => {
    const [, remove] = await blocksOf("install", "Uninstall");
    await fails(remove!);
    assertEquals(
      (await ns.list()).map(({ metadata }) => metadata.deletionTimestamp),
      Array(4).fill(undefined),
    );
  });
});
