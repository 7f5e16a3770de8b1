/**
 * Counts the queries and connections that observing MySQL databases takes: `deno task tool bench/mysql.ts`.
 * Exits with 1 if the queries per page depend on the page size, or the pool exceeds its limit.
 *
 * @module
 */
import { pooledMap } from "@std/async";
import { fixture } from "../tests/e2e/mysql/support.ts";
import { CALL } from "../tests/support/provider_calls.ts";

const DATABASES = 200;
const MAX_CONNECTIONS = 8;
/** The default of `--concurrency`. */
const CONCURRENCY = 64;

await using mysql = await fixture("mysql");
const { proxy, provider } = mysql;
let connections = 0;
proxy.cut = () => {
  connections = Math.max(connections, proxy.open);
  return "pass";
};
const databases = await Array.fromAsync(
  pooledMap(16, Array.from({ length: DATABASES }), () => mysql.create()),
);
await Array.fromAsync(pooledMap(CONCURRENCY, databases, ({ id }) => provider.get(id, CALL)));

const perPage = new Set<number>();
for (const limit of [10, 50, 100]) {
  let [listed, queries] = [0, 0];
  let pageToken: string | undefined;
  do {
    proxy.requests.length = 0;
    const page = await provider.list({ ...CALL, tags: {}, limit, pageToken });
    queries = Math.max(queries, proxy.requests.length);
    listed += page.items.length;
    pageToken = page.nextPageToken;
  } while (pageToken !== undefined);
  perPage.add(queries);
  console.log(`${listed} databases in pages of ${limit}: at most ${queries} queries per page`);
}
console.log(`Peak connections: ${connections} (target: ${MAX_CONNECTIONS})`);
if (perPage.size > 1 || connections > MAX_CONNECTIONS) Deno.exitCode = 1;
