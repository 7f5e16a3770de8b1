/**
 * Records Kubernetes Events (events.k8s.io/v1) in the background, through a bounded, rate-limited queue.
 *
 * As in client-go, an Event that repeats within six minutes increments `series.count` on the existing Event
 * instead of creating a new one. Events that the API server rejects are counted in a metric and dropped, so
 * recording never blocks reconciliation. Warnings have their own queue, which is served first.
 *
 * @module
 */
import { EventsV1Api, V1MicroTime } from "@kubernetes/client-node";
import { OPERATOR_NAME } from "../api/constants.ts";
import type { ObjectMeta } from "../api/schema.ts";
import type { Services } from "../telemetry/services.ts";
import type { LogLevel } from "../telemetry/log.ts";
import type { Metrics } from "../telemetry/metrics.ts";
import { messageOf } from "../util/text.ts";
import { sleep } from "../util/wait.ts";
import { apiConfiguration, send } from "./client/request.ts";
import { type EventRecord, type EventRecorder, KubeError } from "./port.ts";
import type { Transport } from "./transport/transport.ts";

/** `reportingController` of all Events. */
export const REPORTING_CONTROLLER = `my.domain/${OPERATOR_NAME}`;
/** Maximum gap between occurrences in a series, in milliseconds. This matches client-go. */
const SERIES_MS = 360_000;
/** Maximum number of written Events that are remembered in order to count repetitions. */
const MAX_SERIES = 2_000;
/** The API server's limit on an Event's message (`note`), in UTF-8 bytes. */
const MAX_NOTE = 1_024;

/** The namespace in which Kubernetes keeps the Events of cluster-scoped objects, such as classes. */
const CLUSTER_EVENTS = "default";

/** An Event with only the fields that identify its resource. */
export interface StoredEvent extends Omit<EventRecord, "regarding"> {
  readonly regarding: {
    readonly apiVersion: string;
    readonly kind: string;
    readonly metadata: Pick<ObjectMeta, "namespace" | "name" | "uid" | "resourceVersion">;
  };
}

/** The API requests that the recorder uses. */
export interface EventsPort {
  /** Creates an Event in the namespace of its resource. */
  create(event: StoredEvent, meta: EventMeta, signal: AbortSignal): Promise<void>;
  /** Sets an Event's series count and last observed time (wall time in milliseconds). */
  series(namespace: string, name: string, count: number, at: number, signal: AbortSignal): Promise<void>;
}

/** The fields that the recorder adds to an Event. */
export interface EventMeta {
  readonly name: string;
  /** Wall time in milliseconds. */
  readonly at: number;
  readonly note: string;
  readonly reportingInstance: string;
}

/** Options for {@linkcode EventQueue}. */
export interface EventRecorderOptions extends Services {
  readonly events: EventsPort;
  readonly metrics?: Pick<Metrics, "eventDropped"> | undefined;
  /** Pod or host name. It is truncated to the API server's limit of 128 characters. */
  readonly reportingInstance: string;
  /**
   * Maximum number of queued Normal Events. Further Events are dropped. The limit for Warnings is ten times
   * higher, because an outage causes one for every resource. @default 1_000
   */
  readonly queue?: number;
  /** Maximum requests per second. @default 20 */
  readonly rate?: number;
}

interface Series {
  readonly event: StoredEvent;
  readonly name: string;
  /** Monotonic time at which the Event last occurred. */
  lastAt: number;
  lastWall: number;
  count: number;
  written: number;
  queued: boolean;
}

/** Writes Events in the background. It holds no timers while its queue is empty. */
export class EventQueue implements EventRecorder {
  readonly #o: EventRecorderOptions;
  readonly #series = new Map<string, Series>();
  readonly #queues: Record<EventRecord["type"], Series[]> = { Warning: [], Normal: [] };
  readonly #stop = new AbortController();
  #working: Promise<void> | undefined;
  #dropped = 0;
  #warnedForbidden = false;
  #closed = false;

  constructor(options: EventRecorderOptions) {
    this.#o = options;
  }

