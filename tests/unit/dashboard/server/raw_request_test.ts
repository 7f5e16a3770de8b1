/**
 * Tests the HTTP server with raw and malformed requests.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { viewOf } from "../../../support/fleet_view.ts";
import { rawGet, sendRaw, serveView } from "../../../support/operator_server.ts";

function statuses(text: string): number[] {
  return [...text.matchAll(/^HTTP\/1\.1 (\d+)/gm)].map(([, status]) => Number(status));
}

/** Sends a GET request to a new server, and returns the status of the response. */
async function statusOf(target: string, host: string): Promise<number | undefined> {
  await using server = serveView({ view: viewOf(() => []) });
  return statuses(await rawGet(server.url, target, host))[0];
}

Deno.test("an ambiguous Host header does not pass as a loopback host name", async () => {
  for (const host of ["evil.example/@127.0.0.1", "evil.example#@127.0.0.1", "me@127.0.0.1"]) {
    assertEquals(await statusOf("/api/fleet", host), 421, host);
  }
  assertEquals(await statusOf("/api/fleet", "127.0.0.1\r\nHost: evil.example"), 400);
  assertEquals(await statusOf("http://127.0.0.1/api/fleet", "evil.example"), 421);
});

Deno.test("returns 404 for embedded hosts and malformed paths", async () => {
  const hosts = ["//evil.example/healthz", "/\\evil.example/healthz"];
  for (const path of [...hosts, "/%", "/%ff%fe", "/api/databases/%2e%2e/%2e%2e/x", "/api/databases/%00/x"]) {
    assertEquals(await statusOf(path, "127.0.0.1"), 404, path);
  }
});

Deno.test("a loopback listener accepts only loopback host names", async () => {
  const accepted = ["127.0.0.1", "localhost", "[::1]", "LOCALHOST:8080", "127.1.2.3:1"];
  const refused = ["evil.example", "127.0.0.1.evil.example", "localhost.evil.example", "[::2]", "10.0.0.1"];
  for (const host of accepted) assertEquals(await statusOf("/healthz", host), 200, host);
  for (const host of refused) assertEquals(await statusOf("/healthz", host), 421, host);
});

Deno.test("HEAD responses have no body and no CORS headers", async () => {
  await using server = serveView({ view: viewOf(() => []) });
  for (const path of ["/healthz", "/api/fleet", "/metrics"]) {
    const two = await sendRaw(
      server.url,
      `HEAD ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nOrigin: http://evil.example\r\n\r\n` +
        "GET /x HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n",
    );
    assertEquals(statuses(two), [200, 404], path);
    const [head = ""] = two.split("\r\n\r\n");
    assert(!/access-control/i.test(head), "cross-origin reads must not be allowed");
    assertMatch(head, /cache-control: no-store/i);
  }
});
