/** Tests of `spec.extensions` and of the class parameters `template` and `connectionLimit`. */
// @ts-types="@types/pg"
import pg from "pg";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import type { Database } from "../../../src/providers/provider.ts";
import { enable, READER } from "../../support/logins.ts";
import { CALL, failure, listAll } from "../../support/provider_calls.ts";
import { runDocumented } from "../providers/users.ts";
import { assertRefused } from "../support/refusals.ts";
import {
  leftovers,
  MAJORS,
  newServer,
  OPERATOR,
  providerOn,
  requestFor,
  sharedServer,
  sql,
} from "./support.ts";
import { hold, outcome } from "./tenants.ts";

const password = "tenant-0123456789";
const tenantOf = ({ access }: Database) => ({ user: access!.username, database: access!.database, password });

const HOSTILE = [
  'citext"; CREATE ROLE pwned; --',
  "citext' OR '1",
  "citext CASCADE",
  "../citext",
  "\0",
  "constructor",
];

for (const major of MAJORS) {
  Deno.test(`PostgreSQL ${major}: extensions are installed and kept, and a list notices a dropped one`, async () => {
    const server = await sharedServer(major);
    await using provider = providerOn(server.urlOf(OPERATOR));
    const made = await provider.create(requestFor(server, { password, extensions: ["citext"] }), CALL);
    const asTenant = (text: string) => sql(server, text, tenantOf(made));
    const listed = async () => (await listAll(provider)).items[0]!.configuration?.extensions;
    assertEquals([made.state, made.configuration?.extensions], ["Available", ["citext", "plpgsql"]]);
    await asTenant("CREATE TABLE t (name citext); CREATE EXTENSION hstore");

    await provider.update(made.id, { extensions: ["hstore", "uuid-ossp", "uuid-ossp"] }, CALL);
    assertEquals(await listed(), ["citext", "hstore", "plpgsql", "uuid-ossp"]);
    await asTenant("DROP EXTENSION hstore");
    assertEquals(await listed(), ["citext", "plpgsql", "uuid-ossp"]);
    await provider.update(made.id, { extensions: ["hstore"] }, CALL);
    await asTenant("SELECT name, 'a=>1'::hstore, uuid_generate_v4() FROM t");
    await provider.delete(made.id, CALL);
    assertEquals(await leftovers(server), []);
  });
}

Deno.test("hostile and untrusted extensions change nothing, even if the operator is a superuser", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.url);
  const made = await provider.create(requestFor(server, { password }), CALL);
  for (const name of [...HOSTILE, "file_fdw", "dblink"]) {
    const extensions = ["citext", name];
    const { code, message } = await failure(provider.update(made.id, { extensions }, CALL));
    assertEquals([code, message.includes("must trust")], ["InvalidParameter", true]);
    const waiting = await provider.create(requestFor(server, { extensions }), CALL);
    assertEquals([waiting.problem?.kind, waiting.configuration?.extensions], ["Blocked", []]);
    assertStringIncludes(JSON.stringify(waiting.problem), "must trust");
    await provider.delete(waiting.id, CALL);
  }
  const { message } = await failure(provider.update(made.id, { extensions: ["dblink"] }, CALL));
  assertEquals(message.match(/CREATE \w+|#[\w-]+/g), [
    "CREATE EXTENSION",
    "#extensions-that-need-an-administrator",
  ]);
  assertEquals(await sql(server, "SELECT extname FROM pg_extension", tenantOf(made)), [{
    extname: "plpgsql",
  }]);
  await provider.delete(made.id, CALL);
  assertEquals(await leftovers(server), []);
});

