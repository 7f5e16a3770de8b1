/** Shows progress as a bar on a terminal, and as periodic lines otherwise. @module */
import { write } from "./output.ts";

/** Interval between lines when stderr is not a terminal. */
const LINE_MS = 30_000;
/** Interval between redraws on a terminal. */
const BAR_MS = 200;
const WIDTH = 24;

/** Reports the progress of `total` steps on stderr. */
export class Progress {
  readonly #startedAt = performance.now();
  readonly #terminal = Deno.stderr.isTerminal();
  #done = 0;
  #printedAt: number;

  constructor(private readonly total: number, private readonly what: string) {
    this.#printedAt = this.#startedAt;
  }

  /** Adds `done` to the number of completed steps. `failed` is the total number of failed steps so far. */
  add(done: number, failed?: number): void {
    this.#done += done;
    const now = performance.now();
    if (now - this.#printedAt < (this.#terminal ? BAR_MS : LINE_MS)) return;
    this.#printedAt = now;
    const line = progressLine(this.#done, this.total, (now - this.#startedAt) / 1_000, this.what, failed);
    write(Deno.stderr, this.#terminal ? `\r\x1b[K${line}` : `${line}\n`);
  }

  /** Erases the bar so that other output can be printed. */
  clear(): void {
    if (this.#terminal) write(Deno.stderr, "\r\x1b[K");
  }
}

/** Formats the bar, count, rate and remaining time. */
function progressLine(
  done: number,
  total: number,
  seconds: number,
  what: string,
  failed?: number,
): string {
  const part = total === 0 ? 1 : done / total;
  const full = Math.round(WIDTH * part);
  const rate = done / Math.max(seconds, 0.001);
  const left = done === 0 ? "?" : clock((total - done) / rate);
  const failures = failed === undefined ? "" : failed === 0 ? ", no violation" : `, ${failed} failed`;
  return `${"█".repeat(full)}${"░".repeat(WIDTH - full)} ${done} of ${total} ${what} (${
    Math.floor(100 * part)
  } %), ${rate.toFixed(1)}/s, ${left} left${failures}`;
}

function clock(seconds: number): string {
  const s = Math.ceil(seconds);
  const [h, m] = [Math.floor(s / 3_600), Math.floor(s / 60) % 60];
  return h > 0 ? `${h} h ${m} min` : m > 0 ? `${m} min ${s % 60} s` : `${s} s`;
}
