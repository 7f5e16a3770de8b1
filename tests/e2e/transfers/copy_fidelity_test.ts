/** What a copy keeps besides data. A restore is a copy of a copy, so both must keep it. @module */
import { assertEquals, assertMatch } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { PostgresProvider } from "../../../src/providers/postgres/provider.ts";
import { CALL, classOf, failure } from "../../support/provider_calls.ts";
import { pasteCure } from "../postgres/paste.ts";
import { runJob } from "../support/local_jobs.ts";
import { newCopy } from "../postgres/copies.ts";
import { selectGroupOf, sql } from "../postgres/support.ts";
import { newTenant, onSharedServer, outcome, PASSWORD } from "../postgres/tenants.ts";

const within = (namespace: string) => ({
  tags: { [TAG.uid]: crypto.randomUUID(), [TAG.namespace]: namespace },
});

async function addWriter(provider: PostgresProvider, id: string) {
  const login = { user: "app", access: "ReadWrite", alternate: false } as const;
  const { access } = await provider.logins.setPassword(id, { password: PASSWORD, login }, CALL);
  const user = access!.logins!.find(({ user }) => user === "app")!.username;
  return { user, password: PASSWORD, database: access!.database! };
}

onSharedServer(
  "grants, policies and publications are kept only within a namespace",
  async (server, provider) => {
    const [source, other] = [await newTenant(server, provider), await newTenant(server, provider)];
    const role = `"Auth'; é"`;
    await sql(server, `CREATE ROLE ${role}`);
    await sql(
      server,
      `CREATE SCHEMA s CREATE TABLE "x\n\\! exit" (id serial, "user" int); CREATE FUNCTION f() RETURNS int RETURN 1;
    GRANT USAGE ON SCHEMA s, public TO ${role}; GRANT UPDATE ("user") ON s."x\n\\! exit" TO ${role};
    GRANT ALL ON ALL SEQUENCES IN SCHEMA s TO ${role}; GRANT ALL ON FUNCTION f TO ${role};
    GRANT SELECT ON t TO ${role} WITH GRANT OPTION; GRANT INSERT ON t TO PUBLIC; GRANT DELETE ON t TO ${other.user};
    ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO ${role};
    CREATE POLICY p ON t TO ${role} USING (true); CREATE PUBLICATION feed FOR TABLE t WHERE (n > 0)`,
      source.login,
    );
    await sql(
      server,
      "CREATE PUBLICATION whole FOR ALL TABLES WITH (publish = 'insert'); CREATE PUBLICATION part FOR TABLES IN SCHEMA s",
      { database: source.database },
    );
    const facts = ({ database }: { database: string }) =>
      sql(
        server,
        `SELECT pg_describe_object(classid, objid, objsubid) AS fact FROM pg_shdepend JOIN pg_database d ON d.oid = dbid
      WHERE datname = current_database() AND refobjid = $$${role}$$::regrole AND classid <> 'pg_default_acl'::regclass
    UNION ALL SELECT defaclnamespace::regnamespace::text FROM pg_default_acl
    UNION ALL SELECT concat(grantee, privilege_type, is_grantable) FROM pg_class, aclexplode(relacl)
      WHERE relname = 't' AND grantee <> relowner
    UNION ALL SELECT p::text FROM pg_publication_tables p ORDER BY 1`,
        { database },
      );
    {
      await using copy = await newCopy(server, provider, source, within("shop"));
      const { notices } = await copy.fill();
      assertEquals(notices.map((notice) => notice.includes(other.user)), [true, false]);
      // The source's code could do this.
      await sql(server, `GRANT UPDATE ON t TO ${other.user}`, { database: copy.login.database });
      await copy.finish();
      await using second = await newCopy(server, provider, copy, within("shop"));
      assertEquals((await second.fill()).notices, []);
      await second.finish();
      await pasteCure(server, notices[1], second.login, "CREATE", { changes: "whole" });
      await sql(
        server,
        "CREATE TABLE keyless AS TABLE t; UPDATE keyless SET n = 2; DROP TABLE keyless",
        second.login,
      );
      await pasteCure(server, notices[1], second.login, "ALTER", { sales: "part", public: "s" });
      await sql(server, `REVOKE ALL ON t FROM ${other.user}`, source.login);
      assertEquals(await facts(second.login), await facts(source));

      await using foreign = await newCopy(server, provider, source, within("preview"));
      assertEquals(await classOf(foreign.open()), "rejected");
      await sql(server, `ALTER POLICY p ON t TO ${other.user}`, source.login);
      await using refused = await newCopy(server, provider, source, within("shop"));
      assertEquals(await classOf(refused.open()), "rejected");
      await sql(server, "DROP POLICY p ON t", source.login);
      await foreign.fill(2);
      await foreign.finish(2);
      assertEquals(await facts(foreign.login), []);
    }
    for (const { id } of [source, other]) await provider.delete(id, CALL);
    await sql(server, `DROP ROLE ${role}`);
  },
  [15],
);

