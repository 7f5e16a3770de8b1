/** Helpers for the installation tests. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { accountKubeconfig } from "../support/account.ts";
import { asList, helmBinary, type Manifest, ROOT, succeeds } from "../support/helm.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import type { Kube } from "../support/kube.ts";
import { run } from "../support/process.ts";

/** Creates an object and returns the API server's response. */
export async function post(kube: Kube, path: string, object: Manifest, headers = {}): Promise<Manifest> {
  const response = await kube.fetch(path, {
    method: "POST",
    headers: { "content-type": "application/json", ...headers },
    body: JSON.stringify(object),
  });
  const body = await response.json();
  assertEquals(response.status, 201, body.message);
  return body;
}

export const READS = ["get", "list", "watch"];
export const WRITES = ["create", "update", "patch", "delete", "deletecollection"];

/** Asks the API server what the ServiceAccount `NAMESPACE:NAME` may do with the resource attributes in `target`. */
export async function allowedVerbs(kube: Kube, account: string, target: object): Promise<string[]> {
  const path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
  const headers = { "Impersonate-User": `system:serviceaccount:${account}` };
  const allowed = [];
  for (const verb of [...READS, ...WRITES]) {
    const { status } = await post(kube, path, { spec: { resourceAttributes: { ...target, verb } } }, headers);
    if (status.allowed) allowed.push(verb);
  }
  return allowed;
}

/** Returns the Helm and kubectl commands of a page. */
export function documentedCommands(page: string): string[] {
  const lines = Deno.readTextFileSync(`${ROOT}${page}`).replaceAll("\\\n", "").split("\n");
  return lines.flatMap((line) => /^\s*(?:\$ )?((?:helm|kubectl) .*)/.exec(line)?.[1] ?? []);
}

/** Runs a Helm or kubectl command line from the repository root. */
export async function shell(kube: Kube, command: string): Promise<string> {
  const env = {
    KUBECONFIG: kube.kubeconfig,
    HOME: kube.dir,
    helm: await helmBinary(),
    kubectl: kube.kubectlBin,
  };
  const script = command.replace(/(?<=^|\$\()(helm|kubectl)\b/g, (program) => `"$${program}"`);
  return await succeeds(run("bash", ["-uc", script], { cwd: ROOT, env, timeoutMs: 180_000 }));
}

const BINDING = "servicebinding.io/postgresql";
const MARKER = { "db.my.domain/uid": "1234" };

/** Returns functions that run a kubectl command, split at spaces, as one user. */
export function client(kube: Kube, kubeconfig = kube.kubeconfig) {
  const run = (command: string, ...objects: unknown[]) =>
    kube.kubectlWith(
      { kubeconfig, ...(objects.length > 0 && { stdin: asList(objects) }) },
      ...command.split(" "),
    );
  return {
    run,
    ok: (command: string, ...objects: unknown[]) => succeeds(run(command, ...objects)),
    async denied(command: string, ...objects: unknown[]) {
      assertStringIncludes((await run(command, ...objects)).stderr, "ValidatingAdmissionPolicy", command);
    },
  };
}

function secret(name: string, type: string, labels = {}) {
  const annotations = { "kubernetes.io/service-account.name": "default" };
  return {
    apiVersion: "v1",
    kind: "Secret",
    type,
    metadata: { name, namespace: "kube-system", labels, annotations },
  };
}

/** Asserts that the admission policy lets the operator write only its own connection Secrets. */
export async function assertSecretWritesAreLimited(kube: Kube): Promise<void> {
  const operator = client(kube, await accountKubeconfig(kube, SYSTEM, NAME));
  const token = secret("token", "kubernetes.io/service-account-token", MARKER);
  await eventually(
    "the policy is active",
    async () =>
      /ValidatingAdmissionPolicy/.test((await operator.run("create --dry-run=server -f -", token)).stderr),
  );
  const copy = secret("copy", "db.my.domain/transfer", MARKER);
  for (const foreign of [token, copy, secret("opaque", "Opaque", MARKER), secret("unmarked", BINDING)]) {
    await operator.denied("create -f -", foreign);
    await client(kube).ok("create -f -", foreign);
    await operator.denied("label --overwrite -f - db.my.domain/uid=5678", foreign);
    await operator.denied("delete -f -", foreign);
  }
  const own = secret("own", BINDING, MARKER);
  await operator.ok("create -f -", own);
  await operator.ok("label --overwrite -f - db.my.domain/uid=5678", own);
  await operator.denied("label -f - db.my.domain/uid-", own);
  await operator.ok("delete -f -", own);
}
