/**
 * The supervisor: a plain map from UID to keeper (design.md 7). It follows the reflector, fans the observer's lists out,
 * and never lets one CR touch another.
 *
 * @module
 */
import type { Cluster } from "../kube/port.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { Logger } from "../telemetry/log.ts";
import type { Metrics } from "../telemetry/metrics.ts";
import { messageOf } from "../util/text.ts";
import { sleep } from "../util/wait.ts";
import { absenceConfirmed, isObserveOnly, isRemovalAsked } from "../statechart/facts.ts";
import { hasFinalizer } from "../statechart/model/resource.ts";
import type { ProviderError } from "../providers/provider.ts";
import type { SecretSeen } from "../statechart/model/connection_secret.ts";
import { tellListed } from "./secret_list.ts";
import { isExpected } from "../account/circuit_breaker.ts";
import type { BindingEvent, BindingOwner } from "./secret_informer.ts";
import { reportCrash } from "../actor/crash_report.ts";
import { DriftMetrics } from "../actor/drift_metrics.ts";
import { fanOut } from "./fan_out.ts";
import { Tombstones } from "./tombstones.ts";
import type { History } from "../actor/history/history.ts";
import { WorkQueue } from "./work_queue.ts";
import { ActorRunner, type DatabaseSnapshot, type RunnerEnv, type Transition } from "../actor/runner.ts";
import type { ListResult } from "../account/poller.ts";
import type { ReconcileTracer } from "../actor/reconcile_tracer.ts";
import { ConsistencyWaiters } from "../actor/consistency_waiters.ts";
import { TombstoneVerifier } from "./tombstone_verifier.ts";
import type { ProviderAccount } from "../account/account.ts";

/** What a {@linkcode Supervisor} takes. */
export interface SupervisorOptions
  extends Omit<RunnerEnv, "onTransition" | "onCrash" | "onCacheHit" | "onSettling" | "onFinal"> {
  readonly cluster: Cluster;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** The site of the account that a resource's database is, or is to be, at. */
  readonly siteOf: (object: ExternalDatabase) => ProviderAccount;
  /** An absence was confirmed by a person, or the resource is gone: no site counts it any more (rule 12). */
  readonly settled: (uid: string) => void;
  /** A resource has no actor any more. */
  readonly forgotten: (uid: string) => void;
  readonly onTransition?: (transition: Transition) => void;
  /** The spans that a transition is told in. @default none */
  readonly passes?: Pick<ReconcileTracer, "within" | "crashed"> | undefined;
  /** Told of every resource that the cluster brought news of, of every crash of an actor, and of those that went. */
  readonly onlooker?: Pick<History, "touch" | "crashed" | "retire"> | undefined;
  /** Idle time after which an actor sleeps, in milliseconds. @default 600_000 */
  readonly hibernateAfterMs?: number;
}

/** CRs that wait for their settle window and make a crowd. */
const CROWD = 10;
/** Time between two looks for actors that may sleep, in milliseconds. */
const SWEEP_MS = 60_000;
/** Time between two looks at what is still in flight while draining, in milliseconds. */
const DRAIN_STEP_MS = 20;

/** One keeper per live CR. */
export class Supervisor {
  readonly #o: SupervisorOptions;
  readonly #keepers = new Map<string, ActorRunner>();
  readonly #inbox: WorkQueue;
  readonly #env: RunnerEnv;
  readonly #drifts: DriftMetrics;
  readonly #former = new Tombstones();
  readonly #shownAgain: TombstoneVerifier;
  /** Those that went by our own release. */
  readonly #released = new Tombstones();
  /** Those that wait for their settle window. */
  readonly #settling = new ConsistencyWaiters();
  /** Aborts what the supervisor itself has under way. */
  readonly #stopped = new AbortController();

