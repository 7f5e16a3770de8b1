/**
 * Tests that must pass on both the demo's embedded Kubernetes API and a real API server.
 *
 * @module
 */
import { assert, assertEquals, assertObjectMatch, assertStringIncludes } from "@std/assert";
import { customResourceDefinition } from "../../../src/api/crd.ts";
import { eventually } from "../../support/eventually.ts";

/** Sends a request to a path of the API under test. */
export type Fetch = (path: string, init?: RequestInit) => Promise<Response>;

/** A valid ExternalDatabase spec. */
export const SPEC = { engine: "postgres", version: "16", sizeGb: 20 };

const CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const GROUP = "contract.example.com";
const CORE = "/api/v1/namespaces/kube-contract";
const DATABASES = `/apis/${GROUP}/v1/namespaces/kube-contract/testdatabases`;
const FINALIZERS = ["example.com/hold"];

/** Returns the ExternalDatabase CRD under another name, so that it cannot affect other tests on a shared cluster. */
export function testCrd(group: string) {
  const crd = JSON.parse(JSON.stringify(customResourceDefinition()));
  const names = { plural: "testdatabases", kind: "TestDatabase", shortNames: ["tdb"] };
  return { ...crd, metadata: { name: `testdatabases.${group}` }, spec: { ...crd.spec, group, names } };
}

