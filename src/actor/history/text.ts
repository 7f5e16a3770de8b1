/**
 * Formats values and errors for the history, in short strings that contain no credentials.
 *
 * @module
 */
import { oneLine } from "../../resource/conditions/condition.ts";
import { maskUrls } from "../../telemetry/mask.ts";
import { messageOf } from "../../util/text.ts";

const MAX_MESSAGE_LENGTH = 400;
/** Maximum length of a value in the history. Without a limit, a tenant could fill the memory. */
const MAX_VALUE_LENGTH = 100;
const MAX_INTERNED = 2_000;

/** Returns a function that deduplicates values by key, so that equal values share one copy in memory. */
export function interner<T>(): (key: string, value: T) => T {
  const table = new Map<string, T>();
  return (key, value) => {
    if (table.size > MAX_INTERNED) table.clear();
    if (!table.has(key)) table.set(key, value);
    return table.get(key)!;
  };
}

const internText = interner<string>();

/** Joins the parts that are present. */
export function list(parts: readonly (string | false | undefined)[], separator = ", "): string {
  const text = parts.filter(Boolean).join(separator);
  return internText(text, text);
}

/** Returns an error's message, safe to store. */
export function errorText(error: unknown): string {
  return sanitize(messageOf(error), MAX_MESSAGE_LENGTH);
}

/** Formats a field's value, safe to store. */
export function valueText(value: unknown): string {
  if (value === undefined) return "unset";
  return typeof value === "string"
    ? `"${sanitize(value, MAX_VALUE_LENGTH)}"`
    : sanitize(JSON.stringify(value), MAX_VALUE_LENGTH);
}

/**
 * Masks the credentials in URLs, then truncates the text. Masking comes first, because it might not recognize
 * a URL that was cut off.
 */
function sanitize(text: string, maxLength: number): string {
  const safe = oneLine(maskUrls(text.slice(0, 4 * MAX_MESSAGE_LENGTH)));
  // Copy the string, because a V8 slice retains the whole original.
  return text.length <= maxLength ? safe : structuredClone(`${safe.slice(0, maxLength - 1)}…`);
}
