/**
 * Runs the client for Jobs as the installed operator's ServiceAccount. This cluster has no Job controller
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
import { JOB_NAMESPACE, NAME, SYSTEM } from "../support/installed.ts";
import type { Kube } from "../support/kube.ts";
import { allowedVerbs, post } from "./support.ts";

const CORE = `/api/v1/namespaces/${JOB_NAMESPACE}`;
const JOBS = `/apis/batch/v1/namespaces/${JOB_NAMESPACE}/jobs`;
const options = { signal: never };
const request = (name: string) => ({
  name,
  resource: { namespace: "team-a", name: "orders" },
  major: 17,
  command: ["sh", "-c", "echo $(PASSWORD) $$ $PASSWORD"],
  env: { PASSWORD: "pässword-$(HOME)" },
  deadlineSeconds: 600,
});
const container = (state: Manifest, started = false) => ({
  containerStatuses: [{
    name: "transfer",
    image: "postgres:17",
    imageID: "",
    ready: false,
    started,
    restartCount: 0,
    state,
  }],
});

type Phase = JobState["phase"] | "Blocked";

/** The status of a pod, the phase that it means, and the part of the status that the message must pass on. */
const PODS: [status: Manifest, phase: Phase, cause?: string][] = [
  [{ conditions: [{ type: "PodScheduled", status: "False", message: "0/3 nodes" }] }, "Pending", "0/3 nodes"],
  [container({ waiting: { reason: "ErrImagePull", message: "no such tag" } }), "Blocked", "no such tag"],
  [container({ waiting: { reason: "ContainerCreating" } }), "Pending"],
  [container({ running: {} }), "Pending", "logging in"],
  [container({ running: {} }, true), "Running"],
  [container({ terminated: { exitCode: 0 } }), "Succeeded"],
  [container({ terminated: { exitCode: 1, message: "disk full\n" } }), "Failed", "disk full (exit code 1)"],
  [container({ terminated: { exitCode: 255, message: "exec format error" } }), "Failed", "exec format error"],
  [container({ terminated: { exitCode: 137, reason: "OOMKilled", message: "1.5" } }), "Failed", "OOMKilled"],
  [
    container({ terminated: { exitCode: 1, reason: "OOMKilled", message: "pg_dump" } }),
    "Failed",
    "OOMKilled",
  ],
  [
    container({ terminated: { exitCode: 143, reason: "Error", message: "1.5" } }),
    "Failed",
    "SIGTERM (exit code 143)",
  ],
  [
    { phase: "Failed", reason: "Evicted", ...container({ terminated: { exitCode: 137 } }) },
    "Failed",
    "Evicted",
  ],
];

const exited = (exitCode: number, message: string) => ({ terminated: { exitCode, message } });
const RUNNING = { running: {} };

/** The states of a program and its streamer, and what they mean. The message is a part of the actual one. */
const PAIRS: [program: Manifest, streamer: Manifest, expected: JobState][] = [
  [RUNNING, { waiting: { reason: "ErrImagePull" } }, {
    phase: "Pending",
    message: "ErrImagePull",
    isBlocked: true,
  }],
  [exited(0, "1.5"), RUNNING, { phase: "Running" }],
  [exited(0, "1.5"), exited(0, "{}"), { phase: "Succeeded", message: "1.5", streamerResult: "{}" }],
  [exited(0, "1.5"), exited(1, "denied"), { phase: "Failed", message: "denied" }],
  [exited(75, "peer"), RUNNING, { phase: "Running" }],
  [RUNNING, exited(137, ""), { phase: "Failed", message: "SIGKILL" }],
  [exited(74, "full"), exited(75, "peer"), { phase: "Failed", message: "full", failure: "diskFull" }],
  [exited(65, "syntax"), exited(75, "peer"), { phase: "Failed", message: "syntax", failure: "badData" }],
  [exited(65, "cut"), exited(1, "outage"), { phase: "Failed", message: "outage" }],
  [exited(69, "ended"), exited(75, "peer"), { phase: "Failed", failure: "gaveWay" }],
];

const KILLED = exited(137, "");
const disruption = (reason: string) => ({
  conditions: [{ type: "DisruptionTarget", status: "True", reason }],
});
const ended = (reason: string) => ({ phase: "Failed", reason });
const BY_KUBELET = disruption("TerminationByKubelet");

