/**
 * Adapts Node's HTTP server to `Request` and `Response`, with strict request validation and backpressure.
 *
 * Hono's Node adapter is not used because it does not apply these Host header and request target checks.
 *
 * @module
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { aborted } from "../../util/wait.ts";

/**
 * Matches a host with an optional port. It excludes characters that would start user info, a path or a query.
 */
const HOST = /^(?:\[[\da-f:.]{2,45}\]|[\w.-]{1,253})(?::\d{1,5})?$/i;

/** Converts a Node request to a `Request` without a body. Returns undefined if the request is malformed. */
export function toRequest(
  message: IncomingMessage,
  scheme: "http" | "https",
  signal: AbortSignal,
): Request | undefined {
  const { url: target = "", method = "", headers, headersDistinct } = message;
  const host = headers.host ?? "";
  // Reject a request with two Host headers, or with a full URL in place of the path. A proxy and this server
  // could disagree about which host such a request is for.
  if (!target.startsWith("/") || !HOST.test(host) || headersDistinct.host?.length !== 1) return undefined;
  try {
    const requestHeaders = new Headers();
    for (const [name, value] of Object.entries(headers)) {
      if (typeof value === "string") requestHeaders.set(name, value);
    }
    return new Request(`${scheme}://${host}${target}`, { method, headers: requestHeaders, signal });
  } catch {
    return undefined; // `Request` rejects some input, such as the TRACE method or a port above 65535.
  }
}

/**
 * Whether a request has a body. The server never reads bodies, so it closes such a connection after the
 * response. Otherwise the body could be mistaken for another request (request smuggling).
 */
export function hasBody({ headers }: IncomingMessage): boolean {
  return (headers["content-length"] ?? "0") !== "0" || headers["transfer-encoding"] !== undefined;
}

/**
 * Writes a response. Resolves when the `closed` signal reports that the response was delivered or the client
 * disconnected. Rejects if the headers are invalid.
 */
export async function writeResponse(
  response: Response,
  message: IncomingMessage,
  outgoing: ServerResponse,
  closed: AbortSignal,
): Promise<void> {
  if (closed.aborted) return await response.body?.cancel().catch(() => {});
  const whenClosed = aborted(closed);
  const headers: Record<string, string | string[]> = Object.fromEntries(response.headers);
  // Browsers expect one challenge per header line, but `Headers` joins repeated values with commas.
  headers["www-authenticate"] &&= response.headers.get("www-authenticate")!.split(/, (?=Basic )/);
  if (hasBody(message)) headers["connection"] = "close";
  outgoing.writeHead(response.status, headers);
  const reader = response.body?.getReader();
  if (reader === undefined || message.method === "HEAD") {
    await reader?.cancel().catch(() => {});
    outgoing.end();
    return await whenClosed;
  }
  // Writing waits for the `drain` event, which never fires if the client stops reading. End that wait also
  // when the body stream fails or the connection closes.
  let ended = false;
  let wake = () => {};
  const end = () => {
    ended = true;
    wake();
  };
  reader.closed.then(end, end);
  outgoing.on("drain", () => wake());
  void whenClosed.then(end).then(() => reader.cancel()).catch(() => {}); // The read loop handles body errors.
  try {
    while (!outgoing.destroyed) {
      const { done, value } = await reader.read();
      if (done) break;
      if (!outgoing.write(value) && !ended) await new Promise<void>((resolve) => wake = resolve);
    }
    outgoing.end();
  } catch {
    outgoing.destroy(); // Abort the connection so that the client does not accept a truncated body.
  }
  await whenClosed;
}
