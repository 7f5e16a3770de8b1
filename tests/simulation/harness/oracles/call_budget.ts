/** Detects hot loops by failing a run in which the operator makes too many calls per minute. @module */

const MINUTE = 60_000;
/** Limit on cloud and Kubernetes calls combined. */
const CALLS_PER_MINUTE = { perResource: 250, base: 200 } as const;
/** Limit on mutating calls for one database. */
const MUTATIONS_PER_MINUTE = 40;

export class Budget {
  readonly #mutations = new Map<string, number>();
  #minute = -1;
  #count = 0;
  /**
   * The highest number of resources seen in this minute. The call limit is based on this peak, so that calls
   * for a resource that has since been deleted do not exceed the limit.
   */
  #peakResources = 1;
  #exceeded: string | undefined;

  count(time: number, resources: () => number): void {
    this.#rollOver(time);
    if (++this.#count % 100 !== 0) return;
    this.#peakResources = Math.max(this.#peakResources, resources());
    const limit = CALLS_PER_MINUTE.perResource * this.#peakResources + CALLS_PER_MINUTE.base;
    if (this.#count > limit) {
      this.#exceeded ??= `${this.#count} calls in one minute for ${this.#peakResources} resources`;
    }
  }

  mutation(time: number, verb: string, target: string): void {
    this.#rollOver(time);
    const n = (this.#mutations.get(target) ?? 0) + 1;
    this.#mutations.set(target, n);
    if (n > MUTATIONS_PER_MINUTE) {
      this.#exceeded ??= `${n} mutating calls, the last a ${verb}, in one minute for ${target}`;
    }
  }

  /** Describes the first exceeded limit, if any. */
  get exceeded(): string | undefined {
    return this.#exceeded;
  }

  #rollOver(time: number): void {
    const minute = Math.floor(time / MINUTE);
    if (minute === this.#minute) return;
    this.#minute = minute;
    this.#count = 0;
    this.#peakResources = 1;
    this.#mutations.clear();
  }
}