  record(event: EventRecord): void {
    if (this.#closed) return;
    const { clock, random } = this.#o;
    const now = clock.monotonic();
    this.#forget(now);
    const { uid, name } = event.regarding.metadata;
    const key = JSON.stringify([uid, event.type, event.reason, event.action, event.note]);
    let series = this.#series.get(key);
    if (series) {
      series.count++;
      this.#series.delete(key); // reinserted below to keep the map ordered by time
    } else {
      const suffix = Math.floor(random.next() * 2 ** 48).toString(16).padStart(12, "0");
      const { apiVersion, kind, metadata: { namespace, resourceVersion } } = event.regarding;
      series = {
        // Keep only the fields that identify the resource, because this entry stays in memory for minutes.
        event: {
          ...event,
          regarding: { apiVersion, kind, metadata: { namespace, name, uid, resourceVersion } },
        },
        // Truncation can leave a trailing dash or dot, which would make the name invalid.
        name: `${name.slice(0, 240).replace(/[-.]+$/, "")}.${suffix}`,
        lastAt: now,
        lastWall: 0,
        count: 1,
        written: 0,
        queued: false,
      };
    }
    series.lastAt = now;
    series.lastWall = clock.now();
    this.#series.set(key, series);
    if (series.queued) return; // the queued write uses the latest count
    const queue = this.#queues[event.type];
    if (queue.length >= (this.#o.queue ?? 1_000) * (event.type === "Warning" ? 10 : 1)) {
      this.#o.metrics?.eventDropped(event.type);
      this.#dropped++;
      if (series.written === 0) this.#series.delete(key);
      return;
    }
    series.queued = true;
    queue.push(series);
    this.#working ??= this.#work().finally(() => this.#working = undefined);
  }

  /** Stops accepting Events and writes the queued ones. Drops any that remain after `deadlineMs`. */
  async flush(deadlineMs: number): Promise<void> {
    this.#closed = true;
    const { clock } = this.#o;
    if (this.#working) {
      const done = new AbortController();
      const working = this.#working.finally(() => done.abort());
      await Promise.race([working, sleep(clock, deadlineMs, done.signal).catch(() => {})]);
    }
    for (const queue of Object.values(this.#queues)) queue.length = 0;
    this.#stop.abort();
    await this.#working;
  }

  async #work(): Promise<void> {
    const { clock, log, metrics } = this.#o;
    const pause = 1_000 / (this.#o.rate ?? 20);
    const { Warning: warnings, Normal: others } = this.#queues;
    while (warnings.length + others.length > 0) {
      const series = (warnings.shift() ?? others.shift())!;
      series.queued = false;
      const started = clock.monotonic();
      await this.#write(series).catch((error) => {
        metrics?.eventDropped(series.event.type);
        log.log(this.#level(error), "Failed to record an Event", {
          code: "EventDropped",
          reason: series.event.reason,
          error: messageOf(error),
        });
      });
      if (this.#dropped > 0) {
        log.log("debug", "Dropped Kubernetes Events because too many were waiting to be written", {
          code: "EventQueueFull",
          count: this.#dropped,
        });
        this.#dropped = 0;
      }
      if (warnings.length + others.length === 0 || this.#stop.signal.aborted) continue;
      const remainingMs = Math.max(0, pause - (clock.monotonic() - started));
      await sleep(clock, remainingMs, this.#stop.signal).catch(() => {});
    }
  }

  /**
   * Returns the log level for a failed Event write. The first failure that is caused by a missing RBAC
   * permission is a warning. All other failures, such as in a terminating namespace, are logged as debug.
   */
  #level(error: unknown): LogLevel {
    const forbidden = error instanceof KubeError && error.kind === "forbidden" &&
      !/being terminated/.test(error.message);
    if (!forbidden || this.#warnedForbidden) return "debug";
    this.#warnedForbidden = true;
    return "warn";
  }

  async #write(series: Series): Promise<void> {
    const { event, name, count, lastWall } = series;
    const signal = this.#stop.signal;
    if (series.written === 0) await this.#create(series, lastWall);
    // Update the Event's series count only if the Event has repeated since it was last written.
    if (count <= series.written) return;
    series.written = count;
    try {
      await this.#o.events.series(event.regarding.metadata.namespace, name, count, lastWall, signal);
    } catch (error) {
      if (!(error instanceof KubeError && error.kind === "notFound")) throw error;
      // The Event was deleted or expired, so start a new one.
      series.count -= count - 1;
      series.written = 0;
      await this.#create(series, lastWall);
    }
  }

  async #create(series: Series, at: number): Promise<void> {
    const { event, name } = series;
    const reportingInstance = this.#o.reportingInstance.slice(0, 128);
    const meta = { name, at, note: truncateNote(event.note), reportingInstance };
    await this.#o.events.create(event, meta, this.#stop.signal);
    series.written = 1;
  }

  /**
   * Forgets the Events that have not repeated for six minutes, and the oldest ones if too many are
   * remembered.
   */
  #forget(now: number): void {
    const limit = MAX_SERIES + this.#queues.Warning.length + this.#queues.Normal.length;
    for (const [key, series] of this.#series) {
      if (now - series.lastAt < SERIES_MS && this.#series.size < limit) return;
      if (!series.queued) this.#series.delete(key);
    }
  }
}

/** Truncates a note to 1,024 bytes without splitting a character. */
export function truncateNote(note: string): string {
  const bytes = new TextEncoder().encode(note);
  if (bytes.length <= MAX_NOTE) return note;
  let end = MAX_NOTE - 3; // room for the ellipsis
  while (((bytes[end] ?? 0) & 0xc0) === 0x80) end--;
  return `${new TextDecoder().decode(bytes.subarray(0, end))}…`;
}

/** Creates an Events client for a Kubernetes API server. */
export function createEventsPort(transport: Transport): EventsPort {
  const api = new EventsV1Api(apiConfiguration(transport));
  return {
    async create(event, meta, signal) {
      const { apiVersion, kind, metadata } = event.regarding;
      const { name, namespace, uid, resourceVersion } = metadata;
      const action = `Recording the Event ${event.reason} for ${namespace}/${name}`;
      const body = {
        metadata: { name: meta.name, namespace: namespace || CLUSTER_EVENTS },
        eventTime: new V1MicroTime(meta.at), // the API server requires six fractional digits
        regarding: { apiVersion, kind, name, namespace, uid, resourceVersion },
        type: event.type,
        reason: event.reason,
        action: event.action,
        note: meta.note,
        reportingController: REPORTING_CONTROLLER,
        reportingInstance: meta.reportingInstance,
      };
      const request = { namespace: body.metadata.namespace, body, fieldManager: OPERATOR_NAME };
      await send(
        transport,
        { signal, verb: "create", action },
        (via) => api.createNamespacedEvent(request, via),
      );
    },
    async series(namespace, name, count, at, signal) {
      const call = { signal, verb: "patch", action: `Updating the Event ${namespace}/${name}` };
      const body = { series: { count, lastObservedTime: new V1MicroTime(at) } };
      const request = { namespace: namespace || CLUSTER_EVENTS, name, body, fieldManager: OPERATOR_NAME };
      const contentType = "application/merge-patch+json";
      await send(transport, call, (via) => api.patchNamespacedEvent(request, via), contentType);
    },
  };
}
