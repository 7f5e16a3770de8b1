/**
 * Runs the Jobs of copies as local processes. The tag of a Job's image selects the PostgreSQL installation.
 *
 * @module
 */
import type { JobRequest, JobState } from "../../../src/kube/jobs_port.ts";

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
