/**
 * Checks the spans that a running demo exports to an OpenTelemetry collector.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { serveCollector } from "../../support/collector.ts";
import { Child, tempDirectory } from "../../support/subprocess.ts";

interface ExportedSpan {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  readonly attributes: readonly { readonly key: string; readonly value: { readonly stringValue?: string } }[];
}

/** Returns the spans in the body of an export request. */
function spansIn(body: string): ExportedSpan[] {
  const resources: { scopeSpans: { spans: ExportedSpan[] }[] }[] = JSON.parse(body).resourceSpans;
  return resources.flatMap(({ scopeSpans }) => scopeSpans).flatMap(({ spans }) => spans);
}

const attribute = (span: ExportedSpan | undefined, key: string) =>
  span?.attributes.find((a) => a.key === key)?.value.stringValue;

Deno.test("Each reconcile is a trace that contains its operations and calls, and logs carry its trace ID", async () => {
  await using directory = await tempDirectory();
  await using collector = serveCollector();
  const spans = () => (collector.received["/v1/traces"] ?? []).flatMap(spansIn);
  await using child = new Child(
    [
      ...["demo", "--cloud", "simulated", "--listen", "127.0.0.1:0", "--samples", "1"],
      ...["--provisioning", "0s", "--log-format", "json", "--log-level", "info"],
    ],
    ["--allow-net=127.0.0.1", "--allow-env", "--allow-read", "--allow-write=.demo"],
    { cwd: directory.path, env: collector.env },
  );
  const line = JSON.parse(await child.line((l) => l.includes('"to":"Available"')));
  assertMatch(line.traceId, /^[0-9a-f]{32}$/);
  const childrenOf = (parent: ExportedSpan | undefined) =>
    spans().filter((span) => parent !== undefined && span.parentSpanId === parent.spanId);
  const reconciles = () => spans().filter((span) => span.name === "reconcile");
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
  assertEquals(new Set(spans().map((span) => span.spanId)).size, spans().length, "a span was exported twice");
  assert(
    !spans().some((s) => s.name.startsWith("kubernetes") && !s.parentSpanId),
    "background Kubernetes requests must not start traces",
  );
  const exported = Object.values(collector.received).join();
  assert(!/"password"|BEGIN PRIVATE|"Bearer /.test(exported), "a secret was exported");
});
