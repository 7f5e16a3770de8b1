/**
 * The scale benchmark: `deno task tool bench/main.ts [RESOURCES...]`.
 *
 * Creates, polls and deletes resources on a real API server, and compares the operator with a loop that only makes the
 * same writes. Exits with 1 if a target is missed.
 */
import { delay, pooledMap } from "@std/async";
import { serveCloud } from "../src/providers/simulated/server.ts";
import { installCrd } from "../tests/e2e/support/crd.ts";
import { freshNamespace, type Kube, startKube } from "../tests/e2e/support/kube.ts";
import { conditionOf, fastCloud, list, manifest } from "../tests/e2e/support/operator.ts";
import { probe, startOperator } from "../tests/e2e/support/operator_process.ts";
import { eventually } from "../tests/support/eventually.ts";

const CONCURRENCY = 64;
const PROVISION_MS = 2_000;
const POLL_INTERVAL_MS = 10_000;
const IDLE_POLLS = 3;
const TIMEOUT_MS = 1_200_000;

/** Creates a namespace and returns a client that writes the benchmark's `count` resources in it. */
async function resourceClient(kube: Kube, count: number) {
  const namespace = await freshNamespace(kube, "bench");
  const names = Array.from({ length: count }, (_, i) => `db-${i}`);
  const send = async (method: string, path: string, body?: unknown) => {
    const response = await kube.fetch(
      `/apis/crd.my.domain/v1/namespaces/${namespace}/externaldatabases/${path}`,
      {
        method,
        headers: { "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json" },
        body: JSON.stringify(body),
      },
    );
    const result = await response.json();
    if (!response.ok) throw new Error(`${method} ${path} failed: ${result.message}`);
    return result;
  };
  return {
    namespace,
    forEach: (action: (name: string) => Promise<unknown>) =>
      Array.fromAsync(pooledMap(CONCURRENCY, names, action)),
    create: (name: string) => send("POST", "", manifest(namespace, name)),
    patch: (path: string, patch: unknown) => send("PATCH", path, patch),
    delete: (name: string) => send("DELETE", name),
    isEmpty: async () => (await send("GET", "?limit=1")).items.length === 0,
  };
}

async function measureSeconds(action: () => Promise<void>): Promise<number> {
  const start = performance.now();
  await action();
  return Math.round(performance.now() - start) / 1_000;
}

function sampleStatus(state: string, ready: string) {
  return {
    state,
    providerId: "db-0123456789abcdef",
    account: "simulated",
    incarnation: 1,
    endpoint: "db-0123456789abcdef.example:5432",
    observedGeneration: 1,
    observed: { engine: "postgres", version: "14.2", sizeGb: 20 },
    conditions: ["Ready", "Synced"].map((type) => ({
      type,
      status: ready,
      reason: state,
      message: "The database matches the spec.",
      lastTransitionTime: "2026-01-01T00:00:00Z",
      observedGeneration: 1,
    })),
  };
}

/**
 * Times a run without the operator, which only makes the same three writes per resource and waits as long as
 * provisioning takes.
 */
async function measureBaseline(kube: Kube, count: number): Promise<number> {
  const resources = await resourceClient(kube, count);
  const seconds = await measureSeconds(async () => {
    const provisioning: Promise<unknown>[] = [];
    await resources.forEach(async (name) => {
      const setStatus = (state: string, ready: string) =>
        resources.patch(`${name}/status`, { status: sampleStatus(state, ready) });
      await resources.create(name);
      await resources.patch(name, { metadata: { finalizers: ["db.my.domain/finalizer"] } });
      await setStatus("Creating", "False");
      provisioning.push(delay(PROVISION_MS).then(() => setStatus("Available", "True")));
    });
    await Promise.all(provisioning);
  });
  await resources.forEach(async (name) => {
    await resources.patch(name, { metadata: { finalizers: null } });
    await resources.delete(name);
  });
  return seconds;
}

