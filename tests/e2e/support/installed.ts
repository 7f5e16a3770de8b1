/** Installs the operator with Helm in a test cluster and runs it. */
import { assert, assertEquals, assertNotMatch } from "@std/assert";
import type { Child } from "../../support/subprocess.ts";
import { startDeployed } from "./deployed.ts";
import { applyAll, CHART, helm, succeeds } from "./helm.ts";
import { type Kube, startKube } from "./kube.ts";
import { Namespace } from "./namespace.ts";

/** The namespace that the operator is installed in. */
export const SYSTEM = "externaldatabase-system";
/** The name of the release, its Deployment and its ServiceAccount. */
export const NAME = "externaldatabase-operator";
/** The namespace of the Jobs that transfer data. */
export const JOB_NAMESPACE = `${NAME}-jobs`;
/** Tenant namespaces. */
export const NAMESPACES = ["team-a", "team-b", "elsewhere"];
/** Matches the errors with which Kubernetes and Deno deny access. */
export const PERMISSION_ERROR = /forbidden|NotCapable|Requires \w+ access|allowNet/i;

const CLOUD_HOST = "db.cloud.example:443";
/** The Helm flag that makes the test cloud the shorthand class. */
export const HTTP_PROVIDER = `--set=provider=http,http.url=http://${CLOUD_HOST}`;

/** Starts a cluster with the tenant namespaces. The caller must stop it. */
export async function startTenantKube(): Promise<Kube> {
  const kube = await startKube();
  await applyAll(
    kube,
    NAMESPACES.map((name) => ({ apiVersion: "v1", kind: "Namespace", metadata: { name } })),
  );
  return kube;
}

/** Installs or upgrades the release and starts its operator. The caller must stop the process. */
export async function installOperator(kube: Kube, cloudUrl: string, ...flags: string[]): Promise<Child> {
  await succeeds(
    helm(["upgrade", "--install", NAME, CHART, "-n", SYSTEM, "--create-namespace", ...flags], kube),
  );
  const operator = await startDeployed(kube, SYSTEM, NAME, { [CLOUD_HOST]: new URL(cloudUrl).host });
  try {
    await operator.line((line) => line.includes('"OperatorConnecting"'));
    return operator;
  } catch (error) {
    await operator.end();
    throw error;
  }
}

/** Applies a resource, waits until it is Ready, and checks that it has a connection Secret. */
export async function createDatabase(kube: Kube, namespace: string, name: string): Promise<void> {
  const ns = new Namespace(kube, namespace);
  await ns.provision(name, { connectionSecretRef: {} });
  assert(await ns.secret(`${name}-connection`));
}

/** Stops the operator, and asserts that it exits normally and was never denied access. */
export async function assertCleanExit(operator: Child): Promise<void> {
  operator.kill("SIGTERM");
  assertEquals([await operator.code(), operator.err], [0, ""]);
  assertNotMatch(operator.out, PERMISSION_ERROR);
}
