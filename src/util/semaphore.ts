/**
 * Limits how many jobs run concurrently.
 *
 * @module
 */

/** A first-in, first-out semaphore with cancelable waits. */
export class Semaphore {
  #free: number;
  readonly #waiting = new Set<() => void>();

  constructor(permits: number) {
    this.#free = permits;
  }

  /** Runs `work` when a permit is free. Rejects with the signal's reason if it aborts first. */
  async run<T>(work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    await this.#acquire(signal);
    try {
      return await work();
    } finally {
      const next = this.#waiting.values().next();
      if (next.done) this.#free++;
      else {
        this.#waiting.delete(next.value);
        next.value();
      }
    }
  }

  #acquire(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal?.reason);
      if (this.#free > 0) {
        this.#free--;
        return resolve();
      }
      const onAbort = () => {
        this.#waiting.delete(take);
        reject(signal?.reason);
      };
      const take = () => {
        signal?.removeEventListener("abort", onAbort);
        resolve();
      };
      this.#waiting.add(take);
      signal?.addEventListener("abort", onAbort, { once: true });
    });
  }
}
