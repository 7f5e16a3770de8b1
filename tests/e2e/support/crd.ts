/** Installs and deletes the CRDs in a test cluster. */
import { fileURLToPath } from "node:url";
import {
  API_VERSION,
  CLASS_CRD_NAME,
  CLASS_KIND,
  CLASS_PLURAL,
  CRD_NAME,
  GROUP,
  KIND,
  PLURAL,
  VERSION,
} from "../../../src/api/constants.ts";
import { delay } from "@std/async";
import type { Kube } from "./kube.ts";
import type { Output } from "./process.ts";

/** The folder with the current CRDs. */
export const CRDS = fileURLToPath(new URL("../../../crds", import.meta.url));

/** Applies the CRDs with strict validation and waits until they are served. Safe to call again. */
export async function installCrd(kube: Kube, folder = CRDS): Promise<void> {
  const { code, stderr } = await kube.kubectl("apply", "--server-side", "--validate=strict", "-f", folder);
  if (code !== 0) throw new Error(`Installing the CRD failed: ${stderr.trim()}`);
  await untilServed(kube);
}

/** Waits until both CRDs are established. */
export async function untilServed(kube: Kube): Promise<void> {
  const crds = [`crd/${CRD_NAME}`, `crd/${CLASS_CRD_NAME}`];
  const deadline = performance.now() + 30_000;
  let output;
  // kubectl fails instead of waiting if the API server has not written the first condition yet.
  do output = await kube.kubectl("wait", "--for=condition=Established", ...crds, "--timeout=30s"); while (
    output.stderr.includes("accessor error") && performance.now() < deadline
  );
  if (output.code !== 0) throw new Error(`The CRDs are not served: ${output.stderr.trim()}`);
}

/** Installs a CRD that accepts any spec, to simulate an older schema. */
export async function installLooseCrd(kube: Kube, name: string = CRD_NAME): Promise<void> {
  const [kind, plural, scope] = name === CRD_NAME
    ? [KIND, PLURAL, "Namespaced"]
    : [CLASS_KIND, CLASS_PLURAL, "Cluster"];
  const crd = {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name },
    spec: {
      group: GROUP,
      names: { kind, listKind: `${kind}List`, plural, singular: kind.toLowerCase() },
      scope,
      versions: [{
        name: VERSION,
        served: true,
        storage: true,
        subresources: { status: {} },
        schema: { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
      }],
    },
  };
  const applied = await kube.kubectlWith(
    { stdin: JSON.stringify(crd) },
    ...["apply", "--server-side", "-f", "-"],
  );
  if (applied.code !== 0) throw new Error(`Installing the loose CRD failed: ${applied.stderr.trim()}`);
  await kube.kubectl("wait", "--for=condition=Established", `crd/${name}`, "--timeout=30s");
}

/** Longer than the API server's 5-second interval for checking whether a deleted CRD still has resources. */
const TOUCH_INTERVAL_MS = 12_000;

/**
 * Waits for `work`, and meanwhile annotates terminating CRDs periodically to keep their deletion going. If
 * the API server hits a write conflict while it deletes a CRD, it retries only when the CRD changes or after
 * five minutes (see crd_finalizer.go in Kubernetes).
 */
export async function awaitCrdDeletion<T>(kube: Kube, work: Promise<T>): Promise<T> {
  const finished = new AbortController();
  const touch = async () => {
    for (let round = 1;; round++) {
      await delay(TOUCH_INTERVAL_MS, { signal: finished.signal }).catch(() => {});
      if (finished.signal.aborted) return;
      const terminating = "-o=jsonpath={.items[?(@.metadata.deletionTimestamp)].metadata.name}";
      for (const name of (await kube.kubectl("get", "crd", terminating)).stdout.match(/\S+/g) ?? []) {
        await kube.kubectl("annotate", "crd", name, `touched=${round}`, "--overwrite");
      }
    }
  };
  const [result] = await Promise.all([work.finally(() => finished.abort()), touch()]);
  return result;
}

/** A spec with only the required fields. */
export const MINIMAL_SPEC = { engine: "postgres", version: "14.2", sizeGb: 20 } as const;

/** Runs `kubectl apply` for one resource with strict validation. */
export function applyResource(
  kube: Kube,
  namespace: string,
  name: string,
  spec: unknown = MINIMAL_SPEC,
): Promise<Output> {
  const args = ["apply", "--validate=strict", "-n", namespace, "-f", "-"];
  const stdin = JSON.stringify({ apiVersion: API_VERSION, kind: KIND, metadata: { name }, spec });
  return kube.kubectlWith({ stdin }, ...args);
}
