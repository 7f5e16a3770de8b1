/** What a tenant can do to the operator's finalizer, on a real API server with its controllers. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { FINALIZER, PINNED_CLASS } from "../../../src/api/constants.ts";
import { serveCloud } from "../../../src/providers/simulated/server.ts";
import { accountKubeconfig } from "../support/account.ts";
import { CHART, helm, succeeds } from "../support/helm.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import { startKube } from "../support/kube.ts";
import { classManifest, Namespace, until } from "../support/namespace.ts";
import { fastCloud, manifest } from "../support/operator.ts";
import { httpProvider, startOperator } from "../../support/operator_process.ts";
import { undeleteScenarios } from "./undelete.ts";
import { client } from "./support.ts";

const SPEC = { className: "delete-only" };
const STRIP = '--type=merge -p {"metadata":{"finalizers":null}}';

Deno.test("the finalizer policy", async (t) => {
  await using kube = await startKube();
  await using stack = new AsyncDisposableStack();
  const cloud = fastCloud();
  const { url: cloudUrl } = stack.adopt(serveCloud(cloud), (server) => server.close());
  await succeeds(helm(["install", NAME, CHART, "-n", SYSTEM, "--create-namespace"], kube));
  // The operator runs without leader election, because it would lose its Lease while frozen.
  const kubeconfig = await accountKubeconfig(kube, SYSTEM, NAME);
  const operator = stack.use(startOperator(kubeconfig, [...httpProvider(cloudUrl), "--poll-interval=10s"]));
  const ns = await Namespace.create(kube);
  const admin = client(kube);
  const allowed = { deletionPolicies: ["Delete"] };
  await admin.ok(
    "create -f -",
    classManifest(SPEC.className, { provider: "http", parameters: { url: cloudUrl }, allowed }),
  );
  await ns.kubectl("create serviceaccount tenant");
  for (const role of ["externaldatabase-view", "externaldatabase-edit"]) {
    await ns.kubectl(`create rolebinding ${role} --clusterrole=${role} --serviceaccount=${ns.name}:tenant`);
  }
  const tenant = client(kube, await accountKubeconfig(kube, ns.name, "tenant"));
  const edb = (name: string) => `edb ${name} -n ${ns.name}`;
  const collection = `delete --raw ${ns.path}`;
  const exists = (id: string) => cloud.databases().some((database) => database.id === id);
  /** Runs `work` while the operator cannot restore a finalizer. */
  async function whileFrozen(work: () => Promise<void>): Promise<void> {
    operator.kill("SIGSTOP");
    await work().finally(() => operator.kill("SIGCONT"));
  }

  await t.step("a tenant cannot remove the finalizer from a paused, terminating resource", async () => {
    const id = await ns.provision("paused", SPEC);
    await tenant.ok(`patch ${edb("paused")} --type=merge -p {"spec":{"paused":true}}`);
    await tenant.ok(`delete ${edb("paused")} --wait=false`);
    await ns.reaches("paused", "Synced", "False/Paused");
    await tenant.denied(`patch ${edb("paused")} ${STRIP}`);
    await tenant.denied("replace -f -", manifest(ns.name, "paused", SPEC));
    await admin.ok(`patch ${edb("paused")} ${STRIP} --dry-run=server`);
    await tenant.ok(`patch ${edb("paused")} --type=merge -p {"spec":{"paused":false}}`);
    await ns.gone("paused");
    assertEquals(exists(id), false);
  });

  await t.step(
    "neither a tenant nor the garbage collector can delete an owner without the finalizer",
    async () => {
      const id = await ns.provision("stripped", SPEC);
      await whileFrozen(async () => {
        await tenant.ok("replace -f -", manifest(ns.name, "stripped", SPEC));
        await tenant.denied(`delete ${edb("stripped")} --cascade=foreground --wait=false`);
        await tenant.denied(collection);
        await admin.ok(`delete ${edb("stripped")} --dry-run=server`);
        const ownerReferences = [{
          apiVersion: "v1",
          kind: "ConfigMap",
          name: "gone",
          uid: crypto.randomUUID(),
        }];
        await tenant.ok(
          `patch ${edb("stripped")} --type=merge -p ${JSON.stringify({ metadata: { ownerReferences } })}`,
        );
        await admin.denied(
          `delete ${edb("stripped")} --as=system:serviceaccount:kube-system:generic-garbage-collector`,
        );
      });
      await ns.gone("stripped");
      assertEquals(exists(id), false);
    },
  );

  await t.step("a tenant cannot hide a create that the status does not show yet", async () => {
    await whileFrozen(async () => {
      // The resource is as the operator's first write leaves it.
      await ns.apply("new", SPEC, {
        finalizers: [FINALIZER],
        annotations: { [PINNED_CLASS]: SPEC.className },
      });
      await tenant.denied(`patch ${edb("new")} ${STRIP}`);
      await tenant.denied(`annotate ${edb("new")} --overwrite ${PINNED_CLASS}=other`);
      await tenant.ok(`label ${edb("new")} team=a`);
      await tenant.ok(`delete ${edb("new")} --wait=false`);
    });
    await ns.gone("new");
  });

  await t.step("a tenant can replace resources and delete them in every way", async () => {
    const names = ["replaced", "forced", "foreground", "orphan", "collection"];
    const ids = await Promise.all(names.map((name) => ns.provision(name, SPEC)));
    await tenant.ok("replace -f -", manifest(ns.name, "replaced", { ...SPEC, sizeGb: 30 }));
    assertEquals((await ns.ready("replaced")).metadata.finalizers, [FINALIZER]);
    await Promise.all([
      tenant.ok("replace --force -f -", manifest(ns.name, "forced", SPEC)),
      ...["foreground", "orphan"].map((name) => tenant.ok(`delete ${edb(name)} --cascade=${name}`)),
    ]);
    ids.push((await ns.ready("forced")).status!.providerId!);
    await tenant.ok(collection);
    await ns.allGone();
    assertEquals(ids.filter(exists), []);
  });

  await t.step("a tenant can delete an ObserveOnly resource while the operator is down", async () => {
    const { id: providerId } = cloud.insert({ name: "legacy" });
    const grant = { spec: { adoption: [{ namespace: ns.name, providerIds: [providerId] }] } };
    await admin.ok(`patch edbclass ${SPEC.className} --type=merge -p ${JSON.stringify(grant)}`);
    await ns.apply("observer", { ...SPEC, managementPolicy: "ObserveOnly", providerId });
    await ns.waitFor("observer", ({ status }) => status?.providerId === providerId);
    await whileFrozen(async () =>
      assertStringIncludes(await tenant.ok(`delete ${edb("observer")}`), "deleted")
    );
  });

  await t.step("a tenant cannot hide an adoption that the status does not show yet", async () => {
    const { id: providerId } = cloud.databases().find(({ name }) => name === "legacy")!;
    await ns.apply("adopter", { ...SPEC, managementPolicy: "ObserveOnly", providerId });
    await ns.waitFor("adopter", ({ status }) => status?.providerId === providerId);
    await whileFrozen(async () => {
      // The resource is as the operator's first write after a switch to Full leaves it.
      const metadata = { finalizers: [FINALIZER], annotations: { [PINNED_CLASS]: SPEC.className } };
      await admin.ok(`patch ${edb("adopter")} --type=merge -p ${JSON.stringify({ metadata })}`);
      await tenant.denied(`patch ${edb("adopter")} ${STRIP}`);
      await tenant.ok(`delete ${edb("adopter")} --wait=false`);
    });
    await ns.gone("adopter");
  });

  await t.step(
    "deleting the namespace waits for a removed finalizer, then deletes the database",
    async () => {
      const id = await ns.provision("last", SPEC);
      await whileFrozen(async () => {
        await tenant.ok(`patch ${edb("last")} ${STRIP}`);
        await admin.ok(`delete namespace ${ns.name} --wait=false`);
        await admin.ok(
          `wait namespace/${ns.name} --for=condition=NamespaceDeletionContentFailure --timeout=60s`,
        );
      });
      await until(
        "the namespace is gone",
        async () => (await admin.run(`get namespace ${ns.name}`)).code !== 0,
      );
      assertEquals(exists(id), false);
    },
  );

  await t.step("deletions on PostgreSQL can be undone", (t) => undeleteScenarios(t, kube));
});
