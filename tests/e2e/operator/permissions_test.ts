/** The operator with the chart's permissions, with missing permissions, and with HTTP authentication. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import type { Child } from "../../support/subprocess.ts";
import { accountKubeconfig } from "../support/account.ts";
import { installCrd } from "../support/crd.ts";
import { applyAll, renderRbac } from "../support/helm.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import { sharedKube } from "../support/kube.ts";
import { classManifest, classReaches, Namespace, until } from "../support/namespace.ts";
import { fastCloud, messageOf } from "../support/operator.ts";
import { logged, probe, waitForLog } from "../../support/operator_process.ts";
import { concurrently, inOrder } from "../support/steps.ts";
import { serve, spawnOperator, terminate, waitForReadiness } from "./support.ts";

const kube = await sharedKube();
await installCrd(kube);

/** Starts an operator without permissions and grants them one at a time. */
async function missingPermissions(t: Deno.TestContext): Promise<void> {
  const step = inOrder(t);
  const ns = await Namespace.create(kube);
  const cloud = fastCloud();
  await using server = serve(cloud);
  await using operator = spawnOperator(ns, server.url, {
    kubeconfig: await accountKubeconfig(kube, ns.name, "default"),
    args: ["--leader-elect", `--lease-namespace=${ns.name}`],
  });
  async function grant(kind: "role" | "clusterrole", verbs: string, resources: string): Promise<void> {
    const name = crypto.randomUUID();
    await ns.kubectl(`create ${kind} ${name} --verb=${verbs} --resource=${resources}`);
    await ns.kubectl(`create ${kind}binding ${name} --${kind}=${name} --serviceaccount=${ns.name}:default`);
  }
  const warnings = (text: string) =>
    logged(operator).filter(({ level, error }) => level === "warn" && String(error).includes(text));

  await step("the readiness probe names each permission needed for startup", async () => {
    await waitForReadiness(operator, 503, 'cannot get resource "leases"');
    await grant("role", "get,create,update", "leases");
    await waitForReadiness(operator, 503, 'cannot get resource "namespaces"');
    await grant("clusterrole", "get", "namespaces");
    await waitForReadiness(operator, 503, 'cannot list resource "externaldatabases"');
    await grant("role", "get,list,watch", "externaldatabases");
    await waitForReadiness(operator, 200);
  });

  await step("no database is created until the operator can add its finalizer", async () => {
    await ns.apply("orders");
    await until(
      "the error is logged",
      () => warnings('cannot patch resource "externaldatabases"').some(({ name }) => name === "orders"),
    );
    assertEquals(cloud.ledger.mutatingCalls(), []);
    await grant("role", "patch", "externaldatabases,externaldatabases/status");
    await ns.ready("orders");
  });

  await step("a missing permission for Events is logged once", async () => {
    await waitForLog(operator, "EventDropped");
    assertEquals(warnings('cannot create resource "events"').length, 1);
  });

  await step("no database is deleted until the operator can check that the CRD still exists", async () => {
    await ns.delete("orders");
    await ns.waitFor(
      "orders",
      (resource) => /customresourcedefinitions.* is forbidden/.test(messageOf(resource, "Synced")),
    );
    assertEquals(cloud.databases().map(({ state }) => state), ["Available"]);
    await grant("clusterrole", "get", "customresourcedefinitions");
    await ns.gone("orders");
    assertEquals(cloud.databases(), []);
  });
}

