/**
 * Wakes the resources that cannot get a database because of another resource, database or class, when one changes.
 *
 * For example, a new `orders` waits because an earlier resource with the same Secret name left a database. If that
 * database goes away, `orders` itself does not change, so no watch event wakes its actor.
 *
 * @module
 */
import type { ActorRunner } from "../../actor/runner.ts";
import { keyText, type ObjectKey } from "../../api/schema.ts";
import type { BlockingScope } from "../../resource/queries/deadlines.ts";
import { type Clock, LONG_AGO, type TimerId } from "../../util/clock.ts";

/** The shortest time between two rounds of wake-ups, in milliseconds. After the loss of a cluster, thousands wait. */
const MIN_INTERVAL_MS = 5_000;

/** The blocked resources of all classes. */
export class BlockedResources {
  /** By namespace or by `namespace/name`, the runners that have seen every change so far. */
  readonly #current = new Map<string, Set<ActorRunner>>();
  /** The runners that have missed a change, and are woken in the next round. */
  readonly #outdated = new Set<ActorRunner>();
  #timer: TimerId | undefined;
  #wokenAt = LONG_AGO;

  constructor(private readonly clock: Clock) {}

  /** Records which changes a resource waits for, if any. Call this when its actor starts to wait, and when it is gone. */
  set(runner: ActorRunner, scope: BlockingScope | undefined): void {
    const keys = keysOf(runner.object.metadata);
    this.#outdated.delete(runner);
    for (const key of Object.values(keys)) {
      const runners = this.#current.get(key);
      if (runners?.delete(runner) && runners.size === 0) this.#current.delete(key);
    }
    if (scope === undefined) return;
    this.#current.set(keys[scope], (this.#current.get(keys[scope]) ?? new Set()).add(runner));
  }

  /**
   * Schedules a reconcile of the blocked resources that may depend on the `changed` resource or its
   * databases.
   */
  wakeFor(changed: ObjectKey): void {
    for (const key of Object.values(keysOf(changed))) this.#markOutdated(key);
  }

  #markOutdated(key: string): void {
    const runners = this.#current.get(key);
    if (runners === undefined) return;
    this.#current.delete(key);
    for (const runner of runners) this.#outdated.add(runner);
    const delayMs = Math.max(0, this.#wokenAt + MIN_INTERVAL_MS - this.clock.monotonic());
    this.#timer ??= this.clock.setTimeout(() => this.#wake(), delayMs);
  }

  /** Soon wakes all blocked resources. */
  wakeAll(): void {
    for (const key of this.#current.keys()) this.#markOutdated(key);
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

function keysOf(resource: ObjectKey): Record<BlockingScope, string> {
  return { namespace: resource.namespace, name: keyText(resource) };
}
