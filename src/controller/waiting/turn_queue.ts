/**
 * Tracks which resources run a Job, and hands each turn that ends to the resource that has waited longest for it.
 *
 * The queue only wakes an actor, whose statechart then decides. After a restart, the resources' statuses refill it.
 *
 * @module
 */
import type { ActorRunner } from "../../actor/runner.ts";
import { heldTurn, isTurnFree, type Turn } from "../../resource/model/turns.ts";
import type { Clock, TimerId } from "../../util/clock.ts";
import { equal } from "../../util/equal.ts";

/** The turns of all servers. It has at most one entry of each kind for a resource. */
export class TurnQueue {
  readonly #held = new Map<ActorRunner, Turn>();
  /** The turns that are kept free until the woken actor has acted, so that the last holder cannot take them again. */
  readonly #reserved = new Map<ActorRunner, Turn>();
  /** In order of arrival. A resource needs any one of its turns. */
  readonly #waiting = new Map<ActorRunner, readonly Turn[]>();
  #timer: TimerId | undefined;

  constructor(private readonly clock: Clock) {}

  /** Returns the turns that are held or reserved, except by the resource with this UID. */
  taken(exceptUid?: string): Turn[] {
    return [...this.#held, ...this.#reserved]
      .filter(([{ object }]) => object.metadata.uid !== exceptUid).map(([, turn]) => turn);
  }

  /** Call this when a runner's resource has changed, or an operation has started or ended. */
  update(runner: ActorRunner): void {
    const before = this.#turnOf(runner);
    const held = runner.finished ? undefined : heldTurn(runner.object, runner.operation, this.clock.now());
    if (held === undefined) this.#held.delete(runner);
    else {
      this.#held.set(runner, held);
      this.#waiting.delete(runner);
    }
    if (held !== undefined || runner.operation !== undefined) this.#reserved.delete(runner);
    if (before !== undefined && !equal(before, this.#turnOf(runner))) this.#handOver();
  }

  /** Records the turns that an idle actor waits for, if any. An actor that was already waiting keeps its place. */
  wait(runner: ActorRunner, turns: readonly Turn[]): void {
    if (turns.length === 0) this.#waiting.delete(runner);
    else this.#waiting.set(runner, turns);
    this.update(runner);
    if (this.#reserved.delete(runner)) this.#handOver();
  }

  /** Forgets a runner whose resource is gone. */
  remove(runner: ActorRunner): void {
    this.#waiting.delete(runner);
    if (this.#held.delete(runner) || this.#reserved.delete(runner)) this.#handOver();
  }

  /** Hands over the turns that only the passing of time has freed, such as that of a stuck transfer. */
  expire(): void {
    for (const runner of this.#held.keys()) this.update(runner);
    this.#handOver();
  }

  /** Cancels pending wake-ups. Call this after all actors have stopped. */
  close(): void {
    this.#waiting.clear();
    if (this.#timer !== undefined) this.clock.clearTimeout(this.#timer);
  }

  #turnOf(runner: ActorRunner): Turn | undefined {
    return this.#held.get(runner) ?? this.#reserved.get(runner);
  }

  #handOver(): void {
    if (this.#waiting.size === 0) return;
    const [taken, now] = [this.taken(), this.clock.now()];
    for (const [runner, turns] of this.#waiting) {
      // An actor that is running an operation looks for a free turn afterward.
      if (runner.operation !== undefined || this.#reserved.has(runner)) continue;
      const turn = turns.find((each) => isTurnFree(runner.object, each, taken, now));
      if (turn === undefined) continue;
      taken.push(turn);
      this.#reserved.set(runner, turn);
      // The timer keeps one actor from running inside another's transition.
      this.#timer ??= this.clock.setTimeout(() => this.#wake(), 0);
    }
  }

  #wake(): void {
    this.#timer = undefined;
    for (const runner of [...this.#reserved.keys()]) runner.resync();
  }
}
