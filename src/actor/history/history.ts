/**
 * Records the recent steps of every actor. A step is one handled event, with the guards that passed, the
 * transition and the results of the operations that it started.
 *
 * History is keyed by the resource's UID, so it survives when an actor crashes or is stopped while idle. It
 * contains no credentials.
 *
 * @module
 */
import { LRUCache } from "lru-cache";
import type { InspectionEvent } from "xstate";
import type { ProviderCall } from "../../account/calls/call_context.ts";
import { TAG } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Database } from "../../providers/provider.ts";
import type { Conditions } from "../../resource/conditions/condition.ts";
import type { Context } from "../../resource/context.ts";
import type { Discontinuity } from "../../resource/stores/resource_store.ts";
import { EVENTS } from "../../statechart/events.ts";
import { invokingPath, pathOf, topOf } from "../../statechart/path.ts";
import { activeOf, type DatabaseSnapshot, statePathOf } from "../../statechart/snapshot.ts";
import { isOnSchedule, TRANSFER_EVENTS } from "../../statechart/transfer/events.ts";
import { type Failure, OperationError } from "../../resource/stores/backoff.ts";
import type { Operation } from "../../resource/vocabulary.ts";
import type { Clock } from "../../util/clock.ts";
import { SupersededError } from "../preconditions.ts";
import { CallRecorder } from "./calls.ts";
import { databaseChanges, resourceChanges } from "./changes.ts";
import { Counts } from "./counts.ts";
import { type ErrorHandler, rethrow } from "./failure.ts";
import { ResourceHistory, type Route, Step } from "./resource_history.ts";
import { errorText, list } from "./text.ts";

/** Maximum number of deleted resources whose history is kept. */
export const MAX_GONE = 100;
/** Maximum number of steps per resource. */
export const MAX_STEPS = 64;
/**
 * Minimum number of history steps per resource. If `maxTotalSteps` cannot give every resource this many, only
 * the most recently active resources keep their steps.
 */
const MIN_STEPS = 8;

/** The events that the history shows. It omits those that only make the actor reevaluate its state. */
const DOMAIN_EVENTS = new Set(Object.keys(EVENTS)).difference(
  new Set(["resync", "resource.specChanged", "read.due"]),
);

const RESTART_CAUSES: Record<Discontinuity, string> = {
  crashed: "The supervisor started a new actor from the cluster's state.",
  reappeared: "The resource seemed to be gone, but still exists.",
  idChanged: "Another client changed or cleared status.providerId.",
  finalizerStripped: "Another client removed the finalizer.",
};

type Microstep = Extract<InspectionEvent, { type: "@xstate.microstep" }>;
type Summary = Record<"events" | "guards" | "via", string[]>;

/** The history recorder that all actors share. */
export class ActorHistory {
  /** Counts for all actors, since the process started. */
  readonly totals = { restarts: 0 };
  readonly #live = new Map<string, ResourceHistory>();
  readonly #gone = new Map<string, ResourceHistory>();
  /**
   * The histories of the most recently active resources. When a history is evicted from this cache, its steps
   * are discarded to save memory.
   */
  readonly #active: LRUCache<string, ResourceHistory>;
  readonly #transitions: Counts;
  readonly #tallies = new Map<string, { calls: Counts; failures: Counts }>();
  readonly #maxTotalSteps: number;
  readonly #onFailure: ErrorHandler;
  /**
   * The XState transitions since the last recorded step. Actors run synchronously, so all are from the same
   * actor.
   */
  #microsteps: Microstep[] = [];
  /** The events that the transfer machine has raised since the last recorded step. */
  readonly #transferEvents = new Set<string>();
  #limit = MAX_STEPS;

