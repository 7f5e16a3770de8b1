/**
 * Tracks event stream clients. Each has a bounded queue and is disconnected if it stops reading.
 *
 * @module
 */

/** A client with this many unread bytes is disconnected instead of receiving another event. */
export const MAX_QUEUED_BYTES = 1_048_576;

/** A connected event stream client. */
export interface Client {
  readonly controller: ReadableStreamDefaultController<Uint8Array>;
  /** The `namespace/name` of the resource whose details the client subscribed to. */
  readonly database: string | undefined;
  /** Total bytes queued for this client. */
  sentBytes: number;
  /**
   * The total bytes that the client had read at the last heartbeat. If the total is the same at the next
   * heartbeat, the client has stalled. Undefined if the client had nothing left to read.
   */
  readBefore: number | undefined;
}

/** The connected event stream clients. */
export class Clients {
  readonly #all = new Set<Client>();
  readonly #onEmpty: () => void;

  /** `onEmpty` is called whenever the last client disconnects. */
  constructor(onEmpty: () => void) {
    this.#onEmpty = onEmpty;
  }

  /** Number of connected clients. */
  get size(): number {
    return this.#all.size;
  }

  /** Returns a copy of the client list, so that clients can be removed during iteration. */
  all(): readonly Client[] {
    return [...this.#all];
  }

  /** Adds a client and returns its response body. `sendInitial` sends the first events. */
  add(database: string | undefined, sendInitial: (client: Client) => void): ReadableStream<Uint8Array> {
    let client: Client | undefined;
    return new ReadableStream<Uint8Array>({
      start: (controller) => {
        client = { controller, database, sentBytes: 0, readBefore: undefined };
        this.#all.add(client);
        try {
          sendInitial(client);
        } catch (error) {
          this.#remove(client); // The caller gets no stream to cancel, so clean up here.
          throw error;
        }
      },
      cancel: () => {
        if (client !== undefined) this.#remove(client);
      },
    }, new ByteLengthQueuingStrategy({ highWaterMark: MAX_QUEUED_BYTES }));
  }

  /** Queues an event, or disconnects the client if its queue is full. */
  send(client: Client, bytes: Uint8Array): void {
    if (!this.#all.has(client)) return;
    if ((client.controller.desiredSize ?? 0) <= 0) this.#disconnect(client);
    else {
      client.sentBytes += bytes.length;
      client.controller.enqueue(bytes);
    }
  }

  /** Queues an event for every client. */
  sendAll(bytes: Uint8Array): void {
    for (const client of this.all()) this.send(client, bytes);
  }

  /** Sends a heartbeat, and disconnects clients that have read nothing since the previous one. */
  heartbeat(bytes: Uint8Array): void {
    for (const client of this.all()) {
      const unread = MAX_QUEUED_BYTES - (client.controller.desiredSize ?? 0);
      const read = client.sentBytes - unread;
      if (unread > 0 && read === client.readBefore) this.#disconnect(client);
      else {
        client.readBefore = unread > 0 ? read : undefined;
        this.send(client, bytes);
      }
    }
  }

  /** Ends every client's stream gracefully. */
  close(): void {
    for (const client of this.all()) {
      this.#remove(client);
      client.controller.close();
    }
  }

  /** Disconnects a client and discards its queue. */
  #disconnect(client: Client): void {
    this.#remove(client);
    client.controller.error(new Error("The client stopped reading the event stream"));
  }

  #remove(client: Client): void {
    if (this.#all.delete(client) && this.#all.size === 0) this.#onEmpty();
  }
}
