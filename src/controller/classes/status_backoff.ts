/**
 * Backs off when the same class status has to be written repeatedly.
 *
 * Another operator instance, a webhook or an outdated CRD can keep changing the status. Rewriting it
 * immediately would cause an endless loop of writes.
 *
 * @module
 */
import type { ExternalDatabaseClass } from "../../api/class_schema.ts";
import { exponentialMs } from "../../util/backoff.ts";

/**
 * After a class's status is written, how long to wait for the watch to deliver the updated class before
 * allowing another write, in milliseconds.
 */
const WATCH_WAIT_MS = 30_000;
/** Backoff for rewriting the same status. */
const BACKOFF = { baseMs: 60_000, capMs: 30 * 60_000 };

interface Written {
  readonly uid: string;
  /** Identifies what was written: the class's generation and a fingerprint of its status. */
  readonly text: string;
  /** Number of times that this status was rewritten. */
  readonly times: number;
  /** Earliest time at which the same status can be written again. */
  readonly until: number;
}

/** Tracks the status writes of each class. Times are monotonic milliseconds. */
export class StatusBackoff {
  readonly #written = new Map<string, Written>();
  /** For each class, when to stop waiting for the watch event of its last status write. */
  readonly #pendingUntil = new Map<string, number>();

  /** Records that a watch event arrived for the class, which allows the next status write. */
  observed(name: string): void {
    this.#pendingUntil.delete(name);
  }

  forget(name: string): void {
    this.#pendingUntil.delete(name);
    this.#written.delete(name);
  }

  /** Records that the class's status needs no write. Resets the backoff if its delay has already passed. */
  upToDate(name: string, now: number): void {
    const written = this.#written.get(name);
    if (written !== undefined && now >= written.until) this.#written.delete(name);
  }

  /** Returns whether a status with this fingerprint can be written now. */
  mayWrite({ metadata }: ExternalDatabaseClass, fingerprint: string, now: number): boolean {
    const { name, uid, generation } = metadata;
    if (now < (this.#pendingUntil.get(name) ?? now)) return false;
    const written = this.#written.get(name);
    return written === undefined || written.uid !== uid || written.text !== textOf(generation, fingerprint) ||
      now >= written.until;
  }

  sent(name: string, now: number): void {
    this.#pendingUntil.set(name, now + WATCH_WAIT_MS);
  }

  /** Records a successful write. Failed writes do not increase the backoff. */
  stored({ metadata }: ExternalDatabaseClass, fingerprint: string, now: number): void {
    const { name, uid, generation } = metadata;
    const text = textOf(generation, fingerprint);
    const before = this.#written.get(name);
    const times = before?.uid === uid && before.text === text ? before.times + 1 : 0;
    this.#written.set(name, { uid, text, times, until: now + exponentialMs(BACKOFF, times) });
  }
}

function textOf(generation: number, fingerprint: string): string {
  return `${generation} ${fingerprint}`;
}
