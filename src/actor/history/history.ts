/**
 * Records the recent steps of every actor, from XState inspection events and operation calls.
 *
 * Each resource keeps up to {@linkcode MAX_STEPS} steps, or fewer if the total would exceed
 * {@linkcode MAX_TOTAL}. Repeated steps are merged, and text is formatted only on request. History is keyed
 * by UID, so it survives actor restarts and hibernation. It contains no credentials.
 *
 * @module
 */
import type { AnyActorRef, InspectionEvent } from "xstate";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Clock } from "../../util/clock.ts";
import { messageOf } from "../../util/text.ts";
import type { DatabaseContext } from "../../statechart/context.ts";
import { CallRecorder } from "./calls.ts";
import { causeOf } from "./cause.ts";
import { CallTally } from "./call_tally.ts";
import {
  type ActorLog,
  INITIAL,
  type InspectedSnapshot,
  type MutableActorLog,
  NOTHING,
  type OpenStep,
} from "./actor_log.ts";
import { type ErrorHandler, rethrow } from "./failure.ts";
import { sanitizeMessage } from "./intern.ts";
import { slotOf } from "./minute.ts";
import { type Edge, pathOf, Routes } from "./route.ts";
import { appendStep, eventKind, evictOldest, MAX_STEPS, MAX_TOTAL, MIN_STEPS, type Step } from "./steps.ts";
import type { ProviderCall } from "../../account/client.ts";

/** Maximum number of deleted resources whose history is kept. */
export const MAX_GONE = 100;

/** Receives a notification when a resource changes or is deleted. */
export interface HistoryListener {
  changed(uid: string): void;
  gone(uid: string): void;
}

/** The history recorder that all actors share. */
export class History {
  readonly calls: CallRecorder;
  readonly #clock: Clock;
  readonly #logs = new Map<string, MutableActorLog>();
  readonly #gone = new Map<string, MutableActorLog>();
  readonly #routes = new Routes();
  readonly #tallies = new Map<string, CallTally>();
  readonly #listeners = new Set<HistoryListener>();
  readonly #maxTotalSteps: number;
  readonly #failed: ErrorHandler;
  #limit = MAX_STEPS;

  /**
   * `maxTotalSteps` limits the steps of all resources combined. `onFailure` handles recording errors and
   * rethrows by default.
   */
  constructor(
    clock: Clock,
    { maxTotalSteps = MAX_TOTAL, onFailure = rethrow }: {
      readonly maxTotalSteps?: number;
      readonly onFailure?: ErrorHandler;
    } = {},
  ) {
    this.#clock = clock;
    this.#maxTotalSteps = maxTotalSteps;
    this.#failed = onFailure;
    this.calls = new CallRecorder(clock, onFailure);
  }

  /** Returns the history of a live or recently deleted resource. */
  of(uid: string): ActorLog | undefined {
    return this.#logs.get(uid) ?? this.#gone.get(uid);
  }

  /** Returns the history of the most recently deleted resource with this name. */
  lastGone(namespace: string, name: string): ActorLog | undefined {
    let found: ActorLog | undefined;
    for (const log of this.#gone.values()) if (log.name === name && log.namespace === namespace) found = log;
    return found;
  }

  /** Every transition that any actor made since the start. */
  edges(): Iterable<Edge> {
    return this.#routes.edges();
  }

  /** The current time slot, for {@linkcode Edge.lastMinute}. */
  get slot(): number {
    return slotOf(this.#clock);
  }

  /** Returns the number of actors in each state. */
  configurations(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const { at } of this.#logs.values()) counts[at] = (counts[at] ?? 0) + 1;
    return counts;
  }

  /** Returns the call counters of an account. */
  tally(account: string): CallTally {
    let tally = this.#tallies.get(account);
    if (tally === undefined) this.#tallies.set(account, tally = new CallTally(this.#clock));
    return tally;
  }

  /** Adds a listener and returns a function that removes it. */
  listen(listener: HistoryListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Notifies listeners that a resource changed. */
  touch(uid: string): void {
    this.#guarded(() => {
      for (const listener of this.#listeners) listener.changed(uid);
    });
  }

  /** Starts recording the calls of an operation. */
  begin(uid: string, signal: AbortSignal): void {
    const log = this.#logs.get(uid);
    const calls = this.calls.begin(signal);
    if (log !== undefined) log.running = calls;
  }

  /** Records a completed provider call. */
  cloudCall(account: string, call: ProviderCall): void {
    this.#guarded(() => {
      this.tally(account).count(call.verb, call.outcome);
      this.calls.cloud(call);
    });
  }

