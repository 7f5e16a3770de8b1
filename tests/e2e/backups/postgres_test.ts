/** What the PostgreSQL provider backs up, what its trials find, and what its restores bring back. @module */
import { assert, assertEquals, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import type { PostgresProvider } from "../../../src/providers/postgres/provider.ts";
import { blockWith } from "../../docs/support.ts";
import { ALTERNATE, READER, WRITER } from "../../support/logins.ts";
import { CALL, failure, waitFor } from "../../support/provider_calls.ts";
import { newCopy } from "../postgres/copies.ts";
import { paste, pasteAdvice, pasteCure } from "../postgres/paste.ts";
import { newImport } from "../postgres/restores.ts";
import {
  leftovers,
  newServer,
  OPERATOR,
  providerOn,
  RECORD_DATABASE,
  requestFor,
  selectGroupOf,
  sql,
  TRANSFER_MAJORS,
} from "../postgres/support.ts";
import { hold, newTenant, onSharedServer, outcome, PASSWORD } from "../postgres/tenants.ts";
import { GATE, INSTALLATIONS } from "../support/local_jobs.ts";
import { cureFor, findings, fixIn, REPAIRS } from "../support/managed.ts";
import type { PostgresMajor, PostgresServer } from "../support/postgres.ts";
import { runOrThrow } from "../support/process.ts";
import { assertRefused } from "../support/refusals.ts";
import { backingUp, type Kept, STREAMER, succeeds } from "./provider_rig.ts";

const [BAD_DATA, GAVE_WAY, DISK_FULL, PEER_FAILED] = [65, 69, 74, 75];
/** Compressed, it is still larger than a pipe's buffer. */
const LARGE = "CREATE TABLE large AS SELECT md5(n::text) FROM generate_series(1, 80000) n";
const DUMPING = "FROM pg_stat_activity WHERE application_name = 'pg_dump' AND query ^@ 'COPY public.large'";
const GATED = "FROM pg_stat_activity WHERE query ^@ 'COPY public.gated' AND datname ^@ 'db_staging_'";

type Body = (
  db: ReturnType<typeof backingUp>,
  server: PostgresServer,
  provider: PostgresProvider,
) => Promise<void>;

function withLive(name: string, body: Body, majors: readonly PostgresMajor[] = [18]): void {
  onSharedServer(name, async (server, provider) => {
    await using db = backingUp(server, provider, await newTenant(server, provider));
    await body(db, server, provider);
  }, majors);
}

function until(server: PostgresServer, from: string) {
  return waitFor(from, async () => (await sql(server, `SELECT ${from}`)).length > 0);
}

async function closeGate(server: PostgresServer): Promise<AsyncDisposable> {
  await sql(server, "CREATE ROLE hold");
  return { [Symbol.asyncDispose]: async () => void await sql(server, "DROP ROLE hold") };
}

const advice = (message: string) => /: ((?:DO|ALTER) .*;)$/m.exec(message)![1]!;

for (const [kind, major] of [["generated names", 15], ["chosen names", 18], ["an import", 18]] as const) {
  onSharedServer(
    `policies and grants for the own roles survive a backup: ${kind}`,
    async (server, provider) => {
      await using stack = new AsyncDisposableStack();
      stack.defer(async () => void await sql(server, "DROP ROLE IF EXISTS legacy"));
      const names = kind === "chosen names" ? { databaseName: "orders", username: "db_orders" } : {};
      const live =
        await (kind === "an import" ? newImport(server, provider) : newTenant(server, provider, names));
      const db = stack.use(backingUp(server, provider, live));
      const [alternate, reader] = [await db.addLogin(ALTERNATE), await db.addLogin(READER)];
      await db.sql(`INSERT INTO t VALUES (2); ALTER TABLE t ENABLE ROW LEVEL SECURITY;
      CREATE POLICY owners ON t TO CURRENT_USER, ${alternate.user} USING (true);
      CREATE POLICY readers ON t TO ${reader.user} USING (n = 1);
      CREATE FUNCTION f() RETURNS int RETURN 1; REVOKE ALL ON FUNCTION f FROM PUBLIC;
      GRANT EXECUTE ON FUNCTION f TO ${reader.user}`);
      const access = () =>
        db.sql("SELECT p.*, proacl FROM pg_policies p, pg_proc WHERE proname = 'f' ORDER BY 3");
      const state = async () => [
        await leftovers(server),
        await sql(server, "TABLE externaldatabase.records", RECORD_DATABASE),
      ];
      const [granted, before] = [await access(), await state()];
      const backup = await db.backUp();
      assertNotMatch(JSON.stringify(backup.description), new RegExp(`SCRAM|verifier|c0py|${PASSWORD}`));
      assertEquals((await db.verify(backup)).code, 0);
      assertEquals(await state(), before);

      await db.sql("DROP TABLE t; DROP FUNCTION f");
      await provider.logins.disable(db.id, { logins: [ALTERNATE] }, CALL);
      await db.restoreBackup(backup);
      assertEquals([await db.rows(), await db.rows(reader), await access()], [[1, 2], [1], granted]);
      await sql(server, `DROP DATABASE ${(await db.replaced())[0]}`);
    },
    [major],
  );
}

Deno.test("an import is backed up whoever uses it, and returns as it was after a drop", async () => {
  await using server = await newServer(18);
  await sql(server, "ALTER SYSTEM SET wal_level = logical");
  await server.halt();
  await server.start();
  await using provider = providerOn(server.urlOf(OPERATOR));
  const db = backingUp(server, provider, await newImport(server, provider));
  await db.sql("CREATE SCHEMA legacy; CREATE TABLE own (); ALTER DATABASE legacy SET work_mem = '7MB'");
  await db.admin("SELECT pg_create_logical_replication_slot('changes', 'pgoutput')");
  await db.admin(`CREATE ROLE etl LOGIN PASSWORD '${PASSWORD}'; GRANT ALL ON t TO etl;
    GRANT CONNECT ON DATABASE legacy TO etl`);
  const other = await newTenant(server, provider);
  await sql(server, "GRANT SELECT ON t TO legacy", other.login);
  await using writer = await hold(server, { ...db.login, user: "etl" }, "BEGIN; INSERT INTO t VALUES (2)");
  await using superuser = await hold(server, { database: "legacy" });
  const state = () =>
    db.sql(`SELECT datlocale, current_setting('work_mem') AS memory, current_setting('search_path') AS path,
      has_table_privilege('etl', 't', 'INSERT') FROM pg_database WHERE datname = 'legacy'`);
  const before = await state();
  const backup = await db.backUp();
  assertEquals([(await db.verify(backup)).code, await writer.isOpen(), await superuser.isOpen()], [
    0,
    true,
    true,
  ]);

  // A copy has another owner, and must still find the schema that is named after this one.
  const copy = await newCopy(server, provider, db);
  await succeeds(await db.startLoad(backup, copy.target()));
  await copy.finish();
  assertEquals(await outcome(server, copy.login, "TABLE own"), "ok");

  await sql(server, "DROP DATABASE legacy WITH (FORCE)");
  await db.restoreBackup(backup);
  assertEquals([await db.rows(), await state()], [[1], before]);
});

withLive("a backup has the rows that forced row-level security hides", async (db, server) => {
  await db.sql(`INSERT INTO t VALUES (2); CREATE POLICY one ON t USING (n = 1);
    ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE MATERIALIZED VIEW v AS TABLE t`);
  await pasteAdvice(server, (await failure(db.backUp())).message);
  const backup = await db.backUp();
  await sql(server, `ALTER ROLE "${OPERATOR.user}" NOBYPASSRLS`);
  await db.restoreBackup(backup);
  assertEquals(await db.rows({ database: db.login.database }), [1, 2]);
  assertEquals([await db.rows(), await db.sql("TABLE v")], [[1], [{ n: 1 }]]);
});

withLive("no backup asks to suspend forced row-level security", async (db) => {
  await db.sql("ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY");
  const { message } = await failure(db.backUp());
  assertMatch(message, /\b16\b/);
  assertNotMatch(message, /NO FORCE/);
}, [15]);

withLive("unreadable tables are refused, and the guide hands over their schema", async (db, server) => {
  await db.admin(`CREATE SCHEMA "Audit"; CREATE VIEW private AS SELECT 1;
    DO $$ BEGIN FOR n IN 1..20 LOOP EXECUTE format('CREATE TABLE "Audit".t%s (id serial)', n); END LOOP; END $$;
    INSERT INTO "Audit".t1 VALUES (7); ALTER TABLE "Audit".t1 ENABLE ROW LEVEL SECURITY`);
  assertMatch((await failure(db.backUp())).message, /Audit/);
  await pasteCure(server, `${REPAIRS}#another-role-owns-the-database`, db.login, "DO $$", {
    public: '"Audit"',
  });
  assertEquals(await db.sql("SELECT has_table_privilege('private', 'SELECT') AS leaks"), [{ leaks: false }]);
  await db.restoreBackup(await db.backUp());
  assertEquals(await db.sql('TABLE "Audit".t1'), [{ id: 7 }]);
}, [15, 18]);

onSharedServer(
  "a tool's table that the team may read is backed up, and a restore gives it to the team",
  async (server, provider) => {
    await using stack = new AsyncDisposableStack();
    stack.defer(async () => void await sql(server, "DROP ROLE IF EXISTS monitor"));
    const db = stack.use(backingUp(server, provider, await newTenant(server, provider)));
    const [tool, reader] = [{ ...db.login, user: "monitor" }, await db.addLogin(READER)];
    await db.admin(`CREATE ROLE monitor LOGIN PASSWORD '${PASSWORD}'; GRANT ALL ON SCHEMA public TO monitor;
      GRANT CONNECT ON DATABASE ${tool.database} TO monitor`);
    const assertOnlyWriter = async (writer: typeof tool) => {
      for (const login of [tool, db.login]) {
        const expected = login === writer ? "ok" : "42501";
        assertEquals(await outcome(server, login, "INSERT INTO heartbeat DEFAULT VALUES"), expected);
      }
      assertEquals(await outcome(server, reader, "TABLE heartbeat"), "42501");
    };
    const installAndBackUp = async () => {
      await sql(server, "CREATE TABLE heartbeat (id serial)", tool);
      const { message } = await failure(db.backUp());
      await paste(server, await cureFor(message, "GRANT SELECT ON public.heartbeat"), tool);
      await assertOnlyWriter(tool);
      return await db.backUp();
    };

    await db.restoreBackup(await installAndBackUp());
    assertEquals(await db.sql("TABLE heartbeat"), [{ id: 1 }]);
    await assertOnlyWriter(db.login);
    await db.admin("DROP TABLE public.heartbeat");
    await installAndBackUp();
  },
  [15, 18],
);

withLive("the team gives its users their rights on a table that was handed over", async (db, server) => {
  const users = [await db.addLogin(READER), await db.addLogin(WRITER)];
  const outcomes = (text: string) => Promise.all(users.map((user) => outcome(server, user, text)));
  await db.admin("CREATE TABLE invoices (id serial)");
  await pasteCure(server, `${REPAIRS}#another-role-owns-the-database`, db.login, "DO $$");
  assertEquals(await outcomes("TABLE invoices"), ["42501", "42501"]);

  const defaults = await runOrThrow("psql", ["-Xc", "\\ddp", server.urlOf(db.login)]);
  for (const db_ro_orders of new Set(defaults.match(/\bdb_r[ow]_\w+/g))) {
    await db.sql(
      await blockWith("docs/tasks/developer/users-and-passwords.md", "db_ro_orders", { db_ro_orders }),
    );
  }
  assertEquals(await outcomes("TABLE invoices"), ["ok", "ok"]);
  assertEquals(await outcomes("BEGIN READ WRITE; INSERT INTO invoices DEFAULT VALUES"), ["42501", "ok"]);
});

withLive(
  "the guide cures each unreadable object, and opens no schema of an administrator",
  async (db, server) => {
    await db.admin(
      "CREATE SCHEMA tools; CREATE FUNCTION tools.lookup() RETURNS name SECURITY DEFINER RETURN current_user",
    );
    for (
      const [create, words] of [
        ["CREATE TABLE tools.heartbeat ()", "DROP TABLE"],
        ["CREATE TABLE invoices (id serial); INSERT INTO invoices DEFAULT VALUES", "OWNER TO"],
        ["SELECT lo_from_bytea(77, 'kept')", "LARGE OBJECT"],
      ]
    ) {
      await db.admin(create!);
      await pasteCure(server, (await failure(db.backUp())).message, db.login, words, { uploader: "admin" });
      await assertRejects(() => db.sql("SELECT tools.lookup()"), Error, "permission denied");
    }
    await db.restoreBackup(await db.backUp());
    assertEquals(await db.sql("SELECT id, encode(lo_get(77), 'escape') AS text FROM invoices"), [{
      id: 1,
      text: "kept",
    }]);
  },
);

withLive("a tenant's code cannot write while the Job checks whether the database is empty", async (db) => {
  // The planner evaluates an index's predicate. `pg_dump` itself has a read-only transaction.
  await db.sql(`CREATE TABLE calls (who name); CREATE TABLE config (n int);
    CREATE FUNCTION write() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
      INSERT INTO public.calls VALUES (session_user); RETURN true;
      EXCEPTION WHEN read_only_sql_transaction THEN RETURN true; END $$;
    CREATE FUNCTION hook() RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN public.write(); END';
    CREATE INDEX ON config (n) WHERE hook(); DROP TABLE t`);
  const members = ["TABLE calls", "TABLE config", "FUNCTION write", "FUNCTION hook"];
  await db.admin(
    `CREATE EXTENSION pgstattuple; ${
      members.map((each) => `ALTER EXTENSION pgstattuple ADD ${each};`).join("")
    }
    UPDATE pg_extension SET extconfig = ARRAY['config'::regclass], extcondition = '{""}' WHERE extname = 'pgstattuple'`,
  );
  await db.backUp();
  assertEquals(await db.sql("SELECT who FROM calls WHERE who ^@ 'db_copy_'"), []);
});

withLive("a database that quotes all identifiers keeps its grants and revokes", async (db, server) => {
  const reader = await db.addLogin(READER);
  await db.sql(`CREATE TABLE oauth2_tokens (); CREATE TABLE s3_keys ();
    ALTER DATABASE ${db.login.database} SET quote_all_identifiers = on`);
  const backup = await db.backUp();
  const [group] = await sql(server, selectGroupOf(reader.user));
  await db.sql(`REVOKE ALL ON s3_keys FROM ${group!.name}`);
  await db.restoreBackup(backup);
  await sql(server, "TABLE oauth2_tokens", reader);
  await assertRejects(() => sql(server, "TABLE s3_keys", reader), Error, "permission denied");
});

withLive(
  "a scheduled dump gives way to a migration's second try, unless it must finish",
  async (db, server) => {
    await db.sql(LARGE);
    const migrates = async (timeout: string) =>
      await outcome(server, db.login, `SET lock_timeout = '${timeout}'; ALTER TABLE t ADD added int`) ===
        "ok";
    for (const givesWay of [false, true]) {
      const { ended } = await db.startBackup(STREAMER.heldUpload, givesWay);
      await until(server, DUMPING);
      await until(
        server,
        "FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND query ~ 'pg_blocking_pids'",
      );
      const tries = [await migrates("1s"), await migrates(givesWay ? "4s" : "1s")];
      assertEquals([tries, (await ended()).code], [[false, givesWay], givesWay ? GAVE_WAY : 0]);
    }
    await db.source.close(CALL);
  },
  TRANSFER_MAJORS,
);

withLive("a backup uses zstd if its client programs have that", async (db, server) => {
  const clients = `${INSTALLATIONS}/18/bin`;
  const header = ({ folder }: Kept) => runOrThrow(`${clients}/pg_restore`, ["--list", `${folder}/dump`]);
  const backup = await db.backUp();
  assertMatch(await header(backup), /Compression: zstd/);

  const withoutZstd = {
    pg_dump:
      'case "$*" in *zstd*) echo "pg_dump: error: invalid compression specification" >&2; exit 1;; esac',
    pg_restore:
      'echo "pg_restore: warning: archive is compressed, but this installation does not support compression" >&2',
  };
  await Deno.mkdir(`${server.dir}/clients`);
  using _ = { [Symbol.dispose]: () => Deno.removeSync(`${server.dir}/clients`, { recursive: true }) };
  for (const [name, line] of Object.entries(withoutZstd)) {
    const script = `#!/bin/sh\n${line}\nexec ${clients}/${name} "$@"`;
    await Deno.writeTextFile(`${server.dir}/clients/${name}`, script, { mode: 0o755 });
  }
  assertMatch(await header(await db.backUp()), /Compression: gzip/);
  const { code, message } = await db.verify(backup);
  assertEquals([code, message.includes("zstd")], [1, true], message);
});

withLive("hundreds of tables keep their users' privileges", async (db) => {
  await db.addLogin(WRITER);
  await db.addLogin(READER);
  await db.sql(
    "DO $$ BEGIN FOR n IN 1..300 LOOP EXECUTE format('CREATE TABLE t%s (id serial)', n); END LOOP; END $$",
  );
  const privileges = () =>
    db.sql(`SELECT relname, grantee, privilege_type FROM pg_class, aclexplode(relacl)
      WHERE oid >= 16384 ORDER BY 1, 2, 3`);
  const before = await privileges();
  await db.restoreBackup(await db.backUp());
  assertEquals(await privileges(), before);
});

withLive("a trial finds a dump that cannot be loaded, and gives the cure", async (db) => {
  await db.sql(
    `CREATE FUNCTION ok() RETURNS boolean LANGUAGE plpgsql AS 'BEGIN PERFORM FROM t; RETURN true; END';
    CREATE TABLE checked (n int CHECK (ok())); INSERT INTO checked VALUES (1);
    CREATE SCHEMA archive; CREATE TABLE archive.t ()`,
  );
  const { code, message } = await db.verify(await db.backUp());
  assertEquals(code, BAD_DATA, message);
  await db.sql(advice(message));
  assertEquals((await db.verify(await db.backUp())).code, 0);
}, TRANSFER_MAJORS);

withLive("a schema trial writes no rows, but reads the whole dump", async (db, server) => {
  const reader = await db.addLogin(READER);
  await db.sql(`${LARGE}; CREATE MATERIALIZED VIEW computed AS SELECT generate_series(1, 9);
    SELECT lo_from_bytea(77, 'kept'); COMMENT ON LARGE OBJECT 77 IS 'a'; GRANT SELECT ON LARGE OBJECT 77 TO ${reader.user}`);
  const backup = await db.backUp();
  await succeeds(await db.startLoad(backup, db.schemaTrial));
  const [staging] = await sql(server, "SELECT datname FROM pg_database WHERE datname ^@ 'db_staging_'");
  const filled =
    "SELECT name FROM unnest('{large,computed,pg_largeobject}'::text[]) name WHERE pg_relation_size(name) > 0";
  assertEquals(await sql(server, filled, { database: `${staging!.datname}` }), []);
  const cut = await db.startLoad(
    backup,
    db.schemaTrial,
    'cp "$KEPT/privileges" .; head -c 1M "$KEPT/dump" > dump',
  );
  assertEquals((await cut()).code, PEER_FAILED);
  await db.schemaTrial.discard(CALL);
}, TRANSFER_MAJORS);

withLive("a backup is empty only if it has nothing but extensions", async (db, server) => {
  const isEmpty = async (meanwhile?: () => Promise<unknown>) => {
    const { ended } = await db.startBackup(STREAMER.heldUpload);
    await meanwhile?.();
    const { code, message } = await ended();
    assertEquals(code, 0, message);
    return message.includes("empty");
  };
  await db.sql("DROP TABLE t");
  await db.admin(`CREATE EXTENSION pgstattuple; CREATE TABLE config (n int); GRANT ALL ON config TO PUBLIC;
    ALTER EXTENSION pgstattuple ADD TABLE config; INSERT INTO config VALUES (1);
    UPDATE pg_extension SET extconfig = ARRAY['config'::regclass], extcondition = '{WHERE n > 1}' WHERE extname = 'pgstattuple'`);
  for (
    const [add, remove] of [
      ["CREATE TABLE t ()", "DROP TABLE t"],
      ["SELECT lo_create(77)", "SELECT lo_unlink(77)"],
      ["INSERT INTO config VALUES (2)", "DELETE FROM config WHERE n = 2"],
    ] as const
  ) {
    await db.sql(add);
    assertEquals(await isEmpty(), false, add);
    await db.sql(remove);
  }
  assertEquals(await isEmpty(), true);

  // Only pg_dump reads this catalog, so the migration commits between the two checks.
  // It must be one without a catalog cache. A new session sometimes opens all of those, and could not log in.
  await using stack = new AsyncDisposableStack();
  stack.use(await hold(server, { database: db.login.database }, "BEGIN; LOCK pg_inherits"));
  const migrate = async () => {
    await until(
      server,
      "FROM pg_stat_activity WHERE application_name = 'pg_dump' AND wait_event_type = 'Lock'",
    );
    await db.sql("CREATE TABLE t ()");
    await stack.disposeAsync();
  };
  assertEquals(await isEmpty(migrate), false);
});

Deno.test("a trial tells a full disk or a crash from an ended session", async () => {
  await using server = await newServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const db = backingUp(server, provider, await newTenant(server, provider));
  await db.sql(`${GATE}; CREATE FUNCTION fits() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
      IF current_database() ^@ 'db_staging_' THEN RAISE 'could not extend file "a": wrote only 4096 of 8192 bytes'; END IF;
      RETURN true; END $$;
    ALTER TABLE t ADD CHECK (fits())`);
  const backup = await db.backUp();
  assertEquals((await db.verify(backup)).code, DISK_FULL);
  await closeGate(server);
  for (
    const [interrupt, expected] of [
      [() => sql(server, `SELECT pg_terminate_backend(pid) ${GATED}`), 1],
      [() => server.halt("SIGQUIT"), DISK_FULL],
    ] as const
  ) {
    const ended = await db.startLoad(backup, db.trial);
    await until(server, GATED);
    await interrupt();
    const { code, message } = await ended();
    assertEquals(code, expected, message);
  }
});

withLive("a dump that fails halfway or blocks a TRUNCATE is never complete", async (db, server) => {
  await db.sql(LARGE);
  for (
    const [statement, cause] of [[`SELECT pg_terminate_backend(pid, 60000) ${DUMPING}`, /pg_dump/], [
      "TRUNCATE t",
      /DELETE/,
    ]] as const
  ) {
    const { ended } = await db.startBackup(STREAMER.heldUpload);
    await until(server, DUMPING);
    await db.sql("DELETE FROM t");
    await db.admin(statement);
    const { code, marks, message } = await ended();
    assertEquals([code, marks], [1, ["ready", "failed"]], message);
    assertMatch(message, cause);
  }
  await db.backUp();
});

withLive("the program ends with its streamer, and loads only a complete stream", async (db) => {
  await db.sql(LARGE);
  for (
    const [streamer, expected] of [["touch failed", ["failed"]], [": < dump", ["ready", "failed"]]] as const
  ) {
    const { code, marks } = await (await db.startBackup(streamer)).ended();
    assertEquals([code, marks], [PEER_FAILED, [...expected]], streamer);
  }
  const backup = await db.backUp();
  const sending = (bytes: string) => `cp "$KEPT/privileges" .; head -c ${bytes} "$KEPT/dump" > dump`;
  for (const streamer of ["touch failed", ...["0", "500K", "1G"].map(sending)]) {
    const { code, message } = await db.verify(backup, streamer);
    assertEquals(code, PEER_FAILED, `${streamer}: ${message}`);
  }
}, TRANSFER_MAJORS);

withLive("a trial that is interrupted does not blame the backup, and leaves nothing", async (db, server) => {
  await db.sql(GATE);
  const backup = await db.backUp();
  await using _ = await closeGate(server);
  const before = await leftovers(server);
  for (
    const interrupt of [
      () => sql(server, `SELECT pg_cancel_backend(pid) ${GATED}`),
      () => db.trial.discard(CALL),
    ]
  ) {
    const ended = await db.startLoad(backup, db.trial);
    await until(server, GATED);
    await interrupt();
    assertEquals((await ended()).code, 1);
  }
  assertEquals(await leftovers(server), before);
});

withLive(
  "users change during a backup and a trial, and a deletion ends both",
  async (db, server, provider) => {
    const migrator = { ...WRITER, user: "migrator", access: "Owner" } as const;
    await db.addLogin(migrator);
    await db.sql(`${GATE}; ${LARGE}`);
    const backup = await db.backUp();
    const during = async (work: () => Promise<unknown>) => {
      await using _ = await closeGate(server);
      const both = [(await db.startBackup(STREAMER.heldUpload)).ended, await db.startLoad(backup, db.trial)];
      await until(server, DUMPING);
      await until(server, GATED);
      await work();
      return both;
    };
    const undisturbed = await during(async () => {
      await db.addLogin(ALTERNATE);
      await db.addLogin(READER);
      await provider.logins.disable(db.id, { logins: [migrator], endSessions: true }, CALL);
    });
    for (const ended of undisturbed) await succeeds(ended);
    const stopped = await during(async () => {
      await provider.undelete.lock(db.id, { owner: db.owner, windowSeconds: 0 }, CALL);
      await provider.undelete.purge(db.id, { owner: db.owner }, CALL);
    });
    for (const ended of stopped) assertEquals((await ended()).code, 1);
  },
  TRANSFER_MAJORS,
);

withLive(
  "a backup gives way to a rotation that must change a table's owner",
  async (db, server, provider) => {
    await sql(
      server,
      `SET ROLE NONE; ${LARGE}; GRANT SELECT ON large TO PUBLIC`,
      await db.addLogin(ALTERNATE),
    );
    const { ended } = await db.startBackup(STREAMER.heldUpload);
    await until(server, DUMPING);
    await provider.logins.setPassword(db.id, { password: PASSWORD }, CALL);
    assertEquals((await ended()).code, 1);
    await db.sql("DROP TABLE large");
  },
);

withLive(
  "a trial leaves an open restore alone, and needs no room for replaced data",
  async (db, _, provider) => {
    const backup = await db.backUp();
    await db.restoreBackup(backup);
    await db.restoreBackup(backup);
    const request = await db.accept({ id: db.id, owner: db.owner });
    await succeeds(await db.startLoad(backup, provider.transfers.target(request)));
    assertEquals((await failure(db.verify(backup))).errorClass, "busy");
    await db.trial.discard(CALL);
    await db.finish(request);
    assertEquals((await db.verify(backup)).code, 0);
  },
);

withLive("a hostile description is refused", async (db, server, provider) => {
  const backup = await db.backUp();
  const changed = (from: string, to: string) => {
    const text = JSON.stringify(backup.description);
    assert(text.includes(from), from);
    return { ...backup, description: JSON.parse(text.replace(from, to)) };
  };
  const extension = (name: string, isOptional: boolean) => {
    const added = {
      name,
      version: "1",
      schema: "public",
      requires: [name],
      tables: [],
      hasRows: false,
      isOptional,
    };
    return changed('"extensions":[', `"extensions":[${JSON.stringify(added)},`);
  };
  const hostile = [
    { ...backup, description: null },
    changed('"lc_ctype"', '"is_template":"true","lc_ctype"'),
    changed('"database":{', '"database":{"Role":"admin"'),
    changed('"limit":-1', '"limit":"1; RESET ROLE"'),
    changed('"namespace":"shop"', '"namespace":"other"'),
    changed('"major":18', '"major":19'),
    changed('"encoding":"UTF8"', '"encoding":"SQL_ASCII"'),
    changed("{", `{"padding":"${"x".repeat(1_000_000)}",`),
    extension("x; DROP ROLE admin", true),
  ];
  for (const each of hostile) assertEquals((await failure(db.verify(each))).errorClass, "rejected");
  await using copy = await newCopy(server, provider, db);
  assertEquals((await failure(db.startLoad(extension("cycle", false), copy.target()))).code, "CannotCopy");
});

withLive(
  "a user's large objects are backed up, and stay readable for it alone",
  async (db, server, provider) => {
    const [writer, reader] = [await db.addLogin(WRITER), await db.addLogin(READER)];
    await db.addLogin(ALTERNATE);
    await db.sql(LARGE);
    await sql(server, "SELECT lo_from_bytea(77, 'kept')", writer);
    const backup = await db.startBackup(STREAMER.heldUpload);
    await until(server, DUMPING);
    await provider.logins.disable(db.id, { logins: [ALTERNATE], endSessions: true }, CALL);
    await succeeds(backup.ended);
    await db.source.close(CALL);
    await db.restoreBackup(backup);
    assertEquals(await sql(server, "SELECT encode(lo_get(77), 'escape') AS data", writer), [{
      data: "kept",
    }]);
    await assertRefused(sql(server, "SELECT lo_get(77)", reader), "no privilege");
  },
  TRANSFER_MAJORS,
);

withLive(
  "a backup never acts as a user with an administrator's role, who can share its large objects",
  async (db, server) => {
    const writer = await db.addLogin(WRITER);
    await db.admin(`GRANT pg_read_server_files TO ${writer.user}`);
    await sql(server, "SELECT lo_from_bytea(77, 'kept')", writer);
    await paste(server, advice((await failure(db.backUp())).message), writer);
    await db.backUp();
  },
);

withLive("a template with another locale is known to stop a load", async (db, server) => {
  await db.admin("CREATE EXTENSION pgstattuple");
  await sql(
    server,
    "CREATE DATABASE latin TEMPLATE template0 ENCODING LATIN1 LOCALE 'C' IS_TEMPLATE true ALLOW_CONNECTIONS false",
  );
  await using provider = providerOn(server.urlOf(OPERATOR), { template: "latin" });
  const withTemplate = backingUp(server, provider, db);
  const backup = await withTemplate.backUp();
  assertMatch(backup.obstacle!.message, /UTF8/);
  assertEquals((await failure(withTemplate.verify(backup))).message, backup.obstacle!.message);

  await sql(server, "CREATE DATABASE matching TEMPLATE template0 ENCODING UTF8 IS_TEMPLATE true");
  await sql(server, "CREATE EXTENSION pgstattuple; REVOKE CONNECT ON DATABASE matching FROM PUBLIC", {
    database: "matching",
  });
  await using corrected = providerOn(server.urlOf(OPERATOR), { template: "matching" });
  await backingUp(server, corrected, db).restoreBackup(backup);
  for (const name of ["latin", "matching"]) {
    await sql(server, `ALTER DATABASE ${name} IS_TEMPLATE false`);
    await sql(server, `DROP DATABASE ${name}`);
  }
});

withLive("what only an administrator can create is backed up, and its load is refused", async (db) => {
  await db.admin("CREATE FOREIGN DATA WRAPPER far");
  const backup = await db.backUp();
  assertEquals(backup.obstacle?.needsAdministrator, true);
  assertMatch((await failure(db.verify(backup))).message, /\bfar\b/);
});

withLive(
  "a database that was created again by hand says so until a restore",
  async (db, server, provider) => {
    const isRecreated = async () => (await provider.get(db.id, CALL)).transfers?.recreatedAt !== undefined;
    const backup = await db.backUp();
    await sql(server, `DROP DATABASE ${db.login.database} WITH (FORCE)`);
    await sql(server, `CREATE DATABASE ${db.login.database} OWNER ${db.login.user}`);
    assert(await isRecreated());
    await provider.restrictAccess(db.id, CALL);
    assert(await isRecreated());
    await db.restoreBackup(backup);
    assertEquals([await isRecreated(), await db.rows()], [false, [1]]);
  },
);

withLive(
  "a restore warns of an administrator's routine in only its source, or only the live database",
  async (db, _, provider) => {
    const warnings = async ({ description }: Kept) => {
      const { details } = await provider.transfers.backupSource(description, { kind: "Restore" }).describe(
        CALL,
      );
      const request = await db.accept({ id: db.id, owner: db.owner });
      const { notices } = await provider.transfers.target(request).check(details, CALL);
      await db.end(request);
      return notices.join();
    };
    await db.sql("CREATE FUNCTION own() RETURNS int SECURITY DEFINER RETURN 1; CREATE VIEW v AS TABLE t");
    const before = await db.backUp();
    assertEquals(await warnings(before), "");
    await db.admin(
      'CREATE FUNCTION "Look up"(text) RETURNS text SECURITY DEFINER RETURN (SELECT min(passwd) FROM pg_shadow)',
    );
    assertMatch(await warnings(before), /Look up/);
    const after = await db.backUp();
    await db.admin("CREATE VIEW report AS TABLE t");
    assertNotMatch((await db.copy()).notices[0]!, /DROP/); // In the source, the lookup still works.
    await db.admin('DROP FUNCTION "Look up"; DROP VIEW report');
    assertEquals(await warnings(before), "");
    assertMatch(await warnings(after), /Look up/);
  },
);

Deno.test("a template with an outdated collation version is named, with the cure", async () => {
  await using server = await newServer(15);
  await sql(
    server,
    "CREATE DATABASE base TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'sv' IS_TEMPLATE true",
  );
  await sql(server, "CREATE EXTENSION pgstattuple", { database: "base" });
  await sql(server, "ALTER DATABASE base ALLOW_CONNECTIONS false");
  await using provider = providerOn(server.urlOf(OPERATOR), { template: "base" });
  const db = backingUp(server, provider, await newTenant(server, provider));
  const copy = await newCopy(server, provider, db);
  await sql(server, "UPDATE pg_database SET datcollversion = '1' WHERE datname = 'base'");

  const { errorClass, message: withHint } = await failure(copy.open());
  assertEquals(errorClass, "rejected");
  assertMatch(withHint, /REFRESH COLLATION VERSION/);
  assertEquals((await failure(provider.create(requestFor(server), CALL))).code, "ServerClosed");
  const fix = fixIn((await findings(provider)).closed);
  const backup = await db.backUp();
  const refusal = await failure(db.restoreBackup(backup));
  assertEquals([refusal.errorClass, fixIn(refusal.message), fixIn(backup.obstacle?.message)], [
    "rejected",
    fix,
    fix,
  ]);

  await paste(server, fix.join("; "));
  await db.restoreBackup(backup);
  await copy.fill(2);
  assertEquals([await db.rows(), (await findings(provider)).closed], [[1], undefined]);
});

Deno.test("only a read-only default of the whole server keeps new data out", async () => {
  await using server = await newServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const db = backingUp(server, provider, await newTenant(server, provider));
  const copy = await newCopy(server, provider, db);
  const set = (scope: string, value: string) =>
    sql(server, `ALTER ${scope} SET default_transaction_read_only = ${value}`);
  await set("ROLE admin", "off");
  for (
    const scope of [
      `DATABASE ${db.login.database}`,
      `ROLE ${db.login.user}`,
      `DATABASE ${RECORD_DATABASE.database}`,
    ]
  ) await set(scope, "on");
  await using restarted = providerOn(server.urlOf(OPERATOR));
  const { id } = await restarted.create(requestFor(server), CALL);

  await set("ROLE ALL", "yes");
  assertEquals((await failure(provider.create(requestFor(server), CALL))).code, "ServerClosed");
  assertEquals((await failure(copy.open())).code, "ServerReadOnly");
  assertEquals((await failure(db.verify(await db.backUp()))).code, "ServerReadOnly");
  await provider.delete(id, CALL);
  await set("ROLE ALL", "DEFAULT");
  assertEquals((await provider.create(requestFor(server), CALL)).state, "Available");
});
