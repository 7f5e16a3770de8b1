/**
 * Wires the reflectors, supervisor, classes and provider accounts into one operator.
 *
 * Time, randomness and all I/O are injected through {@linkcode OperatorDeps}, so production, the demo and the
 * tests run the same code.
 *
 * @module
 */
import { type AccountSettings, ProviderAccount } from "../account/account.ts";
import { ReconcileTracer } from "../actor/reconcile_tracer.ts";
import type { ActorRunner } from "../actor/runner.ts";
import { parseDuration } from "../api/duration.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { Cluster } from "../kube/port.ts";
import { Reflector } from "../kube/reflector/reflector.ts";
import { RewindGuard } from "../kube/reflector/rewind.ts";
import type { Database, DatabaseProvider } from "../providers/provider.ts";
import { passwordSourceNames } from "../resource/model/users.ts";
import { consistentAt } from "../resource/queries/deadlines.ts";
import { DEFAULT_POLL_INTERVAL, type View } from "../resource/view.ts";
import { noTracing } from "../telemetry/tracing.ts";
import { backoffMs } from "../util/backoff.ts";
import { messageOf } from "../util/text.ts";
import { aborted, pause } from "../util/wait.ts";
import { ClassRegistry } from "./classes/registry.ts";
import type { OperatorDeps } from "./deps.ts";
import { fencedCluster } from "./fenced_cluster.ts";
import { PasswordInformer } from "./password_informer.ts";
import { SecretInformer } from "./secret_informer.ts";
import { Supervisor } from "./supervisor.ts";
import { WaitingResources } from "./waiting/waiting_resources.ts";
import { AccountLink } from "./wiring/account_link.ts";
import { OperationEnvs } from "./wiring/operation_envs.ts";
import { isSynced, type OperatorParts } from "./wiring/parts.ts";
import { Term } from "./wiring/term.ts";
import { Views } from "./wiring/views.ts";

export type { OperatorDeps } from "./deps.ts";

const CLUSTER_ID_RETRY = { baseMs: 500, capMs: 30_000 };
const DEFAULT_CALL_TIMEOUT_MS = 30_000;

/** Reconciles ExternalDatabase resources. Nothing runs until {@linkcode Operator.run} is called. */
export class Operator implements OperatorParts {
  readonly #stop = new AbortController();
  readonly stopped: AbortSignal = this.#stop.signal;
  readonly term: Readonly<Term>;
  readonly cluster: Cluster;
  readonly shorthand: ProviderAccount | undefined;
  readonly classes: ClassRegistry;
  readonly waiting: WaitingResources;
  readonly supervisor: Supervisor;
  readonly secretInformer: SecretInformer;
  readonly passwordInformer: PasswordInformer;
  readonly reflector: Reflector;
  /** The error message, if the cluster ID could not be read. */
  identityError: string | undefined;
  readonly #views = new Views(this);
  readonly #services: Pick<OperatorDeps, "clock" | "random" | "log" | "metrics">;
  #clusterId: string | undefined;
  #settled = false;
  #background: Promise<unknown> = Promise.resolve();

  constructor(readonly deps: OperatorDeps) {
    const { clock, random, log, metrics, provider } = deps;
    this.#services = { clock, random, log, metrics };
    this.term = new Term(deps, new RewindGuard({ clock, random, log, stopped: this.stopped }));
    this.cluster = fencedCluster(deps.cluster, () => this.term.checkWrite());
    this.shorthand = provider && this.#createAccount(provider.name, provider);
    this.classes = this.#createClassRegistry();
    this.waiting = new WaitingResources(clock);
    this.supervisor = this.#createSupervisor();
    this.secretInformer = this.#createSecretInformer();
    this.passwordInformer = this.#createPasswordInformer();
    this.reflector = this.#createReflector();
  }

  accounts(): Iterable<ProviderAccount> {
    return this.classes.accounts();
  }

  get orphans(): { readonly orphans: readonly Database[] } {
    return { orphans: [...this.accounts()].flatMap((account) => account.orphans.orphans) };
  }

  /**
   * Number of database changes in flight in all provider accounts. The leader election Lease is released only
   * when this is zero.
   */
  get mutationsInFlight(): number {
    return [...this.accounts()].reduce((sum, { client }) => sum + client.mutationsInFlight, 0);
  }

