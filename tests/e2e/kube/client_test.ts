/** The Kubernetes client on a real API server: patches, watches and Events. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { summarizeSecret } from "../../../src/actor/connection_secret/secret.ts";
import {
  ANNOTATION,
  FINALIZER,
  MANAGED_BY,
  OPERATOR_NAME,
  SECRET_ANNOTATION,
} from "../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { createLeasePort } from "../../../src/kube/client/lease.ts";
import { createSecrets } from "../../../src/kube/client/secrets.ts";
import { createEventsPort, EventQueue } from "../../../src/kube/events.ts";
import { pagesOf } from "../../../src/kube/list_all.ts";
import { addFinalizer, annotate, patchStatus, removeFinalizer } from "../../../src/kube/patches.ts";
import { silentLogger } from "../../../src/telemetry/log.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { httpSubject } from "../../contract/cluster/subjects.ts";
import { assertFakeMatches } from "../../contract/cluster/suite.ts";
import { assertFails, connect, never, watchAll } from "./support.ts";
import { installCrd } from "../support/crd.ts";
import { freshNamespace, sharedKube } from "../support/kube.ts";
import { Namespace, until } from "../support/namespace.ts";

const kube = await sharedKube();
await installCrd(kube);
const ns = await Namespace.create(kube);
const { cluster, transport } = await connect(kube.kubeconfig);
const options = { signal: never };
const deps = { clock: systemClock, random: systemRandom, log: silentLogger };

/** Creates a resource and reads it with the client under test. */
async function create(name: string): Promise<ExternalDatabase> {
  await ns.apply(name);
  return await cluster.get({ namespace: ns.name, name }, options);
}

function writeStatus(...args: Parameters<typeof patchStatus>): Promise<ExternalDatabase> {
  return cluster.patchStatus(args[0].metadata, patchStatus(...args)!, options);
}

Deno.test("random request sequences have the same results on the fake cluster and a real API server", async () => {
  // A watch from a version older than the server's watch cache fails, so wait until that cache serves lists.
  await eventually(
    "the watch cache is ready",
    async () => {
      const response = await kube.fetch("/apis/crd.my.domain/v1/externaldatabases?resourceVersion=0");
      await response.body?.cancel();
      return response.ok;
    },
    30_000,
    100,
  );
  await assertFakeMatches(
    12,
    async () => httpSubject(transport, kube.fetch.bind(kube), await freshNamespace(kube, "contract")),
  );
});

Deno.test("kubectl's copy of the manifest is dropped, and annotating keeps it on the server", async () => {
  const lastApplied = { "kubectl.kubernetes.io/last-applied-configuration": "{}" };
  const { metadata: key } = await ns.apply("applied", {}, { annotations: lastApplied });
  const { metadata } = await cluster.get(key, options);
  assertEquals(metadata.annotations, {});
  await cluster.patch(key, annotate(metadata, "a", "b")!, options);
  assertEquals((await ns.get("applied"))?.metadata.annotations, { ...lastApplied, a: "b" });
});

Deno.test("large metadata is dropped, and still counts toward the limit on annotations", async () => {
  const own = { [ANNOTATION.reconcile]: "1" };
  const annotations = { ...own, "db.my.domain/junk": "x".repeat(262_000) };
  const { metadata } = await cluster.get((await ns.apply("heavy", {}, { annotations })).metadata, options);
  assertEquals([metadata.annotations, annotate(metadata, "a", "x".repeat(200))], [own, undefined]);
});

Deno.test("a list of large Secrets is complete, in small pages, and their summaries are small", async () => {
  const { name: namespace } = await Namespace.create(kube);
  const secrets = createSecrets(transport);
  const long = "x".repeat(20_000);
  const annotations = Object.fromEntries(Object.values(SECRET_ANNOTATION).map((key) => [key, long]));
  const labels = { [MANAGED_BY]: OPERATOR_NAME };
  const data = { host: btoa("x".repeat(1_000_000)) };
  const names = [..."abcdefghij"];
  for (const name of names) {
    await secrets.create(
      { metadata: { namespace, name, labels, annotations }, type: "Opaque", data },
      options,
    );
  }
  const listed = [];
  for await (const { items } of pagesOf(secrets, { namespace, ...options })) {
    assert(JSON.stringify(items).length < 8_000_000);
    listed.push(...items.map(summarizeSecret));
  }
  assertEquals(listed.map(({ name }) => name), names);
  assert(JSON.stringify(listed).length < 10_000);
});

Deno.test("the finalizer is added once and removed without affecting other finalizers", async () => {
  const created = await create("finalizers");
  const key = created.metadata;
  assertEquals("managedFields" in created.metadata, false);
  assertEquals((await cluster.patch(key, addFinalizer(created)!, options)).metadata.finalizers, [FINALIZER]);
  await assertFails(cluster.patch(key, addFinalizer(created)!, options), "invalid");

  await ns.patch(key.name, { metadata: { finalizers: [FINALIZER, "a.example/b"] } });
  const deleting = await writeStatus(await ns.delete(key.name), { state: "Deleting" });
  assert(deleting.metadata.deletionTimestamp);
  const released = await cluster.patch(key, removeFinalizer(deleting.metadata)!, options);
  assertEquals(released.metadata.finalizers, ["a.example/b"]);
  await ns.patch(key.name, { metadata: { finalizers: null } });
  await assertFails(cluster.get(key, options), "notFound");
});

