/**
 * Tests the limits that protect the HTTP server from slow or abusive clients.
 *
 * @module
 */
import { assert, assertEquals, assertRejects } from "@std/assert";
import type { Clock } from "../../../../src/util/clock.ts";
import {
  IDLE_TIMEOUT_MS,
  MAX_CONNECTIONS,
  RESPONSE_TIMEOUT_MS,
} from "../../../../src/dashboard/server/connections.ts";
import {
  MAX_CONCURRENT_RESPONSES,
  type OperatorServer,
  type ServeOperatorOptions,
} from "../../../../src/dashboard/server/http.ts";
import { eventually } from "../../../support/eventually.ts";
import { viewOf } from "../../../support/fleet_view.ts";
import { ManualClock, settle } from "../../../support/manual_clock.ts";
import { selfSigned } from "../../../support/self_signed.ts";
import { serveView } from "../../../support/operator_server.ts";
import { CpuThrottle } from "../../../../src/dashboard/server/cpu_throttle.ts";

/** Larger than the send and receive buffers of a socket combined. */
const BIG = "x".repeat(16_000_000);

interface Fixture {
  readonly server: OperatorServer & { readonly url: string };
  readonly clock: ManualClock;
  /** Opens a connection and sends `text` without reading the response. */
  open(text?: string): Promise<Deno.TcpConn>;
}

async function withServer(
  work: (withServer: Fixture) => Promise<void>,
  options: Partial<ServeOperatorOptions> & { readonly clock?: Clock } = {},
): Promise<void> {
  const clock = new ManualClock();
  const server = await serveView({
    clock,
    view: viewOf(() => [], () => [{ id: BIG } as never]),
    metrics: { render: () => Promise.resolve("up 1\n"), contentType: "text/plain" },
    ...options,
  });
  const connections: Deno.TcpConn[] = [];
  try {
    await work({
      server,
      clock,
      async open(text = "") {
        const connection = await Deno.connect({ hostname: "127.0.0.1", port: server.address.port });
        connections.push(connection);
        await connection.write(new TextEncoder().encode(text));
        return connection;
      },
    });
  } finally {
    for (const connection of connections) connection.close();
    await server.close();
  }
}

function get(path: string): string {
  return `GET ${path} HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n`;
}

/**
 * A fake authentication check that allows every request, but delays requests for `path` until `end` resolves.
 */
class BlockingGate {
  held = 0;
  released = 0;
  readonly end = Promise.withResolvers<void>();

  constructor(private readonly path = "/held") {}

  guard(handle: (request: Request) => Promise<Response>): (request: Request) => Promise<Response> {
    return async (request) => {
      if (!request.url.endsWith(this.path)) return await handle(request);
      this.held++;
      await this.end.promise;
      const response = await handle(request);
      this.released++;
      return response;
    };
  }
}

/** Returns the status code of a GET on a new connection. */
async function status(url: string, path: string): Promise<number> {
  using client = Deno.createHttpClient({ poolMaxIdlePerHost: 0 });
  const response = await fetch(url + path, { client } as RequestInit);
  await response.body?.cancel();
  return response.status;
}

/** Reads until the server closes the connection. */
async function readToEnd(connection: Deno.TcpConn): Promise<string> {
  const text: string[] = [];
  const decoder = new TextDecoder();
  const buffer = new Uint8Array(65_536);
  while (true) {
    const n = await connection.read(buffer).catch(() => null); // The connection was reset.
    if (n === null) return text.join("");
    text.push(decoder.decode(buffer.subarray(0, n), { stream: true }));
  }
}

Deno.test("limits a connection flood and still serves probes and metrics", async () => {
  await withServer(async ({ server, open }) => {
    for (let i = 0; i < MAX_CONNECTIONS + 200; i++) await open(i % 2 === 0 ? "" : "GET / HT");
    for (const path of ["/healthz", "/readyz", "/metrics"]) assertEquals(await status(server.url, path), 200);
    assert(server.connections <= MAX_CONNECTIONS, `${server.connections} are open`);
  });
});

