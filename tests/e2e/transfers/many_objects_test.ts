/**
 * The work on a database must be linear in the number of its objects, also while its catalogs have no statistics.
 * The servers log the plan of every query, with the number of rows that each step has handled.
 */
import { assert, assertEquals } from "@std/assert";
import { READER, WRITER } from "../../support/logins.ts";
import { LONG } from "../../support/long.ts";
import type { PostgresMajor, PostgresServer } from "../support/postgres.ts";
import { newMove } from "../postgres/moves.ts";
import { restoring } from "../postgres/restores.ts";
import { newServer, OPERATOR, providerOn, selectGroupOf, sql } from "../postgres/support.ts";
import { newTenant } from "../postgres/tenants.ts";

const COUNT = 200;
/** An object has some dozens of catalog rows and privileges. Comparing all pairs would take {@linkcode COUNT} each. */
const MAX_ROWS = 80 * COUNT;

/** Returns SQL that runs `statements` {@linkcode COUNT} times, with a number in place of each `#`. */
function repeated(statements: string): string {
  return `DO $$ BEGIN FOR n IN 1..${COUNT} LOOP
    EXECUTE replace($each$${statements}$each$, '#', n::text); COMMIT; END LOOP; END $$`;
}

/** The planner's choice depends on the mix of objects, so each kind gets its own database. */
const KINDS = {
  tables: "CREATE TABLE t# (id serial PRIMARY KEY, a text)",
  "routines and types": `CREATE TYPE e# AS ENUM (); REVOKE USAGE ON TYPE e# FROM PUBLIC;
    CREATE FUNCTION f#() RETURNS int LANGUAGE sql AS 'SELECT 1'; REVOKE EXECUTE ON FUNCTION f# FROM PUBLIC`,
  schemas: `CREATE SCHEMA s#; CREATE TABLE s#.t (a text); ALTER PUBLICATION changes ADD TABLE s#.t;
    ALTER DEFAULT PRIVILEGES IN SCHEMA s# GRANT SELECT ON TABLES TO guest`,
  "policies and column grants": `CREATE TABLE t# (a text); CREATE POLICY p ON t# TO guest USING (true);
    GRANT SELECT (a) ON t# TO guest; REVOKE UPDATE ON t# FROM writers; GRANT UPDATE (a) ON t# TO writers`,
  "large objects": "SELECT lo_create(#); GRANT SELECT ON LARGE OBJECT # TO guest",
};

const PRIVILEGES =
  `SELECT count(*) FROM (SELECT relacl FROM pg_class UNION ALL SELECT attacl FROM pg_attribute
  UNION ALL SELECT proacl FROM pg_proc UNION ALL SELECT lomacl FROM pg_largeobject_metadata) o (acl), aclexplode(acl)
  WHERE pg_get_userbyid(grantee) <> current_user`;

interface Plan {
  readonly "Actual Rows": number;
  readonly "Actual Loops": number;
  readonly "Rows Removed by Filter"?: number;
  readonly "Rows Removed by Join Filter"?: number;
  readonly Plans?: readonly Plan[];
}

/** Returns the most rows that one step of a plan has handled. */
function rowsOf(plan: Plan): number {
  const removed = (plan["Rows Removed by Filter"] ?? 0) + (plan["Rows Removed by Join Filter"] ?? 0);
  return Math.max((plan["Actual Rows"] + removed) * plan["Actual Loops"], ...(plan.Plans ?? []).map(rowsOf));
}

async function explainingServer(major: PostgresMajor): Promise<PostgresServer> {
  const server = await newServer(major);
  await sql(server, "CREATE ROLE guest LOGIN");
  await server.halt();
  const settings = `autovacuum = off
    shared_preload_libraries = auto_explain
    auto_explain.log_min_duration = 0
    auto_explain.log_analyze = on
    auto_explain.log_timing = off
    auto_explain.log_nested_statements = on
    auto_explain.log_format = json\n`;
  await Deno.writeTextFile(`${server.dir}/data/postgresql.conf`, settings, { append: true });
  await server.start();
  return server;
}

/** Checks every query that the servers have run so far. */
async function assertLinear(...servers: PostgresServer[]): Promise<void> {
  for (const { dir } of servers) {
    const log = await Deno.readTextFile(`${dir}/data/postgres.log`);
    const queries = [...log.matchAll(/ plan:\n(\t\{\n[^]*?\n\t\})\n/g)].map(([, json]) => JSON.parse(json!))
      .map((entry) => ({ text: entry["Query Text"].slice(0, 200), rows: rowsOf(entry.Plan) }));
    assert(queries.some(({ rows }) => rows >= COUNT), "the log has no plans");
    assertEquals(queries.filter(({ rows }) => rows > MAX_ROWS), []);
  }
}

async function transfersAreLinear(major: PostgresMajor, create: string): Promise<void> {
  await using first = await explainingServer(major);
  await using second = await explainingServer(major);
  await using from = providerOn(first.urlOf(OPERATOR));
  await using to = providerOn(second.urlOf(OPERATOR));
  const live = await newTenant(first, from);
  const db = restoring(first, from, live);
  const writer = await db.addLogin(WRITER);
  const [group] = await db.sql(selectGroupOf(writer.user));
  await db.sql(`CREATE PUBLICATION changes; GRANT CONNECT ON DATABASE ${live.database} TO guest`);
  await db.sql(repeated(create.replaceAll("writers", `${group!.name}`)));
  await db.addLogin(READER);
  const granted = await db.sql(PRIVILEGES);

  await using both = providerOn([first.urlOf(OPERATOR), second.urlOf(OPERATOR)]);
  const move = await newMove(both, live);
  await move.fill();
  await move.finish();
  const moved = restoring(second, to, { ...live, id: move.newId });
  await assertLinear(first, second);
  const copy = await moved.copy();
  await moved.check(copy);
  await moved.restore(copy);
  await assertLinear(second);
  assertEquals(await moved.sql(PRIVILEGES), granted);
}

for (const major of LONG ? [15, 18] as const : [18] as const) {
  for (const [kind, create] of Object.entries(KINDS).slice(0, LONG ? undefined : 1)) {
    Deno.test(`PostgreSQL ${major}: a move, a copy and a restore are linear in the number of ${kind}`, () =>
      transfersAreLinear(major, create));
  }
}