Deno.test("a status patch fails if the UID or the database ID has changed", async () => {
  const status = {
    observedGeneration: 1,
    state: "Creating",
    providerId: "db-1",
    incarnation: 1,
    account: "x",
  } as const;
  const recorded = await writeStatus(await create("guarded"), status);
  assertEquals(recorded.status, status);
  const otherId = { ...recorded, status: { ...status, providerId: "db-0" } };
  const otherUid = { ...recorded, metadata: { ...recorded.metadata, uid: "another" } };
  for (const stale of [otherId, otherUid]) {
    await assertFails(writeStatus(stale, { state: "Available" }), "invalid");
  }
  const cleared = await writeStatus(recorded, { incarnation: 2, providerId: undefined }, {
    resourceVersion: true,
  });
  assertEquals(cleared.status, { observedGeneration: 1, state: "Creating", account: "x", incarnation: 2 });
});

Deno.test("a patch from a stale copy overwrites no finalizer, annotation or ID", async () => {
  const stale = await create("stale");
  await ns.patch("stale", { metadata: { finalizers: ["a.example/b"], annotations: { a: "b" } } });
  await assertFails(cluster.patch(stale.metadata, addFinalizer(stale)!, options), "invalid");
  await assertFails(cluster.patch(stale.metadata, annotate(stale.metadata, "c", "d")!, options), "invalid");
  await writeStatus(stale, { providerId: "db-1" });
  await assertFails(writeStatus(stale, { providerId: "db-2" }), "invalid");
});

Deno.test("status preconditions work with an ID that the API server escapes in JSON", async () => {
  const id = { observedGeneration: 1, providerId: "a&b<c>\u2028-1", incarnation: 1 };
  const recorded = await writeStatus(await create("escaped"), { state: "Creating", ...id });
  assertEquals((await writeStatus(recorded, { state: "Available" })).status, { state: "Available", ...id });
  await assertFails(writeStatus(recorded, { state: "Drifted" }), "invalid");
});

Deno.test("a validation error names the resource and the field", async () => {
  const { metadata } = await create("rejected");
  const patching = cluster.patch(metadata, [{ op: "replace", path: "/spec/sizeGb", value: -1 }], options);
  const error = await assertFails(patching, "invalid");
  assertEquals([error.status, error.reason], [422, "Invalid"]);
  assertMatch(error.message, /\/rejected.*spec\.sizeGb/);
});

Deno.test("a status that was set to null can be patched again", async () => {
  await writeStatus(await create("wiped"), { state: "Creating", providerId: "db-1" });
  const wiped = await ns.patch("wiped/status", { status: null });
  assertEquals(wiped.status, { observedGeneration: 0 });
  assertEquals((await writeStatus(wiped, { providerId: "db-2" })).status, {
    observedGeneration: 0,
    providerId: "db-2",
  });
});

Deno.test("the reflector lists once, in pages, and resumes expired watches without duplicates", async () => {
  const ns = await Namespace.create(kube);
  await ns.applyMany(3);
  await using watch = watchAll(cluster, { namespaces: [ns.name], pageSize: 2, watchTimeoutSeconds: 1 });
  await until("the reflector is synced", () => watch.reflector.synced);
  assertEquals(watch.changes.toSorted(), ["+db-0", "+db-1", "+db-2"]);
  for (const name of ["a", "b"]) {
    await ns.apply(name);
    await until(`${name} is delivered`, () => watch.latest.has(name));
    const before = watch.restarts();
    await until("the watch restarts", () => watch.restarts() > before);
  }
  await ns.delete("db-1");
  await until("the deletion is delivered", () => watch.changes.includes("-db-1"));
  assertEquals(watch.changes.slice(3), ["+a", "+b", "-db-1"]);
  assertEquals(watch.logCodes.filter((code) => code === "Listed").length, 1);
});

Deno.test("kubectl describe shows recorded Events and counts repeats", async () => {
  const regarding = await create("events");
  const events = createEventsPort(transport);
  const recorder = new EventQueue({ ...deps, events, reportingInstance: "pod-1" });
  // The note exceeds the API server's limit of 1,024 bytes, so the recorder must truncate it.
  const event = {
    regarding,
    type: "Normal",
    reason: "Created",
    action: "Create",
    note: "é".repeat(700),
  } as const;
  for (let i = 0; i < 3; i++) recorder.record(event);
  recorder.record({ ...event, type: "Warning", reason: "CreateFailed", note: "over quota" });
  await recorder.flush(10_000);
  const described = await ns.kubectl("describe edb events");
  assertMatch(described, /Normal +Created +.*\(x3 over.* my\.domain\/externaldatabase-operator/);
  assertMatch(described, /Warning +CreateFailed +.*over quota/);

  const inMissingNamespace = events.create(
    { ...event, regarding: { ...regarding, metadata: { ...regarding.metadata, namespace: "missing" } } },
    { name: "x.1", at: Date.now(), note: "n", reportingInstance: "pod-1" },
    never,
  );
  await assertFails(inMissingNamespace, "notFound");
});

Deno.test("the Lease keeps the time of a clean release only until the next write", async () => {
  const lease = createLeasePort(transport, { namespace: ns.name, name: "handover" });
  const now = Date.now();
  const write = {
    holderIdentity: "",
    leaseDurationSeconds: 1,
    acquireTime: now,
    renewTime: now,
    leaseTransitions: 0,
  };
  const { resourceVersion } = await lease.create({ ...write, cleanReleaseAt: now }, never);
  assertEquals((await lease.get(never))?.cleanReleaseAt, now);
  await lease.update(resourceVersion, { ...write, holderIdentity: "next" }, never);
  assertEquals((await lease.get(never))?.cleanReleaseAt, undefined);
});
