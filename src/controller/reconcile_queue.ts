/**
 * Limits how many resources are reconciled at once, and decides which one is next.
 *
 * Each resource has a runner, which must take one of a limited number of permits before it runs the resource's
 * actor. The runner frees the permit whenever the actor waits, for example for provisioning or a retry. Each
 * provider account has its own permits, so a slow account does not delay the others.
 *
 * @module
 */
import type { ProviderAccount } from "../account/account.ts";
import type { ActorRunner, Permits } from "../actor/runner.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import { isAbandoned } from "../statechart/guards/deletion.ts";
import { isEdited, isTerminating } from "../resource/model/resource.ts";
import { type Clock, LONG_AGO, type TimerId } from "../util/clock.ts";

/**
 * The kinds of work, most urgent first:
 *
 * - `edit`: applies a spec change.
 * - `abandon`: deletes a resource but leaves its database. It has its own queue because it needs no provider
 *   call.
 * - `started`: continues work in progress, such as provisioning or deleting a database.
 * - `delete`: starts deleting a resource.
 * - `resync`: checks an Available resource again, for example after a poll.
 * - `create`: starts provisioning a new resource.
 */
const KINDS = ["edit", "abandon", "started", "delete", "resync", "create"] as const;
type Kind = typeof KINDS[number];

/**
 * Number of resources reconciled at once per provider account. An account with a higher concurrency limit
 * uses that limit instead.
 */
const MIN_PERMITS = 64;
/**
 * Each kind of work can reconcile this many resources at once, even if the provider account is at its limit.
 * Otherwise, more urgent kinds could block it indefinitely.
 */
const GUARANTEED_PERMITS = 8;
/**
 * After the API server throttles a request, only spec edits are reconciled for this many milliseconds. This
 * is twice the usual `Retry-After`, so that throttled edits are retried before other work resumes.
 */
const PAUSE_MS = 2_000;
/** Interval between checks for the end of the pause that follows API server throttling, in milliseconds. */
const PAUSE_STEP_MS = 100;
/** Number of runners per provider account to resume before yielding to the event loop. */
const BATCH_SIZE = 100;

/** The queue for one kind of work, such as creates, in one provider account. */
class Lane {
  active = 0;
  /** Number of runners that hold a permit, for each namespace that has any. */
  readonly #activeIn = new Map<string, number>();
  /**
   * The waiting runners, grouped by namespace. Namespaces and their runners are served in insertion order.
   */
  readonly #waiting = new Map<string, Set<ActorRunner>>();

  constructor(readonly kind: Kind) {}

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  add(runner: ActorRunner): void {
    const { namespace } = runner.object.metadata;
    this.#waiting.set(namespace, (this.#waiting.get(namespace) ?? new Set()).add(runner));
  }

  delete(runner: ActorRunner): void {
    const { namespace } = runner.object.metadata;
    const runners = this.#waiting.get(namespace);
    if (runners?.delete(runner) && runners.size === 0) this.#waiting.delete(namespace);
  }

  activeIn(namespace: string): number {
    return this.#activeIn.get(namespace) ?? 0;
  }

  /** Records that a runner took or freed a permit. */
  count({ object: { metadata: { namespace } } }: ActorRunner, change: 1 | -1): void {
    this.active += change;
    const active = this.activeIn(namespace) + change;
    if (active === 0) this.#activeIn.delete(namespace);
    else this.#activeIn.set(namespace, active);
  }

  /** Removes and returns the next runner, if any. The namespaces that are within their share take turns. */
  shift(isWithinShare: (namespace: string) => boolean): ActorRunner | undefined {
    const namespace = this.#waiting.keys().find(isWithinShare);
    if (namespace === undefined) return undefined;
    const runners = this.#waiting.get(namespace)!;
    const runner = runners.values().next().value!;
    runners.delete(runner);
    // Inserting the namespace again moves it to the back of the queue.
    this.#waiting.delete(namespace);
    if (runners.size > 0) this.#waiting.set(namespace, runners);
    return runner;
  }
}

/** Grants permits to runners by kind of work, then by namespace, then in order of arrival. */
export class ReconcileQueue implements Permits {
  /** Each provider account's queues, one per kind of work, in the order of {@linkcode KINDS}. */
  readonly #lanes = new WeakMap<ProviderAccount, readonly Lane[]>();
  readonly #active = new Map<ActorRunner, Lane>();
  readonly #waiting = new Map<ActorRunner, Lane>();
  /** The provider accounts that may have waiting runners. */
  readonly #backlogged = new Set<ProviderAccount>();
  #timer: TimerId | undefined;
  #pausedUntil = LONG_AGO;

  constructor(
    private readonly clock: Clock,
    private readonly accountOf: (object: ExternalDatabase) => ProviderAccount,
  ) {}

