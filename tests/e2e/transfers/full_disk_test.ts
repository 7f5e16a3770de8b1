/** A load that fills the disk drops its own tables and no others. The error is imitated; see also ../move/full_disk_test.ts. @module */
import { assertEquals, assertStringIncludes } from "@std/assert";
import type { PostgresProvider } from "../../../src/providers/postgres/provider.ts";
import { CALL, waitFor } from "../../support/provider_calls.ts";
import { isSleeping } from "../move/rig.ts";
import { newCopy } from "../postgres/copies.ts";
import { newServer, OPERATOR, providerOn, sharedServer, sql } from "../postgres/support.ts";
import { hold, newTenant, onSharedServer } from "../postgres/tenants.ts";
import { GATE, runJob, startJob } from "../support/local_jobs.ts";
import type { PostgresServer } from "../support/postgres.ts";

const ERROR = 'could not extend file "base/1/2": No space left on device';

/** The tables are loaded in alphabetical order, so the load passes `a` and the gate, and fails in `t`. */
const TOO_LARGE = `${GATE}; CREATE TABLE a AS SELECT generate_series(1, 9000);
  CREATE FUNCTION fits() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
    IF session_user ^@ 'db_copy_' THEN RAISE '${ERROR}'; END IF; RETURN true; END $$;
  ALTER TABLE t ADD CHECK (fits())`;

async function tablesIn(server: PostgresServer, database: string): Promise<unknown[]> {
  const query = "SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1";
  return (await sql(server, query, { database })).map(({ tablename }) => tablename);
}

/** Starts a copy that waits at the gate. `fillDisk` lets it fail, and returns the tables that its Job has left. */
async function startCopy(stack: AsyncDisposableStack, server: PostgresServer, provider: PostgresProvider) {
  const source = await newTenant(server, provider);
  stack.defer(async () => void await provider.delete(source.id, CALL));
  await sql(server, TOO_LARGE, source.login);
  await sql(server, "CREATE ROLE hold");
  stack.defer(async () => void await sql(server, "DROP ROLE IF EXISTS hold"));
  const copy = stack.use(await newCopy(server, provider, source));
  const job = stack.use(await startJob(await copy.open()));
  await waitFor("the gate", () => isSleeping(server));
  const { database } = copy.login;
  return {
    database,
    async fillDisk() {
      await sql(server, "DROP ROLE hold");
      const { failure, message } = await job.finished();
      assertEquals(failure, "diskFull", message);
      assertStringIncludes(message!, ERROR);
      assertEquals(await tablesIn(server, source.database), ["a", "gated", "t"]);
      return await tablesIn(server, database);
    },
  };
}

onSharedServer("a full load frees its space if the server refuses new sessions", async (server, provider) => {
  await using stack = new AsyncDisposableStack();
  const { database, fillDisk } = await startCopy(stack, server, provider);
  const [session] = await sql(
    server,
    `SELECT usename FROM pg_stat_activity WHERE datname = '${database}' AND query ^@ 'COPY'`,
  );
  await sql(server, `ALTER ROLE ${session!.usename} NOLOGIN`);
  assertEquals(await fillDisk(), []);
}, [15]);

onSharedServer("a full load frees its space if its idle session has ended", async (server, provider) => {
  await using stack = new AsyncDisposableStack();
  const { database, fillDisk } = await startCopy(stack, server, provider);
  const idle = `pg_stat_activity WHERE datname = '${database}' AND application_name = 'psql'`;
  assertEquals((await sql(server, `SELECT pg_terminate_backend(pid) FROM ${idle}`)).length, 1);
  assertEquals(await fillDisk(), []);
}, [18]);

onSharedServer("a full load drops nothing in a database without its seal", async (server, provider) => {
  await using stack = new AsyncDisposableStack();
  const { database, fillDisk } = await startCopy(stack, server, provider);
  await sql(server, `ALTER DATABASE ${database} CONNECTION LIMIT 9`);
  assertEquals(await fillDisk(), ["a", "gated", "t"]);
}, [18]);

onSharedServer(
  "a Job that starts late leaves the next attempt's database alone",
  async (server, provider) => {
    await using stack = new AsyncDisposableStack();
    const source = await newTenant(server, provider);
    stack.defer(async () => void await provider.delete(source.id, CALL));
    const copy = stack.use(await newCopy(server, provider, source));
    // Both attempts have the same password, which has the effect of trust authentication.
    const late = await copy.open(1);
    await copy.fill(2);
    const { database } = copy.login;
    const full =
      `CREATE FUNCTION fail() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN RAISE '${ERROR}'; END $$;
    CREATE EVENT TRIGGER fail ON ddl_command_start WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION fail()`;
    await sql(server, full, { database });
    assertEquals([(await runJob(late)).phase, await tablesIn(server, database)], ["Failed", ["t"]]);
  },
  [18],
);

onSharedServer("a full load skips a table that a reader has locked", async (server, provider) => {
  await using stack = new AsyncDisposableStack();
  const { database, fillDisk } = await startCopy(stack, server, provider);
  stack.use(await hold(server, { database }, "BEGIN; SELECT FROM a"));
  assertEquals(await fillDisk(), ["a"]);
}, [18]);

onSharedServer("a full load gives up on a drop that never ends", async (server, provider) => {
  await using stack = new AsyncDisposableStack();
  const { database, fillDisk } = await startCopy(stack, server, provider);
  const hang =
    `CREATE FUNCTION hang() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(900); END';
    CREATE EVENT TRIGGER hang ON ddl_command_start WHEN TAG IN ('DROP TABLE') EXECUTE FUNCTION hang()`;
  await sql(server, hang, { database });
  assertEquals(await fillDisk(), ["a", "gated", "t"]);
}, [18]);

const LOADING = "FROM pg_stat_activity WHERE query ^@ 'COPY'";
const OUTAGES: Record<string, readonly [(server: PostgresServer) => Promise<unknown>, "diskFull"?]> = {
  "an orderly shutdown": [(server) => server.halt()],
  "an ended session": [(server) => sql(server, `SELECT pg_terminate_backend(pid) ${LOADING}`)],
  "a crash after which the server stays down": [(server) => server.halt("SIGKILL"), "diskFull"],
  "a crash from which the server recovers at once": [
    async (server) =>
      Deno.kill((await sql<{ pid: number }>(server, `SELECT pid ${LOADING}`))[0]!.pid, "SIGKILL"),
    "diskFull",
  ],
};

for (const [name, [interrupt, expected]] of Object.entries(OUTAGES)) {
  Deno.test(`a copy ${expected ? "suspects a" : "suspects no"} full disk after ${name}`, async () => {
    await using stack = new AsyncDisposableStack();
    const [origin, server] = [await sharedServer(18), stack.use(await newServer(18))];
    const from = stack.use(providerOn(origin.urlOf(OPERATOR)));
    const source = await newTenant(origin, from);
    stack.defer(async () => void await from.delete(source.id, CALL));
    // The rows exceed every buffer, so pg_restore is still sending them, and does not read the server's last message.
    const rows = "INSERT INTO gated SELECT 1, repeat('x', 1000000) FROM generate_series(1, 30)";
    await sql(origin, `${GATE}; ALTER TABLE gated ADD filler text; ${rows}`, source.login);
    await sql(server, "CREATE ROLE hold");
    const copy = await newCopy(server, stack.use(providerOn(server.urlOf(OPERATOR))), source, { from });
    using job = await startJob(await copy.open());
    await waitFor("the gate", () => isSleeping(server));
    await interrupt(server);
    const { phase, failure, message } = await job.finished();
    assertEquals([phase, failure], ["Failed", expected], message);
  });
}
