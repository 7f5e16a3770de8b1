/**
 * The list-and-watch loop of a reflector.
 *
 * The loop lists, then watches from the list's resourceVersion. A watch that ends or fails resumes from the
 * last version seen. The loop lists again after a 410 response, or after two consecutive watches are silent
 * or rejected.
 *
 * @module
 */
import { isOlderVersion } from "../../api/resource_version.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { backoffMs } from "../../util/backoff.ts";
import { LONG_AGO, MAX_TIMER_MS, NEVER } from "../../util/clock.ts";
import { messageOf } from "../../util/text.ts";
import { DeadlineError, pause, withDeadline } from "../../util/wait.ts";
import { pagesOf } from "../list_all.ts";
import { KubeError, type KubeErrorKind, type Watched, type WatchEvent } from "../port.ts";
import { INSTALL_CRDS, isPersistent, type LoopOptions, reasonOf, SilentWatchError } from "./options.ts";
import { ClusterRewoundError } from "./rewind.ts";
import { ReflectorScope } from "./scope.ts";

/**
 * A watch that ends within this time without delivering a new resourceVersion counts as failed. The loop then
 * backs off instead of reconnecting continuously.
 */
const SHORT_WATCH_MS = 1_000;
/** Initial backoff in milliseconds. This matches client-go. */
const BACKOFF_BASE_MS = 800;
/** The backoff resets after this many milliseconds without a failure. */
const HEALTHY_MS = 120_000;
/** Interval between periodic relists, in milliseconds. */
const RELIST_MS = 1_800_000;
/** Shared abort reason, which avoids creating an error for every closed watch. */
const CLOSED = new Error("The watch was closed");

/** Lists and watches one namespace or the whole cluster. */
export class ReflectorLoop<T extends Watched = ExternalDatabase> {
  readonly #o: LoopOptions<T>;
  /** The resourceVersion from which the next watch resumes. `undefined` forces a list. */
  #resourceVersion: string | undefined;
  #failures = 0;
  #healthySince: number | undefined;
  #bookmarksSeen = false;
  /** Consecutive watches that timed out or were rejected before delivering an event. */
  #emptyWatches = 0;
  #expiredLists = 0;
  #reportedMissingCrd = false;
  #reportedForbidden = false;
  #listedAt = LONG_AGO;
  readonly #scope: ReflectorScope<T>;
  /** Ends the open watch, so that a list comes next. */
  #interrupt: (() => void) | undefined;
  synced = false;
  lastContact: number;
  lastAttempt: number;
  reason: string | undefined;
  /** When the failures began, in monotonic milliseconds. An expired resourceVersion is routine, and does not count. */
  failingSince = NEVER;

  constructor(options: LoopOptions<T>) {
    this.#o = options;
    this.lastContact = options.clock.monotonic();
    this.lastAttempt = this.lastContact;
    this.#scope = new ReflectorScope(options);
  }

  /** Closes the current watch and lists again. */
  relist(): void {
    this.#relist();
    this.#interrupt?.();
  }

