/**
 * Keeps recent server-sent events so that a reconnecting client can catch up.
 *
 * @module
 */

/** A buffer of numbered events that discards the oldest when it exceeds its count or size limit. */
export class ReplayBuffer {
  readonly #bounds: { readonly events: number; readonly bytes: number };
  #events: { readonly seq: number; readonly bytes: Uint8Array }[] = [];
  #bytes = 0;
  #last = 0;

  constructor(bounds: { readonly events: number; readonly bytes: number }) {
    this.#bounds = bounds;
  }

  /** Sequence number of the latest event, or 0 if there is none. */
  get last(): number {
    return this.#last;
  }

  /** Builds an event with the next sequence number, stores it and returns it. */
  add(make: (seq: number) => Uint8Array): Uint8Array {
    const bytes = make(++this.#last);
    this.#events.push({ seq: this.#last, bytes });
    this.#bytes += bytes.length;
    while (this.#events.length > this.#bounds.events || this.#bytes > this.#bounds.bytes) {
      this.#bytes -= this.#events.shift()?.bytes.length ?? 0;
    }
    return bytes;
  }

  /** Returns the events after `seq`, or undefined if some were discarded or they exceed `limit` bytes. */
  after(seq: number, limit: number): readonly Uint8Array[] | undefined {
    const first = this.#events[0]?.seq ?? this.#last + 1;
    if (!(seq >= first - 1 && seq <= this.#last)) return undefined;
    const missed = this.#events.slice(this.#events.length - (this.#last - seq)).map(({ bytes }) => bytes);
    return missed.reduce((sum, bytes) => sum + bytes.length, 0) > limit ? undefined : missed;
  }
}
