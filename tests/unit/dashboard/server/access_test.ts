import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import type { Identity, Reviews } from "../../../../src/kube/client/reviews.ts";
import {
  AccessGate,
  ALLOW_TTL_MS,
  DENY_TTL_MS,
  parseToken,
  STREAM_LIFETIME_MS,
} from "../../../../src/dashboard/server/access.ts";
import { ManualClock } from "../../../support/manual_clock.ts";
import { delay } from "@std/async";

const PROMETHEUS: Identity = { username: "prometheus", groups: ["scrapers"], extra: {} };

/** A fake review API with configurable tokens and permissions. */
class FakeReviews implements Reviews {
  readonly requests: string[] = [];
  allowed = new Set(["/metrics"]);
  tokens = new Map([["good", PROMETHEUS]]);
  down = false;
  /** Simulates a proxy whose error response echoes the request. */
  echoes = false;
  hold: Promise<void> | undefined;

  async identify(token: string): Promise<Identity | undefined> {
    this.requests.push(`token ${token}`);
    await this.hold;
    if (this.echoes) throw new Error(`HTTP 502: cannot forward {"token":"${token}"}`);
    if (this.down) throw new Error("no route to the API server");
    return this.tokens.get(token);
  }

  mayGet(identity: Identity, path: string): Promise<boolean> {
    this.requests.push(`${identity.username} ${path}`);
    if (this.down) return Promise.reject(new Error("no route to the API server"));
    return Promise.resolve(this.allowed.has(path));
  }
}

function setup() {
  const clock = new ManualClock();
  const cluster = new FakeReviews();
  const outcomes: string[] = [];
  const lines: string[] = [];
  const logEntries: string[] = [];
  const gate = new AccessGate({
    reviews: cluster,
    clock,
    log: {
      log: (level, message, fields) => {
        lines.push(`${level} ${fields?.code}`);
        logEntries.push(JSON.stringify([message, fields]));
      },
    },
    signal: new AbortController().signal,
    onAccess: (access) => outcomes.push(access),
  });
  let handled = 0;
  const handle = gate.guard(() => {
    handled++;
    return Promise.resolve(new Response("ok"));
  });
  const get = async (path: string, authorization?: string) => {
    const headers: HeadersInit = authorization === undefined ? {} : { authorization };
    const response = await handle(new Request(`http://127.0.0.1${path}`, { headers }));
    await response.body?.cancel();
    return response;
  };
  const status = async (path: string, authorization?: string) => (await get(path, authorization)).status;
  return {
    clock,
    cluster,
    gate,
    get,
    status,
    ended: outcomes,
    lines,
    logEntries,
    handled: () => handled,
  };
}

Deno.test("requires an authorized token for every path except the probes", async () => {
  const { status, get, ended: outcomes, handled, cluster } = setup();
  assertEquals([await status("/healthz"), await status("/readyz")], [200, 200]);
  assertEquals([handled(), cluster.requests], [2, []]);
  const unknown = await get("/metrics");
  assertEquals(unknown.status, 401);
  assertMatch(unknown.headers.get("www-authenticate") ?? "", /Bearer realm=.*Basic realm=/);
  assertEquals(cluster.requests, [], "a request without a token needs no review");
  assertEquals(await status("/metrics", "Bearer bad"), 401);
  assertEquals(await status("/metrics", "Bearer good"), 200);
  assertEquals(await status("/", "Bearer good"), 403);
  assertEquals(await status("/api/databases", "Bearer good"), 403);
  assertEquals(handled(), 3);
  assertEquals(outcomes, ["unauthenticated", "unauthenticated", "allowed", "denied", "denied"]);
});

Deno.test("authorizes dashboard paths under a prefix, because all users can get /api/* by default", async () => {
  const { status, cluster } = setup();
  cluster.allowed = new Set(["/api/databases", "/api/fleet", "/"]);
  assertEquals(await status("/api/databases", "Bearer good"), 403);
  cluster.allowed = new Set(["/externaldatabases/api/fleet", "/externaldatabases/"]);
  assertEquals([await status("/api/fleet", "Bearer good"), await status("/", "Bearer good")], [200, 200]);
  assertEquals(await status("/x/../metrics", "Bearer good"), 403, "the normalized path is authorized");
});

