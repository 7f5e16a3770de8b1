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
  const alive: Worker[] = [];
  const deadlines = new Set<ReturnType<typeof setTimeout>>();
  let next = 0;
  const one = () =>
    new Promise<void>((resolve, reject) => {
      const worker = new Worker(new URL("./worker.ts", import.meta.url), { type: "module" });
      alive.push(worker);
      let deadline: ReturnType<typeof setTimeout> | undefined;
      let job: Job | undefined;
      const fail = (why: string) =>
        reject(new Error(`A worker died${job === undefined ? "" : ` at ${nameOf(job)}`}: ${why}`));
      const forget = () => {
        clearTimeout(deadline);
        if (deadline !== undefined) deadlines.delete(deadline);
      };
      const feed = () => {
        forget();
        job = jobs[next++];
        if (job === undefined) return resolve();
        deadline = setTimeout(() => fail(`no response within ${DEADLINE_MS / 1_000} s`), DEADLINE_MS);
        deadlines.add(deadline);
        worker.postMessage(job);
      };
      worker.onmessage = ({ data }: MessageEvent<Batch>) => {
        take(data);
        feed();
      };
      worker.onerror = (event) => {
        event.preventDefault();
        fail(event.message);
      };
      worker.onmessageerror = () => fail("its response could not be read");
      feed();
    });
  try {
    await Promise.all(Array.from({ length: Math.min(workers, Math.max(1, jobs.length)) }, one));
  } finally {
    for (const worker of alive) worker.terminate();
    for (const deadline of deadlines) clearTimeout(deadline);
  }
}
