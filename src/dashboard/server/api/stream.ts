/**
 * Publishes changes as server-sent events on `/api/stream`.
 *
 * Changes are batched for at least {@linkcode STREAM_INTERVAL_MS} and serialized once for all clients. A
 * reconnecting client receives the events it missed, or `reset` if they are no longer buffered. Nothing is
 * serialized while no client is connected.
 *
 * @module
 */
import type { Clock, TimerId } from "../../../util/clock.ts";
import { safeJson } from "../../../util/text.ts";
import { RowCache } from "./row_cache.ts";
import { type Client, Clients, MAX_QUEUED_BYTES } from "./clients.ts";
import { ReplayBuffer } from "./replay_buffer.ts";
import { STREAM_INTERVAL_MS, type StreamEvents } from "./types.ts";
import type { FleetView } from "./view.ts";

/** Maximum number of connected clients. */
export const MAX_CLIENTS = 64;
/** Maximum number of rows per event. */
export const MAX_ROWS = 1_000;
/** Interval between heartbeats, in milliseconds. */
export const HEARTBEAT_MS = 15_000;
/** Minimum interval between summary events, in milliseconds. */
export const SUMMARY_MS = 1_000;
/** How long changes are still tracked after the last client disconnects, in milliseconds. */
export const LINGER_MS = 60_000;
/** Limits of the buffer that reconnecting clients catch up from. */
const REPLAY_LIMITS = { events: 512, bytes: 4 * MAX_QUEUED_BYTES };
/** Bandwidth limit for row events across all clients. Above it, batches are sent less often. */
const BYTES_PER_MS = 50_000;

/** Options for {@linkcode FleetStream}. */
export interface FleetStreamOptions {
  readonly view: FleetView;
  readonly clock: Clock;
  /**
   * Called when publishing fails. All clients are then disconnected and must reload.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/**
 * The caches that all stream clients share. They are created on the first request, and dropped
 * {@linkcode LINGER_MS} after the last client disconnects.
 */
interface Session {
  /**
   * A random prefix for event IDs. It identifies IDs from an earlier session or another replica, from which a
   * client cannot resume.
   */
  readonly name: string;
  readonly cache: RowCache;
  readonly replay: ReplayBuffer;
  /** The last `database` event sent for each resource that a client is viewing, by `namespace/name`. */
  readonly details: Map<string, { uid: string | undefined; json: string }>;
}

/** Serves snapshots of all resources and streams later changes. */
export class FleetStream {
  readonly #view: FleetView;
  readonly #clock: Clock;
  readonly #clients: Clients;
  readonly #onError: (error: unknown) => void;
  readonly #timers = new Map<"batch" | "summary" | "linger", TimerId>();
  #session: Session | undefined;
  #nextHeartbeatAt = Number.NEGATIVE_INFINITY;
  /** Earliest monotonic time at which the next batch of rows may be sent. */
  #nextRowsAt = Number.NEGATIVE_INFINITY;
  #lastSummary = "";
  #closed = false;

  constructor({ view, clock, onError = () => {} }: FleetStreamOptions) {
    this.#view = view;
    this.#onError = onError;
    this.#clock = clock;
    this.#clients = new Clients(() => this.#idle());
  }

  /** Number of connected clients. */
  get clients(): number {
    return this.#clients.size;
  }

