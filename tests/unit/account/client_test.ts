import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import type { Clock } from "../../../src/util/clock.ts";
import { noMetrics } from "../../../src/telemetry/metrics.ts";
import { type Cluster, KubeError } from "../../../src/kube/port.ts";
import { fencedCluster } from "../../../src/controller/fenced_cluster.ts";
import { NotSentError, ProviderClient } from "../../../src/account/calls/client.ts";
import { RateLimiter } from "../../../src/account/calls/rate_limiter.ts";
import {
  type CallOptions,
  type DatabasePage,
  type DatabaseProvider,
  ProviderError,
  type Transfers,
} from "../../../src/providers/provider.ts";
import { ManualClock, settle } from "../../support/manual_clock.ts";
import { database } from "./support.ts";
import { withOrders } from "../../support/fleet.ts";
import { createProvider } from "../../../src/providers/index.ts";
import { seededRandom } from "../../../src/util/random.ts";
import type { OperationRun } from "../../../src/actor/env.ts";
import { readById } from "../../../src/actor/requests.ts";
import { classOf, createRequest } from "../../support/provider_calls.ts";

const signal = new AbortController().signal;
const request = createRequest();
const MUTATION = { priority: "urgent", context: { signal }, precondition() {} } as const;

/**
 * Creates a client whose provider handles every call with `respond`. `sent` lists the calls that were sent.
 */
function createClient(
  clock: Clock,
  fence: () => void,
  respond: (o: CallOptions) => Promise<unknown>,
  concurrency?: number,
) {
  const sent: string[] = [];
  const call = (verb: string) => async (...args: readonly unknown[]) => {
    const options = args.at(-1) as CallOptions;
    await Promise.resolve(); // Simulates the delay of opening a connection.
    options.beforeSend?.();
    sent.push(verb);
    return await respond(options);
  };
  const verbs = ["info", "get", "list", "create", "update", "delete"];
  const provider = Object.fromEntries(verbs.map((v) => [v, call(v)])) as unknown as DatabaseProvider;
  const limiter = new RateLimiter({ clock, ...(concurrency === undefined ? {} : { concurrency }) });
  const client = new ProviderClient({
    databaseClass: "simulated",
    provider: { ...provider, name: "test", transfers: {} as Transfers },
    ...{ limiter, clock, metrics: noMetrics, callTimeoutMs: 30_000, account: { fence } },
  });
  return { client, sent };
}

const fenced = () => {
  throw new Error("The lease is not held");
};
const silent = () => new Promise<never>(() => {});

Deno.test("a process that is not the leader sends no provider calls, including reads", async () => {
  const { client, sent } = createClient(new ManualClock(), fenced, silent);
  await assertRejects(() => client.get("db-1", "poll", { signal }), NotSentError, "lease");
  await assertRejects(() => client.create(request, MUTATION), NotSentError, "lease");
  await assertRejects(() => client.delete("db-1", MUTATION), NotSentError, "lease");
  assertEquals(sent, []);
});

Deno.test("transfer steps on one database take turns, and each has its whole timeout", async () => {
  const clock = new ManualClock();
  const { client } = createClient(clock, () => {}, silent);
  const endOfStep = (id: string, ms: number, context = { signal }) => {
    const send = () =>
      new Promise((resolve) => clock.setTimeout(() => resolve(clock.monotonic() - start), ms));
    return client.transfer(id, send, { ...MUTATION, context });
  };
  const [start, cancel] = [clock.monotonic(), new AbortController()];
  const results = Promise.all([
    classOf(endOfStep("db-1", 60_000)),
    endOfStep("db-1", 20_000, { signal: cancel.signal }).catch((reason) => reason),
    endOfStep("db-1", 20_000),
    endOfStep("db-1", 20_000),
    endOfStep("db-2", 20_000),
  ]);
  await settle();
  cancel.abort("canceled");
  await clock.advance(70_000);
  assertEquals(await results, ["unknown", "canceled", 50_000, 70_000, 20_000]);
});

Deno.test("a second concurrent mutation of a database is rejected without being sent", async () => {
  const clock = new ManualClock();
  const { client, sent } = createClient(clock, () => {}, silent);
  const updates = ["db-1", "db-2"].map((id) => classOf(client.update(id, { sizeGb: 30 }, MUTATION)));
  await settle();
  assertEquals([await classOf(client.delete("db-1", MUTATION)), sent], ["retryable", ["update", "update"]]);
  await clock.advance(30_001);
  await Promise.all(updates);
  await clock.resolve(classOf(client.delete("db-1", MUTATION)));
  assertEquals(sent, ["update", "update", "delete"]);
});

Deno.test("a timeout gives a mutation an unknown outcome and makes a read retryable", async () => {
  const clock = new ManualClock();
  const { client, sent } = createClient(clock, () => {}, silent);
  const calls = [client.create(request, MUTATION), client.get("db-1", "poll", { signal })].map(classOf);
  await settle();
  assertEquals([sent.toSorted(), client.mutationsInFlight], [["create", "get"], 1]);
  await clock.advance(30_001);
  assertEquals([await Promise.all(calls), client.mutationsInFlight], [["unknown", "retryable"], 0]);
});

