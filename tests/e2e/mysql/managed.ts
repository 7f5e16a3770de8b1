/** Managed and hardened servers, the checks of a server, and the collation of new databases. @module */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { mysql } from "../../../src/providers/mysql/definition.ts";
import { grantPattern } from "../../../src/providers/mysql/record.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { providerContract } from "../../contract/provider/suite.ts";
import { LONG } from "../../support/long.ts";
import {
  assertRejected,
  CALL,
  classOf,
  createRequest,
  failure,
  listAll,
} from "../../support/provider_calls.ts";
import { findings, fixIn } from "../support/managed.ts";
import { connect, type MysqlServer, OPERATOR_PASSWORD, setupSql } from "../support/mysql.ts";
import { assertRefused } from "../support/refusals.ts";
import { PROFILES, startProfile } from "./profiles.ts";
import { settingExamples } from "./setting_examples.ts";
import { MUTATES, objectsOn, onEachEngine, PASSWORD, providerOn, REFUSED } from "./support.ts";

function login(
  { port }: MysqlServer,
  access: { username: string; database?: string | undefined },
  password: string,
) {
  const { username: user, database = "" } = access;
  return connect({ host: "127.0.0.1", port, user, database, password, ssl: { rejectUnauthorized: false } });
}

const runFix = (server: MysqlServer, message: string | undefined) => server.sql(fixIn(message).join("; "));

for (const [name, profile] of Object.entries(PROFILES).slice(0, LONG ? undefined : 1)) {
  providerContract(`mysql on ${name}`, async () => {
    const server = await startProfile(profile);
    const { engine, version } = server;
    let mutations = 0;
    const provider = providerOn(server.operatorUrl, {
      onStatement: (text) => mutations += Number(MUTATES.test(text)),
    });

    /** The warnings are true and their fixes work, and a lock ends tenants' sessions and grants. */
    async function serveTenant() {
      const request = createRequest({ engine, version, password: PASSWORD });
      const { id, access } = await provider.create(request, CALL);
      const migrate = async (table: string) => {
        using tenant = await login(server, access!, PASSWORD);
        await tenant.sql(`CREATE TABLE ${table} (n INT)`);
        await tenant.sql(`ALTER TABLE ${table} ADD PRIMARY KEY (n)`);
        await tenant.sql(`CREATE TRIGGER ${table} BEFORE INSERT ON ${table} FOR EACH ROW SET NEW.n = 1`);
      };
      const { closed, warnings = [] } = await findings(provider);
      assertEquals([closed, warnings.map((text) => fixIn(text)[0]!.split(" ")[2])], [
        undefined,
        profile.warning === undefined ? [] : [profile.warning.variable],
      ]);
      if (profile.warning !== undefined) await assertRefused(migrate("early"), profile.warning.error);
      for (const warning of warnings) await runFix(server, warning);
      assertEquals((await findings(provider)).warnings, []);
      await migrate("late");
      using tenant = await login(server, access!, PASSWORD);
      const other = (await provider.create(createRequest({ engine, version, password: PASSWORD }), CALL))
        .access!;
      const literally = profile.flags?.includes("--partial-revokes=ON");
      const pattern = literally ? access!.database : grantPattern(access!.database!);
      await server.sql(`GRANT SELECT ON \`${pattern}\`.* TO ${other.username}`);
      await provider.undelete!.lock(id, { owner: request.tags[TAG.uid]!, windowSeconds: 60 }, CALL);
      await assertRefused(tenant.sql("SELECT 1"), "session ended");
      await assertRejects(
        () => login(server, { ...other, database: access!.database }, PASSWORD),
        Error,
        "denied",
      );
    }

    return {
      provider,
      engine,
      instant: true,
      settings: settingExamples(server),
      versions: { first: version },
      otherLogins: profile.otherLogins,
      mutations: () => mutations,
      async logsIn({ access }, password) {
        using session = await login(server, access!, password)
          .catch((error) => REFUSED.includes(error.errno) ? null : Promise.reject(error));
        await session?.sql("CREATE TABLE IF NOT EXISTS proof (n INT)");
        return session !== null;
      },
      async close() {
        await using _server = server;
        await using _provider = provider;
        await serveTenant();
        for (const { id } of (await listAll(provider)).items) await provider.delete(id, CALL);
        assertEquals(await objectsOn(server), []);
      },
    };
  });
}

