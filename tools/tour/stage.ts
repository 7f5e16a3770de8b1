/**
 * What the tour's scenes act on: the real operator, between the demo's Kubernetes API and its mock cloud.
 * Every server takes a free port and nothing is shared on disk, so a demo can run at the same time.
 *
 * @module
 */
import type { InspectionEvent } from "xstate";
import type { ExternalDatabaseClass } from "../../src/api/class_schema.ts";
import { API_VERSION, CLASS_PLURAL, PLURAL, TAG } from "../../src/api/constants.ts";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import { noBuckets } from "../../src/backups/open_bucket.ts";
import { hostOperator } from "../../src/cli/runtime/host.ts";
import { type ServedApi, serveEmbeddedApi } from "../../src/demo/kube_api/serve.ts";
import { createClasses, installCrds } from "../../src/demo/samples.ts";
import { DemoClient } from "../../src/demo/tools/tool.ts";
import { type ClusterConfig, loadClusterConfig } from "../../src/kube/config/load.ts";
import type { DatabaseProvider } from "../../src/providers/provider.ts";
import { SimulatedCloud } from "../../src/providers/simulated/cloud.ts";
import type { CallEntry } from "../../src/providers/simulated/ledger.ts";
import { createSimulatedProvider } from "../../src/providers/simulated/provider.ts";
import type { CloudRecord } from "../../src/providers/simulated/types.ts";
import { pathOf } from "../../src/statechart/path.ts";
import type { DatabaseSnapshot } from "../../src/statechart/snapshot.ts";
import type { Logger } from "../../src/telemetry/log.ts";
import { hostOf, type ListenAddress } from "../../src/util/address.ts";
import { systemClock as clock } from "../../src/util/clock.ts";
import { systemRandom as random } from "../../src/util/random.ts";
import { sleep } from "../../src/util/wait.ts";
import { showCrash, showState } from "./narrator.ts";

/** How often the operator lists the cloud's databases. Its usual five minutes would make a long tour. */
export const POLL_SECONDS = 10;

const CLASS = `/apis/${API_VERSION}/${CLASS_PLURAL}/simulated`;
const RESOURCES = `/apis/${API_VERSION}/namespaces/default/${PLURAL}`;
const WAIT_LIMIT_MS = 60_000;
const WAIT_STEP_MS = 25;

/** A running operator, with the means to disturb it and to observe it. */
export class Stage implements AsyncDisposable {
  readonly cloud = new SimulatedCloud({
    clock,
    random,
    clientTokens: false, // This cloud does not recognize a repeated create, so only the operator prevents duplicates.
    provisionMs: 4_000,
    effectBoundMs: 2_000,
  });
  /** The number of actor crashes that the supervisor has reported. */
  crashes = 0;

  /** The last state of each resource's actor, by name. */
  readonly #states = new Map<string, string>();
  readonly #api: DemoClient;
  #operator: { stop: AbortController; running: Promise<void> } | undefined;
  #dashboard: ListenAddress = { hostname: "127.0.0.1", port: 0 };
  #crashAfterCreate = false;
  #followed = { name: "", states: new Set<string>() };

  private constructor(private readonly server: ServedApi) {
    this.#api = new DemoClient(server.url);
  }

