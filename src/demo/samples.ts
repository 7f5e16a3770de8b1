/**
 * Populates the demo's cluster with the CRDs and sample resources.
 *
 * @module
 */
import { API_VERSION, KIND, PLURAL } from "../api/constants.ts";
import { classResourceDefinition, customResourceDefinition } from "../api/crd.ts";
import { CRDS } from "./kube_api/resources/custom.ts";
import { pathOf } from "./kube_api/resources/resource.ts";
import type { DemoClient } from "./tools/tool.ts";

/** The PostgreSQL version of all local samples, so that only one version is downloaded. */
export const LOCAL_VERSION = "16";

// Avoid names that the documentation uses, so that applying its examples does not overwrite a sample.
const SAMPLES = [
  { name: "inventory", engine: "postgres", version: "16", sizeGb: 20 },
  { name: "catalog", engine: "mysql", version: "8.0", sizeGb: 50 },
  { name: "analytics", engine: "postgres", version: "15.4", sizeGb: 100 },
];

/** Installs the ExternalDatabase and ExternalDatabaseClass CRDs. */
export async function installCrds(api: DemoClient): Promise<void> {
  for (const crd of [customResourceDefinition(), classResourceDefinition()]) {
    await api.request("POST", pathOf(CRDS), crd);
  }
}

/** Creates sample resources in the `default` namespace. The local cloud supports only PostgreSQL. */
export async function createSamples(
  api: DemoClient,
  count: number,
  cloud: "local" | "simulated",
): Promise<void> {
  const postgres = { engine: "postgres", version: LOCAL_VERSION };
  for (let index = 0; index < count; index++) {
    const { name, ...spec } = SAMPLES[index] ?? { name: `sample-${index + 1}`, ...postgres, sizeGb: 10 };
    await api.request("POST", `/apis/${API_VERSION}/namespaces/default/${PLURAL}`, {
      apiVersion: API_VERSION,
      kind: KIND,
      metadata: { name },
      spec: cloud === "local" ? { ...spec, ...postgres } : spec,
    });
  }
}
