/**
 * Keeps a command's view of the cluster current with one long run of kubectl.
 *
 * `kubectl get --watch` lists the objects before it watches them, so each reconnect delivers their current
 * state. For a user without the `watch` permission, the reconnects amount to polling. A list does not report
 * deletions, so an object that kubectl has not reported recently is read with a separate request.
 *
 * @module
 */
import { newerOf } from "../../api/resource_version.ts";
import { exponentialMs } from "../../util/backoff.ts";
import type { Clock } from "../../util/clock.ts";
import { sleep } from "../../util/wait.ts";
import type { WatchListener } from "./kubectl.ts";

const RECONNECT = { baseMs: 250, capMs: 5_000 };
/** A run that lasts this long resets the backoff. The API server ends a healthy watch after 30 to 60 minutes. */
const HEALTHY_MS = 60_000;
/** How long a state counts as current without a watch. It covers the longest backoff and the start of kubectl. */
const CURRENT_MS = 10_000;

interface Versioned {
  readonly metadata: { readonly uid: string; readonly resourceVersion: string };
}

/** The requests for one kind of object. */
export interface WatchSource<T> {
  /** Runs a watch that includes this object, until it ends. */
  watch(first: T, listener: WatchListener<T>): Promise<void>;
  /** Reads the object that now has this one's name. */
  find(object: T): Promise<T | undefined>;
}

interface Entry<T> {
  object: T;
  isDeleted: boolean;
  /** The monotonic time at which the state was last known to be current, or `watched` if the open run reports it. */
  currentAt: number | "watched";
  wake?: (() => void) | undefined;
}

/** The newest known state of each object. The watch starts with the first read, and ends with `signal`. */
export class Watch<T extends Versioned> {
  readonly #entries = new Map<string, Entry<T>>();
  #startedAt: number | undefined;
  #failure: unknown;

  constructor(
    private readonly source: WatchSource<T>,
    private readonly options: { clock: Clock; signal: AbortSignal; onError: (line: string) => void },
  ) {}

  /** Returns the current state, which is never older than one that was passed in before, or `undefined` if it is deleted. */
  async read(known: T): Promise<T | undefined> {
    const now = this.options.clock.monotonic();
    this.#start(known);
    const entry = this.#merge(known);
    if (entry.currentAt !== "watched" && now - entry.currentAt >= CURRENT_MS) {
      const found = await this.source.find(known);
      if (found?.metadata.uid === known.metadata.uid) this.record(found);
      else entry.isDeleted = true;
    }
    return entry.isDeleted ? undefined : entry.object;
  }

  /** Returns the newest state that was seen, without a request. */
  lastKnown(known: T): T {
    return this.#merge(known).object;
  }

  /** Like `lastKnown` for a list, without the objects that were deleted. It starts the watch. */
  lastKnownOf(listed: readonly T[]): T[] {
    if (listed[0] !== undefined) this.#start(listed[0]);
    return listed.map((each) => this.#merge(each)).filter(({ isDeleted }) => !isDeleted).map(({ object }) =>
      object
    );
  }

  /** Stores an object from the response to a direct request, which can be newer than the last watch event. */
  record(object: T): void {
    const entry = this.#merge(object);
    if (entry.currentAt !== "watched") entry.currentAt = this.options.clock.monotonic();
  }

  /** Waits for a newer state than `known`, for at most `ms` milliseconds. */
  async changed(known: T, ms: number): Promise<void> {
    const { clock } = this.options;
    const entry = this.#merge(known);
    if (entry.object.metadata.resourceVersion !== known.metadata.resourceVersion) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = clock.setTimeout(resolve, ms);
    entry.wake = resolve;
    await promise;
    clock.clearTimeout(timer);
  }

  #start(first: T): void {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#startedAt !== undefined) return;
    this.#startedAt = this.options.clock.monotonic();
    this.#run(first).catch((error) => this.#failure = error);
  }

  #merge(object: T): Entry<T> {
    const { uid } = object.metadata;
    const entry = this.#entries.get(uid) ?? { object, isDeleted: false, currentAt: this.#startedAt ?? 0 };
    entry.object = newerOf(entry.object, object);
    this.#entries.set(uid, entry);
    return entry;
  }

  async #run(first: T): Promise<never> {
    const { clock, signal, onError } = this.options;
    const onEvent = (type: string, object: T) => {
      const entry = this.#merge(object);
      entry.currentAt = "watched";
      entry.isDeleted ||= type === "DELETED";
      entry.wake?.();
    };
    for (let attempt = 0;; attempt++) {
      const openedAt = clock.monotonic();
      await this.source.watch(first, { signal, onEvent, onError });
      const closedAt = clock.monotonic();
      for (const entry of this.#entries.values()) {
        if (entry.currentAt === "watched") entry.currentAt = closedAt;
      }
      if (closedAt - openedAt >= HEALTHY_MS) attempt = 0;
      await sleep(clock, exponentialMs(RECONNECT, attempt), signal);
    }
  }
}
