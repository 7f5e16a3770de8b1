/** Installs the chart on a real API server, which stands in for a vendor's cluster. No pods run. @module */
import { assertEquals, assertObjectMatch } from "@std/assert";
import { parse } from "yaml";
import { podSettings } from "../../../src/cli/flags/values.ts";
import { createJobs } from "../../../src/kube/client/jobs.ts";
import { blockWith } from "../../docs/support.ts";
import { connect, never } from "../kube/support.ts";
import { applyAll, CHART, helm, type Manifest, succeeds } from "../support/helm.ts";
import { JOB_NAMESPACE, NAME, SYSTEM } from "../support/installed.ts";
import { startKube } from "../support/kube.ts";
import { request } from "../support/namespace.ts";
import { inOrder } from "../support/steps.ts";
import { client, documentedCommands, post, shell } from "./support.ts";

const GUIDE = "docs/tasks/administrator/install.md";

/** Adds the API group by which the chart recognizes OpenShift. */
const OPENSHIFT_API = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "securitycontextconstraints.security.openshift.io" },
  spec: {
    group: "security.openshift.io",
    names: { kind: "SecurityContextConstraints", plural: "securitycontextconstraints" },
    scope: "Cluster",
    versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
  },
};

Deno.test("the chart on a managed cluster", async (t) => {
  const step = inOrder(t);
  await using kube = await startKube();
  using connection = await connect(kube.kubeconfig);
  const admin = client(kube);
  const get = async (what: string): Promise<Manifest> => JSON.parse(await admin.ok(`get ${what} -o json`));
  const upgrade = (...flags: string[]) =>
    succeeds(helm(["upgrade", NAME, CHART, "-n", SYSTEM, "--reset-then-reuse-values", ...flags], kube));
  const operatorPod = async (): Promise<Manifest> =>
    (await get(`deployment ${NAME} -n ${SYSTEM}`)).spec.template;

  /** Starts a Job with the settings that the installed operator has, and returns the template of its pod. */
  async function jobPod(): Promise<Manifest> {
    const [{ env }] = (await operatorPod()).spec.containers;
    const settings = podSettings(env.find(({ name }: Manifest) => name === "EDB_JOB_POD").value);
    const name = crypto.randomUUID();
    const resource = { namespace: "team-a", name: "orders" };
    const job = { name, resource, major: 18, command: ["true"], env: {}, deadlineSeconds: 600 };
    await createJobs(connection.transport, JOB_NAMESPACE, settings).start(job, { signal: never });
    return (await get(`job ${name} -n ${JOB_NAMESPACE}`)).spec.template;
  }
  await succeeds(
    helm(["install", NAME, CHART, "-n", SYSTEM, "--create-namespace", "--set=crds.install=false"], kube),
  );

  await step("the operator and the Jobs go only to Linux nodes", async () => {
    for (const { spec } of [await operatorPod(), await jobPod()]) {
      assertEquals(spec.nodeSelector, { "kubernetes.io/os": "linux" });
    }
  });

  await step(
    "while the disruption budget is used up, only a replica that is not ready is evicted",
    async () => {
      const { metadata, spec } = await operatorPod();
      const setStatus = (object: string, status: object) =>
        admin.ok(
          `patch ${object} -n ${SYSTEM} --subresource=status --type=merge -p ${JSON.stringify({ status })}`,
        );
      // No controller runs that would write the statuses.
      await setStatus(`pdb/${NAME}`, {
        observedGeneration: 1,
        expectedPods: 2,
        desiredHealthy: 1,
        currentHealthy: 0,
        disruptionsAllowed: 0,
      });
      const pods = `/api/v1/namespaces/${SYSTEM}/pods`;
      for (const [name, status, code] of [["unready", "False", 201], ["ready", "True", 429]] as const) {
        await post(kube, pods, { metadata: { ...metadata, name }, spec });
        await setStatus(`pod/${name}`, { phase: "Running", conditions: [{ type: "Ready", status }] });
        const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name } };
        assertEquals((await request(kube, "POST", `${pods}/${name}/eviction`, eviction)).status, code, name);
      }
    },
  );

  await step("a Job asks autoscalers to keep its node, unless the guide's values turn that off", async () => {
    const requests = async () => {
      const { annotations } = (await jobPod()).metadata;
      return {
        safeToEvict: annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"],
        doNotDisrupt: annotations["karpenter.sh/do-not-disrupt"],
      };
    };
    assertEquals(await requests(), { safeToEvict: "false", doNotDisrupt: "true" });
    const values = `${kube.dir}/values.yaml`;
    await Deno.writeTextFile(values, await blockWith(GUIDE, "safe-to-evict"));
    await upgrade(`--values=${values}`);
    assertEquals(await requests(), { safeToEvict: "true", doNotDisrupt: "false" });
  });

  await step("on OpenShift, an upgrade leaves the user IDs to the cluster", async () => {
    const ids = async () =>
      [await operatorPod(), await jobPod()].flatMap(({ spec: { securityContext } }) => [
        securityContext.runAsUser,
        securityContext.runAsGroup,
      ]);
    assertEquals(new Set(await ids()), new Set([65532]));
    await applyAll(kube, [OPENSHIFT_API]);
    await admin.ok("wait --for=condition=Established crd --all");
    await upgrade();
    assertEquals(new Set(await ids()), new Set([undefined]));
  });

  await step("the guide's label on the Jobs' namespace survives an upgrade", async () => {
    await shell(kube, documentedCommands(GUIDE).find((each) => each.startsWith("kubectl label namespace"))!);
    await upgrade("--set=commonLabels.team=platform");
    const { labels } = (await get(`namespace ${JOB_NAMESPACE}`)).metadata;
    assertObjectMatch(labels, { "database-access": "true", team: "platform" });
  });

  await step("the guide's NetworkPolicy is valid, and selects the Jobs' pods", async () => {
    await applyAll(kube, [parse(await blockWith(GUIDE, "kind: NetworkPolicy"))]);
    const { spec } = await get(`networkpolicy allow-egress -n ${JOB_NAMESPACE}`);
    assertObjectMatch((await jobPod()).metadata.labels, spec.podSelector.matchLabels);
  });
});