/** What becomes of a pod, the states of its program and its streamer, and the Job's `failure`. */
const DISRUPTIONS: Record<
  string,
  [pod: Manifest | "deleted", program: Manifest, streamer: Manifest, failure: JobState["failure"]]
> = {
  "deleted": ["deleted", RUNNING, RUNNING, "disrupted"],
  "deleted, and stopped": ["deleted", exited(75, "peer"), exited(143, ""), "disrupted"],
  "preempted": [{ phase: "Failed", ...disruption("PreemptionByScheduler") }, KILLED, KILLED, "disrupted"],
  "preempted by the kubelet": [ended("Preempting"), KILLED, KILLED, "disrupted"],
  "shut down with its node": [ended("Terminated"), KILLED, KILLED, "disrupted"],
  "evicted from a full node": [{ ...ended("Evicted"), ...BY_KUBELET }, KILLED, KILLED, "disrupted"],
  "lost in a reboot": [{}, { terminated: { exitCode: 255, reason: "Unknown" } }, KILLED, "disrupted"],
  "evicted for its own limit": [ended("Evicted"), KILLED, KILLED, undefined],
  "deleted with a full disk": ["deleted", exited(74, "full"), KILLED, "diskFull"],
  "shut down with bad data": [ended("Terminated"), exited(65, "syntax"), exited(75, "peer"), "badData"],
  "deleted after an error": ["deleted", exited(1, "denied"), exited(75, "peer"), undefined],
  "deleted at its memory limit": [
    "deleted",
    KILLED,
    { terminated: { exitCode: 137, reason: "OOMKilled" } },
    undefined,
  ],
};

