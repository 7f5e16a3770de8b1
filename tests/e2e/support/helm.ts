/** Runs Helm and reads rendered manifests. */
import { assertEquals } from "@std/assert";
import { parseAllDocuments } from "yaml";
import { fileURLToPath } from "node:url";
import { renderInstallManifest } from "../../../tools/release/install_manifest.ts";
import { findBinary, type Kube } from "./kube.ts";
import { type Output, run } from "./process.ts";

export const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
export const CHART = `${ROOT}deploy/helm/externaldatabase-operator`;
/** The names of the chart's example values files. */
export const EXAMPLES = [...Deno.readDirSync(`${CHART}/ci`)].map(({ name }) =>
  name.replace("-values.yaml", "")
).sort();

/** Returns the Helm flag that loads an example values file. */
export function exampleValues(name: string): string {
  return `--values=${CHART}/ci/${name}-values.yaml`;
}

/** Any Kubernetes object. */
// deno-lint-ignore no-explicit-any
export type Manifest = Record<string, any>;

/** Returns the path of Helm: `HELM` if set, otherwise the installed binary. */
export async function helmBinary(): Promise<string> {
  return Deno.env.get("HELM") || await findBinary("helm");
}

/** Runs Helm as the administrator of `kube`, or without a cluster. Does not throw if Helm fails. */
export async function helm(args: readonly string[], kube?: Kube): Promise<Output> {
  const env = kube ? { KUBECONFIG: kube.kubeconfig, HOME: kube.dir } : { KUBECONFIG: "/nonexistent" };
  return await run(await helmBinary(), args, { env, timeoutMs: 120_000 });
}

/** Asserts that a command succeeds, and returns its standard output. */
export async function succeeds(command: Promise<Output>): Promise<string> {
  const { code, stdout, stderr } = await command;
  assertEquals(code, 0, stdout + stderr);
  return stdout;
}

/** Parses multi-document YAML. */
export function parseManifests(text: string): Manifest[] {
  return parseAllDocuments(text).flatMap((document) => {
    assertEquals(document.errors, []);
    return document.toJSON() ?? [];
  });
}

/** Serializes objects for `kubectl -f -`. */
export function asList(items: readonly unknown[]): string {
  return JSON.stringify({ apiVersion: "v1", kind: "List", items });
}

/** Renders the chart with the default release name and namespace. */
export async function renderChart(...flags: string[]): Promise<Manifest[]> {
  const release = ["externaldatabase-operator", CHART, "--namespace=externaldatabase-system"];
  return parseManifests(await succeeds(helm(["template", ...release, ...flags])));
}

/** Renders the `install.yaml` that a release would publish, with the chart's default image. */
export async function installManifest(): Promise<string> {
  return renderInstallManifest(await helmBinary());
}

/** Renders only the operator's namespace, ServiceAccount, roles and bindings. */
export async function renderRbac(...flags: string[]): Promise<Manifest[]> {
  const objects = await renderChart("--set=renderNamespace=true,crds.install=false", ...flags);
  return objects.filter(({ kind }) => /^(Namespace|ServiceAccount|(Cluster)?Role(Binding)?)$/.test(kind));
}

/** Returns the first object of a kind, apart from the namespace for Jobs and its contents. */
export function findKind(objects: readonly Manifest[], kind: string): Manifest {
  const object = objects.find((object) =>
    object.kind === kind && object.metadata.labels?.["app.kubernetes.io/component"] !== "jobs"
  );
  if (!object) throw new Error(`The manifest has no ${kind}.`);
  return object;
}

/** Applies objects with strict validation, and asserts that there are no warnings. */
export async function applyAll(kube: Kube, objects: readonly unknown[], ...flags: string[]): Promise<void> {
  const { code, stderr } = await kube.kubectlWith(
    { stdin: asList(objects) },
    "apply",
    "--validate=strict",
    // Parsing the OpenAPI schema would double the CPU time of an update.
    "--openapi-patch=false",
    "-f-",
    ...flags,
  );
  assertEquals([code, stderr], [0, ""]);
}
