/**
 * Loads a snapshot of all resources and keeps it current with server-sent events.
 *
 * Updates are applied once per animation frame. An interrupted stream resumes from its last event. If that
 * fails, the feed loads a new snapshot, with exponential backoff.
 *
 * @module
 */
import type {
  DatabaseDetail,
  FleetRow,
  FleetSnapshot,
  FleetSummary,
  StreamEvents,
} from "../../server/api/types.ts";

/** The browser APIs that the feed uses. Tests replace them. */
export interface FeedEnvironment {
  /** Fetches JSON. Rejects on failure or timeout. */
  readonly get: (path: string, signal: AbortSignal) => Promise<unknown>;
  readonly open: (path: string) => FeedSource;
  /** Runs `work` before the next repaint. */
  readonly frame: (work: () => void) => void;
  readonly now: () => number;
  readonly later: (work: () => void, ms: number) => () => void;
  readonly random: () => number;
}

/** The subset of `EventSource` that the feed uses. */
export interface FeedSource {
  readonly readyState: number;
  addEventListener(type: string, listener: (event: MessageEvent) => void): void;
  close(): void;
}

/** The state of the connection to the operator. */
export type Connection =
  | { readonly state: "connecting" | "live" }
  /** The connection has been down since `since`, in Unix milliseconds. */
  | { readonly state: "lost"; readonly since: number };

/** Receives updates from a {@linkcode Feed}. */
export interface FeedListener {
  rows(rows: ReadonlyMap<string, FleetRow>): void;
  summary(summary: FleetSummary): void;
  database(detail: DatabaseDetail | null): void;
  connection(connection: Connection): void;
}

/** Initial and maximum retry delays, in milliseconds. */
const MIN_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 20_000;
/** How long to wait before reporting a lost connection. The browser retries every 2 seconds. */
const RECONNECT_GRACE_MS = 4_000;
/** If the server requests a full reload (`reset`) this soon after the last one, the feed backs off first. */
const RESET_MS = 5_000;
const CLOSED = 2;

/** A subscription to the operator's event stream. */
export class Feed {
  readonly #env: FeedEnvironment;
  readonly #listener: FeedListener;
  readonly #rows = new Map<string, FleetRow>();
  #changed = new Map<string, FleetRow | null>();
  #summary: FleetSummary | undefined;
  #database: DatabaseDetail | null | undefined;
  #frameScheduled = false;
  #source: FeedSource | undefined;
  #cursor = "";
  #selected: string | undefined;
  #paused = false;
  #snapshotAt = Number.NEGATIVE_INFINITY;
  #connection: Connection = { state: "connecting" };
  #backoffMs = MIN_BACKOFF_MS;
  #cancelRetry: (() => void) | undefined;
  #cancelGrace: (() => void) | undefined;
  #abort = new AbortController();

  constructor(env: FeedEnvironment, listener: FeedListener) {
    this.#env = env;
    this.#listener = listener;
  }

