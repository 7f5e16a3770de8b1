/**
 * Caches the state of the ExternalDatabase CRD. Deleting the CRD deletes all its resources, which must not
 * delete their databases.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Clock } from "../util/clock.ts";
import { sleep } from "../util/wait.ts";
import type { Cluster, CrdState } from "./port.ts";

/** Maximum age of the cached CRD state when a delete is sent, in milliseconds. */
const MAX_AGE_MS = 10_000;
/** Refresh interval while deletes are queued, in milliseconds. */
const REFRESH_MS = 4_000;
/** Minimum interval between reads, in milliseconds. The response holds the whole CRD, so it is expensive. */
const READ_INTERVAL_MS = 200;

/**
 * Holds the latest CRD state. It is refreshed while database deletes wait in the rate limiter, so that they
 * can be canceled if someone deletes the CRD in the meantime.
 */
export class CrdStateCache {
  #cached: { readonly state: CrdState; readonly sentAt: number } | undefined;
  /** The read that has not been sent yet. */
  #nextRead: Promise<CrdState> | undefined;
  #lastSentAt = -Infinity;
  #waiting = 0;
  #refreshing = new AbortController();

  /** Reads end when `stopped` aborts. */
  constructor(
    private readonly cluster: Pick<Cluster, "crdState">,
    private readonly clock: Clock,
    private readonly stopped: AbortSignal = new AbortController().signal,
  ) {}

  /**
   * Reads the state from the API server and caches it. Concurrent callers share a request, but never one that
   * was sent before their call, because it could predate the deletion of the CRD.
   */
  read(signal: AbortSignal): Promise<CrdState> {
    signal.throwIfAborted();
    const waitMs = this.#lastSentAt + READ_INTERVAL_MS - this.clock.monotonic();
    if (this.#nextRead === undefined && waitMs <= 0) return abortable(this.#send(), signal);
    this.#nextRead ??= sleep(this.clock, waitMs, this.stopped).then(() => this.#send());
    return abortable(this.#nextRead, signal);
  }

  async #send(): Promise<CrdState> {
    this.#nextRead = undefined;
    const sentAt = this.#lastSentAt = this.clock.monotonic();
    const state = await this.cluster.crdState({ signal: this.stopped });
    if (this.#cached === undefined || sentAt >= this.#cached.sentAt) this.#cached = { state, sentAt };
    return state;
  }

  /** Whether the latest read is recent and showed the CRD as established. */
  get isEstablished(): boolean {
    return this.#cached?.state === "established" &&
      this.clock.monotonic() - this.#cached.sentAt <= MAX_AGE_MS;
  }

  /** Refreshes the state periodically while `work` runs. */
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
      // Errors are safe to ignore: the cached state expires, which blocks deletes.
      await sleep(this.clock, REFRESH_MS, signal).then(() => this.read(signal)).catch(() => {});
    }
  }
}
