/**
 * Helpers for displaying untrusted text from users and providers.
 *
 * @module
 */

/**
 * Characters that can break a line, control a terminal or reorder text: C0, DEL, C1, line and paragraph
 * separators, bidirectional marks and the byte order mark.
 */
// deno-lint-ignore no-control-regex
const UNSAFE = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/g;
const UNSAFE_RUN = new RegExp(`${UNSAFE.source}+`, "g");

/** Replaces each unsafe character with its JSON escape, `\uXXXX`. */
export function escapeUnsafe(text: string): string {
  return text.replace(UNSAFE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Serializes a value as JSON with unsafe characters escaped. */
export function safeJson(value: unknown): string {
  return escapeUnsafe(JSON.stringify(value));
}

/** Replaces each run of unsafe characters with one space. */
export function withoutUnsafe(text: string): string {
  return text.replace(UNSAFE_RUN, " ");
}

/** Truncates text to at most `max` UTF-16 code units without splitting a surrogate pair. */
export function truncateText(text: string, max: number): string {
  const high = text.length > max && max > 0 && (text.charCodeAt(max - 1) & 0xfc00) === 0xd800;
  return text.slice(0, high ? max - 1 : max);
}

/** Returns the message of any thrown value. Never throws. */
export function messageOf(error: unknown): string {
  try {
    // If a host has several addresses, a failed connection has one error for each, and no message of its own.
    // DNS can rotate the addresses, so they are sorted to keep a status stable.
    if (error instanceof AggregateError && error.message === "") {
      return error.errors.map(messageOf).sort().join(", ");
    }
    return String(error instanceof Error ? error.message : error);
  } catch {
    return "unprintable error";
  }
}

/** Ends text with a period. It is not capitalized, because it may quote a server or start with a field name. */
export function sentence(text: string): string {
  return /[.;!?]$/.test(text) ? text : `${text}.`;
}

/** Quotes, escapes and truncates a value for use in a message. */
export function quote(value: string): string {
  return escapeUnsafe(JSON.stringify(value.length > 80 ? `${truncateText(value, 80)}…` : value));
}

/** Formats a list of IDs for a message. Shows at most three. */
export function quoteAll(ids: readonly string[]): string {
  const shown = ids.toSorted().slice(0, 3).map(quote).join(", ");
  return ids.length > 3 ? `${shown} and ${ids.length - 3} more` : shown;
}

/** Returns a text as one word for a POSIX shell, in quotes if it needs them. */
export function shellWord(text: string): string {
  return /^[\w.,/:=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
