/**
 * Predicts what the operator would do by running its real logic against a cluster and providers that record
 * writes instead of sending them.
 *
 * The forecast assumes that no consistency window is open and that every write succeeds. It stops where the
 * operator would wait for the provider, such as during provisioning.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Clock } from "../../util/clock.ts";
import type { Logger } from "../../telemetry/log.ts";
import { noMetrics } from "../../telemetry/metrics.ts";
import { systemEntropy } from "../../util/passwords.ts";
import type { Random } from "../../util/random.ts";
import { isExpected } from "../../account/circuit_breaker.ts";
import { defaultingCluster } from "../../controller/classes/defaulting_cluster.ts";
import { CrdStateCache } from "../../kube/crd_state_cache.ts";
import type { OperationEnv } from "../../actor/operations/env.ts";
import { OPERATION_FUNCTIONS } from "../../actor/operations/mod.ts";
import { passwordSupport } from "../../providers/info.ts";
import { ProviderError } from "../../providers/provider.ts";
import { withClass } from "../../statechart/class_view.ts";
import type { ClassView } from "../../statechart/view.ts";
import { decide } from "../../statechart/decide.ts";
import { type Decision, isOperation } from "../../statechart/decision.ts";
import { isObserveOnly, policiesOf } from "../../statechart/facts.ts";
import { initialKnowledge, type Knowledge } from "../../statechart/knowledge.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { fail, learn, succeed } from "../../statechart/learn.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import type { View } from "../../statechart/view.ts";
import type { Operation } from "../../statechart/vocabulary.ts";
import type { Account, Accounts } from "./accounts.ts";
import type { ForecastCluster } from "./forecast_cluster.ts";
import type { PlannedAction, PlannedResource } from "./types.ts";
import { hasRecorded } from "../../statechart/model/ownership.ts";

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
  /** See {@linkcode PlannedResource.from}. */
  readonly from: string;
  /** Whether the resource exists in the cluster. */
  readonly live: boolean;
}

/** Guards against an endless loop. A complete lifecycle takes fewer steps. */
const MAX_STEPS = 60;
/** A retry delay so long that a failed operation is never retried during a plan. */
const NEVER_MS = Number.MAX_SAFE_INTEGER;
/** How long the account's identity is assumed to have been verified before the plan started. */
const ACCOUNT_VERIFIED_MS = 60_000;

/** Condition reasons that indicate progress and need no user action. */
const IN_PROGRESS: ReadonlySet<string> = new Set([
  "Pending",
  "Creating",
  "Updating",
  "Deleting",
  "SecretPending",
]);

interface ResolvedClass {
  readonly account: Account;
  readonly class: ClassView | undefined;
}

/** Predicts the operator's actions for a set of resources. */
export class Forecast {
  readonly #options: ForecastOptions;
  #actions: PlannedAction[] = [];
  #objects: readonly ExternalDatabase[] = [];
  #explain: (action: PlannedAction) => string = () => "";

  constructor(options: ForecastOptions) {
    this.#options = options;
  }

  /** Records an action for the resource that is being planned. */
  readonly record = (action: PlannedAction): void => {
    this.#actions.push({ ...action, why: this.#explain(action) });
  };

