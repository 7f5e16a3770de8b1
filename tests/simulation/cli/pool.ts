/** Runs jobs on worker threads. @module */
import type { Batch } from "../harness/batch.ts";
import { type Job, nameOf, runJob } from "./job.ts";

/**
 * Time limit for one job. The main thread receives no event when a worker exits, so a worker that has exited
 * is detected only by this timeout.
 */
const DEADLINE_MS = 300_000;

/** Runs all jobs and passes each result to `take`. Rejects if a worker crashes or times out. */
export async function runJobs(
  jobs: readonly Job[],
  workers: number,
  take: (batch: Batch) => void,
): Promise<void> {
  if (workers === 1) {
    for (const job of jobs) take(await runJob(job));
    return;
  }
  const url = new URL("./worker.ts", import.meta.url);
  const pool = jobs.slice(0, workers).map(() => new Worker(url, { type: "module" }));
  const queue = jobs.values(); // All workers share this iterator.
  try {
    await Promise.all(pool.map(async (worker) => {
      for (const job of queue) take(await runOn(worker, job));
    }));
  } finally {
    for (const worker of pool) worker.terminate();
  }
}

function runOn(worker: Worker, job: Job): Promise<Batch> {
  const { promise, resolve, reject } = Promise.withResolvers<Batch>();
  const fail = (why: string) => reject(new Error(`A worker died at ${nameOf(job)}: ${why}`));
  const deadline = setTimeout(() => fail(`no response within ${DEADLINE_MS / 1_000} s`), DEADLINE_MS);
  worker.onmessage = ({ data }: MessageEvent<Batch>) => resolve(data);
  worker.onerror = (event) => {
    event.preventDefault();
    fail(event.message);
  };
  worker.onmessageerror = () => fail("its response could not be read");
  worker.postMessage(job);
  return promise.finally(() => clearTimeout(deadline));
}