onSharedServer(
  "revokes from users and the owner's schema survive a copy without users",
  async (server, provider) => {
    const source = await newTenant(server, provider);
    const writer = await addWriter(provider, source.id);
    const [group] = await sql(
      server,
      selectGroupOf(writer.user),
    );
    await sql(
      server,
      `REVOKE DELETE ON t FROM ${
        group!.name
      }; CREATE SCHEMA AUTHORIZATION CURRENT_USER; CREATE TABLE mine ()`,
      source.login,
    );
    {
      await using foreign = await newCopy(server, provider, source, within("preview"));
      assertEquals((await foreign.open()).notices, []);
      await using copy = await newCopy(server, provider, source, within("shop"));
      assertEquals((await copy.fill()).notices, []);
      assertEquals((await copy.finish()).problem, undefined);
      await using second = await newCopy(server, provider, copy, within("shop"));
      assertEquals((await second.fill()).notices, []);
      await second.finish();
      for (const { id, login } of [copy, second]) {
        await sql(server, `TABLE mine; TABLE ${source.user}.mine; CREATE TABLE public.later ()`, login);
        const user = await addWriter(provider, id);
        assertEquals(await outcome(server, user, "UPDATE t SET n = 2; DELETE FROM later"), "ok");
        assertEquals(await outcome(server, user, "DELETE FROM t"), "42501");
      }
    }
    await provider.delete(source.id, CALL);
  },
  [15],
);

onSharedServer(
  "the advice about a function, an extension and its setting is true",
  async (server, provider) => {
    const source = await newTenant(server, provider);
    await sql(
      server,
      `CREATE FUNCTION inside() RETURNS boolean RETURN true;
    CREATE FUNCTION valid() RETURNS boolean LANGUAGE sql AS 'SELECT inside()'; ALTER TABLE t ADD CHECK (valid())`,
      source.login,
    );
    {
      await using copy = await newCopy(server, provider, source);
      const { message } = await runJob(await copy.open());
      await sql(server, /ALTER FUNCTION.*;/.exec(message!)![0].replace("name", "valid"), source.login);
      await sql(
        server,
        `CREATE SCHEMA "Geo"; CREATE EXTENSION earthdistance SCHEMA "Geo" CASCADE; GRANT USAGE ON SCHEMA "Geo" TO PUBLIC;
      CREATE SCHEMA a; CREATE EXTENSION pg_buffercache SCHEMA a;
      ALTER TABLE t ADD place "Geo".earth; ALTER DATABASE ${source.database} SET hnsw.ef_search = 200`,
        { database: source.database },
      );
      const refusal = (await failure(copy.open(2))).message;
      for (const [, extension, schema] of refusal.matchAll(/(\w+) in schema ("\w+")/g)) {
        await pasteCure(server, refusal, copy.login, "", { vector: extension!, extensions: schema! });
      }
      assertMatch((await copy.fill(3)).notices.join(), /hnsw\.ef_search/);
      await copy.finish(3);
      assertEquals(await outcome(server, copy.login, `SELECT place, "Geo".earth() FROM t`), "ok");
    }
    await provider.delete(source.id, CALL);
  },
  [15],
);