  acquire(runner: ActorRunner): boolean {
    if (this.#active.has(runner)) return true;
    const account = this.accountOf(runner.object);
    const lane = this.#lanesOf(account)[KINDS.indexOf(kindOf(runner))]!;
    // A resource that no longer exists skips the queue, so that its runner is removed promptly. This adds
    // little load, because stopping its actor rarely takes an API call.
    // Any other runner must queue if the account has a backlog, so that it cannot pass the runners that wait.
    const granted = runner.stores.resource.removed !== undefined ||
      (!this.#backlogged.has(account) && this.#hasPermit(account, lane) &&
        this.#isWithinShare(account, lane, runner.object.metadata.namespace));
    if (granted) this.#grant(runner, lane);
    else if (this.#waiting.get(runner) !== lane) {
      // The kind of work can change during the wait, for example if a user deletes the resource.
      this.#dequeue(runner);
      lane.add(runner);
      this.#waiting.set(runner, lane);
      this.#backlogged.add(account);
      this.#schedule();
    }
    return granted;
  }

  release(runner: ActorRunner): void {
    this.#active.get(runner)?.count(runner, -1);
    this.#active.delete(runner);
    this.#dequeue(runner);
    this.#schedule();
  }

  slowDown(): void {
    // Pause the queue only if many resources are being reconciled. For a few, their own retry backoff reduces
    // the load enough.
    if (this.#active.size > GUARANTEED_PERMITS) this.#pausedUntil = this.clock.monotonic() + PAUSE_MS;
  }

  get #isPaused(): boolean {
    return this.clock.monotonic() < this.#pausedUntil;
  }

  #lanesOf(account: ProviderAccount): readonly Lane[] {
    if (!this.#lanes.has(account)) this.#lanes.set(account, KINDS.map((kind) => new Lane(kind)));
    return this.#lanes.get(account)!;
  }

  #hasPermit(account: ProviderAccount, lane: Lane): boolean {
    if (lane.kind !== "edit" && this.#isPaused) return false;
    const active = this.#lanesOf(account).reduce((sum, { active }) => sum + active, 0);
    return active < Math.max(MIN_PERMITS, account.limiter.concurrency) || lane.active < GUARANTEED_PERMITS;
  }

  /**
   * Keeps one namespace with slow calls from taking all permits. A namespace can still always reconcile one resource of
   * each kind, so that its creates cannot block its deletions, for example.
   */
  #isWithinShare(account: ProviderAccount, lane: Lane, namespace: string): boolean {
    const active = this.#lanesOf(account).reduce((sum, each) => sum + each.activeIn(namespace), 0);
    return active < account.client.shares.limitOf("reconciles") || lane.activeIn(namespace) === 0;
  }

  /** Removes and returns the most urgent runner that can have a permit now, with its queue. */
  #next(account: ProviderAccount): [ActorRunner, Lane] | undefined {
    for (const lane of this.#lanesOf(account)) {
      if (lane.isEmpty || !this.#hasPermit(account, lane)) continue;
      const runner = lane.shift((namespace) => this.#isWithinShare(account, lane, namespace));
      if (runner !== undefined) return [runner, lane];
    }
    return undefined;
  }

  #grant(runner: ActorRunner, lane: Lane): void {
    this.#dequeue(runner);
    this.#active.set(runner, lane);
    lane.count(runner, 1);
  }

  #dequeue(runner: ActorRunner): void {
    this.#waiting.get(runner)?.delete(runner);
    this.#waiting.delete(runner);
  }

  /**
   * Schedules handing free permits to waiting runners. A timer is used so that one actor never runs
   * synchronously inside another actor's transition.
   */
  #schedule(ms = 0): void {
    if (this.#waiting.size > 0) this.#timer ??= this.clock.setTimeout(() => this.#dispatch(), ms);
    else {
      if (this.#timer !== undefined) this.clock.clearTimeout(this.#timer);
      this.#timer = undefined;
      this.#backlogged.clear();
    }
  }

  #dispatch(): void {
    this.#timer = undefined;
    // No event marks the end of a pause, so keep checking.
    if (this.#isPaused) this.#schedule(PAUSE_STEP_MS);
    for (const account of this.#backlogged) {
      const lanes = this.#lanesOf(account);
      for (let n = 0; n < BATCH_SIZE; n++) {
        const next = this.#next(account);
        if (next === undefined) break;
        const [runner, lane] = next;
        this.#grant(runner, lane);
        this.#schedule();
        runner.resume();
      }
      if (lanes.every((lane) => lane.isEmpty)) this.#backlogged.delete(account);
    }
  }
}

function kindOf({ object, state: current, stores }: ActorRunner): Kind {
  const state = current ?? object.status?.state ?? "Pending";
  if (isTerminating(object) && isAbandoned({ object })) return "abandon";
  if (isTerminating(object)) return state === "Deleting" ? "started" : "delete";
  if (state === "Pending") return "create";
  // Give the retry of a failed update the same priority as the spec edit. `isEdited` is false by then,
  // because `status.observedGeneration` already matches the generation.
  if (isEdited(object) || stores.backoff.failures.modify) return "edit";
  return state === "Available" ? "resync" : "started";
}
