/**
 * The operator works, through the http provider, with any cloud that follows docs/cloud-api.md.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { createHttpProvider } from "../../src/providers/http/provider.ts";
import { CloudProxy, type Json, type Quirks } from "../support/cloud_proxy.ts";
import { databaseOf, fleet, MINUTE, POLL_INTERVAL, provision } from "../support/fleet.ts";
import { inWorld, type World } from "../support/world.ts";
import { loginWorks } from "../support/cloud_queries.ts";
import { sample } from "../support/sample.ts";

/** Runs `body` with a `start` function whose operators reach the cloud through a proxy with `quirks`. */
function withQuirks(
  quirks: Quirks,
  body: (world: World, proxy: CloudProxy, start: World["start"]) => Promise<void>,
): Promise<void> {
  return inWorld({ latencyMs: 0, readLagMs: 0 }, async (world) => {
    const { clock } = world;
    const proxy = new CloudProxy(world.cloud, clock, quirks);
    const provider = () => createHttpProvider({ url: "http://provider.test", clock, fetch: proxy.fetch });
    await body(world, proxy, (deps) => world.start({ provider: provider(), ...deps }));
  });
}

/** Like `withQuirks`, but first starts an operator and provisions the resource `orders`. */
function withOrders(quirks: Quirks, body: (world: World, proxy: CloudProxy) => Promise<void>): Promise<void> {
  return withQuirks(quirks, async (world, proxy, start) => {
    start();
    await provision(world);
    await body(world, proxy);
  });
}

/** Asserts that three poll intervals pass with no changes and few provider calls. */
async function assertIdle(world: World, proxy: CloudProxy): Promise<void> {
  const versions = () => world.cluster.all().map((o) => o.metadata.resourceVersion);
  const before = [versions(), proxy.mutations(), world.events.length];
  const calls = proxy.calls.length;
  await world.run(3 * POLL_INTERVAL);
  assertEquals([versions(), proxy.mutations(), world.events.length], before);
  assert(proxy.calls.length - calls < 40, `${proxy.calls.length - calls} calls`);
}

const VARIANTS: Record<string, Quirks> = {
  "with nulls and empty pages": { nulls: true, emptyPages: true },
  "with small pages that overlap": { pageSize: 2, repeats: true },
  "with numeric page tokens": { pageSize: 1, numericPageTokens: true },
  "with read lag and no client tokens or account name": {
    settings: { clientTokens: false, readLagMs: 20_000 },
    info: { account: null },
  },
  "with special characters in IDs": {
    idPrefix: ` a/b?#%2F ü"'\\`,
    info: { account: 7 },
    createStatus: 202,
    deleteStatus: 204,
  },
  "without a tag filter": { unfiltered: true, deleteStatus: 200, info: { passwords: null } },
  "without passwords, snapshots or delayed effects": {
    settings: { passwords: "never", snapshots: false, effectBoundMs: 0 },
  },
  "that requires passwords": { settings: { passwords: "always" } },
  "that adds its own tags": {
    override: ({ tags }) => ({ tags: { ...tags as Json, "vendor:owner": "x", "": "" } }),
  },
  "with uppercase states": { override: ({ state }) => ({ state: String(state).toUpperCase() }) },
  "with slow responses": { settings: { latencyMs: 8_000 } },
  "without timestamps": { override: () => ({ createdAt: undefined, updatedAt: undefined }) },
};

for (const [label, quirks] of sample(Object.entries(VARIANTS))) {
  Deno.test(`databases are created, updated and deleted on a cloud ${label}`, () =>
    withQuirks(quirks, async (world, proxy, start) => {
      if (quirks.idPrefix) world.waive(["ownership", "S3"], "The operator sees other IDs than the cloud has");
      start();
      const names = await fleet(world, ["a", "b", "c"]);
      assertEquals(world.cloud.databases().length, 3);
      await assertIdle(world, proxy);
      world.cluster.edit("default", "a", { sizeGb: 50 });
      await world.waitFor(() => world.get("a")?.status?.observed?.sizeGb === 50);
      await world.available(...names);
      assertEquals(proxy.patches(), [{ sizeGb: 50 }]);
      for (const name of names) world.cluster.delete("default", name);
      await world.waitFor(() => world.cluster.all().length === 0);
      assertEquals(world.cloud.databases().length, 0);
    }));
}

/** Applies the updates that wait for a maintenance window. */
function applyPending({ cloud }: World): void {
  for (const record of cloud.databases()) Object.assign(record, record.pending, { pending: undefined });
}

