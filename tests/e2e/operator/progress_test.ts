/**
 * The operator makes progress after a restart, behind a faulty proxy and next to a busy controller.
 *
 * @module
 */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { systemClock as clock } from "../../../src/util/clock.ts";
import { sleep } from "../../../src/util/wait.ts";
import { createCluster } from "../../../src/kube/client.ts";
import { loadClusterConfig } from "../../../src/kube/config.ts";
import { addFinalizer, annotate, patchStatus } from "../../../src/kube/patches.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { type Fetch, Transport } from "../../../src/kube/transport.ts";
import { eventually } from "../../support/eventually.ts";
import { installCrd } from "../support/crd.ts";
import { freshNamespace, sharedKube } from "../support/kube.ts";
import { apply, conditionOf, fastCloud, list, manifest, read, startRig } from "../support/operator.ts";

const kube = await sharedKube();
await installCrd(kube);

async function merge(ns: string, name: string, patch: unknown): Promise<void> {
  const response = await kube.fetch(`/apis/crd.my.domain/v1/namespaces/${ns}/externaldatabases/${name}`, {
    method: "PATCH",
    headers: { "content-type": "application/merge-patch+json" },
    body: JSON.stringify(patch),
  });
  const body = await response.text();
  assert(response.ok || response.status === 404, body);
}

const allReady = (ns: string) =>
  eventually(
    "all resources are Ready",
    async () => (await list(kube, ns)).every((o) => conditionOf(o, "Ready") === "True/Available"),
    30_000,
  );

/** Removes the resources, so that operators in later tests do not find them. */
async function cleanUp(ns: string): Promise<void> {
  for (const { metadata } of await list(kube, ns)) {
    await merge(ns, metadata.name, { metadata: { finalizers: null } });
  }
  await (await kube.fetch(`/apis/crd.my.domain/v1/namespaces/${ns}/externaldatabases`, { method: "DELETE" }))
    .text();
}

Deno.test("drift, a deleted Secret and a rotation are handled within seconds of a restart", async () => {
  const ns = await freshNamespace(kube, "restart");
  const cloud = fastCloud();
  const options = { cloud, namespaces: [ns], pollIntervalMs: 300_000 };
  const password = async (name: string) => {
    const secret = await (await kube.fetch(`/api/v1/namespaces/${ns}/secrets/${name}-connection`)).json();
    return atob(secret.data?.password ?? "");
  };
  const id = (name: string) => cloud.databases().find((d) => d.name === name)!.id;
  let rig = await startRig(kube, options);
  try {
    for (let i = 0; i < 60; i++) {
      await apply(kube, manifest(ns, `db${i}`, i < 2 ? { connectionSecretRef: {} } : {}));
    }
    await allReady(ns);
    await rig.stop();
    const before = await password("db1");
    cloud.edit(id("db2"), { sizeGb: 10 });
    // The delay makes the cloud's first list end before the resources are listed.
    rig = await startRig(kube, {
      ...options,
      fetch: (url, init) => sleep(clock, 200).then(() => fetch(url, init)),
    });
    await kube.kubectl("delete", "secret", "db0-connection", "-n", ns);
    await merge(ns, "db1", { metadata: { annotations: { "db.my.domain/rotate-password": "1" } } });
    await eventually("the drift is repaired", () => cloud.get(id("db2"))?.sizeGb === 20, 15_000);
    for (const name of ["db0", "db1"]) {
      await eventually(`${name} has a new password`, async () => {
        const now = await password(name);
        return now !== before && cloud.loginWorks(id(name), now);
      }, 15_000);
    }
  } finally {
    await rig.stop();
    await cleanUp(ns);
  }
});

Deno.test("a status patch is retried after a 404 from a proxy", async () => {
  const ns = await freshNamespace(kube, "proxy");
  const status = { kind: "Status", reason: "NotFound", code: 404 };
  const bodies = new Map(Object.entries({
    html: "<html><title>404 Not Found</title></html>",
    text: "404 page not found\n",
    empty: "",
    unnamed: JSON.stringify(status),
    other: JSON.stringify({ ...status, details: { kind: "services", name: "other" } }),
  }));
  for (const name of bodies.keys()) await apply(kube, manifest(ns, name));
  const proxy: Fetch = (url, init) => {
    const name = /([^/]+)\/status/.exec(url)?.[1] ?? "";
    const body = bodies.get(name);
    return bodies.delete(name) ? Promise.resolve(new Response(body, { status: 404 })) : fetch(url, init);
  };
  const rig = await startRig(kube, { namespaces: [ns], fetch: proxy });
  try {
    await allReady(ns);
    assertEquals(bodies.size, 0);
    assertEquals(rig.cloud.ledger.effects({ by: "api" }).map((e) => e.kind), Array(5).fill("create"));
  } finally {
    await rig.stop();
    await cleanUp(ns);
  }
});

Deno.test("a resource is created, replaced and deleted while another controller patches it before every write", async () => {
  const ns = await freshNamespace(kube, "busy");
  let ticks = 0;
  const busy: Fetch = async (url, init) => {
    if (init.method === "PATCH" && url.includes("/externaldatabases/")) {
      const tick = { tick: String(++ticks) };
      await merge(ns, "orders", { metadata: { labels: tick, annotations: tick } });
    }
    return await fetch(url, init);
  };
  const rig = await startRig(kube, { namespaces: [ns], fetch: busy, missingGraceMs: 0 });
  try {
    await apply(kube, manifest(ns, "orders", { connectionSecretRef: {} }));
    await allReady(ns);
    assertEquals(rig.cloud.databases().length, 1);
    rig.cloud.remove(rig.cloud.databases()[0]!.id);
    await eventually(
      "the database is replaced",
      async () => (await read(kube, ns, "orders"))?.status?.incarnation === 2,
      60_000,
    );
    await allReady(ns);
    assertEquals((await kube.kubectl("delete", "edb", "orders", "-n", ns, "--timeout=60s")).code, 0);
    assertEquals(rig.cloud.databases(), []);
  } finally {
    await rig.stop();
    await cleanUp(ns);
  }
});

Deno.test("a patch from a stale copy overwrites no finalizer, annotation or ID", async () => {
  const key = { namespace: await freshNamespace(kube, "stale"), name: "orders" };
  const transport = new Transport({
    config: await loadClusterConfig({ kubeconfig: kube.kubeconfig, clock }),
    clock,
  });
  const cluster = createCluster(transport);
  const options = { signal: new AbortController().signal };
  try {
    const stale = await apply(kube, manifest(key.namespace, key.name));
    await merge(key.namespace, key.name, {
      metadata: { finalizers: ["a.example/b"], annotations: { a: "b" } },
    });
    await assertRejects(() => cluster.patch(key, addFinalizer(stale)!, options), KubeError);
    await assertRejects(() => cluster.patch(key, annotate(stale.metadata, "c", "d"), options), KubeError);
    const record = (providerId: string) =>
      cluster.patchStatus(key, patchStatus(stale, { providerId })!, options);
    await record("db-1");
    await assertRejects(() => record("db-2"), KubeError);
  } finally {
    transport.close();
    await cleanUp(key.namespace);
  }
});
