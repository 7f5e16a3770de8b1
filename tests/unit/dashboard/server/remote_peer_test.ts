import { assertEquals, assertStringIncludes } from "@std/assert";
import { viewOf } from "../../../support/fleet_view.ts";
import { getFrom, REMOTE_PEER } from "../../../support/peer.ts";
import { whileServed } from "../../../support/served.ts";

const options = { view: viewOf(() => []), ready: () => ({ ready: false, reasons: ["db.internal:5432"] }) };
const linux = { ignore: Deno.build.os !== "linux" };

Deno.test("without authentication, a remote peer reads only probe results and metrics", linux, async () => {
  await whileServed(options, async (url) => {
    const spoofed = { host: "localhost", "x-forwarded-for": "127.0.0.1", forwarded: "for=127.0.0.1" };
    for (const path of ["/", "/plain", "/api/fleet", "/api/orphans", "/api/stream", "/api/databases/a/b"]) {
      assertEquals((await getFrom(REMOTE_PEER, url + path, spoofed)).status, 403, path);
    }
    assertEquals((await getFrom(REMOTE_PEER, `${url}/metrics`)).status, 200);
    assertEquals(await getFrom(REMOTE_PEER, `${url}/readyz`), { status: 503, body: "not ok\n" });
    assertStringIncludes((await getFrom("127.0.0.1", `${url}/readyz`)).body, "db.internal");
  });
});

Deno.test("an authorized remote peer reads the dashboard API", linux, async () => {
  await whileServed({ ...options, gate: { guard: (handle) => handle } }, async (url) => {
    assertEquals((await getFrom(REMOTE_PEER, `${url}/api/fleet`)).status, 200);
    assertEquals((await getFrom(REMOTE_PEER, `${url}/readyz`)).body, "not ok\n");
  });
});
