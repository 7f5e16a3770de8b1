/**
 * The plugin's standard output and error. Tenants control much of the text, which must not control the terminal.
 *
 * @module
 */
import { styleText } from "node:util";
import type { Clock } from "../../util/clock.ts";
import { escapeUnsafe } from "../../util/text.ts";
import { LiveRows } from "./live_rows.ts";

/** Where a command's lines go. */
export interface Streams {
  readonly stdout: (line: string) => void;
  readonly stderr: (line: string) => void;
  /** Set if the standard error is a terminal. */
  readonly live?: Pick<LiveRows, "show"> | undefined;
}

/** Returns the streams of this process, which escape control characters. */
export function processStreams(clock: Clock): Streams {
  const hasColor = Deno.stdout.isTerminal() && !Deno.noColor;
  return {
    stdout: (line) => console.log(hasColor ? highlight(escapeUnsafe(line)) : escapeUnsafe(line)),
    stderr: (line) => console.error(escapeUnsafe(line)),
    live: Deno.stderr.isTerminal() ? new LiveRows(clock) : undefined,
  };
}

function highlight(line: string): string {
  return line.replace(
    /^(✓|Warning:)/,
    (mark) => styleText(mark === "✓" ? "green" : "yellow", mark, { validateStream: false }),
  );
}
