/**
 * Wakes the resources that cannot get a database because of another resource, database or class, when one changes.
 *
 * @module
 */
import type { ActorRunner } from "../../actor/runner.ts";
import { type Clock, LONG_AGO, type TimerId } from "../../util/clock.ts";

/** The shortest time between two rounds of wake-ups, in milliseconds. After the loss of a cluster, thousands wait. */
const MIN_INTERVAL_MS = 5_000;

/** The blocked resources of all classes. */
export class BlockedResources {
  /** By namespace, the runners that have seen every change so far. */
  readonly #current = new Map<string, Set<ActorRunner>>();
  readonly #outdated = new Set<ActorRunner>();
  #timer: TimerId | undefined;
  #wokenAt = LONG_AGO;

  constructor(private readonly clock: Clock) {}

  /** Records whether a resource is blocked. Call this when its actor starts to wait, and when it is gone. */
  set(runner: ActorRunner, isBlocked: boolean): void {
    const { namespace } = runner.object.metadata;
    const runners = this.#current.get(namespace);
    this.#outdated.delete(runner);
    if (isBlocked) this.#current.set(namespace, (runners ?? new Set()).add(runner));
    else if (runners?.delete(runner) && runners.size === 0) this.#current.delete(namespace);
  }

  /** Soon wakes the blocked resources of a namespace. */
  wakeIn(namespace: string): void {
    const runners = this.#current.get(namespace);
    if (runners === undefined) return;
    this.#current.delete(namespace);
    for (const runner of runners) this.#outdated.add(runner);
    const delayMs = Math.max(0, this.#wokenAt + MIN_INTERVAL_MS - this.clock.monotonic());
    this.#timer ??= this.clock.setTimeout(() => this.#wake(), delayMs);
  }

  /** Soon wakes all blocked resources. */
  wakeAll(): void {
    for (const namespace of this.#current.keys()) this.wakeIn(namespace);
  }

  /** Cancels pending wake-ups. Call this after all actors have stopped. */
  close(): void {
    this.#current.clear();
    if (this.#timer !== undefined) this.clock.clearTimeout(this.#timer);
  }

  #wake(): void {
    const runners = [...this.#outdated];
    this.#outdated.clear();
    this.#timer = undefined;
    if (runners.length > 0) this.#wokenAt = this.clock.monotonic();
    for (const runner of runners) runner.resync();
  }
}
