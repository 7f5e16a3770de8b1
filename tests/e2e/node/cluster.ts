/**
 * The cluster that the tests in this folder share, and what they install in it. The files run one after another.
 * Each asks for the installation that it needs, and deletes its own resources.
 */
import { OPERATOR_VERSION } from "../../../tools/release/versions.ts";
import { client } from "../deploy/support.ts";
import { awaitCrdDeletion } from "../support/crd.ts";
import { CHART, helm, installManifest, ROOT, succeeds } from "../support/helm.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import { Kube } from "../support/kube.ts";
import { classReaches, until } from "../support/namespace.ts";

/** The operator's image, which must be on the cluster's nodes. */
export const IMAGE = `${NAME}:${OPERATOR_VERSION}`;
/** The tag of a second build of the image, which must be on the nodes too. */
export const REBUILT_TAG = "rebuilt";
/** Whether the tests run on the node of node.sh, and so share its network. */
export const ON_TEST_NODE = Deno.env.has("TEST_NODE");
/** Where pods reach an S3 server in the test's process. The address is the test node's, in its private network. */
export const S3_ADDRESS = ["172.30.0.2", 9000] as const;
/** Long enough for a cluster to pull an image. */
export const POD_TIMEOUT_MS = 180_000;

const POSTGRES_MAJORS = [15, 17] as const;
/** The hosts of the servers that {@linkcode addPostgres} can start. */
const POSTGRES_HOSTS = POSTGRES_MAJORS.map((major) => `postgres-${major}.${SYSTEM}.svc:5432`);

/** Connects to the cluster of `TEST_KUBECONFIG`. The tests are destructive, so there is no default. */
export function connect(): Promise<Kube> {
  const kubeconfig = Deno.env.get("TEST_KUBECONFIG");
  if (!kubeconfig) {
    throw new Error(
      "TEST_KUBECONFIG is not set. Run `deno task test:node`, or see docs/contributing/testing.md to use kind.",
    );
  }
  return Kube.connect(kubeconfig);
}

/** Installs or upgrades the chart, and waits for the rollout. The pods keep running if the flags are unchanged. */
export async function installChart(kube: Kube, ...flags: string[]): Promise<void> {
  const release = [NAME, CHART, `--namespace=${SYSTEM}`, "--create-namespace"];
  await succeeds(
    helm(["upgrade", "--install", ...release, `--set=allowNet={${POSTGRES_HOSTS}}`, ...flags], kube),
  );
  await rollout(kube, NAME);
}

/** Waits until a Deployment in the operator's namespace has only its new pods, and they are ready. */
async function rollout(kube: Kube, name: string): Promise<void> {
  await client(kube).ok(`rollout status deployment/${name} -n ${SYSTEM} --timeout=${POD_TIMEOUT_MS}ms`);
}

/**
 * Starts a copy of the quickstart's server unless it runs, and returns the name of its class once that is Ready.
 * The Deployment, Service and Secret in the operator's namespace have the same name. Needs a running operator.
 */
export async function addPostgres(kube: Kube, major: typeof POSTGRES_MAJORS[number]): Promise<string> {
  const name = `postgres-${major}`;
  const apply = (file: string) => {
    const stdin = Deno.readTextFileSync(`${ROOT}examples/quickstart/${file}.yaml`)
      .replace(/trial-postgres|(?<=name: )trial$/gm, name).replace(/(?<=image: postgres:)\d+/, `${major}`);
    return succeeds(kube.kubectlWith({ stdin }, "apply", "-f-"));
  };
  await apply("postgres");
  await rollout(kube, name);
  await apply("class");
  await classReaches(kube, name, "Ready", "True/Available");
  return name;
}

/** Removes the operator, its namespace and its CRDs, and whatever a failed test has left of their resources. */
export async function uninstall(kube: Kube): Promise<void> {
  const admin = client(kube);
  await succeeds(helm(["uninstall", NAME, `--namespace=${SYSTEM}`, "--ignore-not-found"], kube));
  const stdin = await installManifest();
  await succeeds(kube.kubectlWith({ stdin }, "delete", "-f-", "--ignore-not-found", "--wait=false"));
  await admin.ok(`delete -f ${ROOT}examples/quickstart/app.yaml --ignore-not-found`);
  await admin.ok("delete rolebinding externaldatabase-secrets --ignore-not-found");
  await admin.ok("delete secrets -A -l db.my.domain/uid");
  const isGone = async () => {
    // No operator is left to remove finalizers. These commands fail once the CRD is gone.
    for (const kind of ["externaldatabases", "externaldatabaseclasses"]) {
      const { stdout: stdin } = await admin.run(`get ${kind} -A -o json`);
      if (stdin) {
        await kube.kubectlWith(
          { stdin },
          "patch",
          "-f-",
          "--type=merge",
          '-p={"metadata":{"finalizers":null}}',
        );
      }
    }
    return await admin.ok(`get -f ${ROOT}crds --ignore-not-found -o name`) === "";
  };
  await awaitCrdDeletion(kube, until("the CRDs are gone", isGone, POD_TIMEOUT_MS));
  await admin.ok(`wait --for=delete namespace/${SYSTEM} --timeout=${POD_TIMEOUT_MS}ms`);
}
