/**
 * Draws progress in place, on the standard error of a terminal.
 *
 * @module
 */
import process from "node:process";
import type { Clock } from "../../util/clock.ts";
import { escapeUnsafe } from "../../util/text.ts";
import { cliProgress } from "../libraries.ts";
import type { Row } from "./step.ts";

/** With these widths, the longest row fits in 80 columns. */
const WIDTH = { label: 24, phase: 9, bar: 10 };

/** The rows below the printed lines. */
export class LiveRows {
  #bars: InstanceType<typeof cliProgress.MultiBar> | undefined;

  constructor(private readonly clock: Clock) {}

  /** Replaces the rows, and keeps drawing their current steps. The last one is shown even if not all fit. */
  show(rows: readonly Row[]): void {
    this.#bars?.stop();
    this.#bars = undefined;
    if (rows.length === 0) return;
    // `linewrap` cuts long rows instead of changing the terminal's mode, which a killed plugin could not undo.
    const options = { clearOnComplete: true, linewrap: true, fps: 5, barsize: WIDTH.bar };
    this.#bars = new cliProgress.MultiBar(options, cliProgress.Presets.shades_classic);
    // The cursor cannot return to a row that has scrolled off the screen.
    const height = process.stderr.rows || 24;
    const visible = [...rows.slice(0, -1).slice(0, height - 2), rows.at(-1)!];
    const labelWidth = Math.min(WIDTH.label, Math.max(...visible.map(({ label }) => label.length)));
    for (const row of visible) {
      this.#bars.create(1, 0, {}, { format: (style: object) => this.#format(row, labelWidth, style) });
    }
    this.#bars.update();
  }

  #format(
    { label, startedAt, step: { phase, fraction, amount } }: Row,
    labelWidth: number,
    style: object,
  ): string {
    const seconds = Math.floor((this.clock.monotonic() - startedAt) / 1_000);
    const cells = [
      fit(label, labelWidth),
      phase.padEnd(WIDTH.phase),
      fraction !== undefined && cliProgress.Format.BarFormat(fraction, style),
      amount,
      `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`,
    ];
    return escapeUnsafe(cells.filter(Boolean).join("  "));
  }
}

/** Cuts the middle, because names can differ in their namespace or in their suffix. */
function fit(label: string, width: number): string {
  if (label.length <= width) return label.padEnd(width);
  return `${label.slice(0, width / 2 - 1)}…${label.slice(-width / 2)}`;
}
