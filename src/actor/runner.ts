/**
 * Starts and stops a resource's actor, restarts it after a crash and hibernates it when idle.
 *
 * @module
 */
import { type ActorRefFrom, createActor, type InspectionEvent, type SnapshotFrom } from "xstate";
import { ANNOTATION } from "../api/constants.ts";
import { isOlder, isOlderVersion, newerOf } from "../api/resource_version.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import { backoffMs } from "../util/backoff.ts";
import type { ObservedSecret } from "../statechart/model/connection_secret.ts";
import type { Clock, TimerId } from "../util/clock.ts";
import { equal } from "../util/equal.ts";
import type { Random } from "../util/random.ts";
import type { DatabaseInput, World } from "../statechart/context.ts";
import { mustReport } from "../statechart/decide.ts";
import type { DatabaseEvent } from "../statechart/events.ts";
import { specOf } from "../statechart/facts.ts";
import { hasFinalizer } from "../statechart/model/resource.ts";
import type { DatabaseMachine } from "../statechart/machine.ts";
import type { TopState } from "../statechart/vocabulary.ts";

/** A machine's snapshot. */
export type DatabaseSnapshot = SnapshotFrom<DatabaseMachine>;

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

/** The dependencies that all runners share. */
export interface RunnerEnv {
  readonly machine: DatabaseMachine;
  readonly world: World;
  readonly clock: Clock;
  readonly random: Random;
  readonly onTransition: (transition: Transition) => void;
  /** Receives the XState inspection events of every actor. */
  readonly inspect?: ((inspection: InspectionEvent) => void) | undefined;
  /** Called when an actor crashes. `crashes` counts consecutive crashes. */
  readonly onCrash: (runner: ActorRunner, error: unknown, crashes: number) => void;
  /** Called when a resource change is reconciled from the cache, without a provider call. */
  readonly onCacheHit: () => void;
  /** Called when an actor starts (1) or stops (-1) waiting for a consistency window. */
  readonly onSettling: (runner: ActorRunner, delta: 1 | -1) => void;
  /** Called when an actor reaches its final state. */
  readonly onFinal: (runner: ActorRunner, snapshot: DatabaseSnapshot) => void;
}

/** Backoff for restarting a crashed actor. */
const RESTART = { baseMs: 1_000, capMs: 60_000 };
/** Uptime after which an actor's crash count resets, in milliseconds. */
const HEALTHY_MS = 300_000;

type Kept = NonNullable<DatabaseInput["kept"]>;

/** Manages the actor of one resource. */
export class ActorRunner {
  #object: ExternalDatabase;
  #actor: ActorRefFrom<DatabaseMachine> | undefined;
  /** State saved during hibernation. */
  #kept: Kept | undefined;
  /** The last observed connection Secret, saved during hibernation. */
  #keptSecret: ObservedSecret | undefined;
  /** State passed to the next actor after a crash or cluster restore. */
  #carriedOver: Kept | undefined;
  #state: TopState | undefined;
  #since: number;
  #idleSince: number | undefined;
  #crashes = 0;
  #startedAt = 0;
  #restart: TimerId | undefined;
  #finished = false;
  #lastEvent = "start";
  #settling = false;

  /**
   * Set `restored` if the resource reappeared or reverted to an older version, so its status may be outdated.
   */
  constructor(private readonly env: RunnerEnv, object: ExternalDatabase, restored = false) {
    this.#object = object;
    this.#since = env.clock.monotonic();
    if (restored) this.#carriedOver = this.#restored();
  }

