import { assert, assertEquals } from "@std/assert";
import { createPostgresProvider } from "../../../src/providers/postgres/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { codeBlocks, read, readSection } from "../../docs/support.ts";
import { assertRejected, CALL, failure, listAll } from "../../support/provider_calls.ts";
import { dropImport } from "../support/imports.ts";
import { startPostgres } from "../support/postgres.ts";
import { paste } from "./paste.ts";
import {
  leftovers,
  MAJORS,
  newServer,
  OPERATOR,
  providerOn,
  RECORD_DATABASE,
  requestFor,
  sharedServer,
  sql,
} from "./support.ts";
import { hold } from "./tenants.ts";

for (const major of MAJORS) {
  Deno.test(`PostgreSQL ${major}: autovacuum does not block a delete`, async () => {
    await using server = await newServer(major);
    await using provider = providerOn(server.urlOf(OPERATOR));
    const { id } = await provider.create(requestFor(server, { password: "tenant-password" }), CALL);
    const name = id.split("/")[1]!;
    const tenant = { user: name, password: "tenant-password", database: name };
    // Make autovacuum start soon and run slowly.
    for (const setting of ["naptime = '1s'", "vacuum_cost_delay = 100", "vacuum_cost_limit = 1"]) {
      await sql(server, `ALTER SYSTEM SET autovacuum_${setting}`);
    }
    await sql(server, "SELECT pg_reload_conf()");
    await sql(
      server,
      "CREATE TABLE t AS SELECT repeat('x', 1000) AS x FROM generate_series(1, 20000)",
      tenant,
    );
    await sql(server, "DELETE FROM t", tenant);
    await using session = await hold(server, tenant);
    await eventually(
      "the vacuum",
      async () =>
        (await sql(
          server,
          `SELECT 1 FROM pg_stat_activity WHERE datname = '${name}' AND backend_type = 'autovacuum worker'`,
        )).length > 0,
      60_000,
      100,
    );
    await provider.delete(id, CALL);
    assertEquals(await session.isOpen(), false);
    assertEquals(await leftovers(server), []);
  });
}

Deno.test("a failed login reloads the server list and does not reveal the password", async () => {
  const server = await sharedServer(18);
  let password = "hunter2-old";
  const provider = createPostgresProvider({
    clock: systemClock,
    readServers: () => Promise.resolve(`# rotated\n\n${server.urlOf({ ...OPERATOR, password })}\n`),
  });
  const error = await failure(provider.info(CALL));
  assertEquals([error.errorClass, error.code], ["unauthorized", "28P01"]);
  assert(!error.message.includes("hunter2"), error.message);
  password = OPERATOR.password;
  assert((await provider.info(CALL)).servers?.[0]?.reachable);
  await provider.close();
});

Deno.test("a superuser's session blocks a delete", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const { id } = await provider.create(requestFor(server), CALL);
  const name = id.split("/")[1]!;
  const session = await hold(server, { database: name });
  const kept = await failure(provider.delete(id, CALL));
  assertEquals([kept.errorClass, kept.code], ["rejected", "42501"], kept.message);
  assertEquals((await provider.get(id, CALL)).state, "Failed");
  await session[Symbol.asyncDispose]();
  await provider.delete(id, CALL);
  assertEquals(await leftovers(server), []);
});

