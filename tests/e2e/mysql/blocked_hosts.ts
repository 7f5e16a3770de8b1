/** Tests the operator's retries on a server that blocks an address after too many unfinished handshakes. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { assertEquals, assertStringIncludes } from "@std/assert";
import { blockWith } from "../../docs/support.ts";
import { LONG } from "../../support/long.ts";
import { CALL, classOf, failure } from "../../support/provider_calls.ts";
import { ENGINES, OPERATOR_PASSWORD, startMysql } from "../support/mysql.ts";
import { providerOn } from "./support.ts";

const GUIDE = "docs/tasks/administrator/repair.md";
const MAX_ERRORS = 3;
const BLOCKING = ["--skip-name-resolve=OFF", `--max-connect-errors=${MAX_ERRORS}`];
const NO_TLS = { mysql: "--tls-version=", mariadb: "--skip-ssl" };

/**
 * Forwards connections from 127.0.0.3, because a server never blocks 127.0.0.1. Nor does it block an address while
 * its reverse lookup gets no answer, so a machine without DNS needs 127.0.0.3 in /etc/hosts.
 */
async function startRelay(port: number) {
  const relay = createServer((client) => {
    pipeline(client, connect({ host: "127.0.0.1", port, localAddress: "127.0.0.3" }), client, () => {});
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return {
    address: `127.0.0.1:${(relay.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => void relay.close(),
  };
}

/** Fails to log in more often than the server tolerates, and returns the last error. */
async function keepFailing(url: string) {
  await using provider = providerOn(url);
  for (let attempt = 0; attempt < 3 * MAX_ERRORS; attempt++) await failure(provider.info(CALL));
  return await failure(provider.info(CALL));
}

async function assertConnects(url: string) {
  await using provider = providerOn(url);
  assertEquals(await classOf(provider.info(CALL)), "ok");
}

for (const engine of LONG ? ENGINES : ["mariadb"] as const) {
  Deno.test(`${engine}: a server that blocks addresses`, async (t) => {
    await using server = await startMysql(engine, [...BLOCKING, NO_TLS[engine]]);
    using relay = await startRelay(server.port);
    const url = (query = "") => server.url(query, relay.address);
    const wrongLogins = async () => {
      for (const right of [OPERATOR_PASSWORD, "edb_operator"]) {
        await keepFailing(url().replace(right, "wrong"));
        await assertConnects(url());
      }
    };

    await t.step("without TLS, a corrected password or user name works", wrongLogins);

    await t.step("the guide unblocks an operator that has insisted on TLS", async () => {
      assertStringIncludes((await keepFailing(url("sslmode=require"))).message, GUIDE);
      await server.sql(await blockWith(GUIDE, "@@host_cache_size"));
      await assertConnects(url());
    });

    await t.step("the operator notices that the server starts to demand TLS", async () => {
      await using provider = providerOn(url());
      await provider.info(CALL);
      await server.halt();
      await server.start([...BLOCKING, "--require-secure-transport=ON"]);
      assertEquals(await classOf(provider.info(CALL)), "ok");
    });

    await t.step("with TLS, a corrected password or user name works", wrongLogins);

    await t.step("with the guide's setting, a corrected CA works", async () => {
      assertEquals((await keepFailing(url("sslmode=verify-full"))).code, "1129");
      await server.sql(await blockWith(GUIDE, "host_cache_size = 0"));
      assertEquals((await keepFailing(url("sslmode=verify-full"))).code, "Unreachable");
      await assertConnects(url(`sslmode=verify-full&sslrootcert=${server.caFile}`));
    });
  });
}
