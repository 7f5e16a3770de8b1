import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { formatDuration } from "../../../../src/util/format_duration.ts";
import type { FleetRow } from "../../../../src/dashboard/server/fleet.ts";
import type { HealthReport, ReadyReport } from "../../../../src/dashboard/server/http.ts";
import type { Listener } from "../../../../src/dashboard/server/listener.ts";
import { viewOf } from "../../../support/fleet_view.ts";
import { serveView, withOperatorServer } from "../../../support/operator_server.ts";
import { sampleRow } from "../ui/samples.ts";
import { getFrom, REMOTE_PEER } from "../../../support/peer.ts";

interface Fixture {
  readonly url: string;
  readonly server: Listener;
  rows: FleetRow[];
  health: HealthReport;
  ready: ReadyReport;
  readonly errors: unknown[];
}

async function withServer(work: (fixture: Fixture) => Promise<void>): Promise<void> {
  const errors: unknown[] = [];
  const state = {
    rows: [sampleRow()],
    health: { healthy: true, reasons: [] } as HealthReport,
    ready: { ready: true, reasons: [] } as ReadyReport,
  };
  const server = serveView({
    health: () => state.health,
    ready: () => state.ready,
    view: viewOf(() => state.rows),
    onError: (error) => errors.push(error),
  });
  try {
    await work(Object.assign(state, { url: server.url, server, errors }));
  } finally {
    await server.close();
  }
}

Deno.test("probes return 200, or 503 with one reason per line", async () => {
  await withServer(async (fixture) => {
    for (const path of ["/healthz", "/readyz"]) {
      const good = await fetch(fixture.url + path);
      assertEquals([good.status, await good.text()], [200, "ok\n"]);
    }
    fixture.ready = {
      ready: false,
      reasons: ["CRD externaldatabases.crd.my.domain is missing", "Not\nsynced"],
    };
    const bad = await fetch(fixture.url + "/readyz");
    assertEquals(bad.status, 503);
    assertEquals(
      await bad.text(),
      "not ok\n- CRD externaldatabases.crd.my.domain is missing\n- Not synced\n",
    );
    fixture.health = { healthy: false, reasons: ["No progress"] };
    const unhealthy = await fetch(fixture.url + "/healthz");
    assertEquals([unhealthy.status, await unhealthy.text()], [503, "not ok\n- No progress\n"]);
  });
});

Deno.test("filters rows by namespace, state and readiness, and paginates them", async () => {
  await withServer(async (fixture) => {
    fixture.rows = Array.from({ length: 450 }, (_, i) =>
      sampleRow({
        name: `db-${String(i).padStart(3, "0")}`,
        namespace: i % 2 ? "odd" : "even",
        state: i % 3 ? "Available" : "Creating",
        ready: i % 3 ? "True" : "False",
      }));
    const get = async (query: string) => await (await fetch(`${fixture.url}/api/databases${query}`)).json();
    assertEquals((await get("?namespace=odd")).total, 225);
    assertEquals((await get("?state=Creating")).total, 150);
    assertEquals((await get("?ready=False&namespace=even")).total, 75);
    const page = await get("?limit=100&offset=400");
    assertEquals([page.total, page.items.length, page.items[0].name], [450, 50, "db-351"]);
    assertEquals((await get("?limit=-1&offset=x")).items.length, 200);
  });
});

Deno.test("returns 405 for other methods than GET and HEAD, and 404 for unknown paths", async () => {
  await withServer(async ({ url }) => {
    for (const method of ["POST", "PUT", "PATCH", "DELETE", "OPTIONS"]) {
      const response = await fetch(url + "/api/databases", { method });
      await response.text();
      assertEquals([response.status, response.headers.get("allow")], [405, "GET, HEAD"]);
    }
    const head = await fetch(`${url}/api/fleet`, { method: "HEAD" });
    assertEquals([head.status, await head.text()], [200, ""]);
    for (const path of ["/api", "/api/", "/x", "/metrics/", "/..%2f", "/api/databases/1"]) {
      const response = await fetch(url + path);
      assertEquals([response.status, await response.text()], [404, "Not found\n"]);
    }
    const metrics = await fetch(url + "/metrics");
    assertStringIncludes(await metrics.text(), "# TYPE controller_runtime_reconcile_total counter");
    assertMatch(metrics.headers.get("content-type") ?? "", /^text\/plain/);
  });
});