Deno.test("tagging adopts an existing database, and deleting it keeps its owner role", async () => {
  for (const major of [14, 18] as const) {
    const server = await sharedServer(major);
    await using provider = providerOn(server.urlOf(OPERATOR));
    const name = `Old "orders"; DROP DATABASE x -- é'\\`;
    const quoted = `"${name.replaceAll('"', '""')}"`;
    await sql(server, "CREATE ROLE legacy");
    await sql(server, `CREATE DATABASE ${quoted} OWNER legacy`);
    await sql(server, `COMMENT ON DATABASE ${quoted} IS 'since 1999'`);
    const { identity } = (await provider.info(CALL)).servers![0]!;
    const id = `${identity}/${encodeURIComponent(name)}`;
    const before = await provider.get(id, CALL);
    assertEquals([before.id, before.state, before.tags, before.sizeGb], [id, "Available", {}, 1]);
    assertEquals((await listAll(provider)).items, []);

    await sql(server, `GRANT legacy TO "${OPERATOR.user}"`);
    const adopted = await provider.tag(id, { a: "1" }, CALL);
    assertEquals([adopted.id, adopted.tags, adopted.sizeGb], [id, { a: "1" }, 1]);
    assertEquals((await listAll(provider, { a: "1" })).items, [adopted]);
    await dropImport(provider, id, (text) => sql(server, text));
    assertEquals(await leftovers(server), ["role legacy"]);

    await sql(server, "DROP ROLE legacy");
  }
});

Deno.test("an interrupted create stays unfinished while the server rejects the remaining steps", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const { id } = await provider.create(requestFor(server), CALL);
  const name = id.split("/")[1]!;
  // Simulate a create that stopped after creating the role, then revoke the operator's CREATEDB.
  await sql(server, `DROP DATABASE "${name}"`);
  await sql(
    server,
    `UPDATE externaldatabase.records SET record = replace(record, '"ready":true', '"ready":false')`,
    RECORD_DATABASE,
  );
  await sql(server, `ALTER ROLE "${OPERATOR.user}" NOCREATEDB`);
  await assertRejected(provider.finishCreate!(id, CALL), /^42501:/);
  const { state, problem, endpoint } = await provider.get(id, CALL);
  assertEquals([state, problem, endpoint], ["Provisioning", { kind: "Unfinished" }, undefined]);
  await sql(server, `ALTER ROLE "${OPERATOR.user}" CREATEDB`);
  const finished = await provider.finishCreate!(id, CALL);
  assertEquals([finished.state, finished.id], ["Available", id]);
  await provider.delete(id, CALL);
  assertEquals(await leftovers(server), []);
});

const PASSWORD = "operator-0123456789";

/** Returns the required and the optional SQL that sets up a server. */
async function documented(): Promise<string[]> {
  const sqlIn = (text: string) => codeBlocks(text).filter(({ language }) => language === "sql");
  return [
    sqlIn(await read("docs/tasks/administrator/set-up-server.md"))[0]!,
    ...sqlIn(await readSection("docs/reference/postgres.md", "Set up the servers")),
  ].map(({ text }) => text);
}

for (const major of LONG ? [14, 16, 18] as const : [14, 18] as const) {
  Deno.test(`PostgreSQL ${major}: the documented setup works and keeps tenants out of the postgres database`, async () => {
    const blocks = await documented();
    assert(blocks.length > 0, `${blocks.length} blocks`);
    await using server = await startPostgres(major);
    const operator = { user: "edb_operator", password: PASSWORD };
    await using provider = providerOn(server.urlOf(operator));
    for (const block of blocks) await paste(server, block.replaceAll("'…'", `'${PASSWORD}'`));
    const made = await provider.create(requestFor(server, { password: "tenant-0123456789" }), CALL);
    const tenant = { user: made.access!.username, password: "tenant-0123456789" };
    const within = { ...tenant, database: made.access!.database };
    await sql(server, "CREATE TABLE t AS SELECT 1 AS x", within);
    assertEquals(await sql(server, "SELECT x FROM t", within), [{ x: 1 }]);
    const asOperator = { ...within, ...operator };
    assertEquals(await sql(server, "SELECT x FROM t", asOperator).catch((error) => error.code), "42501");
    assert(made.usedBytes! > 0);
    // Without ADMIN OPTION, the operator loses control of the role after pg_upgrade to version 16.
    const admin = `SELECT 1 FROM pg_auth_members WHERE roleid = '${tenant.user}'::regrole AND admin_option`;
    assertEquals((await sql(server, admin)).length, 1);
    assertEquals(await sql(server, "SELECT 1", tenant).catch((error) => error.code), "42501");
    assertEquals((await listAll(provider)).items, [made]);
    await sql(
      server,
      `CREATE ROLE guest LOGIN PASSWORD 'guest'; GRANT CONNECT ON DATABASE ${within.database} TO guest`,
    );
    await using guest = await hold(server, { ...within, user: "guest", password: "guest" });
    await provider.delete(made.id, CALL);
    assertEquals(await guest.isOpen(), false);
    await sql(server, "DROP ROLE guest");
    assertEquals(await leftovers(server), ["role edb_operator"]);
  });
}

