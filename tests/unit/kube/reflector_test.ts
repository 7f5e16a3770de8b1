import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { FINALIZER } from "../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { Reflector } from "../../../src/kube/reflector/reflector.ts";
import { isRolledBack, RewindGuard } from "../../../src/kube/reflector/rewind.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { recordingLogger, resource, ScriptedClient, stall, status, type WatchStream } from "./support.ts";
import type { ReflectorOptions } from "../../../src/kube/reflector/options.ts";

const reset = () => Promise.reject(new TypeError("connection reset"));
const query = (request: Request, name: string) => new URL(request.url).searchParams.get(name);

function page(version: number, items: ExternalDatabase[] = [], next?: string): Response {
  return Response.json({ metadata: { resourceVersion: String(version), continue: next }, items });
}

function withMetadata(object: ExternalDatabase, change: Partial<ExternalDatabase["metadata"]>) {
  return { ...object, metadata: { ...object.metadata, ...change } };
}

class ReflectorFixture extends ScriptedClient {
  /** Upserts as `+name@version` and deletions as `-uid@version`. */
  readonly events: string[] = [];
  readonly log = recordingLogger();
  readonly #abort = new AbortController();
  readonly rewinds = new RewindGuard({
    clock: this.clock,
    random: seededRandom(8),
    log: this.log,
    stopped: this.#abort.signal,
  });
  #running: Promise<void> | undefined;
  syncs = 0;

  /** Sets the responses to lists and reads. */
  serve(version: number, ...items: ExternalDatabase[]): void {
    this.list = () => page(version, items);
    this.object = ({ url }) => {
      const name = url.split("/").at(-1);
      const found = items.find((item) => item.metadata.name === name);
      return found ? Response.json(found) : status(404, "NotFound", "", { kind: "externaldatabases", name });
    };
  }

  /** Runs `action` on each new watch after `ms` milliseconds. */
  afterOpen(ms: number, action: (stream: WatchStream) => void): void {
    this.watch = (request) => {
      const stream = this.openStream(request);
      const timer = this.clock.setTimeout(() => action(stream), ms);
      request.signal.addEventListener("abort", () => this.clock.clearTimeout(timer));
      return stream.response;
    };
  }

  async start(options: Partial<ReflectorOptions> = {}): Promise<Reflector> {
    const { cluster, clock, log, metrics, events, rewinds } = this;
    const reflector = new Reflector({
      cluster,
      clock,
      log,
      metrics,
      rewinds,
      random: seededRandom(7),
      handler: {
        onUpsert: ({ metadata }) => events.push(`+${metadata.name}@${metadata.resourceVersion}`),
        onGone: ({ metadata }) => events.push(`-${metadata.uid}@${metadata.resourceVersion}`),
        onSynced: () => this.syncs++,
      },
      ...options,
    });
    this.#running = reflector.run(this.#abort.signal);
    await clock.advance(0);
    return reflector;
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#running;
    assertEquals(this.clock.pending, 0, "no timer is left");
    assert(this.streams.every(({ request }) => request.signal.aborted), "no watch is left open");
  }

  /** Expires the watch and returns the events that the relist causes. */
  async expire(): Promise<string[]> {
    const before = this.events.length;
    this.stream.send("ERROR", { kind: "Status", code: 410, reason: "Expired" });
    await this.clock.advance(0);
    return this.events.slice(before);
  }

  get watchVersions() {
    return this.streams.map(({ request }) => query(request, "resourceVersion"));
  }

  /** The codes of all logged warnings and errors. */
  get warnings() {
    return this.log.lines.filter(({ level }) => level !== "info").map(({ fields }) => fields["code"]);
  }

  gaps(kind: "list" | "watch"): number[] {
    const requests = this.sent(kind);
    return requests.slice(1).map(({ at }, i) => at - requests[i]!.at);
  }
}

function test(name: string, body: (f: ReflectorFixture) => Promise<void>): void {
  Deno.test(name, async () => {
    const fixture = new ReflectorFixture();
    fixture.serve(1);
    await body(fixture);
    await fixture.stop();
  });
}

test("watch events are delivered in order over one connection", async (f) => {
  const reflector = await f.start();
  const versions = Array.from({ length: 60 }, (_, i) => i + 2);
  for (const version of versions) f.stream.send("MODIFIED", resource("a", version));
  f.stream.send("DELETED", resource("a", 99));
  await f.clock.advance(0);
  assertEquals(f.events, [...versions.map((version) => `+a@${version}`), "-uid-a@99"]);
  assertEquals([f.streams.length, reflector.size], [1, 0]);
});

