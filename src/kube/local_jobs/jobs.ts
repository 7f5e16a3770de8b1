/**
 * Implements {@linkcode Jobs} with child processes, for an operator that runs outside a cluster.
 *
 * @module
 */
import { resolve } from "node:path";
import type { Clock, TimerId } from "../../util/clock.ts";
import { messageOf } from "../../util/text.ts";
import { LOGGING_IN } from "../job_messages.ts";
import { outcomeOf, type ProgramExit } from "../job_outcome.ts";
import { FINISHED_JOB_SECONDS, type JobRequest, type Jobs, type JobState } from "../jobs_port.ts";
import { KubeError } from "../port.ts";
import { pathWithClients } from "./client_programs.ts";
import { isReady, runProgram } from "./process.ts";
import { createSharedFolder, streamerProgram } from "./streamer.ts";

/** What {@linkcode LocalJobs} needs. */
export interface LocalJobsOptions {
  readonly clock: Clock;
  /** The folders to search first for the client programs, in the format of PATH. */
  readonly searchPath: string;
  /** Each Job has a private folder in this one while it runs. */
  readonly temporaryFolder: string;
}

interface LocalJob {
  readonly folder: string;
  readonly stop: AbortController;
  state: JobState;
  /** The deadline or, once the Job has finished, its expiry. */
  timer: TimerId;
}

/** The Jobs exist only in memory, and their programs end with this process. `image` is ignored. */
export class LocalJobs implements Jobs, Disposable {
  readonly #jobs = new Map<string, LocalJob>();

  constructor(private readonly options: LocalJobsOptions) {}

  start(request: JobRequest): Promise<void> {
    const { name, deadlineSeconds } = request;
    const { clock } = this.options;
    if (this.#jobs.has(name)) {
      return Promise.reject(new KubeError("conflict", `The Job ${name} already exists`));
    }
    const message = `DeadlineExceeded: The Job did not finish within ${deadlineSeconds} seconds`;
    const job: LocalJob = {
      folder: this.#newFolder("job"),
      stop: new AbortController(),
      state: { phase: "Pending" },
      timer: clock.setTimeout(
        () => this.#finish(name, job, { phase: "Failed", message }),
        deadlineSeconds * 1_000,
      ),
    };
    this.#jobs.set(name, job);
    this.#run(request, job).catch((error) =>
      this.#finish(name, job, { phase: "Failed", message: messageOf(error) })
    );
    return Promise.resolve();
  }

  async get(name: string): Promise<JobState | undefined> {
    const job = this.#jobs.get(name);
    const hasLoggedIn = job?.state.phase === "Pending" && await isReady(job.folder);
    // The program can finish during that read.
    if (hasLoggedIn && job.state.phase === "Pending") job.state = { phase: "Running" };
    return job?.state;
  }

  delete(name: string): Promise<void> {
    this.#remove(name);
    return Promise.resolve();
  }

  /** Deletes all Jobs. */
  [Symbol.dispose](): void {
    for (const name of this.#jobs.keys()) this.#remove(name);
  }

  async #run({ name, major, command, env, streamerEnv }: JobRequest, job: LocalJob): Promise<void> {
    const { signal } = job.stop;
    const PATH = await pathWithClients(major, this.options.searchPath, signal);
    signal.throwIfAborted();
    job.state = { phase: "Pending", message: LOGGING_IN };
    const programs = [{ command, env, folder: job.folder }];
    const common: Record<string, string> = { PATH };
    if (streamerEnv !== undefined) {
      const [shared, folder] = [this.#newFolder("stream"), this.#newFolder("streamer")];
      await createSharedFolder(shared, signal);
      common.STREAM_DIR = shared;
      programs.push({ ...streamerProgram(streamerEnv, [shared, folder]), folder });
    }
    const exits = programs.map((): ProgramExit | undefined => undefined);
    await Promise.all(programs.map(async ({ command, env, folder }, index) => {
      exits[index] = await runProgram({ command, env: { ...env, ...common } }, folder, signal);
      // READY_FILE is removed when its program ends, but an upload goes on.
      if (exits[0]?.exitCode === 0 && !signal.aborted) job.state = { phase: "Running" };
      const outcome = outcomeOf(exits);
      if (outcome !== undefined) this.#finish(name, job, outcome);
    }));
  }

  /** Other users can write to the temporary folder, so they must not be able to guess the name. */
  #newFolder(purpose: string): string {
    return resolve(this.options.temporaryFolder, `externaldatabase-${purpose}-${crypto.randomUUID()}`);
  }

  /** Records the final state, unless the Job has already finished or was deleted. */
  #finish(name: string, job: LocalJob, state: JobState): void {
    if (job.stop.signal.aborted) return;
    this.#stop(job);
    job.state = state;
    job.timer = this.options.clock.setTimeout(() => this.#remove(name), FINISHED_JOB_SECONDS * 1_000);
  }

  #remove(name: string): void {
    const job = this.#jobs.get(name);
    if (job !== undefined) this.#stop(job);
    this.#jobs.delete(name);
  }

  #stop(job: LocalJob): void {
    this.options.clock.clearTimeout(job.timer);
    job.stop.abort();
  }
}
