/**
 * The simulated cloud's queue of scheduled jobs. It uses no timers: due jobs run whenever the cloud is
 * accessed.
 *
 * @module
 */
import type { SimulatedCall } from "./undelete.ts";

/** A job that is due at monotonic time `at`. */
export type Job =
  & { readonly at: number }
  & (
    | {
      readonly kind: "call";
      readonly call: SimulatedCall;
      readonly account: string;
      /** The sequence number of this call's entry in the call log. */
      readonly entry: number;
    }
    | { readonly kind: "provisioned" | "modified" | "gone"; readonly id: string; readonly op: number }
    | { readonly kind: "autogrow" | "minorUpgrade"; readonly id: string }
  );

/** A queue of jobs. Jobs that are due at the same time run in the order in which they were queued. */
export class Timeline {
  /** The next job is last, because most new jobs are calls, which are due soon. */
  readonly #jobs: Job[] = [];

  push(job: Job): void {
    this.#jobs.splice(this.#jobs.findLastIndex(({ at }) => at > job.at) + 1, 0, job);
  }

  /** Takes the earliest job that is due at `now`. */
  popDue(now: number): Job | undefined {
    const next = this.#jobs.at(-1);
    return next !== undefined && next.at <= now ? this.#jobs.pop() : undefined;
  }

  /** Returns the queued jobs, earliest first. */
  jobs(): Job[] {
    return this.#jobs.toReversed();
  }
}
