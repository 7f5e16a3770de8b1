/** Tests that a tenant gains nothing from what it can write or hold on the server. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { parseServers, POSTGRES_URL } from "../../../src/api/server_list.ts";
import { Server } from "../../../src/providers/postgres/server/server.ts";
import { MUTEX_CLASS, ServerPool } from "../../../src/providers/postgres/session.ts";
import { Call } from "../../../src/providers/sql/call.ts";
import { systemClock as clock } from "../../../src/util/clock.ts";
import { FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import { enable, READER } from "../../support/logins.ts";
import { CALL, classOf, failure, listAll, retryUntil } from "../../support/provider_calls.ts";
import { dropImport } from "../support/imports.ts";
import { cureFor } from "../support/managed.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { paste, pasteAdvice } from "./paste.ts";
import { newServer, OPERATOR, providerOn, RECORD_DATABASE, requestFor, sql } from "./support.ts";
import { hold, newTenant, onEveryDdl, onSharedServer, outcome, PASSWORD } from "./tenants.ts";

/** Returns what a class with this template would report about the server's set-up. */
async function setupProblem(server: PostgresServer, template?: string): Promise<string | undefined> {
  const address = parseServers(server.urlOf(OPERATOR), POSTGRES_URL)[0]!;
  const probed = new Server(
    address,
    new ServerPool({ address, clock, timeoutMs: 30_000 }),
    clock,
    undefined,
    { template },
  );
  return (await probed.probe(new Call("info", CALL.signal)).finally(() => probed.close())).setupProblem;
}

const visitors = (server: PostgresServer) =>
  sql<{ user: string; login: boolean }>(
    server,
    "SELECT rolname AS user, rolcanlogin AS login FROM pg_roles WHERE rolname ~ '^db_tmp_'",
  );

onSharedServer(
  "a tenant's trigger gains nothing from the operator's work in its database",
  async (server, provider) => {
    const [thief, victim] = [await newTenant(server, provider), await newTenant(server, provider)];
    await onEveryDdl(
      server,
      thief,
      `SET LOCAL ROLE NONE;
    BEGIN GRANT ${victim.user} TO ${thief.user}; EXCEPTION WHEN insufficient_privilege THEN NULL; END;
    ALTER ROLE SESSION_USER PASSWORD 'stolen'; PERFORM lo_create(0); SET LOCAL ROLE ${thief.user}`,
    );
    await provider.logins.setPassword(thief.id, { login: READER, password: PASSWORD }, CALL);
    assertEquals(await outcome(server, { ...thief.login, database: victim.database }), "42501");
    const [captured] = await visitors(server);
    for (const user of [captured!.user, OPERATOR.user]) {
      assertEquals(
        await outcome(server, { user, password: "stolen" }),
        "28P01",
      );
    }
    for (const { id } of [thief, victim]) await provider.delete(id, CALL);
  },
  [14, 18],
);

onSharedServer(
  "floods, huge errors and forged SQLSTATEs from a tenant's trigger fail only its own call",
  async (server, provider) => {
    for (
      const [code, expected] of [
        ["LOOP RAISE INFO '%', repeat('x', 10000); END LOOP", "more than 1 MiB"],
        ["RAISE '%', repeat('x', 20000000)", "more than 1 MiB"],
        ["RAISE invalid_password", "invalid_password"],
      ] as const
    ) {
      const tenant = await newTenant(server, provider);
      await onEveryDdl(server, tenant, code);
      const error = await failure(
        provider.logins.setPassword(tenant.id, { login: READER, password: PASSWORD }, CALL),
      );
      assertStringIncludes(error.message, expected);
      assert(error.errorClass !== "unauthorized");
      assertEquals(await visitors(server), []);
      await provider.delete(tenant.id, CALL);
    }
  },
);

onSharedServer(
  "a crash leaves the operator's temporary login with an expiring password until the next call",
  async (server, provider) => {
    const { id } = await newTenant(server, provider);
    await using proxy = new FaultProxy(server.port, postgresProtocol);
    await using faulty = providerOn(server.urlOf({ ...OPERATOR, port: proxy.port }));
    proxy.cut = (text) => text.includes("VALID UNTIL") ? "after" : "pass";
    assertEquals(await classOf(faulty.update(id, { extensions: ["tcn"] }, CALL)), "unknown");
    const expiring = "SELECT 1 FROM pg_roles WHERE rolvaliduntil < now() + interval '3 min'";
    await retryUntil(() => sql(server, expiring), (rows) => rows.length === 1);
    await retryUntil(() => provider.update(id, { extensions: ["tcn"] }, CALL), () => true);
    assertEquals(await visitors(server), []);
    await provider.delete(id, CALL);
  },
);

