/**
 * Hosts the actor of one resource. The statechart decides what happens next. The runner starts and wakes the actor,
 * and runs the operations that the statechart chooses. For example, when someone edits `orders`:
 *
 * 1. `upsert` puts the new version into the stores, and asks the reconcile queue for a permit.
 * 2. With the permit, `resume` sends the actor an event, or starts an actor if none is running.
 * 3. The statechart chooses an operation, such as an update, and calls `run`.
 * 4. When the actor waits again, `#whileWaiting` updates the status, sets a timer and frees the permit.
 *
 * The runner and its stores outlive the actor, because a new actor finds its state from the stores. So the runner can
 * stop an idle actor to save memory (*hibernation*). It also replaces the actor after a *discontinuity*: an event that
 * makes the actor's state unreliable, such as a crash or someone's edit of `status.providerId`.
 *
 * @module
 */
import { type Actor, createActor, type InspectionEvent, matchesState } from "xstate";
import type { PollDemand } from "../account/polling/poll_demand.ts";
import { PINNED_CLASS } from "../api/constants.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import { KubeError } from "../kube/port.ts";
import { type Context, forSecret, type Host } from "../resource/context.ts";
import { BACKGROUND_CHORE, choreDueAt, URGENT_CHORE } from "../statechart/chores.ts";
import { classifyDatabase, classifyResource } from "../statechart/events.ts";
import { type DatabaseMachine, databaseMachine } from "../statechart/machine.ts";
import { hasFinalizer, isEdited, isTerminating, isUserChange } from "../resource/model/resource.ts";
import { nextIdleReadAt, unreadAt } from "../resource/queries/deadlines.ts";
import type { StateMeta } from "../statechart/setup.ts";
import {
  activeOf,
  conditionsOf,
  type DatabaseSnapshot,
  deadlinesOf,
  metaOf,
  topStateOf,
} from "../statechart/snapshot.ts";
import { OperationError } from "../resource/stores/backoff.ts";
import type { SecretStore } from "../resource/stores/secret_store.ts";
import type { PollNeed, View } from "../resource/view.ts";
import { type Operation, READS, type TopState } from "../resource/vocabulary.ts";
import { type Clock, MAX_TIMER_MS, NEVER, type TimerId } from "../util/clock.ts";
import { equal } from "../util/equal.ts";
import type { Random } from "../util/random.ts";
import type { OperationEnv, StateReport } from "./env.ts";
import type { ActorHistory } from "./history/history.ts";
import { runOperation } from "./operations/run.ts";
import { StatusWriter } from "./status/status_writer.ts";
import { ActorStores } from "./stores.ts";

/** One transition between top-level states. */
export interface Transition {
  readonly object: ExternalDatabase;
  readonly from: TopState | undefined;
  readonly to: TopState | undefined;
  readonly event: string;
  readonly reason: string;
  /** How long the actor was in `from`, in milliseconds. */
  readonly durationMs: number;
}

/** Limits how many actors work at once. */
export interface Permits {
  /**
   * Tries to give the runner a permit, and returns whether it has one. If not, queues the runner and calls its
   * `resume` method when a permit is free.
   */
  acquire(runner: ActorRunner): boolean;
  /** Frees the runner's permit or its place in the queue. */
  release(runner: ActorRunner): void;
  /** Reports that the API server is throttling the operator. A busy queue then pauses briefly. */
  slowDown(): void;
}

/** An event that makes the actor reevaluate its state. */
type WakeEvent = "resync" | "read.due" | "resource.specChanged";

