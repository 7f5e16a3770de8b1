/** Managed and hardened servers, the checks of a server, and the locale of new databases. @module */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { Database } from "../../../src/providers/provider.ts";
import { providerContract } from "../../contract/provider/suite.ts";
import { LONG } from "../../support/long.ts";
import { assertRejected, CALL, failure, listAll, waitFor } from "../../support/provider_calls.ts";
import { CLASSES, TestCluster } from "../providers/cluster.ts";
import { findings } from "../support/managed.ts";
import { olderBuild, type PostgresServer } from "../support/postgres.ts";
import { pasteAdvice } from "./paste.ts";
import { inTemplate0, PROFILES, startProfile } from "./profiles.ts";
import { settingExamples } from "./setting_examples.ts";
import {
  leftovers,
  logsIn,
  newServer,
  OPERATOR,
  providerOn,
  requestFor,
  sharedServer,
  sql,
} from "./support.ts";

const password = "first-Password-0123456789";

for (const [name, profile] of Object.entries(PROFILES).slice(0, LONG ? undefined : 1)) {
  providerContract(`postgres on ${name}`, async () => {
    const server = await startProfile(profile);
    const before = await leftovers(server);
    let mutations = 0;
    const provider = providerOn(server.operatorUrl, {
      onStatement: (text) => mutations += Number(/^(CREATE|ALTER|SET LOCAL|DROP|DELETE|DO)/.test(text)),
    });
    assertEquals(await findings(provider), { closed: undefined, warnings: [] });
    return {
      provider,
      instant: true,
      settings: settingExamples(server),
      versions: { first: server.version },
      logsIn: ({ access }, password) => logsIn(server, access!.username, password),
      mutations: () => mutations,
      async close() {
        await using _server = server;
        await using _provider = provider;
        // The temporary login must work too.
        const { configuration } = await provider.create(requestFor(server, { extensions: ["citext"] }), CALL);
        assertEquals(configuration?.extensions?.includes("citext"), true);
        for (const { id } of (await listAll(provider)).items) await provider.delete(id, CALL);
        assertEquals(await leftovers(server), before);
      },
    };
  });
}

async function runFix(server: PostgresServer, message: string | undefined, database?: string) {
  await pasteAdvice(server, message, { database });
}

Deno.test("a server that cannot host databases is closed until an administrator runs the fix", async (t) => {
  await using server = await newServer(18);
  const role = `"${OPERATOR.user}"`;
  const faults = {
    "no CREATEDB": `ALTER ROLE ${role} NOCREATEDB`,
    "no CREATEROLE": `ALTER ROLE ${role} NOCREATEROLE`,
    "a template that cannot be copied": "ALTER DATABASE base IS_TEMPLATE false",
  };
  const open = () => providerOn(server.urlOf(OPERATOR), { template: "base" });
  await t.step("no template", async () => {
    await using provider = open();
    await runFix(server, (await findings(provider)).closed);
    assertEquals(await findings(provider), { closed: undefined, warnings: [] });
  });
  for (const [name, fault] of Object.entries(faults)) {
    await t.step(name, async () => {
      await using provider = open();
      await provider.info(CALL);
      await sql(server, fault);
      // The create is the first to notice, and must not blame the request.
      const error = await failure(provider.create(requestFor(server), CALL));
      assertEquals([error.errorClass, error.code], ["retryable", "ServerClosed"], error.message);
      await runFix(server, (await findings(provider)).closed);
      assertEquals((await provider.create(requestFor(server), CALL)).state, "Available");
    });
  }
  await t.step("a locale that the server or the template lacks", async () => {
    for (const parameters of [{ locale: "xx_YY" }, { template: "base", encoding: "LATIN1" }]) {
      await using provider = providerOn(server.urlOf(OPERATOR), parameters);
      assertStringIncludes((await findings(provider)).closed!, Object.values(parameters).at(-1)!);
    }
  });
  await t.step("no pg_control_system()", async () => {
    await using provider = open();
    const database = "externaldatabase";
    await sql(server, "REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC", { database });
    await runFix(server, (await failure(provider.info(CALL))).message, database);
    assertEquals((await findings(provider)).closed, undefined);
  });
  await t.step("a password check that refuses hashes", async () => {
    await sql(server, `ALTER ROLE ${role} SET credcheck.encrypted_password_allowed = off`);
    await using provider = open();
    assertStringIncludes((await findings(provider)).closed!, "credcheck.encrypted_password_allowed = on");
  });
});

