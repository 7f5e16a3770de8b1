/** Restores whose live database is slow or unreadable, and copies whose target is slow. @module */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { delay } from "@std/async";
import type { PostgresProvider } from "../../../src/providers/postgres/provider.ts";
import { READER } from "../../support/logins.ts";
import { longTest } from "../../support/long.ts";
import { pointOfDatabase } from "../../support/points.ts";
import { CALL, waitFor } from "../../support/provider_calls.ts";
import { isSleeping } from "../move/rig.ts";
import { newCopy } from "../postgres/copies.ts";
import { restoring } from "../postgres/restores.ts";
import { newServer, OPERATOR, providerOn, selectGroupOf, sql } from "../postgres/support.ts";
import { newTenant, onSharedServer, outcome } from "../postgres/tenants.ts";
import { GATE, startJob } from "../support/local_jobs.ts";
import type { PostgresServer } from "../support/postgres.ts";

const DENIED = "42501";
/** What exceeds each limit of the operator's visit to a database. */
const HANG = "PERFORM pg_sleep(20)";
const FLOOD = "RAISE INFO '%', repeat('x', 2000000)";

/** Returns a database whose owner has hidden the table `t` from a reader since its copy was made. */
async function withRevokedTable(server: PostgresServer, provider: PostgresProvider) {
  const db = restoring(server, provider, await newTenant(server, provider));
  const reader = await db.addLogin(READER);
  const copy = await db.copy();
  const [group] = await db.admin(selectGroupOf(reader.user));
  await db.sql(`REVOKE SELECT ON t FROM ${group!.name}`);
  return {
    ...db,
    source: copy,
    group: String(group!.name),
    readerGets: () => outcome(server, reader, "TABLE t"),
    notice: async () => (await provider.get(db.id, CALL)).transfers!.last!.notice,
    /** Runs `code` at the start of the operator's next visits to the live database. */
    disturbVisits: (count: number, code: string) =>
      db.admin(`CREATE SEQUENCE public.visits; GRANT USAGE ON public.visits TO PUBLIC;
        CREATE FUNCTION public.disturb() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
          IF session_user ^@ 'db_tmp_' AND nextval('public.visits') <= ${count} THEN ${code}; END IF; END $$;
        CREATE EVENT TRIGGER disturb ON login EXECUTE FUNCTION public.disturb()`),
  };
}

onSharedServer("a revoked right stays revoked if the live database hangs once", async (server, provider) => {
  await using db = await withRevokedTable(server, provider);
  const request = await db.stage(db.source);
  await db.disturbVisits(1, HANG);
  await db.finish(request);
  assertEquals([await db.readerGets(), await db.notice()], [DENIED, undefined]);
}, [18]);

onSharedServer(
  "a live database that always hangs is restored, and the result says whose rights to check",
  async (server, provider) => {
    await using db = await withRevokedTable(server, provider);
    await db.disturbVisits(100, HANG);
    assertStringIncludes((await db.check(db.source)).join(), "cannot be read");
    const request = await db.stage(db.source);
    await db.swap(request);
    await db.finish(request); // This repeats the commit.
    assertStringIncludes((await db.notice())!, db.group);
    assertEquals(await db.rows(), [1]);
  },
  [18],
);

onSharedServer("an undo says what it could not read, and the next one does not", async (server, provider) => {
  await using db = await withRevokedTable(server, provider);
  await db.restore(db.source);
  await db.disturbVisits(100, FLOOD);
  const replaced = pointOfDatabase((await db.replaced())[0]!);
  assertStringIncludes((await db.check({ id: db.id, owner: db.owner, replaced })).join(), "cannot be read");
  await db.undo();
  assertStringIncludes((await db.notice())!, db.group);
  await db.restore(db.source);
  assertEquals([await db.readerGets(), await db.notice()], [DENIED, undefined]);
}, [18]);

longTest("a copy completes although its target reads nothing for 90 seconds", async () => {
  await using server = await newServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const source = await newTenant(server, provider);
  // The second table is larger than any buffer, so the source has rows to send for the whole time.
  const large = "CREATE TABLE large AS SELECT repeat('x', 1000000) FROM generate_series(1, 100)";
  await sql(server, `${GATE}; ${large}`, source.login);
  await sql(server, "CREATE ROLE hold");
  await using copy = await newCopy(server, provider, source);
  using job = await startJob(await copy.open());
  await waitFor("the gate", () => isSleeping(server));
  await delay(90_000);
  await sql(server, "DROP ROLE hold");
  const { phase, message } = await job.finished();
  assertEquals(phase, "Succeeded", message);
  await copy.finish();
  assertEquals(await sql(server, "SELECT count(*)::int FROM large", copy.login), [{ count: 100 }]);
});
