/**
 * The operator works, through the http provider, with any cloud that follows docs/cloud-api.md.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { message, MINUTE, POLL_INTERVAL, provision } from "../support/fleet.ts";
import type { FreeCloud } from "../support/free_cloud.ts";
import type { FreeKnobs } from "../support/free_knobs.ts";
import { onFreeCloud } from "../support/free_world.ts";
import type { World } from "../support/world.ts";

/** Asserts that three poll intervals pass with no changes and few provider calls. */
async function assertIdle(world: World, cloud: FreeCloud): Promise<void> {
  const versions = () => world.cluster.all().map((o) => o.metadata.resourceVersion);
  const before = [versions(), cloud.mutations(), world.events.length];
  const calls = cloud.calls.length;
  await world.run(3 * POLL_INTERVAL);
  assertEquals([versions(), cloud.mutations(), world.events.length], before);
  assert(cloud.calls.length - calls < 40, `${cloud.calls.length - calls} calls`);
}

const VARIANTS: Record<string, Partial<FreeKnobs>> = {
  "with nulls and empty pages": { nulls: true, emptyPages: true },
  "with small pages that overlap": { pageSize: 2, repeats: true },
  "with read lag and no client tokens or account name": {
    clientTokens: false,
    readLagMs: 20_000,
    account: null,
  },
  "with special characters in IDs": {
    idOf: (n) => ` a/b?#%2F ü"'\\${n}`,
    account: 7,
    createStatus: 202,
    deleteStatus: 204,
  },
  "without a tag filter": { unfiltered: true, deleteStatus: 200, deleteBody: false, passwords: null },
  "without passwords, snapshots or delayed effects": {
    passwords: "never",
    snapshots: false,
    effectBoundSeconds: 0,
  },
  "that requires passwords": { passwords: "always" },
  "that adds its own tags": { ownTags: { "free:owner": "x", "": "", "__proto__": "y" } },
  "with uppercase states": { show: (row, shown) => ({ ...shown, state: row.state.toUpperCase() }) },
  "with slow responses": { latencyMs: 8_000 },
  "without timestamps": { show: (_, shown) => ({ ...shown, createdAt: undefined, updatedAt: undefined }) },
};

for (const [label, knobs] of Object.entries(VARIANTS)) {
  Deno.test(`databases are created, updated and deleted on a cloud ${label}`, () =>
    onFreeCloud(knobs, async (world, cloud, start) => {
      start();
      const names = ["a", "b", "c"];
      for (const name of names) world.cluster.create("default", name);
      await world.available(...names);
      assertEquals(cloud.rows.size, 3);
      await assertIdle(world, cloud);
      world.cluster.edit("default", "a", { sizeGb: 50 });
      await world.waitFor(() => world.get("a")?.status?.observed?.sizeGb === 50);
      await world.available(...names);
      assertEquals(cloud.patches(), [{ sizeGb: 50 }]);
      for (const name of names) world.cluster.delete("default", name);
      await world.waitFor(() => world.cluster.all().length === 0);
      assertEquals(cloud.rows.size, 0);
    }));
}

for (const nulls of [false, true]) {
  const label = nulls ? "null" : "absent";
  Deno.test(`a pending update is sent once when unchanged fields are ${label}`, () =>
    onFreeCloud(
      { nulls, onPatch: (row, change) => void (row.pending = change) },
      async (world, cloud, start) => {
        start();
        await provision(world);
        world.cluster.edit("default", "orders", { sizeGb: 50 });
        await world.run(4 * POLL_INTERVAL);
        assertEquals(cloud.patches(), [{ sizeGb: 50 }]);
        assertEquals(world.condition("orders", "Synced"), "False/Updating");
      },
    ));
}

const WAITING: Record<string, Partial<FreeKnobs>> = {
  "an update deferred to a maintenance window": { onPatch: (row, change) => void (row.pending = change) },
  "a missing endpoint": {
    show: (row, shown) => row.sizeGb === 50 ? { ...shown, endpoint: null } : shown,
  },
};