Deno.test("a tool's reset drops a superuser's extension unnoticed, and can drop the database for good", async () => {
  await using server = await newServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const made = await provider.create(requestFor(server, { password }), CALL);
  const tenant = tenantOf(made);
  await sql(server, "CREATE EXTENSION pageinspect", { database: tenant.database });
  await provider.update(made.id, { extensions: ["pageinspect"] }, CALL);

  await sql(server, "DROP SCHEMA public CASCADE; CREATE SCHEMA public", tenant);
  assertEquals(await outcome(server, tenant, "CREATE EXTENSION IF NOT EXISTS pageinspect"), "42501");
  assertEquals((await listAll(provider)).items[0]!.configuration?.extensions, ["pageinspect", "plpgsql"]);

  const outside = { ...tenant, database: "postgres" };
  await sql(server, `DROP DATABASE ${tenant.database}`, outside);
  assertEquals(await outcome(server, outside, `CREATE DATABASE ${tenant.database}`), "42501");
});

Deno.test("a template supplies untrusted extensions, and its name injects nothing", async () => {
  const server = await sharedServer(15); // An older pg_dump cannot dump a newer server.
  const template = `t" OWNER admin --'\\`;
  const quoted = pg.escapeIdentifier(template);
  await using provider = providerOn(server.urlOf(OPERATOR), { template });
  const create = (extensions: string[]) =>
    provider.create(requestFor(server, { password, extensions }), CALL);
  assertEquals([(await failure(create([]))).code, await leftovers(server)], ["ServerClosed", []]);

  await sql(server, `CREATE DATABASE ${quoted} IS_TEMPLATE true`);
  await sql(server, `REVOKE CONNECT ON DATABASE ${quoted} FROM PUBLIC`);
  await sql(server, "CREATE EXTENSION pageinspect", { database: template });
  await sql(server, "CREATE TABLE seeded (); ALTER TABLE seeded OWNER TO pg_database_owner", {
    database: template,
  });
  const made = await create(["pageinspect", "citext"]);
  const user = await enable(provider, made.id, READER, password);
  await sql(server, "TABLE seeded", { ...tenantOf(made), user });
  assertEquals(made.configuration?.extensions, ["citext", "pageinspect", "plpgsql"]);
  // The documented commands restore a dump, although the tenant does not own the extension.
  const restored = await create(["pageinspect"]);
  await sql(server, "DROP TABLE seeded", tenantOf(restored));
  await sql(server, "DROP TABLE seeded; CREATE TABLE kept AS SELECT 1 AS n", tenantOf(made));
  for (const [command, database] of [["pg_dump", made], ["pg_restore", restored]] as const) {
    assert(await runDocumented(command, server.dir, { URI: server.urlOf(tenantOf(database)) }), command);
  }
  assertEquals(await sql(server, "TABLE kept", tenantOf(restored)), [{ n: 1 }]);
  // A create succeeds even if an extension cannot be installed, because the database is usable without it.
  // The operator later handles the missing extension as drift.
  const partial = await create(["bool_plperl"]); // It is trusted, but needs plperl.
  assertEquals([partial.state, partial.configuration?.extensions], ["Available", []]);

  for (const { id } of [made, restored, partial]) await provider.delete(id, CALL);
  await sql(server, `ALTER DATABASE ${quoted} IS_TEMPLATE false`);
  await sql(server, `DROP DATABASE ${quoted}`);
  assertEquals(await leftovers(server), []);
});

Deno.test("a tenant cannot lift the connection limit, and a password change applies a new limit", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR), { connectionLimit: 1 });
  const made = await provider.create(requestFor(server, { password }), CALL);
  await using tenant = await hold(server, tenantOf(made));
  await tenant.sql(`ALTER DATABASE ${made.databaseName} CONNECTION LIMIT -1`);
  await assertRefused(tenant.sql("ALTER ROLE CURRENT_USER CONNECTION LIMIT -1"), "no privilege");
  await assertRejects(() => sql(server, "SELECT 1", tenantOf(made)), Error, "too many connections");

  await provider.logins.setPassword(made.id, { password, connections: { limit: 2, users: [] } }, CALL);
  await sql(server, "SELECT 1", tenantOf(made));

  await provider.delete(made.id, CALL);
});