  /** `maxTotalSteps` limits the steps of all live resources combined. `onFailure` handles recording errors. */
  constructor(private readonly clock: Clock, { maxTotalSteps = 40_000, onFailure = rethrow } = {}) {
    this.#maxTotalSteps = maxTotalSteps;
    this.#active = new LRUCache({
      max: Math.ceil(maxTotalSteps / MIN_STEPS),
      dispose: (history, _, reason) => void (reason === "evict" && history.trim(0)),
    });
    this.#onFailure = onFailure;
    this.#transitions = new Counts(clock);
  }

  /** Returns the history of a live or recently deleted resource. */
  of(uid: string): ResourceHistory | undefined {
    return this.#live.get(uid) ?? this.#gone.get(uid);
  }

  /** Returns the history of the most recently deleted resource with this name. */
  lastGone(namespace: string, name: string): ResourceHistory | undefined {
    return [...this.#gone.values()]
      .findLast(({ object: { metadata } }) => metadata.name === name && metadata.namespace === namespace);
  }

  /** Returns how often each transition between top-level states was taken. */
  flow(): { from: string; to: string; total: number; lastMinute: number }[] {
    const recent = this.#transitions.lastMinute();
    return Object.entries(this.#transitions.total).map(([key, total]) => {
      const [from = "", to = ""] = key.split(">");
      return { from, to, total, lastMinute: recent[key] ?? 0 };
    });
  }

  /** Returns the number of actors in each state, by path. */
  configurations(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const { current } of this.#live.values()) {
      if (current) counts[current.route.to] = (counts[current.route.to] ?? 0) + 1;
    }
    return counts;
  }

  /** Returns the counts of a provider account's calls by verb, and of its failed calls by error class. */
  tally(account: string): { calls: Counts; failures: Counts } {
    if (!this.#tallies.has(account)) {
      this.#tallies.set(account, { calls: new Counts(this.clock), failures: new Counts(this.clock) });
    }
    return this.#tallies.get(account)!;
  }

  /**
   * Takes note of a resource that the watch delivered. If the history holds the same version, replaces that
   * copy with `object` to save memory.
   */
  received(object: ExternalDatabase): void {
    const { uid, resourceVersion } = object.metadata;
    const history = this.#live.get(uid);
    if (history?.object.metadata.resourceVersion === resourceVersion) history.object = object;
  }

  /** The XState inspector to pass to each actor. */
  readonly inspect = (inspection: InspectionEvent): void => {
    if (inspection.type !== "@xstate.microstep") return;
    const { type } = inspection.event;
    if (DOMAIN_EVENTS.has(type)) this.#microsteps.push(inspection);
    else if (Object.hasOwn(TRANSFER_EVENTS, type)) this.#transferEvents.add(type);
  };

  /**
   * Records that an actor has handled an event. `first` is true for the first event of a new actor, unless
   * that actor replaces one that was stopped for being idle.
   */
  step(snapshot: DatabaseSnapshot, { ready, synced }: Conditions, first: boolean): void {
    this.#guarded(() => {
      const { context } = activeOf(snapshot);
      const { object, cache: { observation } } = context;
      const history = this.#live.get(object.metadata.uid) ?? this.#open(context);
      const from = first ? "" : history.current?.route.to ?? "";
      const to = statePathOf(snapshot);
      const { events, guards, via } = this.#consumeEvents(from, to);

      const database = observation?.kind === "present" ? observation.database : history.database;
      const cause = list([
        ...resourceChanges(history.object, object),
        ...databaseChanges(history.database, database),
      ], " ");
      history.object = object;
      history.database = database;

      // If no event was recorded, the step was started by the timer for the next read.
      const event = events.join(", ") || "read.due";
      const drift = history.followDrift(events, to);
      const route = { event, guards, from, via, to, drift, ready: ready.reason, synced: synced.reason };

      // Mark the steps of scheduled backups and trials, and the step that returns from them, to be evicted first. A
      // path differs from its `invokingPath` while the transfer machine runs.
      const isBackFromRoutine = invokingPath(from) !== from && history.current?.isRoutine === true;
      const isRoutine = invokingPath(to) === to ? isBackFromRoutine : isOnSchedule(context);
      this.#advance(history, route, cause, isRoutine && cause === "" && drift === undefined);
    });
  }

  /** Starts recording an operation of the current step. `end` records its result and the `recorder`'s calls. */
  begin(
    operation: Operation,
    { object, backoff }: Context,
    signal: AbortSignal,
  ): { recorder: CallRecorder; end: (error?: Error) => void } {
    const history = this.#live.get(object.metadata.uid);
    const step = history?.current;
    const recorder = new CallRecorder(this.clock, (record) => this.#guarded(record));
    const end = (error?: Error) =>
      this.#guarded(() => {
        if (!history || !step) return;
        // `runOperation` has just stored the failure with its retry delay. It stores none for an aborted or superseded
        // operation, so `backoff` could then hold only an earlier attempt's failure.
        const failure = error instanceof OperationError && !signal.aborted
          ? backoff.failures[operation]
          : undefined;
        const outcome = failure?.errorClass ?? (error ? "canceled" : "ok");
        const cancellation = error instanceof SupersededError ? error.message : undefined;
        const detail = failure ? `${errorText(error)} (${retryText(failure)})` : cancellation;
        // Use concat and slice instead of push, which allocates spare capacity. Every step has these arrays,
        // so the waste would add up.
        const { calls, events } = recorder;
        step.results = step.results.concat({ operation, outcome, detail, calls: calls.slice(), events });
        // A step that changed nothing is listed only now that it has a result. `#append` lists the current step, which
        // is another step if the actor has moved on.
        if (step === history.current) this.#append(history);
      });
    return { recorder, end };
  }

  /** Counts a completed provider call. "Not found" does not count as a failure. */
  cloudCall(account: string, call: ProviderCall): void {
    this.#guarded(() => {
      const { calls, failures } = this.tally(account);
      calls.add(call.verb);
      if (call.outcome !== "ok" && call.outcome !== "absent") failures.add(call.outcome);
    });
  }

  crashed(uid: string, error: unknown): void {
    this.#microsteps = [];
    this.#transferEvents.clear();
    this.#guarded(() => this.#interrupt(this.#live.get(uid), "actor.crashed", errorText(error)));
  }

  /** Records that a new actor replaces one whose state cannot be trusted. */
  restarted(uid: string, cause: Discontinuity): void {
    const history = this.of(uid);
    this.totals.restarts++;
    if (history) history.restarts++;
    this.#guarded(() => this.#interrupt(history, "actor.restarted", RESTART_CAUSES[cause]));
  }

  /**
   * Gives a resource the history of the deleted resource that `database` is tagged with. The caller must have
   * checked that the database belongs to the same tenant.
   */
  inherit(uid: string, database: Database): void {
    this.#guarded(() => {
      const history = this.#live.get(uid);
      const earlier = this.#gone.get(database.tags[TAG.uid] ?? "");
      if (!history || !earlier) return;
      // Tags can be copied or edited, so the earlier resource must agree with them.
      const { metadata, status } = earlier.object;
      if (metadata.namespace !== history.object.metadata.namespace || status?.providerId !== database.id) {
        return;
      }
      this.#gone.delete(metadata.uid);
      history.prepend(earlier);
      history.trim(this.#limit);
    });
  }

  /** Marks a resource as deleted or no longer reconciled. */
  retire(uid: string): void {
    const history = this.#live.get(uid);
    if (history === undefined) return;
    history.goneAt = this.clock.now();
    this.#live.delete(uid);
    this.#active.delete(uid);
    this.#gone.set(uid, history);
    if (this.#gone.size > MAX_GONE) this.#gone.delete(this.#gone.keys().next().value!);
    this.#updateLimit();
  }

  /** Summarizes what the statechart and the transfer machine did since the last step. */
  #consumeEvents(from: string, to: string): Summary {
    const parent = this.#consumeMicrosteps(invokingPath(from), invokingPath(to));
    const events = [...this.#transferEvents];
    this.#transferEvents.clear();
    // No transfer machine runs now. If one has just ended, its events came before the statechart's.
    if (invokingPath(to) === to) return { ...parent, events: [...events, ...parent.events] };
    // Every resync starts the transfer machine anew. Omitting that makes the polls of a Job equal, so they merge.
    if (invokingPath(from) === invokingPath(to)) return { events, guards: [], via: [] };
    // The statechart has just started the transfer machine, so the statechart's events came first.
    return { ...parent, events: [...parent.events, ...events] };
  }

  /** Summarizes the transitions that one event caused, and counts those between top-level states. */
  #consumeMicrosteps(from: string, to: string): Summary {
    const events: string[] = [];
    const guards: string[] = [];
    const via = from === "" ? ["Pending.initializing"] : [];
    let previous = via[0] ?? from;
    for (const { event, snapshot, _transitions: [transition] } of this.#microsteps.splice(0)) {
      const guard = transition?.guard;
      if (!events.includes(event.type)) events.push(event.type);
      // Record only named guards. The others are internal checks of whether an operation is due or backing
      // off.
      if (typeof guard === "string" && !guards.includes(guard)) guards.push(guard);
      const path = pathOf((snapshot as DatabaseSnapshot).value);
      if (path === previous) continue;
      if (topOf(path) !== topOf(previous)) this.#transitions.add(`${topOf(previous)}>${topOf(path)}`);
      if (path !== to) via.push(path);
      previous = path;
    }
    return { events, guards, via };
  }

  /** Records something that happened to the actor, outside its statechart. */
  #interrupt(history: ResourceHistory | undefined, event: string, cause: string): void {
    if (history?.current === undefined) return;
    const { to, ready, synced } = history.current.route;
    this.#advance(history, { event, guards: [], from: to, via: [], to, ready, synced }, cause);
  }

  #advance(history: ResourceHistory, route: Route, cause: string, isRoutine = false): void {
    const { generation } = history.object.metadata;
    const now = this.clock.monotonic();
    // The previous step is complete now, so it can be merged with identical earlier steps.
    // Its number `n` is 0 if it was never listed, and then there is nothing new to merge.
    if (history.current?.n) history.mergeRepeats();
    const durationMs = Math.round(now - history.enteredAt);
    history.current = new Step(route, cause, this.clock.now(), durationMs, generation, isRoutine);
    if (route.from !== route.to) history.enteredAt = now;
    // A resync that changed nothing is not listed, unless it goes on to run an operation (see `begin`).
    if (route.from !== route.to || cause !== "") this.#append(history);
  }

  #append(history: ResourceHistory): void {
    history.append(this.#limit);
    if (history.goneAt === undefined) this.#active.set(history.object.metadata.uid, history);
  }

  #open({ object }: Context): ResourceHistory {
    const { uid } = object.metadata;
    // A resource that only seemed to be gone continues its history.
    const history = this.#gone.get(uid) ?? new ResourceHistory(object, this.clock.monotonic());
    history.goneAt = undefined;
    this.#gone.delete(uid);
    this.#live.set(uid, history);
    this.#updateLimit();
    return history;
  }

  #updateLimit(): void {
    const limit = Math.max(MIN_STEPS, Math.min(MAX_STEPS, Math.floor(this.#maxTotalSteps / this.#live.size)));
    // Trimming every history is slow but rare: the limit is a small integer, so it seldom changes.
    if (limit < this.#limit) this.#active.forEach((history) => history.trim(limit));
    this.#limit = limit;
  }

  #guarded(record: () => void): void {
    try {
      record();
    } catch (error) {
      this.#onFailure(error);
    }
  }
}

function retryText({ code, attempt, at, until }: Failure): string {
  const seconds = Math.ceil((until - at) / 1_000);
  return list([code && errorText(code), `attempt ${attempt}`, `retry in ${seconds} s`]);
}