const WAITING: Record<string, Quirks> = {
  "an update deferred to a maintenance window": { deferred: "sizeGb" },
  "an update deferred while other fields are null": { deferred: "sizeGb", nulls: true },
  "a missing endpoint": { override: ({ sizeGb }) => sizeGb === 50 ? { endpoint: null } : {} },
};

for (const [label, quirks] of sample(Object.entries(WAITING))) {
  Deno.test(`${label} is polled with backoff, and the update is sent once`, () =>
    withOrders(quirks, async (world, proxy) => {
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.run(1_000);
      const calls = proxy.calls.length;
      await world.run(60 * MINUTE);
      const reads = proxy.calls.slice(calls).filter((c) => c.path.startsWith("/v1/databases/"));
      assert(reads.length < 150, `${reads.length} reads in an hour`);
      assertEquals(proxy.patches(), [{ sizeGb: 50 }]);
      if (quirks.deferred) assertEquals(world.condition("orders", "Synced"), "False/Updating");
      proxy.quirks.override = undefined;
      applyPending(world);
      await world.reaches("orders", "Synced", "True/Available", MINUTE);
    }));
}

Deno.test("a deferred upgrade does not block a resize", () =>
  withOrders({ deferred: "version" }, async (world, proxy) => {
    world.cluster.edit("default", "orders", { version: "15.1" });
    await world.run(MINUTE);
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.run(POLL_INTERVAL);
    assertEquals(proxy.patches(), [{ version: "15.1" }, { sizeGb: 50 }]);
    assertEquals(world.condition("orders", "Synced"), "False/Updating");
    applyPending(world);
    await world.reaches("orders", "Synced", "True/Available", POLL_INTERVAL);
    assertEquals(proxy.patches().length, 2);
  }));

for (const code of [undefined, null, 400, "", "E".repeat(200)]) {
  Deno.test(`the provider's error message is reported when its code is ${JSON.stringify(code)?.slice(0, 9)}`, () => {
    const body = { error: { code, message: "the quota of 5 databases is used up" } };
    const intercept: Quirks["intercept"] = ({ method }) =>
      method === "POST" ? Response.json(body, { status: 400 }) : undefined;
    return withQuirks({ intercept }, async (world, _, start) => {
      start();
      world.cluster.create("default", "orders");
      await world.reaches("orders", "Ready", "False/CreateFailed");
      assertStringIncludes(world.message("orders", "Ready"), body.error.message);
    });
  });
}

Deno.test("an update with an unknown outcome is polled with backoff until it can no longer take effect", () =>
  withOrders({ settings: { effectBoundMs: 900_000 } }, async (world, proxy) => {
    proxy.quirks.intercept = ({ method }) =>
      method === "PATCH" ? new Response(null, { status: 500 }) : undefined;
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.waitFor(() => proxy.patches().length === 1);
    proxy.quirks.intercept = undefined;
    const calls = proxy.calls.length;
    await world.run(14 * MINUTE);
    const reads = proxy.calls.slice(calls).filter((c) => c.path.startsWith("/v1/databases/"));
    assert(reads.length < 60, `${reads.length} reads`);
    assertEquals(proxy.patches().length, 1);
    await world.waitFor(() => world.get("orders")?.status?.observed?.sizeGb === 50, 3 * MINUTE);
    await world.available("orders");
    assertEquals(proxy.patches().length, 2);
  }));

Deno.test("an adoption waits on an unrecognized state and reports its name", () =>
  withQuirks({}, async (world, proxy, start) => {
    const { id } = world.cloud.insert({ word: "Hibernating" });
    start({ allowAdoption: true });
    world.cluster.create("default", "orders", { providerId: id });
    await world.reaches("orders", "Synced", "False/Pending");
    assertStringIncludes(world.message("orders"), "Hibernating");
    assertEquals(proxy.mutations(), 0);
  }));

Deno.test("an ObserveOnly resource reports drift while another change is pending", () =>
  withQuirks({}, async (world, proxy, start) => {
    const { id } = world.cloud.insert({ pending: { sizeGb: 50 } });
    start({ allowAdoption: true });
    const spec = { providerId: id, managementPolicy: "ObserveOnly", sizeGb: 50, version: "15.1" } as const;
    world.cluster.create("default", "orders", spec);
    await world.reaches("orders", "Synced", "False/DriftReported");
    assertStringIncludes(world.message("orders"), "15.1");
    assertEquals(proxy.mutations(), 0);
  }));