Deno.test("evicts idle connections first, then the oldest request, and keeps event streams", async () => {
  const gate = new BlockingGate();
  await withServer(async ({ server, open }) => {
    await open(get("/api/stream"));
    await eventually("the stream is open", () => server.streams === 1);
    const first = await open(get("/held"));
    await eventually("the first request is blocked", () => gate.held === 1);
    const idle = await open();
    for (let i = 3; i <= MAX_CONNECTIONS; i++) await open(get("/held"));
    assertEquals(await readToEnd(idle), "");
    await eventually("all requests are blocked", () => gate.held === MAX_CONNECTIONS - 1);
    assertEquals(server.connections, MAX_CONNECTIONS);
    assertEquals(await status(server.url, "/healthz"), 200);
    assertEquals([await readToEnd(first), server.streams], ["", 1]);
    gate.end.resolve();
  }, { gate });
});

Deno.test("closes idle connections, including those that send a request very slowly", async () => {
  await withServer(async ({ server, clock, open }) => {
    const silent = await open();
    const trickles = await open("GET / HTTP/1.1\r\n");
    const completed = await open(get("/healthz"));
    await completed.read(new Uint8Array(1_000));
    await eventually("all connections are accepted", () => server.connections === 3);
    for (let i = 0; i < 5; i++) {
      await clock.advance(IDLE_TIMEOUT_MS / 6);
      await trickles.write(new TextEncoder().encode("x"));
    }
    assertEquals(server.connections, 3);
    await clock.advance(IDLE_TIMEOUT_MS / 6 + 1);
    assertEquals([await readToEnd(silent), await readToEnd(trickles), await readToEnd(completed)], [
      "",
      "",
      "",
    ]);
    assertEquals([server.connections, clock.pending], [0, 0]);
  });
});

Deno.test("closes a connection that never starts the TLS handshake", async () => {
  const clock = new ManualClock();
  const pair = await selfSigned("one", clock.now());
  await withServer(async ({ server, open }) => {
    const silent = await open();
    await eventually("the connection is accepted", () => server.connections === 1);
    await clock.advance(IDLE_TIMEOUT_MS + 1);
    assertEquals([await readToEnd(silent), server.connections], ["", 0]);
  }, { clock, keyPair: { ...pair, expiresAt: 0 } });
});

Deno.test("aborts a response that the client reads too slowly", async () => {
  await withServer(async ({ server, clock, open }) => {
    const slow = await open(get("/api/orphans"));
    assertEquals(await slow.read(new Uint8Array(1)), 1);
    for (let i = 0; i < 9; i++) {
      await clock.advance(RESPONSE_TIMEOUT_MS / 10);
      assertEquals(await slow.read(new Uint8Array(1)), 1, "the connection is still open");
    }
    assertEquals(server.connections, 1);
    await clock.advance(RESPONSE_TIMEOUT_MS / 10 + 1);
    assertEquals([server.connections, clock.pending], [0, 0]);
    assert((await readToEnd(slow)).length < BIG.length, "the body is incomplete");
  });
});

Deno.test("limits concurrent responses, except for probes, metrics and event streams", async () => {
  await withServer(async ({ server, clock, open }) => {
    for (let i = 0; i < MAX_CONCURRENT_RESPONSES; i++) {
      const slow = await open(get("/api/orphans"));
      await slow.read(new Uint8Array(1));
    }
    const refused = await fetch(`${server.url}/api/fleet`);
    assertEquals([refused.status, refused.headers.get("retry-after")], [503, "1"]);
    await refused.body?.cancel();
    for (const path of ["/healthz", "/metrics", "/api/stream"]) {
      assertEquals(await status(server.url, path), 200);
    }
    await clock.advance(RESPONSE_TIMEOUT_MS + 1);
    await eventually(
      "requests are accepted again",
      async () => await status(server.url, "/api/fleet") === 200,
    );
  });
});

