/**
 * What the caller passes to every method of a provider.
 *
 * @module
 */
import type { ServerOptions } from "./capabilities/servers.ts";

/** Options common to all provider calls. */
export interface CallOptions extends ServerOptions {
  /** Aborts the call. An aborted mutation fails as `unknown`, and an aborted read as `retryable`. */
  readonly signal: AbortSignal;
  /**
   * A last check that stops a replica from changing anything after it loses leadership. Mutating methods call
   * it just before sending, with no await in between. If it throws, nothing is sent and the error is
   * rethrown.
   */
  readonly beforeSend?: (() => void) | undefined;
  /**
   * The name ({@linkcode Database.identifier}) that the caller expects the database to have. If the database
   * has been renamed, a change or delete fails with a `busy` error.
   */
  readonly identifier?: string | undefined;
}