const wait = (status: number) => new Response(null, { status, headers: { "retry-after": "120" } });

Deno.test("a 503 with Retry-After pauses the whole account, like a 429", () =>
  withQuirks({}, async (world, proxy, start) => {
    start();
    await world.run(1_000);
    const names = Array.from({ length: 50 }, (_, n) => `d${n}`);
    const during = async (status: number) => {
      proxy.quirks.intercept = () => wait(status);
      const from = proxy.calls.length;
      await world.run(10 * MINUTE);
      return proxy.calls.length - from;
    };
    for (const name of names) world.cluster.create("default", name);
    const unavailable = await during(503);
    assert(unavailable < 150, `${unavailable} calls in ten minutes`);
    const throttled = await during(429);
    assert(throttled < 150, `${throttled} calls in ten minutes`);
    proxy.quirks.intercept = undefined;
    await world.run(5 * MINUTE);
    await world.available(...names);
    assertEquals(world.cloud.databases().length, names.length);
  }));

Deno.test("Retry-After on a 503 applies for up to five minutes, and normal backoff applies without it", async () => {
  const cases = [["120", 120_000, 151_000], ["86400", 300_000, 331_000], [undefined, 0, 61_000]] as const;
  for (const [header, first, last] of cases) {
    await withOrders({}, async (world, proxy) => {
      let refusals = 0;
      proxy.quirks.intercept = ({ method }) =>
        method === "PATCH" && refusals++ === 0
          ? new Response(null, { status: 503, headers: header ? { "retry-after": header } : {} })
          : undefined;
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.waitFor(() => proxy.patches().length === 2, 10 * MINUTE);
      const [one, two] = proxy.calls.filter((c) => c.method === "PATCH").map((c) => c.at);
      const waited = two! - one!;
      assert(waited >= first && waited <= last, `${header}: ${waited} ms`);
    });
  }
});

/** Counts the requests from index `from` whose method and path match `kind`. */
function count(proxy: CloudProxy, kind: RegExp, from = 0): number {
  return proxy.calls.slice(from).filter((call) => kind.test(`${call.method} ${call.path}`)).length;
}

for (
  const [origin, then] of [
    ["created", "nothing"],
    ["created", "a restart"],
    ["adopted", "nothing"],
    ["adopted", "a status wipe"],
  ]
) {
  Deno.test(`a database without an endpoint is not replaced when it fails (${origin}, then ${then})`, () =>
    withQuirks({ override: () => ({ endpoint: null }) }, async (world, proxy, start) => {
      const providerId = origin === "adopted" ? world.cloud.insert().id : undefined;
      const first = start({ allowAdoption: true });
      world.cluster.create("default", "orders", { providerId, deletionPolicy: "Delete" });
      await world.waitFor(() => world.get("orders")?.status?.providerState === "Available", MINUTE);
      const { id } = world.cloud.edit(databaseOf(world, "orders").id, { state: "Failed" });
      if (then === "a status wipe") world.cluster.setStatus("default", "orders", {});
      else await world.reaches("orders", "Ready", "False/DatabaseFailed", 10 * MINUTE);
      if (then !== "nothing") {
        first.crash();
        start();
      }
      await world.run(30 * MINUTE);
      assertEquals([world.cloud.databases().map((d) => d.id), count(proxy, /^DELETE/)], [[id], 0]);
    }));
}

Deno.test("deletes back off if a database still reports Failed while it is being deleted", () =>
  withQuirks({
    settings: { provisionMs: 1e12, deleteMs: MINUTE },
    override: () => ({ state: "Failed", endpoint: null }),
  }, async (world, proxy, start) => {
    start();
    world.cluster.create("default", "orders");
    await world.waitFor(() => world.cloud.databases().length > 0, MINUTE);
    for (const record of world.cloud.databases()) world.cloud.edit(record.id, { state: "Failed" });
    await world.waitFor(() => count(proxy, /^DELETE/) > 0, MINUTE);
    await world.run(MINUTE);
    assert(count(proxy, /^DELETE/) <= 6, `${count(proxy, /^DELETE/)} deletes in a minute`);
    assert(proxy.calls.length < 120, `${proxy.calls.length} calls`);
  }));

