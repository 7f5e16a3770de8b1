/** Security properties of the default installation, on a real API server. */
import { assert, assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { serveCloud } from "../../../src/providers/simulated/server.ts";
import { eventually } from "../../support/eventually.ts";
import { getFrom, REMOTE_PEER } from "../../support/peer.ts";
import { accountKubeconfig } from "../support/account.ts";
import { awaitCrdDeletion } from "../support/crd.ts";
import {
  createDatabase,
  HTTP_PROVIDER,
  installOperator,
  NAME,
  PERMISSION_ERROR,
  startTenantKube,
  SYSTEM,
} from "../support/installed.ts";
import { classManifest } from "../support/namespace.ts";
import { apply, conditionOf, fastCloud, manifest, read } from "../support/operator.ts";
import { copyJobSteps } from "./jobs.ts";
import { allowedVerbs, assertSecretWritesAreLimited, client, READS, WRITES } from "./support.ts";
import { until } from "../support/namespace.ts";

Deno.test("default Helm installation", async (t) => {
  await using kube = await startTenantKube();
  await using stack = new AsyncDisposableStack();
  const cloud = fastCloud();
  const server = stack.adopt(serveCloud(cloud), (server) => server.close());
  const child = await installOperator(kube, server.url, HTTP_PROVIDER, "--set=operator.logLevel=debug");
  stack.defer(() => child.end());
  const admin = client(kube);
  const protect = (namespace: string, deletionProtection: boolean) =>
    apply(kube, manifest(namespace, "orders", { connectionSecretRef: {}, deletionProtection }));
  await t.step(
    "the operator's token writes only connection Secrets",
    () => assertSecretWritesAreLimited(kube),
  );
  await copyJobSteps(t, kube);
  await t.step("the operator's token changes only its own finalizers on a class", async () => {
    const operator = client(kube, await accountKubeconfig(kube, SYSTEM, NAME));
    const patch = (change: object) =>
      `patch edbclass guarded --dry-run=server --type=merge -p ${JSON.stringify(change)}`;
    await admin.ok("create -f -", classManifest("guarded", { provider: "simulated" }));
    await admin.ok('patch edbclass guarded --type=merge -p {"metadata":{"finalizers":["example.com/a"]}}');
    await operator.ok(patch({ metadata: { finalizers: ["example.com/a", "db.my.domain/in-use"] } }));
    await operator.denied(patch({ spec: { credentialsSecretRef: { name: "other" } } }));
    for (
      const metadata of [
        { finalizers: null },
        { finalizers: ["example.com/a", "example.com/b"] },
        { labels: { tier: "b" } },
        { annotations: { "db.my.domain/is-default-class": "true" } },
        { ownerReferences: [{ apiVersion: "v1", kind: "Namespace", name: "gone", uid: "1" }] },
      ]
    ) await operator.denied(patch({ metadata }));
    await admin.ok('patch edbclass guarded --type=merge -p {"metadata":{"finalizers":null}}');
    await admin.ok("delete edbclass guarded");
  });
  await Promise.all(["team-a", "team-b", "elsewhere"].map((each) => createDatabase(kube, each, "orders")));

  await t.step("a tenant cannot write status, access classes or read other namespaces", async () => {
    for (const role of ["externaldatabase-view", "externaldatabase-edit"]) {
      await admin.ok(
        `create rolebinding ${role} -n team-a --clusterrole=${role} --serviceaccount=team-a:default`,
      );
    }
    const tenant = client(kube, await accountKubeconfig(kube, "team-a", "default"));
    const created = await tenant.ok("create --dry-run=server -o json -f -", {
      ...manifest("team-a", "forged"),
      status: { providerId: "stolen" },
    });
    assertEquals(JSON.parse(created).status?.providerId, undefined);

    // A refused command proves little: `kubectl patch` first sends a `get`, and stops if that is refused.
    const allowed = (target: object) =>
      allowedVerbs(kube, "team-a:default", { group: "crd.my.domain", ...target });
    const own = { resource: "externaldatabases", namespace: "team-a" };
    assertEquals(await allowed(own), [...READS, ...WRITES]);
    assertEquals(await allowed({ ...own, subresource: "status" }), []);
    assertEquals(await allowed({ ...own, namespace: "team-b" }), []);
    assertEquals(await allowed({ resource: "externaldatabaseclasses" }), []);
  });

  await t.step("even in the whole cluster, a viewer only reads, and an editor changes no class", async () => {
    const allowed = (role: string, resource: string, subresource = "") =>
      allowedVerbs(kube, `team-a:${role}`, { group: "crd.my.domain", resource, subresource });
    for (const role of ["view", "edit"]) {
      await admin.ok(
        `create clusterrolebinding all-${role} --clusterrole=externaldatabase-${role} --serviceaccount=team-a:${role}`,
      );
      await until("the binding applies", async () => (await allowed(role, "externaldatabases")).length > 0);
      assertEquals(await allowed(role, "externaldatabaseclasses", "status"), []);
    }
    assertEquals(await allowed("view", "externaldatabases"), READS);
    assertEquals(await allowed("view", "externaldatabaseclasses"), READS);
    assertEquals(await allowed("edit", "externaldatabaseclasses"), []);
  });

  await t.step("IDs and endpoints are reachable only by port-forward", async () => {
    const { url } = JSON.parse(await child.line((line) => line.includes('"OperatorConnecting"')));
    const { providerId, endpoint } = (await read(kube, "team-a", "orders"))!.status!;
    assertStringIncludes((await getFrom("127.0.0.1", `${url}/api/fleet`)).body, providerId!);
    for (const path of ["/api/fleet", "/healthz", "/readyz", "/metrics"]) {
      const { status, body } = await getFrom(REMOTE_PEER, url + path);
      assertEquals(status, path === "/api/fleet" ? 403 : 200, path);
      assertEquals([providerId!, endpoint!, "team-a"].filter((value) => body.includes(value)), [], path);
    }
  });

  await t.step("the operator restores a removed marker", async () => {
    const { uid } = (await read(kube, "team-a", "orders"))!.metadata;
    await admin.ok("label secret orders-connection -n team-a db.my.domain/uid-");
    const marked = `get secrets -n team-a -l db.my.domain/uid=${uid} -o name`;
    await until("the marker is back", async () => await admin.ok(marked) !== "");
  });

  await t.step("the operator rotates and deletes a connection Secret", async () => {
    const password = () => admin.ok("get secret orders-connection -n team-a -o jsonpath={.data.password}");
    const before = await password();
    await admin.ok("annotate edb orders -n team-a db.my.domain/rotate-password=1");
    await eventually("the password changes", async () => await password() !== before, 30_000, 250);
    await admin.ok("delete edb orders -n team-a --timeout=60s");
    assertEquals(await admin.ok("get secrets -n team-a -o name"), "");
    assertEquals(cloud.databases().length, 2);
    assertNotMatch(child.out, PERMISSION_ERROR);
  });

  await t.step("a protected resource cannot be deleted", async () => {
    await protect("team-b", true);
    await admin.denied("delete edb orders -n team-b --wait=false");
    await admin.denied("delete edb orders -n team-b --wait=false --force --cascade=foreground");
    await admin.denied("delete --raw /apis/crd.my.domain/v1/namespaces/team-b/externaldatabases");
  });

  await t.step("a protected resource blocks namespace deletion until protection is cleared", async () => {
    await admin.ok("delete namespace team-b --wait=false");
    await admin.ok("wait namespace/team-b --for=condition=NamespaceDeletionContentFailure --timeout=60s");
    const { metadata, status } = (await read(kube, "team-b", "orders"))!;
    const exists = () => cloud.databases().some(({ id }) => id === status?.providerId);
    assertEquals([metadata.deletionTimestamp, exists()], [undefined, true]);
    await protect("team-b", false);
    await admin.ok("wait edb/orders -n team-b --for=delete --timeout=90s");
    assert(!exists());
  });

  await t.step(
    "CRD deletion waits for protection to be cleared, then keeps the data",
    async () => {
      const { status } = await protect("elsewhere", true);
      await admin.ok("delete crd externaldatabases.crd.my.domain --wait=false");
      const held = async () =>
        conditionOf(await read(kube, "elsewhere", "orders"), "Synced") === "False/DeletionProtected";
      await awaitCrdDeletion(kube, eventually("the operator holds the deletion", held, 30_000, 100));
      await protect("elsewhere", false);
      await until("the resource is gone", async () => !(await admin.run("get edb -A -o name")).stdout);
      assertEquals(cloud.databases().map(({ id }) => id), [status?.providerId]);
      await admin.ok("get secret orders-connection -n elsewhere");
    },
  );
  assert(!child.out.includes("ValidatingAdmissionPolicy"), child.out);
});