async function measureOperator(kube: Kube, count: number) {
  await using stack = new AsyncDisposableStack();
  const cloud = fastCloud({
    latencyMs: 20,
    provisionMs: PROVISION_MS,
    deleteMs: 500,
    jitter: 0,
    effectBoundMs: 5_000,
  });
  const server = stack.adopt(serveCloud(cloud), (server) => server.close());
  const resources = await resourceClient(kube, count);
  const { namespace } = resources;
  const args = [`--poll-interval=${POLL_INTERVAL_MS}ms`, "--no-leader-elect"];
  const operator = startOperator(kube, { cloudUrl: server.url, namespace, args });
  stack.defer(() => operator.end());

  /** Sums the metric samples that match every pattern. */
  const metric = async (...patterns: RegExp[]) =>
    (await probe(operator, "/metrics")).text.split("\n")
      .filter((line) => patterns.every((pattern) => pattern.test(line)))
      .reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
  const patches = (code: RegExp) => metric(/^rest_client_requests_total/, /method="patch"/i, code);
  const usage = async () => ({
    memoryMiB: Math.round(await metric(/^process_resident_memory_bytes/) / 2 ** 20),
    cpuSeconds: await metric(/^process_cpu_seconds_total/),
  });
  // Check the metric first, because frequent lists would slow down the API server.
  const allReady = async () =>
    await metric(/^externaldatabase_actors\{state="Available"/) === count &&
    (await list(kube, namespace)).every((resource) => conditionOf(resource, "Ready").startsWith("True"));

  const usageAtStart = await usage();
  const createSeconds = await measureSeconds(async () => {
    await resources.forEach(resources.create);
    await eventually("all resources are Ready", allReady, TIMEOUT_MS, 100);
  });
  const usageWhenReady = await usage();
  const providerCalls = cloud.ledger.calls().length;

  // Let pending operations finish before measuring the idle cost.
  await delay(POLL_INTERVAL_MS);
  const writes = await patches(/code="200"/);
  const conflicts = await patches(/code="(409|422)"/);
  const since = cloud.ledger.mark();
  await delay(IDLE_POLLS * POLL_INTERVAL_MS);
  const idle = {
    writes: await patches(/code="200"/) - writes,
    mutations: cloud.ledger.mutatingCalls(since).length,
    readsPerPoll: cloud.ledger.calls({ since }).filter(({ verb }) => /^(list|get)$/.test(verb)).length /
      IDLE_POLLS,
    usage: await usage(),
  };

  const deleteSeconds = await measureSeconds(async () => {
    await resources.forEach(resources.delete);
    await eventually("all resources are deleted", resources.isEmpty, TIMEOUT_MS, 250);
  });
  const leaked = cloud.databases().length;
  return {
    createSeconds,
    deleteSeconds,
    writes,
    conflicts,
    providerCalls,
    leaked,
    usageAtStart,
    usageWhenReady,
    idle,
  };
}

for (const count of Deno.args.length > 0 ? Deno.args.map(Number) : [1_000]) {
  if (!Number.isInteger(count) || count < 1) throw new Error("Each argument must be a number of resources.");
  await using stack = new AsyncDisposableStack();
  const kube = stack.adopt(await startKube(), (kube) => kube.stop());
  await installCrd(kube);
  const baselineSeconds = await measureBaseline(kube, count);
  const result = await measureOperator(kube, count);
  const targets = {
    "three writes per resource": result.writes === 3 * count,
    "fewer than 1% of writes conflict": result.conflicts < result.writes / 100,
    "at most 1.5 times the baseline time": count > 1_000 || result.createSeconds <= 1.5 * baselineSeconds,
    "no writes while idle": result.idle.writes + result.idle.mutations === 0,
    "one read per 100 databases per poll": result.idle.readsPerPoll <= Math.ceil(count / 100) + 1,
    "no leaked databases": result.leaked === 0,
  };
  const missedTargets = Object.entries(targets).filter(([, met]) => !met).map(([name]) => name);
  console.log(JSON.stringify({ count, baselineSeconds, ...result, missedTargets }, null, 2));
  if (missedTargets.length > 0) Deno.exitCode = 1;
}