for (const [label, knobs] of Object.entries(WAITING)) {
  Deno.test(`${label} is polled with backoff`, () =>
    onFreeCloud(knobs, async (world, cloud, start) => {
      start();
      await provision(world);
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.run(1_000);
      const calls = cloud.calls.length;
      await world.run(60 * MINUTE);
      const reads = cloud.calls.slice(calls).filter((c) => c.path.startsWith("/v1/databases/"));
      assert(reads.length < 150, `${reads.length} reads in an hour`);
      cloud.knobs.show = (_, shown) => shown;
      for (const row of cloud.rows.values()) Object.assign(row, row.pending, { pending: null });
      await world.reaches("orders", "Synced", "True/Available", MINUTE);
    }));
}

Deno.test("a deferred upgrade does not block a resize", () => {
  const onPatch: FreeKnobs["onPatch"] = (row, { version, sizeGb }) => {
    if (version !== undefined) row.pending = { version };
    if (sizeGb !== undefined) row.sizeGb = Number(sizeGb);
  };
  return onFreeCloud({ onPatch }, async (world, cloud, start) => {
    start();
    await provision(world);
    world.cluster.edit("default", "orders", { version: "15.1" });
    await world.run(MINUTE);
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.run(POLL_INTERVAL);
    assertEquals(cloud.patches(), [{ version: "15.1" }, { sizeGb: 50 }]);
    assertEquals(world.condition("orders", "Synced"), "False/Updating");
    for (const row of cloud.rows.values()) Object.assign(row, row.pending, { pending: null });
    await world.reaches("orders", "Synced", "True/Available", POLL_INTERVAL);
    assertEquals(cloud.patches().length, 2);
  });
});

for (const code of [undefined, null, 400, "", "E".repeat(200)]) {
  Deno.test(`the provider's error message is reported when its code is ${JSON.stringify(code)?.slice(0, 9)}`, () => {
    const body = { error: { code, message: "the quota of 5 databases is used up" } };
    const intercept: FreeKnobs["intercept"] = ({ method }) =>
      method === "POST" ? Response.json(body, { status: 400 }) : undefined;
    return onFreeCloud({ intercept }, async (world, _, start) => {
      start();
      world.cluster.create("default", "orders");
      await world.reaches("orders", "Ready", "False/CreateFailed");
      assertStringIncludes(
        message(world, "orders", "Ready"),
        "the quota of 5 databases is used up",
      );
    });
  });
}

Deno.test("an update with an unknown outcome is polled with backoff until it can no longer take effect", () =>
  onFreeCloud({ effectBoundSeconds: 900 }, async (world, cloud, start) => {
    start();
    await provision(world);
    cloud.knobs.intercept = ({ method }) =>
      method === "PATCH" ? new Response(null, { status: 500 }) : undefined;
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.waitFor(() => cloud.patches().length === 1);
    cloud.knobs.intercept = () => undefined;
    const calls = cloud.calls.length;
    await world.run(14 * MINUTE);
    const reads = cloud.calls.slice(calls).filter((c) => c.path.startsWith("/v1/databases/"));
    assert(reads.length < 60, `${reads.length} reads`);
    assertEquals(cloud.patches().length, 1);
    await world.waitFor(() => world.get("orders")?.status?.observed?.sizeGb === 50, 3 * MINUTE);
    await world.available("orders");
    assertEquals(cloud.patches().length, 2);
  }));

Deno.test("an adoption waits on an unrecognized state and reports its name", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    const { id } = cloud.put({ state: "Hibernating" });
    start({ allowAdoption: true });
    world.cluster.create("default", "orders", { providerId: id });
    await world.reaches("orders", "Synced", "False/Pending");
    assertStringIncludes(message(world, "orders"), "Hibernating");
    assertEquals(cloud.mutations(), 0);
  }));

Deno.test("numeric page tokens are accepted", () =>
  onFreeCloud({ pageSize: 1, tokenOf: (n) => n }, async (world, cloud, start) => {
    start();
    const names = ["a", "b", "c"];
    for (const name of names) world.cluster.create("default", name);
    await world.available(...names);
    await assertIdle(world, cloud);
  }));