  /** Plans the resources in order. Each one sees the changes planned for the earlier ones. */
  async plan(inputs: readonly PlanInput[]): Promise<PlannedResource[]> {
    this.#objects = inputs.map(({ object }) => object);
    const classes = new Map<PlanInput, ResolvedClass>();
    const observations = new Map<PlanInput, OperationResult>();
    for (const each of inputs) {
      this.#options.cluster.put(each.object);
      const resolved = await this.#options.accounts.resolve(each.object);
      classes.set(each, resolved);
      if (isExpected(each.object)) resolved.account.expectedCount++;
    }
    // Read every database first, so that the circuit breaker can detect many going missing at once.
    for (const each of inputs) {
      observations.set(each, await this.#observe(each.object, classes.get(each) as ResolvedClass));
    }
    const planned: PlannedResource[] = [];
    for (const each of inputs) {
      planned.push(
        await this.#planResource(each, classes.get(each) as ResolvedClass, observations.get(each) ?? {}),
      );
    }
    return planned;
  }

  /** Reads the database that the resource's status refers to. */
  async #observe(object: ExternalDatabase, { account }: ResolvedClass): Promise<OperationResult> {
    const { metadata, status } = object;
    const id = status?.providerId;
    if (id === undefined || account.info === undefined) return {};
    const { clock, signal } = this.#options;
    const sentAt = clock.monotonic();
    try {
      const { value, sentAt } = await account.client.get(id, "urgent", signal);
      return { observation: { kind: "present", database: value, sentAt } };
    } catch (error) {
      if (!(error instanceof ProviderError)) throw error;
      if (error.errorClass !== "absent") {
        return { unreadable: { errorClass: error.errorClass, message: error.message } };
      }
      const otherAccount = status?.account !== undefined && account.info.account !== undefined &&
        status.account !== account.info.account;
      if (!otherAccount && !isObserveOnly(object)) account.breaker.recordMissing(metadata.uid);
      return { observation: { kind: "absent", id, sentAt } };
    }
  }

  async #planResource(
    input: PlanInput,
    resolved: ResolvedClass,
    observation: OperationResult,
  ): Promise<PlannedResource> {
    const { clock } = this.#options;
    const object = withClass(input.object, this.#view(input.object, resolved));
    const env = this.#env(resolved, () => knowledge.object);
    let knowledge: Knowledge = learn(
      initialKnowledge(object, clock.monotonic()),
      observation,
      clock.monotonic(),
    );
    this.#actions = [];
    let decision = decide(knowledge, this.#view(knowledge.object, resolved));
    for (let n = 0; isOperation(decision.step) && n < MAX_STEPS; n++) {
      const { step } = decision;
      this.#explain = explainer(input, knowledge, decision);
      knowledge = await this.#step(env, knowledge, decision, step);
      decision = decide(knowledge, this.#view(knowledge.object, resolved));
    }
    return toPlannedResource(
      input,
      this.#actions,
      decision,
      this.#options.accounts.classNameOf(input.object),
    );
  }

  async #step(
    env: OperationEnv,
    knowledge: Knowledge,
    decision: Decision,
    step: Operation,
  ): Promise<Knowledge> {
    const { clock, random, signal } = this.#options;
    const world = { view: (object: ExternalDatabase) => env.view(object.metadata.uid), random };
    try {
      const result = await OPERATION_FUNCTIONS[step](
        env,
        { knowledge, decision, world, latest: () => knowledge },
        signal,
      );
      return succeed(learn(knowledge, result, clock.monotonic()), step);
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof OperationError)) throw error;
      const { errorClass, code, message } = error;
      const failure = { effect: step, state: decision.state, errorClass, code, message, delayMs: NEVER_MS };
      return fail(learn(knowledge, error.result, clock.monotonic()), failure, clock.monotonic());
    }
  }

  #env(resolved: ResolvedClass, object: () => ExternalDatabase): OperationEnv {
    const { clock, log, cluster, clusterId } = this.#options;
    const { account } = resolved;
    return {
      cluster: defaultingCluster(cluster.cluster, (read) => this.#view(read, resolved)),
      secrets: cluster.secrets,
      crd: new CrdStateCache(cluster.cluster, clock),
      entropy: systemEntropy,
      recorder: { record: () => {} },
      clock,
      log,
      metrics: noMetrics,
      clusterId: () => clusterId,
      requestRelist: () => {},
      classOf: () => resolved.class?.name ?? "",
      client: account.client,
      view: () => this.#view(object(), resolved),
      requestPoll: () => {},
      requestAccountCheck: () => {},
      awaitAccountCheck: () => Promise.resolve(),
      noteAbsent: (uid) => account.breaker.recordMissing(uid),
      notePresent: (uid) => account.breaker.recordPresent(uid),
      noteDeleted: () => {},
      recordedBy: (id) => this.#objects.filter((each) => hasRecorded(each, id, account.info?.account)),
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
        clientTokens: info.clientTokens,
        readLagMs: info.readLagSeconds * 1_000,
        effectBoundMs: info.effectBoundSeconds * 1_000,
        name: client.name,
        passwords: passwordSupport(info),
        snapshots: info.snapshots,
        defaultDeletionPolicy: info.defaultDeletionPolicy,
        deletionProtection: info.deletionProtection,
      },
      // A plan takes only moments, so assume that the account does not change.
      accountAt: now,
      accountCheckTimes: Array.from(
        { length: ACCOUNT_VERIFIED_MS / 1_000 },
        (_, n) => now - ACCOUNT_VERIFIED_MS + 1_000 * n,
      ),
      accountSince: Number.NEGATIVE_INFINITY,
      providerError: error?.message,
      providerErrorClass: error?.errorClass,
      settleSince: Number.NEGATIVE_INFINITY,
      clusterId,
      pollMs: pollIntervalMs,
      cacheTtlMs: Number.MAX_SAFE_INTEGER,
      missingGraceMs: 0,
      allowAdoption: this.#options.allowAdoption,
      predecessors: error === undefined ? resolved.account.inventory.predecessors(metadata) : undefined,
      listError: error,
      crowded: false,
      massAbsent: breaker.isBlocked(metadata.uid),
      massAbsence: breaker.isOpen,
      massAbsenceOverAt: Number.NEGATIVE_INFINITY,
      roundAt: now,
      ...(resolved.class === undefined ? {} : { class: resolved.class }),
    };
  }
}

