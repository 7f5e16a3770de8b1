/**
 * The placeholder provider for `--provider none` and for missing classes.
 *
 * @module
 */
import { type DatabaseProvider, ProviderError } from "./provider.ts";

/** The name of the placeholder provider. */
export const NO_PROVIDER = "none";

/** Creates a provider that fails every call with `message`. */
export function createNoProvider(message: string): DatabaseProvider {
  const refuse = () => Promise.reject(new ProviderError("retryable", message));
  return {
    name: NO_PROVIDER,
    info: refuse,
    get: refuse,
    list: refuse,
    create: refuse,
    modify: refuse,
    delete: refuse,
  };
}