  /** Starts the feed if necessary, and subscribes to the details of `database`, given as `namespace/name`. */
  follow(database: string | undefined): void {
    if (this.#source !== undefined && database === this.#selected) return;
    this.#selected = database;
    this.#database = undefined;
    if (!this.#paused) this.#connect();
  }

  /**
   * Closes the stream until {@linkcode Feed.resume}. Browsers allow six HTTP/1.1 connections per host, so six
   * background tabs would otherwise block all requests.
   */
  pause(): void {
    this.#paused = true;
    this.#clearGraceTimer();
    this.#abort.abort();
    this.#cancelRetry?.();
    this.#source?.close();
    this.#source = undefined;
  }

  /** Resumes from the last event received. */
  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#connect();
  }

  /** Opens the event stream. Without an event ID to resume from, loads all resources first. */
  #connect(): void {
    if (this.#cursor === "") void this.#loadSnapshot();
    else this.#openStream();
  }

  async #loadSnapshot(): Promise<void> {
    this.#abort.abort();
    this.#abort = new AbortController();
    this.#cancelRetry?.();
    this.#snapshotAt = this.#env.now();
    const { signal } = this.#abort;
    try {
      const snapshot = await this.#env.get("/api/fleet", signal) as FleetSnapshot;
      if (signal.aborted) return;
      this.#rows.clear();
      this.#changed = new Map();
      for (const row of snapshot.rows) this.#rows.set(row.uid, row);
      this.#summary = undefined;
      this.#cursor = snapshot.cursor;
      this.#listener.rows(this.#rows);
      this.#listener.summary(snapshot.summary);
      this.#openStream();
    } catch {
      // A request that was paused or replaced by a newer one is not a connection failure.
      if (!this.#paused && signal === this.#abort.signal) this.#retryLater();
    }
  }

  #openStream(): void {
    this.#source?.close();
    const query = new URLSearchParams({ cursor: this.#cursor });
    if (this.#selected !== undefined) query.set("database", this.#selected);
    const source = this.#env.open(`/api/stream?${query}`);
    this.#source = source;
    const on = <E extends keyof StreamEvents>(name: E, handle: (data: StreamEvents[E]) => void) =>
      source.addEventListener(name, (event) => {
        if (source !== this.#source) return;
        if (event.lastEventId) this.#cursor = event.lastEventId;
        handle(JSON.parse(event.data) as StreamEvents[E]);
        this.#schedule();
      });
    source.addEventListener("open", () => {
      if (source !== this.#source) return;
      this.#backoffMs = MIN_BACKOFF_MS;
      this.#clearGraceTimer();
      this.#setConnection({ state: "live" });
    });
    source.addEventListener("error", () => {
      if (source !== this.#source) return;
      // Unless the source is closed, the browser reconnects automatically. Wait before reporting the loss, so
      // that a routine reconnect goes unnoticed.
      if (source.readyState === CLOSED) return this.#retryLater();
      const lost = this.#lostState();
      this.#cancelGrace ??= this.#env.later(() => this.#setConnection(lost), RECONNECT_GRACE_MS);
    });
    on("rows", ({ changed, gone }) => {
      for (const row of changed) this.#changed.set(row.uid, row);
      for (const uid of gone) this.#changed.set(uid, null);
    });
    on("summary", (summary) => {
      this.#summary = summary;
    });
    on("database", (detail) => {
      this.#database = detail;
    });
    on("reset", () => {
      // The server sends `reset` when it cannot resume the stream, and the client must then load a new
      // snapshot. Back off if a snapshot was just loaded. It may have come from a different replica than the
      // stream, in which case reloading at once would only cause another `reset`.
      const soon = this.#env.now() - this.#snapshotAt < RESET_MS;
      this.#cursor = "";
      if (soon) this.#retryLater();
      else void this.#loadSnapshot();
    });
  }

  #clearGraceTimer(): void {
    this.#cancelGrace?.();
    this.#cancelGrace = undefined;
  }

  #retryLater(): void {
    this.#clearGraceTimer();
    this.#source?.close();
    this.#source = undefined;
    this.#setConnection(this.#lostState());
    this.#cancelRetry?.();
    this.#cancelRetry = this.#env.later(
      () => void this.#loadSnapshot(),
      this.#backoffMs * (0.5 + this.#env.random()),
    );
    this.#backoffMs = Math.min(this.#backoffMs * 2, MAX_BACKOFF_MS);
  }

  #lostState(): Connection {
    return this.#connection.state === "lost" ? this.#connection : { state: "lost", since: this.#env.now() };
  }

  #setConnection(connection: Connection): void {
    if (connection === this.#connection) return;
    this.#connection = connection;
    this.#listener.connection(connection);
  }

  #schedule(): void {
    if (this.#frameScheduled) return;
    this.#frameScheduled = true;
    this.#env.frame(() => {
      this.#frameScheduled = false;
      this.#apply();
    });
  }

  #apply(): void {
    if (this.#changed.size > 0) {
      for (const [uid, row] of this.#changed) {
        if (row === null) this.#rows.delete(uid);
        else this.#rows.set(uid, row);
      }
      this.#changed = new Map();
      this.#listener.rows(this.#rows);
    }
    if (this.#summary !== undefined) this.#listener.summary(this.#summary);
    this.#summary = undefined;
    if (this.#database !== undefined) this.#listener.database(this.#database);
    this.#database = undefined;
  }
}
