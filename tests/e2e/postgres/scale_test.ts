import fc from "fast-check";
import { assert, assertEquals } from "@std/assert";
import { parseServers, POSTGRES_URL } from "../../../src/api/server_list.ts";
import { MAX_CONNECTIONS, ServerPool, type Session } from "../../../src/providers/postgres/session.ts";
import { Call } from "../../../src/providers/sql/call.ts";
import { systemClock as clock } from "../../../src/util/clock.ts";
import { seed } from "../../fuzz/settings.ts";
import { LONG } from "../../support/long.ts";
import { CALL, listAll } from "../../support/provider_calls.ts";
import {
  leftovers,
  MAJORS,
  OPERATOR,
  providerOn,
  RECORD_DATABASE,
  requestFor,
  sharedServer,
  sql,
} from "./support.ts";

const COUNT = LONG ? 200 : 20;

Deno.test(`${COUNT} databases need one list query and a limited number of connections`, async () => {
  const server = await sharedServer(18);
  let statements = 0;
  await using provider = providerOn(server.urlOf(OPERATOR), {
    onStatement: () => statements++,
    timeoutMs: 120_000,
  });
  const cluster = { "db.my.domain/cluster": "scale" };
  const used = () =>
    sql<{ count: number }>(
      server,
      "SELECT count(*)::int FROM pg_stat_activity WHERE application_name = 'externaldatabase-operator'",
    ).then(([row]) => row!.count);
  /** Runs `work` concurrently and checks the connection limit. */
  const forEach = async <T>(items: readonly T[], work: (item: T) => Promise<unknown>) => {
    const rest = items.values();
    await Promise.all(Array.from({ length: 16 }, async () => {
      for (const item of rest) {
        await work(item);
        assert(await used() <= MAX_CONNECTIONS);
      }
    }));
  };
  // Concurrent first calls must share one pool.
  await Promise.all(Array.from({ length: 50 }, () => provider.info(CALL)));
  assert(await used() <= MAX_CONNECTIONS);
  const requests = Array.from({ length: COUNT }, () => {
    const request = requestFor(server);
    return { ...request, tags: { ...request.tags, ...cluster } };
  });
  statements = 0;
  const ids = new Set<string>();
  await forEach(requests, async (request) => ids.add((await provider.create(request, CALL)).id));
  assertEquals(ids.size, COUNT);
  const create = statements / COUNT;

  statements = 0;
  const { items } = await listAll(provider, cluster);
  assertEquals(new Set(items.map(({ id }) => id)), ids);
  assert(items.every(({ state }) => state === "Available"));
  assertEquals(statements, 1);

  statements = 0;
  assertEquals((await listAll(provider, cluster, COUNT / 2 - 1)).items, items);
  assertEquals(statements, 3);

  statements = 0;
  const [wanted] = requests;
  const tags: Record<string, string> = wanted!.tags;
  const uid = { "db.my.domain/uid": tags["db.my.domain/uid"]! };
  assertEquals((await listAll(provider, uid)).items.map(({ tags }) => tags), [wanted!.tags]);
  assertEquals(statements, 1);

  statements = 0;
  await forEach([...ids], (id) => provider.delete(id, CALL));
  const remove = statements / COUNT;
  assert(create < 11, `${create} statements per create, although only the first ones check the schema`);
  assertEquals(remove, 11);
  assertEquals(await leftovers(server), []);
});

Deno.test("arbitrary names, tags and tokens cause no SQL injection or collisions", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const text = fc.oneof(
    fc.string({ unit: "binary", maxLength: 80 }),
    fc.constantFrom(
      `'; DROP ROLE "${OPERATOR.user}"; --`,
      `"; DROP DATABASE postgres; --`,
      "\\'; SELECT 1; --",
      "$$; DROP ROLE x; $$",
      "a\0b",
      "\ud800",
      "x".repeat(253),
      "pg_monitor",
      "ÄÖÜ-データベース-🦀",
      "%s %I %L",
      "/* */ -- \n",
    ),
  ).filter((value) => value !== "__proto__"); // Deno blocks assignment to this key.
  const entry = fc.record({
    namespace: text,
    name: text.filter((name) => name !== ""),
    tags: fc.dictionary(text, text),
  });
  const seen = new Set<string>();
  let count = 0;
  await fc.assert(
    fc.asyncProperty(fc.array(entry, { minLength: 2, maxLength: 3 }), async (entries) => {
      const made = [];
      for (const { namespace, name, tags } of entries) {
        const all = { ...tags, "db.my.domain/namespace": namespace };
        const request = requestFor(server, { name, tags: all, clientToken: `${name}-${++count}` });
        const database = await provider.create(request, CALL);
        made.push(database);
        assertEquals(database.tags, all);
        assert(!seen.has(database.id), database.id);
        seen.add(database.id);
        for (const [key, value] of Object.entries(all)) {
          const found = (await listAll(provider, { [key]: value })).items.map(({ id }) => id);
          assert(found.includes(database.id), JSON.stringify([key, value]));
        }
        const [key = "k", value = "v"] = Object.entries(tags)[0] ?? [];
        await provider.tag(database.id, { [value]: key, [key]: null }, CALL);
      }
      assertEquals((await leftovers(server)).length, 2 * made.length);
      for (const { id } of made) await provider.delete(id, CALL);
      assertEquals(await leftovers(server), []);
    }),
    // Do not minimize a failing input: the databases that it leaves behind would fail every later case.
    { numRuns: LONG ? 50 : 6, seed: seed(), endOnFailure: true },
  );
});

