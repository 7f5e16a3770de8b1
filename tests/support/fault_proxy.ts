/**
 * A loopback TCP proxy that stalls or drops connections, either on demand or at a chosen request.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { delay } from "@std/async";

/** Whether to forward a request normally, or to disconnect before or after the server handles it. */
export type Cut = "pass" | "before" | "after";

/** Decodes the first message in a client's bytes. Returns `undefined` if the message is incomplete. */
export type Protocol<R> = (bytes: Buffer) => { length: number; request?: R | undefined } | undefined;

/** The SQL of prepared statements. The operator derives their names from the SQL, so all connections can share it. */
const prepared = new Map<string | undefined, string | undefined>();

/** Decodes the SQL of PostgreSQL queries. A prepared statement counts each time that it is bound. */
export const postgresProtocol: Protocol<string> = (bytes) => {
  if (bytes.length < 5) return undefined;
  // The startup message has no type byte, so it begins with the zero high byte of its length.
  const length = bytes[0] === 0 ? bytes.readInt32BE(0) : 1 + bytes.readInt32BE(1);
  if (bytes.length < length) return undefined;
  const [first, second] = bytes.toString("utf8", 5, length).split("\0");
  const type = bytes.toString("ascii", 0, 1);
  if (type !== "P" || first === "") {
    return { length, request: { Q: first, P: second, B: prepared.get(second) }[type] };
  }
  prepared.set(first, second);
  return { length };
};

/** Decodes the SQL of MySQL COM_QUERY packets. */
export const mysqlProtocol: Protocol<string> = (bytes) => {
  if (bytes.length < 4) return undefined;
  const length = 4 + bytes.readUIntLE(0, 3);
  if (bytes.length < length) return undefined;
  if (bytes[3] !== 0 || bytes[4] !== 3) return { length };
  // On MySQL, two bytes for an empty list of query attributes precede the text.
  return { length, request: bytes.toString("utf8", bytes[5] === 0 ? 7 : 5, length) };
};

export interface AwsRequest {
  readonly action: string;
  readonly mutates: boolean;
  readonly parameters: URLSearchParams;
  /** The access key that signed the request. */
  readonly keyId: string | undefined;
}

/** Decodes HTTP requests of the AWS query protocol. */
export const awsProtocol: Protocol<AwsRequest> = (bytes) => {
  const end = bytes.indexOf("\r\n\r\n");
  if (end < 0) return undefined;
  const headers = bytes.toString("utf8", 0, end);
  const length = end + 4 + Number(/^content-length: *(\d+)/im.exec(headers)?.[1] ?? 0);
  if (bytes.length < length) return undefined;
  const parameters = new URLSearchParams(bytes.toString("utf8", end + 4, length));
  const action = parameters.get("Action") ?? "";
  const mutates = !/^(Describe|List|Get|AssumeRole)/.test(action);
  return { length, request: { action, mutates, parameters, keyId: /Credential=(\w+)/.exec(headers)?.[1] } };
};

interface Connection {
  held?: Promise<void>;
  close(): void;
}

/** A TCP proxy to port `target`. Faults at a specific request need a `protocol` that decodes the requests. */
export class FaultProxy<R = never> {
  /** The requests that reached the server. */
  readonly requests: R[] = [];
  /** Called before each request is forwarded. */
  cut: (request: R) => Cut = () => "pass";
  /** Selects requests that never get a response. `earlier` holds the connection's previous requests. */
  stall: (request: R, earlier: readonly R[]) => boolean = () => false;
  /** Returns how many milliseconds to wait before a request is forwarded. */
  delayMs: (request: R) => number = () => 0;
  /** Awaited before each request is forwarded. */
  pause: ((request: R) => Promise<void>) | undefined;

  readonly port: number;
  readonly url: string;
  readonly #listener: Deno.TcpListener;
  readonly #connections = new Set<Connection>();
  readonly #accepting: Promise<void>;

  /** Without a `port`, it listens on a free one. */
  constructor(
    public target: number,
    private readonly protocol: Protocol<R> = ({ length }) => length === 0 ? undefined : { length },
    port = 0,
  ) {
    this.#listener = Deno.listen({ hostname: "127.0.0.1", port });
    this.port = this.#listener.addr.port;
    this.url = `http://127.0.0.1:${this.port}`;
    this.#accepting = this.#accept();
  }

  /** The number of open connections. */
  get open(): number {
    return this.#connections.size;
  }

  /** Disconnects once, at the nth request from now (counting from 0). */
  cutAt(n: number, cut: Cut): void {
    this.cut = () => n-- === 0 ? cut : "pass";
  }

  /** Pauses the currently open connections until the returned function is called. */
  hold(): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    for (const connection of this.#connections) connection.held = promise;
    return resolve;
  }

  /** Drops all open connections. */
  reset(): void {
    for (const connection of this.#connections) connection.close();
  }

  async close(): Promise<void> {
    this.#listener.close();
    await this.#accepting;
    this.reset();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #accept(): Promise<void> {
    for await (const client of this.#listener) {
      await Deno.connect({ hostname: "127.0.0.1", port: this.target })
        .then((server) => this.#forward(client, server), () => client.close());
    }
  }

  #forward(client: Deno.TcpConn, server: Deno.TcpConn): void {
    const connection: Connection = {
      close: () => {
        if (!this.#connections.delete(connection)) return;
        client.close();
        server.close();
      },
    };
    this.#connections.add(connection);
    let cut: Cut = "pass";
    let stalled = false;

    const forwardRequests = async () => {
      const earlier: R[] = [];
      let bytes = Buffer.alloc(0);
      for await (const chunk of chunks(client, connection)) {
        bytes = Buffer.concat([bytes, chunk]);
        for (let message; (message = this.protocol(bytes)); bytes = bytes.subarray(message.length)) {
          const { request, length } = message;
          if (request !== undefined) {
            cut = this.cut(request);
            if (cut === "before") return;
            stalled = this.stall(request, earlier);
            earlier.push(request);
            this.requests.push(request);
            const ms = this.delayMs(request);
            if (ms > 0) await delay(ms);
            await this.pause?.(request);
          }
          await writeAll(server, bytes.subarray(0, length));
        }
      }
    };
    const forwardResponses = async () => {
      for await (const chunk of chunks(server, connection)) {
        if (cut === "after" || stalled) return;
        await writeAll(client, chunk);
      }
    };
    forwardRequests().then(connection.close, connection.close);
    forwardResponses().then(() => stalled || connection.close(), connection.close);
  }
}

async function* chunks(socket: Deno.TcpConn, connection: Connection): AsyncGenerator<Uint8Array> {
  socket.setNoDelay(true);
  const buffer = new Uint8Array(65_536);
  for (let size; (size = await socket.read(buffer)) !== null;) {
    await connection.held;
    yield buffer.subarray(0, size);
  }
}

/** Writes all of `data`, which a single `write` does not guarantee. */
export async function writeAll(socket: Deno.Conn, data: Uint8Array): Promise<void> {
  for (let at = 0; at < data.length;) at += await socket.write(data.subarray(at));
}
