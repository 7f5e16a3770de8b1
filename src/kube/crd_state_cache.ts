/**
 * Caches whether the ExternalDatabase CRD is installed, being deleted or missing.
 *
 * When the CRD is deleted, Kubernetes deletes every ExternalDatabase. The operator must keep the databases in
 * that case, so it checks the CRD before it deletes a database.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import { sleep } from "../util/wait.ts";
import type { Cluster, CrdState } from "./port.ts";
import { SharedRead } from "./shared_read.ts";

/** The operator deletes a database only if it has read the CRD within this many milliseconds. */
const MAX_AGE_MS = 10_000;
/** How often the CRD is reread while database deletes are queued, in milliseconds. */
const REFRESH_MS = 4_000;

/**
 * Holds the latest state of the CRD. A request to delete a database can wait a long time for the provider's
 * rate limit. The state is refreshed during that wait, so that the request can be canceled if someone deletes
 * the CRD.
 */
export class CrdStateCache {
  #cached: { readonly state: CrdState; readonly sentAt: number } | undefined;
  readonly #shared: SharedRead<CrdState>;
  #waiting = 0;
  #refreshing = new AbortController();

  /** Creates the cache. Its requests to the API server are canceled when `stopped` aborts. */
  constructor(
    private readonly cluster: Pick<Cluster, "crdState">,
    private readonly clock: Clock,
    private readonly stopped: AbortSignal = new AbortController().signal,
  ) {
    this.#shared = new SharedRead(() => this.#send(), clock, stopped);
  }

  /**
   * Reads the CRD's state from the API server and caches it. Concurrent callers share a request, but never
   * one that was sent before their call, because it could predate the deletion of the CRD.
   */
  read(signal: AbortSignal): Promise<CrdState> {
    return this.#shared.read(signal);
  }

  async #send(): Promise<CrdState> {
    const sentAt = this.clock.monotonic();
    const state = await this.cluster.crdState({ signal: this.stopped });
    if (this.#cached === undefined || sentAt >= this.#cached.sentAt) this.#cached = { state, sentAt };
    return state;
  }

  /** Whether the latest read is recent and showed the CRD as established. */
  get isEstablished(): boolean {
    return this.#cached?.state === "established" &&
      this.clock.monotonic() - this.#cached.sentAt <= MAX_AGE_MS;
  }

  /** Rereads the CRD's state periodically while `work` runs. */
  async whileWaiting<T>(work: () => Promise<T>): Promise<T> {
    if (this.#waiting++ === 0) {
      this.#refreshing = new AbortController();
      void this.#keepFresh(AbortSignal.any([this.#refreshing.signal, this.stopped]));
    }
    try {
      return await work();
    } finally {
      if (--this.#waiting === 0) this.#refreshing.abort(new Error("No deletes are queued"));
    }
  }

  async #keepFresh(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // Errors are safe to ignore. If reads keep failing, `isEstablished` becomes false, and the operator
      // then deletes no databases.
      await sleep(this.clock, REFRESH_MS, signal).then(() => this.read(signal)).catch(() => {});
    }
  }
}
