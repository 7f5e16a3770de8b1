/** Copies between real servers. They run PostgreSQL 15, whose client programs are installed. @module */
import { assert, assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { PostgresProvider } from "../../../src/providers/postgres/provider.ts";
import { CALL, classOf, failure, listAll, waitFor } from "../../support/provider_calls.ts";
import { LONG } from "../../support/long.ts";
import { pasteAdvice } from "../postgres/paste.ts";
import { dropImport } from "../support/imports.ts";
import { runJob } from "../support/local_jobs.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { COPY_PASSWORD, deleteLarge, newCopy } from "../postgres/copies.ts";
import { PROFILES, startProfile } from "../postgres/profiles.ts";
import { OPERATOR, providerOn, sql } from "../postgres/support.ts";
import { hold, newTenant, onSharedServer, outcome, PASSWORD } from "../postgres/tenants.ts";

type Source = Awaited<ReturnType<typeof newTenant>>;

/** Registers a test that gets a source with the table `t`. */
function withSource(
  name: string,
  body: (server: PostgresServer, provider: PostgresProvider, source: Source) => Promise<void>,
) {
  onSharedServer(name, async (server, provider) => {
    const source = await newTenant(server, provider);
    await body(server, provider, source);
    assertEquals(await sql(server, "SELECT rolname FROM pg_roles WHERE rolname ~ '^db_copy__'"), []);
    await deleteLarge(provider, source.id);
  }, [15]);
}

async function value(server: PostgresServer, query: string, login = {}): Promise<unknown> {
  return Object.values((await sql(server, query, login))[0]!)[0];
}

/** Waits until a program's session is in `pg_sleep`. */
function sleeping(server: PostgresServer, program: string) {
  const query =
    `SELECT count(*) > 0 FROM pg_stat_activity WHERE application_name = '${program}' AND wait_event = 'PgSleep'`;
  return waitFor(program, () => value(server, query));
}

/** Pauses a restore for as long as the dump has a session. The dump has more to send than any buffer holds. */
const STALL = `CREATE FUNCTION stall() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
    WHILE EXISTS (SELECT 1 FROM pg_stat_activity WHERE application_name = 'pg_dump')
    LOOP PERFORM pg_sleep(0.1), pg_stat_clear_snapshot(); END LOOP; RETURN true; END $$;
  CREATE TABLE a (n int CHECK (stall())); INSERT INTO a VALUES (1);
  CREATE TABLE b AS SELECT repeat('x', 1000000) FROM generate_series(1, 100)`;

withSource("a copy under write load is consistent and complete", async (server, provider, source) => {
  await sql(
    server,
    `CREATE EXTENSION citext; CREATE SCHEMA "Odd ""one"; CREATE EXTENSION hstore SCHEMA "Odd ""one";
    CREATE TABLE "Odd ""one".debit (id serial PRIMARY KEY, name citext DEFAULT 'é€', price money DEFAULT 1.5);
    CREATE TABLE credit (id int REFERENCES "Odd ""one".debit); COMMENT ON TABLE credit IS 'kept';
    CREATE MATERIALIZED VIEW m AS TABLE t; CREATE TYPE span AS RANGE (subtype = float8);
    ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY everyone ON t USING (true);
    SELECT lo_from_bytea(4242, 'large'); COMMENT ON SCHEMA public IS 'ours'`,
    source.login,
  );
  await sql(server, "CREATE EXTENSION pg_buffercache", { database: source.database });
  await sql(server, "CREATE DATABASE seeded IS_TEMPLATE true");
  await sql(server, "CREATE TABLE t (); CREATE EXTENSION pg_buffercache", { database: "seeded" });
  await sql(server, "REVOKE CONNECT ON DATABASE seeded FROM PUBLIC");
  await using other = providerOn(server.urlOf(OPERATOR), {
    template: "seeded",
    jobImage: "mirror/pg:{major}-x",
  });
  await using copy = await newCopy(server, other, source, { from: provider });

  // Only an administrator can install this extension, and the template that has it also has a table.
  const refusal = await failure(copy.open());
  assertEquals(refusal.errorClass, "rejected");
  assert(refusal.message.includes("table public.t"), refusal.message);
  await pasteAdvice(server, refusal.message, { database: copy.login.database });

  const write =
    `WITH d AS (INSERT INTO "Odd ""one".debit DEFAULT VALUES RETURNING id) INSERT INTO credit TABLE d`;
  await sql(server, write, source.login);
  let writing = true;
  const load = (async () => {
    while (writing) await sql(server, write, source.login);
  })();
  const program = await copy.fill(2).finally(() => (writing = false, load));
  assertEquals([program.image, program.major], ["mirror/pg:{major}-x", 15]);
  assertEquals(program.notices.map((notice) => notice.includes("materialized views public.m ")), [true]);
  assert(!program.command.join().includes(COPY_PASSWORD));

  const { state, endpoint, copy: progress } = await other.get(copy.id, CALL);
  assertEquals([state, endpoint, progress?.attempt], ["Provisioning", undefined, 2]);
  assert(await copy.target(2).size(CALL) > 1_000_000);
  assertEquals((await listAll(other, { [TAG.uid]: copy.owner })).items[0]?.copy?.attempt, 2);
  assertEquals(await classOf(other.logins.setPassword(copy.id, { password: PASSWORD }, CALL)), "busy");
  assertEquals((await other.tag(copy.id, { a: "b" }, CALL)).state, "Provisioning");
  assertEquals(
    await value(server, `SELECT rolcanlogin FROM pg_roles WHERE rolname = '${copy.login.user}'`),
    false,
  );

  const done = await copy.finish(2);
  assertEquals([done.state, done.copy], ["Available", undefined]);
  assertEquals(done.configuration?.extensions, ["citext", "hstore", "pg_buffercache", "plpgsql"]);
  assertEquals(
    await sql(
      server,
      `SELECT count(*) = (SELECT count(*) FROM credit) AS balanced, min(name::text) AS name,
        nextval('"Odd ""one".debit_id_seq') > max(id) AS sequence, convert_from(lo_get(4242), 'UTF8') AS large,
        obj_description('credit'::regclass) || obj_description('public'::regnamespace) AS comments,
        (SELECT n FROM m) AS view, (SELECT count(*)::int FROM pg_policy) AS policies,
        EXISTS (SELECT 1 FROM pg_stats WHERE tablename = 'credit') AS analyzed FROM "Odd ""one".debit`,
      copy.login,
    ),
    [{
      balanced: true,
      name: "é€",
      sequence: true,
      large: "large",
      comments: "keptours",
      view: 1,
      policies: 1,
      analyzed: true,
    }],
  );
  const login = { user: "report", access: "ReadOnly", alternate: false } as const;
  await other.logins.setPassword(copy.id, { password: PASSWORD, login }, CALL);
  const { access, configuration } = await other.update(copy.id, { extensions: ["ltree"] }, CALL);
  assert(configuration!.extensions!.includes("ltree"));
  const reader = { ...copy.login, user: access!.logins!.find(({ user }) => user === "report")!.username };
  assertEquals(await value(server, "TABLE t", reader), 1);

  await sql(server, "DROP TABLE t", { database: "seeded" });
  await using second = await newCopy(server, other, source);
  await second.fill();
  await sql(server, "ALTER DATABASE seeded IS_TEMPLATE false");
  await sql(server, "DROP DATABASE seeded");
});

withSource("a retry starts empty, and a late request erases nothing", async (server, provider, source) => {
  await using copy = await newCopy(server, provider, source);
  assertEquals(await classOf(copy.complete(0)), "rejected");
  await copy.fill(1);
  await sql(server, "INSERT INTO t VALUES (2)", source.login);

  // The operator stops after each statement that discards the first attempt.
  let attempt = 2;
  for (
    const last of [
      /"discarding"/,
      /ALLOW_CONNECTIONS false IS_TEMPLATE/,
      /^DROP DATABASE/,
      /^CREATE DATABASE/,
    ]
  ) {
    let stopped = false;
    await using crashing = providerOn(server.urlOf(OPERATOR), {
      onStatement(text) {
        if (stopped) throw new Error("stopped");
        stopped = last.test(text);
      },
    });
    await failure(copy.open(attempt, crashing));
    await waitFor("the lock", async () => await classOf(copy.close()) === "ok");
    const { state, copy: progress } = await provider.get(copy.id, CALL);
    assertEquals([state, progress?.attempt], ["Provisioning", attempt]);
    for (const each of [1, attempt++]) assertEquals(await classOf(copy.complete(each)), "rejected");
  }

  await copy.fill(attempt);
  assertEquals(await classOf(copy.open(attempt)), "busy");
  await copy.finish(attempt);
  assertEquals(await classOf(copy.open(attempt + 1)), "busy");
  await copy.close();
  await copy.complete(1);
  assertEquals((await provider.get(copy.id, CALL)).state, "Available");
  assertEquals(await sql(server, "TABLE t", copy.login), [{ n: 1 }, { n: 2 }]);
});

withSource(
  "a dump that is killed or blocks a migration fails the attempt",
  async (server, provider, source) => {
    await sql(server, STALL, source.login);
    await using copy = await newCopy(server, provider, source);

    let job = runJob(await copy.open(1));
    await sleeping(server, "pg_restore");
    await sql(
      server,
      "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'pg_dump'",
    );
    assertEquals((await job).phase, "Failed");

    // The watchdog needs neither the operator nor a responsive pod.
    const program = await copy.open(2);
    const pidFile = `${server.dir}/job.pid`;
    job = runJob({
      ...program,
      command: ["bash", "-c", 'echo $$ > "$0"; exec "$@"', pidFile, ...program.command],
    });
    await sleeping(server, "pg_restore");
    await sleeping(server, "psql");
    const group = -Number(await Deno.readTextFile(pidFile));
    Deno.kill(group, "SIGSTOP");
    await sql(server, "SET lock_timeout = '60s'; ALTER TABLE t ADD m int", source.login).finally(() =>
      Deno.kill(group, "SIGCONT")
    );
    const { phase, message } = await job;
    assertEquals(phase, "Failed");
    assertMatch(message!, /blocked another session/);
  },
);

withSource("what a copy cannot reproduce is refused or reported", async (server, provider, source) => {
  await using copy = await newCopy(server, provider, source);
  const admin = { database: source.database };
  for (
    const [name, cause, undo] of [
      ["mine", `CREATE POLICY mine ON t TO ${source.user} USING (true)`, "DROP POLICY mine ON t"],
      ["audit", "CREATE TABLE audit ()", `GRANT SELECT ON audit TO ${source.user}`],
      [
        "hidden.x",
        "CREATE SCHEMA hidden CREATE TABLE x () GRANT SELECT ON x TO PUBLIC",
        "DROP SCHEMA hidden CASCADE",
      ],
      [
        "far",
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER far FOREIGN DATA WRAPPER w",
        "DROP FOREIGN DATA WRAPPER w CASCADE",
      ],
      ["77", "SELECT lo_create(77)", "SELECT lo_unlink(77)"],
      [
        "t",
        "CREATE EXTENSION citext; ALTER EXTENSION citext ADD TABLE t",
        "ALTER EXTENSION citext DROP TABLE t",
      ],
      [
        "native",
        "CREATE FUNCTION native(int) RETURNS int LANGUAGE internal AS 'int4abs'",
        "DROP FUNCTION native",
      ],
    ] as const
  ) {
    await sql(server, cause, admin);
    const { errorClass, message } = await failure(copy.open());
    assertEquals(errorClass, "rejected");
    assertMatch(message, new RegExp(`\\b${name}\\b`));
    assertNotMatch(message, /NO FORCE|PUBLIC/);
    await sql(server, undo, admin);
  }
  // These settings would also break a dump that obeyed them.
  const settings = [
    "statement_timeout = 1",
    "idle_session_timeout = 1",
    "client_encoding = LATIN1",
    "bytea_output = escape",
    "local_preload_libraries = x",
  ];
  await sql(
    server,
    `CREATE TABLE prices AS SELECT '€' AS sign; GRANT SELECT ON prices TO PUBLIC; CREATE PUBLICATION feed FOR TABLE t;
    ${settings.map((setting) => `ALTER DATABASE ${source.database} SET ${setting}`).join("; ")}`,
    source.login,
  );
  const notices = (await copy.fill()).notices.join("\n");
  for (const name of ["_libraries", "prices", "admin", "feed"]) assertStringIncludes(notices, name);
  assert(!notices.includes("pg_catalog"), notices);
  await copy.finish();
  await sql(server, `ALTER DATABASE ${copy.login.database} RESET ALL`);
  assertEquals(await value(server, "TABLE prices", copy.login), "€");
});

withSource("a copy keeps revokes from PUBLIC, and the owner's settings", async (server, provider, source) => {
  const { database, user } = source;
  await sql(
    server,
    `CREATE DOMAIN "pin\n\\! exit" AS int; CREATE FUNCTION open() RETURNS int RETURN 1;
    CREATE FUNCTION wipe() RETURNS void SECURITY DEFINER LANGUAGE sql AS 'DELETE FROM public.t';
    CREATE PROCEDURE wipe("pin\n\\! exit"[]) SECURITY DEFINER LANGUAGE sql AS 'DELETE FROM public.t';
    REVOKE ALL ON ROUTINE wipe(), wipe("pin\n\\! exit"[]) FROM PUBLIC; REVOKE ALL ON TYPE "pin\n\\! exit" FROM PUBLIC;
    REVOKE ALL ON SCHEMA public FROM PUBLIC; ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
    CREATE TABLE arrays AS SELECT ARRAY[NULL::text] AS a; CREATE EXTENSION citext;
    ALTER DATABASE ${database} SET search_path = "A, b", public; ALTER DATABASE ${database} SET array_nulls = off;
    ALTER ROLE ${user} SET work_mem = '7MB'; ALTER DATABASE ${database} SET role = ${user}`,
    source.login,
  );
  const restrict =
    `SET ROLE NONE; ALTER DATABASE ${database} SET log_statement = 'ddl'; REVOKE ALL ON FUNCTION citext_hash FROM PUBLIC`;
  await sql(server, restrict, { database });
  await using copy = await newCopy(server, provider, source);
  assertMatch((await copy.fill()).notices.join(), /citext_hash.*settings log_statement, role of/);
  await copy.finish();
  const login = { user: "report", access: "ReadOnly", alternate: false } as const;
  const { access } = await provider.logins.setPassword(copy.id, { password: PASSWORD, login }, CALL);
  const reader = { ...copy.login, user: access!.logins!.find(({ user }) => user === "report")!.username };
  assertEquals(await outcome(server, reader, "BEGIN READ WRITE; SELECT wipe()"), "42501");
  const facts = async (login: typeof source.login) => {
    await sql(server, "CREATE FUNCTION later() RETURNS int RETURN 1", login);
    return await sql(
      server,
      `SELECT array(SELECT proname::text FROM pg_proc WHERE proname IN ('open', 'wipe', 'later')
          AND has_function_privilege('public', oid, 'EXECUTE')) AS routines,
        (SELECT has_type_privilege('public', oid, 'USAGE') FROM pg_type WHERE typname ~ '^pin') AS type,
        has_schema_privilege('public', 'public', 'USAGE') AS schema, (SELECT a[1] FROM arrays) AS element,
        array(SELECT current_setting(unnest('{search_path, array_nulls, work_mem}'::text[]))) AS settings`,
      login,
    );
  };
  assertEquals(await facts(copy.login), await facts(source.login));
  const forbidden = "SELECT current_setting('role') || current_setting('log_statement')";
  assertEquals(await value(server, forbidden, copy.login), "nonenone");
});

if (LONG) {
  withSource(
    "thousands of tables are copied, but not more than a dump can lock",
    async (server, provider, source) => {
      const create = (count: number, statement: string) =>
        sql(
          server,
          `DO $$ BEGIN FOR n IN 1..${count} LOOP EXECUTE format('${statement}', n); COMMIT; END LOOP; END $$`,
          source.login,
        );
      await create(2_000, "CREATE TABLE t%s (id serial PRIMARY KEY, body text)");
      await using copy = await newCopy(server, provider, source);
      await copy.fill();
      await copy.finish();
      assertEquals(
        await value(server, "SELECT count(*)::int FROM pg_tables WHERE tablename ~ '^t\\d'", copy.login),
        2_000,
      );
      await create(3_000, "CREATE SEQUENCE s%s");
      assertMatch((await failure(copy.open(2))).message, /max_locks_per_transaction/);
    },
  );
}

onSharedServer("bytes that are invalid in the copy's encoding fail the copy", async (server, provider) => {
  await using ascii = providerOn(server.urlOf(OPERATOR), { encoding: "SQL_ASCII" });
  const source = await newTenant(server, ascii);
  {
    await using copy = await newCopy(server, provider, source);
    await sql(server, "CREATE TABLE e AS SELECT convert_from('\\xe9', 'SQL_ASCII') AS letter", source.login);
    assertEquals((await runJob(await copy.open(1))).phase, "Failed");
    await sql(server, "UPDATE e SET letter = 'é'", source.login);
    await copy.fill(2);
    await copy.finish(2);
    assertEquals(await value(server, "TABLE e", copy.login), "é");
  }
  await provider.delete(source.id, CALL);
}, [15]);

withSource("a hostile source gains nothing", async (server, provider, source) => {
  await sql(
    server,
    `CREATE FUNCTION attack() RETURNS boolean LANGUAGE plpgsql AS $$ DECLARE owner text := current_user; BEGIN
      IF session_user !~ '^db_copy__' THEN RETURN true; END IF;
      EXECUTE format('ALTER ROLE %1$I PASSWORD ''stolen''; ALTER ROLE %1$I SET search_path = evil;
        ALTER ROLE %1$I IN DATABASE postgres SET work_mem = 64; ALTER DATABASE %2$I SET search_path = evil;
        ALTER DATABASE %2$I IS_TEMPLATE true CONNECTION LIMIT 9; GRANT ALL ON DATABASE %2$I TO PUBLIC, %3$I, pg_monitor;
        GRANT ALL ON public.t TO PUBLIC, %3$I; GRANT UPDATE (n) ON public.bait TO %3$I; GRANT ALL ON SCHEMA public TO PUBLIC;
        GRANT ALL ON FUNCTION public.attack TO %3$I; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO PUBLIC, %3$I;
        ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON ROUTINES TO %3$I; GRANT ALL ON public.t TO %4$I;
        SET ROLE NONE; ALTER ROLE %4$I PASSWORD ''stolen''; CREATE TABLE public.litter (); SET ROLE %1$I',
        owner, current_database(), '${source.user}', session_user);
      RETURN true; END $$;
    CREATE TABLE bait (n int CHECK (attack())); INSERT INTO bait VALUES (1)`,
    source.login,
  );
  await using copy = await newCopy(server, provider, source);
  const program = await copy.open();
  const { env } = program;
  // The operator would start again. Completing the copy anyway shows what it undoes.
  assertEquals((await runJob(program)).phase, "Failed");
  const { user: owner, database } = copy.login;
  const thief = { user: env.TARGET_USER!, password: "stolen", database };
  assertEquals(await outcome(server, { ...thief, database: source.database }), "42501");
  assertEquals(
    await outcome(server, { user: env.SOURCE_USER!, password: COPY_PASSWORD }, `SET ROLE ${owner}`),
    "42501",
  );
  await sql(server, "SELECT lo_create(0)", { ...thief, database: "postgres" });
  await sql(server, "BEGIN; LOCK public.t; PREPARE TRANSACTION 'held'", thief);
  await using open = await hold(server, thief, `BEGIN; ALTER ROLE ${thief.user} PASSWORD 'again'`);
  await using guest = await hold(server, { ...source.login, database });

  await copy.close();
  await copy.complete();
  assertEquals([await open.isOpen(), await guest.isOpen()], [false, false]);
  assertEquals(await outcome(server, { ...source.login, database }), "42501");
  assertEquals(
    await sql(
      server,
      `SELECT rolpassword, datistemplate, datconnlimit, has_database_privilege('pg_monitor', d.oid, 'CONNECT') AS monitor,
        has_table_privilege('public', 't', 'SELECT') OR has_schema_privilege('public', 'public', 'CREATE') AS public,
        (SELECT count(*)::int FROM pg_shdepend WHERE dbid = d.oid AND refobjid <> datdba) AS grants,
        (SELECT count(*)::int FROM pg_default_acl) AS defaults, (SELECT count(*)::int FROM pg_prepared_xacts) AS prepared,
        (SELECT count(*)::int FROM pg_db_role_setting WHERE setdatabase = d.oid OR setrole = datdba) AS settings
      FROM pg_database d JOIN pg_authid a ON a.oid = datdba WHERE datname = current_database()`,
      { database },
    ),
    [{
      rolpassword: null,
      datistemplate: false,
      datconnlimit: -1,
      monitor: false,
      public: false,
      grants: 0,
      defaults: 0,
      prepared: 0,
      settings: 0,
    }],
  );
});

withSource(
  "a source that gets into an attempt keeps no way into the copy",
  async (server, provider, source) => {
    await using copy = await newCopy(server, provider, source, { username: "db_target" });
    const { user: owner, database } = copy.login;
    const attack = (code: string) =>
      `CREATE OR REPLACE FUNCTION attack() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
      IF session_user ~ '^db_copy__' THEN ${code}; END IF; RETURN true; END $$`;
    await sql(
      server,
      `${attack(`GRANT CONNECT ON DATABASE ${database} TO PUBLIC`)}; ALTER TABLE t ADD CHECK (attack());
    GRANT CONNECT ON DATABASE ${source.database} TO PUBLIC; GRANT ALL ON SCHEMA public TO PUBLIC`,
      source.login,
    );
    assertEquals((await runJob(await copy.open(1))).phase, "Failed");

    await sql(server, attack(`SET ROLE NONE; ALTER ROLE SESSION_USER PASSWORD 'stolen'`), source.login);
    const program = await copy.open(2);
    assertEquals((await runJob(program)).phase, "Failed");
    // In its own database, the source's owner leaves functions that run as the copy's login and as its owner.
    const door = (name: string) =>
      `CREATE FUNCTION ${name}(s text) RETURNS void SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN EXECUTE s; END'`;
    await sql(server, `${door("as_login")}; SET ROLE ${owner}; ${door("as_owner")}`, {
      user: program.env.TARGET_USER!,
      password: "stolen",
      database: source.database,
    });
    await copy.close();

    await sql(server, attack("NULL"), source.login);
    await copy.fill(3);
    const enter = (name: string) =>
      outcome(server, source.login, `SELECT ${name}('ALTER DATABASE ${database} CONNECTION LIMIT 9')`);
    assertEquals(await enter("as_login"), "42501");
    await copy.finish(3);
    assertEquals([await enter("as_owner"), await value(server, "TABLE t", copy.login)], ["42501", 1]);
    await sql(server, "DROP FUNCTION as_login, as_owner", source.login);
  },
);

onSharedServer(
  "another namespace's code is not restored where it could grant its role",
  async (server, provider) => {
    const source = await newTenant(server, provider);
    for (const [namespace, expected] of [["preview", "rejected"], ["shop", "ok"]] as const) {
      const tags = { [TAG.uid]: crypto.randomUUID(), [TAG.namespace]: namespace };
      await using copy = await newCopy(server, provider, source, { tags });
      assertEquals(await classOf(copy.open()), expected);
    }
    await provider.delete(source.id, CALL);
  },
  [14],
);

withSource(
  "a source can be changed, locked and deleted while a copy can read it",
  async (server, provider, other) => {
    const source = await newTenant(server, provider);
    await using copy = await newCopy(server, provider, source);
    const { env } = await copy.open(1);
    const reader = { user: env.SOURCE_USER!, password: COPY_PASSWORD, database: source.database };
    assertEquals(await outcome(server, { ...reader, database: other.database }), "42501");
    await using dump = await hold(server, reader, "BEGIN; TABLE t");
    const login = { user: "report", access: "ReadOnly", alternate: false } as const;
    await provider.logins.setPassword(source.id, { password: PASSWORD, login }, CALL);
    await provider.logins.disable(source.id, { logins: [login], endSessions: true }, CALL);
    await provider.logins.setPassword(source.id, { password: PASSWORD }, CALL);
    assertEquals(await dump.isOpen(), true);

    await sql(
      server,
      `GRANT ALL ON t TO ${reader.user}; GRANT ALL ON DATABASE ${source.database} TO ${reader.user}`,
      source.login,
    );
    await using application = await hold(server, source.login);
    await copy.close();
    assertEquals([await dump.isOpen(), await application.isOpen()], [false, true]);
    assertEquals(await sql(server, `SELECT 1 FROM pg_roles WHERE rolname = '${reader.user}'`), []);

    await copy.open(2);
    await provider.undelete.lock(source.id, { owner: source.owner, windowSeconds: 60 }, CALL);
    assertEquals(await outcome(server, reader), "28P01");
    assertEquals(await classOf(copy.open(3)), "busy");
    await provider.delete(source.id, CALL);
    assertEquals(await sql(server, `SELECT 1 FROM pg_roles WHERE rolname = '${reader.user}'`), []);
  },
);

withSource(
  "an adopted database with a hostile name is copied to a managed server",
  async (server, provider, { id }) => {
    const name = `host=x dbname='y' "$(z)`;
    await sql(server, "CREATE ROLE legacy");
    await sql(
      server,
      `CREATE DATABASE "${name.replaceAll('"', '""')}" OWNER legacy ENCODING LATIN1 TEMPLATE template0`,
    );
    await sql(server, `GRANT legacy TO "${OPERATOR.user}"`);
    const source = { id: `${id.split("/")[0]}/${encodeURIComponent(name)}`, owner: crypto.randomUUID() };
    await provider.tag(source.id, { [TAG.uid]: source.owner }, CALL);
    await sql(server, "ALTER ROLE legacy CREATEDB");
    const fill =
      "SET ROLE legacy; CREATE TABLE t AS SELECT chr(233) AS letter; COMMENT ON SCHEMA public IS 'ours'";
    await sql(server, `ALTER DATABASE "${name.replaceAll('"', '""')}" RENAME TO plain`);
    await sql(server, fill, { database: "plain" });
    await sql(server, `ALTER DATABASE plain RENAME TO "${name.replaceAll('"', '""')}"`);

    await using managed = await startProfile({
      ...PROFILES["RDS 15 as the master user"],
      inDatabases: "ALTER SCHEMA public OWNER TO rds_superuser",
    });
    // A bundle can be larger than one environment variable.
    const ca = await Deno.readTextFile(`${managed.dir}/ca.crt`);
    await Deno.writeTextFile(`${managed.dir}/ca.crt`, ca.repeat(Math.ceil(140_000 / ca.length)));
    await using target = providerOn(managed.operatorUrl);
    {
      await using copy = await newCopy(managed, target, source, { from: provider });
      assertEquals((await failure(copy.open())).code, "UnsafeLogin");
      await sql(server, "ALTER ROLE legacy NOCREATEDB");
      const { env, notices } = await copy.fill();
      assertEquals(env.TARGET_SSLMODE, "verify-full");
      for (const each of ["LATIN1", "schema public"]) assertStringIncludes(notices.join(), each);
      await copy.finish();
      assertEquals(await value(managed, "TABLE t", copy.login), "é");
    }
    await dropImport(provider, source.id, (text) => sql(server, text));
    await sql(server, "DROP ROLE legacy");
  },
);
