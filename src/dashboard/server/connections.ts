/**
 * Limits the number and lifetime of HTTP connections.
 *
 * @module
 */
import type { Socket } from "node:net";
import type { Clock, TimerId } from "../../util/clock.ts";

/** Maximum number of open connections. Each uses a file descriptor. */
export const MAX_CONNECTIONS = 256;
/** How long a connection may go without a complete request, including during the TLS handshake. */
export const IDLE_TIMEOUT_MS = 30_000;
/** Time limit for producing and delivering a response. Event streams are exempt. */
export const RESPONSE_TIMEOUT_MS = 60_000;
/** Maximum number of pipelined requests per connection. */
const MAX_PIPELINED = 16;

/** Tracks one request on a connection. */
export interface ActiveRequest {
  /** Removes the response timeout. Event streams detect stalled clients themselves. */
  markStreaming(): void;
  /** Marks the response as delivered or abandoned. */
  finish(): void;
}

interface Connection {
  readonly key: string;
  readonly socket: Socket;
  readonly closed: PromiseWithResolvers<void>;
  timer: TimerId;
  /** Number of requests in progress. */
  open: number;
  /** Whether the current response is an event stream. */
  stream: boolean;
  /** True once the connection has received the last request that will be handled. Later ones are ignored. */
  last: boolean;
}

/** The open connections, ordered from least to most recently used. */
export class Connections {
  readonly #clock: Clock;
  readonly #all = new Map<string, Connection>();
  #closing = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Number of open connections. */
  get size(): number {
    return this.#all.size;
  }

  /** Registers a connection, evicting another if the limit is reached. */
  add(socket: Socket): void {
    if (this.#closing) return void socket.destroy();
    if (this.#all.size >= MAX_CONNECTIONS) this.#evict();
    const connection: Connection = {
      key: keyOf(socket),
      socket,
      closed: Promise.withResolvers(),
      timer: undefined,
      open: 0,
      stream: false,
      last: false,
    };
    this.#all.set(connection.key, connection);
    this.#setTimeout(connection, IDLE_TIMEOUT_MS);
    socket.on("error", () => {}); // Ignore the error. The close event that follows does the cleanup.
    socket.once("close", () => this.#remove(connection));
  }

  /**
   * Registers a request on a tracked socket or its TLS wrapper. If `last` is true, later requests on the
   * connection are ignored. Returns undefined if this request must not be handled.
   */
  begin(socket: Socket, last: boolean): ActiveRequest | undefined {
    const connection = this.#all.get(keyOf(socket));
    if (connection?.last === true) return undefined;
    if (connection === undefined || connection.open >= MAX_PIPELINED) {
      socket.destroy();
      return undefined;
    }
    connection.last = last;
    if (connection.open++ === 0) {
      this.#setTimeout(connection, RESPONSE_TIMEOUT_MS);
      this.#all.delete(connection.key);
      this.#all.set(connection.key, connection);
    }
    return {
      markStreaming: () => {
        connection.stream = true;
        this.#clock.clearTimeout(connection.timer);
      },
      finish: () => {
        connection.open--;
        connection.stream = false;
        if (this.#all.get(connection.key) !== connection) return;
        if (this.#closing && connection.open === 0) this.#destroy(connection);
        else if (!this.#closing) {
          this.#setTimeout(connection, connection.open > 0 ? RESPONSE_TIMEOUT_MS : IDLE_TIMEOUT_MS);
        }
      },
    };
  }

  /** Rejects new connections, gives active requests `limitMs` to finish, then closes every connection. */
  async close(limitMs: number): Promise<void> {
    this.#closing = true;
    const all = [...this.#all.values()];
    for (const connection of all) {
      if (connection.open === 0) this.#destroy(connection);
      else this.#setTimeout(connection, limitMs);
    }
    await Promise.all(all.map(({ closed }) => closed.promise));
  }

  /**
   * Closes one connection to make room. Prefers an idle one, then the oldest request, then an event stream.
   */
  #evict(): void {
    const all = [...this.#all.values()];
    const victim = all.find(({ open }) => open === 0) ?? all.find(({ stream }) => !stream) ?? all[0];
    if (victim !== undefined) this.#destroy(victim);
  }

  #setTimeout(connection: Connection, ms: number): void {
    this.#clock.clearTimeout(connection.timer);
    connection.timer = this.#clock.setTimeout(() => this.#destroy(connection), ms);
  }

  #destroy(connection: Connection): void {
    this.#remove(connection);
    connection.socket.destroy();
  }

  #remove(connection: Connection): void {
    this.#clock.clearTimeout(connection.timer);
    if (this.#all.get(connection.key) === connection) this.#all.delete(connection.key);
    connection.closed.resolve();
  }
}

/** Identifies a connection by its peer, which is the same for a TCP socket and its TLS wrapper. */
function keyOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
