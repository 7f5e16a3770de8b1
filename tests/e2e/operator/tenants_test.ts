/**
 * A user with the `edit` role in one namespace (a tenant) cannot take another namespace's database, bypass a
 * class's limits, or lose data by reapplying a manifest. Each tenant authenticates as a ServiceAccount.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { accountKubeconfig } from "../support/account.ts";
import { READS, WRITES } from "../deploy/support.ts";
import { installCrd } from "../support/crd.ts";
import { applyAll, renderRbac, succeeds } from "../support/helm.ts";
import { type Kube, startKube } from "../support/kube.ts";
import { classManifest, Namespace, until } from "../support/namespace.ts";
import { fastCloud, manifest } from "../support/operator.ts";
import { httpProvider, startOperator } from "../../support/operator_process.ts";
import { concurrently } from "../support/steps.ts";
import { serve } from "./support.ts";

type Fields = Record<string, unknown>;

/** Creates a namespace and a user who can edit its ExternalDatabases. */
async function createTenant(kube: Kube, ns: string) {
  const admin = new Namespace(kube, ns);
  await admin.kubectl(`create namespace ${ns}`);
  await admin.kubectl("create serviceaccount tenant");
  for (const role of ["externaldatabase-view", "externaldatabase-edit"]) {
    await admin.kubectl(`create rolebinding ${role} --clusterrole=${role} --serviceaccount=${ns}:tenant`);
  }
  const kubeconfig = await accountKubeconfig(kube, ns, "tenant");
  const run = (command: string, input?: unknown) =>
    succeeds(kube.kubectlWith({ kubeconfig, stdin: JSON.stringify(input) }, "-n", ns, ...command.split(" ")));
  const reaches = (name: string, synced: string) => admin.reaches(name, "Synced", synced);
  return {
    ns,
    admin,
    reaches,
    /** Runs `kubectl apply --force` and waits for a Synced condition that starts with `synced`. */
    async apply(name: string, spec: Fields, synced = "True/Available", metadata: Fields = {}) {
      await run("apply --force -f -", { ...manifest(ns, name, spec), metadata: { name, ...metadata } });
      return await reaches(name, synced);
    },
    delete: (name: string) => run(`delete edb ${name} --timeout=30s`),
  };
}

Deno.test("only the groups in access.classReaders can read classes, and they cannot change them", async () => {
  await using kube = await startKube();
  await installCrd(kube);
  const can = async (group: string, verb: string) =>
    (await kube.kubectl("auth", "can-i", verb, "edbclass", "--as=someone", `--as-group=${group}`)).code === 0;
  const install = async (...flags: string[]) =>
    await applyAll(kube, await renderRbac("--show-only=templates/access.yaml", ...flags));
  await install();
  assertEquals(await can("developers", "list"), false);
  await install("--set=access.classReaders={developers}");
  await until("developers can list classes", () => can("developers", "list"));
  for (const verb of WRITES) assertEquals(await can("developers", verb), false, verb);
  for (const verb of READS) assertEquals(await can("others", verb), false, verb);
});