  /** Runs until the signal aborts or a restore of etcd is confirmed. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      this.lastAttempt = this.#o.clock.monotonic();
      // List again periodically to detect that etcd was restored from a backup. A watch can miss this: once
      // new writes raise the restored cluster's resourceVersion past the last one seen, the watch resumes
      // normally.
      if (this.lastAttempt - this.#listedAt >= RELIST_MS) this.#relist();
      const from = this.#resourceVersion;
      try {
        if (from === undefined) this.#resourceVersion = await this.#list(signal);
        else await this.#watch(from, signal);
      } catch (error) {
        if (signal.aborted || error instanceof ClusterRewoundError) return;
        await this.#backOff(error, from === undefined, signal);
      }
    }
  }

  async #list(signal: AbortSignal): Promise<string> {
    const { cluster, clock, namespace, pageSize } = this.#o;
    const list = this.#scope.beginList();
    let count = 0;
    let resourceVersion = "";
    // If two paginated lists failed because their continue token expired, request everything at once.
    const paging = this.#expiredLists < 2 ? { limit: pageSize } : {};
    for await (const page of pagesOf(cluster, { namespace, ...paging, signal })) {
      signal.throwIfAborted();
      if (resourceVersion === "") await list.check(resourceVersion = page.resourceVersion);
      for (const object of page.items) {
        signal.throwIfAborted();
        await list.upsert(object);
      }
      count += page.items.length;
      this.#contact();
    }
    signal.throwIfAborted();
    list.end();
    this.#expiredLists = 0;
    this.#listedAt = clock.monotonic();
    this.#ready();
    this.#o.handler.onListed?.(namespace);
    this.#o.log.log("info", `Listed ${this.#o.description}`, {
      code: "Listed",
      namespace: namespace ?? "*",
      count,
      resourceVersion,
    });
    return resourceVersion;
  }

  async #watch(from: string, signal: AbortSignal): Promise<void> {
    const { cluster, clock, namespace, watchTimeoutSeconds, metrics } = this.#o;
    const own = new AbortController();
    const onAbort = () => own.abort(signal.reason);
    signal.addEventListener("abort", onAbort, { once: true });
    let interrupted = false;
    this.#interrupt = () => {
      interrupted = true;
      own.abort(new Error("The watch was closed for a relist"));
    };
    const openedAt = clock.monotonic();
    const events = cluster.watch({
      namespace,
      resourceVersion: from,
      timeoutSeconds: watchTimeoutSeconds,
      signal: own.signal,
      onOpen: () => {
        this.#contact();
        this.#ready();
      },
    })[Symbol.asyncIterator]();
    let received = false;
    try {
      for (;;) {
        const next = await this.#next(events, own.signal);
        if (signal.aborted || interrupted) return;
        if (next.done) break;
        received = true;
        this.#emptyWatches = 0;
        this.#contact();
        this.#ready();
        await this.#event(next.value);
      }
    } catch (error) {
      if (interrupted) return;
      if (error instanceof SilentWatchError || isPersistent(error)) {
        this.#emptyWatches = received ? 0 : this.#emptyWatches + 1;
        // After two watches fail without any event, list again to get a new resourceVersion. The current one
        // may no longer exist after an etcd restore, or may be followed by an event that the server cannot
        // decode.
        if (this.#emptyWatches >= 2) this.#relist();
      }
      throw error;
    } finally {
      this.#interrupt = undefined;
      // Close the watch by aborting it, because `events.return()` would wait for the next event.
      own.abort(CLOSED);
      signal.removeEventListener("abort", onAbort);
    }
    metrics.watchRestart("ended");
    this.#contact();
    // If the watch delivered something new, reconnect at once, however short it was. The API server closes
    // watches that fall behind during a burst of events.
    if (this.#resourceVersion !== from) return;
    if (clock.monotonic() - openedAt < Math.min(SHORT_WATCH_MS, watchTimeoutSeconds * 500)) {
      throw new KubeError("unavailable", "The API server closed the watch immediately");
    }
  }

  /** Returns the next event. Rejects if the watch is silent for too long. */
  #next(events: AsyncIterator<WatchEvent<T>>, signal: AbortSignal): Promise<IteratorResult<WatchEvent<T>>> {
    const { clock, watchTimeoutSeconds, idleMarginMs, bookmarkLimitMs } = this.#o;
    const whole = watchTimeoutSeconds * 1_000 + idleMarginMs;
    const limit = Math.min(whole, this.#bookmarksSeen ? bookmarkLimitMs : Infinity, MAX_TIMER_MS);
    const deadline = { clock, ms: limit, action: "The watch", signal };
    return withDeadline(deadline, () => events.next()).catch((error: unknown) => {
      const silent = error instanceof DeadlineError;
      throw silent ? new SilentWatchError(`The watch received no data for ${limit} ms`) : error;
    });
  }

