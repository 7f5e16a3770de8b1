/**
 * Repeats the requests of the open view, and tracks whether the operator answers.
 *
 * @module
 */
import { backoffMs } from "../../../util/backoff.ts";
import type { Clock, TimerId } from "../../../util/clock.ts";
import type { Random } from "../../../util/random.ts";
import { messageOf } from "../../../util/text.ts";

/** The pause between polls, in milliseconds. */
export const POLL_MS = 1_000;
/** The pause after failed polls. */
export const RETRY = { baseMs: 2_000, capMs: 8_000 };

/** The state of the connection to the operator. */
export type Connection =
  | { readonly state: "connecting" | "live" }
  /** Polls fail. `since` is the time of the last answer, in Unix milliseconds. `error` is from the latest poll. */
  | { readonly state: "lost"; readonly since: number; readonly error: string };

/** Dependencies of a {@linkcode Poller}. */
export interface PollerOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Loads the view's data. It must have a deadline. */
  readonly poll: () => Promise<void>;
  readonly onConnection: (connection: Connection) => void;
}

/** Runs one poll at a time, so that a slow operator gets fewer requests. It starts paused. */
export class Poller {
  readonly #options: PollerOptions;
  #paused = true;
  #running = false;
  /** Whether the view has changed since the running poll started. */
  #outdated = false;
  #timer: TimerId;
  #failures = 0;
  #answeredAt: number;

  constructor(options: PollerOptions) {
    this.#options = options;
    this.#answeredAt = options.clock.now();
  }

  /** Stops polling, or resumes with an immediate poll. */
  setPaused(paused: boolean): void {
    this.#paused = paused;
    // An answer from before a pause does not show that the operator is still there.
    if (!paused && this.#failures === 0) this.#options.onConnection({ state: "connecting" });
    this.refresh();
  }

  /** Polls now, or as soon as the running poll ends. */
  refresh(): void {
    this.#options.clock.clearTimeout(this.#timer);
    if (this.#running) this.#outdated = true;
    else if (!this.#paused) void this.#run();
  }

  async #run(): Promise<void> {
    const { clock, random, poll, onConnection } = this.#options;
    let pauseMs = POLL_MS;
    this.#running = true;
    this.#outdated = false;
    try {
      await poll();
      this.#failures = 0;
      this.#answeredAt = clock.now();
      onConnection({ state: "live" });
    } catch (error) {
      pauseMs = backoffMs(RETRY, this.#failures++, random);
      onConnection({ state: "lost", since: this.#answeredAt, error: messageOf(error) });
    }
    this.#running = false;
    if (!this.#paused) this.#timer = clock.setTimeout(() => this.refresh(), this.#outdated ? 0 : pauseMs);
  }
}