  constructor(options: SupervisorOptions) {
    this.#o = options;
    this.#shownAgain = new TombstoneVerifier({ ...options, onThere: (object) => this.#bring(object) });
    this.#drifts = new DriftMetrics(options.metrics);
    this.#inbox = new WorkQueue(
      options.clock,
      (d) => d.kind === "gone" ? this.#gone(d.object) : this.#upsert(d.object, d.lost),
      (d, error) =>
        options.log.log("error", "Failed to hand a resource to its actor", {
          code: "DispatchFailed",
          namespace: d.object.metadata.namespace,
          name: d.object.metadata.name,
          error: messageOf(error),
        }),
    );
    this.#env = {
      machine: options.machine,
      world: options.world,
      clock: options.clock,
      random: options.random,
      onTransition: (t) => {
        const told = () => this.#transition(t);
        if (options.passes === undefined) told();
        else options.passes.within(t.object.metadata.uid, told);
      },
      inspect: options.inspect,
      onCrash: (keeper, error, crashes) => {
        options.metrics.crash();
        options.onlooker?.crashed(keeper.object.metadata.uid, error);
        reportCrash(options, keeper.object, error, crashes, this.#stopped.signal);
        options.passes?.crashed(keeper.object.metadata.uid);
      },
      onCacheHit: () => options.metrics.cache(true),
      onSettling: (keeper, waits) => this.#settling.follow(keeper, waits, options.siteOf),
      onFinal: (keeper, snapshot) => this.#final(keeper, snapshot),
    };
  }

  /** The keepers of all live CRs. */
  get keepers(): IterableIterator<ActorRunner> {
    return this.#keepers.values();
  }

  /** The keeper of the CR of this UID. */
  keeper(uid: string): ActorRunner | undefined {
    return this.#keepers.get(uid);
  }

  /** How many CRs have a keeper. */
  get size(): number {
    return this.#keepers.size;
  }

  /** Deliveries that wait. */
  get backlog(): number {
    return this.#inbox.size;
  }

  /** So many CRs of a site wait for their settle window that one list for all costs less than a lookup each. */
  isCrowded(site: ProviderAccount): boolean {
    return this.#settling.of(site) >= CROWD;
  }

  /** Whether a CR of this UID is known. */
  has(uid: string): boolean {
    return this.#keepers.has(uid);
  }

  /** The newest copy of a CR that its actor holds, the answers of its own writes among them. */
  held(uid: string): ExternalDatabase | undefined {
    return this.#keepers.get(uid)?.newest;
  }

  /** Whether a copy shows a CR with our finalizer on it though its actor has ended: as it was before the release. */
  released(object: ExternalDatabase): boolean {
    return this.#keepers.get(object.metadata.uid)?.finished === true && hasFinalizer(object);
  }

  /** The reflector's word: an object is new or changed, or stands for a newer copy that is `lost`. */
  onUpsert(object: ExternalDatabase, lost?: string): void {
    this.#inbox.push({ kind: "upsert", object, lost });
  }

  /** The reflector's word: an object is gone. */
  onGone(object: ExternalDatabase): void {
    this.#inbox.push({ kind: "gone", object });
  }

  /**
   * The reflector took in a whole list, and knows the UIDs that `isThere` says: a released CR beside them will not be
   * told to be gone, as it was once before a restored cluster had it again.
   */
  onListed(isThere: (uid: string) => boolean): void {
    for (const keeper of [...this.#keepers.values()]) {
      if (!isThere(keeper.object.metadata.uid)) this.#gone(keeper.object);
    }
  }

  /** Whether a CR is of a site. */
  isUsed(site: ProviderAccount): boolean {
    for (const _ of this.#of(site)) return true;
    return false;
  }

  /** How many databases of a site ought to be there: once available, and not being deleted (rule 12). */
  known(site: ProviderAccount): number {
    let n = 0;
    for (const { object } of this.#of(site)) if (isExpected(object)) n++;
    return n;
  }

  /** Tells the actors of a site what its complete list shows and misses, and then that the world changed. */
  async onRound(round: ListResult, site: ProviderAccount): Promise<void> {
    await fanOut(round, [...this.#of(site)], site.absences, () => sleep(this.#o.clock, 0));
    this.onWorldChanged(site);
  }

  /** A site's list failed: every actor of it is told (C5). With `once`, not those that know of a failure of its class: another call's words are no news. */
  onUnreadable(error: ProviderError, site: ProviderAccount, once = false): void {
    for (const keeper of this.#of(site)) {
      if (keeper.object.status?.providerId === undefined) continue;
      const known = keeper.snapshot?.context.knowledge.unreadable?.errorClass;
      if (once && known === error.errorClass) continue;
      keeper.send({ type: "external.unreadable", errorClass: error.errorClass, message: error.message });
    }
  }

  /** Something of a site's account changed: whoever rests there without being in step decides anew; `everyone` includes sleepers. */
  onWorldChanged(site: ProviderAccount, everyone = false): void {
    for (const keeper of this.#of(site)) {
      const decision = keeper.snapshot?.context.decision;
      if (everyone || (decision !== undefined && decision.synced.status !== "True")) {
        keeper.send({ type: "world.changed" });
      }
    }
  }

  /** A connection Secret of a CR changed. */
  onBinding({ namespace, uid }: BindingOwner, event: BindingEvent): void {
    const keeper = this.#keepers.get(uid);
    if (keeper?.object.metadata.namespace === namespace) keeper.send(event);
  }

  /** The connection Secrets of a namespace, or all, are listed; `of` finds those of a CR. */
  onBindingsListed(of: (owner: BindingOwner) => readonly SecretSeen[], namespace: string | undefined): void {
    for (const keeper of this.#keepers.values()) {
      const { metadata } = keeper.object;
      if (namespace === undefined || metadata.namespace === namespace) tellListed(keeper, of(metadata));
    }
  }

  /** Puts idle actors to sleep until the signal aborts. */
  async sweep(signal: AbortSignal): Promise<void> {
    const { clock, hibernateAfterMs = 600_000 } = this.#o;
    while (!signal.aborted) {
      await sleep(clock, SWEEP_MS, signal).catch(() => {}); // the abort itself
      if (!signal.aborted) {
        for (const keeper of this.#keepers.values()) keeper.hibernate(hibernateAfterMs);
      }
    }
  }

  /** Takes no more work, lets mutating calls and the record of their answers end, at most `graceMs`, and stops all. */
  async drain(graceMs: number): Promise<void> {
    const { clock } = this.#o;
    this.#inbox.close();
    const until = clock.monotonic() + graceMs;
    while (true) {
      for (const keeper of this.#keepers.values()) if (!keeper.busy) keeper.stop();
      const busy = [...this.#keepers.values()].some((k) => k.busy);
      if (!busy || clock.monotonic() >= until) break;
      await sleep(clock, DRAIN_STEP_MS);
    }
    this.#stopped.abort(new Error("The operator is stopping"));
    for (const keeper of this.#keepers.values()) keeper.stop();
    this.#keepers.clear();
  }

  /** The keepers of a site. */
  *#of(site: ProviderAccount): Iterable<ActorRunner> {
    for (const keeper of this.#keepers.values()) if (this.#o.siteOf(keeper.newest) === site) yield keeper;
  }

  #upsert(object: ExternalDatabase, lost: string | undefined): void {
    const { uid } = object.metadata;
    if (absenceConfirmed(object)) this.#o.settled(uid);
    if (lost !== undefined) this.#released.delete(uid); // a restored cluster has it again
    if (lost === undefined && this.#former.has(uid)) void this.#shownAgain.ask(object, this.#stopped.signal);
    else this.#bring(object, lost);
  }

  #bring(object: ExternalDatabase, lost?: string): void {
    const { uid } = object.metadata;
    const known = this.#keepers.get(uid);
    if (known !== undefined) {
      known.upsert(object, lost);
      this.#o.onlooker?.touch(uid);
      return;
    }
    const keeper = new ActorRunner(this.#env, object, this.#former.delete(uid) || lost !== undefined);
    this.#keepers.set(uid, keeper);
    keeper.start();
    // An actor with a recorded ID waits for a list. All actors that missed the last list share one more.
    if (object.status?.providerId === undefined) return;
    const { observer } = this.#o.siteOf(object);
    if (Number.isFinite(observer.roundAt)) observer.requestRound();
  }

  #gone(object: ExternalDatabase): void {
    const { uid } = object.metadata;
    this.#o.settled(uid); // whether or not its actor heard of it first
    const keeper = this.#keepers.get(uid);
    if (keeper === undefined) return;
    if (keeper.finished) return this.#forget(keeper);
    keeper.send({ type: "object.gone" });
    // A keeper between crash and restart has no actor to end by itself.
    if (keeper.snapshot === undefined) this.#forget(keeper);
  }

  #forget(keeper: ActorRunner): void {
    keeper.stop();
    const { uid } = keeper.object.metadata;
    this.#keepers.delete(uid);
    this.#o.settled(uid); // also of what its last effect read after it was told to be gone
    this.#former.add(uid);
    this.#o.onlooker?.retire(uid);
    this.#o.forgotten(uid);
  }

  #final(keeper: ActorRunner, snapshot: DatabaseSnapshot): void {
    const { knowledge: k, decision } = snapshot.context;
    const { metadata, status } = k.object;
    const left = decision.database?.id ?? status?.providerId;
    // S2: what goes without our release may leave a database behind.
    const unanswered = k.releaseAsked && !k.released;
    // What only observes has no finalizer, and leaves nothing behind that was its own.
    const byForce = !unanswered && !isObserveOnly(k.object) && left !== undefined && !k.released &&
      !isRemovalAsked(k, left) &&
      k.observation?.kind !== "absent";
    // A watch that lags shows what we released as it was before: the actor that comes of it has nothing to tell.
    const shownAgain = this.#released.delete(metadata.uid);
    if (k.released || unanswered || shownAgain) this.#released.add(metadata.uid); // it may be shown once more
    if (byForce && !shownAgain) {
      this.#o.log.log("error", "A resource is gone while its database may live; see the orphans", {
        code: "PossibleOrphan",
        namespace: metadata.namespace,
        name: metadata.name,
        uid: metadata.uid,
        providerId: left,
      });
    }
    if (unanswered) {
      this.#o.log.log("warn", "A resource was released, though the API server did not answer", {
        code: "FinalizerRemovalUnconfirmed",
        namespace: metadata.namespace,
        name: metadata.name,
        uid: metadata.uid,
        providerId: left,
      });
    }
    if (k.gone) this.#forget(keeper);
  }

  #transition(t: Transition): void {
    const { metrics, log, onTransition } = this.#o;
    metrics.transition(t.from, t.to);
    this.#drifts.follow(t);
    const { namespace, name, uid } = t.object.metadata;
    if (t.to !== undefined) {
      log.log("info", "Transition", {
        code: "Transition",
        namespace,
        name,
        uid,
        from: t.from ?? "",
        to: t.to,
        event: t.event,
        reason: t.reason,
        durationMs: t.durationMs,
      });
    }
    onTransition?.(t);
  }
}
