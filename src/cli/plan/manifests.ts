/**
 * Reads manifests and computes the result of applying them, with the validation that the API server would perform.
 *
 * @module
 */
import { parseAllDocuments } from "yaml";
import { API_VERSION, GROUP, KIND } from "../../api/constants.ts";
import { customResourceDefinition } from "../../api/crd.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { ApiError } from "../../demo/kube_api/errors.ts";
import { mergePatch } from "../../demo/kube_api/patch.ts";
import { Registry } from "../../demo/kube_api/registry.ts";
import { NAMESPACES } from "../../demo/kube_api/resources/builtin.ts";
import { CRDS, customResource } from "../../demo/kube_api/resources/custom.ts";
import { collectionOf, type Resource } from "../../demo/kube_api/resources/resource.ts";
import { Store } from "../../demo/kube_api/store.ts";
import { isObject, type JsonObject, type KubeObject } from "../../demo/kube_api/types.ts";
import { validateFormat } from "../../demo/kube_api/validation/metadata.ts";
import type { Clock } from "../../util/clock.ts";
import type { Random } from "../../util/random.ts";
import { safeJson } from "../../util/text.ts";

/** An ExternalDatabase manifest that has not been validated yet. */
export interface Manifest {
  readonly file: string;
  readonly namespace: string;
  readonly name: string;
  readonly document: Readonly<JsonObject>;
}

/** The ExternalDatabase manifests found in the input files. */
export interface Manifests {
  readonly manifests: readonly Manifest[];
  /** The number of documents that were skipped because they are not ExternalDatabases. */
  readonly skipped: number;
}

const MAX_FILE_BYTES = 16_000_000;

/**
 * Extracts the ExternalDatabase manifests from YAML or JSON.
 *
 * @throws {Error} If a document is malformed. The message names the file and the document.
 */
export function readManifests(text: string, file: string, defaultNamespace: string): Manifests {
  if (text.length > MAX_FILE_BYTES) {
    throw new Error(`Cannot read ${safeJson(file)}: the file is larger than ${MAX_FILE_BYTES} bytes`);
  }
  const manifests: Manifest[] = [];
  let skipped = 0;
  const add = (value: unknown, location: string): void => {
    if (value === null || value === undefined) return;
    if (!isObject(value)) throw new Error(`Cannot read ${location}: expected an object`);
    const { kind, apiVersion, items, metadata } = value;
    if (kind === "List" && Array.isArray(items)) {
      items.forEach((item, index) => add(item, `${location}, item ${index + 1}`));
      return;
    }
    if (kind !== KIND || typeof apiVersion !== "string" || !apiVersion.startsWith(`${GROUP}/`)) {
      skipped++;
      return;
    }
    if (apiVersion !== API_VERSION) {
      throw new Error(`Cannot read ${location}: apiVersion must be ${API_VERSION}`);
    }
    const { name, namespace = defaultNamespace } = isObject(metadata) ? metadata : {};
    if (typeof name !== "string" || name === "") {
      throw new Error(`Cannot read ${location}: metadata.name is missing`);
    }
    if (typeof namespace !== "string") {
      throw new Error(`Cannot read ${location}: metadata.namespace must be a string`);
    }
    manifests.push({ file, namespace, name, document: value });
  };
  parseAllDocuments(text).forEach((document, index) => {
    const location = `${safeJson(file)}, document ${index + 1}`;
    const [error] = document.errors;
    if (error !== undefined) throw new Error(`Cannot read ${location}: ${error.message.split("\n")[0]}`);
    add(document.toJS({ maxAliasCount: 100 }), location);
  });
  return { manifests, skipped };
}

/** Returns an error message if the manifest's name or namespace is invalid. */
export function validateName({ name, namespace }: Manifest): string | undefined {
  const [error] = [
    ...validateFormat("metadata.name", "name", [name]),
    ...validateFormat("metadata.namespace", "namespace", [namespace]),
  ];
  return error && `${KIND}.${GROUP} ${safeJson(name)} is invalid: ${error.field}: ${error.message}`;
}

/** The resource that applying a manifest would produce, or the validation error. */
export type Applied =
  | { readonly object: ExternalDatabase; readonly refused?: undefined }
  | { readonly refused: string };

/** Applies manifests to an in-memory API that has the ExternalDatabase CRD. */
export class Applier {
  readonly #registry: Registry;
  readonly #resource: Resource;

  constructor({ clock, random }: { readonly clock: Clock; readonly random: Random }) {
    this.#registry = new Registry(new Store(), clock, random);
    this.#resource = customResource(this.#registry.create(CRDS, undefined, customResourceDefinition()));
  }

  /** Applies a manifest. `live` is the resource with the same name in the cluster, if there is one. */
  apply(manifest: Manifest, live: ExternalDatabase | undefined): Applied {
    const refused = validateName(manifest);
    if (refused !== undefined) return { refused };
    try {
      const result = this.#dryRun(manifest, live) as unknown as ExternalDatabase;
      const metadata = { ...result.metadata, resourceVersion: live?.metadata.resourceVersion ?? "1" };
      return { object: { ...result, metadata, status: live?.status ?? {} } };
    } catch (error) {
      if (error instanceof ApiError) return { refused: error.message };
      throw error;
    }
  }

  #dryRun({ namespace, name, document }: Manifest, live: ExternalDatabase | undefined): KubeObject {
    const registry = this.#registry;
    const options = { dryRun: true, strict: true };
    // An exported manifest can contain a UID, finalizers and other metadata that must not be applied.
    const { labels = {}, annotations = {} } = document.metadata as JsonObject;
    const metadata = { name, labels, annotations };
    if (live !== undefined) {
      const stored = registry.store.put(collectionOf(this.#resource), live as unknown as KubeObject);
      const updated = { ...document, metadata: mergePatch(stored.metadata, metadata) };
      return registry.update(this.#resource, { namespace, name }, updated, options);
    }
    if (registry.store.get(collectionOf(NAMESPACES), { name: namespace }) === undefined) {
      registry.create(NAMESPACES, undefined, { metadata: { name: namespace } });
    }
    return registry.create(this.#resource, namespace, { ...document, metadata }, options);
  }
}
