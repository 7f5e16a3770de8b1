/**
 * An HTTP transport that sends each mutation at most once.
 *
 * Deno 2.9's `fetch` silently resends a request, even a POST, if a reused connection closes before the
 * response. That could create a duplicate database, so each mutation uses a new connection.
 *
 * @module
 */
import { messageOf } from "../util/text.ts";

/** The part of `fetch` that providers use. */
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** Separate `fetch` functions for reads and mutations. */
export interface Transport {
  /** For reads: connections are reused, and a request may be sent again. */
  readonly read: Fetch;
  /** For mutations: each request is sent at most once. */
  readonly mutate: Fetch;
}

/** Creates the transport. If `custom` is given, it sends all requests, so it must never retry a mutation. */
export function createTransport(custom?: Fetch): Transport {
  if (custom !== undefined) return { read: custom, mutate: custom };
  const pooled = Deno.createHttpClient({});
  // HTTP/2 is disabled because it always reuses its connection.
  const single = Deno.createHttpClient({ poolMaxIdlePerHost: 0, http2: false });
  return {
    read: (url, init) => fetch(url, { ...init, client: pooled } as RequestInit),
    mutate: (url, init) => fetch(url, { ...init, client: single } as RequestInit),
  };
}

/** Returns true if `fetch` failed while connecting, so the request was certainly not sent. */
export function neverConnected(error: unknown): boolean {
  for (let e = error, depth = 0; e instanceof Error && depth < 5; e = e.cause, depth++) {
    if (/client error \(Connect\)/.test(e.message)) return true; // Covers DNS, TCP and TLS failures.
    if ("code" in e && (e.code === "ECONNREFUSED" || e.code === "ENOTFOUND")) return true;
  }
  return false;
}

/** Returns the message of an error's root cause. It may contain URLs. */
export function innermostReason(error: unknown): string {
  let innermost = error;
  for (let depth = 0; innermost instanceof Error && innermost.cause instanceof Error && depth < 5; depth++) {
    innermost = innermost.cause;
  }
  return innermost instanceof Error ? messageOf(innermost) : "unknown error";
}

/**
 * Returns why the connection of a `fetch` failed, or `undefined` for any other error, which could quote a header.
 * The text omits the URL, the local port and the time of a certificate's check, so it is the same on each attempt.
 */
export function connectionFailure(error: unknown): string | undefined {
  const reason = /: client error \(\w+\): (.+)/.exec(innermostReason(error))?.[1];
  return reason?.replace(/: verification time .*/, "");
}