  /** Returns the body of `/api/fleet` as JSON fragments. */
  snapshot(): readonly string[] {
    const session = this.#ensureSession();
    // A timer normally refreshes the row cache, but only while stream clients are connected. Without clients,
    // refresh the cache here so that the summary counts are current.
    while (this.#clients.size === 0 && session.cache.dirty) this.#publishRows(session);
    const at = this.#now();
    const head = JSON.stringify({ cursor: cursorOf(session), at }).slice(0, -1);
    const pieces = [`${head},"summary":${safeJson(session.cache.summary(at))},"rows":[`];
    for (const json of session.cache.rows()) pieces.push(pieces.length === 1 ? json : `,${json}`);
    pieces.push("]}\n");
    return pieces;
  }

  /**
   * Adds a client and replays the events after the ID `since`, or sends `reset` if they are not buffered.
   * Returns undefined if the client limit is reached or the stream is closed.
   */
  connect(
    since: string | undefined,
    database?: { readonly namespace: string; readonly name: string },
  ): ReadableStream<Uint8Array> | undefined {
    if (this.#closed || this.#clients.size >= MAX_CLIENTS) return undefined;
    const session = this.#ensureSession();
    const key = database && `${database.namespace}/${database.name}`;
    const events = this.#clients.add(key, (client) => {
      this.#clients.send(client, encode("retry: 2000\n\n"));
      const missed = missedSince(session, since);
      if (missed === undefined) this.#clients.send(client, eventOf(session, "reset", "{}"));
      else for (const bytes of missed) this.#clients.send(client, bytes);
      this.#clients.send(client, eventOf(session, "summary", safeJson(session.cache.summary(this.#now()))));
      if (key !== undefined) this.#clients.send(client, this.#detailEvent(session, key));
    });
    this.#schedule();
    return events;
  }

  /** Ends all streams and rejects new clients. */
  close(): void {
    this.#closed = true;
    this.#clients.close();
    this.#endSession();
  }

  #ensureSession(): Session {
    this.#clearTimers("linger");
    const session = this.#session ??= {
      name: crypto.randomUUID().slice(0, 8),
      cache: new RowCache(this.#view, () => this.#schedule()),
      replay: new ReplayBuffer(REPLAY_LIMITS),
      details: new Map(),
    };
    if (this.#clients.size === 0) this.#idle();
    return session;
  }

  /** Stops publishing, but keeps tracking changes for a while in case a client reconnects. */
  #idle(): void {
    this.#clearTimers("batch", "summary", "linger");
    if (this.#closed) return this.#endSession();
    this.#timers.set("linger", this.#clock.setTimeout(() => this.#endSession(), LINGER_MS));
  }

  #endSession(): void {
    this.#clearTimers("batch", "summary", "linger");
    this.#session?.cache.close();
    this.#session = undefined;
    this.#lastSummary = "";
  }

  /** Starts the publishing timers if any client is connected. */
  #schedule(): void {
    if (this.#clients.size === 0) return;
    this.#clearTimers("linger");
    if (this.#session?.cache.dirty === true && !this.#timers.has("batch")) {
      const wait = Math.max(STREAM_INTERVAL_MS, this.#nextRowsAt - this.#clock.monotonic());
      this.#timers.set(
        "batch",
        this.#clock.setTimeout(() => this.#guarded(() => this.#onBatchTimer()), wait),
      );
    }
    if (!this.#timers.has("summary")) {
      this.#nextHeartbeatAt = this.#clock.monotonic() + HEARTBEAT_MS;
      this.#scheduleSummary();
    }
  }