Deno.test("an ObserveOnly resource reports drift while another change is pending", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    const { id } = cloud.put({ pending: { sizeGb: 50 } });
    start({ allowAdoption: true });
    const spec = { providerId: id, managementPolicy: "ObserveOnly", sizeGb: 50, version: "15.1" } as const;
    world.cluster.create("default", "orders", spec);
    await world.reaches("orders", "Synced", "False/DriftReported");
    assertStringIncludes(message(world, "orders"), "15.1");
    assertEquals(cloud.mutations(), 0);
  }));

const wait = (status: number) => new Response(null, { status, headers: { "retry-after": "120" } });

Deno.test("a 503 with Retry-After pauses the whole account, like a 429", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    start();
    await world.run(1_000);
    const names = Array.from({ length: 50 }, (_, n) => `d${n}`);
    const during = async (status: number) => {
      cloud.knobs.intercept = () => wait(status);
      const from = cloud.calls.length;
      await world.run(10 * MINUTE);
      return cloud.calls.length - from;
    };
    for (const name of names) world.cluster.create("default", name);
    const unavailable = await during(503);
    assert(unavailable < 150, `${unavailable} calls in ten minutes`);
    const throttled = await during(429);
    assert(throttled < 150, `${throttled} calls in ten minutes`);
    cloud.knobs.intercept = () => undefined;
    await world.run(5 * MINUTE);
    await world.available(...names);
    assertEquals(cloud.rows.size, names.length, "S1");
  }));

Deno.test("no request is sent before the Retry-After of a failed update has elapsed", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    start();
    await provision(world);
    cloud.knobs.intercept = ({ method }) => method === "PATCH" ? wait(503) : undefined;
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.waitFor(() => cloud.patches().length === 1);
    const { at } = cloud.calls.at(-1)!;
    const sent = cloud.calls.length;
    await world.run(119_000);
    assertEquals(cloud.calls.slice(sent), []);
    assert(!/next attempt within/.test(message(world, "orders")), message(world, "orders"));
    cloud.knobs.intercept = () => undefined;
    await world.waitFor(() => world.get("orders")?.status?.observed?.sizeGb === 50, 5 * MINUTE);
    assert((cloud.calls.filter((c) => c.method === "PATCH")[1]?.at ?? 0) >= at + 120_000);
  }));

Deno.test("Retry-After on a 503 is capped at five minutes, and normal backoff applies without it", async () => {
  for (const [header, first, last] of [["86400", 300_000, 331_000], [undefined, 0, 61_000]] as const) {
    await onFreeCloud({}, async (world, cloud, start) => {
      start();
      await provision(world);
      let refusals = 0;
      cloud.knobs.intercept = ({ method }) =>
        method === "PATCH" && refusals++ === 0
          ? new Response(null, { status: 503, headers: header ? { "retry-after": header } : {} })
          : undefined;
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.waitFor(() => cloud.patches().length === 2, 10 * MINUTE);
      const [one, two] = cloud.calls.filter((c) => c.method === "PATCH").map((c) => c.at);
      const waited = two! - one!;
      assert(waited >= first && waited <= last, `${header}: ${waited} ms`);
    });
  }
});

/** Counts the requests from index `from` whose method and path match `kind`. */
function count(cloud: FreeCloud, kind: RegExp, from = 0): number {
  return cloud.calls.slice(from).filter((call) => kind.test(`${call.method} ${call.path}`)).length;
}

const withoutEndpoint = {
  show: (_: unknown, shown: Record<string, unknown>) => ({ ...shown, endpoint: null }),
};

