/**
 * Implements {@linkcode Jobs} for a Kubernetes API server.
 *
 * @module
 */
import {
  BatchV1Api,
  CoreV1Api,
  type V1Container,
  type V1ContainerStateTerminated,
  type V1ContainerStatus,
  V1Job,
  V1JobStatus,
  type V1Pod,
  type V1PodSpec,
  type V1Secret,
} from "@kubernetes/client-node";
import { MANAGED_BY, OPERATOR_NAME } from "../../api/constants.ts";
import { describeExit, LOGGING_IN, signalOf } from "../job_messages.ts";
import { type Exits, outcomeOf, successOf } from "../job_outcome.ts";
import {
  EXIT_PEER_FAILED,
  FINISHED_JOB_SECONDS,
  type JobRequest,
  type Jobs,
  type JobState,
  type PodSettings,
} from "../jobs_port.ts";
import { ignoreNotFound, KubeError, type RequestOptions } from "../port.ts";
import { streamerFlags } from "../streamer_flags.ts";
import type { Transport } from "../transport/transport.ts";
import { apiConfiguration, send, type Via } from "./request.ts";

/** The name of the ServiceAccount that the Helm chart creates, and of the application in labels. */
const APPLICATION = "externaldatabase-transfer";
/** The chart's admission policy admits this type only in the namespace of the Jobs. */
const SECRET_TYPE = "db.my.domain/transfer";
const NOBODY = 65532;
const OFFICIAL_IMAGE = "docker.io/library/postgres:{major}";
const READY_FILE = "/tmp/ready";
const RESULT_FILE = "/dev/termination-log";
const STREAM_DIR = "/stream";
/** Deno opens a file in /dev only with all permissions. */
const STREAMER_RESULT_FILE = "/termination-log";
/** The names of the containers. */
const PROGRAM = "transfer";
const STREAMER = "streamer";
/** The reasons for which a healthy container waits. */
const STARTING_REASONS = ["ContainerCreating", "PodInitializing"];
/** The reasons of a pod that the kubelet has ended for its node's shutdown, or to make room for a critical pod. */
const DISRUPTION_REASONS = ["Terminated", "NodeShutdown", "Preempting"];
/** The reasons of a container whose end nobody saw, as after a reboot. Its exit code is made up. */
const UNSEEN_END_REASONS = ["Unknown", "ContainerStatusUnknown"];
const RESOURCES = { requests: { cpu: "100m", memory: "128Mi" }, limits: { memory: "1Gi" } };

/** Creates a client for the Jobs in `namespace`. */
export function createJobs(transport: Transport, namespace: string, pod: PodSettings = {}): Jobs {
  const batch = new BatchV1Api(apiConfiguration(transport));
  const core = new CoreV1Api(apiConfiguration(transport));
  const sender =
    (name: string, { signal }: RequestOptions) =>
    <T>(verb: string, doing: string, work: (via: Via) => Promise<T>) => {
      return send(transport, { verb, action: `${doing} the Job ${namespace}/${name}`, signal }, work);
    };
  return {
    async start(request, options) {
      const call = sender(request.name, options);
      const target = { namespace, fieldManager: OPERATOR_NAME };
      // The kubelet warns of a missing pull Secret even if it needs none.
      const pullSecrets: string[] = [];
      for (const name of pod.pullSecrets ?? []) {
        const read = (via: Via) => core.readNamespacedSecret({ namespace, name }, via);
        if (await mayExist(call("get", "Reading a pull Secret of", read))) pullSecrets.push(name);
      }
      const job = { ...target, body: jobFor(request, { ...pod, pullSecrets }) };
      const created = await call("create", "Creating", (via) => batch.createNamespacedJob(job, via));
      for (const body of secretsFor(request, uidOf(created))) {
        const secret = { ...target, body };
        await call("create", "Creating the Secret of", (via) => core.createNamespacedSecret(secret, via));
      }
    },
    async get(name, options) {
      const call = sender(name, options);
      const job = await call("get", "Reading", (via) => batch.readNamespacedJob({ namespace, name }, via))
        .catch(ignoreNotFound);
      if (job === undefined) return undefined;
      // Selecting by UID excludes the pod and the Events of an earlier Job with the same name.
      const ofJob = {
        namespace,
        labelSelector: `batch.kubernetes.io/controller-uid=${uidOf(job)}`,
        limit: 1,
      };
      const pods = await call("list", "Reading the pod of", (via) => core.listNamespacedPod(ofJob, via));
      const state = stateOf(job, pods.items[0]);
      if (state !== undefined) return state;
      // Only an Event tells why a quota or an admission controller refused the pod.
      const fieldSelector = `involvedObject.uid=${uidOf(job)},reason=FailedCreate`;
      const list = (via: Via) => core.listNamespacedEvent({ namespace, fieldSelector, limit: 16 }, via);
      const events = await call("list", "Reading the Events of", list);
      const refusal = events.items.at(-1)?.message;
      return refusal
        ? blocked(refusal)
        : { phase: "Pending", message: "Kubernetes has not created the pod yet" };
    },
    async delete(name, options) {
      // By default, Kubernetes orphans the dependents of a Job.
      const body = { propagationPolicy: "Background" };
      const work = (via: Via) => batch.deleteNamespacedJob({ namespace, name, body }, via);
      await sender(name, options)("delete", "Deleting", work).catch(ignoreNotFound);
    },
  };
}