/** Runs the contract as steps of a test. */
export async function kubeContract(t: Deno.TestContext, fetch: Fetch): Promise<void> {
  async function send(method: string, path: string, body?: unknown, type = "json") {
    const headers = { "content-type": `application/${type}` };
    const response = await fetch(path, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    return { ...text.startsWith("{") ? JSON.parse(text) : {}, code: response.status };
  }
  const get = (path: string) => send("GET", path);
  const manifest = (name: string, spec: object | null = SPEC, metadata = {}) => ({
    apiVersion: `${GROUP}/v1`,
    kind: "TestDatabase",
    metadata: { name, ...metadata },
    spec,
  });
  const create = (...args: Parameters<typeof manifest>) => send("POST", DATABASES, manifest(...args));
  const patch = (name: string, body: object) =>
    send("PATCH", `${DATABASES}/${name}`, body, Array.isArray(body) ? "json-patch+json" : "merge-patch+json");
  const names = (list: { items: { metadata: { name: string } }[] }) =>
    list.items.map((item) => item.metadata.name);
  const untilCode = (path: string, code: number) =>
    eventually(`${path} returns ${code}`, async () => (await get(path)).code === code, 60_000, 20);

  await send("POST", CRDS, testCrd(GROUP));
  await send("POST", "/api/v1/namespaces", { metadata: { name: "kube-contract" } });
  await untilCode(DATABASES, 200);

  await t.step("discovery and OpenAPI describe a custom resource", async () => {
    await untilCode(`/openapi/v3/apis/${GROUP}/v1`, 200);
    assertEquals((await get("/api")).versions, ["v1"]);
    assert((await get("/apis")).groups.some((group: { name: string }) => group.name === GROUP));
    const [resource, status] = (await get(`/apis/${GROUP}/v1`)).resources;
    assertObjectMatch(resource, { kind: "TestDatabase", namespaced: true, shortNames: ["tdb"] });
    assertEquals(status.name, "testdatabases/status");
    assert(`apis/${GROUP}/v1` in (await get("/openapi/v3")).paths);
    assertEquals((await get("/apis/unknown.example.com/v1")).code, 404);
  });

  await t.step("create applies defaults, drops unknown fields and rejects duplicates", async () => {
    const { code, metadata, spec, status } = await create("a", { ...SPEC, unknown: 1 });
    assertEquals([code, metadata.generation, spec.unknown, typeof status], [201, 1, undefined, "object"]);
    assertObjectMatch(await create("a"), { code: 409, reason: "AlreadyExists" });
    assertEquals((await send("POST", `${DATABASES}?dryRun=All`, manifest("dry"))).code, 201);
    assertObjectMatch(await get(`${DATABASES}/dry`), {
      code: 404,
      reason: "NotFound",
      details: { name: "dry" },
    });
  });

  await t.step("an invalid manifest is rejected and the error names the field", async () => {
    const cases: [number, string, object][] = [
      [422, "spec", manifest("x", null)],
      [422, "spec.engine", manifest("x", { ...SPEC, engine: undefined })],
      [422, "spec.version", manifest("x", { ...SPEC, version: 16 })],
      [422, "spec.sizeGb", manifest("x", { ...SPEC, sizeGb: 0 })],
      [422, "spec.deletionPolicy", manifest("x", { ...SPEC, deletionPolicy: "Maybe" })],
      [422, "spec.pollInterval", manifest("x", { ...SPEC, pollInterval: "1s" })],
      [422, "spec.providerId", manifest("x", { ...SPEC, managementPolicy: "ObserveOnly" })],
      [422, "metadata.name", manifest("Not_A_Name")],
      [422, "metadata.labels", manifest("x", SPEC, { labels: { team: "a b" } })],
      [422, "metadata.annotations", manifest("x", SPEC, { annotations: { a: "x".repeat(300_000) } })],
      [400, "spec.sizeGB", manifest("x", { ...SPEC, sizeGB: 1 })],
      [400, "namespace", manifest("x", SPEC, { namespace: "other" })],
      [400, GROUP, { ...manifest("x"), apiVersion: "other.example.com/v1" }],
    ];
    for (const [expected, field, body] of cases) {
      const { code, message } = await send("POST", `${DATABASES}?fieldValidation=Strict`, body);
      assertEquals(code, expected, field);
      assertStringIncludes(message, field);
    }
  });

  await t.step("a write with a failed precondition or an unsupported patch type is rejected", async () => {
    const path = `${DATABASES}/a`;
    assertEquals((await send("PUT", path, manifest("a", SPEC, { resourceVersion: "1" }))).code, 409);
    assertEquals((await send("DELETE", path, { preconditions: { uid: "other" } })).code, 409);
    assertEquals((await patch("a", [{ op: "test", path: "/metadata/uid", value: "other" }])).code, 422);
    assertEquals((await patch("a", [{ op: "test", path: "/metadata/finalizers", value: null }])).code, 200);
    assertEquals((await send("PATCH", path, {}, "strategic-merge-patch+json")).code, 415);
    assert((await send("POST", path, {})).code >= 400);
  });

  await t.step("apply removes a field that is no longer in the manifest", async () => {
    const apply = (labels: object) =>
      send("PATCH", `${DATABASES}/b?fieldManager=test`, manifest("b", SPEC, { labels }), "apply-patch+yaml");
    assertEquals((await apply({ team: "x", old: "y" })).code, 201);
    assertEquals((await apply({ team: "x" })).metadata.labels, { team: "x" });
  });

  await t.step("lists support selectors, consistent pages and tables", async () => {
    const selectors = { "team=x": "b", "team!=x": "a", "team": "b", "!team": "a", "team in (x,y),!old": "b" };
    for (const [labelSelector, name] of Object.entries(selectors)) {
      assertEquals(names(await get(`${DATABASES}?${new URLSearchParams({ labelSelector })}`)), [name]);
    }
    assertEquals((await get(`${DATABASES}?labelSelector=(`)).code, 400);

    const first = await get(`${DATABASES}?limit=1`);
    await create("c");
    const second = await get(`${DATABASES}?limit=9&continue=${first.metadata.continue}`);
    assertEquals([names(first), names(second)], [["a"], ["b"]]);

    const headers = { accept: "application/json;as=Table;v=v1;g=meta.k8s.io" };
    const table = await (await fetch(DATABASES, { headers })).json();
    assertEquals(table.rows[0].cells.slice(0, 4), ["a", "postgres", null, 20]);
  });

  await t.step("a watch resumes from a resource version and follows its selector", async () => {
    const { resourceVersion } = (await get(DATABASES)).metadata;
    await patch("c", { metadata: { labels: { watched: "1" } } });
    await patch("c", { spec: { sizeGb: 21 } });
    await patch("c", { metadata: { labels: null } });
    const query = `watch=true&timeoutSeconds=1&labelSelector=watched&resourceVersion=${resourceVersion}`;
    const lines = (await (await fetch(`${DATABASES}?${query}`)).text()).trim().split("\n");
    assertEquals(lines.map((line) => JSON.parse(line).type), ["ADDED", "MODIFIED", "DELETED"]);
  });

  await t.step("a Secret encodes stringData and has an immutable type", async () => {
    const secret = await send("POST", `${CORE}/secrets`, { metadata: { name: "s" }, stringData: { a: "b" } });
    assertEquals([secret.data, secret.stringData, secret.type], [{ a: "Yg==" }, undefined, "Opaque"]);
    assertEquals(
      (await send("PATCH", `${CORE}/secrets/s`, { type: "x" }, "strategic-merge-patch+json")).code,
      422,
    );
    await send("DELETE", `${CORE}/secrets`);
    assertEquals(names(await get(`${CORE}/secrets`)), []);
  });

  await t.step("an Event written to events.k8s.io is readable in the core group", async () => {
    await send("POST", "/apis/events.k8s.io/v1/namespaces/kube-contract/events", {
      metadata: { generateName: "a-" },
      eventTime: "2026-01-01T10:00:00.000000Z",
      reportingController: "test",
      reportingInstance: "test",
      action: "Create",
      reason: "Created",
      type: "Normal",
      note: "Hello",
      regarding: { kind: "TestDatabase", namespace: "kube-contract", name: "a" },
    });
    const { items } = await get(`${CORE}/events?fieldSelector=involvedObject.name=a`);
    assertObjectMatch(items[0], { message: "Hello", reportingComponent: "test" });
  });

  await t.step("deleting an owner deletes its dependents unless they are orphaned", async () => {
    for (const propagationPolicy of ["Background", "Foreground", "Orphan"]) {
      const name = propagationPolicy.toLowerCase();
      const { uid } = (await send("POST", `${CORE}/configmaps`, { metadata: { name } })).metadata;
      const ownerReferences = [{ apiVersion: "v1", kind: "ConfigMap", name, uid, blockOwnerDeletion: true }];
      await send("POST", `${CORE}/configmaps`, { metadata: { name: `${name}-child`, ownerReferences } });
      await send("DELETE", `${CORE}/configmaps/${name}`, { propagationPolicy });
      await untilCode(`${CORE}/configmaps/${name}`, 404);
      await untilCode(`${CORE}/configmaps/${name}-child`, name === "orphan" ? 200 : 404);
    }
    assertEquals((await get(`${CORE}/configmaps/orphan-child`)).metadata.ownerReferences, undefined);
  });

  await t.step("deleting a CRD or a namespace waits for the finalizers of its objects", async () => {
    const crd = `${CRDS}/testdatabases.${GROUP}`;
    await create("held", SPEC, { finalizers: FINALIZERS });
    await send("DELETE", crd);
    await untilCode(`${DATABASES}/a`, 404);
    assertEquals((await create("late")).code, 403);
    assertEquals((await send("DELETE", CORE)).status.phase, "Terminating");
    await untilCode(`${CORE}/configmaps/orphan-child`, 404);
    assertEquals((await send("POST", `${CORE}/secrets`, { metadata: { name: "late" } })).code, 403);
    assertEquals([(await get(crd)).code, (await get(CORE)).code], [200, 200]);
    await patch("held", { metadata: { finalizers: null } });
    for (const path of [crd, DATABASES, CORE]) await untilCode(path, 404);
    assertEquals((await send("DELETE", "/api/v1/namespaces/default")).code, 403);
  });
}
