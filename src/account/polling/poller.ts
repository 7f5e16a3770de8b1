/**
 * Polls all databases of an account with one paginated list per interval, instead of one read per resource.
 * Only complete lists are delivered, so a failed page never makes a database look deleted.
 *
 * @module
 */
import { OPERATOR_NAME, TAG } from "../../api/constants.ts";
import type { Services } from "../../telemetry/services.ts";
import { backoffMs } from "../../util/backoff.ts";
import { LONG_AGO, NEVER } from "../../util/clock.ts";
import { jitter } from "../../util/random.ts";
import { messageOf } from "../../util/text.ts";
import { pause } from "../../util/wait.ts";
import { eachPage } from "../../providers/paging.ts";
import { type Database, ProviderError, serverOf, type UnreadableDatabase } from "../../providers/provider.ts";
import { MIN_INTERVAL_MS, PollDemand } from "./poll_demand.ts";
import { PollTrigger } from "./poll_trigger.ts";
import type { ProviderClient } from "../calls/client.ts";

/** A listed database and the time at which its page was requested. */
export interface ListedDatabase {
  readonly database: Database;
  readonly sentAt: number;
}

/** A complete list of this cluster's databases in an account. */
export interface ListResult {
  /** When the first page was requested, in monotonic milliseconds. */
  readonly sentAt: number;
  /** The number of requests that the list took. */
  readonly pages: number;
  readonly byId: ReadonlyMap<string, ListedDatabase>;
  readonly byUid: ReadonlyMap<string, readonly ListedDatabase[]>;
  /** Every listed database and unreadable entry, including those of other Kubernetes clusters. */
  readonly all: readonly Database[];
  readonly allUnreadable: readonly UnreadableDatabase[];
  /** Error messages, by ID, for databases that exist but could not be parsed. */
  readonly unreadable: ReadonlyMap<string, string>;
  /**
   * The parse error of a list entry whose ID is unreadable. That entry could be any database, so this list
   * cannot show that a database is missing.
   */
  readonly unidentified?: string | undefined;
  /** The identities of the servers that were read to the end. Undefined for other providers. */
  readonly servers?: ReadonlySet<string> | undefined;
  /** Why a database server could not be read, if one could not. */
  readonly outage?: string | undefined;
}

/** Returns the error that may explain why the list omits a database, if there is one. */
export function parseErrorFor(list: ListResult, id: string): string | undefined {
  if (list.servers?.has(serverOf(id)) === false) return list.outage ?? "The database's server is not listed";
  return list.unreadable.get(id) ?? list.unidentified;
}

/** Uses the results of a {@linkcode Poller}. */
export interface PollConsumer {
  /** Stores a list. Every consumer does so before {@linkcode Poller.listedAt} advances and any of them acts. */
  store?(list: ListResult): void;
  /** Acts on a list. The next consumer and the next poll wait for this. */
  onList?(list: ListResult): Promise<void> | void;
  /** `isOutage` is set once two or more polls have failed in a row. */
  onPollFailed?(error: ProviderError, isOutage: boolean): void;
}

/** Options for a {@linkcode Poller}. */
export interface PollerOptions extends Services {
  readonly client: ProviderClient;
  readonly periodMs: () => number;
  readonly clusterId: () => string;
  /** The first poll waits until all resources have been delivered to their actors. */
  readonly resources?: { isSynced(): boolean };
  /** A poll that missed a database server is repeated soon. */
  readonly servers?: { readonly missedByPoll: boolean };
  /** Each gets every result, in this order. */
  readonly consumers: readonly PollConsumer[];
}

/** Consecutive failures before resources are notified. A single dropped response is not an outage. */
const REPORT_AFTER_FAILURES = 2;
const RETRY = { baseMs: 1_000, capMs: 30_000 };
/**
 * How long the first poll waits for all ExternalDatabase resources to load. The wait is limited, so that a
 * namespace whose resources cannot be listed does not delay polling for the other namespaces.
 */
const SYNC_WAIT = { stepMs: 20, maxMs: 15_000 };

/** Lists the databases at each poll interval, or sooner on request. */
export class Poller {
  /** Tracks the waiting resources, to decide when frequent lists should replace their individual polling. */
  readonly demand: PollDemand = new PollDemand(() => this.requestPoll());
  readonly #o: PollerOptions;
  /** When the last complete list was requested, in monotonic milliseconds, or LONG_AGO before the first. */
  listedAt: number = LONG_AGO;
  /** Duration of the last complete list in milliseconds, or of the current list if that is already longer. */
  listDurationMs = 0;
  #run: { readonly signal: AbortSignal; readonly startedAt: number } | undefined;
  readonly #trigger: PollTrigger;
  readonly #backoff: PollTrigger;
  /** IDs that were unreadable in the previous list and have already been logged. */
  #logged: ReadonlySet<string> = new Set();

  constructor(options: PollerOptions) {
    this.#o = options;
    this.#trigger = new PollTrigger(options.clock, MIN_INTERVAL_MS);
    this.#backoff = new PollTrigger(options.clock, MIN_INTERVAL_MS);
  }

  /** When the poller started, in monotonic milliseconds, or `undefined` if it is not running. */
  get startedAt(): number | undefined {
    return this.#run?.signal.aborted ? undefined : this.#run?.startedAt;
  }

  /** Requests an early poll. Concurrent requests share one list. */
  requestPoll(): void {
    this.#trigger.request();
  }

  /** Requests an early poll even if polls are failing, because the cause may be gone. */
  retry(): void {
    this.#trigger.request();
    this.#backoff.request();
  }

