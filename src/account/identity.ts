/**
 * What the provider says of itself, kept fresh: its account (A2), its promises (rule 5), or why it does not answer.
 *
 * @module
 */
import { backoffMs } from "../util/backoff.ts";
import type { Clock } from "../util/clock.ts";
import { equal } from "../util/equal.ts";
import type { Logger } from "../telemetry/log.ts";
import { jitter, type Random } from "../util/random.ts";
import { sleep } from "../util/wait.ts";
import { PollTrigger } from "./poll_trigger.ts";
import { completed, isSilent } from "../providers/info.ts";
import { ProviderError, type ProviderErrorClass, type ProviderInfo } from "../providers/provider.ts";
import type { ProviderClient } from "./client.ts";

/** Time between two looks at the account while all is well, in milliseconds: credentials may be changed under us. */
const REFRESH_MS = 60_000;
const RETRY = { baseMs: 1_000, capMs: 30_000 };
/** Looks on request keep this distance, in milliseconds. */
const MIN_DISTANCE_MS = 1_000;
/** How many answers are remembered. */
const MAX_WORDS = 64;

/** Watches the account. */
export class AccountIdentity {
  #info: ProviderInfo | undefined;
  #error: string | undefined;
  #errorClass: ProviderErrorClass | undefined;
  #infoAt = Number.NEGATIVE_INFINITY;
  #since = Number.NEGATIVE_INFINITY;
  #words: readonly number[] = [];
  #left: { readonly account: string | undefined; readonly sentAt: number } | undefined;
  #asking: Promise<boolean> | undefined;
  /** Looks in a row that were not answered. */
  #failures = 0;
  /** Before this time nobody asks again after a failure, monotonic milliseconds. */
  #retryAt = Number.NEGATIVE_INFINITY;
  /** When the last answer that said anything was asked for, monotonic milliseconds. */
  #describedAt = Number.NEGATIVE_INFINITY;
  #replacedAt = Number.NEGATIVE_INFINITY;
  /** What ends a request that many wait for: not the end of the one who began it. */
  #running: AbortSignal | undefined;
  readonly #summons: PollTrigger;

  constructor(
    private readonly options: {
      readonly gateway: ProviderClient;
      readonly clock: Clock;
      readonly random: Random;
      readonly log: Logger;
      /** Told when anything of it changed. */
      readonly onChange: () => void;
    },
  ) {
    this.#summons = new PollTrigger(options.clock, MIN_DISTANCE_MS);
  }

  /** The newest answer; `undefined` before the first. */
  get info(): ProviderInfo | undefined {
    return this.#info;
  }

  /** Sent time of the request that {@linkcode info} answers, monotonic milliseconds; −Infinity before the first. */
  get infoAt(): number {
    return this.#infoAt;
  }

  /** Answer times of the last requests that named this account, oldest first; none from before it changed. */
  get words(): readonly number[] {
    return this.#words;
  }

  /** Answer time of the first of the requests in a row that named this account; −Infinity where it never changed. */
  get since(): number {
    return this.#since;
  }

  /** The account that was named before this one, and when the last request that named it was sent. */
  get left(): { readonly account: string | undefined; readonly sentAt: number } | undefined {
    return this.#left;
  }

  /** Asks for a look soon: an absence counts only under an account that has said its name since (A2). */
  requestRefresh(): void {
    this.#summons.request();
  }