/** The dependencies that all runners share. */
export interface RunnerEnv {
  /** Limits how many resources are reconciled at once. */
  readonly slots: Permits;
  /** Returns the current time and the state of the resource's provider account and class. */
  readonly view: (object: ExternalDatabase) => View;
  readonly operationEnv: (object: ExternalDatabase) => OperationEnv;
  readonly clock: Clock;
  readonly random: Random;
  readonly onTransition: (transition: Transition) => void;
  readonly inspect?: ((inspection: InspectionEvent) => void) | undefined;
  readonly history?: Pick<ActorHistory, "step" | "restarted"> | undefined;
  /** Called when an actor crashes. It stays stopped until a call of `restartAfter`. */
  readonly onCrash: (runner: ActorRunner, error: unknown) => void;
  /** Called when a resource change is reconciled from the cache, without a provider call. */
  readonly onCacheHit: () => void;
  /**
   * Returns the object that tracks which actors are waiting to read a database in the resource's provider
   * account. When many are waiting, one request that lists all databases replaces their individual reads.
   */
  readonly pollDemand: (object: ExternalDatabase) => PollDemand;
  readonly onFinal: (runner: ActorRunner, ctx: Context) => void;
  /** Called when an actor has nothing left to do for now. */
  readonly onWaiting: (runner: ActorRunner, ctx: Context) => void;
  /** Called when an operation starts, and when it ends, before the actor takes its next step. */
  readonly onOperation: (runner: ActorRunner) => void;
}

/** Manages the actor of one resource. */
export class ActorRunner implements Host {
  /**
   * The data about the resource and its database. After changing it, call {@linkcode resync} so that the
   * actor reacts.
   */
  readonly stores: ActorStores;
  /** The top-level state and its conditions, as of the actor's last step. */
  report: StateReport | undefined;
  operation: Operation | undefined;
  /** When the actor's timer next wakes it, in monotonic milliseconds. */
  wakeAt = NEVER;
  /** Whether the actor was stopped because it is idle. The next relevant change starts a new one. */
  hibernating = false;
  /** Whether the actor has finished. Other finalizers may still hold the resource. */
  finished = false;
  #actor: Actor<DatabaseMachine> | undefined;
  #lastSnapshot: DatabaseSnapshot | undefined;
  /** The event to send to the actor once the reconcile queue gives this runner a permit. */
  #queuedEvent: WakeEvent | undefined;
  /** Wakes a waiting actor, or restarts a crashed or hibernating one. */
  #timer: TimerId | undefined;
  /** Aborts the runner's own status write. XState aborts the other operations when the actor stops. */
  #statusWrite: AbortController | undefined;
  #stateSince: number;
  #idleSince = NEVER;
  /** When the next chore is due. A hibernating actor wakes at this time. */
  #choreAt = NEVER;
  /**
   * When the conditions become Unknown if no poll has read the database by then, in monotonic milliseconds.
   * An actor that was stopped while idle must be restarted to report that.
   */
  #unreadAt = NEVER;
  /** True until a new actor takes its first step. False if the actor resumed from hibernation. */
  #firstStep = true;
  /**
   * Where this runner is registered as waiting to read its database (see `RunnerEnv.pollDemand`). Each
   * provider account has its own, so it is stored in case the resource changes accounts before the runner
   * unregisters.
   */
  #demand: PollDemand | undefined;

  constructor(private readonly env: RunnerEnv, object: ExternalDatabase) {
    this.stores = new ActorStores(object, env, this);
    this.#stateSince = env.clock.monotonic();
  }

  /** The newest version of the resource, including the actor's writes that the watch has not delivered yet. */
  get object(): ExternalDatabase {
    return this.stores.resource.object;
  }

  /** The actor's snapshot, while one runs. */
  get snapshot(): DatabaseSnapshot | undefined {
    return this.#actor?.getSnapshot();
  }

  get state(): TopState | undefined {
    return this.report?.state;
  }

  /** Whether the runner is waiting for a permit in the reconcile queue. */
  get queued(): boolean {
    return this.#queuedEvent !== undefined;
  }

  /** Whether a mutation is in flight. It must finish before the actor stops, or its outcome would be lost. */
  get busy(): boolean {
    return this.operation !== undefined && this.operation !== "writeStatus" && !READS.has(this.operation);
  }

  context(): Context {
    return this.stores.context();
  }

