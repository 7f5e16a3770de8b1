/**
 * Lazy asynchronous initialization.
 *
 * @module
 */

/**
 * Returns a function that calls `make` once and caches the result. After a failure, the next call retries.
 */
export function once<T>(make: () => Promise<T>): () => Promise<T> {
  let made: Promise<T> | undefined;
  return () =>
    made ??= make().catch((error: unknown) => {
      made = undefined;
      throw error;
    });
}
