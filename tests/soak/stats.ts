/** Statistics of a soak test. @module */

/** Counts by name. */
export class Tally {
  readonly #counts = new Map<string, number>();

  add(name: string, n = 1): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + n);
  }

  get(name: string): number {
    return this.#counts.get(name) ?? 0;
  }

  get total(): number {
    return [...this.#counts.values()].reduce((a, b) => a + b, 0);
  }

  toString(): string {
    if (this.#counts.size === 0) return "none";
    return [...this.#counts].sort(([a], [b]) => a < b ? -1 : 1).map(([name, n]) => `${name} ${n}`).join(", ");
  }
}

export interface Stats {
  readonly faults: Tally;
  /**
   * How often an operator was killed (`kills`), how many of those kills interrupted mutating calls
   * (`withCalls`), and the total number of interrupted calls (`callsInFlight`).
   */
  readonly hits: { kills: number; withCalls: number; callsInFlight: number };
  /** User actions by kind. */
  readonly actions: Tally;
  readonly responses: Tally;
  /** Cloud calls by verb. Calls made just before the cloud is killed may be missing. */
  readonly calls: Tally;
  readonly effects: Tally;
}

export function emptyStats(): Stats {
  return {
    faults: new Tally(),
    hits: { kills: 0, withCalls: 0, callsInFlight: 0 },
    actions: new Tally(),
    responses: new Tally(),
    calls: new Tally(),
    effects: new Tally(),
  };
}