Deno.test("tenant isolation", async (t) => {
  await using stack = new AsyncDisposableStack();
  const kube = stack.use(await startKube());
  await installCrd(kube);
  await applyAll(kube, await renderRbac("--show-only=templates/access.yaml"));
  const [defaultCloud, cloud, production] = [
    fastCloud(),
    fastCloud({ account: "standard" }),
    fastCloud({ account: "production" }),
  ];
  const urls = { standard: stack.use(serve(cloud)).url, production: stack.use(serve(production)).url };
  const applyClass = (name: keyof typeof urls, spec: Fields = {}) =>
    applyAll(kube, [
      classManifest(name, {
        provider: "http",
        parameters: { url: urls[name] },
        allowed: { sizeGb: { max: 100 } },
        ...spec,
      }, { "db.my.domain/is-default-class": String(name === "standard") }),
    ]);
  const grant = (...adoption: Fields[]) => applyClass("standard", { adoption });
  await applyClass("standard");
  await applyClass("production", {
    allowed: {
      namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "team-a" } },
      deletionPolicies: ["Retain"],
    },
  });
  stack.use(startOperator(kube.kubeconfig, httpProvider(stack.use(serve(defaultCloud)).url)));
  const [a, b] = await Promise.all([createTenant(kube, "team-a"), createTenant(kube, "team-b")]);

  async function retained(tenant: typeof a, name: string): Promise<string> {
    const { status } = await tenant.apply(name, { deletionPolicy: "Retain", connectionSecretRef: {} });
    await tenant.delete(name);
    return status!.providerId!;
  }

  let attempts = 0;
  /**
   * Tries to adopt, observe and delete another tenant's database. Asserts that the database is unchanged and
   * that the operator reveals nothing about its owner.
   */
  async function assertRefused(tenant: typeof a, providerId: string, metadata: Fields = {}) {
    const before = structuredClone(cloud.get(providerId)!);
    const hidden = [
      before.endpoint,
      before.name,
      ...["uid", "cluster", "namespace"].map((tag) => before.tags[`db.my.domain/${tag}`]),
    ];
    await Promise.all(
      [{ deletionPolicy: "Delete", connectionSecretRef: {} }, { managementPolicy: "ObserveOnly" }].map(
        async (spec) => {
          const name = `attempt-${attempts++}`;
          const { status } = await tenant.apply(name, { providerId, ...spec }, "False/Conflict", metadata);
          assertEquals([status?.providerId, status?.observed, status?.binding], [
            undefined,
            undefined,
            undefined,
          ]);
          await tenant.delete(name);
          const shown = JSON.stringify([status, await tenant.admin.events(name)]);
          assertEquals(hidden.filter((text) => text && text !== tenant.ns && shown.includes(text)), []);
        },
      ),
    );
    assertEquals(cloud.get(providerId), before);
  }

  await t.step("only the namespace that retained a database can adopt it without a grant", async () => {
    const providerId = await retained(a, "payroll");
    await assertRefused(b, providerId);
    await assertRefused(a, cloud.clone(providerId).id);
    assertEquals((await a.apply("payroll", { providerId })).status?.providerId, providerId);
  });

  await t.step(
    "another cluster's database goes only to the same namespace of a cluster that replaces it",
    async () => {
      const uid = crypto.randomUUID();
      const { id } = cloud.insert({
        name: "ledger",
        clientToken: `${uid}-1`,
        tags: {
          "kubernetes.io/cr-name": "ledger",
          "db.my.domain/uid": uid,
          "db.my.domain/namespace": "team-a",
          "db.my.domain/cluster": "cluster-west",
          "db.my.domain/class": "standard",
          "db.my.domain/managed-by": "externaldatabase-operator",
        },
      });
      await applyClass("standard", { recovery: { previousClusters: ["cluster-east"] } });
      await Promise.all(
        [a, b].map((tenant) =>
          assertRefused(tenant, id, { annotations: { "db.my.domain/adopt-from": uid } })
        ),
      );
      await applyClass("standard", { recovery: { previousClusters: ["cluster-west"] } });
      await assertRefused(b, id);
      await a.apply("ledger", { providerId: id });
    },
  );

  await t.step("an untagged database needs a grant for its ID and the namespace", async () => {
    const { id } = cloud.insert({ name: "handmade" });
    await a.apply("legacy", { providerId: id }, "False/Conflict");
    await grant({ namespace: "team-b", providerIds: ["db-other"] }, {
      namespace: "team-c",
      providerIds: [id],
    });
    await assertRefused(b, id);
    await grant({ namespace: "team-a", providerIds: [id] });
    await a.reaches("legacy", "True/Available");
  });

  await t.step("a grant does not override a live owner", async () => {
    const id = (await a.apply("invoices", {})).status!.providerId!;
    await grant({ namespace: "team-b", providerIds: [id] });
    await assertRefused(b, id);
  });

  // The remaining cases do not change the class's adoption permissions, so they can run concurrently.
  await concurrently(t, {
    "repointing to another namespace's database changes nothing": async () => {
      const providerId = await retained(a, "archive");
      const own = (await b.apply("shop", {})).status!.providerId!;
      const before = structuredClone([cloud.get(own), cloud.get(providerId)]);
      assertEquals((await b.apply("shop", { providerId }, "False/Conflict")).status?.providerId, own);
      assertEquals([cloud.get(own), cloud.get(providerId)], before);
    },

    "a recreated namespace does not inherit retained databases": async () => {
      const id = await retained(await createTenant(kube, "reused"), "customers");
      await a.admin.kubectl("delete namespace reused --timeout=90s");
      const successor = await createTenant(kube, "reused");
      await assertRefused(successor, id);
      await successor.apply("customers", { providerId: id }, "False/Conflict");
    },

    "no field, annotation or finalizer bypasses the limits of a class": async () => {
      const finalizers = ["db.my.domain/finalizer"];
      const pinned = (name: string) => ({ annotations: { "db.my.domain/class": name } });
      const cases: [Fields, Fields][] = [
        [{ className: "production" }, {}],
        [{ className: "" }, {}],
        [{}, pinned("production")],
        [{}, { finalizers, ...pinned("production") }],
        [{}, { finalizers, ...pinned("") }],
        [{}, { finalizers }],
        [{ className: "" }, { finalizers }],
      ];
      await Promise.all(cases.map(async ([spec, metadata], i) => {
        await b.apply(
          `bypass-${i}`,
          { sizeGb: 500, deletionPolicy: "Retain", ...spec },
          "False/NotAllowed",
          metadata,
        );
        await b.delete(`bypass-${i}`);
      }));
      assertEquals(
        [defaultCloud, cloud, production].flatMap((c) => c.databases()).filter((d) => d.sizeGb === 500),
        [],
      );
    },

    "a class enforces its deletion policies on creation and on deletion": async () => {
      const spec = (deletionPolicy: string) => ({ className: "production", deletionPolicy });
      await a.apply("books", spec("Delete"), "False/NotAllowed");
      const id = (await a.apply("books", spec("Retain"))).status!.providerId!;
      await a.apply("books", spec("Delete"), "False/NotAllowed");
      await a.admin.delete("books");
      await a.reaches("books", "False/NotAllowed");
      await a.admin.patch("books", { spec: { deletionPolicy: "Retain" } });
      await a.admin.gone("books");
      assertEquals(production.get(id)?.state, "Available");
    },

    "kubectl apply --force keeps the database when the size, engine or class changes": async () => {
      const { metadata, status } = await a.apply("forced", {});
      await a.apply("forced", { sizeGb: 50 });
      const edits: [Fields, string][] = [[{ sizeGb: 20 }, "True"], [{ engine: "mysql" }, "False"], [{
        className: "production",
      }, "False/Conflict"], [{}, "True"]];
      for (const [spec, synced] of edits) {
        assertEquals((await a.apply("forced", spec, synced)).metadata.uid, metadata.uid);
        assertEquals(
          cloud.databases().filter((d) => d.name === "forced").map((d) => [d.id, d.engine, d.sizeGb]),
          [[status?.providerId, "postgres", 50]],
        );
      }
    },
  });
});