Deno.test("a URL with an identity does not need pg_control_system()", async () => {
  await using server = await newServer(18);
  await sql(server, "REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC");
  await using provider = providerOn(`${server.urlOf(OPERATOR)}?identity=123456789012345`);
  assertEquals((await provider.info(CALL)).servers?.[0]?.identity, "123456789012345");
  const made = await provider.create(requestFor(server), CALL);
  assertEquals((await listAll(provider)).items, [made]);
  await provider.delete(made.id, CALL);
});

for (const major of [14, 18] as const) {
  Deno.test(`PostgreSQL ${major}: an adopted database gets a login that is confined to it`, async () => {
    await using server = await newServer(major);
    await using provider = providerOn(server.urlOf(OPERATOR));
    const owner = { user: "Shop's owner", password: "unchanged", database: "Shop's" };
    const role = `"${owner.user}"`;
    await sql(
      server,
      `ALTER ROLE "${OPERATOR.user}" NOINHERIT; CREATE ROLE ${role} LOGIN PASSWORD 'unchanged'`,
    );
    await sql(server, `GRANT ${role} TO "${OPERATOR.user}" WITH ADMIN OPTION`);
    await sql(server, `CREATE DATABASE "${owner.database}" OWNER ${role}`);
    await sql(server, "CREATE TABLE old AS SELECT 1 AS x", owner);
    const id = `${(await provider.info(CALL)).servers![0]!.identity}/${encodeURIComponent(owner.database)}`;
    const setPassword = (password = PASSWORD) => provider.logins.setPassword(id, { password }, CALL);
    assertEquals((await failure(setPassword())).code, "NotManaged");
    const user = (await provider.tag(id, { a: "1" }, CALL)).access!.username;
    const refusedAfter = async (change: string, undo: string, code = "UnsafeLogin") => {
      await sql(server, change);
      assertEquals((await failure(setPassword())).code, code, change);
      await sql(server, undo);
    };
    await refusedAfter(`ALTER ROLE ${role} CREATEROLE`, `ALTER ROLE ${role} NOCREATEROLE`);
    await refusedAfter(`GRANT pg_read_all_data TO ${role}`, `REVOKE pg_read_all_data FROM ${role}`);
    await refusedAfter(`CREATE DATABASE other OWNER ${role}`, "DROP DATABASE other");
    await refusedAfter(`CREATE TABLE other (); GRANT SELECT ON other TO ${role}`, "DROP TABLE other");
    await refusedAfter(`CREATE ROLE ${user}`, `DROP ROLE ${user}`, "42710");

    await setPassword("first-0123456789");
    await refusedAfter(`GRANT pg_monitor TO ${user}`, `REVOKE pg_monitor FROM ${user}`);
    await setPassword();
    const login = { ...owner, user, password: PASSWORD };
    await sql(server, "CREATE TABLE copy AS TABLE old; SET ROLE NONE; CREATE TABLE own ()", login);
    assertEquals(await sql(server, "TABLE copy", owner), [{ x: 1 }]);

    await using session = await hold(server, login);
    await dropImport(provider, id, (text) => sql(server, text));
    assertEquals(await session.isOpen(), false);
    assertEquals(await leftovers(server), [`role ${owner.user}`]);
  });
}
