/** Runs the operator as a local process with the arguments, environment and permissions of its Deployment. */
import { assertEquals } from "@std/assert";
import { startOperator } from "../../support/operator_process.ts";
import type { Child } from "../../support/subprocess.ts";
import { accountKubeconfig } from "./account.ts";
import type { Kube } from "./kube.ts";
import type { Manifest } from "./helm.ts";
import type { OperatorJobs } from "./local_jobs.ts";
import { freePorts } from "./process.ts";

/** Resolves a container's variables as a kubelet would, and replaces cluster addresses with local addresses. */
function resolveContainer(deployment: Manifest, addresses: Readonly<Record<string, string>>) {
  const [container] = deployment.spec.template.spec.containers;
  const localize = (text: string) =>
    Object.entries(addresses).reduce((result, [from, to]) => result.replaceAll(from, to), text);
  const fields: Manifest = {
    "metadata.name": "operator-0",
    "metadata.namespace": deployment.metadata.namespace,
  };
  const env: Record<string, string> = {};
  for (const { name, value, valueFrom } of container.env) {
    env[name] = localize(value ?? fields[valueFrom.fieldRef.fieldPath]);
  }
  const expand = (args: string[]) =>
    args.map((arg) => localize(arg).replace(/\$\((\w+)\)/g, (match, name) => env[name] ?? match));
  return { command: expand(container.command), args: expand(container.args), env };
}

/**
 * Starts the operator of an installed Deployment. `hosts` maps each provider's `host:port` to its local address.
 * `jobs` replaces the Deployment's Jobs, which need a node.
 */
export async function startDeployed(
  kube: Kube,
  namespace: string,
  name: string,
  hosts: Readonly<Record<string, string>> = {},
  jobs?: OperatorJobs,
): Promise<Child> {
  const response = await kube.fetch(`/apis/apps/v1/namespaces/${namespace}/deployments/${name}`);
  const deployment = await response.json();
  if (!response.ok) throw new Error(`Cannot read Deployment "${name}": ${deployment.message}`);
  const { command, args, env } = resolveContainer(deployment, {
    ...hosts,
    "kubernetes.default.svc:443": new URL(kube.url).host,
    "0.0.0.0:8080": `127.0.0.1:${freePorts(1)[0]}`,
  });
  // A kubeconfig with the ServiceAccount's token replaces the in-cluster configuration.
  delete env.KUBERNETES_SERVICE_HOST;
  const kubeconfig = await accountKubeconfig(
    kube,
    namespace,
    deployment.spec.template.spec.serviceAccountName,
  );
  const permissions = command.filter((flag) => /^--(allow|ignore)-/.test(flag))
    .map((flag) => flag.startsWith("--allow-read=") ? `${flag},${kube.dir}` : flag);
  const [subcommand, ...flags] = args;
  assertEquals(subcommand, "start");
  if (jobs === undefined) return startOperator(kubeconfig, flags, { permissions, env });
  delete env.EDB_JOB_NAMESPACE;
  return startOperator(kubeconfig, [...flags, jobs.flag], {
    ...jobs.launch,
    env: { ...env, ...jobs.launch.env },
  });
}
