/** Runs the installed plugin through kubectl, with a tenant's rights and the real database clients. */
import { assert, assertEquals, assertMatch, assertNotEquals, assertNotMatch } from "@std/assert";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { ANNOTATION, API_VERSION, CLASS_KIND } from "../../../src/api/constants.ts";
import { secretTexts } from "../../../src/kube/secrets_port.ts";
import { Kubectl } from "../../../src/plugin/cluster/kubectl.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { shellEnv } from "../../docs/run.ts";
import { startOperator } from "../../support/operator_process.ts";
import { newServer, OPERATOR, serveTls } from "../postgres/support.ts";
import { borrowKube } from "../support/borrowed_kube.ts";
import { makeCertificates } from "../support/certificates.ts";
import { applyAll, renderRbac, succeeds } from "../support/helm.ts";
import { freshNamespace } from "../support/kube.ts";
import { startMysql } from "../support/mysql.ts";
import { until } from "../support/namespace.ts";
import { apply, manifest, read } from "../support/operator.ts";
import { type Output, run } from "../support/process.ts";
import { concurrently } from "../support/steps.ts";
import { addTenants } from "../support/tenants.ts";

const USERS = [{ name: "reports", access: "ReadOnly" }];

Deno.test("kubectl edb", async (t) => {
  await using stack = new AsyncDisposableStack();
  const { kube, bin } = await borrowKube(stack);
  const [postgres, mariadb, namespace] = await Promise.all([
    newServer(18).then((server) => stack.use(server)),
    startMysql("mariadb").then((server) => stack.use(server)),
    freshNamespace(kube),
  ]);
  await makeCertificates(postgres.dir);
  await serveTls(postgres);
  await applyAll(kube, [
    ...classOf("postgres", `${postgres.urlOf(OPERATOR)}?sslmode=verify-full`, postgres.dir),
    ...classOf("mysql", mariadb.url("sslmode=verify-full"), mariadb.dir),
  ]);
  const operator = stack.use(startOperator(kube.kubeconfig));

  await applyAll(kube, (await renderRbac()).filter(({ kind }) => kind === "ClusterRole"));
  const env = { ...shellEnv(bin, dirname(kube.kubectlBin)), KUBECONFIG: await addTenants(kube, namespace) };
  const edb = (line: string, ...args: string[]) =>
    run("kubectl", ["edb", ...line.split(" "), ...args], { env, timeoutMs: 150_000 });
  const admin = (...args: string[]) => succeeds(kube.kubectl("-n", namespace, ...args));
  const patch = (object: string, change: object) =>
    admin("patch", object, "--type=merge", "-p", JSON.stringify(change));
  const secret = async (name: string) =>
    secretTexts(JSON.parse(await admin("get", "secret", name, "-o=json")).data);
  const requested = async (name: string) =>
    (await read(kube, namespace, name))?.metadata.annotations?.[ANNOTATION.rotatePassword];
  const create = async (name: string, spec: object = {}) => {
    await apply(kube, manifest(namespace, name, { className: "postgres", version: "18", ...spec }));
    return await edb(`reconcile ${name}`);
  };
  const engines = {
    orders: { spec: {}, query: "-Atc", shell: "\\!" },
    shop: {
      spec: { className: "mysql", engine: "mariadb", version: mariadb.version },
      query: "-Ne",
      shell: "system",
    },
  };

  const useDatabase = async (name: keyof typeof engines) => {
    const { spec, query, shell } = engines[name];
    await succeeds(create(name, { ...spec, users: USERS, rotation: { interval: "30d" } }));
    await succeeds(edb(`connect ${name} -- ${query}`, "CREATE TABLE t AS SELECT 42 AS answer"));
    assertMatch(
      await succeeds(edb(`connect ${name} --db-user reports -- ${query}`, "SELECT * FROM t")),
      /42/,
    );
    fails(await edb(`connect ${name} --db-user=reports -- ${query}`, "DELETE FROM t"), /denied|read-only/);

    const secrets = () => Promise.all([secret(`${name}-connection`), secret(`${name}-reports`)]);
    const before = await secrets();
    await succeeds(edb(`rotate edb/${name}`));
    const after = await secrets();
    for (const user of [0, 1]) assertNotEquals(after[user]!["password"], before[user]!["password"]);

    const session = await succeeds(edb(`connect ${name} -- ${query}`, `${shell} ps -ww -eo args`));
    assertMatch(session, /^\S*(psql|mysql) /m);
    assert(!session.includes(after[0]["password"]!), "the password is in a process's arguments");
  };

  await concurrently(t, {
    "connects to PostgreSQL as each user, and rotates": () => useDatabase("orders"),
    "connects to MariaDB as each user, and rotates": () => useDatabase("shop"),
    "points to the undo of a deleted database, with its deadline": async () => {
      await succeeds(create("deleted"));
      await admin("delete", "edb/deleted");
      await until(
        "the Event is recorded",
        async () => /\d{4}-.*undo/.test((await edb("status deleted")).stderr),
      );
    },
    "reports why the operator refuses": async () => {
      fails(await create("typo", { engine: "postgress" }), /InvalidSpec.*postgress/);
      assertMatch(await succeeds(edb("status typo")), /InvalidSpec[^]*postgress[^]*stalled/);
      fails(await edb("connect typo"), /InvalidSpec/);
      fails(await edb("rotate typo"), /InvalidSpec/);
      assertEquals(await requested("typo"), undefined);
    },
    "leaves no request behind during an overlap, a stall or a pause": async () => {
      await succeeds(create("payments", { rotation: { interval: "30d", overlap: "1h" } }));
      await succeeds(edb("rotate payments"));
      const first = await requested("payments");
      fails(await edb("rotate payments"), /spec\.rotation\.overlap/);
      await patch("edb/payments", { spec: { parameters: { instanceClass: "db.t4g.micro" } } });
      await admin("wait", "--for=condition=Stalled", "edb/payments", "--timeout=60s");
      fails(await edb("rotate payments"), /InvalidSpec/);
      await patch("edb/payments", { spec: { paused: true } });
      fails(await edb("rotate payments"), /spec\.paused/);
      assertEquals(await requested("payments"), first);
    },
  });

  await t.step("a viewer sees the status, with hostile text escaped, and can do nothing else", async () => {
    const { uid } = (await read(kube, namespace, "orders"))!.metadata;
    await applyAll(kube, [{
      apiVersion: "v1",
      kind: "Event",
      metadata: { name: "hostile", namespace },
      involvedObject: { namespace, uid },
      message: "\x1b]0;title\x07\x9b2J\nReady: forged",
    }]);
    const text = await succeeds(edb(`status orders --verbose --context viewer -n ${namespace}`));
    for (
      const row of [
        /\d+Mi of 20Gi/,
        /reports +ReadOnly +orders-reports +in (29|30)d/,
        /Created/,
        /forged/,
        /Deletion: .*locks .* 7d/,
      ]
    ) {
      assertMatch(text, row);
    }
    assertNotMatch(text, /[^\P{Cc}\n]|^Ready: forged/mu);
    fails(
      await edb(`connect orders --context=viewer -n=${namespace}`),
      /Forbidden.*cannot get resource "secrets"/,
    );
    fails(await edb(`rotate orders --context=viewer --namespace=${namespace}`), /Forbidden.*cannot patch/);
    fails(await edb("status orders --context=viewer"), /Forbidden.*"default"/);
  });

  await t.step("kubectl completes names for a viewer", async () => {
    const words = ["status", "--context=viewer", "-n", namespace, "ord"];
    assertEquals(await succeeds(run("kubectl", ["__complete", "edb", ...words], { env })), "orders\n:4\n");
  });

  await t.step("an annotation is replaced only if it is as the plugin last saw it", async () => {
    const kubectl = new Kubectl(
      [`--namespace=${namespace}`],
      60_000,
      systemClock,
      async (args, { onOutput }) => {
        const { code, stdout } = await kube.kubectl(...args);
        onOutput(stdout);
        return code;
      },
    );
    const key = "example.com/request";
    const seen = await kubectl.patch(await kubectl.database("typo"), {
      metadata: { annotations: { [key]: "first" } },
    });
    await kubectl.replaceAnnotation(seen, key, "theirs");
    for (const value of ["ours", null]) {
      assertEquals(await kubectl.replaceAnnotation(seen, key, value), undefined);
    }
    assertEquals((await kubectl.database("typo")).metadata.annotations![key], "theirs");
  });

  await t.step("mistakes exit with 1", async () => {
    fails(await edb("status nothing"), /NotFound.*undo/);
    fails(await edb("status orders --contxt=viewer"), /--contxt/);
    fails(await edb("copy orders --from=backup/latest"), /no restore point/);
    fails(await edb("copy shop"), /PostgreSQL/);
    fails(await edb("connect orders --db-user=nobody"), /nobody/);
    fails(await edb("connect orders --user reports"), /edb connect orders --db-user=reports$/m);
    fails(await edb("connect orders --user reports -- -phunter2"), /edb connect orders --db-user=reports$/m);
  });

  await t.step(
    "the client gets the input, its exit code is returned, and the CA file is removed",
    async () => {
      const { code, stdout } = await run("kubectl", ["edb", "connect", "orders", "--", "-vON_ERROR_STOP=1"], {
        env: { ...env, PGSERVICE: "other", PGHOSTADDR: "127.0.0.9", LD_LIBRARY_PATH: "/nonexistent" },
        stdin: "\\! echo $PGSSLROOTCERT\nSELECT 1/0;\n",
      });
      assertEquals([code, stdout.startsWith("/tmp/"), existsSync(stdout.trim())], [3, true, false]);
    },
  );

  await operator.end();
  await t.step("a wait ends at the deadline if the operator is down", async () => {
    fails(await edb("reconcile orders --timeout=3s"), /timed out/i);
  });

  await t.step("an edited Secret cannot add client options, and a wrong CA is refused", async () => {
    const edit = (name: string, key: string, value: string) =>
      patch(`secret/${name}-connection`, { stringData: { [key]: value } });
    for (const [name, { query }] of Object.entries(engines)) {
      const connect = () => edb(`connect ${name} -- ${query}`, "SELECT 1");
      const { database } = await secret(`${name}-connection`);
      // If the plugin passed this value as a positional argument, the client would parse it as an option and connect.
      await edit(name, "database", name === "orders" ? `dbname=${database}` : `--database=${database}`);
      assertMatch((await connect()).stderr, /does not exist|Access denied/);
      await edit(name, "database", "\x1b[2J");
      fails(await connect(), /invalid database/);
      await edit(name, "database", database!);
      await edit(name, "ca.crt", kube.ca);
      assertMatch((await connect()).stderr, /SSL.*(certificate|signature)/);
    }
    await edit("orders", "host", "/var/run/postgresql");
    fails(await edb("connect orders"), /invalid host/);
  });
});

function fails({ code, stdout, stderr }: Output, cause: RegExp): void {
  assertEquals(code, 1, stdout + stderr);
  assertMatch(stderr, cause);
}

/** Returns a class that has the provider's name, and its Secret. `dir` holds the server's CA. */
function classOf(provider: string, servers: string, dir: string): object[] {
  const metadata = { name: provider, namespace: "default" };
  const stringData = { servers, "ca.crt": Deno.readTextFileSync(`${dir}/ca.crt`) };
  const spec = { provider, credentialsSecretRef: metadata };
  return [
    { apiVersion: "v1", kind: "Secret", metadata, stringData },
    { apiVersion: API_VERSION, kind: CLASS_KIND, metadata: { name: provider }, spec },
  ];
}