  /** Records an actor crash, for which XState emits no inspection event. */
  crashed(uid: string, error: unknown): void {
    this.#guarded(() => this.#crashed(uid, error));
  }

  /** Marks a resource as deleted or no longer reconciled. */
  retire(uid: string): void {
    this.#guarded(() => {
      const log = this.#logs.get(uid);
      if (log !== undefined) this.#keepGone(log);
      // The dashboard also lists resources that have no history, so always notify.
      for (const listener of this.#listeners) listener.gone(uid);
    });
  }

  /** The XState inspector to pass to each actor. */
  readonly inspect = (inspection: InspectionEvent): void => {
    try {
      this.#inspect(inspection);
    } catch (error) {
      this.#failed(error);
    }
  };

  #guarded(note: () => void): void {
    try {
      note();
    } catch (error) {
      this.#failed(error);
    }
  }

  #crashed(uid: string, error: unknown): void {
    const log = this.#logs.get(uid);
    if (log === undefined) return this.touch(uid); // The actor crashed before its first step.
    const { open, before: { object } } = log;
    const last = log.steps.at(-1);
    log.open = undefined;
    log.running = undefined;
    this.#push(log, {
      n: ++log.count,
      at: this.#clock.now(),
      event: eventKind(open?.event.type ?? "crash"),
      cause: { kind: "crash", message: sanitizeMessage(messageOf(error)) },
      route: open?.route ?? this.#routes.from(log.at),
      durationMs: Math.round(this.#clock.monotonic() - log.since),
      generation: object?.metadata.generation ?? 0,
      ready: last?.ready ?? "",
      synced: last?.synced ?? "",
      calls: undefined,
      repeated: 0,
      lastAt: 0,
    });
    this.touch(uid);
  }

  #keepGone(log: MutableActorLog): void {
    const { uid } = log;
    this.#logs.delete(uid);
    log.goneAt = this.#clock.now();
    log.before = NOTHING;
    this.#gone.set(uid, log);
    if (this.#gone.size > MAX_GONE) {
      for (const oldest of this.#gone.keys()) {
        this.#gone.delete(oldest);
        break;
      }
    }
    this.#updateLimit();
  }

  #inspect(inspection: InspectionEvent): void {
    const { type } = inspection;
    if (type !== "@xstate.microstep" && type !== "@xstate.snapshot") return;
    if ((inspection.actorRef as AnyActorRef).sessionId !== inspection.rootId) return; // Skip child actors.
    const snapshot = inspection.snapshot as unknown as InspectedSnapshot;
    const { value, status, context } = snapshot;
    if (context?.knowledge === undefined) return; // The actor failed during initialization.
    const { object } = context.knowledge;
    const { uid } = object.metadata;
    if (type === "@xstate.microstep") {
      const log = this.#logs.get(uid) ?? this.#createLog(object);
      return this.#microstep(log, inspection.event, value, inspection._transitions);
    }
    // XState notifies subscribers before inspectors, so the resource may already be retired.
    const retired = status === "active" ? undefined : this.#gone.get(uid);
    const log = this.#logs.get(uid) ?? retired ?? this.#createLog(object);
    this.#finishStep(log, inspection.event, value, context as DatabaseContext);
    if (retired !== undefined) retired.before = NOTHING;
  }

  #createLog({ metadata }: ExternalDatabase): MutableActorLog {
    const { uid, namespace, name } = metadata;
    const back = this.#gone.get(uid);
    this.#gone.delete(uid);
    const log: MutableActorLog = back ?? {
      uid,
      namespace,
      name,
      steps: [],
      dropped: 0,
      at: "",
      goneAt: undefined,
      count: 0,
      since: this.#clock.monotonic(),
      before: NOTHING,
      running: undefined,
      open: undefined,
    };
    log.goneAt = undefined;
    this.#logs.set(uid, log);
    this.#updateLimit();
    return log;
  }

  #updateLimit(): void {
    const fair = Math.floor(this.#maxTotalSteps / Math.max(1, this.#logs.size));
    const limit = Math.max(MIN_STEPS, Math.min(MAX_STEPS, fair));
    const less = limit < this.#limit;
    this.#limit = limit;
    // Trim idle resources too. This scan is rare because the limit only falls in whole steps.
    if (less) { for (const log of this.#logs.values()) log.dropped += evictOldest(log.steps, limit); }
  }

  #microstep(
    log: MutableActorLog,
    event: OpenStep["event"],
    value: unknown,
    transitions: readonly { readonly target?: unknown }[],
  ): void {
    // Discard an unfinished step left by an actor that crashed on startup.
    const open = log.open = log.open?.event === event ? log.open : this.#openStep(log, event);
    const path = pathOf(value);
    const moves = transitions.some((t) => t.target !== undefined);
    if (!moves && path === open.route.to) return;
    open.left = true;
    open.route = this.#routes.step(open.route, path, this.slot);
  }

  #openStep(log: MutableActorLog, event: OpenStep["event"]): OpenStep {
    const starts = event.type === "xstate.init";
    const from = starts ? "" : log.at;
    const begun = this.#routes.from(from);
    return {
      event,
      calls: starts ? undefined : log.running,
      from,
      // XState reports no microstep into the initial state, so add it here.
      route: starts ? this.#routes.step(begun, INITIAL, this.slot) : begun,
      left: starts,
    };
  }

  /** Completes a step once the actor reaches a waiting state or starts an operation. */
  #finishStep(
    log: MutableActorLog,
    event: OpenStep["event"],
    value: unknown,
    { knowledge, decision }: DatabaseContext,
  ): void {
    const open = log.open ?? this.#openStep(log, event);
    log.open = undefined;
    const { object, observation } = knowledge;
    const now = this.#clock.monotonic();
    const known = log.before.object;
    const echo = open.event.type === "object.changed" &&
      known?.metadata.resourceVersion === object.metadata.resourceVersion;
    const cause = causeOf(open.event, open.from, log.before, knowledge);
    log.before = {
      object,
      database: observation?.kind === "present" ? observation.database : log.before.database,
    };
    log.at = pathOf(value);
    const moved = open.route.to !== open.from;
    const calls = open.left ? open.calls : undefined;
    // Keep the call list of an operation that started during this step.
    if (open.left && log.running === open.calls) log.running = undefined;
    const ready = decision.ready.reason;
    const synced = decision.synced.reason;
    const last = log.steps.at(-1);
    // Skip steps that changed nothing, such as the watch event for the operator's own write.
    const idle = !moved && calls === undefined && last?.ready === ready && last.synced === synced &&
      (echo || cause.kind === "world" || cause.kind === "timer" || cause.kind === "other");
    if (!idle) {
      this.#push(log, {
        n: ++log.count,
        at: this.#clock.now(),
        event: eventKind(open.event.type),
        cause,
        route: open.route,
        durationMs: Math.round(now - log.since),
        generation: object.metadata.generation,
        ready,
        synced,
        calls: calls === undefined || calls.length === 0 ? undefined : calls.slice(), // Frees spare capacity.
        repeated: 0,
        lastAt: 0,
      });
    }
    if (moved) log.since = now;
    this.touch(log.uid);
  }

  #push(log: MutableActorLog, step: Step): void {
    log.dropped += appendStep(log.steps, step, this.#limit);
  }
}
