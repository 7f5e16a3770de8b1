/**
 * Synchronous terminal output for scripts.
 *
 * @module
 */
const encoder = new TextEncoder();

/** Writes a line to standard output. */
export function printLine(line: string): void {
  write(Deno.stdout, `${line}\n`);
}

/** Writes all of `text`, even if the stream accepts only part of it per call. */
export function write(stream: { writeSync(data: Uint8Array): number }, text: string): void {
  let remaining = encoder.encode(text);
  while (remaining.length > 0) remaining = remaining.subarray(stream.writeSync(remaining));
}