Deno.test("reports an internal error without revealing it to the client", async () => {
  await withServer(async (fixture) => {
    Object.defineProperty(fixture, "health", {
      get: () => {
        throw new Error("internal detail");
      },
    });
    const response = await fetch(fixture.url + "/healthz");
    assertEquals([response.status, await response.text()], [500, "Internal error\n"]);
    assertMatch(String(fixture.errors[0]), /internal detail/);
  });
});

Deno.test("sets security headers on every response, including errors and denials", async () => {
  await withOperatorServer({
    ready: () => {
      throw new Error("internal detail");
    },
    view: viewOf(() => []),
    gate: { authorize: () => Promise.resolve("unauthenticated") },
  }, async (url) => {
    for (
      const [path, status] of [["/healthz", 200], ["/readyz", 500], ["/x", 404], ["/metrics", 401]] as const
    ) {
      const response = await fetch(url + path);
      await response.text();
      const headers = [
        "x-content-type-options",
        "referrer-policy",
        "cross-origin-resource-policy",
        "cache-control",
        "content-security-policy",
      ].map((name) => response.headers.get(name));
      assertEquals([response.status, ...headers], [
        status,
        "nosniff",
        "no-referrer",
        "same-origin",
        "no-store",
        "default-src 'none'; frame-ancestors 'none'",
      ], path);
    }
  });
});

Deno.test("shutdown closes idle connections", async () => {
  let idle: Deno.Conn | undefined;
  await withServer(async ({ server, url }) => {
    idle = await Deno.connect({ hostname: "127.0.0.1", port: server.address.port });
    await (await fetch(url + "/healthz")).text();
  });
  assertEquals(await idle?.read(new Uint8Array(1)), null);
  idle?.close();
});

Deno.test("formats ages like kubectl", () => {
  const cases: [number, string][] = [[0, "0s"], [119_000, "119s"], [125_000, "2m5s"], [600_000, "10m"], [
    5 * 3_600_000,
    "5h",
  ], [3 * 86_400_000, "3d"]];
  for (const [ms, text] of cases) assertEquals(formatDuration(ms), text);
});

const options = { view: viewOf(() => []), ready: () => ({ ready: false, reasons: ["db.internal:5432"] }) };
const linux = { ignore: Deno.build.os !== "linux" };

Deno.test("a remote peer reads only probe results and metrics", linux, async () => {
  await withOperatorServer(options, async (url) => {
    const spoofed = { host: "localhost", "x-forwarded-for": "127.0.0.1", forwarded: "for=127.0.0.1" };
    for (const path of ["/", "/api/fleet", "/api/orphans", "/api/databases", "/api/databases/a/b"]) {
      assertEquals((await getFrom(REMOTE_PEER, url + path, spoofed)).status, 403, path);
    }
    assertEquals((await getFrom(REMOTE_PEER, `${url}/metrics`)).status, 200);
    assertEquals(await getFrom(REMOTE_PEER, `${url}/readyz`), { status: 503, body: "not ok\n" });
    assertStringIncludes((await getFrom("127.0.0.1", `${url}/readyz`)).body, "db.internal");
  });
});

const WILDCARD = { hostname: "0.0.0.0", port: 0 };

Deno.test("on 0.0.0.0, probes and metrics accept any host name, but the dashboard does not", async () => {
  await withOperatorServer({ ...options, listen: WILDCARD }, async (url) => {
    const get = (path: string) => getFrom("127.0.0.1", url + path, { host: "evil.example" });
    assertEquals([(await get("/healthz")).status, (await get("/metrics")).status], [200, 200]);
    assertEquals(await get("/readyz"), { status: 503, body: "not ok\n" });
    assertEquals([(await get("/")).status, (await get("/api/fleet")).status], [421, 421]);
    for (const host of ["127.0.0.1", "[::1]"]) {
      const response = await fetch(`${url.replace("127.0.0.1", host)}/api/fleet`);
      await response.text();
      assertEquals(response.status, 200, host);
    }
  });
});

Deno.test("without the dashboard, a local peer reads only probe results and metrics", async () => {
  await withOperatorServer({ ...options, view: undefined }, async (url) => {
    const get = (path: string) => getFrom("127.0.0.1", url + path);
    for (const path of ["/", "/api/fleet", "/api/databases"]) {
      assertEquals((await get(path)).status, 404, path);
    }
    assertEquals([(await get("/healthz")).status, (await get("/metrics")).status], [200, 200]);
    assertEquals(await get("/readyz"), { status: 503, body: "not ok\n" });
  });
});
