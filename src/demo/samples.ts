/**
 * Populates the demo's cluster with the CRDs, classes and sample resources. The embedded API infers
 * `apiVersion` and `kind` from the URL.
 *
 * @module
 */
import { pathToFileURL } from "node:url";
import { API_VERSION, CLASS_PLURAL, IS_DEFAULT_CLASS, PLURAL } from "../api/constants.ts";
import { classResourceDefinition, customResourceDefinition } from "../api/crd.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { DemoCloud } from "./cloud.ts";
import { CRDS } from "./kube_api/resources/custom.ts";
import { pathOf } from "./kube_api/resources/resource.ts";
import { USUAL_VERSION } from "./postgres/clients.ts";
import type { DemoClient } from "./tools/tool.ts";
import { PROVIDERS } from "../providers/index.ts";

// Avoid names that the documentation uses, so that applying its examples does not overwrite a sample.
const SAMPLES = [
  { name: "inventory", sizeGb: 20 },
  { name: "catalog", className: "simulated", engine: "mysql", version: "8.0", sizeGb: 50 },
  { name: "analytics", sizeGb: 100 },
];

const ROWS = `CREATE TABLE products (name text PRIMARY KEY, stock int);
  INSERT INTO products VALUES ('coffee', 12), ('tea', 30), ('cocoa', 7)`;

const RESOURCES = `/apis/${API_VERSION}/namespaces/default/${PLURAL}`;

/** Installs the ExternalDatabase and ExternalDatabaseClass CRDs. */
export async function installCrds(api: DemoClient): Promise<void> {
  for (const crd of [customResourceDefinition(), classResourceDefinition(PROVIDERS)]) {
    await api.request("POST", pathOf(CRDS), crd);
  }
}

/**
 * Creates the class `simulated` and, if PostgreSQL runs, the class `demo`. The last one is the default. The Secrets
 * that list the servers have the names that examples/postgres.yaml and examples/quickstart/class.yaml refer to.
 * With client programs, `demo` keeps backups in the folder `bucket`.
 */
export async function createClasses(
  api: DemoClient,
  { postgres, clients }: DemoCloud,
  bucket?: string,
): Promise<void> {
  const createClass = (metadata: object, spec: object) =>
    api.request("POST", `/apis/${API_VERSION}/${CLASS_PLURAL}`, { metadata, spec });
  const asDefault = { annotations: { [IS_DEFAULT_CLASS]: "true" } };
  await createClass({ name: "simulated", ...(postgres === undefined && asDefault) }, {
    provider: "simulated",
  });
  if (postgres === undefined) return;
  const system = "externaldatabase-system";
  await api.request("POST", "/api/v1/namespaces", { metadata: { name: system } });
  for (const [namespace, name] of [["default", "postgres-servers"], [system, "trial-postgres"]]) {
    await api.request("POST", `/api/v1/namespaces/${namespace}/secrets`, {
      metadata: { name },
      stringData: { servers: postgres.urls.map((url) => `${url}\n`).join("") },
    });
  }
  await createClass({ name: "demo", ...asDefault }, {
    provider: "postgres",
    credentialsSecretRef: { namespace: "default", name: "postgres-servers" },
    backups: clients && bucket && await prepareBackups(api, bucket),
  });
}

/** Stores a new encryption key, and returns a class's `spec.backups`. */
async function prepareBackups(api: DemoClient, folder: string): Promise<object> {
  const { generateX25519Identity } = await import("age-encryption");
  await api.request("POST", "/api/v1/namespaces/default/secrets", {
    metadata: { name: "backups" },
    stringData: { ageIdentity: await generateX25519Identity() },
  });
  return { url: pathToFileURL(folder).href, secretRef: { name: "backups" }, verifyMaxSizeGb: 1 };
}

/** Creates sample resources in the `default` namespace. Their backups wait for {@linkcode fillSamples}. */
export async function createSamples(api: DemoClient, count: number, version = USUAL_VERSION): Promise<void> {
  for (const { name, ...spec } of samples(count)) {
    await api.request("POST", RESOURCES, {
      metadata: { name },
      spec: { engine: "postgres", version, backupPolicy: "None", ...spec },
    });
  }
}

/** Gives the samples on PostgreSQL a few rows, and then allows backups, so that the first one has something to try. */
export async function fillSamples(api: DemoClient, count: number): Promise<void> {
  const names = new Set(samples(count).map(({ name }) => name));
  const { items } = await api.request<{ items: ExternalDatabase[] }>("GET", RESOURCES);
  for (const { metadata: { name }, status } of items.filter(({ metadata }) => names.has(metadata.name))) {
    if (status?.className === "demo" && status.binding !== undefined) {
      const { runSql } = await import("./tools/psql.ts");
      await runSql(api, status.binding.name, ROWS);
    }
    await api.request("PATCH", `${RESOURCES}/${name}`, { spec: { backupPolicy: null } });
  }
}

function samples(count: number): typeof SAMPLES {
  return Array.from(
    { length: count },
    (_, index) => SAMPLES[index] ?? { name: `sample-${index + 1}`, sizeGb: 10 },
  );
}
