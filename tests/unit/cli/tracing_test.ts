/**
 * Checks the spans that a running demo exports to an OpenTelemetry collector.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { Child } from "./support.ts";
import { tempDirectory } from "./support.ts";

interface Value {
  readonly stringValue?: string;
  readonly intValue?: string;
  readonly doubleValue?: number;
}

interface ExportedSpan {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  readonly attributes: readonly { readonly key: string; readonly value: Value }[];
  readonly status?: { readonly code?: number };
}

/** An OTLP/HTTP collector that takes JSON. */
function collector() {
  const spans: ExportedSpan[] = [];
  const tenants = new Set<string | null>();
  const resources = new Map<string, string | undefined>();
  let text = "";
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
    const body = await request.text();
    text += body;
    if (new URL(request.url).pathname === "/v1/traces") {
      tenants.add(request.headers.get("x-tenant"));
      for (const { resource, scopeSpans } of JSON.parse(body).resourceSpans) {
        for (const { key, value } of resource.attributes) resources.set(key, value.stringValue);
        for (const scope of scopeSpans) spans.push(...scope.spans);
      }
    }
    return Response.json({});
  });
  return {
    url: `http://127.0.0.1:${server.addr.port}`,
    spans,
    tenants,
    resources,
    text: () => text,
    [Symbol.asyncDispose]: () => server.shutdown(),
  };
}

const attribute = (span: ExportedSpan | undefined, key: string) =>
  span?.attributes.find((a) => a.key === key)?.value.stringValue;

Deno.test("Each reconcile is a trace that contains its operations and calls, and logs carry its trace ID", async () => {
  await using directory = await tempDirectory();
  await using received = collector();
  await using child = new Child(
    [
      ...["demo", "--cloud", "simulated", "--listen", "127.0.0.1:0", "--samples", "1"],
      ...["--provisioning", "0s", "--log-format", "json", "--log-level", "info"],
    ],
    ["--allow-net=127.0.0.1", "--allow-env", "--allow-read", "--allow-write=.demo"],
    {
      cwd: directory.path,
      env: {
        OTEL_DENO: "true",
        OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
        OTEL_EXPORTER_OTLP_ENDPOINT: received.url,
        OTEL_EXPORTER_OTLP_HEADERS: "x-tenant=databases",
        OTEL_SERVICE_NAME: "externaldatabase-operator",
        OTEL_RESOURCE_ATTRIBUTES: "k8s.cluster.name=west",
        OTEL_BSP_SCHEDULE_DELAY: "200",
      },
    },
  );
  const line = JSON.parse(await child.line((l) => l.includes('"to":"Available"')));
  assertMatch(line.traceId, /^[0-9a-f]{32}$/);
  const childrenOf = (parent: ExportedSpan | undefined) =>
    received.spans.filter((span) => parent !== undefined && span.parentSpanId === parent.spanId);
  const reconciles = () => received.spans.filter((span) => span.name === "reconcile");
  // Batches can arrive out of order, so wait until the whole chain of spans is present.
  const spansAt = (path: readonly string[]) =>
    path.reduce<readonly ExportedSpan[]>(
      (of, name) => of.flatMap(childrenOf).filter((s) => s.name === name),
      reconciles(),
    );
  const waitForSpan = async (...path: string[]) => {
    await eventually(`${path.join(" > ")} is exported`, () => spansAt(path).length > 0);
    return spansAt(path)[0];
  };
  const call = await waitForSpan("create", "cloud create");
  assertEquals(attribute(call, "externaldatabase.provider"), "simulated");
  assertEquals(attribute(call, "externaldatabase.lane"), "create");
  assertEquals(attribute(call, "externaldatabase.outcome"), "ok");
  // The first resource of a class also adds the class's finalizer.
  await eventually(
    "the resource's patch is exported",
    () =>
      spansAt(["addFinalizer", "kubernetes patch"])
        .some((patch) => attribute(patch, "externaldatabase.action")?.includes("inventory")),
  );
  await waitForSpan("addFinalizer", "kubernetes patch", "PATCH");
  await eventually(
    "the reconcile that reaches Available is exported",
    () => reconciles().some((reconcile) => attribute(reconcile, "externaldatabase.to") === "Available"),
  );
  for (const reconcile of reconciles()) {
    assertEquals(reconcile.parentSpanId ?? "", "", "each reconcile must start a new trace");
    assertEquals(attribute(reconcile, "k8s.namespace.name"), "default");
    assertEquals(attribute(reconcile, "externaldatabase.name"), line.name);
  }
  await eventually(
    "the log line's trace is exported",
    () => reconciles().some((reconcile) => reconcile.traceId === line.traceId),
  );
  assertEquals([...received.tenants], ["databases"]);
  assertEquals(["service.name", "k8s.cluster.name"].map((key) => received.resources.get(key)), [
    "externaldatabase-operator",
    "west",
  ]);
  const ids = new Set(received.spans.map((span) => span.spanId));
  assertEquals(ids.size, received.spans.length, "a span was exported twice");
  assert(
    !received.spans.some((s) => s.name.startsWith("kubernetes") && !s.parentSpanId),
    "background Kubernetes requests must not start traces",
  );
  assert(!/"password"|BEGIN PRIVATE|"Bearer /.test(received.text()), "a secret was exported");
});
