/**
 * Removes passwords from provider errors before they reach logs, conditions or Events.
 *
 * @module
 */
import { ProviderError } from "../../providers/provider.ts";

/**
 * A shorter password is not redacted. A tenant chose it, so it can be an ordinary word of the message, and a
 * placeholder in that word's place would reveal it. Only database servers accept such passwords, and they get only a
 * hash.
 */
const MIN_LENGTH = 16;

/** Returns the error with the password replaced by a placeholder. */
export function redactPassword(error: unknown, password = ""): unknown {
  if (!(error instanceof Error) || password.length < MIN_LENGTH || !error.message.includes(password)) {
    return error;
  }
  const message = error.message.replaceAll(password, "[password]");
  if (!(error instanceof ProviderError)) return new Error(message);
  const { code, retryAfterMs, retryByField } = error;
  return new ProviderError(error.errorClass, message, {
    ...(code === undefined ? {} : { code: code.replaceAll(password, "[password]") }),
    retryAfterMs,
    retryByField,
  });
}
