/**
 * A TCP server that replies with scripted bytes, for testing malformed HTTP.
 *
 * @module
 */
import { delay } from "@std/async";
import { writeAll } from "../../support/fault_proxy.ts";

/** A database as a cloud API returns it. */
export const DATABASE = {
  id: "db-1",
  name: "o",
  engine: "postgres",
  version: "14",
  sizeGb: 1,
  state: "Available",
  endpoint: "h:1",
  tags: { t: "1" },
  createdAt: "2026-01-01T00:00:00Z",
  updatedAt: "2026-01-01T00:00:00Z",
};

export interface RawResponse {
  readonly bytes?: string;
  /** What to do with the connection after sending. @default "keep" */
  readonly then?: "keep" | "close";
  /** Sends one byte at a time, this many milliseconds apart. */
  readonly dripMs?: number;
}

/** Starts a server on a free port. `requests` holds the text of each request that it has received. */
export function serveRaw(respond: () => RawResponse) {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const requests: string[] = [];
  const connections = new Set<Deno.TcpConn>();
  const work = new Set<Promise<void>>();

  async function serve(connection: Deno.TcpConn): Promise<void> {
    const buffer = new Uint8Array(65_536);
    let text = "";
    for (;;) {
      const size = await connection.read(buffer);
      if (size === null) return;
      text += new TextDecoder().decode(buffer.subarray(0, size));
      const head = text.indexOf("\r\n\r\n");
      const length = Number(/content-length: (\d+)/i.exec(text)?.[1] ?? 0);
      if (head < 0 || text.length < head + 4 + length) continue;
      requests.push(text);
      text = "";
      const { bytes = "", then = "keep", dripMs } = respond();
      const data = new TextEncoder().encode(bytes);
      if (dripMs === undefined) await writeAll(connection, data);
      else {
        for (const byte of data) {
          await writeAll(connection, Uint8Array.of(byte));
          await delay(dripMs);
        }
      }
      if (then === "close") return;
    }
  }

  const accept = (async () => {
    for await (const connection of listener) {
      connections.add(connection);
      const done = serve(connection).catch(() => {}) // The connection was closed.
        .finally(() => {
          connections.delete(connection);
          work.delete(done);
          try {
            connection.close();
          } catch { /* Already closed. */ }
        });
      work.add(done);
    }
  })();

  return {
    url: `http://127.0.0.1:${listener.addr.port}`,
    requests,
    async [Symbol.asyncDispose]() {
      listener.close();
      for (const connection of connections) connection.close();
      await accept;
      await Promise.all(work);
    },
  };
}

/** Builds an HTTP response. `length` can differ from the real body length. */
export function http(
  status: number,
  body: string,
  headers: Record<string, string> = {},
  length = new TextEncoder().encode(body).length,
): string {
  const lines = Object.entries({
    "content-type": "application/json",
    "content-length": String(length),
    ...headers,
  });
  return `HTTP/1.1 ${status} X\r\n${lines.map(([k, v]) => `${k}: ${v}\r\n`).join("")}\r\n${body}`;
}
