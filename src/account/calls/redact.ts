/**
 * Removes passwords from provider errors before they reach logs, conditions or Events.
 *
 * @module
 */
import { ProviderError } from "../../providers/provider.ts";

/** Returns the error with the password replaced by a placeholder. */
export function redactPassword(error: unknown, password: string | undefined): unknown {
  if (!(error instanceof Error) || password === undefined || !error.message.includes(password)) return error;
  const message = error.message.replaceAll(password, "[password]");
  if (!(error instanceof ProviderError)) return new Error(message);
  const { code, retryAfterMs, retryByField } = error;
  return new ProviderError(error.errorClass, message, {
    ...(code === undefined ? {} : { code: code.replaceAll(password, "[password]") }),
    retryAfterMs,
    retryByField,
  });
}
