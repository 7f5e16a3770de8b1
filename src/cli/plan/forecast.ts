/**
 * Predicts what the operator would do. It runs the real state machine, but records writes to the cluster and
 * the provider instead of sending them.
 *
 * The forecast assumes that every write succeeds and that no earlier request is still taking effect. It stops
 * where the operator would wait for the provider, such as during provisioning.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Clock } from "../../util/clock.ts";
import type { Logger } from "../../telemetry/log.ts";
import { noMetrics } from "../../telemetry/metrics.ts";
import { systemEntropy } from "../../util/passwords.ts";
import type { Random } from "../../util/random.ts";
import { isExpected } from "../../account/circuit_breaker.ts";
import { CrdStateCache } from "../../kube/crd_state_cache.ts";
import { reportedPasswords } from "../../providers/info.ts";
import { ProviderError } from "../../providers/provider.ts";
import type { ClassView } from "../../statechart/view.ts";
import { PROGRESS_REASONS } from "../../statechart/vocabulary.ts";
import type { View } from "../../statechart/view.ts";
import type { Account, Accounts } from "./accounts.ts";
import type { ForecastCluster } from "./forecast_cluster.ts";
import type { PlannedAction, PlannedResource } from "./types.ts";
import { hasRecorded } from "../../statechart/model/ownership.ts";
import type { OperationEnv, StateReport } from "../../actor/env.ts";
import { releaseCause } from "../../actor/operations/finalizer.ts";
import { ActorRunner } from "../../actor/runner.ts";
import type { ReleaseCause } from "../../actor/status/events.ts";
import type { Observation } from "../../statechart/model/database.ts";
import { policiesOf } from "../../statechart/model/policies.ts";
import { isObserveOnly } from "../../statechart/model/spec.ts";
import { pendingSecretName, secretName } from "../../statechart/model/users.ts";
import { type Context, forSecret } from "../../statechart/context.ts";
import { isPublicationUnrecorded, rotationDueAt } from "../../statechart/queries/connection_secret.ts";

/** Options of {@linkcode Forecast}. */
export interface ForecastOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly cluster: ForecastCluster;
  readonly accounts: Accounts;
  readonly clusterId: string;
  readonly allowAdoption: boolean;
  readonly pollIntervalMs: number;
  readonly signal: AbortSignal;
}

/** A resource to plan. */
export interface PlanInput {
  readonly object: ExternalDatabase;
  /** Where the spec came from: `cluster` or a file name. */
  readonly from: string;
  /** Whether the resource exists in the cluster. */
  readonly live: boolean;
}

/**
 * The maximum number of operations to plan for one resource. Without a limit, an operation that keeps failing
 * could be retried forever.
 */
const MAX_OPERATIONS = 60;
/**
 * With credentials for the wrong provider account, every database would look deleted. The operator therefore
 * trusts "not found" only after verifying the account. A plan assumes that the account has been verified for
 * this many milliseconds.
 */
const ACCOUNT_VERIFIED_MS = 60_000;

/** Condition reasons that indicate progress and need no user action. */
const IN_PROGRESS: ReadonlySet<string> = new Set([...PROGRESS_REASONS, "SecretPending"]);

/** The result of reading a resource's database before planning. Undefined if no read was possible. */
type FirstRead = Observation | ProviderError | undefined;

interface ResolvedClass {
  readonly account: Account;
  readonly class: ClassView | undefined;
}

/** Predicts the operator's actions for a set of resources. */
export class Forecast {
  readonly #options: ForecastOptions;
  #actions: PlannedAction[] = [];
  #objects: readonly ExternalDatabase[] = [];
  #runner: ActorRunner | undefined;
  #explain: (action: PlannedAction) => string = () => "";

  constructor(options: ForecastOptions) {
    this.#options = options;
  }

  /** Records an action for the resource that is being planned. */
  readonly record = (action: PlannedAction): void => {
    const { object, secret } = this.#runner!;
    // The plan omits the temporary Secret with the pending password, and names the connection Secret instead.
    if ("name" in action && action.name === pendingSecretName(object, secret?.user)) {
      if (action.action === "removeSecret") return;
      action = { ...action, name: secretName(object, secret?.user) ?? action.name };
    }
    this.#actions.push({ ...action, why: this.#explain(action) });
  };

