/** Tests locking, undeleting and purging, and databases that someone dropped, replaced or restored. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { eventually } from "../../support/eventually.ts";
import { ALTERNATE, enable } from "../../support/logins.ts";
import { assertRejected, CALL, classOf, failure, listAll } from "../../support/provider_calls.ts";
import { dropImport } from "../support/imports.ts";
import { cureFor, fixIn } from "../support/managed.ts";
import { runOrThrow } from "../support/process.ts";
import { paste, pasteAdvice, pasteCure } from "./paste.ts";
import { leftovers, newServer, OPERATOR, providerOn, RECORD_DATABASE, requestFor, sql } from "./support.ts";
import { hold, newTenant, onSharedServer, outcome, PASSWORD } from "./tenants.ts";
import { conflictOf } from "../../../src/resource/model/database.ts";

const WEEK = 7 * 86_400;
const RENEWED = "renewed-0123456789";
const [BAD_PASSWORD, FORBIDDEN] = ["28P01", "42501"];

for (const action of ["lock", "adoption by another namespace", "delete"] as const) {
  onSharedServer(
    `no grant, setting or open transaction keeps a tenant in after ${action}`,
    async (server, provider) => {
      const [a, b, c, successor] = [
        await newTenant(server, provider),
        await newTenant(server, provider),
        await newTenant(server, provider),
        await newTenant(server, provider),
      ];
      const { database } = a;
      const [guest, third] = [{ ...b.login, database }, { ...c.login, database }];
      const outside = { ...a.login, database: "postgres" };
      await sql(server, `GRANT CONNECT ON DATABASE ${database} TO ${b.user} WITH GRANT OPTION`, a.login);
      await sql(server, `GRANT CONNECT ON DATABASE ${database} TO ${c.user}, PUBLIC`, b.login);
      // Only PostgreSQL 14 lets a role grant itself.
      if (server.major === 14) await sql(server, `GRANT ${a.user} TO ${b.user} WITH ADMIN OPTION`, a.login);
      await using sessions = new AsyncDisposableStack();
      const held = [await hold(server, a.login), await hold(server, third)];
      if (server.major === 14) {
        await sql(server, `GRANT ${b.user} TO ${successor.user}`, b.login);
        for (const { login } of [b, successor]) held.push(await hold(server, login, `SET ROLE ${a.user}`));
      }
      // This session has passed every check, but is not in pg_stat_activity yet.
      const paused = runOrThrow("psql", ["-Xwc", "SELECT 1", server.urlOf(third)], {
        env: { PGOPTIONS: "-c post_auth_delay=100" },
      })
        .then(() => "connected", () => "ended");
      await eventually(
        "the paused session",
        async () =>
          (await sql(
            server,
            `SELECT 1 FROM pg_locks JOIN pg_database d ON d.oid = objid WHERE datname = '${database}' AND locktype = 'object'`,
          )).length > 0,
        30_000,
        50,
      );
      await sql(
        server,
        `ALTER DATABASE ${database} IS_TEMPLATE true CONNECTION LIMIT 0 ALLOW_CONNECTIONS false;
      ALTER DATABASE ${database} SET default_transaction_read_only = on;
      REVOKE ALL ON DATABASE ${database} FROM ${a.user}, "${OPERATOR.user}"`,
        outside,
      );
      held.push(
        await hold(server, outside, "BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'mine'"),
        await hold(server, b.login, `BEGIN; GRANT CONNECT ON DATABASE ${database} TO PUBLIC`),
      );
      for (const session of held) {
        sessions.use(session);
      }
      await using bystander = await hold(server, c.login);

      if (action === "delete") await provider.delete(a.id, CALL);
      else {
        if (action === "lock") {
          await provider.undelete.lock(a.id, { owner: a.owner, windowSeconds: WEEK }, CALL);
        } else await provider.tag(a.id, { [TAG.namespace]: "other" }, CALL);
        for (const session of held) assertEquals(await session.isOpen(), false);
        assertEquals([
          await outcome(server, outside),
          await outcome(server, guest),
          await outcome(server, third),
        ], [BAD_PASSWORD, FORBIDDEN, FORBIDDEN]);
        assertEquals(await outcome(server, b.login, `SET ROLE ${a.user}`), FORBIDDEN);
        const { lock } = await provider.get(a.id, CALL);
        if (lock !== undefined) await provider.undelete.unlock(a.id, { lock }, CALL);
        await provider.logins.setPassword(a.id, { password: RENEWED }, CALL);
        assertEquals(await sql(server, "TABLE t", { ...a.login, password: RENEWED }), [{ n: 1 }]);
        await provider.delete(a.id, CALL);
      }
      assertEquals([await paused, await bystander.isOpen()], ["ended", true]);
      for (const { id } of [b, c, successor]) await provider.delete(id, CALL);
    },
    [14, 18],
  );
}

onSharedServer(
  "a transaction that a vacuum also waits for does not block a lock",
  async (server, provider) => {
    const [a, b] = [await newTenant(server, provider), await newTenant(server, provider)];
    await sql(server, `GRANT CONNECT ON DATABASE ${a.database} TO ${b.user} WITH GRANT OPTION`, a.login);
    await using _ = await hold(server, b.login, `BEGIN; GRANT CONNECT ON DATABASE ${a.database} TO PUBLIC`);
    // Like autovacuum, this locks the database's catalog row at the end, and then waits for the transaction.
    const vacuum = sql(server, "VACUUM t", { database: a.database });
    const waiting = "SELECT 1 FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted";
    await eventually("the vacuum waits", async () => (await sql(server, waiting)).length > 0, 30_000, 50);
    await provider.undelete.lock(a.id, { owner: a.owner, windowSeconds: WEEK }, CALL);
    await vacuum;
    assertEquals(await outcome(server, { ...b.login, database: a.database }), FORBIDDEN);
    for (const { id } of [a, b]) await provider.delete(id, CALL);
  },
);

onSharedServer(
  "a tenant that revokes its roles from the operator is still locked out and dropped",
  async (server, provider) => {
    for (const locked of [true, false]) {
      const { id, owner, login } = await newTenant(server, provider);
      const user = await enable(provider, id, ALTERNATE, PASSWORD);
      const logins = [login, { ...login, user }].map((each) => ({
        ...each,
        database: "postgres",
      }));
      const revoke = (each: typeof login) =>
        hold(server, each, `REVOKE ${each.user} FROM "${OPERATOR.user}"`);
      await using first = await revoke(logins[0]!);
      await using second = await revoke(logins[1]!);
      await (locked
        ? provider.undelete.lock(id, { owner, windowSeconds: 0 }, CALL)
        : provider.delete(id, CALL));
      assertEquals([await first.isOpen(), await second.isOpen()], [false, false]);
      for (const each of logins) assertEquals(await outcome(server, each), BAD_PASSWORD);
      if (locked) await provider.undelete.purge(id, { owner }, CALL);
    }
  },
  [14], // Later versions do not let a role administer itself.
);

onSharedServer(
  "prepared transactions and objects in shared databases block no lock or drop",
  async (server, provider) => {
    const { id, owner, login } = await newTenant(server, provider);
    for (const database of ["postgres", "template1"]) {
      await sql(server, "SELECT lo_create(0)", {
        ...login,
        database,
      });
    }
    await sql(server, "BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'mine'; PREPARE TRANSACTION 'a''b'", login);
    await provider.undelete.lock(id, { owner, windowSeconds: 0 }, CALL);
    await provider.undelete.purge(id, { owner }, CALL);

    const other = await newTenant(server, provider);
    await sql(server, "BEGIN; DELETE FROM t; PREPARE TRANSACTION 'c'", other.login);
    await provider.delete(other.id, CALL);
  },
);

onSharedServer("a role that another tenant depends on stays without a login", async (server, provider) => {
  const [a, b] = [await newTenant(server, provider), await newTenant(server, provider)];
  await sql(server, `GRANT SELECT ON t TO ${a.user}`, b.login);
  await provider.delete(a.id, CALL);
  assertEquals(await outcome(server, { ...a.login, database: "postgres" }), BAD_PASSWORD);
  await provider.delete(b.id, CALL);
  await sql(server, `DROP ROLE ${a.user}`);
});

onSharedServer(
  "other logins keep their access, and a database that is in use, unlocked or replaced is not purged",
  async (server, provider) => {
    const { id, owner, user, database } = await newTenant(server, provider);
    await sql(
      server,
      `CREATE ROLE backup LOGIN PASSWORD 'backup'; GRANT CONNECT ON DATABASE ${database} TO backup`,
    );
    const refusal = async () => (await failure(provider.undelete.purge(id, { owner }, CALL))).code;
    {
      await using backup = await hold(server, { user: "backup", password: "backup", database });
      assertEquals((await provider.undelete.lock(id, { owner, windowSeconds: 0 }, CALL)).lock!.otherLogins, [
        "backup",
      ]);
      assertEquals([await refusal(), await backup.isOpen()], ["InUse", true]);
    }
    await sql(server, `ALTER ROLE ${user} LOGIN`);
    assertEquals(await refusal(), "Unlocked");
    await sql(server, `ALTER ROLE ${user} NOLOGIN; ALTER DATABASE ${database} OWNER TO backup`);
    assertEquals(await refusal(), "Replaced");
    await sql(server, `DROP DATABASE ${database} WITH (FORCE)`);
    assertEquals((await listAll(provider, { [TAG.uid]: owner })).items.map(({ state }) => state), [
      "Deleting",
    ]);
    await sql(server, `CREATE DATABASE ${database} OWNER ${user}`);
    await sql(server, `REVOKE ALL ON DATABASE ${database} FROM PUBLIC; DROP ROLE backup`);
    assertEquals(await refusal(), "Replaced");
    await provider.delete(id, CALL);
  },
);

onSharedServer(
  "a database that its tenant dropped is absent, and its replacement gets the name",
  async (server, provider) => {
    const { id, login, owner, request } = await newTenant(server, provider, { databaseName: "shop" });
    await sql(server, "DROP DATABASE shop", { ...login, database: "postgres" });
    assertEquals([await classOf(provider.get(id, CALL)), (await listAll(provider, request.tags)).items], [
      "absent",
      [],
    ]);
    const next = await provider.create({ ...request, clientToken: "second" }, CALL);
    assertEquals([next.databaseName, await classOf(provider.get(id, CALL))], ["shop", "absent"]);
    await provider.undelete.purge(id, { owner }, CALL);
    await provider.delete(next.id, CALL);
  },
);

onSharedServer(
  "a dropped database keeps its name from others, unless it was retained",
  async (server, provider) => {
    const { id } = await newTenant(server, provider, { databaseName: "shop" });
    await sql(server, "DROP DATABASE shop");
    const create = () => provider.create(requestFor(server, { databaseName: "shop" }), CALL);
    assertEquals((await failure(create())).code, "NameTaken");
    await sql(server, `CREATE DATABASE shop OWNER ${id.split("/")[2]}`);
    await provider.tag(id, { [TAG.retained]: "true" }, CALL);
    await sql(server, "DROP DATABASE shop");
    await provider.delete((await create()).id, CALL);
  },
);

onSharedServer(
  "a database with another owner is reported with the steps that repair it",
  async (server, provider) => {
    const { id, owner, login, user } = await newTenant(server, provider, { databaseName: "shop" });
    const neighbor = await newTenant(server, provider);
    const isolated = async () =>
      assertEquals([
        await outcome(server, login),
        await outcome(server, { ...neighbor.login, database: "shop" }),
      ], ["ok", FORBIDDEN]);
    await sql(server, "CREATE ROLE dba");
    for (
      const change of [["ALTER DATABASE shop OWNER TO dba"], [
        "DROP DATABASE shop",
        "CREATE DATABASE shop OWNER dba",
      ]]
    ) {
      for (const statement of change) await sql(server, statement);
      const tagged = await provider.tag(id, { a: "1" }, CALL);
      const [{ state, mayHoldData, tags }, conflict = ""] = [tagged, conflictOf(tagged)];
      assertEquals([state, mayHoldData, tags[TAG.uid], tags["a"]], ["Failed", true, owner, "1"]);
      assertStringIncludes(conflict, '"dba"');
      await assertRejected(provider.delete(id, CALL), /^Conflict:/);
      await assertRejected(provider.undelete.lock(id, { owner, windowSeconds: 0 }, CALL), /^Conflict:/);
      assertEquals(await classOf(provider.undelete.purge(id, { owner }, CALL)), "busy");
      await pasteCure(server, conflict, login, "DO $$", { postgres: "dba" });
      const repaired = await provider.restrictAccess!(id, CALL);
      assertEquals([repaired.state, repaired.problem], ["Available", undefined]);
      await isolated();
    }
    // With the right owner, the operator itself keeps other tenants out.
    for (const habit of [`GRANT ALL ON DATABASE shop TO ${user}`, "SELECT"]) {
      await sql(server, "DROP DATABASE shop WITH (FORCE)");
      await sql(server, `CREATE DATABASE shop OWNER ${user}`);
      await sql(server, habit);
      await using _blocker = await hold(server, login, "BEGIN; ALTER DATABASE shop CONNECTION LIMIT 5");
      assertEquals((await provider.restrictAccess!(id, CALL)).state, "Available");
      await isolated();
    }
    for (const each of [id, neighbor.id]) await provider.delete(each, CALL);
    await sql(server, "DROP ROLE dba");
  },
);

onSharedServer(
  "a superuser's database returns to its tenant only together with its routines",
  async (server, provider) => {
    const { id, login, database, user } = await newTenant(server, provider);
    const routine = "who() RETURNS name SECURITY DEFINER RETURN current_user";
    await sql(
      server,
      `REASSIGN OWNED BY ${user} TO admin; DROP ROLE ${user};
    CREATE FUNCTION ${routine}; CREATE SCHEMA tools; CREATE FUNCTION tools.${routine}`,
      { database },
    );
    const message = conflictOf(await provider.get(id, CALL));
    await pasteCure(server, message, login, "CREATE ROLE");
    await assertRejects(() => pasteCure(server, message, login, "DO $$"), Error, "tools.who()");
    await sql(server, "DROP SCHEMA tools CASCADE", { database });
    for (
      const body of [
        "event_trigger LANGUAGE plpgsql AS 'BEGIN END'",
        "boolean LANGUAGE internal AS 'pg_reload_conf'",
        "SETOF text LANGUAGE sql SECURITY DEFINER AS 'SELECT passwd FROM pg_shadow'",
        "text SECURITY DEFINER RETURN (SELECT min(rolpassword) FROM pg_authid)",
      ]
    ) {
      await sql(server, `CREATE FUNCTION powerful() RETURNS ${body}`, { database });
      await assertRejects(() => pasteCure(server, message, login, "DO $$"), Error, "powerful()");
      await sql(server, "DROP FUNCTION powerful", { database });
    }
    await pasteCure(server, message, login, "DO $$");
    await provider.logins.setPassword(id, { password: PASSWORD }, CALL);
    assertEquals(await sql(server, "SELECT who(), n FROM t", login), [{ who: user, n: 1 }]);
    await provider.delete(id, CALL);
  },
);

onSharedServer(
  "a shared login that holds off a purge keeps its other databases",
  async (server, provider) => {
    await sql(
      server,
      `CREATE ROLE reporting; CREATE ROLE etl LOGIN PASSWORD '${PASSWORD}' IN ROLE reporting`,
    );
    for (const grantee of ["etl", "reporting"]) {
      const { id, owner, login, database } = await newTenant(server, provider);
      await sql(
        server,
        `GRANT CONNECT ON DATABASE ${database} TO ${grantee}; GRANT INSERT ON t TO ${grantee}`,
        login,
      );
      await provider.undelete.lock(id, { owner, windowSeconds: 0 }, CALL);
      const { message } = await failure(provider.undelete.purge(id, { owner }, CALL));
      await (grantee === "etl" ? pasteAdvice(server, message) : pasteCure(server, message, login));
      await provider.undelete.purge(id, { owner }, CALL);
      assertEquals(await outcome(server, { user: "etl", password: PASSWORD }), "ok");
    }
    await sql(server, "DROP ROLE etl, reporting");
  },
);

onSharedServer(
  "the SQL that discards an outdated record cannot reach a tenant's table",
  async (server, provider) => {
    const { id, login, database } = await newTenant(server, provider);
    await sql(server, "CREATE SCHEMA externaldatabase CREATE TABLE records (key text)", login);
    const where = `WHERE database = '${database}'`;
    const [saved] = await sql(
      server,
      `SELECT record FROM externaldatabase.records ${where}`,
      RECORD_DATABASE,
    );
    const adopt = () => provider.tag(id, { [TAG.uid]: "next", [TAG.namespace]: "other" }, CALL);
    await adopt();
    await sql(
      server,
      `UPDATE externaldatabase.records SET record = '${saved!.record}' ${where}`,
      RECORD_DATABASE,
    );
    const message = conflictOf(await provider.get(id, CALL));
    await assertRejects(() => pasteAdvice(server, message, { database }), Error, "cross-database");
    await sql(server, fixIn(message).join("; "), RECORD_DATABASE);
    assertEquals((await adopt()).state, "Available");
    await provider.delete(id, CALL);
  },
);

onSharedServer(
  "a lost record is reported and repaired by tagging, and only its own resource keeps the password",
  async (server, provider) => {
    const { id, login, request } = await newTenant(server, provider, { databaseName: "shop" });
    for (const [tags, expected] of [[request.tags, "ok"], [{ [TAG.uid]: "other" }, BAD_PASSWORD]] as const) {
      await sql(server, "DELETE FROM externaldatabase.records WHERE database = 'shop'", RECORD_DATABASE);
      const lost = await provider.get(id, CALL);
      assertEquals([lost.id, lost.tags], [id, {}]);
      await assertRejected(provider.delete(id, CALL), /^Conflict:.*no record/);
      assertEquals(lost.problem?.kind, "Conflict");
      const repaired = await provider.tag(id, tags, CALL);
      assertEquals([repaired.tags, repaired.problem, await outcome(server, login)], [
        tags,
        undefined,
        expected,
      ]);
    }
    await provider.delete(id, CALL);
  },
);

onSharedServer(
  "an adopted database's owner keeps its access, and a successor of the same name is not managed",
  async (server, provider) => {
    await sql(server, `CREATE ROLE legacy LOGIN PASSWORD 'old' ADMIN "${OPERATOR.user}"`);
    await sql(server, "CREATE DATABASE legacy OWNER legacy");
    const [control] = await sql(server, "SELECT system_identifier::text AS id FROM pg_control_system()");
    const id = `${control!["id"]}/legacy`;
    const tags = { [TAG.uid]: "a" };
    await provider.tag(id, tags, CALL);
    await sql(server, "DROP DATABASE legacy");
    await sql(server, "CREATE DATABASE legacy OWNER legacy");
    assertEquals((await provider.get(id, CALL)).tags, {});
    await assertRejected(provider.delete(id, CALL), /^Conflict:.*no record/);
    await provider.tag(id, tags, CALL);
    const { access } = await provider.logins.setPassword(id, { password: PASSWORD }, CALL);
    assertEquals(
      (await provider.undelete.lock(id, { owner: "a", windowSeconds: 0 }, CALL)).lock!.otherLogins,
      [
        "legacy",
      ],
    );
    const connect = (user: string, password: string) =>
      outcome(server, { user, password, database: "legacy" });
    assertEquals([await connect("legacy", "old"), await connect(access!.username, PASSWORD)], [
      "ok",
      BAD_PASSWORD,
    ]);
    await dropImport(provider, id, (text) => sql(server, text));
    await sql(server, "DROP ROLE legacy");
  },
);

Deno.test("healthy and locked databases survive pg_dumpall, and are absent until it is restored", async () => {
  await using old = await newServer(14);
  await using restored = await newServer(18);
  await using before = providerOn(old.urlOf(OPERATOR));
  const [live, locked] = [
    await newTenant(old, before),
    await newTenant(old, before, { databaseName: "shop" }),
  ];
  await sql(
    old,
    "ALTER DATABASE shop ALLOW_CONNECTIONS false; ALTER DATABASE shop SET local_preload_libraries = missing",
    { ...locked.login, database: "postgres" },
  );
  await before.undelete.lock(locked.id, { owner: locked.owner, windowSeconds: 0 }, CALL);

  await using after = providerOn(`${restored.urlOf(OPERATOR)}?identity=${live.id.split("/")[0]}`);
  assertEquals(await classOf(after.get(live.id, CALL)), "absent");
  assertEquals(
    await sql(restored, `SELECT 1 FROM pg_database WHERE datname = '${RECORD_DATABASE.database}'`),
    [],
  );
  // The dump would give the superuser the old server's password, and name it as the grantor of memberships.
  const script =
    `pg_dumpall -d "$0" | sed '/^ALTER ROLE admin /d; s/ GRANTED BY .*;/;/' | psql -Xq "$1" 2>&1`;
  await runOrThrow("sh", ["-c", script, old.url, restored.url], {
    env: { PGPASSWORD: new URL(old.url).password },
  });
  const states = (await listAll(after)).items.map((
    { id, state, problem, original },
  ) => [id, [state, problem, original]]);
  assertEquals(Object.fromEntries(states), {
    [live.id]: ["Available", undefined, true],
    [locked.id]: ["Locked", undefined, true],
  });
  assertEquals(await sql(restored, "TABLE t", { database: "shop" }), [{ n: 1 }]);
  assertEquals(await sql(restored, "TABLE t", live.login), [{ n: 1 }]);
  await after.undelete.purge(locked.id, { owner: locked.owner }, CALL);
  await after.delete(live.id, CALL);
  assertEquals(await leftovers(restored), []);
});

Deno.test("a forgotten replication slot causes a warning, also after a deletion, and stays", async () => {
  await using server = await newServer(18);
  await sql(server, "ALTER SYSTEM SET wal_level = logical");
  await server.halt();
  await server.start();
  await using provider = providerOn(server.urlOf(OPERATOR));
  const { id, owner, database } = await newTenant(server, provider);
  const warnings = async () => (await provider.info(CALL)).warnings!;
  const awaitWarnings = (count: number) =>
    eventually(`${count} warnings`, async () => (await warnings()).length === count);
  await sql(server, "SELECT pg_create_logical_replication_slot('orders_slot', 'pgoutput')", { database });
  await sql(server, "SELECT pg_create_logical_replication_slot('unmanaged', 'pgoutput')");
  await sql(server, "SELECT pg_create_physical_replication_slot('standby', true)");
  assertEquals(await warnings(), []);

  // Each switch skips the rest of a 16 MiB segment.
  await sql(
    server,
    "SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal() FROM generate_series(1, 66)",
  );
  const [warning = ""] = await warnings();
  assertStringIncludes(warning, "orders_slot");
  await provider.undelete.lock(id, { owner, windowSeconds: WEEK }, CALL);
  assertEquals(await warnings(), [warning]);
  await newTenant(server, provider);

  await sql(server, "REVOKE SELECT ON pg_replication_slots FROM PUBLIC", RECORD_DATABASE);
  assertEquals(await warnings(), []);
  await sql(server, "GRANT SELECT ON pg_replication_slots TO PUBLIC", RECORD_DATABASE);

  const follow = async (words: string) => paste(server, await cureFor(warning, words));
  await follow("max_slot_wal_keep_size");
  await awaitWarnings(0);
  await paste(server, "ALTER SYSTEM RESET max_slot_wal_keep_size; SELECT pg_catalog.pg_reload_conf()");
  await awaitWarnings(1);

  assertEquals((await follow("slot_name")).map((row) => row.split("|")[0]), ["orders_slot", "unmanaged"]);
  await follow("pg_drop_replication_slot");
  assertEquals(await warnings(), []);
});
