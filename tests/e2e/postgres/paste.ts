/** Pastes an administrator's SQL into psql, in a database whose tenant has shadowed the built-in objects. @module */
import { assert, assertEquals } from "@std/assert";
import { literal } from "../../../src/providers/postgres/statements.ts";
import { cureFor, fixIn } from "../support/managed.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { run } from "../support/process.ts";
import { OPERATOR, sql } from "./support.ts";

type Server = Pick<PostgresServer, "urlOf">;

type Options = Parameters<Server["urlOf"]>[0] & {
  /** Goes on after an error, as a terminal does. */
  readonly ignoresErrors?: boolean;
};

const ALARM = "A tenant object was used in place of a built-in one";

/** Keeps a test's event triggers and read-only default from affecting the shadows. */
const UNNOTICED =
  "SET TRANSACTION READ WRITE; SET session_replication_role = replica; SET search_path = pg_catalog";

/** Returns SQL that shadows the functions, relations and types that `text` names, and the comparisons of names and OIDs. */
const createShadows = (schema: string, text: string) =>
  `${UNNOTICED}; SET allow_system_table_mods = on; SET check_function_bodies = off;
  CREATE SCHEMA ${schema}; GRANT USAGE ON SCHEMA ${schema} TO PUBLIC;
  DO $do$ DECLARE
    words name[] := ${literal(`{${[...new Set(text.toLowerCase().match(/\w+/g))]}}`)};
    alarm text := $$LANGUAGE plpgsql AS 'BEGIN RAISE INFO ''${ALARM}''; RAISE ''shadowed''; END'$$;
    step text;
  BEGIN
    EXECUTE 'CREATE FUNCTION ${schema}.alarm() RETURNS boolean ' || alarm;
    FOR step IN
      SELECT format('CREATE FUNCTION ${schema}.%I(%s) RETURNS %s %s', proname,
          replace(pg_get_function_arguments(oid), 'VARIADIC "any"', rest), pg_get_function_result(oid), alarm)
        FROM pg_proc, unnest('{anyelement, "anyelement, VARIADIC anycompatiblearray"}'::text[]) rest
        WHERE oid < 16384 AND prokind = 'f' AND proname = ANY(words)
      UNION ALL SELECT format('CREATE VIEW ${schema}.%I AS SELECT * FROM %s WHERE (SELECT ${schema}.alarm())', relname, oid::regclass)
        FROM pg_class WHERE relnamespace = 'pg_catalog'::regnamespace AND relname = ANY(words)
      UNION ALL SELECT format('CREATE DOMAIN ${schema}.%I AS %s CHECK (${schema}.alarm())', typname, oid::regtype)
        FROM pg_type WHERE oid < 16384 AND typtype = 'b' AND typname = ANY(words)
      UNION ALL SELECT format('CREATE FUNCTION ${schema}.%s(%s, %2$s) RETURNS boolean %s;
          CREATE OPERATOR ${schema}.%s (LEFTARG = %2$s, RIGHTARG = %2$s, FUNCTION = ${schema}.%1$s)', oprcode, oprleft::regtype, alarm, oprname)
        FROM pg_operator WHERE oprname IN ('=', '<>') AND oprleft = oprright AND oprleft = ANY('{name, text, oid}'::regtype[])
    LOOP BEGIN
      EXECUTE step;
    EXCEPTION WHEN duplicate_function OR feature_not_supported THEN NULL; -- PL/pgSQL refuses some pseudo-types.
    END; END LOOP;
  END $do$`;

/**
 * Runs SQL, by default as the superuser, and returns the rows as lines. Fails if the SQL uses a shadow, or leaves the
 * session with another path. For SQL that names no database, `postgres` stands in for the tenant's.
 */
export async function paste(server: Server, text: string, options: Options = {}): Promise<string[]> {
  // With this prefix, a running operator and the SQL itself do not take the shadows for the application's objects.
  const schema = `pg_shadows_${crypto.randomUUID().slice(0, 8)}`;
  const path = `public,${schema},pg_catalog`;
  const inDatabase = { database: options.database };
  await sql(server, createShadows(schema, text), inDatabase);
  const { code, stdout, stderr } = await run(
    "psql",
    ["-XqAtv", `ON_ERROR_STOP=${!options.ignoresErrors}`, server.urlOf(options)],
    { stdin: `${text};\nSHOW search_path`, env: { PGOPTIONS: `-c search_path=${path}` } },
  ).finally(() => sql(server, `${UNNOTICED}; DROP SCHEMA ${schema} CASCADE`, inDatabase));
  // A shadow of a variadic function ties with the built-in one. A tenant would choose the exact types, and win.
  assert(!stderr.includes(ALARM) && !/function .* is not unique/.test(stderr), `${ALARM}: ${stderr}`);
  assertEquals(code, 0, stderr);
  const lines = stdout.trimEnd().split("\n");
  assertEquals(lines.pop(), path);
  return lines;
}

/** Pastes the SQL that a message asks an administrator to run. */
export function pasteAdvice(server: Server, message: string | undefined, options?: Options) {
  return paste(server, fixIn(message).join("; "), options);
}

/** Pastes the {@linkcode cureFor} a message in a database, whose owner role is `user`. */
export async function pasteCure(
  server: Server,
  message: string | undefined,
  { database, user }: Readonly<Record<"database" | "user", string>>,
  words = "",
  names: Readonly<Record<string, string>> = {},
) {
  const usual = {
    orders: database,
    orders_owner: user,
    postgres: "admin",
    edb_operator: `"${OPERATOR.user}"`,
  };
  return await paste(server, await cureFor(message, words, { ...usual, ...names }), { database });
}
