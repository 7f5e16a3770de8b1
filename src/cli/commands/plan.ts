/**
 * The `plan` command, which shows what the operator would do and why. It only reads from the cluster and
 * providers.
 *
 * @module
 */
import { type ExternalDatabase, keyText } from "../../api/schema.ts";
import type { Clock } from "../../util/clock.ts";
import type { Random } from "../../util/random.ts";
import { createClasses } from "../../kube/client/classes.ts";
import { createCluster } from "../../kube/client/cluster.ts";
import { type ClusterConfig, loadClusterConfig } from "../../kube/config/load.ts";
import { type Cluster, KubeError } from "../../kube/port.ts";
import { createSecrets } from "../../kube/client/secrets.ts";
import { Transport } from "../../kube/transport/transport.ts";
import { Accounts } from "../plan/accounts.ts";
import { Forecast, type PlanInput } from "../plan/forecast.ts";
import { ForecastCluster } from "../plan/forecast_cluster.ts";
import { Applier, type Manifests, readManifests, validateName } from "../plan/manifests.ts";
import { findOperatorNamespace } from "../plan/operator_namespace.ts";
import { planText } from "../plan/text.ts";
import type { Plan, PlannedAction, PlannedResource } from "../plan/types.ts";
import { createProvider } from "../../providers/index.ts";
import { createFlagProvider } from "../flags/provider.ts";
import type { Reason } from "../../statechart/vocabulary.ts";
import type { PlanOptions } from "../flags/plan.ts";

/** Dependencies of {@linkcode runPlan}. */
export interface PlanEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly signal: AbortSignal;
  readonly print: (text: string) => Promise<void>;
  /** Whether stdout is a terminal that supports color. */
  readonly terminal: boolean;

  /** Reads an environment variable. @default Deno.env.get */
  readonly env?: (name: string) => string | undefined;
}

/** The exit code if there are no changes. */
export const EXIT_NO_CHANGES = 0;
/** The exit code if a manifest is invalid or the plan is incomplete. */
export const EXIT_INVALID = 1;
/** The exit code if there are changes. */
export const EXIT_CHANGES = 2;

/** Condition reasons that mean the provider could not be read. */
const PROVIDER_UNREADABLE: ReadonlySet<string> = new Set<Reason>([
  "ProviderUnavailable",
  "Throttled",
  "Unauthorized",
  "CredentialsMissing",
]);

const PAGE_SIZE = 500;

/** Prints the plan and returns the exit code. */
export async function runPlan(options: PlanOptions, environment: PlanEnvironment): Promise<number> {
  const plan = await makePlan(options, environment);
  const text = options.output === "json"
    ? `${JSON.stringify(plan, null, 2)}\n`
    : planText(plan, environment.terminal);
  await environment.print(text);
  const isIncomplete = (resource: PlannedResource) => {
    if (resource.outcome !== "cannot") return resource.outcome === "invalid";
    const lacksProvider = resource.reason === "ClassMissing" && resource.class === null;
    return lacksProvider || PROVIDER_UNREADABLE.has(resource.reason);
  };
  if (plan.resources.some(isIncomplete)) return EXIT_INVALID;
  return plan.resources.some((r) => r.outcome === "change") ? EXIT_CHANGES : EXIT_NO_CHANGES;
}

async function makePlan(options: PlanOptions, environment: PlanEnvironment): Promise<Plan> {
  const { clock, random, signal, env = (name: string) => Deno.env.get(name) } = environment;
  const { start } = options;
  const config = await findCluster(options, clock, env);
  const transport = config && new Transport({ config, clock });
  try {
    const cluster = transport && createCluster(transport);
    const { manifests, skipped } = await readFiles(options, config);
    const clusterId = start.clusterId ?? await cluster?.clusterId({ signal }) ?? "none";
    let forecast: Forecast | undefined;
    const record = (action: PlannedAction) => forecast?.record(action);
    const providerOptions = { clock, random, timeoutMs: start.callTimeoutMs, caller: "plan", readOnly: true };
    let operatorNamespace = start.operatorNamespace ?? env("POD_NAMESPACE");
    const accounts = new Accounts({
      clock,
      provider: await createFlagProvider(start, providerOptions),
      provide: (request) => createProvider(request, providerOptions),
      classes: transport && createClasses(transport),
      ownNamespace: async () =>
        operatorNamespace ||= transport ? await findOperatorNamespace(transport, signal) : "default",
      callTimeoutMs: start.callTimeoutMs,
      concurrency: start.concurrency,
      ratePerSecond: start.rate,
      record,
      signal,
    });
    try {
      await accounts.readClasses();
      const inCluster = options.all && cluster !== undefined
        ? await listAll(cluster, start.namespaces, signal)
        : [];
      const { inputs, invalid } = await applyManifests(manifests, inCluster, cluster, environment);
      forecast = new Forecast({
        allowAdoption: start.allowAdoption,
        clock,
        random,
        log: { log: () => {} },
        cluster: new ForecastCluster({
          cluster,
          secrets: transport && createSecrets(transport),
          clusterId,
          record,
        }),
        accounts,
        clusterId,
        pollIntervalMs: start.pollIntervalMs,
        signal,
      });
      const planned = [...await forecast.plan(inputs.toSorted(byName)), ...invalid];
      const { info, error } = await accounts.flagAccount();
      return {
        formatVersion: 1,
        provider: { name: start.provider, account: info?.account ?? null, error: error?.message ?? null },
        cluster: config?.source ?? null,
        skipped,
        resources: planned.toSorted((a, b) => compare(a.namespace, b.namespace) || compare(a.name, b.name)),
      };
    } finally {
      await accounts.close();
    }
  } finally {
    transport?.close();
  }
}

