/**
 * Disables real time, timers, randomness and network access during a simulation, so that runs are
 * reproducible.
 *
 * `Date.now` returns 0 instead of throwing, because XState calls it for timestamps that nothing reads.
 *
 * @module
 */

export interface DisabledGlobals {
  /** The first use of a disabled global. It is recorded because the caller may have swallowed the error. */
  readonly misuse: Error | undefined;
  /** Restores the original globals. */
  restore(): void;
}

type Descriptors = readonly (readonly [object: object, name: string, value: unknown])[];

/** Replaces the nondeterministic globals with functions that throw. */
export function disableGlobals(): DisabledGlobals {
  let misuse: Error | undefined;
  const refuse = (what: string) => (): never => {
    const error = new Error(`Simulated code used the global ${what}`);
    misuse ??= error;
    throw error;
  };
  const put = replace([
    ...["setTimeout", "setInterval", "setImmediate", "fetch"].map((n) => [globalThis, n, refuse(n)] as const),
    [globalThis, "Date", datesOnly(refuse("Date"))],
    [Math, "random", refuse("Math.random")],
    [performance, "now", refuse("performance.now")],
    [AbortSignal, "timeout", refuse("AbortSignal.timeout")],
    ...["randomUUID", "getRandomValues"].map((n) => [crypto, n, refuse(`crypto.${n}`)] as const),
  ]);
  return {
    get misuse() {
      return misuse;
    },
    restore: put,
  };
}

/** Returns a `Date` constructor that calls `refuse` when it is given no arguments. */
function datesOnly(refuse: () => never): DateConstructor {
  const dates = function (...of: readonly number[]): Date {
    return of.length === 0 ? refuse() : Reflect.construct(OriginalDate, of);
  };
  dates.now = () => 0;
  dates.parse = OriginalDate.parse;
  dates.UTC = OriginalDate.UTC;
  dates.prototype = OriginalDate.prototype;
  return dates as unknown as DateConstructor;
}

const OriginalDate = Date;

/** Overrides the properties and returns a function that restores them. */
function replace(values: Descriptors): () => void {
  const originals = values.map(([object, name]) =>
    [object, name, Object.getOwnPropertyDescriptor(object, name)] as const
  );
  for (const [object, name, value] of values) {
    Object.defineProperty(object, name, { value, configurable: true, writable: true });
  }
  return () => {
    for (const [object, name, descriptor] of originals) {
      if (descriptor === undefined) Reflect.deleteProperty(object, name);
      else Object.defineProperty(object, name, descriptor);
    }
  };
}
