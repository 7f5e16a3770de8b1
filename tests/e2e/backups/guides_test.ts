/** Follows both guides to backups, with real servers. The developer has only the role `edit`. @module */
import { dirname } from "node:path";
import { assert, assertEquals, assertMatch } from "@std/assert";
import { stringify } from "yaml";
import { blockWith } from "../../docs/support.ts";
import type { ExternalDatabaseClass } from "../../../src/api/class_schema.ts";
import type { ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import { shellEnv } from "../../docs/run.ts";
import { eventually } from "../../support/eventually.ts";
import { startOperator } from "../../support/operator_process.ts";
import { backupsIn } from "../../support/points.ts";
import { tempDirectory } from "../../support/subprocess.ts";
import { ProductionFiles } from "../docs/production_files.ts";
import { ORDERS, Reader } from "../docs/reader.ts";
import { newServer, OPERATOR, sql } from "../postgres/support.ts";
import { installCrd } from "../support/crd.ts";
import { applyAll, renderRbac } from "../support/helm.ts";
import { startKube } from "../support/kube.ts";
import { INSTALLATIONS, operatorJobs } from "../support/local_jobs.ts";
import { classManifest, Namespace } from "../support/namespace.ts";
import { manifest } from "../support/operator.ts";
import { installPlugin } from "../support/plugin.ts";
import { startS3 } from "../support/s3.ts";
import { inOrder } from "../support/steps.ts";
import { addTenants } from "../support/tenants.ts";
import { STOCK } from "../support/server_settings.ts";

const SET_UP = "docs/tasks/administrator/set-up-backups.md";
const USE = "docs/tasks/developer/use-backups.md";

const until = (what: string, holds: () => Promise<boolean>) => eventually(what, holds, 240_000, 200);

Deno.test("the guides to backups work", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const use = <T extends AsyncDisposable>(started: Promise<T>) => started.then((each) => stack.use(each));
  const [kube, server, s3, { path: directory }] = await Promise.all([
    use(startKube()),
    use(newServer(17, STOCK)),
    use(startS3()),
    use(tempDirectory()),
  ]);
  await installCrd(kube);
  await applyAll(kube, (await renderRbac()).filter(({ kind }) => kind === "ClusterRole"));
  const jobs = operatorJobs(kube.dir);
  stack.use(
    startOperator(kube.kubeconfig, [jobs.flag, "--poll-interval=10s", "--leader-elect=false"], jobs.launch),
  );
  const ns = new Namespace(kube, "default");
  const bucket = await s3.newBucket();
  const env = {
    ...shellEnv(
      await installPlugin(directory),
      dirname(kube.kubectlBin),
      `${INSTALLATIONS}/17/bin`,
    ),
    ...bucket.secret,
    AWS_ENDPOINT_URL: s3.directEndpoint,
    AWS_REGION: "us-east-1",
    KEY_FILE: `${server.dir}/backups.key`,
    BUCKET: bucket.name,
    KUBECONFIG: kube.kubeconfig,
  };
  const reader = new Reader(
    { directory, env },
    (text) =>
      text.replaceAll("externaldatabase-system", "default").replace("s3://BUCKET", `s3://${bucket.name}`)
        .replace("Gb: SIZE", "Gb: 4"),
  );
  const developer = reader.withKubeconfig(await addTenants(kube, ns.name));
  const statusOf = async (name: string) => (await ns.get(name))!.status ?? {};
  const settles = (name: string, holds: (status: ExternalDatabaseStatus) => boolean | undefined) =>
    until(`${name}: ${holds}`, async () => {
      const status = await statusOf(name);
      return holds(status) === true && status.internal?.scheduledTransfer === undefined;
    });
  const isVerified = (status: ExternalDatabaseStatus) =>
    backupsIn(status)?.some(({ verifiedAt }) => verifiedAt);
  const keysOf = async (name: string) =>
    (await bucket.list()).filter((key) => key.includes(`/default/${name}/`));
  const manifestOf = async (name: string) =>
    (await keysOf(name)).find((key) => key.endsWith("/manifest.age"))!;
  const unclaimedFolder = async () => {
    const { status }: ExternalDatabaseClass = JSON.parse(await ns.kubectl("get edbclass postgres -o json"));
    const message = status?.conditions?.find(({ type }) => type === "BackupsReady")?.message;
    return message?.match(/The backups in ([^\s,]+).*#unclaimed-backups/)?.[1];
  };

  const secret = { namespace: ns.name, name: "postgres-servers" };
  await applyAll(kube, [
    { apiVersion: "v1", kind: "Secret", metadata: secret, stringData: { servers: server.urlOf(OPERATOR) } },
    classManifest("postgres", { provider: "postgres", credentialsSecretRef: secret }),
  ]);
  for (const name of ["orders", "spare"]) await ns.provision(name, { className: "postgres", version: "17" });
  await reader.query("CREATE TABLE orders AS SELECT 1");

  await step("turn backups on, and rotate the key", async () => {
    await ProductionFiles.copyTo(directory);
    await reader.follow(SET_UP, "Turn backups on");
    await settles("orders", isVerified);
    await settles("spare", (status) => backupsIn(status)?.[0]?.empty);
    await reader.follow(SET_UP, "Take backups at night");
    await reader.follow(SET_UP, "Keep a year of backups");
    await reader.follow(SET_UP, "Let trials load the rows");
    await settles("orders", (status) => backupsIn(status)?.[0]?.trial === "Full");
    await reader.follow(SET_UP, "Rotate the key");
  });

  await step("restore with only aws, age and pg_restore", async () => {
    await reader.follow(SET_UP, "Find a backup in the bucket");
    const FOLDER = `backups/${dirname(await manifestOf("orders"))}`;
    await reader.follow(SET_UP, "Restore without the operator", {
      FOLDER,
      URI: await reader.secret("spare-connection"),
    });
    await reader.assertHasRow("spare");
    // The guide to row-level security finds the owners this way.
    const listing = (await blockWith(SET_UP, "pg_restore")).replace("pg_restore", "pg_restore --list");
    assertMatch(await reader.run(`FOLDER=${FOLDER} URI=unused; ${listing}`), /TABLE public orders db_/);
    await reader.assertLeftNoSecret(bucket.secret.AWS_SECRET_ACCESS_KEY);
  });

  await step("take a backup and open it, and restore the one with the older key", async () => {
    const POINT = `backup/${backupsIn(await statusOf("orders"))![0]!.id}`;
    await reader.query("ALTER TABLE orders ADD later int DEFAULT 2");
    await developer.follow(USE, "Take a backup now");
    await developer.follow(USE, "List the backups");
    await reader.query("DROP TABLE orders");
    await developer.follow(USE, "Open a backup beside the database");
    assertEquals(await reader.query("TABLE orders", "orders-earlier"), "1|2");
    await developer.follow(USE, "Restore a backup", { POINT });
    await reader.assertHasRow();
    await settles("orders", (status) => backupsIn(status)?.length === 3);
  });

  await step("turn backups off, and erase them", async () => {
    const orders = manifest(ns.name, "orders", { className: "postgres", version: "17" });
    await Deno.mkdir(`${directory}/manifests`);
    await Deno.writeTextFile(`${directory}/${ORDERS}`, stringify(orders));
    await developer.follow(USE, "Turn backups off");
    await settles("orders", (status) => backupsIn(status)?.every(({ expiresAt }) => expiresAt));
    assert(backupsIn(await statusOf("orders"))![0]!.monthly);
    const own = await manifestOf("orders");
    const [cluster = "", , , DATABASE_KEY = ""] = own.split("/");
    const ofStaging = own.replace(cluster, "staging").replace(DATABASE_KEY, "0".repeat(20));
    for (const key of [own.replace(cluster, "rehearsal"), ofStaging]) {
      await bucket.put(key, new Uint8Array(1));
    }
    await reader.follow(SET_UP, "Erase backups", { DATABASE_KEY });
    await settles("orders", (status) => backupsIn(status) === undefined);
    assertEquals(await keysOf("orders"), [ofStaging]);
  });

  await step("remove unclaimed backups as the class advises", async () => {
    const database = await reader.secret("spare-connection", "database");
    await ns.patch("spare", { spec: { deletionPolicy: "Retain" } });
    await ns.delete("spare");
    await ns.gone("spare");
    await sql(server, `DROP DATABASE ${database} WITH (FORCE)`);
    await until("the advice", async () => await unclaimedFolder() !== undefined);
    assert((await keysOf("spare")).length > 0);
    await reader.run(await blockWith("docs/reference/backups.md", "aws s3 rm"), {
      BACKUPS: await ns.kubectl("get edbclass postgres -o jsonpath={.spec.backups.url}"),
      FOLDER: (await unclaimedFolder())!,
    });
    assertEquals(await keysOf("spare"), []);
    await until("the advice ends", async () => await unclaimedFolder() === undefined);
  });
});