Deno.test("a minor version in which DISCARD ALL resets the role gets a warning until it is upgraded", async () => {
  await using server = await newServer(16, { build: olderBuild("16.4.0-beta.14") });
  await using provider = providerOn(server.urlOf(OPERATOR));
  await sql(
    server,
    "CREATE ROLE owner; CREATE ROLE app LOGIN PASSWORD 'app' IN ROLE owner; ALTER ROLE app SET role = owner",
  );
  const roleAfterDiscard = async () => {
    const url = server.urlOf({ user: "app", password: "app" });
    const args = [url, "-XAtq", "-c", "DISCARD ALL", "-c", "SELECT current_user"];
    return new TextDecoder().decode((await new Deno.Command("psql", { args }).output()).stdout).trim();
  };
  const { closed, warnings } = await findings(provider);
  assertEquals([await roleAfterDiscard(), closed], ["app", undefined]);
  assertStringIncludes(warnings![0]!, "16.6");
  await server.upgrade();
  assertEquals([await roleAfterDiscard(), (await findings(provider)).warnings], ["owner", []]);
});

const settingsOf = ({ configuration }: Database) =>
  Object.values(configuration!.settings!).map(({ actual }) => actual);

Deno.test("new databases are UTF-8 with the server's locale, unless the class or the resource chooses", async (t) => {
  await using server = await newServer(18);
  const cases = [
    // The server's template0, the class, the resource, and the resulting encoding, locale and collation.
    [["SQL_ASCII", "C"], {}, {}, ["UTF8", "C", "C"]],
    [["UTF8", "C.utf8"], {}, {}, ["UTF8", "C.utf8", "C.utf8"]],
    [["UTF8", "C.utf8"], {}, { collation: "C" }, ["UTF8", "C", "C"]],
    [["UTF8", "C.utf8"], { encoding: "LATIN1" }, {}, ["LATIN1", "C", "C"]],
    [["UTF8", "C"], { locale: "C.utf8" }, { collation: "C" }, ["UTF8", "C", "C"]],
    [["UTF8", "C"], { locale: "C.utf8", collation: "C" }, {}, ["UTF8", "C.utf8", "C"]],
    [["UTF8", "C", "en-US"], {}, {}, ["UTF8", "C", "en-US"]],
    [["UTF8", "C", "en-US"], {}, { collation: "C" }, ["UTF8", "C", "C"]],
  ] as const;
  for (const [[encoding, locale, icu], parameters, settings, expected] of cases) {
    await t.step(JSON.stringify([encoding, locale, icu, parameters, settings]), async () => {
      await sql(
        server,
        `UPDATE pg_database SET encoding = pg_char_to_encoding('${encoding}'), datctype = '${locale}',
          datcollate = '${locale}', datlocprovider = '${icu ? "i" : "c"}', datlocale = nullif('${
          icu ?? ""
        }', '')
        WHERE datname = 'template0'`,
      );
      await using provider = providerOn(server.urlOf(OPERATOR), parameters);
      const database = await provider.create(requestFor(server, { settings, password }), CALL);
      assertEquals(settingsOf(database), [...expected]);
      const user = database.access!.username;
      const [row] = await sql(
        server,
        "SELECT getdatabaseencoding()::text AS e, 'B' < 'a'::text AS bytewise",
        {
          user,
          password,
          database: user,
        },
      );
      assertEquals(row, { e: expected[0], bytewise: expected[2] !== "en-US" });
    });
  }
});

Deno.test("a hostile or unknown locale creates nothing", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const hostile = ["C' IS_TEMPLATE true --", "../../tmp/x", "", "xx_YY"];
  const requests = [
    ...hostile.flatMap((value) => [{ locale: value }, { collation: value }, { encoding: value }]),
    { encoding: "MULE_INTERNAL" },
    { encoding: "LATIN1", locale: "C.utf8" },
  ];
  for (const settings of requests as Record<string, string>[]) {
    await assertRejected(
      provider.create(requestFor(server, { settings }), CALL),
      /locale|collation|encoding/,
    );
  }
  assertEquals(await leftovers(server), []);
});

