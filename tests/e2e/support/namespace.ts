/** A client for one namespace of a real cluster. */
import { dirname } from "node:path";
import { assert } from "@std/assert";
import { API_VERSION } from "../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { SKIP_GUIDE } from "../../../src/api/skip_request.ts";
import { shellEnv } from "../../docs/run.ts";
import { blockWith } from "../../docs/support.ts";
import { waitFailed } from "../../support/conditions.ts";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { idsToSkip } from "../../support/skips.ts";
import { type Manifest, succeeds } from "./helm.ts";
import { freshNamespace, type Kube } from "./kube.ts";
import { apply, conditionOf, manifest, messageOf, read } from "./operator.ts";
import { runOrThrow } from "./process.ts";

export const CLASSES = `/apis/${API_VERSION}/externaldatabaseclasses`;
const FLEET_TIMEOUT_MS = LONG ? 300_000 : 120_000;

/** Waits for a condition, polling slowly enough not to load the API server. */
export function until(what: string, condition: () => boolean | Promise<boolean>, timeoutMs = 60_000) {
  return eventually(what, condition, timeoutMs, 150);
}

/** Sends a request as the administrator. A PATCH is a JSON patch if `body` is an array, or else a merge patch. */
export async function request(kube: Kube, method: string, path: string, body?: unknown) {
  const patchType = Array.isArray(body) ? "json-patch+json" : "merge-patch+json";
  const response = await kube.fetch(path, {
    method,
    headers: { "content-type": `application/${method === "PATCH" ? patchType : "json"}` },
    body: JSON.stringify(body),
  });
  return { status: response.status, body: await response.json() as Manifest };
}

export function classManifest(name: string, spec: object, annotations = {}) {
  return { apiVersion: API_VERSION, kind: "ExternalDatabaseClass", metadata: { name, annotations }, spec };
}

/** Waits until a condition of a class has the expected `status/reason`. */
export function classReaches(kube: Kube, name: string, type: string, expected: string, timeoutMs?: number) {
  const what = `class ${name} has ${type} ${expected}`;
  let found: ExternalDatabase | undefined;
  return until(what, async () => {
    const { status, body } = await request(kube, "GET", `${CLASSES}/${name}`);
    found = status === 200 ? body as ExternalDatabase : undefined;
    return conditionOf(found, type) === expected;
  }, timeoutMs).catch((cause) => Promise.reject(waitFailed(what, [found], "", cause)));
}

/** Tells a poll when to read an object again. Reading it each time costs more CPU time than an idle control plane. */
function watchChanges(kube: Kube, collection: string, name: string) {
  const stop = new AbortController();
  let hasChanged = false;
  let hasEnded = false;
  let polls = 0;
  const path = `${collection}?watch=true&resourceVersion=0&fieldSelector=metadata.name=${name}`;
  const watching = kube.fetch(path, { signal: stop.signal }).then(async ({ body }) => {
    for await (const _ of body!) hasChanged = true;
  }).catch(() => {}).finally(() => hasEnded = true); // Some tests stop the API server.
  return {
    isReadDue(): boolean {
      // A watch stays silent after etcd was restored, so every tenth poll reads anyway.
      const isDue = polls++ % 10 === 0 || hasChanged || hasEnded;
      hasChanged = false;
      return isDue;
    },
    [Symbol.asyncDispose]() {
      stop.abort();
      return watching;
    },
  };
}

function isCurrent({ metadata, status }: ExternalDatabase): boolean {
  return status?.observedGeneration === metadata.generation;
}

/** Returns whether the current generation is Ready and Synced. */
export function isReady(resource: ExternalDatabase): boolean {
  return isCurrent(resource) &&
    ["Ready", "Synced"].every((type) => conditionOf(resource, type) === "True/Available");
}

/** Acts on the ExternalDatabases of a namespace as the administrator. Methods throw if a request fails. */
export class Namespace {
  constructor(readonly kube: Kube, readonly name: string) {}

  static async create(kube: Kube): Promise<Namespace> {
    return new Namespace(kube, await freshNamespace(kube));
  }

  /** The API path of the namespace's ExternalDatabases. */
  get path(): string {
    return `/apis/${API_VERSION}/namespaces/${this.name}/externaldatabases`;
  }

  /** Runs a kubectl command, split at spaces, and returns its output. */
  kubectl(command: string): Promise<string> {
    return succeeds(this.kube.kubectl("-n", this.name, ...command.split(" ")));
  }

  apply(name: string, spec: Manifest = {}, metadata: Manifest = {}): Promise<ExternalDatabase> {
    const resource = manifest(this.name, name, spec);
    return apply(this.kube, { ...resource, metadata: { ...resource.metadata, ...metadata } });
  }

  /** Applies a saved resource with a new UID and then, optionally, its status, as a cluster backup does. */
  async applyFromBackup({ metadata, spec, status }: ExternalDatabase, withStatus = false): Promise<void> {
    const { name, labels, annotations, finalizers } = metadata;
    const resource = {
      ...manifest(this.name, name),
      metadata: { namespace: this.name, name, labels, annotations, finalizers },
    };
    await apply(this.kube, { ...resource, spec });
    // A second owner keeps a later `apply` from removing the metadata.
    await apply(this.kube, { ...resource, spec: undefined }, "backup");
    if (withStatus) await this.patch(`${name}/status`, [{ op: "add", path: "/status", value: status }]);
  }

  /** Applies the resources `PREFIX-0`, `PREFIX-1` and so on. */
  async applyMany(count: number, spec: Manifest = {}, prefix = "db"): Promise<void> {
    await Promise.all(Array.from({ length: count }, (_, i) => this.apply(`${prefix}-${i}`, spec)));
  }