  #scheduleSummary(): void {
    this.#timers.set(
      "summary",
      this.#clock.setTimeout(() => this.#guarded(() => this.#onSummaryTimer()), SUMMARY_MS),
    );
  }

  /** Catches errors in timer callbacks, so that one malformed resource cannot crash the operator. */
  #guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#onError(error);
      this.#clients.close();
      this.#endSession();
    }
  }

  #onSummaryTimer(): void {
    this.#timers.delete("summary");
    const now = this.#clock.monotonic();
    if (this.#session !== undefined) this.#publishSummary(this.#session);
    if (now >= this.#nextHeartbeatAt) {
      this.#nextHeartbeatAt = now + HEARTBEAT_MS;
      this.#clients.heartbeat(encode(": heartbeat\n\n"));
    }
    if (this.#clients.size > 0) this.#scheduleSummary();
  }

  #onBatchTimer(): void {
    this.#timers.delete("batch");
    const session = this.#session;
    if (session === undefined) return;
    this.#publishDetails(session, this.#publishRows(session));
    this.#schedule();
  }

  /** Publishes up to {@linkcode MAX_ROWS} changed rows and returns the UIDs that were checked. */
  #publishRows(session: Session): ReadonlySet<string> {
    const { changed, gone, touched } = session.cache.flush(MAX_ROWS);
    if (changed.length > 0 || gone.length > 0) {
      const data = `{"changed":[${changed.join()}],"gone":${JSON.stringify(gone)}}`;
      const bytes = session.replay.add((seq) => encode(frame(`${session.name}-${seq}`, "rows", data)));
      this.#clients.sendAll(bytes);
      this.#nextRowsAt = this.#clock.monotonic() + bytes.length * this.#clients.size / BYTES_PER_MS;
    }
    return touched;
  }

  #publishSummary(session: Session): void {
    const summary = session.cache.summary("");
    const text = safeJson(summary);
    if (text === this.#lastSummary) return;
    this.#lastSummary = text;
    this.#clients.sendAll(eventOf(session, "summary", safeJson({ ...summary, at: this.#now() })));
  }

  /** Sends a `database` event to each client that is viewing a resource whose details changed. */
  #publishDetails(session: Session, touched: ReadonlySet<string>): void {
    const subscribers = new Map<string, Client[]>();
    for (const client of this.#clients.all()) {
      if (client.database === undefined) continue;
      subscribers.set(client.database, [...subscribers.get(client.database) ?? [], client]);
    }
    for (const key of session.details.keys()) if (!subscribers.has(key)) session.details.delete(key);
    for (const [key, clients] of subscribers) {
      const before = session.details.get(key);
      if (before?.uid !== undefined && !touched.has(before.uid)) continue;
      const bytes = this.#detailEvent(session, key);
      if (session.details.get(key)?.json === before?.json) continue;
      for (const client of clients) this.#clients.send(client, bytes);
    }
  }

  /** Builds the `database` event for a `namespace/name`, and stores its JSON to detect later changes. */
  #detailEvent(session: Session, key: string): Uint8Array {
    const before = session.details.get(key)?.uid;
    const [namespace = "", name = ""] = key.split("/");
    const uid = before !== undefined && this.#view.row(before) !== undefined
      ? before
      : this.#view.find(namespace, name);
    const json = safeJson((uid === undefined ? undefined : this.#view.detail(uid)) ?? null);
    session.details.set(key, { uid, json });
    return eventOf(session, "database", json);
  }

  #now(): string {
    return new Date(this.#clock.now()).toISOString();
  }

  #clearTimers(...names: ("batch" | "summary" | "linger")[]): void {
    for (const name of names) {
      if (this.#timers.has(name)) this.#clock.clearTimeout(this.#timers.get(name));
      this.#timers.delete(name);
    }
  }
}

/** Returns the current event ID: the session name and the sequence number of the latest `rows` event. */
function cursorOf({ name, replay }: Session): string {
  return `${name}-${replay.last}`;
}

function missedSince(
  { name, replay }: Session,
  since: string | undefined,
): readonly Uint8Array[] | undefined {
  if (since === undefined || !since.startsWith(`${name}-`)) return undefined;
  const digits = since.slice(name.length + 1);
  // Replay missed events only if they fit in half of the client's queue, which leaves room for new events. A
  // client that missed more reloads the full list instead.
  return /^\d{1,15}$/.test(digits) ? replay.after(Number(digits), MAX_QUEUED_BYTES / 2) : undefined;
}

function eventOf(session: Session, name: keyof StreamEvents, data: string): Uint8Array {
  return encode(frame(cursorOf(session), name, data));
}

function frame(id: string, event: keyof StreamEvents, data: string): string {
  return `id: ${id}\nevent: ${event}\ndata: ${data}\n\n`;
}

const ENCODER = new TextEncoder();
function encode(text: string): Uint8Array {
  return ENCODER.encode(text);
}