  /**
   * Runs an operation for the statechart, or a status write for the runner. `secret` selects the user whose Secret the
   * operation works on. Once `signal` is aborted, the actor has moved on or stopped, so the result is ignored.
   */
  async run(operation: Operation, signal: AbortSignal, secret?: SecretStore): Promise<void> {
    this.operation = operation;
    this.env.onOperation(this);
    const ctx = forSecret(this.stores.context(), secret ?? this.stores.secret);
    secret?.markServed(ctx.view.now);

    // Yield once, so that `this.report` describes the new state. XState calls this method before it notifies
    // subscribers.
    await undefined;
    if (signal.aborted) return;

    const env = this.env.operationEnv(ctx.object);
    const run = { env, stores: this.stores, ctx, report: this.report!, signal };
    const error = await runOperation(operation, run, this.env.random);
    if (signal.aborted) return;

    this.operation = undefined;
    this.env.onOperation(this);
    if (error?.cause instanceof KubeError && error.cause.kind === "throttled") this.env.slots.slowDown();

    // Only a bug crashes the actor. A discontinuity during a mutation has waited until now for its restart. The
    // statechart does not know of a status write, and so needs a resync after it. Any other error goes to the
    // statechart, which decides when to retry.
    if (error instanceof OperationError && error.errorClass === "bug") this.#crashed(error);
    else if (this.stores.resource.discontinuity) this.#startActor();
    else if (operation === "writeStatus") this.resync();
    else if (error) throw error;
  }

  /** Starts the actor as soon as the reconcile queue has a free permit. */
  start(): void {
    this.#wake("resync");
  }

  /** Starts a new actor in place of a crashed one, after `ms` milliseconds. */
  restartAfter(ms: number): void {
    this.#setTimer(ms);
  }

  /** Starts a new actor, replacing any running one. */
  #startActor(): void {
    const { clock, inspect } = this.env;
    this.#stopActor();

    // Waking from hibernation continues the history and keeps the cache. A discontinuity invalidates the cache.
    const { discontinuity } = this.stores.resource;
    this.#firstStep = !this.hibernating || discontinuity !== undefined;
    if (discontinuity) {
      this.env.history?.restarted(this.object.metadata.uid, discontinuity);
      this.stores.prepareRestart();
    }

    this.hibernating = false;
    const actor = createActor(databaseMachine, {
      input: this,
      clock,
      ...(inspect && { inspect }),
    });
    this.#actor = actor;

    // Both callbacks ignore an actor that was stopped meanwhile, so that it cannot disturb its replacement.
    const crashed = (error: unknown) => this.#actor === actor && this.#crashed(error);
    actor.subscribe({
      next: (snapshot) => {
        try {
          if (this.#actor === actor && this.#isNewStep(snapshot)) this.#onStep(snapshot);
        } catch (error) {
          crashed(error);
        }
      },
      error: crashed,
    });
    actor.start();
  }

  /**
   * Makes the actor reevaluate its state. Does nothing during a mutation or during the backoff after a crash. No
   * change is lost, because the actor reads the stores afterward.
   */
  resync(type: WakeEvent = "resync"): void {
    if (this.finished || this.busy) return;
    if (this.#actor !== undefined || this.hibernating || this.queued) this.#wake(type);
  }

  #wake(type: WakeEvent): void {
    // Events carry no data, so one `resync` can stand for several events that wait for a permit.
    this.#queuedEvent = this.queued ? "resync" : type;
    if (this.env.slots.acquire(this)) this.resume();
  }

