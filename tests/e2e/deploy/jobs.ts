/**
 * Runs the client for copy Jobs as the installed operator's ServiceAccount. This cluster has no Job controller
 * and no kubelet, so the steps create each pod from its Job's template and write its status.
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { parse } from "yaml";
import { podSettings } from "../../../src/cli/flags/values.ts";
import { createJobs } from "../../../src/kube/client/jobs.ts";
import { createSecrets } from "../../../src/kube/client/secrets.ts";
import type { JobState } from "../../../src/kube/jobs_port.ts";
import { eventually } from "../../support/eventually.ts";
import { assertFails, connect, never } from "../kube/support.ts";
import { accountKubeconfig } from "../support/account.ts";
import { CHART, exampleValues, findKind, type Manifest, renderChart } from "../support/helm.ts";
import { COPIES, NAME, SYSTEM } from "../support/installed.ts";
import type { Kube } from "../support/kube.ts";
import { post } from "./support.ts";

const CORE = `/api/v1/namespaces/${COPIES}`;
const JOBS = `/apis/batch/v1/namespaces/${COPIES}/jobs`;
const options = { signal: never };
const request = (name: string) => ({
  name,
  resource: { namespace: "team-a", name: "orders" },
  image: "postgres:17",
  command: ["sh", "-c", "echo $(PASSWORD) $$ $PASSWORD"],
  env: { PASSWORD: "pässword-$(HOME)" },
  deadlineSeconds: 600,
});
const container = (state: Manifest) => ({
  containerStatuses: [{
    name: "copy",
    image: "postgres:17",
    imageID: "",
    ready: false,
    restartCount: 0,
    state,
  }],
});

/** The status of a pod, the phase that it means, and the part of the status that the message must pass on. */
const PODS: [status: Manifest, phase: JobState["phase"], cause?: string][] = [
  [{ conditions: [{ type: "PodScheduled", status: "False", message: "0/3 nodes" }] }, "Pending", "0/3 nodes"],
  [container({ waiting: { reason: "ErrImagePull", message: "no such tag" } }), "Pending", "no such tag"],
  [container({ running: {} }), "Running"],
  [container({ terminated: { exitCode: 0 } }), "Succeeded"],
  [container({ terminated: { exitCode: 1, message: "disk full\n" } }), "Failed", "disk full"],
  [container({ terminated: { exitCode: 137, reason: "OOMKilled" } }), "Failed", "OOMKilled"],
  [
    { phase: "Failed", reason: "Evicted", ...container({ terminated: { exitCode: 137 } }) },
    "Failed",
    "Evicted",
  ],
];