Deno.test("an adopted database without an endpoint is not replaced when it fails", () =>
  onFreeCloud(withoutEndpoint, async (world, cloud, start) => {
    const row = cloud.put({});
    start({ allowAdoption: true });
    world.cluster.create("default", "orders", { providerId: row.id, deletionPolicy: "Delete" });
    await world.waitFor(() => world.get("orders")?.status?.providerId === row.id, MINUTE);
    row.state = "Failed";
    await world.reaches("orders", "Ready", "False/DatabaseFailed", 10 * MINUTE);
    await world.run(20 * MINUTE);
    assert(cloud.rows.has(row.id));
    assertEquals(count(cloud, /^DELETE/), 0);
  }));

Deno.test("a failed adopted database without an endpoint is not replaced after a status wipe", () =>
  onFreeCloud(withoutEndpoint, async (world, cloud, start) => {
    const row = cloud.put({});
    const first = start({ allowAdoption: true });
    world.cluster.create("default", "orders", { providerId: row.id });
    await world.waitFor(() => world.get("orders")?.status?.providerId === row.id, MINUTE);
    first.crash();
    world.cluster.setStatus("default", "orders", {});
    row.state = "Failed";
    start();
    await world.run(30 * MINUTE);
    assert(cloud.rows.has(row.id));
    assertEquals(count(cloud, /^DELETE/), 0);
  }));

for (const restarted of [false, true]) {
  Deno.test(`a database that was available without an endpoint is not replaced when it fails (restart: ${restarted})`, () =>
    onFreeCloud(withoutEndpoint, async (world, cloud, start) => {
      const first = start();
      world.cluster.create("default", "orders");
      await world.waitFor(() => world.get("orders")?.status?.providerState === "Available", MINUTE);
      const [row] = [...cloud.rows.values()];
      row!.state = "Failed";
      await world.reaches("orders", "Ready", "False/DatabaseFailed", 10 * MINUTE);
      if (restarted) {
        first.crash();
        start();
      }
      await world.run(20 * MINUTE);
      assertEquals([[...cloud.rows.keys()], count(cloud, /^DELETE/)], [[row!.id], 0]);
    }));
}

Deno.test("deletes back off if a database still reports Failed while it is being deleted", () =>
  onFreeCloud({
    provisionMs: 1e12,
    deleteMs: MINUTE,
    show: (_, shown) => ({ ...shown, state: "Failed", endpoint: null }),
  }, async (world, cloud, start) => {
    start();
    world.cluster.create("default", "orders");
    await world.waitFor(() => cloud.rows.size > 0, MINUTE);
    for (const row of cloud.rows.values()) row.state = "Failed";
    await world.waitFor(() => count(cloud, /^DELETE/) > 0, MINUTE);
    await world.run(MINUTE);
    assert(count(cloud, /^DELETE/) <= 6, `${count(cloud, /^DELETE/)} deletes in a minute`);
    assert(cloud.calls.length < 120, `${cloud.calls.length} calls`);
  }));

Deno.test("a create rejected for a name conflict is retried slowly, or immediately after an edit", async () => {
  for (const edited of [true, false]) {
    await onFreeCloud({}, async (world, cloud, start) => {
      let taken = true;
      const refusal = { error: { code: "AlreadyExists", message: "name taken" } };
      cloud.knobs.intercept = ({ method }) =>
        method === "POST" && taken ? Response.json(refusal, { status: 409 }) : undefined;
      start();
      world.cluster.create("default", "orders");
      await world.reaches("orders", "Synced", "False/CreateFailed", MINUTE);
      await world.run(5 * MINUTE);
      taken = false;
      if (edited) world.cluster.edit("default", "orders", { sizeGb: 25 });
      await world.waitFor(() => cloud.rows.size === 1, edited ? MINUTE : 30 * MINUTE);
      await world.available("orders");
      assert(count(cloud, /^POST/) <= 4, `${count(cloud, /^POST/)} creates`);
    });
  }
});

Deno.test("a database in an unrecognized state is deleted after a delay", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    start();
    await provision(world);
    cloud.knobs.show = (row, shown) => row.state === "Available" ? { ...shown, state: "Stopped" } : shown;
    world.cluster.delete("default", "orders");
    await world.run(2 * MINUTE);
    assertEquals(count(cloud, /^DELETE/), 0, "the state may be temporary");
    await world.gone("orders", 10 * MINUTE);
    assertEquals(cloud.rows.size, 0);
  }));