/** Returns whether a read has found its object, or lacks the permission to tell. */
async function mayExist(read: Promise<unknown>): Promise<boolean> {
  try {
    return await read.catch(ignoreNotFound) !== undefined;
  } catch (error) {
    if (error instanceof KubeError && error.kind === "forbidden") return true;
    throw error;
  }
}

function uidOf({ metadata }: V1Job): string {
  if (!metadata?.uid) throw new KubeError("server", "The API server returned a Job without a UID");
  return metadata.uid;
}

function jobFor(request: JobRequest, pod: PodSettings): V1Job {
  const { name, resource, streamerEnv, deadlineSeconds } = request;
  const {
    image = OFFICIAL_IMAGE,
    streamerImage,
    streamerPullPolicy,
    pullSecrets,
    podLabels,
    podAnnotations,
    resources = RESOURCES,
    runAsUser = NOBODY,
    ...placement
  } = pod;
  const program = programFor(request, image);
  const containers = streamerEnv
    ? [program, streamerFor(name, streamerImage, streamerPullPolicy)].map(withSharedFolder)
    : [program];
  const volumes = streamerEnv ? ["tmp", "stream"] : ["tmp"];
  const labels = { ...podLabels, "app.kubernetes.io/name": APPLICATION, [MANAGED_BY]: OPERATOR_NAME };
  const annotations = { "db.my.domain/transfer-for": `${resource.namespace}/${resource.name}` };
  return {
    metadata: { name, labels, annotations },
    spec: {
      // Without both settings, the Job controller can start a second pod while the first is terminating.
      backoffLimit: 0,
      podReplacementPolicy: "Failed",
      activeDeadlineSeconds: deadlineSeconds,
      ttlSecondsAfterFinished: FINISHED_JOB_SECONDS,
      template: {
        // A service mesh's sidecar would keep the pod running, and would bring credentials of its own.
        metadata: {
          labels: { ...labels, "sidecar.istio.io/inject": "false" },
          annotations: { ...podAnnotations, ...annotations, "linkerd.io/inject": "disabled" },
        },
        spec: {
          ...placement as Partial<V1PodSpec>,
          ...(pullSecrets && { imagePullSecrets: pullSecrets.map((name) => ({ name })) }),
          restartPolicy: "Never",
          terminationGracePeriodSeconds: 5,
          serviceAccountName: APPLICATION,
          automountServiceAccountToken: false,
          enableServiceLinks: false,
          securityContext: {
            runAsNonRoot: true,
            ...(runAsUser !== null && { runAsUser, runAsGroup: runAsUser }),
            seccompProfile: { type: "RuntimeDefault" },
          },
          volumes: volumes.map((name) => ({ name, emptyDir: { sizeLimit: "256Mi" } })),
          containers: containers.map((container) => ({
            ...container,
            resources,
            securityContext: {
              allowPrivilegeEscalation: false,
              readOnlyRootFilesystem: true,
              capabilities: { drop: ["ALL"] },
            },
          })),
        },
      },
    },
  };
}