test("a handler error is logged and the watch continues", async (f) => {
  f.serve(1, resource("a", 1));
  const onUpsert = () => {
    throw new Error("boom");
  };
  await f.start({ handler: { onUpsert, onGone() {}, onSynced() {} } });
  f.stream.send("MODIFIED", resource("a", 2));
  await f.clock.advance(0);
  assertEquals([f.warnings, f.streams.length], [["HandlerFailed", "HandlerFailed"], 1]);
});

test("a silent watch resumes from the last version five seconds after its timeout", async (f) => {
  const reflector = await f.start();
  f.stream.send("ADDED", resource("a", 2));
  f.stream.body.error = () => {}; // Keep the stream hanging even after the client aborts it.
  const contact = reflector.lastContact;
  await f.clock.advance(294_900);
  assertEquals([f.streams.length, reflector.lastContact], [1, contact]);
  await f.clock.advance(1_000);
  assertEquals([f.watchVersions, f.sent("list").length, f.metrics.restarts], [["1", "2"], 1, ["silent"]]);
});

test("a watch that has sent a bookmark times out sooner and resumes from the bookmark", async (f) => {
  await f.start();
  f.stream.send("BOOKMARK", { metadata: { resourceVersion: "500" } });
  await f.clock.advance(151_000);
  assertEquals(f.watchVersions, ["1", "500"]);
});

test("a watch that breaks in mid-event resumes after an outage without losing or repeating events", async (f) => {
  f.serve(1, resource("a", 1));
  const reflector = await f.start();
  const healthy = f.watch;
  f.watch = reset;
  f.stream.write(JSON.stringify({ type: "ADDED", object: resource("b", 2) }).slice(0, 90));
  await f.clock.advance(0);
  f.stream.reset();
  await f.clock.advance(600_000);
  assert(f.gaps("watch").at(-1)! >= 15_000);
  assert(reflector.synced && reflector.reason !== undefined);
  f.watch = healthy;
  await f.clock.advance(30_000);
  f.stream.send("ADDED", resource("b", 2));
  await f.clock.advance(0);
  assertEquals([f.events, f.watchVersions, f.sent("list").length], [["+a@1", "+b@2"], ["1", "1"], 1]);
  assertEquals(reflector.reason, undefined);
});

test("an expired watch causes one relist, which delivers only the differences", async (f) => {
  f.serve(3, resource("gone", 1), resource("changed", 2), resource("same", 3));
  await f.start();
  f.serve(6, resource("changed", 5), resource("same", 3), resource("new", 6));
  assertEquals(await f.expire(), ["+changed@5", "+new@6", "-uid-gone@1"]);
  assertEquals([f.sent("list").length, f.watchVersions], [2, ["3", "6"]]);
});

test("watches that end normally reopen immediately, with a relist every 30 minutes", async (f) => {
  f.afterOpen(290_000, (stream) => stream.body.close());
  await f.start();
  await f.clock.advance(900_000);
  assertEquals([f.gaps("watch"), f.sent("list").length], [[290_000, 290_000, 290_000], 1]);
  await f.clock.advance(1_200_000);
  assertEquals(f.sent("list").length, 2);
});

for (const [name, watch] of Object.entries({ ends: () => new Response(""), expires: () => status(410) })) {
  test(`the reflector backs off if every watch ${name} immediately`, async (f) => {
    f.watch = watch;
    await f.start();
    await f.clock.advance(300_000);
    assert(f.gaps("watch").at(-1)! >= 15_000);
  });
}

test("a watch that delivers an event and ends immediately reopens without a backoff", async (f) => {
  f.afterOpen(100, (stream) => {
    stream.send("MODIFIED", resource("a", 1_000 + f.streams.length));
    stream.body.close();
  });
  await f.start();
  await f.clock.advance(350);
  assertEquals([f.gaps("watch"), f.warnings], [[100, 100, 100], []]);
});

test("the backoff doubles from 0.8 to 30 seconds, with jitter", async (f) => {
  f.list = reset;
  await f.start();
  await f.clock.advance(200_000);
  const waits = f.gaps("list");
  for (const [i, wait] of waits.entries()) {
    const bound = Math.min(30_000, 800 * 2 ** i);
    assert(wait >= bound / 2 && wait <= bound, `wait ${i}: ${wait}`);
  }
  assert(new Set(waits.slice(-4)).size > 1);
});

test("the backoff resets only after two healthy minutes", async (f) => {
  f.watch = reset;
  await f.start();
  await f.clock.advance(60_000);
  f.afterOpen(100_000, (stream) => stream.reset());
  await f.clock.advance(300_000);
  assert(f.gaps("watch").at(-1)! > 107_000);
  f.afterOpen(120_001, (stream) => stream.reset());
  await f.clock.advance(600_000);
  assert(f.gaps("watch").at(-1)! <= 120_801);
});