Deno.test("a stopped database is polled with backoff until it recovers", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    start();
    await provision(world);
    const { show } = cloud.knobs;
    cloud.knobs.show = (_, shown) => ({ ...shown, state: "Stopped" });
    await world.run(2 * 60 * MINUTE);
    const from = cloud.calls.length;
    await world.run(60 * MINUTE);
    const alone = count(cloud, /^GET \/v1\/databases\//, from);
    assert(alone <= 3, `${alone} reads in an hour`);
    cloud.knobs.show = show;
    await world.reaches("orders", "Ready", "True/Available", 2 * POLL_INTERVAL);
  }));

Deno.test("lookups back off during a long consistency window", () =>
  onFreeCloud({ clientTokens: false, effectBoundSeconds: 900 }, async (world, cloud, start) => {
    let lost = 0;
    cloud.knobs.intercept = ({ method }) =>
      method === "POST" && lost++ === 0 ? new Response("late", { status: 504 }) : undefined;
    start();
    world.cluster.create("default", "orders");
    await world.run(14 * MINUTE);
    const lookups = count(cloud, /^GET \/v1\/databases\?/);
    assert(lookups <= 80, `${lookups} lookups`);
    await world.run(5 * MINUTE);
    await world.available("orders");
    assertEquals(cloud.rows.size, 1);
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

for (const [label, id] of Object.entries(VARYING)) {
  Deno.test(`errors that differ only by ${label} cause one status write`, () =>
    onFreeCloud({}, async (world, cloud, start) => {
      start();
      const names = Array.from({ length: 5 }, (_, n) => `d${n}`);
      for (const name of names) world.cluster.create("default", name);
      await world.available(...names);
      let count = 0;
      cloud.knobs.intercept = ({ url }) =>
        new URL(url).pathname === "/v1/databases"
          ? refusal(500, "InternalError", `request failed, ${id(++count)}, try again`)
          : undefined;
      await world.reaches("d0", "Synced", "Unknown/ObserveFailed", 5 * MINUTE);
      await world.run(2 * POLL_INTERVAL);
      const reported = message(world, "d0");
      const before = world.cluster.writes.length;
      await world.run(30 * MINUTE);
      assert(world.cluster.writes.length - before <= names.length, `${world.cluster.writes.length - before}`);
      assertEquals(message(world, "d0"), reported);
      // A different error updates the status.
      cloud.knobs.intercept = ({ url }) =>
        new URL(url).pathname === "/v1/databases"
          ? refusal(500, "InternalError", `the disk is full, ${id(++count)}`)
          : undefined;
      await world.run(3 * POLL_INTERVAL);
      assertStringIncludes(message(world, "d0"), "the disk is full");
    }));
}

for (const engine of ["postgresql", "PostgreSQL", "pgsql"]) {
  Deno.test(`${engine} is treated as an alias of postgres`, () =>
    onFreeCloud({ show: (_, shown) => ({ ...shown, engine }) }, async (world, cloud, start) => {
      start();
      await provision(world);
      assertEquals(world.condition("orders", "Synced"), "True/Available");
      world.cluster.edit("default", "orders", { sizeGb: 50, engine });
      await world.waitFor(() => world.get("orders")?.status?.observed?.sizeGb === 50);
      await world.available("orders");
      await world.run(2 * POLL_INTERVAL);
      assertEquals(world.condition("orders", "Synced"), "True/Available");
      assertEquals(cloud.patches(), [{ sizeGb: 50 }]);
    }));
}

Deno.test("a database with an engine alias can be adopted", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    const { id } = cloud.put({ engine: "PostgreSQL" });
    start({ allowAdoption: true });
    world.cluster.create("default", "orders", { providerId: id });
    await world.reaches("orders", "Synced", "True/Available", POLL_INTERVAL);
  }));

Deno.test("the Secret of an engine variant uses the base engine's type and URI scheme", () =>
  onFreeCloud({ passwords: "always" }, async (world, _, start) => {
    start();
    await provision(world, "orders", { engine: "aurora-postgresql" });
    const secret = world.secrets.store.find({ namespace: "default", name: "orders-connection" });
    assertEquals(secret?.type, "servicebinding.io/postgresql");
    const data = world.secrets.read("orders-connection");
    assertEquals([data?.type, data?.uri?.split("://")[0]], ["postgresql", "postgresql"]);
  }));

Deno.test("size and version are updated separately if the provider rejects the combination", () => {
  return onFreeCloud({}, async (world, cloud, start) => {
    start();
    await provision(world);
    cloud.knobs.intercept = async (request) => {
      if (request.method !== "PATCH") return undefined;
      const { version, sizeGb } = JSON.parse(await request.clone().text());
      return version !== undefined && sizeGb !== undefined
        ? refusal(409, "OneAtATime", "version and size cannot be changed at once")
        : undefined;
    };
    world.cluster.edit("default", "orders", { sizeGb: 50, version: "15.1" });
    const upgraded = () => world.get("orders")?.status?.observed?.version === "15.1";
    await world.waitFor(upgraded, 5 * MINUTE);
    const [row] = cloud.rows.values();
    assertEquals([row?.sizeGb, row?.version], [50, "15.1"]);
    assertEquals(cloud.patches(), [{ sizeGb: 50, version: "15.1" }, { sizeGb: 50 }, { version: "15.1" }]);
  });
});

for (const code of ["NotFound", "Gone"]) {
  Deno.test(`a 410 ${code} from the provider completes a deletion, but a 410 from a proxy does not`, () =>
    onFreeCloud({}, async (world, cloud, start) => {
      let page = true;
      cloud.knobs.intercept = ({ url }) => {
        const id = /databases\/([^?]+)/.exec(new URL(url).pathname)?.[1];
        const row = id === undefined ? undefined : cloud.rows.get(id);
        const over = row === undefined || row.state === "Deleting" && row.until <= world.clock.monotonic();
        if (id === undefined || !over) return undefined;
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
  onFreeCloud({}, async (world, cloud, start) => {
    start();
    await provision(world);
    cloud.knobs.intercept = ({ method }) =>
      method === "PATCH" ? refusal(409, "InvalidState", "storage optimization") : undefined;
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.run(MINUTE);
    const soon = cloud.patches().length;
    assert(soon >= 6, `${soon} in the first minute`);
    await world.run(119 * MINUTE);
    assert(cloud.patches().length < 60, `${cloud.patches().length} in two hours`);
    cloud.knobs.intercept = () => undefined;
    await world.waitFor(() => world.get("orders")?.status?.observed?.sizeGb === 50, 5 * MINUTE);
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
function overrideInfo(cloud: FreeCloud, answer?: () => Response | undefined): void {
  cloud.knobs.intercept = ({ url }) => new URL(url).pathname === "/v1" ? answer?.() : undefined;
}

/** Returns the passwords stored in the Secrets and those set on the databases. */
function passwords(world: World, cloud: FreeCloud, names: readonly string[]) {
  return [
    names.map((name) => world.secrets.read(`${name}-connection`)?.["password"]),
    [...cloud.rows.values()].map((row) => row.password),
  ];
}

for (const [label, answer] of Object.entries(INFO_RESPONSES)) {
  // A new process has no earlier account description, so it trusts a response that the provider could have
  // sent.
  const own = label === "the provider's 404" || /object/.test(label);
  for (const restarted of own ? [false] : [false, true]) {
    const when = restarted ? "at startup" : "at runtime";
    Deno.test(`${label} from GET /v1 ${when} changes no Secret or password`, () =>
      onFreeCloud({ passwords: "always" }, async (world, cloud, start) => {
        const first = start();
        const names = ["a", "b"];
        for (const name of names) world.cluster.create("default", name);
        await world.available(...names);
        await world.run(MINUTE);
        const before = passwords(world, cloud, names);
        assert(before.flat().every((password) => password), "every database must have a password");
        assertEquals(before[0], before[1]);
        if (restarted) first.crash();
        overrideInfo(cloud, answer);
        if (restarted) start();
        await world.run(1.5 * POLL_INTERVAL);
        assertEquals(passwords(world, cloud, names), before);
        overrideInfo(cloud);
        await world.run(2 * MINUTE);
        await world.available(...names);
        assertEquals([passwords(world, cloud, names), cloud.patches()], [before, []]);
      }));
  }

  Deno.test(`${label} from GET /v1 does not shorten the consistency window of a pending create`, () =>
    onFreeCloud(
      { clientTokens: false, account: null, effectBoundSeconds: 600 },
      async (world, cloud, start) => {
        start();
        await world.run(1_000);
        let late: (() => void) | undefined;
        cloud.knobs.intercept = async (request) => {
          if (new URL(request.url).pathname === "/v1") return late && answer();
          if (request.method !== "POST" || late !== undefined) return undefined;
          const { name, tags } = await request.json();
          late = () => void cloud.put({ name, tags });
          return new Response(null, { status: 504 });
        };
        world.cluster.create("default", "orders");
        await world.run(5 * MINUTE);
        assertEquals(cloud.rows.size, 0, "the create must not be retried yet");
        late?.(); // The first create takes effect late.
        await world.run(POLL_INTERVAL);
        assertEquals(cloud.rows.size, 1);
        assertEquals(world.condition("orders", "Synced"), "True/Available");
      },
    ));
}

Deno.test("while GET /v1 fails, existing Secrets are maintained and no default Secret is created", () =>
  onFreeCloud({ passwords: "always" }, async (world, cloud, start) => {
    const first = start();
    await provision(world, "old");
    await world.run(MINUTE);
    first.crash();
    overrideInfo(cloud, INFO_RESPONSES["a proxy's 404 page"]);
    start();
    await world.run(MINUTE);
    for (const row of cloud.rows.values()) row.endpoint = "elsewhere.example:5432";
    await provision(world, "new");
    await world.run(POLL_INTERVAL + MINUTE);
    assertEquals(world.secrets.read("old-connection")?.["host"], "elsewhere.example");
    assertEquals(world.secrets.read("new-connection"), undefined);
    await world.available("old", "new");
  }));

for (const label of ["a proxy's 404 page", "a proxy's 404 in JSON", "the provider's 404"]) {
  Deno.test(`the protocol defaults apply if GET /v1 always returns ${label}`, () =>
    onFreeCloud({ clientTokens: false, account: null }, async (world, cloud, start) => {
      overrideInfo(cloud, INFO_RESPONSES[label]);
      start();
      world.cluster.create("default", "orders");
      await world.waitFor(() => cloud.mutations() > 0, 20_000);
      await world.available("orders");
      await world.delete("orders", 2 * POLL_INTERVAL);
      assertEquals(cloud.rows.size, 0);
    }));
}

Deno.test("a Secret that is no longer requested is removed even if GET /v1 always returns 404", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    overrideInfo(cloud, INFO_RESPONSES["a proxy's 404 page"]);
    start();
    world.cluster.create("default", "orders", { connectionSecretRef: {} });
    await world.available("orders");
    assertEquals(typeof world.secrets.read("orders-connection")?.["password"], "string");
    world.cluster.replaceSpec("default", "orders", {
      ...world.get("orders")!.spec,
      connectionSecretRef: undefined,
    });
    await world.waitFor(() => world.secrets.read("orders-connection") === undefined, 4 * POLL_INTERVAL);
    await world.available("orders");
  }));

Deno.test("a transient proxy 404 at startup is not treated as the account description", () =>
  onFreeCloud({ clientTokens: false }, async (world, cloud, start) => {
    let pages = 0;
    overrideInfo(cloud, () => ++pages > 2 ? undefined : html(404));
    start();
    await provision(world);
    assertEquals(
      world.logged("ProviderConnected").some((fields) => fields["account"] === undefined),
      false,
    );
  }));
