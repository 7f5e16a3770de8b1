/**
 * Formats the error message of a failed command.
 *
 * @module
 */
import { maskUrls } from "../telemetry/mask.ts";

const MAX_CAUSES = 4;
/**
 * An error message can end with the same text that the message of its cause starts with. If the repeated text
 * has at least this many characters, it is printed only once.
 */
const MIN_OVERLAP = 16;

/** Formats an error and its causes on one line. Only programming errors include a stack trace. */
export function describeFailure(error: unknown): string {
  if (isBug(error)) {
    return maskUrls(`unexpected internal error, please report it: ${error.stack ?? error.message}`);
  }
  let message = "";
  let current = error;
  for (let depth = 0; current !== undefined && current !== null && depth <= MAX_CAUSES; depth++) {
    const raw = current instanceof Error ? current.message || current.name : String(current);
    const text = raw.replace(/\s+/g, " ").trim();
    message = message === "" ? text : appendCause(message, text);
    current = current instanceof Error ? current.cause : undefined;
  }
  return maskUrls(message).slice(0, 2_048);
}

/** Appends a cause to a message, omitting any text that the message already contains. */
function appendCause(message: string, cause: string): string {
  if (message.includes(cause)) return message;
  for (let length = Math.min(message.length, cause.length); length >= MIN_OVERLAP; length--) {
    if (message.endsWith(cause.slice(0, length))) return message + cause.slice(length);
  }
  return `${message}: ${cause}`;
}

/**
 * Detects programming errors. Not every TypeError is one, because `fetch` also throws them for network
 * failures.
 */
function isBug(error: unknown): error is Error {
  return error instanceof ReferenceError || error instanceof RangeError ||
    (error instanceof TypeError && error.cause === undefined &&
      /undefined|null|not a function/.test(error.message));
}
