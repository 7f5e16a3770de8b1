/**
 * Breaks a message into lines.
 *
 * @module
 */

/** A command or SQL after a colon, up to the end of the message. Otherwise, a word with any quotation in it. */
const UNBREAKABLE = /(?<=: )(?:kubectl |[A-Z]{2,} ).*|(?:"[^"]*"|\S)+/g;

/** Returns lines of at most `width` characters. A command stays on one line at any length, so that it can be pasted. */
export function wrap(message: string, width: number): string[] {
  const lines: string[] = [];
  for (const [part] of message.matchAll(UNBREAKABLE)) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + part.length <= width) {
      lines[lines.length - 1] = `${last} ${part}`;
    } else lines.push(part);
  }
  return lines;
}