for (const major of MAJORS) {
  Deno.test(`PostgreSQL ${major}: reads and lists report the space used`, async () => {
    const server = await sharedServer(major);
    await using provider = providerOn(server.urlOf(OPERATOR));
    const password = "tenant-0123456789abcdef";
    const request = requestFor(server, { sizeGb: 1, password });
    const { id, access, ...made } = await provider.create(request, CALL);
    assertEquals(made.sizeGb, 1);
    assert(made.usedBytes! > 2 ** 20 && made.usedBytes! < 2 ** 24, "an empty database uses a few MiB");
    const tenant = { user: access!.username, database: access!.database, password };
    const used = async () => {
      const { items: [listed] } = await listAll(provider, request.tags);
      const read = await provider.get(id, CALL);
      assertEquals(listed, read);
      assertEquals(read.state, "Available");
      return (read.usedBytes! / 2 ** 30).toFixed(1);
    };
    // A sparse file counts toward the size without using disk space.
    const [place] = await sql<{ path: string }>(
      server,
      `SELECT current_setting('data_directory') || '/base/' || oid || '/999999' AS path FROM pg_database
         WHERE datname = '${access!.database}'`,
    );
    await Deno.writeFile(place!.path, new Uint8Array());
    await Deno.truncate(place!.path, 1.2 * 2 ** 30);
    assertEquals(await used(), "1.2", "above the quota");
    await sql(server, "CREATE TABLE t AS SELECT 1 AS x", tenant); // The quota is not enforced.
    await Deno.remove(place!.path);
    assertEquals(await used(), "0.0");
    await provider.delete(id, CALL);
    assertEquals(await leftovers(server), []);
  });
}

Deno.test("slow size queries are skipped without hiding databases", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR), { timeoutMs: 60_000 });
  await using hasty = providerOn(server.urlOf(OPERATOR), { timeoutMs: 8_000 });
  const request = requestFor(server);
  try {
    const { id, usedBytes } = await provider.create(request, CALL);
    assert(usedBytes! > 0);
    // Simulate a tenant with millions of files.
    await sql(
      server,
      `SET allow_system_table_mods = on;
       ALTER FUNCTION pg_catalog.pg_database_size(oid) RENAME TO quick_size;
       CREATE FUNCTION pg_catalog.pg_database_size(oid) RETURNS bigint LANGUAGE plpgsql STRICT
         AS 'BEGIN PERFORM pg_sleep(60); RETURN 1; END'`,
      RECORD_DATABASE,
    );
    const { items, unreadable } = await listAll(hasty, request.tags);
    assertEquals([items.map((item) => [item.id, item.state, item.usedBytes]), unreadable], [
      [[id, "Available", undefined]],
      [],
    ]);
    const started = performance.now();
    assertEquals((await hasty.get(id, CALL)).usedBytes, undefined);
    assert(performance.now() - started < 4_000, "measuring should be paused");
    await hasty.delete(id, CALL);
  } finally {
    await provider.close();
    await hasty.close();
    await sql(server, `DROP DATABASE ${RECORD_DATABASE.database} WITH (FORCE)`);
  }
  assertEquals(await leftovers(server), []);
});

Deno.test("connections into a tenant's database count toward the limit and ignore its settings", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const { id, access } = await provider.create(requestFor(server, { password: "tenant" }), CALL);
  const name = access!.database!;
  const tenant = { user: name, password: "tenant", database: name };
  await sql(server, `ALTER DATABASE ${name} SET role = ${name}`, tenant);
  await sql(server, `ALTER DATABASE ${name} SET search_path = public`, tenant);
  await sql(server, `ALTER DATABASE ${name} SET local_preload_libraries = missing`, tenant);
  await provider.close();

  const [address] = parseServers(server.urlOf(OPERATOR), POSTGRES_URL);
  const pool = new ServerPool({ clock, address: address!, timeoutMs: 30_000 });
  const query = "SELECT current_database() AS database, user, current_setting('search_path') AS path";
  let open = 0;
  const counted = <T>(work: (session: Session) => Promise<T>) => (session: Session) => {
    assert(++open <= MAX_CONNECTIONS);
    return work(session).finally(() => open--);
  };
  const ask = counted((session) =>
    session.asTenant(tenant, crypto.randomUUID(), counted((inner) => inner.query(query)))
  );
  const rows = await Promise.all(
    Array.from({ length: 12 }, () => pool.run(new Call("get", CALL.signal), ask)),
  )
    .finally(() => pool.close());
  for (const row of rows) assertEquals(row, [{ database: name, user: name, path: "pg_catalog" }]);
  await provider.delete(id, CALL);
});
