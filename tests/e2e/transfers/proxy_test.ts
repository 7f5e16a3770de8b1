/** Transfers through a real HAProxy that closes silent connections. @module */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { backingUp, succeeds } from "../backups/provider_rig.ts";
import { newCopy } from "../postgres/copies.ts";
import { newServer, OPERATOR, providerOn, sql, withStore } from "../postgres/support.ts";
import { newTenant, outcome } from "../postgres/tenants.ts";
import { runJob } from "../support/local_jobs.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { freePorts, startBackground, stopBackground } from "../support/process.ts";

const IDLE_SECONDS = 8;
/** This many steps of a second each outlast the proxy's timeout. */
const STEPS = Array.from({ length: IDLE_SECONDS + 3 }, (_, n) => n);
const SLOW_UPLOAD = `{ for _ in ${
  STEPS.join(" ")
}; do dd bs=64k count=1 iflag=fullblock; sleep 1; done; cat; } \
  < dump > "$KEPT/dump"; [ -e complete ] && cp privileges "$KEPT"`;

async function startProxy(server: PostgresServer) {
  const { dir } = server;
  const port = freePorts(1)[0]!;
  const settings = `listen postgres
    bind 127.0.0.1:${port}
    maxconn 100
    timeout connect 30s
    timeout client ${IDLE_SECONDS}s
    timeout server ${IDLE_SECONDS}s
    server primary 127.0.0.1:${server.port}\n`;
  await Deno.writeTextFile(`${dir}/haproxy.cfg`, settings);
  await startBackground({
    name: "haproxy",
    dir,
    command: "haproxy",
    args: ["-n", "100", "-f", "haproxy.cfg"],
  });
  await eventually("a login through HAProxy", async () => await outcome(server, { port }) === "ok");
  return { port, [Symbol.asyncDispose]: () => stopBackground(dir, "haproxy") };
}

/** Creates a function that is slow only in a Job. */
const slow = (seconds: number) =>
  `CREATE FUNCTION slow(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
    IF session_user ^@ 'db_copy_' THEN PERFORM pg_sleep(${seconds}); END IF; RETURN n; END $$;`;

for (const major of LONG ? [15, 18] as const : [18] as const) {
  Deno.test(`PostgreSQL ${major}: transfers outlast a proxy's idle timeout, or name it`, async () => {
    await using server = await withStore(await newServer(major));
    await using proxy = await startProxy(server);
    await using provider = providerOn(server.urlOf({ ...OPERATOR, port: proxy.port }));
    const tenantWith = async (setUp: string) => {
      const tenant = await newTenant(server, provider);
      await sql(server, setUp, tenant.login);
      return tenant;
    };
    const copyOf = async (setUp: string) =>
      await (await newCopy(server, provider, await tenantWith(setUp))).open();
    const tables = STEPS.map((n) => `CREATE TABLE t${n} AS SELECT 1 AS n;`).join("");
    const statistics = (table: string) => `CREATE STATISTICS of_${table} ON (slow(n)) FROM ${table};`;

    // A move waits like this until its writers are stopped.
    const waiting = await copyOf("SELECT");
    const MAY_START = `clock_timestamp() > statement_timestamp() + interval '${STEPS.length} s'`;
    const programs = [
      { ...waiting, env: { ...waiting.env, MAY_START } },
      await copyOf(slow(1) + tables + STEPS.map((n) => statistics(`t${n}`)).join("")),
      await copyOf(`${slow(600)} CREATE INDEX ON t (slow(n))`),
      await copyOf(slow(600) + statistics("t")),
    ];

    // The dump sends a statement for each of these tables, so its own connection stays busy.
    const live = await tenantWith(`DO $$ BEGIN FOR n IN 1..100 LOOP EXECUTE format(
      'CREATE TABLE t%s AS SELECT md5(n::text) FROM generate_series(1, 1000) n', n); END LOOP; END $$`);
    const db = backingUp(server, provider, live);
    const backup = await db.startBackup(SLOW_UPLOAD);

    const [jobs] = await Promise.all([Promise.all(programs.map(runJob)), succeeds(backup.ended)]);
    assertEquals(
      jobs.map(({ phase }) => phase),
      ["Succeeded", "Succeeded", "Failed", "Failed"],
      JSON.stringify(jobs),
    );
    for (const { message } of jobs.slice(2)) {
      assertStringIncludes(message!, `127.0.0.1:${proxy.port}`);
      assertStringIncludes(message!, "idle timeout");
    }
    assertEquals((await db.verify(backup)).code, 0);
  });
}