  /** Whether the operator has drained, and no request that it sent or inherited can still take effect. */
  get settled(): boolean {
    return this.#settled && this.mutationsInFlight === 0 && !this.term.isInDoubt;
  }

  /** The cluster ID that databases are tagged with. Throws if it has not been read yet. */
  get clusterId(): string {
    if (this.#clusterId === undefined) throw new Error("The cluster ID has not been read yet");
    return this.#clusterId;
  }

  /** Returns the provider account that holds, or will hold, the resource's database. */
  accountOf(object: ExternalDatabase): ProviderAccount {
    return this.classes.accountOf(object);
  }

  /** Returns the shared state that the statechart needs for one resource. */
  view(object: ExternalDatabase): View {
    return this.#views.of(object.metadata.uid, object, this.accountOf(object));
  }

  /**
   * Reconciles until the signal aborts. Call {@linkcode drain} afterward to finish calls in flight. With
   * leader election, call this only after acquiring the lease.
   * @throws {ClusterRewoundError} If etcd was restored from a backup. The process must then exit.
   */
  async run(signal: AbortSignal, cleanLeaderChange = false): Promise<void> {
    this.term.begin(cleanLeaderChange);
    const running = AbortSignal.any([signal, this.#stop.signal]);
    if (!(await this.#readClusterId(running))) return;
    const parts = [
      ...(this.shorthand ? [this.shorthand.run(running)] : []),
      this.reflector.run(running),
      this.secretInformer.run(running),
      this.passwordInformer.run(running),
      this.classes.run(running),
      this.supervisor.sweep(running),
    ];
    this.#background = Promise.allSettled(parts);
    await Promise.race([this.term.rewinds.confirmed, Promise.all(parts), aborted(running)]);
  }

  /** Retries until it succeeds. Returns false if the signal aborts first. */
  async #readClusterId(signal: AbortSignal): Promise<boolean> {
    const { cluster, clock, random, log, clusterId } = this.deps;
    this.#clusterId = clusterId;
    for (let attempt = 0; this.#clusterId === undefined; attempt++) {
      try {
        this.#clusterId = await cluster.clusterId({ signal });
        this.identityError = undefined;
      } catch (cause) {
        if (signal.aborted) return false;
        const error = messageOf(cause);
        this.identityError = error;
        const message =
          "Failed to read the cluster ID. Check that the cluster is reachable with these credentials.";
        log.log("warn", message, { code: "ClusterIdentityFailed", error });
        await pause(clock, backoffMs(CLUSTER_ID_RETRY, attempt, random), signal);
        if (signal.aborted) return false;
      }
    }
    return true;
  }

  /** Stops accepting work, waits up to `graceMs` for mutations in flight, then stops all components. */
  async drain(graceMs: number): Promise<void> {
    this.term.drain();
    const complete = this.reflector.synced;
    const runners = await this.supervisor.drain(graceMs);

    // Decide whether the next leader may skip its wait for late requests (see wiring/term.ts). That needs a complete
    // list of resources. A request of the previous leader may have no resource any more, so check the accounts too.
    const used = new Set([...this.reflector.values()].map((object) => this.accountOf(object)));
    // An account without `info` has never responded, so its wait has no known end. It counts only if a resource uses
    // it.
    const inherited = [...this.accounts(), ...used].some((account) =>
      (used.has(account) || account.identity.info !== undefined) && this.term.inheritsDoubt(account)
    );
    this.#settled = complete && !inherited && !runners.some(isInDoubt);

    this.#stop.abort(new Error("The operator is stopping"));
    await this.#background;
    await this.classes.close();
  }

  #createAccount(name: string, provider: DatabaseProvider): ProviderAccount {
    const { callTimeoutMs = DEFAULT_CALL_TIMEOUT_MS, tracing } = this.deps;
    return new ProviderAccount({
      ...defaultSettings(this.deps),
      ...this.#services,
      name,
      provider,
      callTimeoutMs,
      tracing,
      cluster: this.cluster,
      stopped: this.stopped,
      link: (account) => new AccountLink(this, account),
    });
  }

  #createClassRegistry(): ClassRegistry {
    const { deps, term, cluster, shorthand } = this;
    const { classes, namespaces = [], callTimeoutMs = DEFAULT_CALL_TIMEOUT_MS } = deps;
    return new ClassRegistry({
      ...this.#services,
      classes,
      shorthand,
      callTimeoutMs,
      settings: defaultSettings(deps),
      reflector: { ...deps.reflector, rewinds: term.rewinds },
      createAccount: (name, provider) => this.#createAccount(name, provider),
      fence: () => {
        term.checkActive();
        term.rewinds.check();
      },
      resourcesOf: (account) => this.supervisor.resourcesOf(account),
      earlierClass: (object) => this.#views.earlierClass(object),
      users: { cluster, namespaces, isComplete: () => isSynced(this) },
      onChange: (account) => this.supervisor.onAccountChanged(account, true),
    });
  }

  #createSupervisor(): Supervisor {
    const { history, inspect, onTransition, hibernateAfterMs, tracing = noTracing } = this.deps;
    const tracer = new ReconcileTracer(tracing);
    const envs = new OperationEnvs(this, this.#views, tracer);
    return new Supervisor({
      ...this.#services,
      cluster: this.cluster,
      classes: this.classes,
      observer: this.waiting,
      view: (object) => this.view(object),
      operationEnv: (object) => envs.of(object),
      inspect: (history || inspect) && ((inspection) => {
        history?.inspect(inspection);
        inspect?.(inspection);
      }),
      tracer,
      history,
      onTransition,
      hibernateAfterMs,
    });
  }

  #createSecretInformer(): SecretInformer {
    const { deps: { reflector, secrets, namespaces }, term: { rewinds }, supervisor } = this;
    return new SecretInformer({
      ...reflector,
      ...this.#services,
      secrets,
      rewinds,
      namespaces,
      onChange: (owner, event) => supervisor.onSecretChanged(owner, event),
      onListed: (namespace) =>
        supervisor.onSecretsListed((owner) => this.secretInformer.of(owner), namespace),
    });
  }

  #createPasswordInformer(): PasswordInformer {
    const { deps: { reflector, secrets, namespaces }, term: { rewinds }, supervisor } = this;
    return new PasswordInformer({
      ...reflector,
      ...this.#services,
      secrets: secrets.passwordSources,
      rewinds,
      namespaces,
      onChange: (secret) => supervisor.onPasswordSourceChanged(secret),
    });
  }

