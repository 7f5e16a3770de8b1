/** What the chart's check for overlapping releases reads and trusts. instances_test.ts has each kind of overlap. @module */
import { assertMatch } from "@std/assert";
import {
  applyAll,
  CHART,
  findKind,
  helm,
  installManifest,
  type Manifest,
  parseManifests,
  renderChart,
  succeeds,
} from "../support/helm.ts";
import { NAME, startTenantKube, SYSTEM } from "../support/installed.ts";
import { inOrder } from "../support/steps.ts";
import { client } from "./support.ts";

const RBAC = "rbac.authorization.k8s.io";
/** Leaves out the objects that a second release would share with the first. */
const ONLY_OWN = "--set=crds.install=false,access.create=false";
const FIRST = `${NAME} -n=${SYSTEM} --set=namespaces={team-a}`;
const SECOND =
  "second -n=elsewhere --set=operator.instance=second,namespaces={team-b},serviceAccount.name=own";

Deno.test("the check for overlapping releases", async (t) => {
  const step = inOrder(t);
  await using kube = await startTenantKube();
  const admin = client(kube);
  const deploy = (release: string, ...flags: string[]) =>
    helm(["upgrade", "--install", ...release.split(" "), CHART, ONLY_OWN, ...flags], kube);
  const tryOut = (release: string) => deploy(release, "--take-ownership", "--dry-run=server");
  const assertRefused = async (release: string) =>
    assertMatch((await tryOut(release)).stderr, /This release overlaps/, release);
  const uninstall = (name: string, namespace: string) =>
    succeeds(helm(["uninstall", name, "-n", namespace], kube));
  const copyOf = (object: Manifest, namespace: string, name: string = object.metadata.name) => ({
    ...object,
    metadata: { ...object.metadata, namespace, name },
  });
  const clusterWide = await renderChart();
  await admin.ok(`create namespace ${SYSTEM}`);

  await step("an installer needs Deployments only in the releases' namespaces", async () => {
    const apiGroups = ["", RBAC, "policy", "networking.k8s.io", "admissionregistration.k8s.io"];
    await applyAll(kube, [{
      apiVersion: `${RBAC}/v1`,
      kind: "ClusterRole",
      metadata: { name: "all-but-workloads" },
      rules: [{ apiGroups, resources: ["*"], verbs: ["*"] }],
    }]);
    await admin.ok("create clusterrolebinding installer --clusterrole=all-but-workloads --user=installer");
    for (const namespace of [SYSTEM, "elsewhere"]) {
      await admin.ok(
        `create rolebinding installer -n ${namespace} --clusterrole=cluster-admin --user=installer`,
      );
    }
    for (const release of [FIRST, SECOND, FIRST]) await succeeds(deploy(release, "--kube-as-user=installer"));
  });

  await step("a tenant's copies of the operator's objects block no upgrade", async () => {
    const kinds = ["Deployment", "ServiceAccount", "Role", "RoleBinding"];
    const copies = kinds.map((kind) => copyOf(findKind(clusterWide, kind), "team-a"));
    findKind(copies, "RoleBinding").subjects = [{ kind: "ServiceAccount", name: NAME, namespace: "team-a" }];
    await applyAll(kube, copies);
    for (const release of [FIRST, SECOND]) await succeeds(tryOut(release));
  });

  await step("another Deployment in a release's namespace blocks no upgrade", async () => {
    await applyAll(kube, [copyOf(findKind(clusterWide, "Deployment"), "elsewhere", "neighbor")]);
    for (const release of [FIRST, SECOND]) await succeeds(tryOut(release));
  });

  await step("a release in another namespace, with a ServiceAccount of another name, is seen", async () => {
    await assertRefused(`${FIRST} --set=namespaces={team-a,team-b}`);
    await uninstall("second", "elsewhere");
  });

  await step("the only release trusts no Deployment, even one with its ServiceAccount", async () => {
    const twin = copyOf(findKind(clusterWide, "Deployment"), SYSTEM, "twin");
    twin.metadata.labels = { "app.kubernetes.io/name": NAME };
    await applyAll(kube, [twin]);
    await succeeds(tryOut(FIRST));
    await admin.ok("delete -f -", twin);
    await uninstall(NAME, SYSTEM);
  });

  await step(
    "install.yaml overlaps a release that was there first, and each that does not replace it",
    async () => {
      await succeeds(deploy(`earlier -n=${SYSTEM}`, "--take-ownership"));
      const objects = parseManifests(await installManifest()).filter(({ kind }) =>
        kind !== "CustomResourceDefinition"
      );
      await admin.ok("apply -f -", ...objects);
      await assertRefused(`earlier -n=${SYSTEM}`);
      await admin.ok(`delete deployment earlier-${NAME} -n ${SYSTEM}`);
      for (const release of [SECOND, `${NAME} -n=default`, `other -n=${SYSTEM}`]) {
        await assertRefused(
          release,
        );
      }
      await succeeds(tryOut(`${NAME} -n=${SYSTEM}`));
    },
  );

  await step("the bindings of an operator that is gone block no installation", async () => {
    await admin.ok(`delete deployment ${NAME} -n ${SYSTEM}`);
    await succeeds(tryOut(`${NAME} -n=default`));
  });
});