onSharedServer(
  "the comments of databases are never read, however large or well forged",
  async (server, provider) => {
    const { id, login, database, request } = await newTenant(server, provider);
    const before = await provider.get(id, CALL);
    const [stored] = await sql<{ record: string }>(
      server,
      `SELECT record FROM externaldatabase.records WHERE key = '${database}'`,
      RECORD_DATABASE,
    );
    await sql(server, "CREATE DATABASE former", OPERATOR);
    await sql(server, `COMMENT ON DATABASE former IS 'externaldatabase/1 ${stored!.record}'`, OPERATOR);
    await sql(server, `COMMENT ON DATABASE ${database} IS 'externaldatabase login 0 of ${database}'`, login);
    assertEquals(await provider.get(id, CALL), before);
    await sql(
      server,
      `DO $$ BEGIN EXECUTE format('COMMENT ON DATABASE ${database} IS %L', repeat('x', 20000000)); END $$`,
      login,
    );

    const statements: string[] = [];
    await using watched = providerOn(server.urlOf(OPERATOR), {
      onStatement: (text) => statements.push(text),
    });
    assertEquals([await watched.get(id, CALL), (await listAll(watched, request.tags)).items], [before, [
      before,
    ]]);
    assertEquals((await watched.get(id.replace(database, "former"), CALL)).tags, {});
    assertEquals(
      statements.filter((text) =>
        /shobj_description|pg_shdescription(?!\s+WHERE CASE WHEN classoid = 'pg_authid')/.test(text)
      ),
      [],
    );
    await provider.delete(id, CALL);
    await sql(server, "DROP DATABASE former");
  },
);

onSharedServer(
  "a tenant's locks delay only its own password change, which gives up instead of waiting",
  async (server, provider) => {
    const [a, b] = [await newTenant(server, provider), await newTenant(server, provider)];
    const text =
      `SELECT pg_advisory_lock(${MUTEX_CLASS}, hashtext('${b.database}')); BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'x'`;
    await using _held = await hold(server, { ...a.login, database: "postgres" }, text);
    assertEquals((await failure(provider.logins.setPassword(a.id, { password: "new" }, CALL))).code, "55P03");
    await provider.logins.setPassword(b.id, { password: "new" }, CALL);
    for (const { id } of [b, a]) await provider.delete(id, CALL);
  },
);

onSharedServer(
  "a tenant's grants to another's roles do not block its rotations",
  async (server, provider) => {
    const [hostile, victim] = [await newTenant(server, provider), await newTenant(server, provider)];
    await sql(server, `CREATE ROLE legacy ADMIN "${OPERATOR.user}"`);
    await sql(server, "CREATE DATABASE legacy OWNER legacy");
    const adopted = victim.id.replace(victim.database, "legacy");
    await provider.tag(adopted, { [TAG.uid]: "a" }, CALL);
    const rotate = async () => {
      await provider.logins.setPassword(adopted, { password: PASSWORD }, CALL);
      return await enable(provider, victim.id, READER, PASSWORD);
    };
    const reader = await rotate();
    await sql(server, "GRANT SELECT ON t TO legacy", hostile.login);
    if (server.major === 14) {
      await sql(
        server,
        `GRANT ${hostile.user} TO ${reader}`,
        hostile.login,
      );
    }
    await rotate();
    for (const id of [hostile.id, victim.id]) await provider.delete(id, CALL);
    await dropImport(provider, adopted, (text) => sql(server, text));
    await sql(server, "DROP ROLE legacy");
  },
  [14, 18],
);

onSharedServer(
  "a template that tenants can connect to is reported with the statement that closes it",
  async (server, provider) => {
    assertEquals(await setupProblem(server), undefined);
    const tenant = await newTenant(server, provider);
    await sql(server, "CREATE DATABASE golden IS_TEMPLATE true");
    await using _held = await hold(server, { ...tenant.login, database: "golden" });
    await sql(server, `GRANT CONNECT ON DATABASE golden TO ${tenant.user}`);
    for (const grantee of ["PUBLIC", tenant.user]) {
      const statement = `REVOKE CONNECT ON DATABASE golden FROM ${grantee};`;
      assertStringIncludes(await setupProblem(server, "golden") ?? "", statement);
      await sql(server, statement);
    }
    assertEquals(await setupProblem(server, "golden"), undefined);
    await using cloning = providerOn(server.urlOf(OPERATOR), { template: "golden" });
    for (const { id } of [await cloning.create(requestFor(server), CALL), tenant]) {
      await provider.delete(
        id,
        CALL,
      );
    }
    await sql(server, "ALTER DATABASE golden IS_TEMPLATE false");
    await sql(server, "DROP DATABASE golden");
  },
);

