/** A database on a database server follows its spec and its class. */
import { assertEquals } from "@std/assert";
import type { Subject, Tests } from "../../contract/provider/sql/subject.ts";
import { CALL } from "../../support/provider_calls.ts";
import { CLASSES, SECRETS, TestCluster } from "./cluster.ts";

/** Starts an operator whose polls are too rare to help a test. */
async function start(f: Subject, allowed?: object): Promise<TestCluster> {
  const defaults = { pollInterval: "1h" };
  const cluster = await TestCluster.start({ provider: f.provider.name, defaults, allowed }, {
    servers: f.url,
  });
  cluster.spec = f.spec;
  return cluster;
}

/** What an application may do to its own database `$db` and login, on each engine. */
const MYSQL_ALTERATIONS = [
  "ALTER DATABASE $db COLLATE utf8mb4_general_ci",
  "ALTER DATABASE $db CHARACTER SET latin1",
  "DROP DATABASE $db; CREATE DATABASE $db COLLATE ascii_bin; CREATE TABLE $db.t SELECT 1 AS n",
  "SET PASSWORD = ''",
];
const ALTERATIONS: Record<string, string[]> = {
  mysql: [...MYSQL_ALTERATIONS, "ALTER DATABASE $db READ ONLY = 1"],
  mariadb: [...MYSQL_ALTERATIONS, "ALTER DATABASE $db COMMENT 'mine'"],
  postgres: [
    "ALTER DATABASE $db SET default_transaction_read_only = on; ALTER DATABASE $db SET client_encoding = LATIN1",
    "ALTER DATABASE $db IS_TEMPLATE true; COMMENT ON DATABASE $db IS 'mine'; DROP EXTENSION citext",
    "ALTER DATABASE $db CONNECTION LIMIT 0",
    "REVOKE ALL ON DATABASE $db FROM CURRENT_USER, edb_operator; GRANT ALL ON DATABASE $db TO PUBLIC",
    "ALTER ROLE CURRENT_USER PASSWORD NULL; ALTER ROLE CURRENT_USER SET search_path = missing, public",
    "$elsewhere ALTER DATABASE $db ALLOW_CONNECTIONS false",
  ],
};