/** Adds the steps to a test in whose cluster the chart is installed and its admission policies are active. */
export async function copyJobSteps(t: Deno.TestContext, kube: Kube): Promise<void> {
  using operator = await connect(await accountKubeconfig(kube, SYSTEM, NAME));
  const jobs = createJobs(operator.transport, JOB_NAMESPACE);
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
  const podFor = async (name: string) => {
    const { metadata: { uid }, spec: { template } } = await send(`${JOBS}/${name}`);
    const ownerReferences = [{ apiVersion: "batch/v1", kind: "Job", name, uid }];
    const metadata = { ...template.metadata, name, ownerReferences };
    return { metadata, spec: template.spec };
  };
  const startWithPod = async (name: string) => {
    await jobs.start(request(name), options);
    return await post(kube, `${CORE}/pods`, await podFor(name));
  };
  const jobsOfChart = async (...flags: string[]) => {
    const chart = await renderChart(exampleValues("everything"), ...flags);
    const [{ env }] = findKind(chart, "Deployment").spec.template.spec.containers;
    const pod = podSettings(env.find(({ name }: Manifest) => name === "EDB_JOB_POD").value);
    return createJobs(operator.transport, JOB_NAMESPACE, pod);
  };
  const assertState = async (name: string, phase: Phase, cause = "") => {
    const state = await jobs.get(name, options);
    assertEquals(state?.isBlocked ? "Blocked" : state?.phase, phase, name);
    assertStringIncludes(state?.message ?? "", cause);
    if (phase === "Pending") assert(state?.message, `${name} does not say why it is pending`);
  };

  await t.step("a copy's pod is restricted, and only its Secret holds the passwords", async () => {
    const { spec } = await startWithPod("first");
    assertEquals(spec.volumes.map(({ name }: Manifest) => name), ["tmp"], "no token is mounted");
    assertEquals(spec.containers[0].image, "docker.io/library/postgres:17");
    const files = Object.fromEntries(
      spec.containers[0].env.map(({ name, value }: Manifest) => [name, value]),
    );
    assertEquals(files.RESULT_FILE, spec.containers[0].terminationMessagePath);
    assertEquals(spec.containers[0].startupProbe, undefined);
    await jobs.start({ ...request("move"), waitsWhenReady: true }, options);
    const [{ startupProbe }] = (await podFor("move")).spec.containers;
    assertStringIncludes(startupProbe.exec.command.join(" "), files.READY_FILE);
    assertEquals(spec.containers[0].command, ["sh", "-c", "echo $$(PASSWORD) $$$$ $$PASSWORD"]);
    const { data } = await send(`${CORE}/secrets/${spec.containers[0].envFrom[0].secretRef.name}`);
    assertEquals(data, { PASSWORD: new TextEncoder().encode(request("").env.PASSWORD).toBase64() });
    assert(!JSON.stringify(await send(`${JOBS}/first`)).includes("ssword-"));
    assertEquals(
      (await createSecrets(operator.transport).list({ namespace: JOB_NAMESPACE, ...options })).items,
      [],
    );

    const body = JSON.stringify({ metadata: { name: "host" }, spec: { ...spec, hostPID: true } });
    const headers = { "content-type": "application/json" };
    assertStringIncludes(
      (await send(`${CORE}/pods`, { method: "POST", headers, body })).message,
      "PodSecurity",
    );
  });

  await t.step(
    "a copy's pod gets the image, placement, resources, metadata and user ID in the Helm values",
    async () => {
      const { jobs: values } = parse(await Deno.readTextFile(`${CHART}/ci/everything-values.yaml`));
      await post(kube, `${CORE}/secrets`, { metadata: { name: values.pullSecrets[0] } });
      for (const [name, id] of [["chosen", 1000680000], ["assigned", undefined]] as const) {
        await (await jobsOfChart(`--set=runAsUser=${id ?? null}`)).start(request(name), options);
        const { metadata: { labels: { team }, annotations }, spec } = await podFor(name);
        const [annotation] = Object.keys(values.podAnnotations) as [string];
        const actual = {
          ...spec,
          image: spec.containers[0].image.replace(/:17$/, ":{major}"),
          pullSecrets: spec.imagePullSecrets.map(({ name }: Manifest) => name),
          podLabels: { team },
          podAnnotations: { [annotation]: annotations[annotation] },
          resources: spec.containers[0].resources,
        };
        for (const [key, value] of Object.entries(values)) assertEquals(actual[key], value);
        assertEquals([spec.securityContext.runAsUser, spec.securityContext.runAsNonRoot], [id, true]);
      }
    },
  );

  await t.step("a pod gets those of the operator's pull Secrets that exist in its namespace", async () => {
    const flag = "--set=image.pullSecrets={present,absent}";
    const role = (await renderChart(flag)).find(({ kind, metadata }) =>
      kind === "Role" && metadata.namespace === JOB_NAMESPACE
    )!;
    assertEquals(role.rules.flatMap(({ resourceNames = [] }) => resourceNames), ["present", "absent"]);
    await post(kube, `${CORE}/secrets`, { metadata: { name: "present" } });
    await (await jobsOfChart(flag, "--set-json=jobs.pullSecrets=[]")).start(request("private"), options);
    assertEquals((await podFor("private")).spec.imagePullSecrets, [{ name: "present" }]);
  });

  await t.step("a class's image takes precedence over the chart's", async () => {
    await (await jobsOfChart()).start({ ...request("own-image"), image: "mirror/pg:{major}-x" }, options);
    assertEquals((await podFor("own-image")).spec.containers[0].image, "mirror/pg:17-x");
  });

  await t.step("a quota on limits.cpu admits a copy's pod once the Helm values set that limit", async () => {
    const hard = { "limits.cpu": "4" };
    await post(kube, `${CORE}/resourcequotas`, { metadata: { name: "cpu" }, spec: { hard } });
    await setStatus(`${CORE}/resourcequotas/cpu`, { hard, used: { "limits.cpu": "0" } });
    const admit = async (name: string) => {
      const body = JSON.stringify(await podFor(name));
      const headers = { "content-type": "application/json" };
      return (await send(`${CORE}/pods?dryRun=All`, { method: "POST", headers, body })).message;
    };
    await jobs.start(request("unlimited"), options);
    await eventually(
      "the quota applies",
      async () => /limits\.cpu/.test(await admit("unlimited")),
      30_000,
      100,
    );
    assertEquals(await admit("chosen"), undefined);
    await send(`${CORE}/resourcequotas/cpu`, { method: "DELETE" });
    await eventually("the quota is gone", async () => await admit("unlimited") === undefined, 30_000, 100);
  });

  await t.step("the operator's token runs Jobs in no other namespace, and gets no token there", async () => {
    for (const namespace of [SYSTEM, "team-a"]) {
      await assertFails(
        createJobs(operator.transport, namespace).start(request("stray"), options),
        "forbidden",
      );
      // The start would also fail if only the Job's Secret were refused.
      const target = { group: "batch", resource: "jobs", namespace };
      assertEquals(await allowedVerbs(kube, `${SYSTEM}:${NAME}`, target), []);
    }
    const annotations = { "kubernetes.io/service-account.name": "default" };
    const metadata = { namespace: JOB_NAMESPACE, name: "token", annotations };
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

  const streaming = createJobs(operator.transport, JOB_NAMESPACE, { streamerImage: "operator" });
  const streamerEnv = { KEY: "bucket" };

  await t.step(
    "a streamer runs the operator's image, and shares only a folder with the program",
    async () => {
      const ofChart = await jobsOfChart(
        "--set=image.repository=own,image.tag=v1,image.digest=,image.pullPolicy=Never",
      );
      await ofChart.start({ ...request("backup"), streamerEnv }, options);
      const { containers: [program, streamer], shareProcessNamespace } = (await podFor("backup")).spec;
      assertEquals([streamer.image, streamer.imagePullPolicy, shareProcessNamespace], [
        "own:v1",
        "Never",
        undefined,
      ]);
      const keysOf = async ({ envFrom: [{ secretRef }] }: Manifest) =>
        Object.keys((await send(`${CORE}/secrets/${secretRef.name}`)).data);
      assertEquals([await keysOf(program), await keysOf(streamer)], [["PASSWORD"], ["KEY"]]);
      assertEquals(streamer.volumeMounts, program.volumeMounts.slice(1));
    },
  );

  await t.step("a Job with a streamer needs both programs, and reports the root cause", async () => {
    for (const [index, [program, streamer, { message: part = "", ...expected }]] of PAIRS.entries()) {
      const name = `pair-${index}`;
      await streaming.start({ ...request(name), streamerEnv }, options);
      await post(kube, `${CORE}/pods`, await podFor(name));
      const [first] = container(program).containerStatuses;
      const containerStatuses = [first, { ...first, name: "streamer", state: streamer }];
      await setStatus(`${CORE}/pods/${name}`, { containerStatuses });
      const { message = "", ...state } = (await jobs.get(name, options))!;
      assertEquals(state, expected, name);
      assertStringIncludes(message, part);
    }
  });

  await t.step(
    "a pod that the cluster ends is a disruption, unless it shows a failure of its own",
    async () => {
      for (
        const [index, [what, [fate, program, streamer, failure]]] of Object.entries(DISRUPTIONS).entries()
      ) {
        const name = `disrupted-${index}`;
        await streaming.start({ ...request(name), streamerEnv }, options);
        const { metadata, spec } = await podFor(name);
        // Without a kubelet, a deleted pod stays only if it has a node.
        await post(kube, `${CORE}/pods`, { metadata, spec: { ...spec, nodeName: "node" } });
        const [first] = container(program).containerStatuses;
        const containerStatuses = [first, { ...first, name: "streamer", state: streamer }];
        await setStatus(`${CORE}/pods/${name}`, { containerStatuses, ...(fate !== "deleted" && fate) });
        if (fate === "deleted") await send(`${CORE}/pods/${name}`, { method: "DELETE" });
        const state = await jobs.get(name, options);
        assertEquals([state?.phase, state?.failure], ["Failed", failure], what);
        await send(`${CORE}/pods/${name}?gracePeriodSeconds=0`, { method: "DELETE" });
      }
    },
  );

  await t.step("a Job without a pod is pending until it has had one, or its time is up", async () => {
    await jobs.start(request("refused"), options);
    await assertState("refused", "Pending");
    const { metadata: { uid } } = await send(`${JOBS}/refused`);
    await post(kube, `${CORE}/events`, {
      metadata: { name: "refused" },
      involvedObject: { kind: "Job", namespace: JOB_NAMESPACE, name: "refused", uid },
      reason: "FailedCreate",
      message: "exceeded quota",
    });
    await assertState("refused", "Blocked", "exceeded quota");
    const conditions = [{ type: "FailureTarget", status: "True", reason: "DeadlineExceeded" }];
    await setStatus(`${JOBS}/refused`, { conditions });
    await assertState("refused", "Failed", "DeadlineExceeded");

    await startWithPod("lost");
    await setStatus(`${JOBS}/lost`, { active: 1 });
    await assertState("lost", "Pending");
    await send(`${CORE}/pods/lost`, { method: "DELETE" });
    assertEquals((await jobs.get("lost", options))?.failure, "disrupted");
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
