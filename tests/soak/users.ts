/**
 * Generates user traffic at a fixed rate. It tolerates failed requests, because the API server can be down.
 *
 * @module
 */
import { delay } from "@std/async";
import { ANNOTATION, GROUP, KIND, PLURAL, VERSION } from "../../src/api/constants.ts";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import type { Random } from "../../src/util/random.ts";
import type { Kube } from "../e2e/support/kube.ts";
import type { Stats } from "./stats.ts";

/** Request timeout. */
const LIMIT_MS = 10_000;
/** Maximum number of concurrent requests. */
const IN_FLIGHT = 32;
const FINAL_VERSION = 9;

interface ApiResponse {
  readonly status: number;
  // deno-lint-ignore no-explicit-any
  readonly body: any;
}

/** The requested size and version of a resource. Both only increase. */
interface DesiredSpec {
  sizeGb: number;
  minor: number;
}

/** Actions and their relative weights. */
const ACTIONS: readonly (readonly [Action, number])[] = [
  ["grow", 30],
  ["upgrade", 10],
  ["reconcile", 20],
  ["label", 10],
  ["pause", 4],
  ["resume", 4],
  ["retain", 2],
  ["delete", 14],
  ["replace", 6],
];

type Action =
  | "grow"
  | "upgrade"
  | "reconcile"
  | "label"
  | "pause"
  | "resume"
  | "retain"
  | "delete"
  | "replace";

export class Users {
  /** UIDs of the resources that users have tried to delete. */
  readonly deleteRequested = new Set<string>();
  /**
   * UIDs of resources that may have been deleted without waiting for the operator's finalizer. The API server
   * checks finalizers only when a DELETE starts, so it misses a finalizer that is added concurrently.
   */
  readonly removedAtOnce = new Set<string>();
  readonly #desired = new Map<string, DesiredSpec>();
  readonly #path: string;
  #serial = 0;

  constructor(
    private readonly kube: Kube,
    readonly namespace: string,
    private readonly count: number,
    private readonly random: Random,
    private readonly stats: Stats,
  ) {
    this.#path = `/apis/${GROUP}/${VERSION}/namespaces/${namespace}/${PLURAL}`;
  }

  /** Creates all missing resources and returns the number that failed. */
  async createAll(signal: AbortSignal): Promise<number> {
    const names = Array.from({ length: this.count }, (_, i) => `db-${i}`);
    let missing = 0;
    const worker = async () => {
      for (let name = names.pop(); name !== undefined && !signal.aborted; name = names.pop()) {
        const { status } = await this.#create(name);
        if (status !== 201 && status !== 409) missing++;
      }
    };
    await Promise.all(Array.from({ length: 16 }, worker));
    return missing;
  }

  /** Performs `rate` random actions per second until the signal aborts. */
  async churn(rate: number, signal: AbortSignal): Promise<void> {
    const open = new Set<Promise<void>>();
    while (!signal.aborted) {
      await delay(1_000 / rate);
      if (open.size >= IN_FLIGHT) continue; // The server is slow or down.
      const one = this.#act(`db-${Math.floor(this.random.next() * this.count)}`);
      open.add(one);
      void one.finally(() => open.delete(one));
    }
    await Promise.all(open);
  }

  /** Resumes every paused resource. Rejects if the server is down. */
  async resumeAll(): Promise<void> {
    for (const { metadata, spec } of await this.list()) {
      if (!spec.paused) continue;
      const { status } = await this.#merge(metadata.name, { spec: { paused: false } });
      if (status !== 200 && status !== 404) {
        throw new Error(`Resuming ${metadata.name} failed with ${status}`);
      }
    }
  }

  async list(): Promise<ExternalDatabase[]> {
    const { status, body } = await this.#request("GET", this.#path);
    if (status !== 200) throw new Error(`Listing the resources failed with ${status}`);
    return body.items;
  }

