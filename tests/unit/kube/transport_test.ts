import { assert, assertEquals, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import { CRD_NAME } from "../../../src/api/constants.ts";
import { createCluster } from "../../../src/kube/client/cluster.ts";
import { createSecrets } from "../../../src/kube/client/secrets.ts";
import { fileToken } from "../../../src/kube/config/credentials.ts";
import { type Cluster, KubeError, type KubeErrorKind } from "../../../src/kube/port.ts";
import { Transport } from "../../../src/kube/transport/transport.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { loopbackConfig, resource, ScriptedClient, stall, status } from "./support.ts";
import { serveRaw } from "../providers/raw_server.ts";
import { tempDirectory } from "../../support/subprocess.ts";

const key = { namespace: "default", name: "a" };
const never = new AbortController().signal;
const options = { signal: never };
const ok = () => Response.json(resource("a", 1));
const failure = (work: Promise<unknown>) => assertRejects(() => work, KubeError);
const watch = (cluster: Cluster, signal = never) =>
  cluster.watch({ resourceVersion: "1", timeoutSeconds: 60, signal })[Symbol.asyncIterator]();

function text(status: number, body: string, type = "text/plain"): Response {
  return new Response(body, { status, headers: { "content-type": type } });
}

Deno.test("a 401 response is retried once if the token file has changed", async () => {
  await using directory = await tempDirectory();
  const file = `${directory.path}/token`;
  const client = new ScriptedClient({
    config: loopbackConfig("http://kubernetes.test", fileToken(file, new ManualClock())),
  });
  const get = () => client.cluster.get(key, options);
  const rotate = async (token: string) => {
    await Deno.writeTextFile(file, `${token}\n`);
    client.object = client.watch = ({ headers }) =>
      headers.get("authorization") === `Bearer ${token}` ? ok() : status(401);
  };
  await rotate("first");
  await get();
  await rotate("second");
  await get();
  assertEquals(client.requests.length, 3);
  client.object = () => status(401);
  assertEquals([(await failure(get())).kind, client.requests.length], ["unauthorized", 4]);
  await rotate("third");
  await Promise.all([watch(client.cluster).next(), ...Array.from({ length: 20 }, get)]);
});

Deno.test("each failed response becomes a one-line KubeError without headers or tokens", async () => {
  const causes = [{ field: "spec.sizeGb", message: "must grow" }];
  const cases: [Response, KubeErrorKind, RegExp][] = [
    [text(400, "bad header Authorization: Bearer abcdefghijkl.mnop"), "badRequest", /Bearer …$/],
    [text(401, ""), "unauthorized", /default\/a: .*401/],
    [status(403, "Forbidden", "user x cannot get"), "forbidden", /user x cannot get$/],
    [status(404, "NotFound", "no a", { kind: "externaldatabases", name: "a" }), "notFound", /no a$/],
    [status(409, "Conflict", "modified"), "conflict", /modified$/],
    [status(410, "Expired", "too old"), "expired", /too old$/],
    [text(413, "big"), "tooLarge", /413.*big/],
    [status(422, "Invalid", "invalid", { causes }), "invalid", /spec\.sizeGb: must grow/],
    [text(429, "Try again later.\n"), "throttled", /Try again later$/],
    [text(500, "<html><title>Oops</title>\n<b>secret</b></html>", "text/html"), "server", /500.*Oops$/],
    [text(503, ""), "unavailable", /503/],
    [status(504, "Timeout", "too large"), "timeout", /too large/],
    [text(200, "<html>", "text/html"), "server", /text\/html/],
    [text(200, '{"metadata":', "application/json"), "server", /JSON/],
    [Response.json({}), "server", /UID/],
  ];
  const client = new ScriptedClient();
  for (const [response, kind, message] of cases) {
    client.object = () => response;
    const error = await failure(client.cluster.get(key, options));
    assertEquals(error.kind, kind, error.message);
    assertMatch(error.message, message);
    assertNotMatch(error.message, /\n|content-type|user-agent|abcdefghijkl|<b>/i);
  }
});

const WIRE_FAULTS = {
  "a closed connection": "",
  "a truncated body":
    'HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: 999\r\n\r\n{"kind":',
  "a redirect": "HTTP/1.1 307 Temporary Redirect\r\nlocation: /other\r\nconnection: close\r\n\r\n",
};

for (const [name, bytes] of Object.entries(WIRE_FAULTS)) {
  Deno.test(`${name} is a network error and causes no further request`, async () => {
    await using server = serveRaw(() => ({ bytes, then: "close" }));
    const transport = new Transport({ config: loopbackConfig(server.url), clock: new ManualClock() });
    try {
      const cluster = createCluster(transport);
      assertEquals((await failure(cluster.get(key, options))).kind, "network");
      assertEquals((await failure(watch(cluster).next())).kind, "network");
      assertEquals(server.requests.length, 2);
    } finally {
      transport.close();
    }
  });
}

Deno.test("Retry-After accepts seconds or a date and is capped at five minutes", async () => {
  const client = new ScriptedClient();
  const date = new Date(client.clock.now() + 60_000).toUTCString();
  for (
    const [header, ms] of [["40", 40_000], ["86400", 300_000], ["nonsense", undefined], [
      date,
      60_000,
    ]] as const
  ) {
    client.object = () => new Response("", { status: 429, headers: { "retry-after": header } });
    assertEquals((await failure(client.cluster.get(key, options))).retryAfterMs, ms);
  }
});

Deno.test("a stalled request times out and frees its slot", async () => {
  const client = new ScriptedClient({ concurrency: 1 });
  client.object = stall;
  const errors = Promise.all([1, 2, 3].map(() => failure(client.cluster.get(key, options))));
  await client.clock.advance(90_000);
  assertEquals((await errors).map(({ kind }) => kind), ["timeout", "timeout", "timeout"]);
  client.object = ok;
  await client.cluster.get(key, options);
});

Deno.test("a dead connection is replaced, and closed when its watch ends", async () => {
  const client = new ScriptedClient();
  const stop = new AbortController();
  const events = watch(client.cluster, stop.signal);
  const next = events.next();
  await client.clock.advance(1);
  client.object = stall;
  await Promise.all([failure(client.cluster.get(key, options)), client.clock.advance(30_000)]);
  client.object = ok;
  await client.cluster.get(key, options);
  assertEquals(client.closed, [false, false]);
  client.stream.send("ADDED", resource("b", 2));
  assertEquals((await next).value?.type, "ADDED");
  stop.abort(new Error("stopping"));
  await assertRejects(() => events.next(), Error, "stopping");
  assertEquals(client.closed, [true, false]);
  client.transport.close();
  assertEquals(client.closed, [true, true]);
});

Deno.test("a timeout replaces the pooled connections even if a request on another one succeeds", async () => {
  const client = new ScriptedClient();
  client.object = stall;
  const slow = failure(client.cluster.get(key, options));
  await client.clock.advance(1);
  client.object = ok;
  await client.cluster.get(key, options);
  await client.clock.advance(30_000);
  await client.cluster.get(key, options);
  assertEquals([(await slow).kind, client.closed], ["timeout", [true, false]]);
});

Deno.test("the concurrency limit excludes watches, and an abort cancels running and queued requests", async () => {
  const client = new ScriptedClient({ concurrency: 4 });
  client.object = stall;
  const stop = new AbortController();
  const results = Promise.allSettled([
    ...Array.from({ length: 3 }, () => watch(client.cluster, stop.signal).next()),
    ...Array.from({ length: 10 }, () => client.cluster.get(key, { signal: stop.signal })),
  ]);
  await client.clock.advance(1_000);
  stop.abort(new Error("stopping"));
  for (const result of await results) {
    assert(result.status === "rejected" && result.reason === stop.signal.reason);
  }
  assertEquals([client.sent("watch").length, client.sent("object").length], [3, 4]);
  client.object = ok;
  await client.cluster.get(key, options);
});

Deno.test("the timeout applies to a watch's headers but not its body", async () => {
  const client = new ScriptedClient();
  const open = watch(client.cluster);
  const next = open.next();
  await client.clock.advance(0);
  client.watch = stall;
  const stalled = failure(watch(client.cluster).next());
  await client.clock.advance(60_000);
  client.stream.send("ADDED", resource("a", 2));
  assertEquals([(await stalled).kind, (await next).value?.type], ["timeout", "ADDED"]);
  await open.return?.();
  assert(client.stream.request.signal.aborted);
});

Deno.test("patches set the content type and field manager, and are counted in metrics", async () => {
  const client = new ScriptedClient();
  const operations = [{ op: "test", path: "/metadata/uid", value: "uid-a" }] as const;
  await client.cluster.patch(key, operations, options);
  client.object = () => status(422);
  await failure(client.cluster.patchStatus(key, operations, options));
  for (const { request, url } of client.requests) {
    assertEquals([request.method, await request.json()], ["PATCH", operations]);
    assertEquals(request.headers.get("content-type"), "application/json-patch+json");
    assertEquals(url.searchParams.get("fieldManager"), "externaldatabase-operator");
  }
  assert(client.requests[1]?.url.pathname.endsWith("/externaldatabases/a/status"));
  assertEquals(client.metrics.codes, ["patch 200", "patch 422"]);
});

Deno.test("a failed handshake is retried with a rotated CA", async () => {
  const files = ["old", "new"];
  const used: string[] = [];
  const client = new ScriptedClient({
    config: {
      ...loopbackConfig("https://kubernetes.test"),
      readTls: () => Promise.resolve({ caCerts: [files.shift()!] }),
    },
    createClient: ({ caCerts = [] }) => {
      used.push(...caCerts);
      return { close() {} };
    },
  });
  const error = new TypeError("fetch failed", {
    cause: new Error("invalid peer certificate: UnknownIssuer"),
  });
  client.object = () =>
    used.at(-1) === "new" ? Response.json({ metadata: { uid: "u-1" } }) : Promise.reject(error);
  assertEquals([await client.cluster.clusterId(options), used], ["u-1", ["old", "new"]]);
});

Deno.test("crdState distinguishes missing, established and terminating CRDs", async () => {
  const client = new ScriptedClient();
  const stateOf = (response: Response) => {
    client.object = () => response;
    return client.cluster.crdState(options);
  };
  const crd = (status: string, metadata = {}) => {
    const conditions = [{ type: "NamesAccepted", status: "True" }, { type: "Established", status }];
    return Response.json({ metadata, status: { conditions } });
  };
  const details = { kind: "customresourcedefinitions", name: CRD_NAME };
  assertEquals(await stateOf(status(404, "NotFound", "", details)), "missing");
  assertEquals(await stateOf(crd("False")), "missing");
  assertEquals(await stateOf(crd("True")), "established");
  assertEquals(await stateOf(crd("True", { deletionTimestamp: "2026-01-01T00:00:00Z" })), "terminating");
  assertEquals((await failure(stateOf(status(403)))).kind, "forbidden");
});

Deno.test("a 404 from a proxy does not mean that a resource, Secret or CRD is gone", async () => {
  const client = new ScriptedClient();
  for (const body of ["<html></html>", "404 page not found\n", '{"kind":"Status","reason":"NotFound"}']) {
    client.object = () => text(404, body);
    assertEquals((await failure(client.cluster.get(key, options))).kind, "unavailable");
    assertEquals((await failure(client.cluster.crdState(options))).kind, "unavailable");
    assertEquals((await failure(createSecrets(client.transport).get(key, options))).kind, "unavailable");
  }
});
