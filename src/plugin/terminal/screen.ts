/**
 * Manages a command's output: results, warnings, progress, and the notes to print if it is interrupted.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { formatDuration } from "../../util/format_duration.ts";
import type { Row, Step } from "./step.ts";
import type { Streams } from "./streams.ts";

/** The delay before the plugin explains what a slow step is waiting for, in milliseconds. */
const LASTING_MS = 5_000;
/** How often a log gets a line about a wait that goes on, in milliseconds. */
const LOG_INTERVAL_MS = 30_000;

/** The label of a batch's last row. */
export const TOTAL = "Total";

/** The output functions for a whole command, or for one resource of a batch. */
export interface Reporter {
  /** Prints one line of the result on the standard output. */
  readonly print: (line: string) => void;
  /** Prints a warning once, and again at the end if progress has followed it. */
  readonly warn: (text: string) => void;
  /** Shows the current step or, with `undefined`, removes it. Repeat the call while the step lasts. */
  readonly progress: (step: Step | undefined) => void;
  /** Sets what the user is told if, from now on, a signal or a failure of kubectl ends the command. */
  readonly ifStopped: (note: string | undefined) => void;
}

/** The output of one command. */
export class Screen {
  readonly #rows = new Map<string, Row & { stepSince: number; loggedAt: number }>();
  readonly #told = new Set<string>();
  readonly #partingNotes = new Map<string, string>();
  readonly #warnings = new Set<string>();
  #warningsBeforeProgress = 0;

  /** `warningStream` is `stderr` if a program reads the standard output. */
  constructor(
    private readonly streams: Streams,
    private readonly clock: Clock,
    private readonly warningStream: "stdout" | "stderr",
  ) {}

  /** Whether another program's output would disturb the rows. */
  get isLive(): boolean {
    return this.streams.live !== undefined && this.#rows.size > 0;
  }

  /** Returns the reporter for one resource of a batch or, without a label, for the command. */
  reporter(label = ""): Reporter {
    return {
      print: (line) => this.write("stdout", line),
      warn: (text) => this.#warn(`Warning: ${labeled(label, text)}`),
      progress: (step) => step === undefined ? this.#removeRow(label) : this.#showStep(label, step),
      ifStopped: (note) =>
        note === undefined ? this.#partingNotes.delete(label) : this.#partingNotes.set(label, note),
    };
  }

  /** Prints a line above the rows. */
  write(stream: "stdout" | "stderr", line: string): void {
    this.streams.live?.show([]);
    this.streams[stream](line);
    this.#draw();
  }

  /** Prints a line on the standard error, unless it was printed before. */
  tellOnce(line: string): void {
    if (!this.#told.has(line)) this.write("stderr", line);
    this.#told.add(line);
  }

  /** Repeats the warnings that may have scrolled away. */
  repeatWarnings(): void {
    for (const line of [...this.#warnings].slice(0, this.#warningsBeforeProgress)) {
      this.write(this.warningStream, line);
    }
  }

  /** Removes the rows, and says what the operator goes on to do. It starts a new line, after any `^C` or question. */
  printPartingNotes(): void {
    this.#rows.clear();
    this.#draw();
    const notes = [...this.#partingNotes.values()];
    if (notes.length > 0) ["", ...notes].forEach((line) => this.streams.stderr(line));
  }

  #warn(line: string): void {
    if (!this.#warnings.has(line)) this.write(this.warningStream, line);
    this.#warnings.add(line);
  }

  #showStep(label: string, step: Step): void {
    const now = this.clock.monotonic();
    this.#warningsBeforeProgress = this.#warnings.size;
    if (!this.#rows.has(label)) {
      this.#rows.set(label, { label, step, startedAt: now, stepSince: now, loggedAt: now });
      this.#draw();
    }
    const row = this.#rows.get(label)!;
    if (row.step.phase !== step.phase || row.step.detail !== step.detail) row.stepSince = now;
    row.step = step;

    const hasLasted = now - row.stepSince >= LASTING_MS;
    const isLogged = this.streams.live === undefined && label !== TOTAL;
    if (isLogged && (hasLasted || !step.isBrief)) this.tellOnce(labeled(label, `${step.phase}...`));
    if (hasLasted && step.detail !== undefined) this.tellOnce(labeled(label, step.detail));
    if (isLogged && now - row.loggedAt >= LOG_INTERVAL_MS) {
      row.loggedAt = now;
      const amount = step.amount === undefined ? "" : ` ${step.amount},`;
      const elapsed = formatDuration(now - row.startedAt);
      this.write("stderr", labeled(label, `${step.phase}...${amount} ${elapsed} elapsed`));
    }
  }

  #removeRow(label: string): void {
    if (this.#rows.delete(label)) this.#draw();
  }

  /**
   * Redraws the progress rows. The total is hidden while nothing runs, so that it cannot overwrite a prompt.
   */
  #draw(): void {
    const { running = [], total = [] } = Object.groupBy(
      this.#rows.values(),
      ({ label }) => label === TOTAL ? "total" : "running",
    );
    this.streams.live?.show(running.length === 0 ? [] : [...running, ...total]);
  }
}

function labeled(label: string, text: string): string {
  return label === "" ? text : `${label}: ${text}`;
}
