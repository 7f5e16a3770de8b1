/** Runs many seeds and aggregates their results. @module */
import { Coverage } from "./coverage.ts";
import { drawPlan } from "./plans/generate.ts";
import { pinFlags, pinned, type Pins } from "./plans/pins.ts";
import { EMPTY_PLAN, type Plan } from "./plans/plan.ts";
import { drawStory } from "./plans/stories.ts";
import { runAndCompare, type RunOptions, type RunResult, type Violation } from "./run.ts";

/** A run that violated an invariant. */
export interface Failure {
  readonly name: string;
  readonly seed: number;
  readonly violation: Violation;
  /** The command that reproduces the failure. */
  readonly replay: string;
}

/** The aggregated results of several runs. */
export interface Batch {
  readonly count: number;
  readonly failures: readonly Failure[];
  readonly coverage: Coverage["counts"];
  /** The longest time that a run took to converge after its faults ended. */
  readonly convergedAfterMs: number;
  readonly virtualMs: number;
  /** A hash of each run's trace, by run name. Empty unless the `digests` option is set. */
  readonly digests: Readonly<Record<string, string>>;
}

export class Tally {
  readonly #coverage = new Coverage();
  readonly #failures: Failure[] = [];
  readonly #digests: Record<string, string> = {};
  #count = 0;
  #convergedAfterMs = 0;
  #virtualMs = 0;

  /** Runs one plan. An error in the harness also counts as a failure. */
  async run(
    world: Omit<Failure, "violation">,
    plan: Plan,
    options: RunOptions,
  ): Promise<RunResult | undefined> {
    this.#count++;
    let result: RunResult;
    try {
      result = await runAndCompare(plan, options);
    } catch (error) {
      const what = error instanceof Error ? error.stack ?? error.message : String(error);
      this.#failures.push({ ...world, violation: { oracle: "simulation", what, at: 0 } });
      return undefined;
    }
    this.#coverage.merge(result.coverage);
    this.#convergedAfterMs = Math.max(this.#convergedAfterMs, result.convergedAfterMs ?? 0);
    this.#virtualMs += result.ms;
    if (options.digest === true) this.#digests[world.name] = result.digest;
    if (result.violation !== undefined) this.#failures.push({ ...world, violation: result.violation });
    return result;
  }

  add(batch: Batch): void {
    this.#count += batch.count;
    this.#failures.push(...batch.failures);
    this.#coverage.merge(batch.coverage);
    this.#convergedAfterMs = Math.max(this.#convergedAfterMs, batch.convergedAfterMs);
    this.#virtualMs += batch.virtualMs;
    Object.assign(this.#digests, batch.digests);
  }

  get batch(): Batch {
    return {
      count: this.#count,
      failures: this.#failures,
      coverage: this.#coverage.counts,
      convergedAfterMs: this.#convergedAfterMs,
      virtualMs: this.#virtualMs,
      digests: this.#digests,
    };
  }
}

export interface SeedsOptions extends RunOptions {
  readonly pins?: Pins;
  /** Whether to hash each trace. @default false */
  readonly digests?: boolean;
  /** Whether a seed stands for a story with several clusters. @default false */
  readonly timelines?: boolean;
}

/** Returns the plan that a seed stands for. */
export function planOf(seed: number, { pins = {}, timelines }: SeedsOptions): Plan {
  return timelines ? { ...EMPTY_PLAN, seed, story: drawStory(seed) } : pinned(drawPlan(seed), pins);
}

/** Returns the command that runs a seed again. */
export function replayCommand(seed: number, { pins = {}, timelines }: SeedsOptions): string {
  return `deno task simulate --seed ${seed}${timelines ? " --timelines" : pinFlags(pins)}`;
}

/** Runs `count` seeds starting at `from`. */
export async function runSeeds(from: number, count: number, options: SeedsOptions = {}): Promise<Batch> {
  const { digests = false, ...run } = options;
  const tally = new Tally();
  for (let seed = from; seed < from + count; seed++) {
    const [plan, replay] = [planOf(seed, options), replayCommand(seed, options)];
    await tally.run({ name: `seed ${seed}`, seed, replay }, plan, { ...run, digest: digests });
  }
  return tally.batch;
}
