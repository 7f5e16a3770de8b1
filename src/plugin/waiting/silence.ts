/**
 * Tells a waiting user that nothing has answered.
 *
 * A tenant may not read the operator's pods or Lease, so an unchanged status is the only evidence. A busy operator
 * looks the same, which is why this never ends a wait. Once a request has an answer, a long step leaves the status
 * unchanged too, so silence then says nothing.
 *
 * @module
 */
import { formatDuration } from "../../util/format_duration.ts";
import type { Invocation } from "../invocation.ts";

/** The first answer is usually immediate, but an operator that has just changed the status may be at other work. */
const PATIENCE_MS = { first: 10_000, later: 60_000 };

/** Watches the status of one object during one wait, and prints at most one notice. */
export class SilenceNotice {
  #status: string;
  #since: number;
  #patienceMs: number;
  #isPrinted = false;

  constructor(
    readonly invocation: Pick<Invocation, "clock" | "timeoutMs" | "screen">,
    status: unknown,
  ) {
    this.#status = JSON.stringify(status);
    this.#since = invocation.clock.monotonic();
    // A short wait gets the notice too, before it times out.
    this.#patienceMs = Math.min(PATIENCE_MS.first, invocation.timeoutMs / 2);
  }

  /** Takes the current status. */
  observe(status: unknown): void {
    const { clock, screen } = this.invocation;
    if (JSON.stringify(status) !== this.#status) {
      this.#status = JSON.stringify(status);
      this.#since = clock.monotonic();
      this.#patienceMs = PATIENCE_MS.later;
    }
    if (this.#isPrinted || clock.monotonic() - this.#since < this.#patienceMs) return;
    this.#isPrinted = true;
    screen.tellOnce(
      `Nothing has answered for ${formatDuration(this.#patienceMs)}. The operator is busy or not running. ` +
        "If this lasts, ask an administrator to check it.",
    );
  }
}