/** Loads the cluster configuration. It is optional when only manifest files are planned. */
async function findCluster(
  { start, all }: PlanOptions,
  clock: Clock,
  env: (name: string) => string | undefined,
): Promise<ClusterConfig | undefined> {
  const configured = start.kubeconfig || start.context || env("KUBECONFIG") ||
    env("KUBERNETES_SERVICE_HOST") ||
    await Deno.stat(`${env("HOME")}/.kube/config`).catch(() => undefined);
  if (!configured && !all) return undefined;
  return await loadClusterConfig({ clock, kubeconfig: start.kubeconfig, context: start.context, env });
}

async function readFiles(
  { files, start }: PlanOptions,
  config: ClusterConfig | undefined,
): Promise<Manifests> {
  const namespace = start.namespaces[0] ?? config?.namespace ?? "default";
  const read: Manifests[] = [];
  for (const file of files) {
    const text = await readPath(file).catch((cause: unknown) => {
      throw new Error(`Cannot read --file ${JSON.stringify(file)}`, { cause });
    });
    read.push(readManifests(text, file, namespace));
  }
  const manifests = read.flatMap((r) => r.manifests);
  const seen = new Set<string>();
  for (const manifest of manifests) {
    const key = keyText(manifest);
    if (seen.has(key)) {
      throw new Error(`Found more than one manifest for ${JSON.stringify(key)}. Remove the duplicates.`);
    }
    seen.add(key);
  }
  return { manifests, skipped: read.reduce((sum, r) => sum + r.skipped, 0) };
}

async function readPath(path: string): Promise<string> {
  return path === "-" ? await new Response(Deno.stdin.readable).text() : await Deno.readTextFile(path);
}

async function listAll(
  cluster: Cluster,
  namespaces: readonly string[],
  signal: AbortSignal,
): Promise<ExternalDatabase[]> {
  const objects: ExternalDatabase[] = [];
  for (const namespace of namespaces.length === 0 ? [undefined] : namespaces) {
    let continueToken: string | undefined;
    do {
      const page = await cluster.list({ namespace, limit: PAGE_SIZE, continueToken, signal });
      objects.push(...page.items);
      continueToken = page.continueToken;
    } while (continueToken !== undefined);
  }
  return objects;
}

/** Applies the manifests in memory. Returns the resulting resources and the manifests that are invalid. */
async function applyManifests(
  manifests: Manifests["manifests"],
  inCluster: readonly ExternalDatabase[],
  cluster: Cluster | undefined,
  { clock, random, signal }: PlanEnvironment,
): Promise<{ readonly inputs: PlanInput[]; readonly invalid: PlannedResource[] }> {
  const inputs = new Map<string, PlanInput>(
    inCluster.map((object) => [keyText(object.metadata), { object, from: "cluster", live: true }]),
  );
  if (manifests.length === 0) return { inputs: [...inputs.values()], invalid: [] };
  const invalid: PlannedResource[] = [];
  const applier = new Applier({ clock, random });
  for (const manifest of manifests) {
    const { namespace, name, file } = manifest;
    // An invalid name must not end up in a request URL.
    const live = inputs.get(keyText(manifest))?.object ??
      (validateName(manifest) === undefined ? await find(cluster, manifest, signal) : undefined);
    const result = applier.apply(manifest, live);
    if (result.refused === undefined) {
      inputs.set(keyText(manifest), { object: result.object, from: file, live: live !== undefined });
      continue;
    }
    inputs.delete(keyText(manifest));
    invalid.push({
      namespace,
      name,
      uid: live?.metadata.uid ?? null,
      class: null,
      from: file,
      outcome: "invalid",
      actions: [],
      reason: "Invalid",
      message: result.refused,
    });
  }

  return { inputs: [...inputs.values()], invalid };
}

async function find(
  cluster: Cluster | undefined,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  signal: AbortSignal,
): Promise<ExternalDatabase | undefined> {
  try {
    return await cluster?.get({ namespace, name }, { signal });
  } catch (error) {
    if (error instanceof KubeError && error.kind === "notFound") return undefined;
    throw error;
  }
}

function byName({ object: a }: PlanInput, { object: b }: PlanInput): number {
  return compare(a.metadata.namespace, b.metadata.namespace) || compare(a.metadata.name, b.metadata.name);
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
