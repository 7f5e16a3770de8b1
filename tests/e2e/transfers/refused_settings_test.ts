/**
 * Takes a database from PostgreSQL 15 to 19, which refuses one of its settings and lacks another.
 *
 * The tests do not install the client programs of 19, and an older pg_restore refuses that server. So no Job fills the
 * new database, and psql loads the backup.
 *
 * @module
 */
import { assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { idOnServer, serverOf, type Source, type TransferRef } from "../../../src/providers/provider.ts";
import { CALL } from "../../support/provider_calls.ts";
import { backingUp } from "../backups/provider_rig.ts";
import { openEnds } from "../postgres/copies.ts";
import { newMove } from "../postgres/moves.ts";
import { newServer, OPERATOR, providerOn, sql, withStore } from "../postgres/support.ts";
import { newTenant, PASSWORD } from "../postgres/tenants.ts";
import { INSTALLATIONS } from "../support/local_jobs.ts";
import { runOrThrow } from "../support/process.ts";

const REFUSED = ["standard_conforming_strings", "escape_string_warning"];

/** The statements with which a tenant makes a setting. */
const SCOPES = {
  "the database": (database: string) => `ALTER DATABASE ${database}`,
  "the owner": () => "ALTER ROLE CURRENT_USER",
  "the owner in the database": (database: string) => `ALTER ROLE CURRENT_USER IN DATABASE ${database}`,
};

const startServers = () => Promise.all([newServer(15).then(withStore), newServer(19).then(withStore)]);
let shared: ReturnType<typeof startServers> | undefined;

/** Creates a database on the old server, with the refused settings and `work_mem`. */
async function setUp(stack: AsyncDisposableStack, alter: (database: string) => string) {
  const [from, to] = await (shared ??= startServers());
  const provider = stack.use(providerOn([from, to].map((server) => server.urlOf(OPERATOR))));
  const live = await newTenant(from, provider);
  const db = backingUp(from, provider, live);
  for (const setting of [...REFUSED.map((name) => `${name} = off`), "work_mem = '7MB'"]) {
    await db.sql(`${alter(live.database)} SET ${setting}`);
  }
  const { servers } = await provider.info(CALL);
  const newId = idOnServer(
    live.id,
    servers!.find(({ identity }) => identity !== serverOf(live.id))!.identity!,
  );
  const recovery: TransferRef = {
    kind: "Recovery",
    request: crypto.randomUUID(),
    attempt: 1,
    owner: live.owner,
    source: live,
    target: newId,
    recovery: {
      from: live.id,
      generation: 1,
      tags: live.request.tags,
      sizeGb: 1,
      username: undefined,
      users: [],
    },
  };

  /** Checks that the new database has the accepted setting, and that the notices name only the others. */
  async function assertSkipped(notices: readonly string[]): Promise<void> {
    await provider.logins.setPassword(newId, { password: PASSWORD }, CALL);
    assertEquals(await sql(to, "SHOW work_mem", live.login), [{ work_mem: "7MB" }]);
    for (const name of REFUSED) assertStringIncludes(notices.join(), name);
    assertNotMatch(notices.join(), /work_mem/);
  }

  /** Recovers the database on the new server, and returns the notices. */
  async function recover(source: Source): Promise<readonly string[]> {
    const target = provider.transfers.target(recovery);
    const { notices } = await openEnds(source, target);
    await target.commit(0, CALL);
    return notices;
  }
  return { from, to, provider, db, recovery, recover, assertSkipped };
}

for (const [scope, alter] of Object.entries(SCOPES)) {
  Deno.test(`a move skips and names the refused settings of ${scope}`, async () => {
    await using stack = new AsyncDisposableStack();
    const { provider, db, assertSkipped } = await setUp(stack, alter);
    const move = await newMove(provider, db);
    const { details } = await move.source(0).describe(CALL);
    const { notices } = await move.target(0).check(details, CALL);
    await move.open();
    await move.stop();
    await move.finish();
    await assertSkipped(notices);
  });

  Deno.test(`a recovery from a backup skips and names the refused settings of ${scope}`, async () => {
    await using stack = new AsyncDisposableStack();
    const { provider, db, recovery, recover, assertSkipped } = await setUp(stack, alter);
    const { description } = await db.backUp();
    await assertSkipped(await recover(provider.transfers.backupSource(description, recovery)));
  });

  Deno.test(`a recovery from a copy skips and names the refused settings of ${scope}`, async () => {
    await using stack = new AsyncDisposableStack();
    const { provider, db, recovery, recover, assertSkipped } = await setUp(stack, alter);
    await assertSkipped(await recover(provider.transfers.source({ ...recovery, source: await db.copy() })));
  });
}

Deno.test("the settings that a move tries on the new server do not apply to its load", async () => {
  await using stack = new AsyncDisposableStack();
  const { to, provider, db } = await setUp(stack, SCOPES["the database"]);
  await (await newMove(provider, db)).open();
  assertEquals(
    await sql(to, "SHOW work_mem", { database: db.login.database }),
    await sql(to, "SHOW work_mem"),
  );
});

Deno.test("a copy computes its values with the source's standard_conforming_strings", async () => {
  await using stack = new AsyncDisposableStack();
  const { from, db } = await setUp(stack, SCOPES["the database"]);
  await db.sql(String.raw`
    CREATE FUNCTION ended(line text) RETURNS text LANGUAGE sql IMMUTABLE AS $$ SELECT line || '\n' $$;
    CREATE TABLE lines (line text, whole text GENERATED ALWAYS AS (ended(line)) STORED);
    INSERT INTO lines VALUES ('a')`);
  const { login: { database } } = await db.copy();
  assertEquals(await sql(from, "SELECT whole FROM lines", { database }), [{ whole: "a\n" }]);
});

Deno.test("a backup loads on 19 although its database and roles turn standard_conforming_strings off", async () => {
  await using stack = new AsyncDisposableStack();
  const { to, provider, db } = await setUp(stack, SCOPES["the database"]);
  await db.admin("ALTER ROLE ALL SET standard_conforming_strings = off");
  stack.defer(async () => void await db.admin("ALTER ROLE ALL RESET ALL"));
  const insert = "INSERT INTO paths VALUES (DEFAULT)";
  await db.sql(String.raw`CREATE TABLE paths (path text DEFAULT 'C:\\new'); ${insert}`);
  const { folder } = await db.backUp();

  const { login } = await newTenant(to, provider);
  await sql(to, "DROP TABLE t", login);
  const stdin = await runOrThrow(`${INSTALLATIONS}/15/bin/pg_restore`, [
    "--no-owner",
    "--file=-",
    `${folder}/dump`,
  ]);
  await runOrThrow(`${INSTALLATIONS}/18/bin/psql`, ["-Xq", "--set=ON_ERROR_STOP=1", to.urlOf(login)], {
    stdin,
  });
  await sql(to, insert, login);
  assertEquals(await sql(to, "TABLE paths", login), [{ path: "C:\\new" }, { path: "C:\\new" }]);
});
