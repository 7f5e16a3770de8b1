/** Runs the current operator on the data in tests/samples/, with its clock set to when that data was written. */
import { cpSync, existsSync } from "node:fs";
import { dirname } from "node:path";
import { assert, assertEquals } from "@std/assert";
import project from "../../../deno.json" with { type: "json" };
import { asFirstId } from "../../../src/api/provider_id.ts";
import { isPending } from "../../../src/actor/connection_secret/secret.ts";
import { CLASS_CRD_NAME, CLASS_KIND, CRD_NAME, KIND } from "../../../src/api/constants.ts";
import { FILES, newBackupId, seriesOf } from "../../../src/backups/layout.ts";
import { bucketOpener } from "../../../src/backups/open_bucket.ts";
import { parseCommandLine } from "../../../src/cli/flags/parse.ts";
import { hostOperator } from "../../../src/cli/runtime/host.ts";
import { Store } from "../../../src/demo/kube_api/store.ts";
import { loadClusterConfig } from "../../../src/kube/config/load.ts";
import { LocalJobs } from "../../../src/kube/local_jobs/jobs.ts";
import { secretTexts } from "../../../src/kube/secrets_port.ts";
import { createProvider } from "../../../src/providers/index.ts";
import { silentLogger } from "../../../src/telemetry/log.ts";
import { type Clock, systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { BUCKET_PATH, loadSamples, type Sample, type SampleServer } from "../../samples/samples.ts";
import { newServer, OPERATOR } from "../postgres/support.ts";
import { CLASSES, SECRETS } from "../providers/cluster.ts";
import { CLIENTS_PATH, INSTALLATIONS } from "../support/local_jobs.ts";
import { startMysql } from "../support/mysql.ts";
import { startPostgres } from "../support/postgres.ts";
import { runOrThrow } from "../support/process.ts";
import { SampleCluster } from "../support/sample_cluster.ts";
import { inOrder } from "../support/steps.ts";

const COLLECTIONS: Readonly<Record<string, string>> = {
  Namespace: "namespaces",
  Secret: "secrets",
  [KIND]: CRD_NAME,
  [CLASS_KIND]: CLASS_CRD_NAME,
};

/** Starts an empty cluster at the sample's time, with a copy of its bucket. */
async function openCluster(stack: AsyncDisposableStack, sample: Sample, store = new Store()) {
  const offset = Date.parse(sample.time) - systemClock.now();
  const clock: Clock = { ...systemClock, now: () => systemClock.now() + offset };
  const cluster = stack.use(await SampleCluster.open({ clock, store }));
  const bucket = `${cluster.dir}/bucket`;
  cpSync(sample.bucket, bucket, { recursive: true });
  return { cluster, bucket };
}

/** Runs the operator with local Jobs. It runs in this process, so that it can use the cluster's shifted clock. */
async function runOperator(stack: AsyncDisposableStack, { clock, kubeconfig, dir }: SampleCluster) {
  const invocation = await parseCommandLine(
    ["start", "--local-jobs", "--listen=127.0.0.1:0", "--poll-interval=10s"],
    { inPod: false, onTerminal: false, version: project.version },
  );
  assert(invocation.command === "start");
  const { options } = invocation;
  const services = { clock, random: systemRandom };
  const stop = new AbortController();
  const running = hostOperator({
    ...options,
    jobs: stack.use(new LocalJobs({ clock, searchPath: CLIENTS_PATH, temporaryFolder: dir })),
    config: await loadClusterConfig({ clock, kubeconfig }),
    identity: "successor",
    classes: {
      ownNamespace: "default",
      openBucket: bucketOpener(options, clock),
      createProvider: (request) => createProvider(request, { ...services, timeoutMs: options.callTimeoutMs }),
    },
  }, { ...services, log: silentLogger, signal: stop.signal });
  stack.defer(() => {
    stop.abort();
    return running;
  });
}

/** Starts a database server with a sample's data. Returns the URL with which the operator connects to it. */
async function loadServer(
  stack: AsyncDisposableStack,
  sample: Sample,
  stored: SampleServer,
): Promise<string> {
  const stdin = sample.read(`${stored.name}.sql`);
  if (stored.provider === "mysql") {
    const server = stack.use(await startMysql("mariadb"));
    await server.sql(stdin);
    return server.url();
  }
  const server = stack.use(await startPostgres(18));
  await runOrThrow(`${INSTALLATIONS}/18/bin/psql`, ["-Xq", "--set=ON_ERROR_STOP=1", server.url], { stdin });
  return `${server.urlOf(OPERATOR)}?identity=${stored.identity}`;
}

async function assertHasRow(cluster: SampleCluster, name: string, secret = `${name}-connection`) {
  assertEquals(await cluster.query(secret, "SELECT note FROM notes"), [{ note: name }], secret);
}

/** Checks the limits that the server has for a resource's users. The samples' classes have a `connectionLimit` of 30. */
async function assertLimits(cluster: SampleCluster, name: string) {
  const { engine, users = [] } = (await cluster.get(name))!.spec;
  const query = engine === "postgres"
    ? "SELECT rolconnlimit AS n FROM pg_roles WHERE rolname = session_user"
    : "SELECT @@max_user_connections AS n";
  for (const user of [{ name: "connection", connectionLimit: undefined }, ...users]) {
    const secret = `${name}-${user.name}`;
    const [row] = await cluster.query(secret, query);
    assertEquals(Number(row!.n), user.connectionLimit ?? 30, secret);
  }
}

for (const sample of loadSamples()) {
  Deno.test(`the backups of ${sample.version} are recovered in a new cluster, onto a new server`, async () => {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(await newServer(18));
    const { cluster, bucket } = await openCluster(stack, sample);
    const { spec } = sample.classes.find(({ metadata }) => metadata.name === "postgres")!;
    const data = { ageIdentity: btoa(sample.ageIdentity) };
    await cluster.request("POST", SECRETS, { metadata: spec.backups!.secretRef, data });
    await cluster.addNamedClass("postgres", {
      ...spec,
      allowed: { ...spec.allowed, maxUsers: 0 }, // The users of a backup return anyway.
      backups: { ...spec.backups, url: `file://${bucket}`, verifyInterval: "0s" },
      recovery: { previousClusters: [sample.clusterId] },
    }, { servers: server.urlOf(OPERATOR) });
    await runOperator(stack, cluster);

    for (const name of ["orders", "imported"]) {
      await cluster.apply(name, sample.resource(name).spec);
      const pointOf = async () => (await cluster.get(name))!.status?.recoveryPoint;
      await cluster.until(`${name} has a recovery point`, async () => await pointOf() !== undefined);
      await cluster.transfer(name, { kind: "Recovery", point: (await pointOf())! });
      await cluster.ready(name);
      await assertHasRow(cluster, name);
    }
    await assertHasRow(cluster, "orders", "orders-reader");
    await assertLimits(cluster, "orders");
  });

  Deno.test(`the operator takes over the installation of ${sample.version}`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const step = inOrder(t);
    const store = new Store();
    const { cluster, bucket } = await openCluster(stack, sample, store);
    for (const object of sample.objects) {
      const text = JSON.stringify(object).replaceAll(BUCKET_PATH, bucket);
      store.put(COLLECTIONS[object.kind]!, JSON.parse(text));
    }
    for (const [provider, servers] of Map.groupBy(sample.servers, ({ provider }) => provider)) {
      const urls = [];
      for (const server of servers) urls.push(await loadServer(stack, sample, server));
      await cluster.setServers(provider, urls);
      await cluster.request("PATCH", `${CLASSES}/${provider}`, { spec: { allowed: { maxUsers: 0 } } });
    }
    // What a failed backup leaves. Its removal shows that the operator has looked for expired backups.
    const { metadata, status } = sample.resource("orders");
    const series = seriesOf(sample.clusterId, metadata, asFirstId(status!.providerId!));
    const leftover = `${bucket}/${series}/${newBackupId(0, "failed")}/${FILES.dump}`;
    await Deno.mkdir(dirname(leftover), { recursive: true });
    await Deno.writeTextFile(leftover, "");
    await runOperator(stack, cluster);

    await step("the interrupted restore and rotation finish", async () => {
      await cluster.answer("restoring", sample.resource("restoring").status!.transfer!.request, "Complete");
      await cluster.ready("rotating", ({ binding }) => binding?.rotation === "first");
      const pending = secretTexts(sample.secrets.find(isPending)!.data);
      assertEquals((await cluster.secret("rotating")).password, pending["pending-password"]);
    });

    await step("each resource keeps its database and its restore points", async () => {
      for (const { metadata: { name }, status: before } of sample.resources) {
        await cluster.reconcile(name);
        const { providerId, restorePoints = [] } = await cluster.ready(name);
        const lost = (before!.restorePoints ?? []).filter((point) =>
          !restorePoints.some(({ name }) => name === point.name)
        );
        assertEquals([providerId, lost], [before!.providerId, []], name);
        await assertHasRow(cluster, name);
      }
    });

    await step("the retained and the locked databases return", async () => {
      for (const { metadata: { name }, spec, status } of sample.deleted) {
        assertEquals(await cluster.create(name, spec), status!.providerId);
        await assertHasRow(cluster, name);
      }
    });

    await step("each user has the whole connection limit, or its own", async () => {
      for (const { metadata } of [...sample.resources, ...sample.deleted]) {
        await assertLimits(cluster, metadata.name);
      }
    });

    await step("every other password is unchanged, and works", async () => {
      for (const { metadata, data } of sample.secrets) {
        const { username, password } = secretTexts(data);
        if (password === undefined || metadata.name === "rotating-connection") continue;
        const current = await cluster.secret(metadata.name, "");
        assertEquals([current.username, current.password], [username, password], metadata.name);
        assertEquals((await cluster.query(metadata.name, "SELECT note FROM notes")).length, 1);
      }
    });

    await step("the data that a restore replaced can be swapped back in", async () => {
      const { name } = sample.resource("orders").status!.restorePoints!.find(({ kind }) =>
        kind === "Replaced"
      )!;
      await cluster.transfer("orders", { kind: "Undo", point: name });
      await assertHasRow(cluster, "orders");
    });

    await step("the bucket keeps every object", async () => {
      await cluster.until("a sweep has removed the leftover", () => !existsSync(leftover));
      assertEquals(sample.keys.filter((key) => !existsSync(`${bucket}/${key}`)), []);
    });
  });
}