onEachEngine("the class names the GRANT for each privilege that the operator lacks", async (f) => {
  const { server } = f;
  const admin = server.engine === "mysql" ? "CONNECTION_ADMIN" : "CONNECTION ADMIN";
  const open = () => providerOn(server.url());
  try {
    await runFix(server, (await findings(f.provider)).warnings![0]); // The optional grants
    assertEquals(await findings(f.provider), { closed: undefined, warnings: [] });
    for (
      const privilege of [
        "CREATE USER ON *.*",
        "PROCESS ON *.*",
        "TRIGGER ON `db\\_%`.*",
        "GRANT OPTION ON `db\\_%`.*",
        "INSERT ON externaldatabase.*",
        "SELECT ON externaldatabase.*",
        `${admin} ON *.*`,
      ]
    ) {
      await server.sql(`REVOKE ${privilege} FROM edb_operator`);
      await using provider = open();
      if (privilege.startsWith(admin)) await runFix(server, (await findings(provider)).warnings![0]);
      else await runFix(server, (await failure(provider.create(f.request(), CALL))).message);
      await using fixed = open();
      assertEquals(await findings(fixed), { closed: undefined, warnings: [] }, privilege);
      assert(await f.logsIn(await fixed.create(f.request(), CALL)));
    }
    await using other = providerOn(server.url(), { prefix: "app_" });
    await runFix(server, (await findings(other)).closed);
    await other.delete((await other.create(f.request(), CALL)).id, CALL);
  } finally {
    await server.sql(`DROP USER edb_operator; ${await setupSql(false)}`);
  }
});

onEachEngine(
  "new databases are utf8mb4 with the server's collation, unless the class or the resource chooses",
  async (f) => {
    const { server } = f;
    const [initial] = await server.sql("SELECT @@global.collation_server AS name");
    const cases = [
      // The server's collation, the class, the resource, and the result.
      ["utf8mb4_bin", {}, {}, /^utf8mb4_bin$/],
      ["latin1_bin", {}, {}, /^utf8mb4_\w+_ci$/],
      ["latin1_bin", { encoding: "latin1" }, {}, /^latin1_bin$/],
      ["utf8mb4_bin", { collation: "utf8mb4_unicode_ci" }, {}, /^utf8mb4_unicode_ci$/],
      ["utf8mb4_bin", { collation: "utf8mb4_unicode_ci" }, { encoding: "latin1" }, /^latin1_swedish_ci$/],
      ["utf8mb4_bin", { collation: "utf8mb3_general_ci" }, {}, /^utf8mb3_general_ci$/],
      ["utf8mb4_bin", {}, { collation: "utf8_general_ci" }, /^utf8mb3_general_ci$/],
      ["utf8mb4_bin", { encoding: "utf8mb4" }, { collation: "ascii_bin" }, /^ascii_bin$/],
    ] as const;
    try {
      for (const [n, [collation, parameters, settings, expected]] of cases.entries()) {
        await server.sql(`SET GLOBAL collation_server = ${collation}`);
        await using provider = providerOn(server.url(), parameters);
        for (const databaseName of [undefined, `db_chosen${n}`]) {
          const database = await provider.create(f.request({ settings, databaseName }), CALL);
          using tenant = await f.login(database);
          const [row] = await tenant.sql("SELECT @@character_set_database AS e, @@collation_database AS c");
          assert(expected.test(row!["c"]!), row!["c"]);
          assertEquals(database.configuration?.settings, {
            encoding: { actual: row!["e"]!, immutable: true },
            collation: { actual: row!["c"]!, immutable: true },
          });
          await provider.delete(database.id, CALL);
        }
      }
    } finally {
      await server.sql(`SET GLOBAL collation_server = ${initial!["name"]}`);
    }
  },
);

onEachEngine(
  "a hostile or unknown collation creates nothing, and closes the server for a class",
  async (f) => {
    const values = [
      "utf8mb4_bin' READ ONLY = 1 -- ",
      "default",
      "utf8mb4_nothing",
      "utf8mb4_esperanto_ci",
      "nothing",
    ];
    for (const settings of values.flatMap((value) => [{ encoding: value }, { collation: value }])) {
      for (const databaseName of [undefined, "db_chosen"]) {
        await assertRejected(
          f.create({ settings: settings as Record<string, string>, databaseName }),
          /encoding|character set|collation/,
        );
      }
    }
    assertEquals(await objectsOn(f.server), []);
    await using provider = providerOn(f.server.url(), { encoding: "latin1", collation: "utf8mb4_bin" });
    assertStringIncludes((await findings(provider)).closed!, "utf8mb4_bin");
  },
);

onEachEngine(
  "a class's Secret can hold connection keys, with the URL's options as parameters",
  async ({ server }) => {
    const secret: Record<string, string> = {
      host: "127.0.0.1\n",
      port: `${server.port}`,
      username: "edb_operator",
      password: OPERATOR_PASSWORD,
      database: "app",
      sslmode: "verify-full",
      "ca.crt": await Deno.readTextFile(server.caFile),
    };
    const parameters = mysql.parameters.parse({ identity: "123456789012345", clientEndpoint: "proxy:6033" });
    const provider = mysql.open(
      { provider: "mysql", parameters, credentials: () => Promise.resolve(secret) },
      { clock: systemClock, random: systemRandom },
    );
    try {
      const { servers: [{ identity, endpoint } = {}] = [], insecureServers } = await provider.info(CALL);
      assertEquals([identity, endpoint, insecureServers], ["123456789012345", "proxy:6033", []]);
      for (const change of [{ password: "wrong" }, { host: "a@127.0.0.1" }, { servers: server.url() }]) {
        const before = { ...secret };
        Object.assign(secret, change);
        assertEquals(await classOf(provider.info(CALL)), "unauthorized", JSON.stringify(change));
        Object.assign(secret, before);
      }
    } finally {
      await provider.close?.();
    }
  },
);
