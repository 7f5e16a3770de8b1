/**
 * Periodically asks the provider for its account ID and capabilities. New credentials can point to a
 * different account, in which every database would appear to be missing.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Services } from "../telemetry/services.ts";
import { backoffMs } from "../util/backoff.ts";
import { LONG_AGO, NOW } from "../util/clock.ts";
import { equal } from "../util/equal.ts";
import { jitter } from "../util/random.ts";
import { pause } from "../util/wait.ts";
import { PollTrigger } from "./polling/poll_trigger.ts";
import { ProviderError, type ProviderInfo } from "../providers/provider.ts";
import type { ProviderFailure } from "../resource/conditions/provider_failure.ts";
import type { ProviderClient } from "./calls/client.ts";
import type { ServerTracker } from "./server_tracker.ts";

/** Interval between requests for the provider account ID while they succeed, in milliseconds. */
const REFRESH_MS = 60_000;
const RETRY = { baseMs: 1_000, capMs: 30_000 };
/** Backoff for probing database servers while one needs attention. A probe is cheap, and resources wait for it. */
const PROBE = { baseMs: 1_000, capMs: 8_000 };
/**
 * Minimum interval between requests for the provider account ID, even if a caller asks for an early one, in
 * milliseconds.
 */
const MIN_INTERVAL_MS = 1_000;
/**
 * Number of timestamps to keep for successful account ID requests. A resource uses them to verify that its
 * last read went to the right provider account. They must cover the longest wait in the reconcile queue, or a
 * queued resource would have to read its database again.
 */
const MAX_CONFIRMATIONS = 2_048;

/** Tracks which account the provider's credentials belong to. Times are monotonic milliseconds. */
export class AccountIdentity {
  /** The account ID and capabilities that the provider last returned, if any. */
  info: ProviderInfo | undefined;
  /** The error, if the last request for the provider account ID failed. */
  failure: ProviderFailure | undefined;
  /** Send time of the request that returned {@linkcode info}, or LONG_AGO before the first response. */
  infoAt: number = LONG_AGO;
  #failedAt = LONG_AGO;
  /** When the account ID last changed, or LONG_AGO if it never has. */
  changedAt: number = LONG_AGO;
  /** Times of the recent responses that confirmed the current account ID, oldest first. */
  confirmations: readonly number[] = [];
  /** The previous account ID and the send time of the last request that returned it. */
  previous: { readonly account: string | undefined; readonly sentAt: number } | undefined;
  #pending: Promise<boolean> | undefined;
  /** Number of consecutive failed requests for the provider account ID. */
  #failures = 0;
  /** Earliest time at which a failed request for the provider account ID can be retried. */
  #retryAt = NOW;
  replacedAt: number = LONG_AGO;
  /**
   * The signal passed to `run`. Shared `info` requests use this signal, so that one caller cannot cancel a
   * request that others are waiting for.
   */
  #running: AbortSignal | undefined;
  readonly #trigger: PollTrigger;

  constructor(
    private readonly options: Services & {
      readonly client: ProviderClient;
      /**
       * Called when the provider account's ID or capabilities change. Until the provider first responds, also
       * called for each new error.
       */
      readonly onChange: () => void;
      /** Called after each request, whether it succeeded or failed. */
      readonly onChecked?: () => void;
      /** Gets the state of the servers, which the same request probes. */
      readonly servers?: Pick<ServerTracker, "probed" | "awaitsFix">;
    },
  ) {
    this.#trigger = new PollTrigger(options.clock, MIN_INTERVAL_MS);
  }

