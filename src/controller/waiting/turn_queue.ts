/**
 * Tracks which resources run a Job, and hands each turn that ends to the resource that has waited longest for it.
 * The exception is a copy, which gives way to a restore or a recovery, because their applications may be down.
 *
 * The queue only wakes an actor, whose statechart then decides. After a restart, the resources' statuses refill it.
 *
 * @module
 */
import type { ActorRunner } from "../../actor/runner.ts";
import { heldTurn, isTurnFree, overtakes, type Turn } from "../../resource/model/turns.ts";
import type { Clock, TimerId } from "../../util/clock.ts";
import { equal } from "../../util/equal.ts";

/** A waiting resource, and a free turn that it can use. */
interface Candidate {
  readonly runner: ActorRunner;
  readonly turn: Turn;
}

/** The turns of all servers. A resource first waits, then has a turn reserved, and then holds that turn. */
export class TurnQueue {
  readonly #held = new Map<ActorRunner, Turn>();
  /** The turns that are kept free until the woken actor has acted, so that the last holder cannot take them again. */
  readonly #reserved = new Map<ActorRunner, Turn>();
  /** In the order of their places in the queue. A resource needs any one of its turns. */
  #waiting = new Map<ActorRunner, readonly Turn[]>();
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

    // The woken actor has taken its turn, or is busy with other work. Either way, its reservation ends.
    if (held !== undefined || runner.operation !== undefined) this.#reserved.delete(runner);
    if (before !== undefined && !equal(before, this.#turnOf(runner))) this.#assignTurns();
  }

  /** Records the turns that an idle actor waits for, if any. An actor that was already waiting keeps its place. */
  wait(runner: ActorRunner, turns: readonly Turn[]): void {
    if (turns.length === 0) this.#waiting.delete(runner);
    else this.#waiting.set(runner, turns);
    this.update(runner);
    // The woken actor is idle again without having used its reservation, so the turn is free.
    if (this.#reserved.delete(runner)) this.#assignTurns();
  }

  /** Forgets a runner whose resource is gone. */
  remove(runner: ActorRunner): void {
    this.#waiting.delete(runner);
    if (this.#held.delete(runner) || this.#reserved.delete(runner)) this.#assignTurns();
  }

  /** Hands over the turns that only the passing of time has freed, such as that of a stuck transfer. */
  expire(): void {
    for (const runner of this.#held.keys()) this.update(runner);
    this.#assignTurns();
  }

  /** Cancels pending wake-ups. Call this after all actors have stopped. */
  close(): void {
    this.#waiting.clear();
    if (this.#timer !== undefined) this.clock.clearTimeout(this.#timer);
  }

  #turnOf(runner: ActorRunner): Turn | undefined {
    return this.#held.get(runner) ?? this.#reserved.get(runner);
  }

  #assignTurns(): void {
    while (this.#waiting.size > 0) {
      const [first, ...later] = this.#candidates();
      if (first === undefined) return;
      const urgent = later.find(({ turn }) => overtakes(turn, first.turn));
      if (urgent !== undefined) this.#moveAhead(urgent, first.runner);

      const { runner, turn } = urgent ?? first;
      this.#reserved.set(runner, turn);
      // The timer keeps one actor from running inside another's transition.
      this.#timer ??= this.clock.setTimeout(() => this.#wake(), 0);
    }
  }

  #candidates(): Candidate[] {
    const [taken, now] = [this.taken(), this.clock.now()];
    return [...this.#waiting].flatMap(([runner, turns]) => {
      // An actor that is running an operation looks for a free turn afterward.
      if (runner.operation !== undefined || this.#reserved.has(runner)) return [];
      const turn = turns.find((each) => isTurnFree(runner.object, each, taken, now));
      return turn === undefined ? [] : [{ runner, turn }];
    });
  }

  /**
   * Gives a restore or a recovery the place of `copy`. Only copies move back, so "copy 1, backup, copy 2, restore"
   * becomes "restore, backup, copy 1, copy 2". If copy 1 stayed first, every further restore would pass the backup too.
   */
  #moveAhead(urgent: Candidate, copy: ActorRunner): void {
    const queue = [...this.#waiting];
    const copyPlace = queue.findIndex(([runner]) => runner === copy);
    let urgentPlace = queue.findIndex(([runner]) => runner === urgent.runner);
    for (let place = urgentPlace - 1; place >= copyPlace; place--) {
      const [, turns] = queue[place]!;
      if (!turns.some((turn) => overtakes(urgent.turn, turn))) continue;
      [queue[place], queue[urgentPlace]] = [queue[urgentPlace]!, queue[place]!];
      urgentPlace = place;
    }
    this.#waiting = new Map(queue);
  }

  #wake(): void {
    this.#timer = undefined;
    for (const runner of [...this.#reserved.keys()]) runner.resync();
  }
}
