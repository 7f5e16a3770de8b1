/**
 * Tests the HTTP server with raw and malformed requests.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { viewOf } from "../../../support/fleet_view.ts";
import { withOperatorServer } from "../../../support/operator_server.ts";
import { isHostAllowed } from "../../../../src/dashboard/server/http.ts";

/** Sends raw bytes and reads until the connection closes or the expected number of responses arrives. */
async function sendRaw(url: string, bytes: string, responseCount = 1): Promise<string> {
  const { hostname, port } = new URL(url);
  using connection = await Deno.connect({ hostname, port: Number(port) });
  await connection.write(new TextEncoder().encode(bytes));
  const buffer = new Uint8Array(65_536);
  let text = "";
  while (text.split("HTTP/1.1 ").length <= responseCount || !/\r\n\r\n/.test(text)) {
    const n = await connection.read(buffer).catch(() => null);
    if (n === null) break;
    text += new TextDecoder().decode(buffer.subarray(0, n));
  }
  return text;
}

function statuses(text: string): number[] {
  return [...text.matchAll(/^HTTP\/1\.1 (\d+)/gm)].map(([, status]) => Number(status));
}

async function withServer(work: (url: string, requests: string[]) => Promise<void>): Promise<void> {
  const requests: string[] = [];
  await withOperatorServer({
    view: viewOf(() => []),
    gate: {
      guard: (handle) => (request) => {
        requests.push(`${request.method} ${request.url}`);
        return handle(request);
      },
    },
  }, (url) => work(url, requests));
}

Deno.test("rejects an invalid Host header, request target or header size before authorization", async () => {
  await withServer(async (url, requests) => {
    const bad = [
      "GET /healthz HTTP/1.1\r\n\r\n",
      "GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\nHost: evil.example\r\n\r\n",
      "GET /healthz HTTP/1.1\r\nHost: evil.example/@127.0.0.1\r\n\r\n",
      "GET /healthz HTTP/1.1\r\nHost: evil.example#@127.0.0.1\r\n\r\n",
      "GET /healthz HTTP/1.1\r\nHost: me@127.0.0.1\r\n\r\n",
      "GET /healthz HTTP/1.1\r\nHost: 127.0.0.1:99999\r\n\r\n",
      "GET /healthz HTTP/1.1\r\nHost: \r\n\r\n",
      "GET http://127.0.0.1/healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
      "OPTIONS * HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
      "TRACE /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
      "GET /healthz HTTP/1.1\nHost 127.0.0.1\n\n",
      "GET /health\u0000z HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
      `GET /?q=${"x".repeat(40_000)} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`,
      `GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nCookie: ${"x".repeat(40_000)}\r\n\r\n`,
    ];
    for (const bytes of bad) {
      const [status, ...more] = statuses(await sendRaw(url, bytes));
      assert([400, 414, 431].includes(status ?? 0), `${status}: ${bytes.slice(0, 80)}`);
      assertEquals(more, []);
    }
    assertEquals(requests, []);
  });
});

Deno.test("never handles a request smuggled in or after a body", async () => {
  await withServer(async (url, requests) => {
    const hidden = "GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";
    const heads = [
      `POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${hidden.length}\r\n\r\n`,
      `GET /x HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${hidden.length}\r\n\r\n`,
      `GET /x HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 0\r\nContent-Length: 5\r\n\r\n`,
      "GET /x HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
      "GET /x HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
      "GET /x HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: xchunked\r\n\r\n",
      "GET /x HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding : chunked\r\n\r\n0\r\n\r\n",
    ];
    for (const head of heads) {
      const response = await sendRaw(url, head + hidden + hidden, 9);
      assert(statuses(response).length <= 1, `${statuses(response)}: ${head}`);
      assert(!statuses(response).includes(200), head);
    }
    assertEquals(requests.filter((request) => request.includes("healthz")), []);
  });
});

