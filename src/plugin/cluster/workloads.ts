/**
 * Finds the Deployments, StatefulSets and DaemonSets that use a resource's Secrets.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";

/** The kinds of workload that the plugin can restart, as kubectl names their resources. */
export const WORKLOAD_RESOURCES = ["deployments.apps", "statefulsets.apps", "daemonsets.apps"] as const;

interface Named {
  readonly name?: string;
}

interface Container {
  readonly env?: readonly { readonly valueFrom?: { readonly secretKeyRef?: Named } }[];
  readonly envFrom?: readonly { readonly secretRef?: Named }[];
}

interface PodSpec {
  readonly containers: readonly Container[];
  readonly initContainers?: readonly Container[];
  readonly volumes?: readonly {
    readonly secret?: { readonly secretName?: string };
    readonly projected?: { readonly sources?: readonly { readonly secret?: Named }[] };
  }[];
}

/** The fields of a Deployment, StatefulSet or DaemonSet that the plugin reads. */
export interface Workload {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly paused?: boolean;
    readonly updateStrategy?: {
      readonly type?: string;
      readonly rollingUpdate?: { readonly partition?: number };
    };
    readonly template: { readonly spec: PodSpec };
  };
}

/** Workloads of one namespace, as far as the caller can see. */
export interface VisibleWorkloads {
  readonly workloads: readonly Workload[];
  /** The kinds of workload that the caller may not list. */
  readonly hidden: readonly string[];
}

/** Returns those of a namespace's workloads that use the Secret of any of the resource's users. */
export function workloadsOf({ status }: ExternalDatabase, all: readonly Workload[]): Workload[] {
  const secrets = [status?.binding ?? [], status?.userBindings ?? []].flat().map(({ name }) => name);
  return all.filter(({ spec }) => secretsOf(spec.template.spec).some((name) => secrets.includes(name)));
}

function secretsOf({ containers, initContainers = [], volumes = [] }: PodSpec): string[] {
  const variables = [...initContainers, ...containers].flatMap(({ env = [], envFrom = [] }) => [
    ...env.map(({ valueFrom }) => valueFrom?.secretKeyRef?.name),
    ...envFrom.map(({ secretRef }) => secretRef?.name),
  ]);
  const files = volumes.flatMap(({ secret, projected }) => [
    secret?.secretName,
    ...(projected?.sources ?? []).map((source) => source.secret?.name),
  ]);
  return [...variables, ...files].filter((name) => name !== undefined);
}

/** Returns the name by which kubectl finds a workload, such as `deployment/shop`. */
export function referenceTo({ kind, metadata }: Workload): string {
  return `${kind.toLowerCase()}/${metadata.name}`;
}

/** Says why a rollout would not replace all pods of a workload. Returns `undefined` if it would. */
export function rolloutBlocker({ spec: { paused, updateStrategy } }: Workload): string | undefined {
  if (paused) return "it is paused";
  if (updateStrategy?.type === "OnDelete") return "its update strategy is OnDelete";
  return updateStrategy?.rollingUpdate?.partition ? "its update strategy has a partition" : undefined;
}