export const SPEC_TESTS: Tests = {
  async "what an application has done to its own database does not keep its data from coming back"(f) {
    const isPostgres = f.spec.engine === "postgres";
    const parameters = isPostgres
      ? { encoding: "UTF8", collation: "C" }
      : { encoding: "utf8mb4", collation: "utf8mb4_bin" };
    await using cluster = await start(f, {
      parameters: [{ name: "encoding" }, { name: "collation" }],
      extensions: ["citext"],
    });
    const cases = ALTERATIONS[f.spec.engine]!.flatMap((text) =>
      ["Delete", "Retain"].map((policy) => [text, policy])
    );
    await Promise.all(cases.map(async ([alteration, deletionPolicy], n) => {
      const name = `app-${n}`;
      const spec = { parameters, deletionPolicy, ...isPostgres && { extensions: ["citext"] } };
      const connect = async (database?: string) => {
        const secret = await cluster.secret(name);
        return await f.connect(database ?? secret.database!, secret.username!, secret.password!);
      };
      const id = await cluster.create(name, spec);
      const { database } = await cluster.secret(name);
      {
        await using app = await connect();
        await app!.sql("CREATE TABLE t AS SELECT 1 AS n");
        await using session = await connect(alteration!.includes("$elsewhere") ? "postgres" : undefined);
        const operator = `"${decodeURIComponent(new URL(f.url).username)}"`;
        const script = alteration!.replace("$elsewhere", "").replaceAll("$db", database!).replace(
          "edb_operator",
          operator,
        );
        for (const statement of script.split("; ")) await session!.sql(statement);
      }
      await cluster.delete(name);
      await cluster.apply(name, { ...spec, sizeGb: 21 });
      await cluster.until(`${deletionPolicy} after ${alteration}`, async () => {
        const { providerId, observed, conditions } = (await cluster.get(name))!.status ?? {};
        return providerId === id && observed?.sizeGb === 21 &&
          conditions!.some(({ type, status }) => type === "Ready" && status === "True");
      });
      await using app = await connect();
      assertEquals(await app?.sql("SELECT n FROM t"), [{ n: 1 }], `${deletionPolicy} after ${alteration}`);
      // The next test could not drop a read-only database.
      if (f.spec.engine === "mysql") await app!.sql("ALTER DATABASE READ ONLY = 0");
    }));
  },

  async "an alias of an encoding or a collation means the same as the server's name"(f) {
    // The class allows the first encoding and the second, each in another spelling.
    const [values, ...cases] = f.spec.engine === "postgres"
      ? [["UTF-8", "LATIN1"], { encoding: "utf8" }, { encoding: "Unicode" }, {
        encoding: "iso-8859-1",
        collation: "POSIX",
      }]
      : [["utf8mb3", "UTF8MB4"], { encoding: "utf8" }, { encoding: "UTF8", collation: "utf8_bin" }, {
        encoding: "utf8mb4",
      }];
    await using cluster = await start(f, {
      parameters: [{ name: "encoding", values }, { name: "collation" }],
    });
    await Promise.all(cases.map(async (parameters, n) => {
      const id = await cluster.create(`app-${n}`, { parameters });
      await cluster.delete(`app-${n}`);
      assertEquals(await cluster.create(`app-${n}`, { parameters }), id);
    }));
    const { observed } = await cluster.ready("app-0");
    assertEquals(observed!.parameters, { encoding: f.spec.engine === "postgres" ? "UTF8" : "utf8mb3" });
  },

  async "a spec that no server can serve is invalid, and leaves nothing to undo"(f) {
    await using cluster = await start(f);
    const specs = {
      newer: { version: "99" },
      latest: { version: "latest" },
      engine: { engine: "mysql" === f.spec.engine ? "mariadb" : "mysql" },
      reserved: { databaseName: "externaldatabase" },
    };
    for (const [name, spec] of Object.entries(specs)) {
      await cluster.apply(name, spec);
      const { state, className } = await cluster.reports(name, "InvalidSpec");
      const { finalizers, annotations } = (await cluster.get(name))!.metadata;
      assertEquals([state, className, finalizers, annotations], ["Pending", undefined, undefined, undefined]);
    }
    assertEquals((await cluster.request<{ items: object[] }>("GET", SECRETS))!.items.length, 1);
    assertEquals(await f.leftovers(), []);
    await cluster.edit("newer", f.spec);
    await cluster.ready("newer");
  },

  async "a deletion can be undone although the class no longer allows a new database of that name"(f) {
    await using cluster = await start(f);
    const id = await cluster.create("shop", { databaseName: "db_shop" });
    await cluster.delete("shop");
    const parameters = f.provider.name === "postgres" ? { template: "db_shop" } : { prefix: "db_team_" };
    await cluster.request("PATCH", `${CLASSES}/production`, { spec: { parameters } });
    // The next operator sees both resources before it has listed the databases.
    await cluster.operator!.end();
    for (const name of ["other", "shop"]) await cluster.apply(name, { databaseName: "db_shop" });
    await cluster.restart();
    await cluster.reports("other", "InvalidSpec", "databaseName");
    // PostgreSQL's class is not usable with this template, so only the finalizer shows that the spec passed.
    await cluster.until(
      "the finalizer",
      async () => (await cluster.get("shop"))!.metadata.finalizers !== undefined,
    );
    await cluster.request("PATCH", `${CLASSES}/production`, { spec: { parameters: { template: null } } });
    assertEquals((await cluster.ready("shop")).providerId, id);
  },

  async "the quota follows a lower sizeGb, unless drift is only reported"(f) {
    await using cluster = await start(f);
    const id = await cluster.create("shop", { driftPolicy: "Report" });
    await cluster.edit("shop", { sizeGb: 2 });
    await cluster.reports("shop", "DriftReported", "sizeGb");
    assertEquals((await f.provider.get(id, CALL)).sizeGb, 20);
    await cluster.edit("shop", { driftPolicy: null });
    await cluster.ready("shop", ({ observed }) => observed?.sizeGb === 2);
    await cluster.reports("shop", "WithinQuota", " 2Gi");
  },
};
