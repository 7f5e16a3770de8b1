/** Runs examples/mysql.yaml on a real API server, with the chart's RBAC and Deno permissions. */
import { assertEquals, assertRejects } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { waitFor } from "../../support/provider_calls.ts";
import { LONG } from "../../support/long.ts";
import { mapFlags } from "../../support/subprocess.ts";
import { installCrd } from "../support/crd.ts";
import { startDeployed } from "../support/deployed.ts";
import { applyAll, type Manifest, parseManifests, renderChart, ROOT } from "../support/helm.ts";
import { startKube } from "../support/kube.ts";
import { connect, OPERATOR_PASSWORD, startMysql } from "../support/mysql.ts";
import { Namespace } from "../support/namespace.ts";
import { runOrThrow } from "../support/process.ts";
import { assertRefused } from "../support/refusals.ts";
import { objectsOn } from "./support.ts";
import { STOCK } from "../support/server_settings.ts";

const SYSTEM = "externaldatabase-system";

/** Runs an application that has only the Secret's `uri` and `ca.crt`. */
async function write(dir: string, secret: Record<string, string>): Promise<void> {
  const env = { URI: secret.uri!, NODE_EXTRA_CA_CERTS: `${dir}/mysql-ca.crt` };
  await Deno.writeTextFile(env.NODE_EXTRA_CA_CERTS, secret["ca.crt"]!);
  const script = `import mysql from "mysql2/promise";
    const connection = await mysql.createConnection({ uri: process.env.URI, ssl: { verifyIdentity: true } });
    await connection.query("CREATE TABLE IF NOT EXISTS t (n INT)");
    await connection.end();`;
  await runOrThrow(Deno.execPath(), ["eval", ...mapFlags(), script], { env, cwd: ROOT });
}

Deno.test("mysql2 needs only the Secret on a TLS-only server", { ignore: !LONG }, async () => {
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await startMysql("mysql", [], STOCK));
  await server.sql("SET GLOBAL require_secure_transport = 1");
  const { version } = server;
  const mysqlExample = parseManifests(
    (await Deno.readTextFile(`${ROOT}examples/mysql.yaml`)).replace('"8"', `"${version}"`),
  );
  const address = `localhost:${server.port}`;
  const kube = stack.use(await startKube());
  await installCrd(kube);
  await applyAll(
    kube,
    await renderChart(
      `--set=renderNamespace=true,crds.install=false,allowNet={${address}},extraArgs={--missing-grace-period=1s}`,
    ),
  );
  const stringData = {
    servers: server.url("sslmode=verify-full", address),
    "ca.crt": await Deno.readTextFile(server.caFile),
  };
  await applyAll(kube, [
    { apiVersion: "v1", kind: "Secret", metadata: { name: "mysql-servers", namespace: SYSTEM }, stringData },
    ...mysqlExample,
  ]);

  const operator = stack.use(await startDeployed(kube, SYSTEM, "externaldatabase-operator"));
  const ns = new Namespace(kube, "default");
  await ns.ready("shop");
  const first = (await ns.secret("shop-connection"))!;
  assertEquals([first.type, first.sslmode, first.database], ["mysql", "verify-full", "db_shop"]);
  const [user] = await server.sql(
    `SELECT max_user_connections AS n, ssl_type AS tls FROM mysql.user WHERE user = '${first.username}'`,
  );
  assertEquals([Number(user!.n), user!.tls], [20, "ANY"]);
  await write(kube.dir, first);
  // The same URI fails without TLS. MySQL checks the user's REQUIRE SSL before require_secure_transport.
  await assertRefused(connect({ uri: first.uri! }), /^ER_ACCESS_DENIED_ERROR:/);

  await ns.patch("shop", { spec: { deletionPolicy: "Delete" } });
  await ns.annotate("shop", ANNOTATION.rotatePassword, "1");
  await ns.waitFor("shop", ({ status }) => status?.binding?.rotation === "1");
  const second = (await ns.secret("shop-connection"))!;
  await write(kube.dir, second);
  await assertRejects(() => write(kube.dir, first), Error, "Access denied");

  // The examples' Secrets must pass the chart's admission policy.
  for (const example of ["rotation", "users"]) {
    const [{ spec }] = parseManifests(await Deno.readTextFile(`${ROOT}examples/${example}.yaml`)) as [
      Manifest,
    ];
    await ns.patch("shop", { spec: { ...spec, engine: "mysql", version } });
  }
  await ns.waitFor("shop", ({ status }) => status?.userBindings?.[0]?.nextRotationTime !== undefined);
  await ns.annotate("shop", ANNOTATION.rotatePassword, "2");
  await ns.waitFor("shop", ({ status }) => status?.userBindings?.[0]?.overlapEndTime !== undefined);
  const reader = (await ns.secret("shop-reporting"))!;
  for (const secret of [second, (await ns.secret("shop-connection"))!]) await write(kube.dir, secret);
  await assertRejects(() => write(kube.dir, reader), Error, "CREATE command denied");

  const output = await ns.kubectl("get events,edb,edbclass -o json") + operator.out + operator.err;
  assertEquals(
    [OPERATOR_PASSWORD, first.password!, second.password!, reader.password!].filter((text) =>
      output.includes(text)
    ),
    [],
  );

  // Applying the manifest again undoes a deletion, with a new password.
  const last = (await ns.secret("shop-connection"))!;
  await ns.delete("shop");
  await ns.gone("shop");
  await assertRejects(() => write(kube.dir, last), Error, "Access denied");
  await applyAll(kube, mysqlExample);
  await ns.ready("shop");
  await ns.events("shop", "Undeleted");
  assertEquals(await server.sql("SELECT * FROM db_shop.t"), []);
  await write(kube.dir, (await ns.secret("shop-connection"))!);
  await assertRejects(() => write(kube.dir, last), Error, "Access denied");

  await ns.patch("shop", { spec: { deletionPolicy: "Delete", recoveryWindow: "2s" } });
  await ns.deleteAll();
  await waitFor("the purge", async () => (await objectsOn(server)).length === 0);

  // A dropped database is reported instead of replaced, and its users go with the resource.
  await ns.provision("shop", {
    className: "mysql",
    engine: "mysql",
    version,
    databaseName: "db_shop",
    deletionPolicy: "Delete",
  });
  await server.sql("DROP DATABASE db_shop");
  await ns.annotate("shop", ANNOTATION.reconcile, "1");
  await ns.waitFor(
    "shop",
    ({ status }) => status?.conditions?.some(({ reason }) => reason === "ExternalMissing") === true,
  );
  await ns.deleteAll();
  assertEquals(await objectsOn(server), []);
});