Deno.test("a process that is not the leader can read but not write Kubernetes objects", async () => {
  const written: string[] = [];
  const write = (what: string) => () => Promise.resolve(written.push(what));
  const inner = {
    patch: write("patch"),
    patchStatus: write("patchStatus"),
    clusterId: () => Promise.resolve("c"),
    namespace: () => Promise.resolve({ uid: "n", labels: {} }),
  } as unknown as Cluster;
  const cluster = fencedCluster(inner, fenced);
  const key = { namespace: "default", name: "a" };
  const refused = [cluster.patch(key, [], { signal }), cluster.patchStatus(key, [], { signal })];
  for (const write of refused) {
    const error = await assertRejects(() => write, KubeError);
    assertEquals(error.kind, "unavailable");
  }
  assertEquals([written, await cluster.clusterId({ signal })], [[], "c"]);
});

Deno.test("a stopping operator sends no new provider calls", () =>
  withOrders({}, async (_world, process) => {
    const ended = process.stop();
    await settle(); // Let the process handle the signal.
    const { client } = process.operator.shorthand!;
    await assertRejects(() => client.get("db-1", "poll", { signal }), NotSentError, "stopping");
    await ended;
  }));

/** Creates a client whose provider returns `page(n)` for the nth list request. */
function listing(page: (n: number) => DatabasePage) {
  const count = { pages: 0 };
  const { client } = createClient(new ManualClock(), () => {}, () => Promise.resolve(page(count.pages++)));
  return { lookUp: () => client.lookup({}, "create", { signal }), count };
}

Deno.test("a lookup continues past many empty pages", async () => {
  const { lookUp } = listing((n) =>
    n === 400 ? { items: [database("db-1", "u")] } : { items: [], nextPageToken: `${n}` }
  );
  assertEquals((await lookUp()).value.map((d) => d.id), ["db-1"]);
});

Deno.test("a lookup fails if page tokens repeat or pages never end", async () => {
  const circle = listing((n) => ({ items: [], nextPageToken: `${n % 3}` }));
  await assertRejects(circle.lookUp, ProviderError, "repeats a page token");
  assertEquals(circle.count.pages, 4);
  const endless = listing((n) => ({ items: [database(`db-${n}`, "u")], nextPageToken: `${n}` }));
  await assertRejects(endless.lookUp, ProviderError, "too many pages");
  assertEquals(endless.count.pages, 50);
});

Deno.test("a not-found result has the time at which the read was sent, not queued", async () => {
  const clock = new ManualClock();
  const absent = () => Promise.reject(new ProviderError("absent", "NotFound"));
  let calls = 0;
  const { client } = createClient(clock, () => {}, () => calls++ === 0 ? silent() : absent(), 1);
  client.get("db-1", "poll", { signal }).catch(() => {});
  const from = clock.monotonic();
  const run = { env: { clock, client }, call: { signal } } as unknown as OperationRun;
  const read = readById(run, "db-2", "poll");
  await settle();
  await clock.advance(30_001); // The first read times out, which lets the second read start.
  const observation = await read;
  assertEquals(observation.kind, "absent");
  assert(observation.sentAt >= from + 30_000, `sent after ${observation.sentAt - from} ms`);
});

const REMOTE_CLASSES = [
  { host: "db.example", provider: "http", parameters: { url: "https://db.example" } },
  { host: "db.example", provider: "postgres", parameters: {} },
  { host: "192.0.2.1", provider: "postgres", parameters: {} },
  { host: "db.example", provider: "mysql", parameters: {} },
  { host: "amazonaws.com", provider: "aws-rds", parameters: { region: "eu-west-1" } },
] as const;

for (const { host, ...spec } of REMOTE_CLASSES) {
  Deno.test(`the denied ${spec.provider} host ${host} is reported with the Helm value that allows it`, {
    permissions: { net: false, env: "inherit", read: "inherit", sys: "inherit" },
  }, async () => {
    const clock = new ManualClock();
    const credentials = () =>
      Promise.resolve({
        token: "test-token",
        servers: `${spec.provider}://admin:test-password@${host}/postgres`,
        AWS_ACCESS_KEY_ID: "test-id",
        AWS_SECRET_ACCESS_KEY: "test-key",
      });
    const provider = createProvider({ ...spec, credentials }, { clock, random: seededRandom(1) });
    const { client } = createClient(clock, () => {}, silent);
    client.setProvider(provider);
    const { message, errorClass } = await assertRejects(() => client.info({ signal }), ProviderError);
    await provider.close?.();
    assertEquals(errorClass, "unauthorized");
    assertMatch(message, new RegExp(`${host}.*allowNet`));
    assert(!message.includes("--allow-net"), message);
  });
}