  /** Plans the resources in order. Each one sees the changes planned for the earlier ones. */
  async plan(inputs: readonly PlanInput[]): Promise<PlannedResource[]> {
    this.#objects = inputs.map(({ object }) => object);
    const classes = new Map<PlanInput, ResolvedClass>();
    const observations = new Map<PlanInput, FirstRead>();
    for (const each of inputs) {
      this.#options.cluster.put(each.object);
      const resolved = await this.#options.accounts.resolve(each.object);
      classes.set(each, resolved);
      if (isExpected(each.object)) resolved.account.expectedCount++;
    }
    // Read all databases before planning any resource. The operator does not recreate missing databases if
    // too many are missing at once, so the plan for each resource depends on the total.
    for (const each of inputs) {
      observations.set(each, await this.#observe(each.object, classes.get(each) as ResolvedClass));
    }
    const planned: PlannedResource[] = [];
    for (const each of inputs) {
      planned.push(
        await this.#planResource(each, classes.get(each) as ResolvedClass, observations.get(each)),
      );
    }
    return planned;
  }

  /** Reads the database that the resource's status refers to. */
  async #observe(object: ExternalDatabase, { account }: ResolvedClass): Promise<FirstRead> {
    const { metadata, status } = object;
    const id = status?.providerId;
    if (id === undefined || account.info === undefined) return undefined;
    const { clock, signal } = this.#options;
    const sentAt = clock.monotonic();
    try {
      const { value, sentAt } = await account.client.get(id, "urgent", signal);
      return { kind: "present", database: value, sentAt };
    } catch (error) {
      if (!(error instanceof ProviderError)) throw error;
      if (error.errorClass !== "absent") return error;
      const otherAccount = status?.account !== undefined && account.info.account !== undefined &&
        status.account !== account.info.account;
      if (!otherAccount && !isObserveOnly(object)) account.breaker.recordMissing(metadata.uid);
      return { kind: "absent", id, sentAt };
    }
  }

  /** Runs the resource's state machine until it waits or finishes. */
  async #planResource(input: PlanInput, resolved: ResolvedClass, read: FirstRead): Promise<PlannedResource> {
    const { clock, random, accounts, signal } = this.#options;
    const { promise, resolve, reject } = Promise.withResolvers<StateReport>();
    const env = this.#env(resolved, input.object);
    let operations = 0;
    const runner: ActorRunner = this.#runner = new ActorRunner({
      clock,
      random,
      view: (object) => this.#view(object, resolved),
      operationEnv: () => {
        // A plan runs no Job, so it ends where a copy that has begun would continue.
        if (runner.operation?.endsWith("Copy")) {
          resolve(runner.report!);
          runner.stop();
        }
        if (++operations > MAX_OPERATIONS) resolve(runner.report!);
        this.#explain = explainer(input, runner);
        return env;
      },
      onWaiting: () => resolve(runner.report!),
      onCrash: (_, error) => reject(error),
      onFinal: () => {},
      onTransition: () => {},
      onCacheHit: () => {},
    }, input.object);
    if (read instanceof ProviderError) runner.stores.cache.error = read;
    else if (read) runner.stores.putObservation(read);
    this.#actions = [];
    runner.start();
    const report = await abortable(promise, signal).finally(() => runner.stop());
    return toPlannedResource(input, this.#actions, report, accounts.classNameOf(input.object));
  }

  #env(resolved: ResolvedClass, object: ExternalDatabase): OperationEnv {
    const { clock, log, cluster, clusterId } = this.#options;
    const { account } = resolved;
    return {
      cluster: cluster.cluster,
      secrets: cluster.secrets,
      readNamespace: (name, options) => cluster.cluster.namespace(name, options),
      crd: new CrdStateCache(cluster.cluster, clock),
      accountNamed: (name) => this.#options.accounts.named(name),
      entropy: systemEntropy,
      recorder: { record: () => {} },
      clock,
      log,
      metrics: noMetrics,
      clusterId: () => clusterId,
      requestRelist: () => {},
      classOf: () => resolved.class?.name ?? "",
      client: account.client,
      view: () => this.#view(object, resolved),
      requestPoll: () => {},
      requestAccountCheck: () => {},
      awaitAccountCheck: () => Promise.resolve(),
      noteAbsent: (uid) => account.breaker.recordMissing(uid),
      notePresent: (uid) => account.breaker.recordPresent(uid),
      noteDeleted: () => {},
      recordedBy: (id) =>
        Promise.resolve(this.#objects.filter((each) => hasRecorded(each, id, account.info?.account))),
    };
  }

  #view({ metadata }: ExternalDatabase, resolved: ResolvedClass): View {
    const { clock, clusterId, pollIntervalMs } = this.#options;
    const { account: { info, error, breaker, client } } = resolved;
    const now = clock.monotonic();
    return {
      now,
      wallNow: clock.now(),
      provider: info && {
        account: info.account,
        readLagMs: info.readLagSeconds * 1_000,
        effectBoundMs: info.effectBoundSeconds * 1_000,
        name: client.name,
        passwords: reportedPasswords(info),
        snapshots: info.snapshots,
        defaultDeletionPolicy: info.defaultDeletionPolicy,
        defaultOnMissing: info.defaultOnMissing,
        deletionProtection: info.deletionProtection,
        fields: info.fields,
        engines: info.engines,
        settings: info.settings,
      },
      // Pretend that the credentials were just confirmed to belong to the same provider account. They are
      // unlikely to change during a short plan.
      accountCheckedAt: now,
      accountCheckTimes: Array.from(
        { length: ACCOUNT_VERIFIED_MS / 1_000 },
        (_, n) => now - ACCOUNT_VERIFIED_MS + 1_000 * n,
      ),
      accountSince: Number.NEGATIVE_INFINITY,
      providerError: error,
      leaderSince: Number.NEGATIVE_INFINITY,
      clusterId,
      pollMs: pollIntervalMs,
      cacheTtlMs: Number.MAX_SAFE_INTEGER,
      missingGraceMs: 0,
      allowAdoption: this.#options.allowAdoption,
      predecessors: error === undefined ? resolved.account.inventory.predecessors(metadata) : undefined,
      listError: error,
      prefersPoll: false,
      heldByBreaker: breaker.isBlocked(metadata.uid),
      breakerOpen: breaker.isOpen,
      breakerClosedAt: Number.NEGATIVE_INFINITY,
      polledAt: now,
      ...(resolved.class === undefined ? {} : { class: resolved.class }),
    };
  }
}

