/** Loads backups whose functions use unqualified names. Each load must either reproduce the source's values or fail. @module */
import { assertEquals, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { readSection } from "../../docs/support.ts";
import { CALL } from "../../support/provider_calls.ts";
import { newCopy } from "../postgres/copies.ts";
import { newServer, OPERATOR, providerOn, sql, TRANSFER_MAJORS } from "../postgres/support.ts";
import { newTenant, onSharedServer } from "../postgres/tenants.ts";
import { runJob } from "../support/local_jobs.ts";
import type { PostgresMajor } from "../support/postgres.ts";
import { backingUp, succeeds } from "./provider_rig.ts";

const BAD_DATA = 65;
const DEFINITIONS = `SELECT pg_get_functiondef(oid), proconfig FROM pg_proc
  WHERE oid >= 16384 AND prokind <> 'a' ORDER BY 1`;

const constant = (name: string, value: number) =>
  `CREATE FUNCTION ${name}() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT ${value}';`;
const plpgsql = (name: string, expression: string, setting = "") =>
  `CREATE FUNCTION ${name}(n int) RETURNS text LANGUAGE plpgsql IMMUTABLE ${setting}
    AS $$ BEGIN RETURN ${expression}; END $$;`;
const generatedBy = (name: string) =>
  `CREATE TABLE public.result (n int, value text GENERATED ALWAYS AS (${name}(n)) STORED);
  INSERT INTO public.result VALUES (2);`;
/** Returns SQL for a generated column that evaluates `expression` in a function that inherits `search_path = a` from its caller. */
const underPathA = (expression: string) =>
  plpgsql("helper", expression) + plpgsql("caller", "public.helper(n)", "SET search_path = a") +
  generatedBy("caller");

function withSchema(
  name: string,
  schema: string,
  body: (db: ReturnType<typeof backingUp>) => Promise<void>,
  majors: readonly PostgresMajor[] = [18],
): void {
  onSharedServer(name, async (server, provider) => {
    await using db = backingUp(server, provider, await newTenant(server, provider));
    await db.sql(`CREATE SCHEMA a; ${schema}`);
    await body(db);
  }, majors);
}

/** Defines a test in which `result` and all functions return as they were. */
function loads(name: string, schema: string, majors?: readonly PostgresMajor[]): void {
  withSchema(`a backup loads unchanged: ${name}`, schema, async (db) => {
    const state = async () => [await db.sql("TABLE public.result"), await db.sql(DEFINITIONS)];
    const before = await state();
    await db.restoreBackup(await db.backUp());
    assertEquals(await state(), before);
  }, majors);
}

function fails(name: string, schema: string, majors?: readonly PostgresMajor[]): void {
  withSchema(`a load does not guess: ${name}`, schema, async (db) => {
    const { code, message } = await db.verify(await db.backUp());
    assertEquals(code, BAD_DATA, message);
  }, majors);
}

const VIEW = `CREATE FUNCTION total() RETURNS bigint LANGUAGE sql STABLE AS 'SELECT sum(n) FROM t';
  CREATE MATERIALIZED VIEW result AS SELECT total();`;
const COLUMN = constant("rate", 3) + plpgsql("price", "n * rate()", "SET work_mem = '5MB'") +
  generatedBy("price");

loads("a materialized view reads a table through a function", VIEW, [15]);
loads("a generated column calls one function through another", COLUMN, TRANSFER_MAJORS);
loads(
  "only the session had the path, and the names need quotes",
  `CREATE SCHEMA "é, ""b"; CREATE EXTENSION unaccent SCHEMA a; SET search_path = "é, ""b", a;
  ${constant("rate", 3)} ${plpgsql(`"f'; \\q :owner\n%s"`, "unaccent('ë') || rate()")} ${
    generatedBy(`"f'; \\q :owner\n%s"`)
  }`,
);
loads(
  "extensions overload built-in names, and tables are named like other kinds of objects",
  `CREATE EXTENSION citext; CREATE EXTENSION pgcrypto; CREATE EXTENSION hstore; CREATE EXTENSION pg_trgm SCHEMA a;
  CREATE TABLE log (); CREATE TABLE domains (); ${plpgsql("same", "'A'::citext = 'a'")} ${
    generatedBy("same")
  }`,
);
loads(
  "a polymorphic function is in a check",
  `${constant("rate", 3)} CREATE FUNCTION small(anyelement) RETURNS bool LANGUAGE sql AS 'SELECT $1 < rate()';
  CREATE TABLE result (n int CHECK (small(n))); INSERT INTO result VALUES (1)`,
);
loads("a helper gets its caller's path", constant("a.rate", 7) + underPathA("rate()"));
loads(
  "a helper gets its caller's path, and public has the name too",
  constant("a.rate", 7) + constant("rate", 3) + underPathA("rate()"),
);
loads(
  "a caller uses set_config, and public has the name too",
  constant("a.rate", 7) + constant("rate", 3) + plpgsql("helper", "rate()") +
    plpgsql("caller", "set_config('search_path', 'a', true) || public.helper(n)") + generatedBy("caller"),
);
loads("a helper reads its caller's path", underPathA("current_schema()"));
loads("a caller's path lacks citext", `CREATE EXTENSION citext; ${underPathA("'A'::public.citext = 'a'")}`);
loads(
  "the database's path lacks citext",
  `CREATE EXTENSION citext SCHEMA a; ${plpgsql("same", "'A'::a.citext = 'a'")} ${generatedBy("same")}`,
);
loads(
  "another schema overloads a built-in operator",
  `CREATE FUNCTION a.zero(int, numeric) RETURNS int IMMUTABLE RETURN 0;
  CREATE OPERATOR a.* (LEFTARG = int, RIGHTARG = numeric, FUNCTION = a.zero);
  ${plpgsql("price", "n * 1.5")} ${generatedBy("price")}`,
);
loads(
  "overloads return tables",
  `${COLUMN} CREATE FUNCTION page(a int) RETURNS TABLE (n int) LANGUAGE sql AS 'TABLE t';
  CREATE FUNCTION page(a int, b int) RETURNS TABLE (n int) LANGUAGE sql AS 'TABLE t'`,
);
loads(
  "a function needs the path only for an operator",
  `CREATE EXTENSION pg_trgm; ${plpgsql("near", "'a'::text <-> 'b'")} ${generatedBy("near")}`,
);
loads(
  "a function prints a table's name",
  `CREATE TABLE a.x (); ${plpgsql("label", "'a.x'::regclass")} ${generatedBy("label")}`,
);
loads(
  "a function catches the error of a missing name",
  constant("a.rate", 7) + plpgsql("safe", "rate(); EXCEPTION WHEN OTHERS THEN RETURN 0") +
    generatedBy("safe"),
);
loads(
  "a refresh has compared citext as text",
  `CREATE EXTENSION citext; ${plpgsql("same", "'A'::public.citext = 'a'")}
  CREATE MATERIALIZED VIEW result AS SELECT same(1); REFRESH MATERIALIZED VIEW result`,
);
loads(
  "a helper needs its caller's path, and also reads it",
  constant("a.rate", 7) + underPathA("current_schema() || rate()"),
);
loads(
  "a caller uses set_config for a path that lacks citext",
  `CREATE EXTENSION citext; ${plpgsql("helper", "'A'::public.citext = 'a'")}` +
    plpgsql("caller", "set_config('search_path', 'a', true) || public.helper(n)") + generatedBy("caller"),
);
// A function that is not inlined appears in the call stack.
loads(
  "a correct SQL function is still inlined",
  `CREATE FUNCTION is_inlined(n int) RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$ DECLARE stack text;
    BEGIN GET DIAGNOSTICS stack = PG_CONTEXT; RETURN stack !~ 'SQL function "'; END $$;
  CREATE FUNCTION generic(anyelement) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT public.is_inlined($1)';
  CREATE FUNCTION correct(int) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT public.generic($1)';
  ${generatedBy("correct")} ALTER TABLE result ADD CHECK (value = 'true')`,
);

const CUSTOMER = `${constant("public.rate", 3)} SET search_path = a; ${constant("rate", 7)}`;

fails(
  "a customer's schema has the names of public",
  CUSTOMER + plpgsql("price", "rate()") + generatedBy("price"),
);
fails(
  "a generated column reads a table that is loaded later",
  plpgsql("lookup", "(SELECT t.n FROM t)") + plpgsql("price", "lookup(n)") + generatedBy("price"),
  TRANSFER_MAJORS,
);
fails(
  "a valid SQL function would compare citext as text",
  `CREATE EXTENSION citext; CREATE FUNCTION same(citext) RETURNS bool LANGUAGE sql IMMUTABLE AS $$SELECT $1 = 'a'$$;
  ${COLUMN} ALTER TABLE result ADD is_same bool GENERATED ALWAYS AS (same('A')) STORED`,
);
fails(
  "a function needs a path, and citext is outside the database's path",
  `CREATE EXTENSION citext SCHEMA a; ${constant("rate", 3)}` +
    plpgsql("same", "rate() > 0 AND 'A'::a.citext = 'a'") + generatedBy("same"),
);
fails(
  "a function needs a path, and another schema overloads its operator",
  `CREATE FUNCTION a.zero(int, numeric) RETURNS int IMMUTABLE RETURN 0;
  CREATE OPERATOR a.* (LEFTARG = int, RIGHTARG = numeric, FUNCTION = a.zero);
  ${constant("rate", 3)} ${plpgsql("price", "rate() * 1.5")} ${generatedBy("price")}`,
);
fails(
  "the namesake is a view that is created after the rows",
  `CREATE TABLE a.keyed (id int PRIMARY KEY, n int); INSERT INTO a.keyed VALUES (1, 7);
  CREATE MATERIALIZED VIEW a.t AS SELECT n FROM a.keyed GROUP BY id; SET search_path = a; ${VIEW}`,
  [15],
);

withSchema(
  "a schema trial passes if an index needs the path",
  `${
    constant("rate", 3)
  } CREATE FUNCTION price(int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1 * rate()';
  CREATE INDEX ON t (price(n))`,
  async (db) => {
    await succeeds(await db.startLoad(await db.backUp(), db.schemaTrial));
    await db.schemaTrial.discard(CALL);
  },
  [15],
);

withSchema(
  "a load fails if a function cannot be reset",
  // The check runs during the load, and takes the function's schema away from its owner.
  `${plpgsql("a.unreachable", "(TABLE t)")}
  CREATE FUNCTION revoking() RETURNS bool LANGUAGE plpgsql AS 'BEGIN REVOKE ALL ON SCHEMA a FROM CURRENT_USER; RETURN true; END';
  ALTER TABLE t ADD CHECK (revoking()); GRANT ALL ON SCHEMA a TO CURRENT_USER`,
  async (db) => {
    const { code, message } = await db.verify(await db.backUp());
    assertEquals(code, 1);
    assertStringIncludes(message, "permission denied for schema a");
  },
);

for (const [language, body] of [["sql", "SELECT rate() > 0"], ["plpgsql", "BEGIN RETURN rate() > 0; END"]]) {
  withSchema(
    `the advice after a failed load names the caller, and no row: ${language}`,
    `${CUSTOMER} CREATE FUNCTION "Is valid"(text) RETURNS bool LANGUAGE ${language} AS '${body}';
    CREATE FUNCTION outermost(text) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN a."Is valid"($1); END';
    CREATE TABLE checked (value text CHECK (outermost(value))); INSERT INTO checked VALUES ('confidential')`,
    async (db) => {
      const { message } = await db.verify(await db.backUp());
      assertNotMatch(message, /confidential|outermost/);
      await db.sql(`SET search_path = a; ${/ALTER FUNCTION .*;/.exec(message)![0]}`);
      await db.restoreBackup(await db.backUp());
      await db.sql("INSERT INTO a.checked TABLE a.checked");
    },
    TRANSFER_MAJORS,
  );
}

onSharedServer(
  "a copy of a live database gets no paths, and works after its advice",
  async (server, provider) => {
    await using db = backingUp(server, provider, await newTenant(server, provider));
    await db.sql(COLUMN);
    await using copy = await newCopy(server, provider, db);
    const { phase, message = "" } = await runJob(await copy.open());
    assertEquals(phase, "Failed");
    await db.sql(/ALTER FUNCTION .*;/.exec(message)![0]);
    await copy.close();
    await copy.fill(2);
  },
  [18],
);

withSchema(
  "the guide's statement lets a loaded view be refreshed",
  // Replacing the function gives what a backup from before version 17 has.
  `CREATE EXTENSION unaccent; CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT $1';
  CREATE MATERIALIZED VIEW result AS SELECT plain('Zoë'); CREATE INDEX ON result (plain(plain));
  CREATE OR REPLACE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT unaccent($1)'`,
  async (db) => {
    await db.restoreBackup(await db.backUp());
    assertEquals(await db.sql("TABLE result"), [{ plain: "Zoe" }]);
    const maintain = () => db.sql("REFRESH MATERIALIZED VIEW result; REINDEX TABLE result");
    await assertRejects(maintain);
    const section = await readSection(
      "docs/tasks/administrator/recover.md",
      "If a refresh fails after the recovery",
    );
    await db.sql(/ALTER FUNCTION .*;/.exec(section)![0]);
    await maintain();
  },
);

Deno.test("a backup loads if its path has a name in another encoding", async () => {
  await using server = await newServer(18);
  await sql(
    server,
    "CREATE DATABASE western TEMPLATE template0 ENCODING LATIN1 LOCALE 'C' IS_TEMPLATE true ALLOW_CONNECTIONS false",
  );
  await using provider = providerOn(server.urlOf(OPERATOR), { template: "western" });
  const live = await newTenant(server, provider);
  await using db = backingUp(server, provider, live);
  await db.sql(`CREATE SCHEMA "é"; ALTER DATABASE ${live.database} SET search_path = "é", public`);
  await db.sql(COLUMN);
  const { code, message } = await db.verify(await db.backUp());
  assertEquals(code, 0, message);
});