Deno.test("returns 404 for path traversal, embedded hosts and percent-encoded route names", async () => {
  await withServer(async (url, requests) => {
    for (
      const path of [
        "//evil.example/healthz",
        "/\\evil.example/healthz",
        "/%",
        "/%6detrics",
        "/%68ealthz",
        "/api/%73tream",
        "/%ff%fe",
        "/api/databases/%2e%2e/%2e%2e/x",
        "/api/databases/%00/x",
        "/../../etc/passwd",
        "/assets/..%2f..%2fdeno.json",
        "/api/%2e%2e%2f",
      ]
    ) {
      const response = await sendRaw(url, `GET ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`);
      assertEquals(statuses(response), [404], path);
    }
    assert(requests.every((request) => request.startsWith("GET http://127.0.0.1/")), requests.join("\n"));
  });
});

Deno.test("a loopback listener accepts only loopback host names", async () => {
  await withServer(async (url) => {
    for (const host of ["127.0.0.1", "localhost", "[::1]", "LOCALHOST:8080", "127.1.2.3:1"]) {
      assertEquals(
        statuses(await sendRaw(url, `GET /healthz HTTP/1.1\r\nHost: ${host}\r\n\r\n`)),
        [200],
        host,
      );
    }
    for (
      const host of ["evil.example", "127.0.0.1.evil.example", "localhost.evil.example", "[::2]", "10.0.0.1"]
    ) {
      assertEquals(
        statuses(await sendRaw(url, `GET /healthz HTTP/1.1\r\nHost: ${host}\r\n\r\n`)),
        [421],
        host,
      );
    }
  });
});

Deno.test("HEAD responses have no body and no CORS headers", async () => {
  await withServer(async (url) => {
    for (const path of ["/healthz", "/api/fleet", "/metrics", "/api/stream"]) {
      const two = await sendRaw(
        url,
        `HEAD ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nOrigin: http://evil.example\r\n\r\n` +
          "GET /x HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
        2,
      );
      assertEquals(statuses(two), [200, 404], path);
      const [head = ""] = two.split("\r\n\r\n");
      assert(!/access-control/i.test(head), "cross-origin reads must not be allowed");
      assertMatch(head, /cache-control: no-store/i);
    }
  });
});

Deno.test("sends each authentication challenge on its own header line", async () => {
  await withOperatorServer({
    view: viewOf(() => []),
    gate: {
      guard: () => () => {
        const headers = new Headers();
        headers.append("www-authenticate", 'Bearer realm="x"');
        headers.append("www-authenticate", 'Basic realm="x, y"');
        return Promise.resolve(new Response("no\n", { status: 401, headers }));
      },
    },
  }, async (url) => {
    const response = await sendRaw(url, "GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
    assertEquals([...response.matchAll(/^www-authenticate: (\w+)/gim)].map(([, scheme]) => scheme), [
      "Bearer",
      "Basic",
    ]);
  });
});

Deno.test("an invalid response header is reported and closes only that connection", async () => {
  const errors: unknown[] = [];
  await withOperatorServer({
    view: viewOf(() => []),
    onError: (error) => void errors.push(error),
    gate: {
      guard: (handle) => async (request) => {
        const response = await handle(request);
        if (request.url.endsWith("/x")) response.headers.set("x-odd", "\u0001");
        return response;
      },
    },
  }, async (url) => {
    assertEquals(await sendRaw(url, "GET /x HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"), "");
    assertEquals(errors.length, 1);
    assertEquals(statuses(await sendRaw(url, "GET /y HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")), [404]);
  });
});

Deno.test("a wildcard listener requires a loopback host name only for unauthenticated port-forwards", () => {
  const listen = { hostname: "0.0.0.0", port: 8080 };
  assert(!isHostAllowed("evil.example", "127.0.0.1", { listen }));
  assert(isHostAllowed("localhost", "127.0.0.1", { listen }));
  assert(isHostAllowed("databases.example", "10.0.0.7", { listen }));
  // With authentication, any host name is allowed. A DNS rebinding attack then fails anyway, because the
  // browser does not send the dashboard's credentials to the attacker's host name.
  assert(isHostAllowed("databases.example", "127.0.0.1", { listen, gate: { guard: (handle) => handle } }));
});