  /** Starts the Kubernetes API and the operator. */
  static async open(): Promise<Stage> {
    const stage = new Stage(await serveEmbeddedApi({ secretPath: crypto.randomUUID() }));
    await installCrds(stage.#api);
    await createClasses(stage.#api, { simulated: stage.cloud });
    await stage.startOperator();
    await stage.until("the operator has reached the cloud", async () => {
      const { status } = await stage.#api.request<ExternalDatabaseClass>("GET", CLASS);
      return status?.conditions?.find(({ type }) => type === "Ready")?.status === "True";
    });
    return stage;
  }

  /** Starts an operator that remembers nothing. Its dashboard keeps the address of the previous one. */
  async startOperator(): Promise<void> {
    const stop = new AbortController();
    const listening = Promise.withResolvers<ListenAddress>();
    const running = hostOperator({
      config: await configOf(this.server),
      classes: { ownNamespace: "default", openBucket: noBuckets, createProvider: () => this.#provider() },
      identity: "tour",
      listen: this.#dashboard,
      pollIntervalMs: POLL_SECONDS * 1_000,
      callTimeoutMs: 10_000,
      inspect: (event) => this.#onInspection(event),
    }, { clock, random, log: this.#log, signal: stop.signal, onListen: listening.resolve });
    running.catch(listening.reject);
    this.#dashboard = await listening.promise;
    this.#operator = { stop, running };
  }

  async stopOperator(): Promise<void> {
    this.#operator?.stop.abort();
    await this.#operator?.running;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopOperator();
    await this.server.close();
  }

  /** Returns the address of a resource's page in the dashboard. */
  pageOf(name: string): string {
    return `http://${hostOf(this.#dashboard)}/databases/default/${name}`;
  }

  async apply(name: string, spec: object): Promise<void> {
    await this.#api.request("POST", RESOURCES, { metadata: { name }, spec });
  }

  async resume(name: string): Promise<void> {
    await this.#api.request("PATCH", `${RESOURCES}/${name}`, { spec: { paused: false } });
  }

  async delete(name: string): Promise<void> {
    await this.#api.request("DELETE", `${RESOURCES}/${name}`);
  }

  async eraseStatus(name: string, field: "providerId" | "endpoint"): Promise<void> {
    await this.#api.request("PATCH", `${RESOURCES}/${name}/status`, { status: { [field]: null } });
  }

  /** Makes the next create throw in the actor, after the cloud has accepted it. */
  crashAfterNextCreate(): void {
    this.#crashAfterCreate = true;
  }

  async resources(): Promise<ExternalDatabase[]> {
    return (await this.#api.request<{ items: ExternalDatabase[] }>("GET", RESOURCES)).items;
  }

  async statusOf(name: string): Promise<NonNullable<ExternalDatabase["status"]>> {
    return (await this.#api.request<ExternalDatabase>("GET", `${RESOURCES}/${name}`)).status ?? {};
  }

  /** Returns the cloud's databases that are tagged with a resource's name. */
  databasesOf(name: string): CloudRecord[] {
    return this.cloud.databases().filter(({ tags }) => tags[TAG.crName] === name);
  }

  /** Returns a function that counts the matching calls that the cloud receives from now on. */
  countCalls(matches: (call: CallEntry) => boolean): () => number {
    const earlier = this.cloud.ledger.calls().length;
    return () => this.cloud.ledger.calls().slice(earlier).filter(matches).length;
  }

  /** Shows the states that a resource's actor enters from now on. A loop, such as a retry, is shown once. */
  follow(name: string): void {
    this.#followed = { name, states: new Set() };
  }

  /** Waits until the followed actor has entered each of these states. */
  async passThrough(...states: string[]): Promise<void> {
    for (const state of states) {
      await this.until(`the actor enters ${state}`, () => this.#followed.states.has(state));
    }
  }

  /** Waits until a resource's status reports an available database. */
  untilAvailable(name: string): Promise<void> {
    return this.until(`${name} is Available`, async () => {
      const { state, providerId, endpoint } = await this.statusOf(name);
      return state === "Available" && providerId !== undefined && endpoint !== undefined;
    });
  }

  /** Waits for a condition, and throws if that takes too long. */
  async until(description: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const deadline = clock.monotonic() + WAIT_LIMIT_MS;
    while (!(await holds())) {
      if (clock.monotonic() > deadline) throw new Error(`Timed out waiting until ${description}`);
      await sleep(clock, WAIT_STEP_MS);
    }
  }

  #onInspection(event: InspectionEvent): void {
    if (event.type !== "@xstate.snapshot" || event.actorRef.sessionId !== event.rootId) return;
    const { context, value } = event.snapshot as DatabaseSnapshot;
    const { name } = context.object.metadata;
    const state = pathOf(value);
    if (state === this.#states.get(name)) return;
    this.#states.set(name, state);
    if (name !== this.#followed.name || this.#followed.states.has(state)) return;
    this.#followed.states.add(state);
    showState(state);
  }

  readonly #log: Logger = {
    log: (_level, _message, fields) => {
      if (fields?.code !== "ActorCrashed") return;
      this.crashes++;
      showCrash(String(fields.error));
    },
  };

  #provider(): DatabaseProvider {
    const provider = createSimulatedProvider(this.cloud, { clock });
    return {
      ...provider,
      create: async (...request) => {
        const database = await provider.create(...request);
        if (!this.#crashAfterCreate) return database;
        this.#crashAfterCreate = false;
        throw new Error("an exception that the tour planted");
      },
    };
  }
}

async function configOf(server: ServedApi): Promise<ClusterConfig> {
  const kubeconfig = await Deno.makeTempFile({ dir: "/tmp" });
  try {
    await Deno.writeTextFile(kubeconfig, server.kubeconfig());
    return await loadClusterConfig({ clock, kubeconfig, env: () => undefined });
  } finally {
    await Deno.remove(kubeconfig);
  }
}