function programFor(request: JobRequest, defaultImage: string): V1Container {
  const { name, image = defaultImage, major, command, deadlineSeconds, waitsWhenReady } = request;
  // Each failed probe is a Warning. So this one waits, and only a program that cannot end before it gets one.
  // Unlike a readiness probe, it stops after its first success, so a busy pod never looks pending again.
  const startupProbe = {
    exec: { command: ["bash", "-c", `until [ -e ${READY_FILE} ]; do sleep 0.1; done`] },
    periodSeconds: 1,
    timeoutSeconds: deadlineSeconds,
  };
  return {
    name: PROGRAM,
    image: image.replaceAll("{major}", String(major)),
    // The kubelet expands $(NAME), and turns $$ into $. It does not expand the values of `envFrom`.
    command: command.map((argument) => argument.split("$").join("$$")),
    env: [{ name: "READY_FILE", value: READY_FILE }, { name: "RESULT_FILE", value: RESULT_FILE }],
    envFrom: [{ secretRef: { name } }],
    ...(waitsWhenReady && { startupProbe }),
    volumeMounts: [{ name: "tmp", mountPath: "/tmp" }],
  };
}

/** The API server refuses the Job if there is no image. */
function streamerFor(job: string, image = "", imagePullPolicy?: string): V1Container {
  const flags = [...streamerFlags([STREAM_DIR, STREAMER_RESULT_FILE]), `--allow-read=${STREAM_DIR}`];
  return {
    name: STREAMER,
    image,
    ...(imagePullPolicy && { imagePullPolicy }),
    command: ["deno", "run", "--cached-only", ...flags, "main.ts", "stream"],
    env: [{ name: "RESULT_FILE", value: STREAMER_RESULT_FILE }],
    envFrom: [{ secretRef: { name: `${job}.${STREAMER}` } }],
    terminationMessagePath: STREAMER_RESULT_FILE,
  };
}

function withSharedFolder({ env = [], volumeMounts = [], ...container }: V1Container): V1Container {
  return {
    ...container,
    env: [...env, { name: "STREAM_DIR", value: STREAM_DIR }],
    volumeMounts: [...volumeMounts, { name: "stream", mountPath: STREAM_DIR }],
  };
}

/** The Secrets have no {@linkcode MANAGED_BY} label, because that label selects connection Secrets. */
function secretsFor({ name, env, streamerEnv }: JobRequest, uid: string): V1Secret[] {
  const ownerReferences = [{ apiVersion: "batch/v1", kind: "Job", name, uid }];
  const secrets = { [name]: env, ...(streamerEnv && { [`${name}.${STREAMER}`]: streamerEnv }) };
  return Object.entries(secrets).map(([name, stringData]) => ({
    metadata: { name, ownerReferences },
    type: SECRET_TYPE,
    immutable: true,
    stringData,
  }));
}

/** Returns `undefined` if the Job has not had a pod yet. The pod must have been read after the Job. */
function stateOf({ spec, status: job = {} }: V1Job, pod: V1Pod | undefined): JobState | undefined {
  const hasStreamer = spec?.template.spec?.containers.some(({ name }) => name === STREAMER);
  const names = hasStreamer ? [PROGRAM, STREAMER] : [PROGRAM];
  const exits = names.map((name) => containerOf(pod, name)?.state?.terminated);
  if (outcomeOf(exits)?.phase === "Succeeded" || job.succeeded) return successOf(exits);
  const failure = failureOf(job, pod, exits);
  if (failure !== undefined) return { phase: "Failed", ...failure };
  return pod && progressOf(pod);
}

function progressOf(pod: V1Pod): JobState {
  const blocker = blockerOf(pod);
  if (blocker !== undefined) return blocked(blocker);
  const { state: { running, terminated, waiting } = {}, started } = containerOf(pod, PROGRAM) ?? {};
  // A pod without a node is not blocked, because that is what makes an autoscaler add a node.
  const unscheduled = pod.status?.conditions?.find(({ type, status }) =>
    type === "PodScheduled" && status === "False"
  );
  const step = describe(unscheduled ?? waiting ?? containerOf(pod, STREAMER)?.state?.waiting);
  if (step !== undefined) return { phase: "Pending", message: step };
  if (started || terminated) return { phase: "Running" };
  return { phase: "Pending", message: running ? LOGGING_IN : "No node has started the pod yet" };
}

