/**
 * An error that needs more than one line. Line breaks in a message are escaped, because they can come from the cluster.
 *
 * @module
 */

/** An error whose `details` are printed below its message, one on each line. */
export class DetailedError extends Error {
  constructor(message: string, readonly details: readonly string[]) {
    super(message);
  }
}