test("a throttled list waits for Retry-After", async (f) => {
  f.list = () => status(429, "TooManyRequests", "slow down", { retryAfterSeconds: 40 });
  const reflector = await f.start();
  f.serve(1);
  await f.clock.advance(39_999);
  assertEquals([f.sent("list").length, reflector.synced], [1, false]);
  assertStringIncludes(reflector.reason!, "slow down");
  await f.clock.advance(1_000);
  assertEquals([f.sent("list").length, reflector.synced, reflector.reason], [2, true, undefined]);
});

test("two consecutive server errors on a watch cause a relist", async (f) => {
  f.watch = (request) => f.sent("list").length === 1 ? status(500) : f.openStream(request).response;
  const reflector = await f.start();
  await f.clock.advance(60_000);
  assertEquals([f.sent("list").length, f.sent("watch").length, f.metrics.restarts], [2, 3, [
    "server",
    "server",
  ]]);
  assert(f.gaps("list")[0]! >= 1_200);
  assertEquals(reflector.reason, undefined);
});

test("a watch that makes progress or meets a busy server causes no relist", async (f) => {
  f.afterOpen(0, (stream) => {
    stream.send("BOOKMARK", resource("", f.streams.length));
    stream.send("ERROR", { code: 500 });
  });
  await f.start();
  await f.clock.advance(120_000);
  for (const code of [429, 503, 504]) {
    f.watch = () => status(code);
    await f.clock.advance(120_000);
  }
  assertEquals(f.sent("list").length, 1);
  assert(f.sent("watch").length > 16);
});

for (
  const [phase, list] of Object.entries({
    list: stall,
    backoff: () => status(503),
    watch: () => page(1),
  })
) {
  test(`stopping during a ${phase} is immediate and logs no error`, async (f) => {
    f.list = list;
    await f.start();
    await f.stop();
    assertEquals(f.warnings, phase === "backoff" ? ["ListFailed"] : []);
  });
}

test("an optional watch starts when it gets its permission, and warns once when it loses it", async (f) => {
  f.list = () => status(403);
  const reflector = await f.start({ isOptional: true });
  await f.clock.advance(120_000);
  f.serve(1);
  await f.clock.advance(60_000);
  assertEquals([reflector.synced, f.warnings], [true, []]);
  f.list = () => status(403);
  await f.expire();
  await f.clock.advance(120_000);
  assertEquals([reflector.synced, f.warnings], [false, ["ListForbidden"]]);
});

test("an optional watch reports each forbidden namespace once", async (f) => {
  f.list = () => status(403);
  await f.start({ isOptional: true, namespaces: ["a", "b"] });
  await f.clock.advance(120_000);
  assertEquals(f.log.lines.map(({ fields }) => fields["namespace"]), ["a", "b"]);
});

for (
  const { isOptional, verb, code } of [
    { isOptional: false, verb: "list", code: 403 },
    { isOptional: true, verb: "list", code: 503 },
    { isOptional: true, verb: "watch", code: 403 },
  ] as const
) {
  test(`${isOptional ? "an optional" : "a required"} ${verb} warns of every ${code}`, async (f) => {
    f[verb] = () => status(code);
    await f.start({ isOptional });
    await f.clock.advance(120_000);
    assert(f.warnings.length > 1);
    assertEquals(f.warnings.length, f.sent(verb).length);
  });
}

test("losing the list permission keeps the cached objects", async (f) => {
  f.serve(1, resource("a", 1));
  const reflector = await f.start();
  f.list = () => status(403);
  assertEquals([await f.expire(), reflector.synced, reflector.size], [[], false, 1]);
  f.serve(1, resource("a", 1));
  await f.clock.advance(30_000);
  assertEquals(f.syncs, 2);
});

test("the reflector is synced only when every namespace is", async (f) => {
  f.list = ({ url }) => url.includes("/namespaces/team-b/") ? status(403) : page(1);
  const start = f.clock.monotonic();
  const reflector = await f.start({ namespaces: ["team-a", "team-b"] });
  await f.clock.advance(10_000);
  assertEquals([reflector.synced, f.syncs, reflector.lastContact, reflector.lastAttempt], [
    false,
    0,
    start,
    start,
  ]);
  assertStringIncludes(reflector.reason!, "team-b");
  f.serve(1);
  await f.clock.advance(30_000);
  assertEquals([reflector.synced, f.syncs], [true, 1]);
});

test("relisting one namespace keeps the objects of another", async (f) => {
  f.list = ({ url }) => {
    const namespace = url.split("/").at(-2);
    return page(1, [resource("x", 1, `uid-${namespace}`, namespace)]);
  };
  const reflector = await f.start({ namespaces: ["a", "b"] });
  assertEquals([await f.expire(), reflector.size], [[], 2]);
});