  async run(signal: AbortSignal): Promise<void> {
    this.#run = { signal, startedAt: this.#o.clock.monotonic() };
    if (this.listedAt === LONG_AGO) await this.#waitForResources(signal);
    const { random } = this.#o;
    const periodMs = this.#o.periodMs();
    let failures = 0;
    while (!signal.aborted) {
      this.#trigger.reset();
      this.#backoff.reset();
      const ok = await this.#poll(failures, signal) && !this.#o.servers?.missedByPoll;
      if (signal.aborted) return;
      failures = ok ? 0 : failures + 1;
      // After a failure, ignore requests for an early poll. They would defeat the backoff.
      if (ok) await this.#wait(jitter(random, periodMs, 0.05), signal);
      else await this.#backoff.wait(backoffMs(RETRY, failures - 1, random), signal);
    }
  }

  /**
   * Delays the first database list until the resources have loaded. Otherwise, resources that load after that
   * list would request a second one.
   */
  async #waitForResources(signal: AbortSignal): Promise<void> {
    const { clock, resources } = this.#o;
    for (
      let ms = 0;
      ms < SYNC_WAIT.maxMs && resources?.isSynced() === false && !signal.aborted;
      ms += SYNC_WAIT.stepMs
    ) {
      await pause(clock, SYNC_WAIT.stepMs, signal);
    }
  }

  /**
   * Waits `ms` until the next poll. Returns sooner if an early poll is requested, or if waiting resources
   * rely on frequent lists and the next one is due.
   */
  async #wait(ms: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#o;
    const start = clock.monotonic();
    // Resources start and stop waiting at any time, so check `demand` again in each iteration.
    for (let waitedMs = 0; waitedMs < ms && !signal.aborted; waitedMs = clock.monotonic() - start) {
      if (!this.demand.active) return await this.#trigger.wait(ms - waitedMs, signal);
      await this.#trigger.wait(Math.min(MIN_INTERVAL_MS, Math.ceil(ms - waitedMs)), signal);
      if (this.#trigger.requested || clock.monotonic() - start >= this.demand.intervalMs) return;
    }
  }

  async #poll(failures: number, signal: AbortSignal): Promise<boolean> {
    const { log, consumers } = this.#o;
    try {
      const list = await this.#list(signal);
      for (const consumer of consumers) consumer.store?.(list);
      this.listedAt = list.sentAt;
      this.#logUnreadable(list);
      for (const consumer of consumers) {
        // Without this check, the loop would yield before the first consumer has seen the new `listedAt`.
        if (consumer.onList !== undefined) await consumer.onList(list);
      }
      return true;
    } catch (error) {
      if (signal.aborted) return false;
      const known = error instanceof ProviderError ? error : new ProviderError("retryable", messageOf(error));
      log.log("warn", "Failed to list the databases", {
        code: "DatabaseListFailed",
        class: known.errorClass,
        error: known.message,
        failures: failures + 1,
      });
      const isOutage = failures + 1 >= REPORT_AFTER_FAILURES;
      // If lists are failing, let waiting resources poll their own databases, which may still work.
      if (isOutage) this.demand.review(Infinity);
      for (const consumer of consumers) consumer.onPollFailed?.(known, isOutage);
      return false;
    }
  }

  /** Logs each database once when it becomes unreadable. */
  #logUnreadable({ unreadable, unidentified }: ListResult): void {
    const errors = new Map(unreadable);
    if (unidentified !== undefined) errors.set("", unidentified);
    const message =
      "Cannot parse a database in the provider's list; skipping it without treating it as missing";
    for (const [id, error] of errors) {
      if (this.#logged.has(id)) continue;
      this.#o.log.log("warn", message, { code: "DatabaseUnreadable", ...(id && { providerId: id }), error });
    }
    this.#logged = new Set(errors.keys());
  }

  async #list(signal: AbortSignal): Promise<ListResult> {
    const { client, clusterId, clock } = this.#o;
    const start = clock.monotonic();
    // The list is not filtered by cluster, because a new resource must also find a previous cluster's database.
    const tags = { [TAG.managedBy]: OPERATOR_NAME };
    const byId = new Map<string, ListedDatabase>();
    const all: Database[] = [];
    const allUnreadable: UnreadableDatabase[] = [];
    const unreadable = new Map<string, string>();
    const completed = new Set<string>();
    let outage: string | undefined;
    let unidentified: string | undefined;
    let sentAt = NEVER;
    let pages = 0;

    const send = (pageToken: string | undefined) => client.page(tags, pageToken, "poll", { signal });
    const broken = () =>
      new ProviderError("retryable", "The provider repeats a page token or returns too many pages");
    for await (const page of eachPage(send, (p) => p.value.nextPageToken, broken)) {
      sentAt = Math.min(sentAt, page.sentAt);
      pages++;
      for (const database of page.value.items) {
        all.push(database);
        if (database.tags[TAG.cluster] === clusterId()) {
          byId.set(database.id, { database, sentAt: page.sentAt });
        }
      }
      if (page.value.completedServer !== undefined) completed.add(page.value.completedServer);
      allUnreadable.push(...page.value.unreadable ?? []);
      for (const { id, message, unreachable } of page.value.unreadable ?? []) {
        if (unreachable) outage ??= message;
        else if (id === undefined) unidentified ??= message;
        else unreadable.set(id, message);
      }
      this.listDurationMs = Math.max(this.listDurationMs, clock.monotonic() - start);
    }

    this.listDurationMs = clock.monotonic() - start;
    // A provider without servers reports neither. An empty set would mean that no server was read.
    const servers = outage !== undefined || completed.size > 0 ? completed : undefined;
    const owned = byId.values().filter(({ database }) => database.tags[TAG.uid] !== undefined);
    const byUid = Map.groupBy(owned, ({ database }) => database.tags[TAG.uid]!);
    return { sentAt, pages, byId, byUid, all, allUnreadable, unreadable, unidentified, servers, outage };
  }
}
