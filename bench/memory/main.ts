/**
 * Measures the operator's heap after garbage collection, against a fake API. Exits with 1 if a target is missed.
 *
 * - `deno task bench:memory idle [COUNT]`: the heap per idle resource.
 * - `deno task bench:memory churn [COUNT]`: the heap after each of five rounds of creating and deleting resources.
 *
 * Set `HEAP_SNAPSHOT` to a file name to save the heap at the last measurement.
 *
 * @module
 */
import { delay, pooledMap } from "@std/async";
import { writeHeapSnapshot } from "node:v8";
import { API_VERSION, PLURAL } from "../../src/api/constants.ts";
import { runStart } from "../../src/cli/commands/start.ts";
import { parseCommandLine } from "../../src/cli/flags/parse.ts";
import type { Operator } from "../../src/controller/manager.ts";
import { createLogger, stdoutWriter } from "../../src/telemetry/logger.ts";
import { systemClock as clock } from "../../src/util/clock.ts";
import { systemRandom as random } from "../../src/util/random.ts";
import { manifest } from "../../tests/e2e/support/operator.ts";
import { eventually } from "../../tests/support/eventually.ts";

const MAX_BYTES_PER_RESOURCE = 6_000;
/**
 * The allowed heap growth per deleted resource, measured after round 2. The operator remembers the last 10,000 deleted
 * resources. If COUNT is below 5,000, those caches are still filling, and the run can miss this target without a leak.
 */
const MAX_BYTES_PER_DELETION = 250;
const ROUNDS = 5;
const TIMEOUT_MS = 1_200_000;

const backend = new Worker(import.meta.resolve("./backend.ts"), { type: "module" });
const reply = () => new Promise<string>((resolve) => backend.onmessage = ({ data }) => resolve(data));
const url = await reply();

/** Runs the operator in this process, as the `start` command does. */
async function startOperator() {
  const kubeconfig = await Deno.makeTempFile();
  await Deno.writeTextFile(
    kubeconfig,
    JSON.stringify({
      clusters: [{ name: "bench", cluster: { server: url, "insecure-skip-tls-verify": true } }],
      users: [{ name: "bench", user: {} }],
      contexts: [{ name: "bench", context: { cluster: "bench", user: "bench" } }],
      "current-context": "bench",
    }),
  );
  const flags = [
    "--provider=http",
    `--cloud-url=${url}`,
    `--kubeconfig=${kubeconfig}`,
    "--listen=127.0.0.1:0",
  ];
  const invocation = await parseCommandLine(["start", ...flags], { inPod: false, version: "" });
  if (invocation.command !== "start") throw new Error(`Invalid flags: ${JSON.stringify(invocation)}`);
  const stop = new AbortController();
  const started = Promise.withResolvers<Operator>();
  const running = runStart(invocation.options, {
    clock,
    random,
    log: createLogger({ format: "text", level: "error", clock, write: stdoutWriter() }),
    signal: stop.signal,
    onListen: (_, operator) => started.resolve(operator),
  });
  running.catch(started.reject);
  const operator = await started.promise.finally(() => Deno.remove(kubeconfig));
  const { supervisor } = operator;
  const { poller } = operator.shorthand!;
  return {
    /** Waits until the operator has exactly `count` resources, which are all idle. */
    idle: (count: number) =>
      eventually(
        `${count} resources are idle`,
        () =>
          poller.listedAt > -Infinity && supervisor.size === count &&
          supervisor.runners.every((runner) => runner.hibernating),
        TIMEOUT_MS,
        500,
      ),
    /** Runs a poll, which also releases what the operator remembers about recent provider calls. */
    async poll() {
      const now = clock.monotonic();
      poller.requestPoll();
      await eventually("a poll finishes", () => poller.listedAt > now, TIMEOUT_MS, 500);
    },
    async [Symbol.asyncDispose]() {
      stop.abort();
      await running;
    },
  };
}

async function send(method: string, name: string, body?: unknown): Promise<void> {
  const response = await fetch(`${url}/apis/${API_VERSION}/namespaces/default/${PLURAL}/${name}`, {
    method,
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${name} failed: ${text}`);
}

/** Creates a resource as `kubectl apply` does. */
function create(name: string): Promise<void> {
  const object = manifest("default", name);
  const annotations = { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify(object) };
  return send("POST", "", { ...object, metadata: { ...object.metadata, annotations } });
}

async function heapBytes(): Promise<number> {
  const { gc } = globalThis as unknown as { gc(): void };
  // Finalizers and Event writes release more memory between the collections.
  for (let n = 0; n < 3; n++) await delay(1_000).then(() => gc());
  return Deno.memoryUsage().heapUsed;
}

function saveSnapshot(): void {
  const file = Deno.env.get("HEAP_SNAPSHOT");
  if (file) writeHeapSnapshot(file);
}

async function measureIdle(count = 100_000): Promise<boolean> {
  {
    await using operator = await startOperator();
    await create("template");
    await operator.idle(1);
  }
  const before = await heapBytes();
  backend.postMessage(count - 1);
  await reply();
  await using operator = await startOperator();
  await operator.idle(count);
  await operator.poll();
  const bytes = Math.round((await heapBytes() - before) / count);
  saveSnapshot();
  console.log(`${count} idle resources: ${bytes} bytes of heap each (target: ${MAX_BYTES_PER_RESOURCE})`);
  return bytes <= MAX_BYTES_PER_RESOURCE;
}

async function measureChurn(count = 6_000): Promise<boolean> {
  await using operator = await startOperator();
  const empty: number[] = [];
  for (let round = 1; round <= ROUNDS; round++) {
    const names = Array.from({ length: count }, (_, n) => `db-${round}-${n}`);
    await Array.fromAsync(pooledMap(16, names, create));
    await operator.idle(count);
    const full = await heapBytes();
    await Array.fromAsync(pooledMap(16, names, (name) => send("DELETE", name)));
    await operator.idle(0);
    await operator.poll();
    empty.push(await heapBytes());
    const megabytes = (bytes: number) => `${(bytes / 1e6).toFixed(2)} MB`;
    console.log(
      `Round ${round}: ${megabytes(full)} with ${count} resources, ${megabytes(empty.at(-1)!)} without`,
    );
  }
  saveSnapshot();
  // The first round also compiles code.
  const bytes = Math.round((empty.at(-1)! - empty[1]!) / (ROUNDS - 2) / count);
  console.log(
    `Growth after round 2: ${bytes} bytes per deleted resource (target: ${MAX_BYTES_PER_DELETION})`,
  );
  return bytes <= MAX_BYTES_PER_DELETION;
}

const [mode, size] = Deno.args;
const measure = mode === "idle" ? measureIdle : mode === "churn" ? measureChurn : undefined;
if (measure === undefined || !/^[1-9]\d*$/.test(size ?? "1")) throw new Error("Usage: idle|churn [COUNT]");
Deno.exit(await measure(size === undefined ? undefined : Number(size)) ? 0 : 1);