Deno.test("closes a connection that pipelines too many requests", async () => {
  const gate = new BlockingGate();
  await withServer(async ({ server, open }) => {
    const connection = await open(get("/held").repeat(500));
    assertEquals(await readToEnd(connection), "");
    assertEquals([gate.held, server.connections], [16, 0]);
    gate.end.resolve();
  }, { gate });
});

Deno.test("expensive API requests use at most half of the event loop", async () => {
  const took = 40;
  let handled = 0;
  const clock = new ManualClock();
  const rows = () => {
    handled++;
    clock.freeze(took);
    return [];
  };
  await withServer(async ({ server }) => {
    const all = Array.from({ length: 3 }, () => status(server.url, "/api/databases"));
    await eventually("the first request is handled", () => handled === 1);
    assertEquals(await status(server.url, "/healthz"), 200);
    assertEquals(handled, 1, "the second request waits");
    while (handled < 3) await clock.advance(took);
    assertEquals(await Promise.all(all), [200, 200, 200]);
  }, { clock, view: { ...viewOf(() => []), rows } });
});

Deno.test("closes the connection of a failed event stream even if the client is not reading", async () => {
  let source: ReadableStreamDefaultController<Uint8Array> | undefined;
  await withServer(async ({ server, open }) => {
    const silent = await open(get("/api/stream"));
    await silent.read(new Uint8Array(1));
    await eventually("the stream is blocked", () => (source?.desiredSize ?? 0) < 0);
    source?.error(new Error("stream failed"));
    await eventually("the connection is closed", () => server.connections === 0);
    assert(!(await readToEnd(silent)).endsWith("0\r\n\r\n"), "the response has no final chunk");
  }, {
    gate: {
      guard: () => () =>
        Promise.resolve(
          new Response(
            new ReadableStream<Uint8Array>({
              start: (controller) => {
                source = controller;
                for (let i = 0; i < 16; i++) {
                  controller.enqueue(new TextEncoder().encode(BIG.slice(0, 1_000_000)));
                }
              },
            }),
            { headers: { "content-type": "text/event-stream" } },
          ),
        ),
    },
  });
});

Deno.test("releases the event stream of a client that disconnected during authorization", async () => {
  const gate = new BlockingGate("/api/stream");
  await withServer(async ({ server }) => {
    const connection = await Deno.connect({ hostname: "127.0.0.1", port: server.address.port });
    await connection.write(new TextEncoder().encode(get("/api/stream")));
    await eventually("the request is blocked", () => gate.held === 1);
    connection.close();
    await eventually("the connection is closed", () => server.connections === 0);
    gate.end.resolve();
    await eventually("the stream is created", () => gate.released === 1);
    await eventually("the stream is released", () => server.streams === 0);
  }, { gate });
});

Deno.test("the CPU throttle pauses after each task for as long as the task took", async () => {
  const clock = new ManualClock({ monotonic: 0 });
  const share = new CpuThrottle(clock);
  const begun: number[] = [];
  const all = Array.from({ length: 3 }, () =>
    share.run(() => {
      begun.push(clock.monotonic());
      clock.freeze(40); // Simulate blocking work.
    }));
  await settle();
  assertEquals(begun, [0]);
  await clock.advance(39);
  assertEquals(begun, [0]);
  await clock.advance(1);
  assertEquals(begun, [0, 80]);
  await clock.advance(40);
  assertEquals(begun, [0, 80, 160]);
  await Promise.all(all);
});

Deno.test("the CPU throttle continues after a failure and does not delay fast tasks", async () => {
  const clock = new ManualClock();
  const share = new CpuThrottle(clock);
  await assertRejects(() => share.run(() => Promise.reject(new Error("no"))), Error, "no");
  assertEquals(await Promise.all([1, 2, 3].map((n) => share.run(() => n))), [1, 2, 3]);
  assertEquals(clock.pending, 0);
});