function blocked(message: string): JobState {
  return { phase: "Pending", message, isBlocked: true };
}

function blockerOf({ status }: V1Pod): string | undefined {
  const stuck = status?.containerStatuses?.map(({ state }) => state?.waiting)
    .find((waiting) => waiting?.reason && !STARTING_REASONS.includes(waiting.reason));
  return describe(stuck);
}

function containerOf(pod: V1Pod | undefined, container: string): V1ContainerStatus | undefined {
  return pod?.status?.containerStatuses?.find(({ name }) => name === container);
}

/** Returns the best explanation of a Job that has failed, or `undefined` if it has not. */
function failureOf(
  job: V1JobStatus,
  pod: V1Pod | undefined,
  exits: Exits<V1ContainerStateTerminated>,
): Omit<JobState, "phase"> | undefined {
  const status = pod?.status ?? {};
  const failure = job.conditions?.find(({ type, status }) =>
    (type === "Failed" || type === "FailureTarget") && status === "True"
  );
  // If Kubernetes stopped the program, its reason explains more than the program's last words.
  if (failure?.reason === "DeadlineExceeded") return { message: describe(failure) };
  const disruption = disruptionOf(job, pod, exits);
  if (disruption !== undefined) {
    // A program that has failed by itself, for example on a full disk, would fail in another pod too.
    const own = exits.filter(isOwnFailure);
    return own.length > 0
      ? outcomeOf(own, describeTermination)
      : { message: disruption, failure: "disrupted" };
  }
  if (status.phase === "Failed" && status.reason) return { message: describe(status) };
  const outcome = outcomeOf(exits, describeTermination);
  if (outcome !== undefined) return outcome;
  return failure || status.phase === "Failed" ? { message: describe(failure) } : undefined;
}

/** Returns how the cluster has taken the pod away, if it has. */
function disruptionOf(
  job: V1JobStatus,
  pod: V1Pod | undefined,
  exits: Exits<V1ContainerStateTerminated>,
): string | undefined {
  const deleted = "The pod was deleted, for example by an autoscaler or a node drain";
  if (pod === undefined) return job.active || job.failed || job.terminating ? deleted : undefined;
  const { metadata, status = {} } = pod;
  const target = status.conditions?.find(({ type, status }) =>
    type === "DisruptionTarget" && status === "True"
  );
  if (status.phase === "Failed" && status.reason) {
    // Without the condition, `Evicted` means that the pod has exceeded a limit of its own.
    return target || DISRUPTION_REASONS.includes(status.reason) ? describe(status) : undefined;
  }
  if (metadata?.deletionTimestamp || (target && status.phase === "Failed")) {
    return describe(target) ?? deleted;
  }
  const isLost = exits.some((exit) => UNSEEN_END_REASONS.includes(exit?.reason ?? ""));
  return isLost ? "The pod's node has lost its containers, for example in a reboot" : undefined;
}

/** A disruption ends a program with a signal, and the Job's other program then fails because of that. */
function isOwnFailure(exit: V1ContainerStateTerminated | undefined): boolean {
  if (exit === undefined || UNSEEN_END_REASONS.includes(exit.reason ?? "")) return false;
  if (exit.reason === "OOMKilled") return true;
  return ![0, EXIT_PEER_FAILED].includes(exit.exitCode) && signalOf(exit.exitCode) === undefined;
}

function describeTermination({ reason = "Error", exitCode, message }: V1ContainerStateTerminated): string {
  const exit = describeExit(exitCode, message);
  if (reason === "OOMKilled") {
    return `OOMKilled: ${exit}. Ask an administrator to raise the memory limit in the Helm value jobs.resources.`;
  }
  return reason === "Error" ? exit : `${reason}: ${exit}`;
}

function describe(cause: { reason?: string; message?: string } | undefined): string | undefined {
  return [cause?.reason, cause?.message].filter(Boolean).join(": ") || undefined;
}