  /** Send time of the last request that succeeded or failed. */
  get checkedAt(): number {
    return Math.max(this.infoAt, this.#failedAt);
  }

  /**
   * Asks for the provider account ID to be read again soon, for example to rule out wrong credentials when a
   * database is not found.
   */
  requestRefresh(): void {
    this.#trigger.request();
  }

  /**
   * Waits until the provider returns its account ID for a request sent at or after `since`. Also resolves if
   * a request fails or the signal aborts. Concurrent callers share one request.
   */
  async confirmSince(since: number, signal: AbortSignal): Promise<void> {
    while (this.infoAt < since && !signal.aborted) {
      const refreshed = this.#sharedRefresh(this.#running ?? signal); // reports a failure as false
      if (!(await abortable(refreshed, signal).catch(() => false))) return;
    }
  }

  /**
   * Records that a new provider instance is in use, for example after the class's parameters changed, and
   * requests its account ID and capabilities.
   */
  replaced(): void {
    this.replacedAt = this.options.clock.monotonic();
    this.requestRefresh();
  }

  /**
   * Reads the provider account ID periodically until the signal aborts. Calling this again resets the retry
   * backoff, because the caller may have restarted it with new credentials.
   */
  async run(signal: AbortSignal): Promise<void> {
    this.#running = signal;
    this.#failures = 0;
    this.#retryAt = NOW;
    const { random } = this.options;
    let probes = 0;
    while (!signal.aborted) {
      this.#trigger.reset();
      // After a failure, `#sharedRefresh` waits for the backoff, so this loop does not spin.
      const ok = this.#failures === 0 ? await this.refresh(signal) : await this.#sharedRefresh(signal);
      if (!ok) continue;
      probes = this.options.servers?.awaitsFix ? probes + 1 : 0;
      const ms = probes > 0 ? backoffMs(PROBE, probes - 1, random) : jitter(random, REFRESH_MS);
      await this.#trigger.wait(ms, signal);
    }
  }

  /**
   * Joins the request for the account ID that is in progress, or sends one after any retry delay. Returns
   * whether the request succeeded.
   */
  #sharedRefresh(signal: AbortSignal): Promise<boolean> {
    this.#pending ??= this.#refreshAfterBackoff(signal).finally(() => this.#pending = undefined);
    return this.#pending;
  }

  async #refreshAfterBackoff(signal: AbortSignal): Promise<boolean> {
    const { clock } = this.options;
    const wait = this.#retryAt - clock.monotonic();
    if (wait > 0) await pause(clock, wait, signal);
    return !signal.aborted && await this.refresh(signal);
  }

  /** Asks the provider for its account ID and capabilities once. Returns whether the request succeeded. */
  async refresh(signal: AbortSignal): Promise<boolean> {
    const { client, clock, log, random, onChange } = this.options;
    const sentAt = clock.monotonic();
    try {
      const before = this.info;
      const info = await client.info({ signal });
      this.info = info;
      const changed = before !== undefined && before.account !== info.account;
      const receivedAt = clock.monotonic();
      if (changed) {
        this.changedAt = receivedAt;
        this.previous = { account: before.account, sentAt: this.infoAt };
      }
      this.confirmations = changed
        ? [receivedAt]
        : [...this.confirmations.slice(1 - MAX_CONFIRMATIONS), receivedAt];
      this.infoAt = sentAt;
      this.#failures = 0;
      this.#retryAt = NOW;
      this.failure = undefined;
      this.options.servers?.probed(info.servers);

      // `validate` is a new function each time, whose result changes only with the servers or the class.
      const { servers, loads, validate } = info;
      // The server tracker reports changes to `servers`, and only the metrics use `loads`.
      if (!equal(before && { ...before, servers, loads, validate }, info)) {
        log.log("info", "Connected to the provider", {
          code: "ProviderConnected",
          provider: client.name,
          account: info.account,
          clientTokens: info.clientTokens,
          readLagSeconds: info.readLagSeconds,
          effectBoundSeconds: info.effectBoundSeconds,
        });
        onChange();
      }
      return true;
    } catch (error) {
      if (signal.aborted) return false;
      this.#failedAt = sentAt;
      const servers = error instanceof ProviderError ? error.servers : undefined;
      this.#retryAt = clock.monotonic() + backoffMs(servers ? PROBE : RETRY, this.#failures++, random);
      this.options.servers?.probed(servers);

      const failure: ProviderFailure = error instanceof ProviderError ? error : { message: String(error) };
      if (failure.message !== this.failure?.message) {
        this.failure = failure;
        log.log("warn", "Cannot reach the provider", {
          code: "ProviderUnreachable",
          provider: client.name,
          error: failure.message,
        });
        if (this.info === undefined) onChange();
      }
      return false;
    } finally {
      this.options.onChecked?.();
    }
  }
}