  /** Starts or wakes the actor. Call this only once the runner holds a permit in the reconcile queue. */
  resume(): void {
    const type = this.#queuedEvent ?? "resync";
    this.#queuedEvent = undefined;
    // During a status write, an event could start a second operation. `run` resyncs when the write has ended.
    if (this.#actor === undefined || this.stores.resource.discontinuity) this.#startActor();
    else if (this.operation !== "writeStatus") this.#actor.send({ type });
  }

  /** Handles a version of the resource from the watch. */
  upsert(object: ExternalDatabase): void {
    const { resource, cache } = this.stores;
    const before = this.object;
    if (this.finished) return;
    try {
      this.stores.putResource(object, "watch");
    } catch (error) {
      return this.#crashed(error);
    }

    // A deletion or a spec edit cancels a read in progress. Further edits do not, or the read might never
    // finish.
    const urgent = isTerminating(this.object) !== isTerminating(before) ||
      (isEdited(this.object) && !isEdited(before));
    if (resource.discontinuity || isRelevantChange(before, this.object)) {
      this.resync(urgent ? "resource.specChanged" : "resync");
    }

    // For the metrics: if the actor is still at rest, the cached database was enough to handle this version.
    const waiting = this.hibernating || (this.snapshot && activeOf(this.snapshot).hasTag("waiting"));
    if (cache.observation?.kind === "present" && waiting) this.env.onCacheHit();
  }

  /** Stops the actor if it has been idle for `ms`. Returns whether it did. */
  hibernate(ms: number): boolean {
    const now = this.env.clock.monotonic();
    if (this.operation !== undefined || now - this.#idleSince < ms) return false;
    this.#stopActor();
    this.#setTimer(this.#choreAt - now);
    this.hibernating = true;
    return true;
  }

  /**
   * Restarts an idle actor if no poll has read its database for too long, so that it sets its conditions to
   * Unknown. Calling this periodically takes less memory than a timer for each resource.
   */
  wakeIfUnread(now: number): void {
    if (now < this.#unreadAt) return;
    this.#unreadAt = unreadAt(this.context());
    if (now >= this.#unreadAt) this.resync();
  }

  /** Crashes the actor for the demo, unless it has finished or a mutation is in flight. Returns whether it did. */
  crash(error: Error): boolean {
    if (this.finished || this.busy) return false;
    this.#crashed(error);
    return true;
  }

  /** Stops the actor for good. */
  stop(): void {
    this.#stopActor();
    this.#releasePermit();
    this.hibernating = false;
    this.finished = true;
    this.#setReport(undefined, "stop");
  }

  /**
   * Returns whether the statechart, or the transfer machine that it runs, has taken a step. The end of the transfer
   * machine does not count, because the statechart is about to go on.
   */
  #isNewStep(snapshot: DatabaseSnapshot): boolean {
    const active = activeOf(snapshot);
    if (active === this.#lastSnapshot) return false;
    return active === snapshot || active.status === "active";
  }

  /** Records the actor's new state. An actor that is neither done nor waiting is at work, and keeps its permit. */
  #onStep(snapshot: DatabaseSnapshot): void {
    const active = activeOf(snapshot);
    const ctx = active.context;
    const meta = metaOf(active);
    const report = { state: topStateOf(snapshot), ...conditionsOf(active, meta) };
    const waiting = active.hasTag("waiting");

    this.env.history?.step(snapshot, report, this.#firstStep);
    this.#firstStep = false;
    this.#lastSnapshot = active;

    this.#setTimer(NEVER);
    this.#setReport(report, ctx);
    this.#setPollNeed(waiting ? meta.pollNeed?.(ctx) : undefined);

    if (snapshot.status === "done") {
      this.finished = true;
      this.#stopActor();
      this.#releasePermit();
      this.env.onWaiting(this, ctx);
      this.env.onFinal(this, ctx);
    } else if (waiting) this.#whileWaiting(snapshot, meta, report);
  }

  /**
   * Starts the first task that is due: the connection Secrets, the status, or a scheduled backup or trial. The actor
   * comes back here after each task. If no task is due, it sleeps until the next deadline.
   */
  #whileWaiting(snapshot: DatabaseSnapshot, meta: StateMeta, report: StateReport): void {
    const ctx = activeOf(snapshot).context;
    const { now } = ctx.view;
    this.operation = undefined;

    // The Secrets come before the status, because an application that sees `Ready` needs them.
    const urgentAt = choreDueAt(URGENT_CHORE, snapshot);
    if (urgentAt <= now) return this.#actor?.send(URGENT_CHORE.event);

    const statusAt = StatusWriter.isOutdated(ctx, report)
      ? ctx.backoff.retryAt("writeStatus", ctx.view)
      : NEVER;
    if (statusAt <= now) {
      this.#statusWrite = new AbortController();
      return void this.run("writeStatus", this.#statusWrite.signal).catch((error) => this.#crashed(error));
    }
    this.#statusWrite = undefined;

    const backgroundAt = choreDueAt(BACKGROUND_CHORE, snapshot);
    if (backgroundAt <= now) return this.#actor?.send(BACKGROUND_CHORE.event);
    this.#choreAt = Math.min(urgentAt, backgroundAt);

    // Only a healthy actor may hibernate. Hibernation keeps a timer only for chores, so the actor must not be waiting
    // to retry a status write, or to read its database for a short `spec.pollInterval`.
    const idle = Math.min(statusAt, nextIdleReadAt(ctx)) === NEVER &&
      report.ready.status === "True" && report.synced.status === "True" &&
      matchesState("Available.inSync", snapshot.value);
    this.#idleSince = idle ? Math.min(this.#idleSince, now) : NEVER;

    const { operationAt, resyncAt } = deadlinesOf(activeOf(snapshot), meta);
    this.#unreadAt = resyncAt;
    const wakeAt = Math.min(operationAt, resyncAt, this.#choreAt, statusAt);
    // Jitter keeps many resources from waking together. A chore's deadline gets no jitter, so that the
    // previous password is disabled on time after a rotation.
    this.#setTimer(
      Math.min((wakeAt - now) * (1 + this.env.random.next() / 10), this.#choreAt - now),
      wakeAt === operationAt ? "read.due" : "resync",
    );

    this.#releasePermit();
    this.env.onWaiting(this, ctx);
  }

  #releasePermit(): void {
    this.#queuedEvent = undefined;
    this.env.slots.release(this);
  }

  #setTimer(ms: number, event?: "resync" | "read.due"): void {
    const { clock } = this.env;
    if (this.#timer !== undefined) clock.clearTimeout(this.#timer);
    this.wakeAt = clock.monotonic() + ms;
    this.#timer = ms === NEVER ? undefined : clock.setTimeout(
      // Without an actor, the timer ends a hibernation or the backoff after a crash.
      () => this.#actor ? this.resync(event) : this.start(),
      Math.min(Math.ceil(ms), MAX_TIMER_MS),
    );
  }

  #setReport(report: StateReport | undefined, cause: Context | "stop"): void {
    const from = this.state;
    this.report = report;
    if (from === report?.state) return;
    const now = this.env.clock.monotonic();
    this.env.onTransition({
      object: this.object,
      from,
      to: report?.state,
      event: cause === "stop" ? cause : classifyResource(cause) ?? classifyDatabase(cause),
      reason: report?.synced.reason ?? "stop",
      durationMs: Math.round(now - this.#stateSince),
    });
    this.#stateSince = now;
  }

  #setPollNeed(need: PollNeed | undefined): void {
    const demand = need && this.env.pollDemand(this.object);
    if (demand !== this.#demand) this.#demand?.set(this, undefined);
    this.#demand = demand;
    demand?.set(this, need);
  }

  #stopActor(): void {
    const actor = this.#actor;
    this.#statusWrite?.abort();
    this.#actor = undefined;
    this.#lastSnapshot = undefined;
    this.#statusWrite = undefined;
    this.operation = undefined;
    this.#idleSince = NEVER;
    this.#setTimer(NEVER);
    this.#setPollNeed(undefined);
    actor?.stop();
  }

  /** Stops the actor, and tells the supervisor, which decides when it restarts. */
  #crashed(error: unknown): void {
    this.#stopActor();
    this.#releasePermit();
    this.hibernating = false;
    this.stores.resource.actorCrashed();
    this.env.onCrash(this, error);
  }
}

/**
 * Returns whether a change needs a reconcile. Labels, unrelated annotations and the actor's own writes do
 * not.
 */
function isRelevantChange(before: ExternalDatabase, after: ExternalDatabase): boolean {
  return isUserChange(before, after) || hasFinalizer(before) !== hasFinalizer(after) ||
    !equal(before.status, after.status) ||
    before.metadata.annotations?.[PINNED_CLASS] !== after.metadata.annotations?.[PINNED_CLASS];
}