test("a list stops paginating after its continue token expires twice", async (f) => {
  f.list = (request) => {
    if (query(request, "continue")) return status(410);
    return query(request, "limit") ? page(1, [], "next") : page(1, [resource("a", 1)]);
  };
  const reflector = await f.start();
  await f.clock.advance(10_000);
  assertEquals([reflector.synced, reflector.size, f.sent("list").length], [true, 1, 5]);
});

test("stale watch events and stale lists are never delivered", async (f) => {
  f.serve(102, resource("a", 102));
  const reflector = await f.start();
  f.stream.send("MODIFIED", resource("a", 101));
  f.stream.body.close();
  await f.clock.advance(1_000);
  f.list = () => page(101, [resource("a", 101)]);
  await f.expire();
  await f.clock.advance(120_000);
  assertStringIncludes(reflector.reason!, "102");
  f.serve(102, resource("a", 102));
  await f.clock.advance(30_000);
  assertEquals([f.events, f.watchVersions], [["+a@102"], ["102", "102", "102"]]);
});

const A = resource("a", 3), B = withMetadata(resource("b", 4), { finalizers: [FINALIZER] });

/** Lists that contradict a cache of A and B, from which the watch has deleted `c`. */
const CONTRADICTIONS: Readonly<Record<string, [version: number, ...items: ExternalDatabase[]]>> = {
  "an older version under a bumped revision": [1_000, resource("a", 1), B],
  "an older version under an older revision": [2, resource("a", 1)],
  "other content under the same version": [5, { ...A, spec: { ...A.spec, sizeGb: 21 } }, B],
  "a deleted object": [1_000, A, B, resource("c", 2)],
  "no trace of an object that has the finalizer": [3, A],
};

for (const [what, [version, ...items]] of Object.entries(CONTRADICTIONS)) {
  for (const restored of [true, false]) {
    test(`a list with ${what} is not applied, and a read ${restored ? "confirms" : "rules out"} a restore`, async (f) => {
      f.serve(4, A, B, resource("c", 2));
      await f.start();
      f.stream.send("DELETED", resource("c", 5));
      await f.clock.advance(0);
      if (restored) f.serve(version, ...items);
      else f.serve(5, A, B);
      f.list = () => page(version, items);
      assertEquals(await f.expire(), []);
      assertEquals([f.rewinds.suspected, f.warnings.includes("ClusterRestored")], [restored, restored]);
    });
  }
}

test("an object that was removed by force while one list was stale is no sign of a restore", async (f) => {
  f.serve(4, B);
  await f.start();
  f.serve(5);
  f.list = () => page(f.sent("list").length === 2 ? 3 : 5);
  assertEquals([await f.expire(), f.rewinds.suspected], [["-uid-b@4"], false]);
});

test("two silent watches cause a relist, which is applied if it contradicts nothing", async (f) => {
  f.serve(900);
  await f.start();
  f.serve(11, resource("a", 11));
  await f.clock.advance(700_000);
  assertEquals([f.events, f.rewinds.suspected], [["+a@11"], false]);
});

test("a list that shows a finalizer that the handler removed confirms a restore", async (f) => {
  f.serve(4, B);
  await f.start({ latest: () => withMetadata(B, { finalizers: [] }) });
  assertEquals([await f.expire(), f.warnings], [[], ["ClusterRestored"]]);
});

test("a write of the handler during a list causes no read", async (f) => {
  let latest = resource("a", 1);
  f.serve(1, latest);
  await f.start({ latest: () => latest });
  f.object = stall;
  f.list = () => (latest = resource("a", 5), page(2, [resource("a", 2)]));
  assertEquals([await f.expire(), f.rewinds.suspected], [["+a@2"], false]);
});

test("a relist redelivers an object that the handler has dropped", async (f) => {
  f.serve(2, resource("a", 1), resource("b", 2));
  await f.start({ latest: (uid) => uid === "uid-b" ? resource("b", 2) : undefined });
  assertEquals(await f.expire(), ["+a@1"]);
});

Deno.test("a copy is rolled back only if it cannot follow the known one", () => {
  const known = withMetadata(resource("a", 10), { generation: 2, deletionTimestamp: "2026-01-01T00:00:00Z" });
  const newer = withMetadata(known, { resourceVersion: "11" });
  const reordered = { ...known, spec: { sizeGb: 20, version: "14.2", engine: "postgres" } };
  for (const copy of [newer, reordered, withMetadata(known, { resourceVersion: "opaque" })]) {
    assert(!isRolledBack(copy, known));
  }
  const changes = [{ resourceVersion: "9" }, { generation: 1 }, { deletionTimestamp: undefined }];
  for (const change of [...changes, { finalizers: [FINALIZER] }]) {
    assert(isRolledBack(withMetadata(newer, change), known));
  }
});