  /**
   * Resolves once the account has said its name in answer to a request of `since` (monotonic milliseconds) or later, or
   * did not answer, or the signal aborted. Many that wait share a request, which goes on when one of them leaves. After
   * one that failed it waits as long as the watch itself does: many that ask would make its back-off a loop.
   */
  async heard(since: number, signal: AbortSignal): Promise<void> {
    while (this.#infoAt < since && !signal.aborted) {
      if (!(await unlessAborted(this.#ask(this.#running ?? signal), signal))) return;
    }
  }

  /** The provider was replaced: it may be a cloud that does not describe itself, whatever the one before did. */
  replaced(): void {
    this.#replacedAt = this.options.clock.monotonic();
    this.requestRefresh();
  }

  /** When the provider was replaced last, monotonic milliseconds. */
  get replacedAt(): number {
    return this.#replacedAt;
  }

  /** Why there is no answer, for people. */
  get error(): string | undefined {
    return this.#error;
  }

  /** What kind of failure {@linkcode error} tells of. */
  get errorClass(): ProviderErrorClass | undefined {
    return this.#errorClass;
  }

  /** Asks until the signal aborts; at once, whatever failed in a run before, which had other credentials. */
  async run(signal: AbortSignal): Promise<void> {
    this.#running = signal;
    this.#failures = 0;
    this.#retryAt = Number.NEGATIVE_INFINITY;
    while (!signal.aborted) {
      this.#summons.answer();
      const ok = this.#failures === 0 ? await this.refresh(signal) : await this.#ask(signal);
      if (ok) await this.#summons.pause(jitter(this.options.random, REFRESH_MS), signal);
    }
  }

  /** Asks, or joins those who do; after a failure not before its back-off is over, which no request shortens. */
  #ask(signal: AbortSignal): Promise<boolean> {
    this.#asking ??= this.#askInTime(signal).finally(() => this.#asking = undefined);
    return this.#asking;
  }

  async #askInTime(signal: AbortSignal): Promise<boolean> {
    const { clock } = this.options;
    const wait = this.#retryAt - clock.monotonic();
    if (wait > 0) await sleep(clock, wait, signal).catch(() => {});
    return !signal.aborted && await this.refresh(signal);
  }

  /** Asks once; false when there was no answer. */
  async refresh(signal: AbortSignal): Promise<boolean> {
    const { gateway, clock, log, random, onChange } = this.options;
    const sentAt = clock.monotonic();
    try {
      const before = this.#info;
      const info = this.#heeded(await gateway.info(signal), sentAt);
      this.#info = info;
      const changed = before !== undefined && before.account !== info.account;
      const answeredAt = clock.monotonic();
      if (changed) {
        this.#since = answeredAt;
        this.#left = { account: before.account, sentAt: this.#infoAt };
      }
      this.#words = changed ? [answeredAt] : [...this.#words.slice(1 - MAX_WORDS), answeredAt];
      this.#infoAt = sentAt;
      this.#failures = 0;
      this.#retryAt = Number.NEGATIVE_INFINITY;
      this.#error = this.#errorClass = undefined;
      if (!equal(before, info)) {
        log.log("info", "Provider answered", {
          code: "ProviderConnected",
          provider: gateway.name,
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
      this.#retryAt = clock.monotonic() + backoffMs(RETRY, this.#failures++, random);
      const message = error instanceof ProviderError ? error.message : String(error);
      if (message !== this.#error) {
        this.#error = message;
        this.#errorClass = error instanceof ProviderError ? error.errorClass : undefined;
        log.log("warn", "Provider does not answer", {
          code: "ProviderUnreachable",
          provider: gateway.name,
          error: message,
        });
        if (this.#info === undefined) onChange();
      }
      return false;
    }
  }

  /**
   * What an answer says, with what it leaves out of what was said before. Who described itself does not cease to: an answer
   * that says nothing is then a stranger's, and would undo promises on which creates rest that are under way (S1).
   */
  #heeded(answer: ProviderInfo, sentAt: number): ProviderInfo {
    const before = this.#describedAt > this.#replacedAt ? this.#info : undefined;
    if (isSilent(answer)) {
      if (before === undefined) return answer;
      throw new ProviderError("retryable", "The account says nothing of itself, which it did before");
    }
    this.#describedAt = sentAt;
    return before === undefined ? answer : completed(answer, before);
  }
}

/** What `answer` resolves with; false as soon as the signal aborts. */
function unlessAborted(answer: Promise<boolean>, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const onAbort = () => resolve(false);
    signal.addEventListener("abort", onAbort, { once: true });
    answer.then(resolve).finally(() => signal.removeEventListener("abort", onAbort));
  });
}
