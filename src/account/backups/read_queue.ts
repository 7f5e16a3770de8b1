/**
 * Orders the reads of a bucket, so that a recovery or a create does not wait for the documents of other databases.
 *
 * @module
 */
import { backoffMs } from "../../util/backoff.ts";
import type { Clock } from "../../util/clock.ts";
import type { Random } from "../../util/random.ts";
import { pause } from "../../util/wait.ts";

/**
 * Each lane runs this many tasks at once, and pauses for this many milliseconds after each. The pauses leave the bucket
 * and the processor to the lanes that somebody is waiting for.
 */
const LANES = {
  /** A create, a deletion or a transfer. */
  urgent: { concurrency: 4, pauseMs: 0 },
  /** A resource that may need a recovery. */
  waiting: { concurrency: 2, pauseMs: 0 },
  /** The class's list of the databases that have only backups. */
  survey: { concurrency: 1, pauseMs: 50 },
  /** The class's list of other clusters. */
  others: { concurrency: 1, pauseMs: 50 },
  /** The schedule and the expiry. */
  routine: { concurrency: 1, pauseMs: 50 },
} as const;

/** How soon a read is needed. */
export type Lane = keyof typeof LANES;

const BACKOFF = { baseMs: 1_000, capMs: 60_000 };

interface Task {
  readonly work: () => Promise<void>;
  /** Called after each attempt. */
  readonly onResult: () => void;
  failures: number;
}

/** Options for a {@linkcode ReadQueue}. */
export interface ReadQueueOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly signal: AbortSignal;
  /** No task starts while this is true. Call {@linkcode ReadQueue.resume} afterward. */
  readonly isPaused: (lane: Lane) => boolean;
  readonly onFailure: (error: unknown) => void;
  /** Called when a lane's last task has succeeded. */
  readonly onDrained: (lane: Lane) => void;
}

/** The tasks of one lane, with at most one for each resource or database. Each is repeated until it succeeds. */
export class ReadQueue {
  readonly #queued = new Map<string, Task>();
  /** The IDs of the tasks that are queued, are running, or wait for their next attempt. */
  readonly #unfinished = new Set<string>();
  #running = 0;

  constructor(private readonly lane: Lane, private readonly options: ReadQueueOptions) {}

  get isBusy(): boolean {
    return this.#unfinished.size > 0;
  }

  /** Does nothing if a task with this ID has not finished. */
  add(id: string, work: Task["work"], onResult = () => {}): void {
    if (this.#unfinished.has(id)) return;
    this.#unfinished.add(id);
    this.#queued.set(id, { work, onResult, failures: 0 });
    queueMicrotask(() => this.resume());
  }

  resume(): void {
    const { signal, isPaused } = this.options;
    for (const [id, task] of this.#queued) {
      if (this.#running >= LANES[this.lane].concurrency || signal.aborted || isPaused(this.lane)) return;
      this.#queued.delete(id);
      this.#running++;
      void this.#run(id, task);
    }
  }

  async #run(id: string, task: Task): Promise<void> {
    const { random, signal, onFailure, onDrained } = this.options;
    try {
      await task.work();
      this.#unfinished.delete(id);
      if (!this.isBusy) onDrained(this.lane);
    } catch (error) {
      if (signal.aborted) return;
      onFailure(error);
      void this.#resumeAfter(backoffMs(BACKOFF, task.failures++, random), () => this.#queued.set(id, task));
    }
    task.onResult();
    await this.#resumeAfter(LANES[this.lane].pauseMs, () => this.#running--);
  }

  async #resumeAfter(ms: number, change: () => void): Promise<void> {
    const { clock, signal } = this.options;
    if (ms > 0) await pause(clock, ms, signal);
    change();
    this.resume();
  }
}

/** Returns a queue for each lane. */
export function readQueues(options: ReadQueueOptions): Record<Lane, ReadQueue> {
  const queue = (lane: Lane) => new ReadQueue(lane, options);
  return {
    urgent: queue("urgent"),
    waiting: queue("waiting"),
    survey: queue("survey"),
    others: queue("others"),
    routine: queue("routine"),
  };
}