/** Returns a function that explains an action to the user. */
function explainer(
  { live, object: input }: PlanInput,
  runner: ActorRunner,
): (action: PlannedAction) => string {
  const ctx = runner.context();
  const { object } = ctx;
  const { metadata, status } = object;
  const edited = status?.observedGeneration !== metadata.generation;
  return (action) => {
    const { secret = ctx.secret } = runner;
    switch (action.action) {
      case "create": {
        const lost = input.status?.providerId;
        if (lost === undefined) {
          return live ? "no database is tagged with the resource's UID" : "the resource is new";
        }
        return `database ${JSON.stringify(lost)} is missing or failed during provisioning`;
      }
      case "adopt":
        return object.spec.providerId === undefined
          ? "ifExists is Adopt"
          : "spec.providerId refers to this database";
      case "recover":
        return "it was locked when a resource with this name was deleted";
      case "modify":
        return edited ? "the spec was changed" : "the database has drifted from the spec";
      case "lock":
      case "delete":
        if (metadata.deletionTimestamp === undefined) return "provisioning failed";
        return `the resource is being deleted, and deletionPolicy is ${policiesOf(object).deletion}`;
      case "retain":
        if (runner.operation === "repoint") return "spec.providerId refers to another database";
        return ctx.resource.crdTerminating
          ? "the CustomResourceDefinition is being deleted"
          : "the resource is being deleted, and deletionPolicy is Retain";
      case "secret":
        return secretReason(forSecret(ctx, secret));
      case "removeSecret":
        return "the spec no longer refers to this Secret";
      case "password":
        return `${secret.user ? `user "${secret.user}"` : "the connection Secret"} has a new password`;
      case "disable":
        return runner.operation === "revokeUsers"
          ? "spec.users no longer grants this access"
          : "the password rotation's overlap has ended";
      case "release":
        return RELEASE_REASONS[releaseCause(ctx)];
    }
  };
}

function secretReason(ctx: Context): string {
  if (ctx.view.now >= rotationDueAt(ctx)) return "a password rotation is due";
  const why = isPublicationUnrecorded(ctx)
    ? "the password rotation schedule starts"
    : "the connection details are missing or out of date";
  const { interval, overlap } = ctx.object.spec.rotation ?? {};
  if (interval === undefined) return why;
  return `${why}; the password rotates every ${interval}${overlap ? ` with an overlap of ${overlap}` : ""}`;
}

const RELEASE_REASONS: Readonly<Record<ReleaseCause, string>> = {
  deleted: "the database no longer exists",
  locked: "the database is locked",
  neverCreated: "no database was ever created",
  retain: "the database is retained",
  abandon: "the abandon annotation is set",
  crdDeleted: "the CustomResourceDefinition is being deleted",
  observeOnly: "managementPolicy is ObserveOnly",
};

function toPlannedResource(
  { object: { metadata }, from, live }: PlanInput,
  actions: readonly PlannedAction[],
  { synced }: StateReport,
  className: string,
): PlannedResource {
  const unblocked = synced.status === "True" || IN_PROGRESS.has(synced.reason);
  // The operator writes the connection Secret before it tries to create the database. If it cannot go on to
  // create the database, the outcome should be `cannot`, so the Secret alone does not count as a change.
  const changes = actions.some(({ action }) => unblocked || action !== "secret");
  return {
    namespace: metadata.namespace,
    name: metadata.name,
    uid: live ? metadata.uid : null,
    class: className === "" ? null : className,
    from,
    outcome: changes ? "change" : unblocked ? "nothing" : "cannot",
    actions: dedupeSecretWrites(actions),
    reason: synced.reason,
    message: synced.message,
  };
}

/** Collapses repeated writes to the same Secret into one action. */
function dedupeSecretWrites(actions: readonly PlannedAction[]): PlannedAction[] {
  return actions.filter((action, n) =>
    action.action !== "secret" ||
    !actions.slice(0, n).some((a) => a.action === "secret" && a.name === action.name)
  );
}
