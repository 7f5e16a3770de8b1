/** HTTP requests from a chosen source address. @module */
import { get } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";

/** Sends a GET request from `localAddress`. */
export function getFrom(
  localAddress: string,
  url: string,
  headers: Record<string, string> = {},
): Promise<{ readonly status: number | undefined; readonly body: string }> {
  const { hostname, port } = new URL(url);
  const createConnection = () => connect({ host: hostname, port: Number(port), localAddress });
  return new Promise((resolve, reject) => {
    get(url, { headers, createConnection }, (response) => {
      text(response).then((body) => resolve({ status: response.statusCode, body }), reject);
    }).on("error", reject);
  });
}

/**
 * A source address that the operator's HTTP server must treat as remote, although it is on loopback: an Istio
 * sidecar forwards outside traffic from this address. On Linux, tests can bind to it without any setup.
 */
export const REMOTE_PEER = "127.0.0.6";