  /** Applies a resource, waits until it is ready, and returns the ID of its database. */
  async provision(name: string, spec: Manifest = {}): Promise<string> {
    await this.apply(name, spec);
    return (await this.ready(name)).status!.providerId!;
  }

  get(name: string): Promise<ExternalDatabase | undefined> {
    return read(this.kube, this.name, name);
  }

  async list(): Promise<ExternalDatabase[]> {
    return (await this.#send<Manifest>("GET", this.path)).items;
  }

  /** Patches a resource, or its status if `name` ends with `/status`. */
  patch(name: string, patch: unknown): Promise<ExternalDatabase> {
    return this.#send("PATCH", `${this.path}/${name}`, patch);
  }

  annotate(name: string, key: string, value: string): Promise<ExternalDatabase> {
    return this.patch(name, { metadata: { annotations: { [key]: value } } });
  }

  /** Waits until a resource's `Synced` condition links to "Skipping data", and runs that section's command. */
  async followSkipAdvice(name: string): Promise<void> {
    const hasLink = (object: ExternalDatabase) => messageOf(object, "Synced").includes(SKIP_GUIDE);
    const ids = idsToSkip(messageOf(await this.waitFor(name, hasLink, "advice to skip"), "Synced"));
    const command = await blockWith(SKIP_GUIDE.split("#")[0]!, ids ? "${ID:?}" : "{.metadata.uid}");
    const env = { ...shellEnv(dirname(this.kube.kubectlBin)), KUBECONFIG: this.kube.kubeconfig };
    await runOrThrow("sh", ["-c", `NAME=${name} NAMESPACE=${this.name} ID=${ids ?? ""}; ${command}`], {
      env,
    });
  }

  /** Requests a deletion without waiting for finalizers. */
  delete(name: string): Promise<ExternalDatabase> {
    return this.#send("DELETE", `${this.path}/${name}`);
  }

  /** Deletes all resources and waits until they are gone. */
  async deleteAll(): Promise<void> {
    await this.#send("DELETE", this.path);
    await this.allGone();
  }

  /** Returns the decoded data of a Secret, or `undefined` if it does not exist. */
  async secret(name: string): Promise<Record<string, string> | undefined> {
    const { status, body } = await request(
      this.kube,
      "GET",
      `/api/v1/namespaces/${this.name}/secrets/${name}`,
    );
    if (status === 404) return undefined;
    return Object.fromEntries(Object.entries<string>(body.data).map(([key, value]) => [key, atob(value)]));
  }

  /** Returns the Events of a resource, after waiting for one with each of `reasons`. */
  async events(name: string, ...reasons: string[]): Promise<Manifest[]> {
    const path = `/api/v1/namespaces/${this.name}/events?fieldSelector=involvedObject.name=${name}`;
    let events: Manifest[] = [];
    await until(`${name} has the Events ${reasons}`, async () => {
      events = (await this.#send<Manifest>("GET", path)).items;
      return reasons.every((reason) => events.some((event) => event.reason === reason));
    });
    return events;
  }

  /** Waits until a resource matches, and returns it. A timeout reports the last status. */
  async waitFor(
    name: string,
    matches: (resource: ExternalDatabase) => boolean,
    what = String(matches),
  ): Promise<ExternalDatabase> {
    let resource: ExternalDatabase | undefined;
    await using watch = watchChanges(this.kube, this.path, name);
    try {
      await until(`${this.name}/${name}`, async () => {
        if (watch.isReadDue()) resource = await this.get(name);
        return resource !== undefined && matches(resource);
      });
    } catch (cause) {
      throw waitFailed(what, [resource], JSON.stringify(resource?.status), cause);
    }
    return resource!;
  }

  /** Waits for a condition of the current generation whose `status/reason` starts with `expected`. */
  reaches(name: string, type: string, expected: string): Promise<ExternalDatabase> {
    return this.waitFor(
      name,
      (resource) => isCurrent(resource) && conditionOf(resource, type).startsWith(expected),
      `${type}=${expected}`,
    );
  }

  /** Waits until the current generation is Ready and Synced. */
  ready(name: string): Promise<ExternalDatabase> {
    return this.waitFor(name, isReady, "Ready and Synced");
  }

  gone(name: string): Promise<void> {
    return until(`${name} is gone`, async () => await this.get(name) === undefined)
      .catch(async (cause) =>
        Promise.reject(waitFailed(`${name} is gone`, [await this.get(name)], "", cause))
      );
  }

  /** Waits until all resources are ready and report the size in their spec. */
  allReady(): Promise<void> {
    return this.#untilAll(
      "all resources are ready",
      (each) => isReady(each) && each.status?.observed?.sizeGb === each.spec.sizeGb,
    );
  }

  allGone(): Promise<void> {
    return this.#untilAll("all resources are gone", () => false);
  }

  /** Waits until every resource that exists matches. A timeout reports the others. */
  async #untilAll(what: string, matches: (resource: ExternalDatabase) => boolean): Promise<void> {
    let others: ExternalDatabase[] = [];
    const isDone = async () => (others = (await this.list()).filter((each) => !matches(each))).length === 0;
    await eventually(what, isDone, FLEET_TIMEOUT_MS, 500).catch((cause) => {
      throw waitFailed(what, others, "", cause);
    });
  }

  async #send<T>(method: string, path: string, payload?: unknown): Promise<T> {
    const { status, body } = await request(this.kube, method, path, payload);
    assert(status === 200, `${method} ${path} returned HTTP ${status}: ${body.message}`);
    return body as T;
  }
}