Deno.test("accepts a token as a Basic password", async () => {
  const { status } = setup();
  assertEquals(await status("/metrics", `Basic ${btoa("anybody:good")}`), 200);
  assertEquals(await status("/metrics", `Basic ${btoa("good:")}`), 401);
  assertEquals([parseToken("Basic !!!"), parseToken("Basic"), parseToken(`Basic ${btoa("good")}`)], [
    undefined,
    undefined,
    undefined,
  ]);
  assertEquals(parseToken(`Basic ${btoa("a:b:c")}`), "b:c");
  assertEquals([parseToken("bearer x"), parseToken("Digest x"), parseToken("Bearer x y"), parseToken(null)], [
    "x",
    undefined,
    undefined,
    undefined,
  ]);
  assertEquals(parseToken(`Bearer ${"x".repeat(20_000)}`), undefined);
});

Deno.test("granted and revoked permissions take effect when the cache expires", async () => {
  const { status, cluster, clock } = setup();
  assertEquals(await status("/metrics", "Bearer good"), 200);
  const requests = cluster.requests.length;
  for (let i = 0; i < 20; i++) assertEquals(await status("/metrics", "Bearer good"), 200);
  assertEquals(cluster.requests.length, requests, "kept");
  cluster.allowed.clear();
  await clock.advance(ALLOW_TTL_MS + 1);
  assertEquals(await status("/metrics", "Bearer good"), 403);
  cluster.allowed.add("/metrics");
  await clock.advance(DENY_TTL_MS + 1);
  assertEquals(await status("/metrics", "Bearer good"), 200);
  cluster.tokens.clear();
  await clock.advance(ALLOW_TTL_MS + 1);
  assertEquals(await status("/metrics", "Bearer good"), 401);
});

Deno.test("during an API server outage, rejects uncached requests and logs once", async () => {
  const { status, cluster, clock, lines } = setup();
  assertEquals(await status("/metrics", "Bearer good"), 200);
  cluster.down = true;
  assertEquals(await status("/metrics", "Bearer good"), 200, "the review is still cached");
  await clock.advance(ALLOW_TTL_MS + 1);
  for (let i = 0; i < 3; i++) assertEquals(await status("/metrics", "Bearer good"), 503);
  assertEquals(lines, ["warn AccessReviewFailed"]);
  cluster.down = false;
  assertEquals(await status("/metrics", "Bearer good"), 200);
});

Deno.test("concurrent requests share a review, and the number waiting is limited", async () => {
  const { status, cluster, gate } = setup();
  const held = Promise.withResolvers<void>();
  cluster.hold = held.promise;
  const same = Array.from({ length: 40 }, () => status("/metrics", "Bearer good"));
  // Wait until all requests are queued. Each first hashes its token asynchronously.
  while (gate.waiting < same.length) await delay(0);
  const others = Array.from({ length: 60 }, (_, i) => status("/metrics", `Bearer guess-${i}`));
  const first = await Promise.race(others);
  assertEquals(first, 429);
  held.resolve();
  cluster.hold = undefined;
  assertEquals(new Set(await Promise.all(same)), new Set([200]));
  assertEquals(cluster.requests.filter((a) => a === "token good").length, 1);
  await Promise.all(others);
});

Deno.test("a flood of unauthorized tokens is rate limited and does not evict a trusted caller", async () => {
  const { status, cluster, clock, ended: outcomes } = setup();
  for (let i = 0; i < 100; i++) cluster.tokens.set(`useless-${i}`, { ...PROMETHEUS, username: "nobody" });
  const mayGet = cluster.mayGet.bind(cluster);
  cluster.mayGet = async (identity, path) => await mayGet(identity, path) && identity.username !== "nobody";
  assertEquals(await status("/metrics", "Bearer good"), 200);
  const seconds = 70; // Long enough for cached token reviews to expire and for the cache to fill.
  for (let second = 0; second < seconds; second++) {
    for (let i = 0; i < 20; i++) {
      await status("/metrics", `Bearer guess-${second}-${i}`);
      await status(`/api/${second}/${i}`, `Bearer useless-${second % 100}`);
    }
    assertEquals(await status("/metrics", "Bearer good"), 200);
    await clock.advance(1_000);
  }
  const good = cluster.requests.filter((a) => a === "token good" || a === "prometheus /metrics").length;
  assert(good <= 2 * (seconds * 1_000 / ALLOW_TTL_MS + 1), `${good} reviews of the trusted caller`);
  const untrusted = cluster.requests.length - good;
  assert(untrusted <= 40 + 10 * seconds, `${untrusted} reviews of untrusted callers`);
  assert(outcomes.includes("limited"));
});