Deno.test("an owner that cannot create tables cannot log in, and its database can be locked", async () => {
  await using server = await newServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  await inTemplate0(server, "ALTER SCHEMA public OWNER TO admin");
  const request = requestFor(server, { password });
  await provider.create(request, CALL);
  const { id, state, endpoint, problem, databaseName } = await provider.create(request, CALL);
  assertEquals([state, endpoint], ["Provisioning", undefined]);
  await assertRejects(() => logsIn(server, databaseName!, password), Error, "not permitted to log in");
  const { lock } = await provider.undelete.lock(
    id,
    { owner: request.tags[TAG.uid]!, windowSeconds: 60 },
    CALL,
  );
  await provider.undelete.unlock(id, { lock: lock! }, CALL);
  assertEquals((await provider.get(id, CALL)).problem, problem);

  for (
    const change of [
      "ALTER SCHEMA public OWNER TO pg_database_owner; REVOKE ALL ON SCHEMA public FROM pg_database_owner",
      "DROP SCHEMA public",
    ]
  ) {
    await inTemplate0(server, change);
    const repaired = await provider.create(requestFor(server, { password }), CALL);
    assert(await logsIn(server, repaired.databaseName!, password), change);
  }

  const rules = "host postgres,externaldatabase all all scram-sha-256\n";
  await server.halt();
  await Deno.writeTextFile(`${server.dir}/data/pg_hba.conf`, rules);
  await server.start();
  await using restricted = providerOn(server.urlOf(OPERATOR));
  assertStringIncludes(
    JSON.stringify((await restricted.create(requestFor(server), CALL)).problem),
    "pg_hba.conf",
  );
});

Deno.test("resources report a closed schema and a spec that does not fit their locale", async (t) => {
  await using server = await newServer(16);
  const allowed = { parameters: [{ name: "collation" }] };
  await using cluster = await TestCluster.start(
    { provider: "postgres", parameters: { locale: "C.utf8" }, allowed },
    { host: "127.0.0.1", port: `${server.port}`, username: OPERATOR.user, password: OPERATOR.password },
  );
  await t.step("a change of the class is no drift, and undelete needs the same collation", async () => {
    await cluster.create("plain");
    const id = await cluster.create("synapse", { parameters: { collation: "C" } });
    await cluster.request("PATCH", `${CLASSES}/production`, { spec: { parameters: { locale: "C" } } });
    await cluster.reconcile("plain");
    await cluster.ready("plain");
    await cluster.delete("synapse");
    await cluster.apply("synapse", { parameters: { collation: "C.utf8" } });
    const refused = await waitFor(
      "the refusal",
      async () =>
        (await cluster.get("synapse"))?.status?.conditions?.find((c) =>
          c.message.includes("parameters.collation")
        ),
    );
    assertEquals(refused.status, "False");
    await cluster.edit("synapse", { parameters: { collation: "C" } });
    assertEquals((await cluster.ready("synapse")).providerId, id);
  });
  await t.step("the Secret waits for the administrator's GRANT, but a deletion does not", async () => {
    await inTemplate0(server, "ALTER SCHEMA public OWNER TO admin");
    await cluster.apply("unwanted");
    await cluster.apply("orders");
    await cluster.reports("unwanted", "ProvisioningBlocked");
    await cluster.delete("unwanted");
    const { conditions, providerId } = await cluster.reports("orders", "ProvisioningBlocked");
    const ready = conditions!.find(({ type }) => type === "Ready")!;
    assertEquals([ready.status, await cluster.secret("orders")], ["False", {}]);
    await runFix(server, ready.message, providerId!.split("/")[1]);
    await cluster.ready("orders");
    const secret = await cluster.secret("orders");
    assert(await logsIn(server, secret["username"]!, secret["password"]!));
  });
});

Deno.test("the statements that close a template keep the backup role's access", async () => {
  await using server = await newServer(16);
  await sql(server, "CREATE ROLE backup LOGIN IN ROLE pg_read_all_data PASSWORD 'backup'");
  for (const template of ["template1", "missing"]) {
    await using provider = providerOn(server.urlOf(OPERATOR), { template });
    await runFix(server, (await findings(provider)).closed);
    assertEquals((await findings(provider)).closed, undefined);
    await sql(server, "SELECT", { user: "backup", password: "backup", database: template });
  }
});