Deno.test("a create rejected for a name conflict is retried slowly, or immediately after an edit", async () => {
  for (const edited of [true, false]) {
    await withQuirks({}, async (world, proxy, start) => {
      let taken = true;
      proxy.quirks.intercept = ({ method }) =>
        method === "POST" && taken ? refusal(409, "AlreadyExists", "name taken") : undefined;
      start();
      world.cluster.create("default", "orders");
      await world.reaches("orders", "Synced", "False/CreateFailed", MINUTE);
      await world.run(5 * MINUTE);
      taken = false;
      if (edited) world.cluster.edit("default", "orders", { sizeGb: 25 });
      await world.waitFor(() => world.cloud.databases().length === 1, edited ? MINUTE : 30 * MINUTE);
      await world.available("orders");
      assert(count(proxy, /^POST/) <= 4, `${count(proxy, /^POST/)} creates`);
    });
  }
});

Deno.test("a database in an unrecognized state is deleted after a delay", () =>
  withOrders({}, async (world, proxy) => {
    proxy.quirks.override = ({ state }) => state === "Available" ? { state: "Stopped" } : {};
    world.cluster.delete("default", "orders");
    await world.run(2 * MINUTE);
    assertEquals(count(proxy, /^DELETE/), 0, "the state may be temporary");
    await world.gone("orders", 10 * MINUTE);
    assertEquals(world.cloud.databases().length, 0);
  }));