/** Adds the steps to a test in whose cluster the chart is installed and its admission policies are active. */
export async function copyJobSteps(t: Deno.TestContext, kube: Kube): Promise<void> {
  using operator = await connect(await accountKubeconfig(kube, SYSTEM, NAME));
  const jobs = createJobs(operator.transport, COPIES);
  const send = async (path: string, init?: RequestInit): Promise<Manifest> =>
    await (await kube.fetch(path, init)).json();
  const setStatus = async (path: string, status: Manifest) => {
    const headers = { "content-type": "application/merge-patch+json" };
    const result = await send(`${path}/status`, {
      method: "PATCH",
      headers,
      body: JSON.stringify({ status }),
    });
    assertEquals(result.message, undefined);
  };
  const startWithPod = async (name: string) => {
    await jobs.start(request(name), options);
    const { metadata: { uid }, spec: { template } } = await send(`${JOBS}/${name}`);
    const ownerReferences = [{ apiVersion: "batch/v1", kind: "Job", name, uid }];
    const metadata = { ...template.metadata, name, ownerReferences };
    return await post(kube, `${CORE}/pods`, { metadata, spec: template.spec });
  };
  const assertState = async (name: string, phase: JobState["phase"], cause = "") => {
    const state = await jobs.get(name, options);
    assertEquals(state?.phase, phase, name);
    assertStringIncludes(state?.message ?? "", cause);
  };

  await t.step("a copy's pod is restricted, and only its Secret holds the passwords", async () => {
    const { spec } = await startWithPod("first");
    assertEquals(spec.volumes.map(({ name }: Manifest) => name), ["tmp"], "no token is mounted");
    assertEquals(spec.containers[0].command, ["sh", "-c", "echo $$(PASSWORD) $$$$ $$PASSWORD"]);
    const { data } = await send(`${CORE}/secrets/${spec.containers[0].envFrom[0].secretRef.name}`);
    assertEquals(data, { PASSWORD: new TextEncoder().encode(request("").env.PASSWORD).toBase64() });
    assert(!JSON.stringify(await send(`${JOBS}/first`)).includes("ssword-"));
    assertEquals((await createSecrets(operator.transport).list({ namespace: COPIES, ...options })).items, []);

    const body = JSON.stringify({ metadata: { name: "host" }, spec: { ...spec, hostPID: true } });
    const headers = { "content-type": "application/json" };
    assertStringIncludes(
      (await send(`${CORE}/pods`, { method: "POST", headers, body })).message,
      "PodSecurity",
    );
  });

  await t.step(
    "a copy's pod gets the placement, resources, labels and user ID in the Helm values",
    async () => {
      const { copies } = parse(await Deno.readTextFile(`${CHART}/ci/everything-values.yaml`));
      for (const [name, id] of [["chosen", 1000680000], ["assigned", undefined]] as const) {
        const chart = await renderChart(exampleValues("everything"), `--set=runAsUser=${id ?? null}`);
        const [{ env }] = findKind(chart, "Deployment").spec.template.spec.containers;
        const pod = podSettings(env.find(({ name }: Manifest) => name === "EDB_COPY_POD").value);
        await createJobs(operator.transport, COPIES, pod).start(request(name), options);
        const { metadata: { labels: { team } }, spec } = (await send(`${JOBS}/${name}`)).spec.template;
        const actual = { ...spec, podLabels: { team }, resources: spec.containers[0].resources };
        for (const [key, value] of Object.entries(copies)) assertEquals(actual[key], value);
        assertEquals([spec.securityContext.runAsUser, spec.securityContext.runAsNonRoot], [id, true]);
      }
    },
  );

  await t.step("the operator's token runs Jobs in no other namespace, and gets no token there", async () => {
    for (const namespace of [SYSTEM, "team-a"]) {
      await assertFails(
        createJobs(operator.transport, namespace).start(request("stray"), options),
        "forbidden",
      );
    }
    const annotations = { "kubernetes.io/service-account.name": "default" };
    const metadata = { namespace: COPIES, name: "token", annotations };
    const token = { metadata, type: "kubernetes.io/service-account-token", data: {} };
    await assertFails(createSecrets(operator.transport).create(token, options), "forbidden");
  });

  await t.step("a Job's state follows its pod, before the Job controller has seen it", async () => {
    for (const [index, [status, phase, cause]] of PODS.entries()) {
      await startWithPod(`case-${index}`);
      await setStatus(`${CORE}/pods/case-${index}`, status);
      await assertState(`case-${index}`, phase, cause);
    }
  });

  await t.step("a Job without a pod is pending until it has had one, or its time is up", async () => {
    await jobs.start(request("refused"), options);
    await assertState("refused", "Pending");
    const { metadata: { uid } } = await send(`${JOBS}/refused`);
    await post(kube, `${CORE}/events`, {
      metadata: { name: "refused" },
      involvedObject: { kind: "Job", namespace: COPIES, name: "refused", uid },
      reason: "FailedCreate",
      message: "exceeded quota",
    });
    await assertState("refused", "Pending", "exceeded quota");
    const conditions = [{ type: "FailureTarget", status: "True", reason: "DeadlineExceeded" }];
    await setStatus(`${JOBS}/refused`, { conditions });
    await assertState("refused", "Failed", "DeadlineExceeded");

    await startWithPod("lost");
    await setStatus(`${JOBS}/lost`, { active: 1 });
    await assertState("lost", "Pending");
    await send(`${CORE}/pods/lost`, { method: "DELETE" });
    await assertState("lost", "Failed");
  });

  await t.step("deleting a Job removes its pod and its Secret, and can be repeated", async () => {
    await jobs.delete("first", options);
    assertEquals(await jobs.get("first", options), undefined);
    await jobs.delete("first", options);
    for (const kind of ["pods", "secrets"]) {
      const isGone = async () => (await send(`${CORE}/${kind}/first`)).code === 404;
      await eventually(`the Job has no ${kind}`, isGone, 30_000, 100);
    }
  });
}