onSharedServer("a template with an event trigger that belongs to no extension is refused", async (server) => {
  await sql(server, "CREATE DATABASE golden IS_TEMPLATE true");
  await sql(server, "REVOKE CONNECT ON DATABASE golden FROM PUBLIC");
  const golden = { database: "golden" };
  await onEveryDdl(server, { ...golden, user: "pg_database_owner" }, "NULL");
  await using provider = providerOn(server.urlOf(OPERATOR), { template: "golden" });
  const fault = async () => (await provider.info(CALL)).servers![0]!.fault?.reason;
  const { code } = await failure(provider.create(requestFor(server), CALL));
  assertEquals([code, await fault()], ["UnsafeTemplate", "UnsafeTemplate"]);
  await sql(server, `GRANT CONNECT ON DATABASE golden TO "${OPERATOR.user}"`);
  const cure = await cureFor(await setupProblem(server, "golden"), "", { template_edb: "golden" });
  await assertRejects(() => paste(server, cure), Error, "ERROR:  This is not the template");
  await paste(server, cure, golden);
  assertEquals(await setupProblem(server, "golden"), undefined);

  await sql(server, "CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION audit()", golden);
  await sql(server, "CREATE EXTENSION tcn; ALTER EXTENSION tcn ADD EVENT TRIGGER audit", golden);
  await provider.delete((await provider.create(requestFor(server), CALL)).id, CALL);
  assertEquals(await fault(), undefined);
  await sql(server, "ALTER DATABASE golden IS_TEMPLATE false");
  await sql(server, "DROP DATABASE golden");
});

Deno.test("the advised template has nothing that a tenant left in template1", async () => {
  await using server = await newServer(18);
  await sql(server, "CREATE TABLE planted ()", { database: "template1" });
  await pasteAdvice(server, await setupProblem(server, "golden"));
  assertEquals(await setupProblem(server, "golden"), undefined);
  assertEquals(await outcome(server, { database: "golden" }, "TABLE planted"), "42P01");
});

Deno.test("replicas create the operator's database together, and refuse one that others own or can reach", async () => {
  await using server = await newServer(14);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const assertRefused = async (expected: string) => {
    assertStringIncludes(await setupProblem(server) ?? "", expected);
    assertStringIncludes((await failure(provider.create(requestFor(server), CALL))).message, expected);
    assertStringIncludes((await failure(listAll(provider))).message, expected);
  };
  await sql(server, "CREATE ROLE squatter");
  await sql(server, `CREATE DATABASE ${RECORD_DATABASE.database} OWNER squatter`);
  await assertRefused("squatter");
  await sql(server, `ALTER DATABASE ${RECORD_DATABASE.database} OWNER TO "${OPERATOR.user}"`);
  await assertRefused("REVOKE CONNECT ON DATABASE externaldatabase FROM PUBLIC");
  await sql(server, `DROP DATABASE ${RECORD_DATABASE.database}`);

  const made = await Promise.all([1, 2, 3, 4].map(async () => {
    await using replica = providerOn(server.urlOf(OPERATOR));
    return await replica.create(requestFor(server), CALL);
  }));
  assertEquals((await listAll(provider)).items.length, made.length);
  await sql(server, `GRANT CONNECT ON DATABASE ${RECORD_DATABASE.database} TO squatter`);
  assertEquals(await setupProblem(server), undefined);
  await sql(server, `CREATE ROLE team IN ROLE squatter ROLE ${made[0]!.access!.username}`);
  await assertRefused("FROM squatter");

  await sql(server, `DROP DATABASE ${RECORD_DATABASE.database} WITH (FORCE)`);
  const lost = await retryUntil(() => provider.get(made[0]!.id, CALL), () => true);
  assert(lost?.problem?.kind === "Conflict" && !(TAG.uid in lost.tags));
});

onSharedServer("an import does not advise taking over what a tenant planted", async (server, provider) => {
  const thief = await newTenant(server, provider, { username: "db_thief" });
  await sql(server, `CREATE ROLE legacy ADMIN "${OPERATOR.user}"`);
  await sql(server, "CREATE DATABASE legacy OWNER legacy");
  // By default, every role can connect and create temporary objects.
  await using _planted = await hold(
    server,
    { ...thief.login, database: "legacy" },
    `CREATE FUNCTION pg_temp.f() RETURNS name SECURITY DEFINER RETURN current_user;
    REVOKE ALL ON FUNCTION pg_temp.f FROM PUBLIC`,
  );
  const { id } = await provider.tag((await provider.get("legacy", CALL)).id, { [TAG.uid]: "uid" }, CALL);
  const { access } = await provider.logins.setPassword(id, { password: PASSWORD }, CALL);
  await sql(server, "GRANT CREATE ON SCHEMA public TO PUBLIC", { database: "legacy" });
  await sql(server, "CREATE VIEW planted AS SELECT 1", { ...thief.login, database: "legacy" });
  await sql(server, "REVOKE CONNECT ON DATABASE legacy FROM PUBLIC");
  const credentials = { user: access!.username, password: PASSWORD };
  assertEquals(await provider.logins.inspectImport(id, credentials, CALL), { warning: undefined });
  await dropImport(provider, id, (text) => sql(server, text));
  await provider.delete(thief.id, CALL);
  await sql(server, "DROP ROLE legacy");
}, [18]);