Deno.test("rate limits the reviews of a trusted caller", async () => {
  const { status, cluster } = setup();
  assertEquals(await status("/metrics", "Bearer good"), 200);
  for (let i = 0; i < 1_000; i++) await status(`/api/${i}`, "Bearer good");
  assert(cluster.requests.length <= 2 + 100, `${cluster.requests.length} reviews`);
  cluster.tokens.set("other", { ...PROMETHEUS, username: "other" });
  assertEquals(await status("/metrics", "Bearer other"), 200, "other callers are unaffected");
});

Deno.test("redacts a token that a proxy echoes in an error", async () => {
  const { status, cluster, logEntries } = setup();
  cluster.echoes = true;
  assertEquals(await status("/metrics", "Bearer s3cr3t-t0ken"), 503);
  assertEquals([logEntries.length, logEntries.join().includes("s3cr3t")], [1, false]);
});

Deno.test("denies a very long path without an access review", async () => {
  const { status, cluster } = setup();
  assertEquals(await status(`/api/${"x".repeat(60_000)}`, "Bearer good"), 403);
  assertEquals(cluster.requests, ["token good"]);
});

Deno.test("pending reviews of untrusted callers do not block a trusted caller", async () => {
  const { status, cluster } = setup();
  assertEquals(await status("/metrics", "Bearer good"), 200);
  const held = Promise.withResolvers<void>();
  cluster.hold = held.promise;
  const flood = Array.from({ length: 100 }, (_, i) => status("/metrics", `Bearer guess-${i}`));
  assertEquals(await Promise.race(flood), 429, "the shared limit is reached");
  assertEquals(await status("/metrics", "Bearer good"), 200);
  assertEquals(await status("/", "Bearer good"), 403, "the trusted caller still gets a review");
  held.resolve();
  await Promise.all(flood);
});

Deno.test("ends an event stream after its lifetime so that it is authorized again", async () => {
  const { gate, clock } = setup();
  let cancelled = false;
  const handle = gate.guard(() =>
    Promise.resolve(
      new Response(
        new ReadableStream<Uint8Array>({
          start: (controller) => controller.enqueue(new TextEncoder().encode("data: 1\n\n")),
          cancel: () => void (cancelled = true),
        }),
        { headers: { "content-type": "text/event-stream" } },
      ),
    )
  );
  const response = await handle(
    new Request("http://127.0.0.1/metrics", { headers: { authorization: "Bearer good" } }),
  );
  const text = response.text();
  await clock.advance(STREAM_LIFETIME_MS);
  assertStringIncludes(await text, "data: 1");
  assertEquals([cancelled, clock.pending], [true, 0]);
});

Deno.test("clears the lifetime timer when an event stream fails", async () => {
  const { gate, clock } = setup();
  let source: ReadableStreamDefaultController<Uint8Array> | undefined;
  const handle = gate.guard(() =>
    Promise.resolve(
      new Response(new ReadableStream<Uint8Array>({ start: (controller) => void (source = controller) }), {
        headers: { "content-type": "text/event-stream" },
      }),
    )
  );
  const response = await handle(
    new Request("http://127.0.0.1/metrics", { headers: { authorization: "Bearer good" } }),
  );
  const text = response.text();
  source?.error(new Error("stream failed"));
  await assertRejects(() => text, Error, "stream failed");
  assertEquals(clock.pending, 0);
  await clock.advance(STREAM_LIFETIME_MS); // A leftover timer would throw here.
});

Deno.test("a caller that has been inactive for long shares the untrusted rate limit again", async () => {
  const { status, clock } = setup();
  await clock.advance(1);
  assertEquals(await status("/metrics", "Bearer good"), 200);
  for (const [inactiveMs, expected] of [[300_000, 200], [900_000, 429]] as const) {
    await clock.advance(inactiveMs);
    for (let i = 0; i < 50; i++) await status("/metrics", `Bearer guess-${i}`);
    assertEquals(await status("/metrics", "Bearer good"), expected);
  }
});

Deno.test("a caller who may read one namespace's databases is denied all that spans namespaces", async () => {
  const { cluster, status } = setup();
  cluster.mayGet = (_, path) => Promise.resolve(path.startsWith("/externaldatabases/api/databases/shop/"));
  assertEquals(await status("/api/databases/shop/orders", "Bearer good"), 200);
  for (
    const path of ["fleet", "stream", "recoverable", "retained", "databases/shop/%2e%2e/%2e%2e/retained"]
  ) {
    assertEquals(await status(`/api/${path}`, "Bearer good"), 403, path);
  }
});