/** Returns a function that explains an action to the user. */
function explainer(
  { live, object: input }: PlanInput,
  knowledge: Knowledge,
  decision: Decision,
): (action: PlannedAction) => string {
  const { object } = knowledge;
  const { metadata, status } = object;
  const edited = status?.observedGeneration !== metadata.generation;
  return (action) => {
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
      case "modify":
        return edited ? "the spec was changed" : "the database has drifted from the spec";
      case "delete":
        if (metadata.deletionTimestamp === undefined) return "provisioning failed";
        return `the resource is being deleted, and deletionPolicy is ${policiesOf(object).deletion}`;
      case "retain":
        if (decision.step === "repoint") return "spec.providerId refers to another database";
        return knowledge.crdTerminating
          ? "the CustomResourceDefinition is being deleted"
          : "the resource is being deleted, and deletionPolicy is Retain";
      case "secret":
        return "the connection details are missing or out of date";
      case "removeSecret":
        return "the spec no longer refers to this Secret";
      case "password":
        return "the connection Secret has a new password";
      case "release":
        return RELEASE_REASONS[decision.cause ?? "deleted"];
    }
  };
}

const RELEASE_REASONS: Readonly<Record<NonNullable<Decision["cause"]>, string>> = {
  deleted: "the database no longer exists",
  neverCreated: "no database was ever created",
  retain: "the database is retained",
  abandon: "the abandon annotation is set",
  crdDeleted: "the CustomResourceDefinition is being deleted",
  observeOnly: "managementPolicy is ObserveOnly",
};

function toPlannedResource(
  { object: { metadata }, from, live }: PlanInput,
  actions: readonly PlannedAction[],
  { synced }: Decision,
  className: string,
): PlannedResource {
  const unblocked = synced.status === "True" || IN_PROGRESS.has(synced.reason);
  return {
    namespace: metadata.namespace,
    name: metadata.name,
    uid: live ? metadata.uid : null,
    class: className === "" ? null : className,
    from,
    outcome: actions.length > 0 ? "change" : unblocked ? "nothing" : "cannot",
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
