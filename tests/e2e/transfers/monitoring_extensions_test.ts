/** Transfers of a database in which a superuser has installed an extension that only monitors it. @module */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { CALL, failure } from "../../support/provider_calls.ts";
import { advisedSql } from "../move/rig.ts";
import { newCopy } from "../postgres/copies.ts";
import { newMove } from "../postgres/moves.ts";
import { paste } from "../postgres/paste.ts";
import { type Live, restoring } from "../postgres/restores.ts";
import { newServer, OPERATOR, providerOn, requestFor, sql, withStore } from "../postgres/support.ts";
import { newTenant, onSharedServer } from "../postgres/tenants.ts";
import type { PostgresServer } from "../support/postgres.ts";

const INSTALL = "CREATE EXTENSION pg_stat_statements";

async function extensions(server: PostgresServer, { login }: Pick<Live, "login">): Promise<unknown[]> {
  const rows = await sql(server, "SELECT extname FROM pg_extension WHERE oid >= 16384 ORDER BY 1", login);
  return rows.map(({ extname }) => extname);
}

Deno.test("a copy, a restore and a move leave out pg_stat_statements and pgaudit, with a notice", async () => {
  await using from = await newServer(15).then(withStore);
  await using to = await newServer(18).then(withStore);
  await using provider = providerOn(from.urlOf(OPERATOR));
  const db = restoring(from, provider, await newTenant(from, provider));
  // The test's servers lack pgaudit, so another extension of a superuser takes its name.
  const both = `${INSTALL}; CREATE SCHEMA audit; CREATE EXTENSION pg_buffercache SCHEMA audit;
    UPDATE pg_extension SET extname = 'pgaudit' WHERE extname = 'pg_buffercache'`;
  const named = (notices: readonly string[]) =>
    notices.map((notice) => /pg_stat_statements|pgaudit/.exec(notice)?.[0]);
  const expected = ["pg_stat_statements", "pgaudit"];
  await db.admin(both);
  const copy = await db.copy();
  assertEquals([named(copy.notices), await extensions(from, copy)], [expected, []]);

  const inCopy = { database: copy.login.database };
  await paste(from, advisedSql(copy.notices[0]!), inCopy);
  assertEquals(await extensions(from, copy), ["pg_stat_statements"]);
  await db.sql("DELETE FROM t");
  assertEquals(named(await db.check(copy)).toSorted(), expected);
  await db.restore(copy);
  assertEquals([await db.rows(), await extensions(from, db)], [[1], []]);

  await db.admin(both.replace("SCHEMA audit;", "SCHEMA IF NOT EXISTS audit;"));
  await using mover = providerOn([from.urlOf(OPERATOR), to.urlOf(OPERATOR)]);
  const move = await newMove(mover, db);
  const { details } = await move.source().describe(CALL);
  assertEquals(named((await move.target().check(details, CALL)).notices).filter(Boolean), expected);
  await move.fill();
  await move.finish();
  assertEquals([await sql(to, "TABLE t", db.login), await extensions(to, db)], [[{ n: 1 }], []]);
});

onSharedServer("pg_stat_statements is not left out if something depends on it", async (server, provider) => {
  await using db = restoring(server, provider, await newTenant(server, provider));
  await db.admin(INSTALL);
  // PostgreSQL 14 copies only within a namespace.
  const { tags, clientToken } = requestFor(server);
  await using copy = await newCopy(server, provider, db, {
    clientToken,
    tags: { ...tags, [TAG.namespace]: "shop" },
  });
  for (
    const [create, drop] of [
      ["CREATE VIEW slow AS SELECT query FROM pg_stat_statements", "DROP VIEW slow"],
      ["CREATE TABLE history (entries pg_stat_statements[])", "DROP TABLE history"],
      [
        "CREATE FUNCTION f() RETURNS bigint RETURN (SELECT count(*) FROM pg_stat_statements(true))",
        "DROP FUNCTION f",
      ],
    ] as const
  ) {
    await db.sql(create);
    const { errorClass, message } = await failure(copy.open());
    assertEquals(errorClass, "rejected");
    assertStringIncludes(message, "pg_stat_statements");
    await db.sql(drop);
  }
  await copy.fill();
});

Deno.test("pg_stat_statements comes from the class's template, unless that does not fit", async () => {
  await using server = await newServer(18);
  const inTemplate = (text: string) => sql(server, text, { database: "seeded" });
  await sql(server, "CREATE DATABASE seeded IS_TEMPLATE true");
  await inTemplate(`${INSTALL}; REVOKE CONNECT ON DATABASE seeded FROM PUBLIC`);
  await using provider = providerOn(server.urlOf(OPERATOR), { template: "seeded" });
  const db = restoring(server, provider, await newTenant(server, provider));
  const copy = await db.copy();
  await db.restore(copy);
  assertEquals([copy.notices, await extensions(server, db)], [[], ["pg_stat_statements"]]);

  await inTemplate("CREATE TABLE t ()");
  await db.restore(copy);
  assertEquals([await db.rows(), await extensions(server, db)], [[1], []]);

  // What an administrator installs in the target must survive the next attempt.
  await db.admin(`${INSTALL}; CREATE EXTENSION pg_buffercache`);
  await using second = await newCopy(server, provider, db);
  await paste(server, advisedSql((await failure(second.open(1))).message), {
    database: second.login.database,
  });
  await second.fill(2);

  await inTemplate("DROP TABLE t");
  await sql(
    server,
    "UPDATE pg_database SET datctype = 'POSIX', datcollate = 'POSIX' WHERE datname = 'seeded'",
  );
  await db.restore(copy);
  assertEquals([await db.rows(), await extensions(server, db)], [[1], []]);
});