Deno.test("a stopped database is polled with backoff until it recovers", () =>
  withOrders({}, async (world, proxy) => {
    proxy.quirks.override = () => ({ state: "Stopped" });
    await world.run(2 * 60 * MINUTE);
    const from = proxy.calls.length;
    await world.run(60 * MINUTE);
    const alone = count(proxy, /^GET \/v1\/databases\//, from);
    assert(alone <= 3, `${alone} reads in an hour`);
    proxy.quirks.override = undefined;
    await world.reaches("orders", "Ready", "True/Available", 2 * POLL_INTERVAL);
  }));

Deno.test("lookups back off during a long consistency window", () =>
  withQuirks({ settings: { clientTokens: false, effectBoundMs: 900_000 } }, async (world, proxy, start) => {
    let lost = 0;
    proxy.quirks.intercept = ({ method }) =>
      method === "POST" && lost++ === 0 ? new Response("late", { status: 504 }) : undefined;
    start();
    world.cluster.create("default", "orders");
    await world.run(14 * MINUTE);
    const lookups = count(proxy, /^GET \/v1\/databases\?/);
    assert(lookups <= 80, `${lookups} lookups`);
    await world.run(5 * MINUTE);
    await world.available("orders");
    assertEquals(world.cloud.databases().length, 1);
  }));

const refusal = (status: number, code: string, message: string) =>
  Response.json({ error: { code, message } }, { status });

/** Derives a 32-digit trace ID from `n`. */
const hex = (n: number) => (0x9e3779b1 * n >>> 0).toString(16).padStart(8, "0").repeat(4);

const VARYING: Record<string, (n: number) => string> = {
  "a W3C trace": (n) => `trace_id=${hex(n)}`,
  "a long number": (n) => `incident ${700_000 + n}`,
  "a ULID": (n) => `01JAZ8K2V7QWERTYGHJKMNPX${(n % 90) + 10}`,
  "a time": (n) => `at 2026-01-02 03:04:${String(n % 60).padStart(2, "0")}`,
  "an AWS request id": (n) => `Request ID: TX${n}/kq+=`,
};

for (const [label, id] of sample(Object.entries(VARYING))) {
  Deno.test(`errors that differ only by ${label} cause one status write`, () =>
    withQuirks({}, async (world, proxy, start) => {
      start();
      const names = await fleet(world, ["d0", "d1"]);
      let count = 0;
      let cause = "request failed";
      proxy.quirks.intercept = ({ url }) =>
        new URL(url).pathname === "/v1/databases"
          ? refusal(500, "InternalError", `${cause}, ${id(++count)}, try again`)
          : undefined;
      await world.reaches("d0", "Synced", "Unknown/ObserveFailed", 5 * MINUTE);
      await world.run(2 * POLL_INTERVAL);
      const reported = world.message("d0");
      const before = world.cluster.writes.length;
      await world.run(30 * MINUTE);
      assert(world.cluster.writes.length - before <= names.length, `${world.cluster.writes.length - before}`);
      assertEquals(world.message("d0"), reported);
      // A different error updates the status.
      cause = "the disk is full";
      await world.run(3 * POLL_INTERVAL);
      assertStringIncludes(world.message("d0"), "the disk is full");
    }));
}

for (const engine of ["postgresql", "PostgreSQL", "pgsql"]) {
  Deno.test(`${engine} is treated as an alias of postgres`, () =>
    withOrders({ override: () => ({ engine }) }, async (world, proxy) => {
      assertEquals(world.condition("orders", "Synced"), "True/Available");
      world.cluster.edit("default", "orders", { sizeGb: 50, engine });
      await world.waitFor(() => world.get("orders")?.status?.observed?.sizeGb === 50);
      await world.available("orders");
      await world.run(2 * POLL_INTERVAL);
      assertEquals(world.condition("orders", "Synced"), "True/Available");
      assertEquals(proxy.patches(), [{ sizeGb: 50 }]);
    }));
}

Deno.test("a database with an engine alias can be adopted", () =>
  withQuirks({}, async (world, _, start) => {
    const { id } = world.cloud.insert({ engine: "PostgreSQL" });
    start({ allowAdoption: true });
    world.cluster.create("default", "orders", { providerId: id });
    await world.reaches("orders", "Synced", "True/Available", POLL_INTERVAL);
  }));

Deno.test("the Secret of an engine variant uses the base engine's type and URI scheme", () =>
  withQuirks({ settings: { passwords: "always" } }, async (world, _, start) => {
    start();
    await provision(world, "orders", { engine: "aurora-postgresql" });
    const secret = world.secrets.store.find({ namespace: "default", name: "orders-connection" });
    assertEquals(secret?.type, "servicebinding.io/postgresql");
    const data = world.secrets.read("orders-connection");
    assertEquals([data?.type, data?.uri?.split("://")[0]], ["postgresql", "postgresql"]);
  }));

Deno.test("size and version are updated separately if the provider rejects the combination", () =>
  withOrders({}, async (world, proxy) => {
    proxy.quirks.intercept = async (request) => {
      if (request.method !== "PATCH") return undefined;
      const { version, sizeGb } = JSON.parse(await request.clone().text());
      return version !== undefined && sizeGb !== undefined
        ? refusal(409, "OneAtATime", "version and size cannot be changed at once")
        : undefined;
    };
    world.cluster.edit("default", "orders", { sizeGb: 50, version: "15.1" });
    const upgraded = () => world.get("orders")?.status?.observed?.version === "15.1";
    await world.waitFor(upgraded, 5 * MINUTE);
    const [record] = world.cloud.databases();
    assertEquals([record?.sizeGb, record?.version], [50, "15.1"]);
    assertEquals(proxy.patches(), [{ sizeGb: 50, version: "15.1" }, { sizeGb: 50 }, { version: "15.1" }]);
  }));

for (const code of ["NotFound", "Gone"]) {
  Deno.test(`a 410 ${code} from the provider completes a deletion, but a 410 from a proxy does not`, () =>
    withQuirks({}, async (world, proxy, start) => {
      let page = true;
      proxy.quirks.intercept = ({ url }) => {
        const id = /databases\/([^?]+)/.exec(new URL(url).pathname)?.[1];
        if (id === undefined || world.cloud.get(id) !== undefined) return undefined;
        return page ? new Response("<h1>Gone</h1>", { status: 410 }) : refusal(410, code, "it was deleted");
      };
      start();
      await provision(world);
      world.cluster.delete("default", "orders");
      await world.run(10 * MINUTE);
      assert(world.get("orders") !== undefined, "a proxy error does not prove that the database is gone");
      page = false;
      await world.gone("orders", 2 * MINUTE);
    }));
}

Deno.test("an update rejected as busy is retried quickly at first, then every few minutes", () =>
  withOrders({}, async (world, proxy) => {
    proxy.quirks.intercept = ({ method }) =>
      method === "PATCH" ? refusal(409, "InvalidState", "storage optimization") : undefined;
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.run(MINUTE);
    const soon = proxy.patches().length;
    assert(soon >= 6, `${soon} in the first minute`);
    assertEquals(world.events.filter(({ reason }) => reason === "UpdateFailed"), []);
    await world.run(119 * MINUTE);
    assert(proxy.patches().length < 60, `${proxy.patches().length} in two hours`);
    proxy.quirks.intercept = undefined;
    await world.waitFor(() => world.get("orders")?.status?.observed?.sizeGb === 50, 5 * MINUTE);
    await world.available("orders");
  }));

const html = (status: number) =>
  new Response("<html><h1>Not Found</h1>", { status, headers: { "content-type": "text/html" } });

/** Responses to `GET /v1` that do not describe the account. */
const INFO_RESPONSES: Readonly<Record<string, () => Response>> = {
  "a proxy's 404 page": () => html(404),
  "a proxy's 404 in JSON": () => Response.json({ message: "no Route matched" }, { status: 404 }),
  "the provider's 404": () => Response.json({ error: { code: "NotFound" } }, { status: 404 }),
  "an HTML page": () => html(200),
  "an empty object": () => Response.json({}),
  "an unrelated object": () => Response.json({ status: "ok", passwords: 1 }),
  "a list": () => Response.json([]),
};

/** Overrides the response to `GET /v1`. Omit `respond` to remove the override. */
function overrideInfo(proxy: CloudProxy, respond?: () => Response | undefined): void {
  proxy.quirks.intercept = ({ url }) => new URL(url).pathname === "/v1" ? respond?.() : undefined;
}

/** Returns the password in each resource's Secret, and asserts that its database accepts it. */
function passwords(world: World, names: readonly string[]): string[] {
  return names.map((name) => {
    const password = world.secrets.read(`${name}-connection`)?.["password"];
    assert(password !== undefined && loginWorks(world.cloud, databaseOf(world, name).id, password), name);
    return password;
  });
}

for (const [label, respond] of sample(Object.entries(INFO_RESPONSES))) {
  for (const restarted of [false, true]) {
    const when = restarted ? "at startup" : "at runtime";
    Deno.test(`${label} from GET /v1 ${when} changes no Secret or password`, () =>
      withQuirks({ settings: { passwords: "always" } }, async (world, proxy, start) => {
        const first = start();
        const names = await fleet(world, ["a", "b"]);
        await world.run(MINUTE);
        const before = passwords(world, names);

        if (restarted) first.crash();
        overrideInfo(proxy, respond);
        if (restarted) start();
        await world.run(1.5 * POLL_INTERVAL);
        assertEquals(passwords(world, names), before);
        overrideInfo(proxy);
        await world.run(2 * MINUTE);
        await world.available(...names);
        assertEquals([passwords(world, names), proxy.patches()], [before, []]);
      }));
  }

  Deno.test(`${label} from GET /v1 does not shorten the consistency window of a pending create`, () =>
    withQuirks(
      { settings: { clientTokens: false, effectBoundMs: 600_000 }, info: { account: null } },
      async (world, proxy, start) => {
        world.waive(
          ["ownership", "credentials"],
          "The late create is made by hand, so it has no known owner",
        );
        start();
        await world.run(1_000);
        let late: (() => void) | undefined;
        proxy.quirks.intercept = async (request) => {
          if (new URL(request.url).pathname === "/v1") return late && respond();
          if (request.method !== "POST" || late !== undefined) return undefined;
          const { name, tags } = await request.json();
          late = () => void world.cloud.insert({ name, tags });
          return new Response(null, { status: 504 });
        };
        world.cluster.create("default", "orders");
        await world.run(5 * MINUTE);
        assertEquals(world.cloud.databases().length, 0, "the create must not be retried yet");
        late?.(); // The first create takes effect late.
        await world.run(POLL_INTERVAL);
        assertEquals(world.cloud.databases().length, 1);
        assertEquals(world.condition("orders", "Synced"), "True/Available");
      },
    ));

  Deno.test(`a cloud that returns ${label} from GET /v1 is refused, and nothing changes until it is fixed`, () =>
    withQuirks({}, async (world, proxy, start) => {
      const first = start();
      await provision(world, "deleted");
      await provision(world, "edited");
      first.crash();
      const mutations = proxy.mutations();
      overrideInfo(proxy, respond);
      start();
      world.cluster.create("default", "new");
      world.cluster.replaceSpec("default", "edited", { ...world.get("edited")!.spec, sizeGb: 50 });
      world.cluster.delete("default", "deleted");
      await world.run(3 * POLL_INTERVAL);
      assertEquals([proxy.mutations(), world.cloud.databases().length], [mutations, 2]);
      for (const name of ["new", "edited", "deleted"]) {
        assertEquals(world.condition(name, "Synced"), "Unknown/ProviderUnavailable", name);
        if (label.includes("404")) assertStringIncludes(world.message(name, "Synced"), "GET /v1");
      }

      overrideInfo(proxy);
      await world.run(POLL_INTERVAL);
      await world.available("new", "edited");
      assertEquals([world.get("deleted"), databaseOf(world, "edited").sizeGb], [undefined, 50]);
    }));
}
