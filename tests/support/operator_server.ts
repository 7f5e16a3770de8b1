/**
 * Runs the operator's HTTP server on loopback.
 *
 * @module
 */
import { systemClock } from "../../src/util/clock.ts";
import { serveOperator, type ServeOperatorOptions } from "../../src/dashboard/server/http.ts";
import { createMetrics } from "../../src/telemetry/prometheus.ts";

/** Starts a server on a free port. By default it is healthy, ready and uses the system clock. */
export function serveView(
  options: Pick<ServeOperatorOptions, "view"> & Partial<ServeOperatorOptions>,
) {
  const server = serveOperator({
    listen: { hostname: "127.0.0.1", port: 0 },
    clock: systemClock,
    health: () => ({ healthy: true, reasons: [] }),
    ready: () => ({ ready: true, reasons: [] }),
    metrics: createMetrics(),
    ...options,
  });
  const url = `http://127.0.0.1:${server.address.port}`;
  return Object.assign(server, { url, [Symbol.asyncDispose]: () => server.close() });
}

/**
 * Sends a GET with exactly the given path and headers, which `fetch` would normalize. The body of the
 * returned Response is the raw HTTP response, including the status line and headers.
 */
export async function rawGet(
  url: string,
  path: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<Response> {
  const { hostname, port } = new URL(url);
  const connection = await Deno.connect({ hostname, port: Number(port) });
  const lines = Object.entries({ Host: hostname, ...headers, Connection: "close" })
    .map(([name, value]) => `${name}: ${value}\r\n`);
  await connection.write(new TextEncoder().encode(`GET ${path} HTTP/1.1\r\n${lines.join("")}\r\n`));
  return new Response(connection.readable);
}