  /** The runner's cached copy of the resource. */
  get object(): ExternalDatabase {
    return this.#object;
  }
  /** The newest copy of the resource, including the actor's writes that the watch has not delivered yet. */
  get newest(): ExternalDatabase {
    return newerOf(this.#object, this.snapshot?.context?.knowledge.object);
  }
  /** The actor's snapshot, while one runs. */
  get snapshot(): DatabaseSnapshot | undefined {
    return this.#actor?.getSnapshot();
  }
  /** The top-level state last seen. */
  get state(): TopState | undefined {
    return this.#state;
  }
  /** Whether the actor is hibernating. */
  get hibernating(): boolean {
    return this.#kept !== undefined;
  }
  /** The last observed connection Secret. */
  get secret(): ObservedSecret | undefined {
    return this.snapshot?.context?.knowledge.secret ?? this.#keptSecret;
  }
  /** Whether the actor has finished. Other finalizers may still hold the resource. */
  get finished(): boolean {
    return this.#finished;
  }
  /** Whether a mutation or the write of a database ID is in flight. */
  get busy(): boolean {
    const snapshot = this.snapshot;
    if (snapshot === undefined || snapshot.status !== "active") return false;
    return snapshot.hasTag("mutating") || snapshot.matches({ Creating: "record" }) ||
      snapshot.matches({ Deleting: "record" });
  }

  /** Starts the actor. */
  start(): void {
    if (this.#finished || this.#actor !== undefined) return;
    const { clock, machine, world, inspect } = this.env;
    const kept = this.#kept ?? this.#carriedOver;
    this.#kept = undefined;
    this.#keptSecret = undefined;
    this.#carriedOver = undefined;
    const actor = createActor(machine, {
      input: { object: this.#object, world, ...(kept === undefined ? {} : { kept }) },
      clock,
      ...(inspect === undefined ? {} : { inspect }),
    });
    this.#actor = actor;
    this.#startedAt = clock.monotonic();
    actor.subscribe({
      next: (snapshot) => this.#onSnapshot(actor, snapshot),
      complete: () => this.#ended(actor),
      // Without an error observer, an exception in a guard would crash the process.
      error: (error) => this.#crashed(actor, error),
    });
    actor.start();
  }

  /**
   * Delivers a changed resource. After a cluster restore, `lost` is the resourceVersion that no longer
   * exists.
   */
  upsert(object: ExternalDatabase, lost?: string): void {
    if (lost !== undefined && !isOlderVersion(this.newest.metadata.resourceVersion, lost)) {
      return this.#handleRestore(object, lost);
    }
    if (isOlder(object, this.#object)) return;
    // Kubernetes cannot undo a deletion or add a finalizer during one, so either change indicates a restore.
    const { deletionTimestamp, resourceVersion } = object.metadata;
    if (this.#finished && (hasFinalizer(object) || deletionTimestamp === undefined)) {
      return this.#handleRestore(object, resourceVersion);
    }
    const before = this.#object;
    this.#object = object;
    if (this.#finished) return;
    if (this.#kept !== undefined && !isRelevantChange(before, object)) return;
    this.send({ type: "object.changed", object });
  }

  /** Sends an event, waking the actor if needed. Drops events while a crashed actor waits to restart. */
  send(event: DatabaseEvent): void {
    if (this.#finished || this.#restart !== undefined) return;
    if (this.#actor === undefined) this.start();
    this.#actor?.send(event);
  }

  /** Delivers a poll result. A hibernating actor wakes only if the result changed. */
  listed(event: DatabaseEvent & { readonly type: "external.listed" }): void {
    const seen = this.#kept?.observation;
    if (
      seen?.kind === "present" && equal(event.copies, this.#object.status?.copies ?? []) &&
      equal(seen.database, event.database)
    ) {
      this.#kept = {
        ...this.#kept,
        observation: { ...seen, sentAt: event.sentAt },
        lastReadAt: event.sentAt,
      };
      return;
    }
    this.send(event);
  }

  /** Hibernates the actor if it has been idle for `ms` with no pending work. Returns whether it did. */
  hibernate(ms: number): boolean {
    const snapshot = this.snapshot;
    if (this.#actor === undefined || snapshot === undefined || this.#idleSince === undefined) return false;
    if (this.env.clock.monotonic() - this.#idleSince < ms) return false;
    const { knowledge: k, decision } = snapshot.context;
    const ownTimer = specOf(this.#object).pollInterval !== undefined;
    const now = this.env.clock.monotonic();
    const pending = Object.values(k.failures).some((f) => f.until > now) || k.unreadable !== undefined ||
      k.modifyUnknownSince !== undefined || decision.synced.status !== "True" ||
      decision.ready.status !== "True" || ownTimer ||
      mustReport(k, decision); // A failed status write can still be pending after its backoff.
    if (pending || k.observation === undefined) return false;
    const {
      bornHere,
      named,
      unknownSince,
      unknownUnder,
      account,
      observation,
      mutatedAt,
      lastReadAt,
      secret,
    } = k;
    this.#object = this.newest;
    this.#stopActor();
    this.#kept = { bornHere, named, unknownSince, unknownUnder, account, observation, mutatedAt, lastReadAt };
    this.#keptSecret = secret;
    return true;
  }

  /** Stops the actor and cancels any pending restart. */
  stop(): void {
    if (this.#restart !== undefined) this.env.clock.clearTimeout(this.#restart);
    this.#restart = undefined;
    this.#stopActor();
    this.#kept = undefined;
    this.#moved(undefined, "stop");
    this.#finished = true;
  }

  /** Handles a cluster restore, which may have undone this process's writes. */
  #handleRestore(object: ExternalDatabase, lost: string): void {
    this.#object = object;
    if (this.#actor !== undefined) {
      return this.#actor.send({ type: "object.changed", object, lostVersion: lost });
    }
    this.#carriedOver = { ...this.#kept, ...this.#carriedOver, ...this.#restored() };
    this.#kept = undefined;
    if (this.#restart !== undefined) return;
    this.#finished = false; // A restore can bring back a finalized resource.
    this.start();
  }

  /** Returns initial state that reopens the consistency window, because a create may be in flight. */
  #unsure(): Kept {
    return { bornHere: false, unknownSince: this.env.clock.monotonic() };
  }

  /** Returns initial state after a restore, when the Secret may also hold an old password. */
  #restored(): Kept {
    return { ...this.#unsure(), passwordUnsure: true };
  }

  #settles(settling: boolean): void {
    if (settling === this.#settling) return;
    this.#settling = settling;
    this.env.onSettling(this, settling ? 1 : -1);
  }

  #stopActor(): void {
    this.#settles(false);
    if (this.snapshot?.status === "active") this.#lastEvent = "xstate.stop";
    this.#actor?.stop();
    this.#actor = undefined;
    this.#idleSince = undefined;
  }

  /** Updates the runner from a new actor snapshot. */
  #onSnapshot(actor: ActorRefFrom<DatabaseMachine>, snapshot: DatabaseSnapshot): void {
    if (this.#actor !== actor) return;
    const { decision, decidedOn, knowledge } = snapshot.context;
    this.#lastEvent = decidedOn;
    this.#settles(snapshot.status === "active" && decision.settling === true);
    const reconciled = decidedOn === "object.changed" && snapshot.hasTag("rest");
    if (reconciled && knowledge.observation?.kind === "present") this.env.onCacheHit();
    const idle = snapshot.status === "active" && snapshot.matches({ Available: "idle" });
    this.#idleSince = idle ? this.#idleSince ?? this.env.clock.monotonic() : undefined;
    const value = snapshot.value;
    const top = (typeof value === "string" ? value : Object.keys(value)[0]) as TopState;
    this.#moved(top, decision.synced.reason);
  }

  /** Reports completion if the actor reached its final state rather than being stopped. */
  #ended(actor: ActorRefFrom<DatabaseMachine>): void {
    const snapshot = actor.getSnapshot();
    if (this.#actor !== actor || snapshot.status !== "done") return;
    this.#finished = true;
    this.#object = this.newest;
    this.#stopActor();
    this.env.onFinal(this, snapshot);
  }

  #moved(to: TopState | undefined, reason: string): void {
    const from = this.#state;
    if (from === to) return;
    const now = this.env.clock.monotonic();
    this.#state = to;
    this.env.onTransition({
      object: this.#object,
      from,
      to,
      event: this.#lastEvent,
      reason,
      durationMs: Math.round(now - this.#since),
    });
    this.#since = now;
  }

  #crashed(actor: ActorRefFrom<DatabaseMachine>, error: unknown): void {
    if (this.#actor !== actor || this.#finished) return;
    const { clock, random } = this.env;
    // An actor that crashes during initialization has no context.
    const context = actor.getSnapshot()?.context as Partial<DatabaseSnapshot["context"]> | undefined;
    this.#object = newerOf(this.#object, context?.knowledge?.object);
    // A create may be in flight, so the next actor needs the account that received it.
    const { account, seenUnder, unknownUnder, passwordUnsure } = context?.knowledge ?? {};
    this.#carriedOver = { ...this.#unsure(), account, seenUnder, unknownUnder, passwordUnsure };
    this.#stopActor();
    if (clock.monotonic() - this.#startedAt > HEALTHY_MS) this.#crashes = 0;
    this.#crashes++;
    this.#restart = clock.setTimeout(() => {
      this.#restart = undefined;
      this.start();
    }, backoffMs(RESTART, this.#crashes - 1, random));
    this.env.onCrash(this, error, this.#crashes);
  }
}

/** Returns whether a change should wake a hibernating actor. Labels and unrelated annotations do not. */
function isRelevantChange(before: ExternalDatabase, after: ExternalDatabase): boolean {
  return before.metadata.generation !== after.metadata.generation ||
    before.metadata.deletionTimestamp !== after.metadata.deletionTimestamp ||
    hasFinalizer(before) !== hasFinalizer(after) ||
    Object.values(ANNOTATION).some((a) =>
      before.metadata.annotations?.[a] !== after.metadata.annotations?.[a]
    ) ||
    !equal(before.status, after.status);
}
