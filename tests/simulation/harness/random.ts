/**
 * Derives independent, named sequences of random numbers (streams) from one seed. Because each part of a
 * simulation has its own stream, removing one fault from a failing run leaves the other random choices
 * unchanged. That makes it possible to reduce the run to a minimal example.
 *
 * @module
 */
import { type Random, seededRandom } from "../../../src/util/random.ts";

export class Rng implements Random {
  readonly #random: Random;

  constructor(seed: number, stream: string) {
    let h = seed >>> 0 ^ 0x9e3779b9;
    for (let i = 0; i < stream.length; i++) h = Math.imul(h ^ stream.charCodeAt(i), 0x01000193) >>> 0;
    this.#random = seededRandom(h);
    for (let i = 0; i < 3; i++) this.#random.next();
  }

  next(): number {
    return this.#random.next();
  }

  /** Returns true with probability `p`. */
  chance(p: number): boolean {
    return p > 0 && this.next() < p;
  }

  /** Returns an integer from `min` to `max`, inclusive. */
  int(min: number, max: number): number {
    return min + Math.floor(this.next() * (max - min + 1));
  }

  between(min: number, max: number): number {
    return min + this.next() * (max - min);
  }

  pick<T>(items: readonly T[]): T {
    const item = items[Math.floor(this.next() * items.length)];
    if (item === undefined) throw new Error("Cannot pick from an empty list");
    return item;
  }

  /** Picks a key with probability proportional to its weight. */
  weighted<K extends string>(weights: Readonly<Record<K, number>>): K {
    const entries = Object.entries(weights) as [K, number][];
    let at = this.next() * entries.reduce((sum, [, w]) => sum + w, 0);
    for (const [key, weight] of entries) if ((at -= weight) < 0) return key;
    return entries.at(-1)![0];
  }
}
