/**
 * Checks resources that reappear after deletion. The cause is usually a lagging watch, which must be ignored.
 * Only reading the resource directly from the API server shows whether it exists after all.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import type { Services } from "../telemetry/services.ts";
import { backoffMs } from "../util/backoff.ts";
import { messageOf } from "../util/text.ts";
import { pause } from "../util/wait.ts";
import type { Cluster } from "../kube/port.ts";
import { reread } from "../kube/reflector/rewind.ts";

/** Options for a {@linkcode TombstoneVerifier}. */
export interface TombstoneVerifierOptions extends Services {
  readonly cluster: Cluster;
  readonly onExists: (object: ExternalDatabase) => void;
}

const BACKOFF = { baseMs: 1_000, capMs: 60_000 };

/** Rereads resources that reappear, with at most one read per UID at a time. */
export class TombstoneVerifier {
  readonly #pending = new Set<string>();

  constructor(private readonly options: TombstoneVerifierOptions) {}

  /** Reads a resource, retrying until the API server responds or the signal aborts. Never rejects. */
  async verify(object: ExternalDatabase, signal: AbortSignal): Promise<void> {
    const { cluster, clock, random, log, onExists } = this.options;
    const { uid, namespace, name } = object.metadata;
    if (this.#pending.has(uid)) return;
    this.#pending.add(uid);
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        const found = await reread(cluster, object, signal);
        this.#pending.delete(uid);
        if (found !== undefined) onExists(found);
        return;
      } catch (error) {
        if (signal.aborted) return;
        const fields = { namespace, name, uid, error: messageOf(error) };
        log.log(
          "warn",
          "Failed to check whether a deleted resource that reappeared in the watch exists; retrying",
          { code: "TombstoneCheckFailed", ...fields },
        );
        await pause(clock, backoffMs(BACKOFF, failures, random), signal);
      }
    }
  }
}
