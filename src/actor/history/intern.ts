/**
 * Saves memory in the history by interning common values and truncating long strings.
 *
 * @module
 */
import { maskUrls } from "../../telemetry/mask.ts";

/** Maximum entries per table, so that arbitrary provider strings cannot grow it without bound. */
const MAX_ENTRIES = 2_000;

/** Memoizes a function of two strings. */
export function shared<T>(make: (first: string, second: string) => T): (first: string, second: string) => T {
  const table = new Map<string, Map<string, T>>();
  let size = 0;
  return (first, second) => {
    let row = table.get(first);
    let value = row?.get(second);
    if (value !== undefined) return value;
    value = make(first, second);
    if (size >= MAX_ENTRIES) return value;
    if (row === undefined) table.set(first, row = new Map());
    row.set(second, value);
    size++;
    return value;
  };
}

/** Returns a shared copy of a string. */
export const sharedText: (text: string) => string = (() => {
  const of = shared((text) => text);
  return (text: string) => of(text, "");
})();

/** Maximum stored length of a message. */
const MAX_MESSAGE = 400;

/** Redacts and then truncates a message. Truncating first could leave part of a credential unredacted. */
export function sanitizeMessage(message: string): string {
  return truncate(maskUrls(message.slice(0, 4 * MAX_MESSAGE)), MAX_MESSAGE);
}

/** Truncates a string and appends an ellipsis if it is too long. */
export function truncate(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  // Copy the string, because a V8 slice retains the whole original.
  return JSON.parse(JSON.stringify(`${text.slice(0, maxLength - 1)}…`));
}