/** Runs an operator with the chart's ServiceAccount, the shorthand class and two stored classes. */
async function chartPermissions(t: Deno.TestContext): Promise<void> {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  await applyAll(kube, await renderRbac("--set=httpAuth.enabled=true"));
  const ns = await Namespace.create(kube);
  const clouds = {
    default: fastCloud(),
    east: fastCloud({ account: "east" }),
    west: fastCloud({ account: "west" }),
  };
  const databases = () => Object.values(clouds).map((cloud) => cloud.databases().map(({ name }) => name));
  const tokens = { east: "class-token-1", west: "class-token-2" };
  const urls = {
    default: stack.use(serve(clouds.default)).url,
    east: stack.use(serve(clouds.east, { tokens: () => [tokens.east] })).url,
    west: stack.use(serve(clouds.west, { tokens: () => [tokens.west] })).url,
  };
  /** Applies a class and a Secret with its current token. */
  const applyClass = (name: keyof typeof tokens) =>
    applyAll(kube, [
      {
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name, namespace: SYSTEM },
        stringData: { token: tokens[name] },
      },
      classManifest(name, {
        provider: "http",
        parameters: { url: urls[name] },
        credentialsSecretRef: { name },
      }),
    ]);
  stack.defer(async () => void await kube.kubectl("delete", "edbclass", "east", "west", "--wait=false"));
  await applyClass("east");
  await applyClass("west");
  await using operator = spawnOperator(ns, urls.default, {
    kubeconfig: await accountKubeconfig(kube, SYSTEM, NAME),
    args: ["--leader-elect", "--log-level=debug", "--http-auth=kubernetes"],
    env: { POD_NAME: "operator-0", POD_NAMESPACE: SYSTEM },
  });

  await step("each database is created in the account of its class", async () => {
    await ns.apply("a", { connectionSecretRef: {} });
    await ns.apply("b", { className: "east" });
    await ns.apply("c", { className: "west" });
    await ns.allReady();
    assertEquals(databases(), [["a"], ["b"], ["c"]]);
    assertEquals((await ns.get("c"))?.status?.className, "west");
    for (const name of ["east", "west"]) {
      await classReaches(kube, name, "Ready", "True/Available");
      await classReaches(kube, name, "Accepted", "True/Accepted");
    }
  });

  await step("metrics need their role", () => assertHttpAccess(ns, operator));

  await step("a rotated class token is used immediately", async () => {
    tokens.west = "class-token-3";
    await ns.patch("c", { spec: { sizeGb: 40 } });
    await classReaches(kube, "west", "Ready", "False/Unauthorized", 90_000);
    await applyClass("west");
    await classReaches(kube, "west", "Ready", "True/Available", 10_000);
    await until("the database is resized", () => clouds.west.databases()[0]?.sizeGb === 40);
  });

  await step("a class, its Secret and its resource can be deleted with one command", async () => {
    await ns.apply("d", { className: "north" });
    await applyAll(kube, [classManifest("north", {
      provider: "http",
      parameters: { url: urls.east },
      credentialsSecretRef: { name: "north", namespace: ns.name },
    })]);
    await ns.kubectl(`create secret generic north --from-literal=token=${tokens.east}`);
    await ns.ready("d");
    await ns.kubectl("delete secret/north edbclass/north edb/d --timeout=60s");
    assertEquals(databases(), [["a"], ["b"], ["c"]]);
  });

  await step("a deletion waits while the class is missing", async () => {
    await ns.kubectl("delete edbclass west --wait=false");
    await ns.kubectl('patch edbclass west --type=merge -p {"metadata":{"finalizers":null}}');
    await ns.reaches("c", "Synced", "False/ClassMissing");
    await ns.delete("c");
    await ns.reaches("c", "Synced", "False/ClassMissing");
    assertEquals(databases(), [["a"], ["b"], ["c"]]);
    await applyClass("west");
    await ns.deleteAll();
    assertEquals(databases(), [[], [], []]);
    await ns.events("c", "Created", "Available", "Updating", "Deleting", "Deleted");
  });

  await step("the operator releases its Lease, was never denied access and logged no token", async () => {
    const holder = () =>
      new Namespace(kube, SYSTEM).kubectl(`get lease ${NAME} -o=jsonpath={.spec.holderIdentity}`);
    assertMatch(await holder(), /^operator-0_/);
    await terminate(operator);
    assertEquals(await holder(), "");
    assertNotMatch(operator.out, /forbidden|cannot \w+ resource|class-token-/i);
  });
}

async function assertHttpAccess(ns: Namespace, operator: Child): Promise<void> {
  async function tokenWith(role: string): Promise<string> {
    await ns.kubectl(`create serviceaccount ${role}`);
    await ns.kubectl(
      `create clusterrolebinding ${ns.name}-${role} --clusterrole=${role} --serviceaccount=${ns.name}:${role}`,
    );
    return (await ns.kubectl(`create token ${role}`)).trim();
  }
  const scraper = await tokenWith("externaldatabase-metrics-reader");
  const unprivileged = (await ns.kubectl("create token default")).trim();
  const status = async (path: string, token: string) =>
    (await probe(operator, path, { authorization: `Bearer ${token}` })).status;

  assertEquals([await status("/metrics", scraper), await status("/metrics", unprivileged)], [200, 403]);
  assertEquals(await status("/metrics", `${unprivileged}x`), 401);
  assertEquals((await probe(operator, "/metrics")).status, 401);
  assertEquals((await probe(operator, "/healthz")).status, 200);
  assertEquals(
    [scraper, unprivileged].filter((token) => operator.out.includes(token.slice(-40))),
    [],
  );
}

Deno.test("permissions", (t) =>
  concurrently(t, {
    "missing permissions are reported, and granting them needs no restart": missingPermissions,
    "the chart's permissions are sufficient": chartPermissions,
  }));