  #createReflector(): Reflector {
    const { deps: { reflector, namespaces, log }, term: { rewinds }, cluster, supervisor } = this;
    return new Reflector({
      ...reflector,
      ...this.#services,
      cluster,
      namespaces,
      rewinds,
      latest: (uid) => supervisor.latest(uid),
      handler: {
        onUpsert: (object) => {
          if (usesSecret(object)) this.secretInformer.enable();
          if (passwordSourceNames(object).length > 0) this.passwordInformer.enable();
          supervisor.onUpsert(object);
        },
        onGone: (object) => supervisor.onGone(object),
        onListed: () => supervisor.onListed((uid) => this.reflector.get(uid) !== undefined),
        onSynced: () =>
          log.log("info", "Synced the ExternalDatabase cache", {
            code: "ResourcesListed",
            count: this.reflector.size,
          }),
      },
    });
  }
}

/** Returns the settings of an account whose class does not give its own. */
function defaultSettings(
  { pollIntervalMs, concurrency = 64, ratePerSecond = 0 }: OperatorDeps,
): AccountSettings {
  return { periodMs: pollIntervalMs ?? parseDuration(DEFAULT_POLL_INTERVAL), concurrency, ratePerSecond };
}

/** Returns whether a resource's consistency window is open, or is about to start again. */
function isInDoubt(runner: ActorRunner): boolean {
  const ctx = runner.context();
  return ctx.resource.discontinuity !== undefined || ctx.view.now < consistentAt(ctx);
}

/** Returns whether a resource has or explicitly requests a connection Secret. */
function usesSecret({ spec, status }: ExternalDatabase): boolean {
  // The spec can be missing, because an older CRD schema may have accepted the resource.
  const { connectionSecretRef, users } = (spec as typeof spec | undefined) ?? {};
  return [status?.binding, status?.userBindings, connectionSecretRef, users].some((field) =>
    field !== undefined
  );
}