  async #event(event: WatchEvent<T>): Promise<void> {
    if (event.type === "BOOKMARK") {
      this.#bookmarksSeen = true;
      this.#advance(event.resourceVersion);
      return;
    }
    const { uid, resourceVersion } = event.object.metadata;
    if (event.type === "DELETED") {
      const known = this.#o.store.get(uid);
      const isStale = known && isOlderVersion(resourceVersion, known.metadata.resourceVersion);
      if (known) this.#scope.gone(isStale ? known : event.object);
    } else await this.#scope.watched(event.object);
    this.#advance(resourceVersion);
  }

  #advance(resourceVersion: string): void {
    if (this.#resourceVersion !== undefined && isOlderVersion(resourceVersion, this.#resourceVersion)) return; // a replayed event
    this.#resourceVersion = resourceVersion;
  }

  #relist(): void {
    this.#resourceVersion = undefined;
    this.#emptyWatches = 0;
  }

  #contact(): void {
    const now = this.#o.clock.monotonic();
    this.lastContact = now;
    this.#healthySince ??= now;
    if (now - this.#healthySince >= HEALTHY_MS) this.#failures = 0;
  }

  #ready(): void {
    this.reason = undefined;
    this.failingSince = NEVER;
    this.#reportedMissingCrd = false;
    this.#reportedForbidden = false;
    if (this.synced) return;
    this.synced = true;
    this.#o.onReadiness();
  }

  async #backOff(error: unknown, listing: boolean, signal: AbortSignal): Promise<void> {
    const { clock, metrics, namespace, random, backoffCapMs } = this.#o;
    const kind = kindOf(error);
    const healthy = this.#healthySince !== undefined &&
      clock.monotonic() - this.#healthySince >= HEALTHY_MS;
    if (healthy) this.#failures = 0;
    this.#healthySince = undefined;
    this.reason = reasonOf(error, namespace);
    if (kind === "expired") {
      if (listing) this.#expiredLists++;
      this.#relist();
    } else this.failingSince = Math.min(this.failingSince, clock.monotonic());
    if (kind === "notFound" || kind === "forbidden") {
      // The CRD or a permission is missing. Keep the cache, because the objects may still exist. Start over
      // with a list, because a watch cannot resume after the CRD is reinstalled.
      this.#relist();
      this.synced = false;
      this.#o.onReadiness();
    }
    let wait = backoffMs({ baseMs: BACKOFF_BASE_MS, capMs: backoffCapMs }, this.#failures++, random);
    // Relist immediately after the first expired watch, and back off if it happens again.
    if (kind === "expired" && !listing && this.#failures === 1) wait = 0;
    if (error instanceof KubeError && error.retryAfterMs !== undefined) {
      wait = Math.max(wait, error.retryAfterMs + random.next() * BACKOFF_BASE_MS);
    }
    if (!listing) metrics.watchRestart(kind);
    this.#report(error, listing, wait);
    await pause(clock, wait, signal);
  }

  #report(error: unknown, listing: boolean, wait: number): void {
    const { log, namespace, isOptional } = this.#o;
    const kind = kindOf(error);
    if (kind === "notFound") this.#reportMissingCrd();
    else if (kind === "forbidden" && listing && isOptional) this.#reportForbidden(error);
    else {
      log.log(kind === "expired" ? "info" : "warn", listing ? "List failed" : "Watch failed", {
        code: listing ? "ListFailed" : "WatchFailed",
        namespace: namespace ?? "*",
        kind,
        error: messageOf(error),
        failures: this.#failures,
        retryInMs: Math.round(wait),
      });
    }
  }

  #reportForbidden(error: unknown): void {
    if (this.#reportedForbidden) return;
    this.#reportedForbidden = true;
    const { log, description, namespace } = this.#o;
    const hadPermission = this.#listedAt !== LONG_AGO;
    const message = `The operator may not list ${description}, so it does not watch them. ` +
      "This is expected if an administrator has restricted its access.";
    log.log(hadPermission ? "warn" : "info", message, {
      code: "ListForbidden",
      namespace: namespace ?? "*",
      error: messageOf(error),
    });
  }

  #reportMissingCrd(): void {
    if (this.#reportedMissingCrd) return;
    this.#reportedMissingCrd = true;
    const { log, description } = this.#o;
    log.log("warn", `Cannot watch ${description} until their CRD is installed. ${INSTALL_CRDS}`, {
      code: "CrdMissing",
    });
  }
}

function kindOf(error: unknown): KubeErrorKind | "silent" | "error" {
  if (error instanceof KubeError) return error.kind;
  return error instanceof SilentWatchError ? "silent" : "error";
}
