/**
 * Runs the Jobs of copies as local processes. The tag of a Job's image selects the PostgreSQL installation.
 *
 * @module
 */
import type { JobRequest, Jobs, JobState } from "../../../src/kube/jobs_port.ts";

const INSTALLATIONS = Deno.env.get("POSTGRES_INSTALLATIONS") ?? "/usr/lib/postgresql";

/** A program that runs in its own process group, as it would in its own pod. */
export interface LocalJob {
  /** The final state. The message of a failure is the end of the standard error. */
  readonly done: Promise<JobState>;
  /** Sends a signal to all of its processes. */
  kill(signal?: Deno.Signal): void;
}

/** Starts a program with no other environment than its own. */
export function runLocally({ image, command, env }: Pick<JobRequest, "image" | "command" | "env">): LocalJob {
  const child = new Deno.Command("setsid", {
    args: [...command],
    clearEnv: true,
    env: { ...env, PATH: `${INSTALLATIONS}/${/:(\d+)[^:]*$/.exec(image)?.[1]}/bin:/usr/bin:/bin` },
    stdin: "null",
    stdout: "null",
    stderr: "piped",
  }).spawn();
  return {
    done: child.output().then(({ success, stderr }) =>
      success
        ? { phase: "Succeeded" }
        : { phase: "Failed", message: new TextDecoder().decode(stderr).trim().slice(-4_096) }
    ),
    kill(signal = "SIGKILL") {
      // Until setsid has run, the process has no group of its own.
      for (const pid of [child.pid, -child.pid]) {
        try {
          Deno.kill(pid, signal);
        } catch (error) {
          if (!(error instanceof Deno.errors.NotFound)) throw error;
        }
      }
    },
  };
}

/** {@linkcode Jobs} that outlive the operators that use them. Disposing kills those that still run. */
export class LocalJobs implements Jobs, AsyncDisposable {
  /** The Jobs that have not been deleted, by name. */
  readonly jobs = new Map<string, LocalJob & { readonly request: JobRequest; state: JobState }>();

  start(request: JobRequest): Promise<void> {
    if (this.jobs.has(request.name)) return Promise.resolve();
    const { done, kill } = runLocally(request);
    const deadline = setTimeout(() => kill(), request.deadlineSeconds * 1_000);
    const job = {
      request,
      state: { phase: "Running" } as JobState,
      kill: (signal?: Deno.Signal): void => job.state.phase === "Running" ? kill(signal) : undefined,
      done: done.then((state): JobState => {
        clearTimeout(deadline);
        return job.state = state;
      }),
    };
    this.jobs.set(request.name, job);
    return Promise.resolve();
  }

  get(name: string): Promise<JobState | undefined> {
    return Promise.resolve(this.jobs.get(name)?.state);
  }

  async delete(name: string): Promise<void> {
    const job = this.jobs.get(name);
    this.jobs.delete(name);
    job?.kill();
    await job?.done;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.jobs.keys()].map((name) => this.delete(name)));
  }
}
