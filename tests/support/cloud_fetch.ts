/**
 * Connects the `http` provider to a cloud API in the same process.
 *
 * @module
 */
import { ConnectionLostError } from "../../src/providers/http/protocol.ts";
import type { CloudHandler } from "../../src/providers/simulated/server.ts";

/**
 * Creates a `fetch` that calls `handler` without a socket. Like the real one, it throws `TypeError` on a lost
 * connection.
 */
export function createCloudFetch(
  handler: CloudHandler,
): (url: string, init: RequestInit) => Promise<Response> {
  return async (url, init) => {
    const signal = init.signal ?? undefined;
    signal?.throwIfAborted();
    try {
      return await handler(new Request(url, init), signal);
    } catch (cause) {
      if (signal?.aborted) throw signal.reason;
      if (cause instanceof ConnectionLostError) throw new TypeError(cause.message, { cause });
      throw cause;
    }
  };
}
