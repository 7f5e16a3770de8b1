/**
 * Counts how often the operator has had to undo another writer's changes to one connection Secret.
 *
 * A person's edit is repaired at once. But if another controller manages the same Secret, the two would overwrite
 * each other in a loop, and each round could set a new password. So repeated repairs wait longer and longer.
 *
 * @module
 */
import { type BackoffPolicy, exponentialMs } from "../../util/backoff.ts";
import { LONG_AGO, NEVER, NOW } from "../../util/clock.ts";
import type { OwnSecret } from "../model/connection_secret.ts";

/** A `reset` sets a password on the server, which can lock out applications. A `rewrite` changes only the Secret. */
export type Repair = "reset" | "rewrite";

/** How many repairs in a row do not wait. */
const IMMEDIATE_REPAIRS = { reset: 2, rewrite: 10 } as const;
/** The time between later repairs. Only a repair shows whether the other writer has stopped. */
const DELAY: BackoffPolicy = { baseMs: 30_000, capMs: 300_000 };
/** The count starts again after this long without a repair. Many controllers write once an hour. */
const MEMORY_MS = 2 * 3_600_000;
const FIRST_RECHECK_MS = 2_000;

/** What this process has written to a Secret. */
export interface WrittenSecret {
  readonly secret: OwnSecret;
  /** The connection details and the version of `passwordSecretRef` that it was made from. */
  readonly inputs: string;
}

/** The recent repairs of one Secret. Times are monotonic milliseconds. */
export class RepairLog {
  /** Unset while a write or a change of the password is in progress. */
  written: WrittenSecret | undefined;
  repairedAt = LONG_AGO;
  #counts = { reset: 0, rewrite: 0 };

  /** Returns whether the changes are too many to be a person's edits. */
  isContested(repair: Repair): boolean {
    return this.#counts[repair] > IMMEDIATE_REPAIRS[repair];
  }

  nextRepairAt(repair: Repair): number {
    const delayed = this.#counts[repair] - IMMEDIATE_REPAIRS[repair];
    return delayed < 0 ? NOW : this.repairedAt + exponentialMs(DELAY, delayed);
  }

  /** Returns when to read the Secret again, if no watch shows whether the repair has lasted. The interval doubles. */
  recheckAt(readAt: number): number {
    const age = readAt - this.repairedAt;
    return this.written !== undefined && age < DELAY.capMs ? readAt + Math.max(age, FIRST_RECHECK_MS) : NEVER;
  }

  putWritten(written: WrittenSecret | undefined): void {
    this.written = written;
  }

  countRepair(repair: Repair, now: number): void {
    if (now - this.repairedAt > MEMORY_MS) this.#counts = { reset: 0, rewrite: 0 };
    this.#counts[repair]++;
    this.repairedAt = now;
  }
}
