/**
 * Resolves the cluster ID. Databases are tagged with it, so that clusters can share a provider account.
 *
 * @module
 */
import { backoffMs, type BackoffPolicy } from "../util/backoff.ts";
import type { Clock } from "../util/clock.ts";
import type { Logger } from "../telemetry/log.ts";
import type { Random } from "../util/random.ts";
import { messageOf } from "../util/text.ts";
import { sleep } from "../util/wait.ts";
import type { Cluster } from "../kube/port.ts";

const BACKOFF: BackoffPolicy = { baseMs: 500, capMs: 30_000 };

/** Options for a {@linkcode ClusterIdentity}. */
export interface ClusterIdentityOptions {
  readonly cluster: Pick<Cluster, "clusterId">;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** A configured ID to use instead of reading it from the cluster. */
  readonly given?: string | undefined;
}

/** Reads and caches the cluster ID. */
export class ClusterIdentity {
  readonly #o: ClusterIdentityOptions;
  #id: string | undefined;
  #error: string | undefined;

  constructor(options: ClusterIdentityOptions) {
    this.#o = options;
  }

  /** The cluster ID. Throws if it has not been read yet. */
  get id(): string {
    if (this.#id === undefined) throw new Error("The cluster ID has not been read yet");
    return this.#id;
  }

  /** The error message, if the last read failed. */
  get error(): string | undefined {
    return this.#error;
  }

  /** Reads the ID, retrying until it succeeds. Returns false if the signal aborts first. */
  async read(signal: AbortSignal): Promise<boolean> {
    const { cluster, clock, random, log, given } = this.#o;
    this.#id = given;
    for (let attempt = 0; this.#id === undefined; attempt++) {
      try {
        this.#id = await cluster.clusterId({ signal });
        this.#error = undefined;
      } catch (error) {
        if (signal.aborted) return false;
        this.#error = messageOf(error);
        log.log("warn", "Failed to read the cluster ID", {
          code: "ClusterIdentityFailed",
          error: this.#error,
        });
        await sleep(clock, backoffMs(BACKOFF, attempt, random), signal).catch(() => {});
        if (signal.aborted) return false;
      }
    }
    return true;
  }
}
