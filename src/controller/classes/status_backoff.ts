/**
 * When the status of a class may be written: what was written is not written again before a back-off that grows.
 *
 * A write that does not last is not ours to win: another operator may judge the class differently (its Secret is looked
 * for in each operator's own namespace), a CRD of another build may prune a field, a webhook may put something else there.
 *
 * @module
 */
import type { ExternalDatabaseClass } from "../../api/class_schema.ts";
import { growingMs } from "../../util/backoff.ts";

/** Wait for what was written to show, or to be tried again where it was refused, in milliseconds. */
const WRITTEN_MS = 30_000;
/** Waits before the same words are written again. */
const AGAIN = { baseMs: 60_000, capMs: 30 * 60_000 };

interface Written {
  readonly uid: string;
  /** The spec's generation and the words, as one text. */
  readonly text: string;
  /** How often they were written without lasting. */
  readonly times: number;
  /** Until when they are not written again, monotonic milliseconds. */
  readonly until: number;
}

/** What was written of each class. Times are monotonic milliseconds. */
export class ClassWrites {
  readonly #written = new Map<string, Written>();
  /** Until when what was sent waits for the watch to show it, or its refusal for another try, by class. */
  readonly #shownBy = new Map<string, number>();

  /** The watch has brought the class. */
  shown(name: string): void {
    this.#shownBy.delete(name);
  }

  /** Nobody follows the class any more. */
  forget(name: string): void {
    this.#shownBy.delete(name);
    this.#written.delete(name);
  }

  /** The status stands as it is to be: once that has outlasted the back-off nobody contends for it any more. */
  stands(name: string, now: number): void {
    const written = this.#written.get(name);
    if (written !== undefined && now >= written.until) this.#written.delete(name);
  }

  /** Whether these words may be written now. */
  mayWrite(
    { metadata: { name, uid, generation } }: ExternalDatabaseClass,
    words: string,
    now: number,
  ): boolean {
    if (now < (this.#shownBy.get(name) ?? now)) return false;
    const written = this.#written.get(name);
    return written === undefined || written.uid !== uid || written.text !== textOf(generation, words) ||
      now >= written.until;
  }

  /** They are about to be sent. */
  sent(name: string, now: number): void {
    this.#shownBy.set(name, now + WRITTEN_MS);
  }

  /** They were stored; what was sent and refused does not count, and is tried again in its time. */
  stored({ metadata: { name, uid, generation } }: ExternalDatabaseClass, words: string, now: number): void {
    const text = textOf(generation, words);
    const before = this.#written.get(name);
    const times = before?.uid === uid && before.text === text ? before.times + 1 : 0;
    this.#written.set(name, { uid, text, times, until: now + growingMs(AGAIN, times) });
  }
}

function textOf(generation: number, words: string): string {
  return `${generation} ${words}`;
}
