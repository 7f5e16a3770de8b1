/**
 * A provider that fails every call. It is used for `--provider none`, and for an ExternalDatabaseClass that
 * does not exist.
 *
 * @module
 */
import { type DatabaseProvider, ProviderError } from "./provider.ts";

/** The name of the provider that fails every call. */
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