  async #act(name: string): Promise<void> {
    const action = this.#draw();
    const status = await this.#do(name, action);
    this.stats.actions.add(action);
    this.stats.responses.add(String(status));
    if (status !== 404) return;
    this.stats.actions.add("create");
    this.stats.responses.add(String((await this.#create(name)).status));
  }

  #draw(): Action {
    let at = this.random.next() * ACTIONS.reduce((sum, [, weight]) => sum + weight, 0);
    for (const [action, weight] of ACTIONS) {
      at -= weight;
      if (at < 0) return action;
    }
    return "grow";
  }

  async #do(name: string, action: Action): Promise<number> {
    const desired = this.#desiredFor(name);
    const annotate = (key: string) => ({ metadata: { annotations: { [key]: `${++this.#serial}` } } });
    switch (action) {
      case "grow":
        desired.sizeGb += 1 + Math.floor(this.random.next() * 5);
        return (await this.#merge(name, { spec: { sizeGb: desired.sizeGb } })).status;
      case "upgrade":
        desired.minor = Math.min(desired.minor + 1, FINAL_VERSION);
        return (await this.#merge(name, { spec: { version: `14.${desired.minor}` } })).status;
      case "reconcile":
        return (await this.#merge(name, annotate(ANNOTATION.reconcile))).status;
      case "label":
        return (await this.#merge(name, annotate("example.com/note"))).status;
      case "pause":
      case "resume":
        return (await this.#merge(name, { spec: { paused: action === "pause" } })).status;
      case "retain":
        return (await this.#merge(name, { spec: { deletionPolicy: "Retain" } })).status;
      case "delete":
        return await this.#delete(name);
      case "replace": {
        const status = await this.#delete(name);
        if (status === 200) await this.#create(name); // Usually 409: the old resource is still terminating.
        return status;
      }
    }
  }

  #desiredFor(name: string): DesiredSpec {
    const desired = this.#desired.get(name) ?? { sizeGb: 20, minor: 2 };
    this.#desired.set(name, desired);
    return desired;
  }

  #create(name: string): Promise<ApiResponse> {
    const desired: DesiredSpec = { sizeGb: 20, minor: 2 };
    this.#desired.set(name, desired);
    return this.#request("POST", this.#path, {
      apiVersion: `${GROUP}/${VERSION}`,
      kind: KIND,
      metadata: { name },
      spec: {
        engine: "postgres",
        version: `14.${desired.minor}`,
        sizeGb: desired.sizeGb,
        ifExists: "Create",
      },
    });
  }

  async #delete(name: string): Promise<number> {
    const { status, body } = await this.#request("GET", `${this.#path}/${name}`);
    if (status !== 200) return status;
    const { uid } = body.metadata;
    this.deleteRequested.add(uid); // Before sending, because the DELETE may succeed without a response.
    const response = await this.#request("DELETE", `${this.#path}/${name}`, { preconditions: { uid } });
    const unknown = response.status === 0 || response.status >= 500;
    if (unknown || response.body?.kind === "Status" && response.status === 200) this.removedAtOnce.add(uid);
    return response.status;
  }

  #merge(name: string, patch: unknown): Promise<ApiResponse> {
    return this.#request("PATCH", `${this.#path}/${name}`, patch, "application/merge-patch+json");
  }

  /** Sends a request. Status 0 means that there was no response. */
  async #request(
    method: string,
    path: string,
    body?: unknown,
    type = "application/json",
  ): Promise<ApiResponse> {
    try {
      const response = await this.kube.fetch(path, {
        method,
        signal: AbortSignal.timeout(LIMIT_MS),
        ...(body === undefined ? {} : { body: JSON.stringify(body), headers: { "content-type": type } }),
      });
      const text = await response.text();
      return { status: response.status, body: text.startsWith("{") ? JSON.parse(text) : undefined };
    } catch {
      return { status: 0, body: undefined };
    }
  }
}
