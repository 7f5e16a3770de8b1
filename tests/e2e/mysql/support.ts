/** Fixtures for the tests of the mysql provider. */
import { createMysqlProvider, type MysqlProviderOptions } from "../../../src/providers/mysql/provider.ts";
import type { CreateRequest, Database } from "../../../src/providers/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { FaultProxy, mysqlProtocol } from "../../support/fault_proxy.ts";
import { CALL, createRequest, waitFor } from "../../support/provider_calls.ts";
import { LONG } from "../../support/long.ts";
import { connect, type Engine, ENGINES, type MysqlServer, setupSql, startMysql } from "../support/mysql.ts";

export const PASSWORD = "first-0123456789abcdefghijklmnopqrstuvwxyz";
export const MUTATES = /^(CREATE|REPLACE|INSERT|DELETE|ALTER|GRANT|REVOKE|BEGIN|DROP|KILL)/;
/** Wrong password, a missing user on MySQL 8.4, and each engine's error for a locked account. */
export const REFUSED = [1045, 1524, 3118, 4151];

const servers: Partial<Record<Engine, Promise<MysqlServer>>> = {};

async function startWithoutOptionalGrants(engine: Engine): Promise<MysqlServer> {
  const server = await startMysql(engine);
  await server.sql(`DROP USER edb_operator; ${await setupSql(false)}`);
  return server;
}

/** Returns a server without databases, where the operator has only the required grants. It runs until the test process exits. */
export async function emptyServer(engine: Engine): Promise<MysqlServer> {
  const server = await (servers[engine] ??= startWithoutOptionalGrants(engine));
  await server.sql("DROP DATABASE IF EXISTS externaldatabase");
  const drops = (await objectsOn(server)).map((object) => `DROP ${object};`);
  if (drops.length > 0) await server.sql(drops.join(""));
  return server;
}

/** Lists the tenant databases and users. */
export async function objectsOn(server: MysqlServer): Promise<string[]> {
  const databases = await server.sql(
    "SELECT schema_name AS n FROM information_schema.schemata WHERE schema_name LIKE 'db%' ORDER BY 1",
  );
  const users = await server.sql(
    "SELECT user AS n, host AS h FROM mysql.user WHERE LENGTH(user) = 32 OR LOWER(user) LIKE 'db%'",
  );
  return [
    ...databases.map(({ n }) => `DATABASE \`${n!.replaceAll("`", "``")}\``),
    ...users.map(({ n, h }) => `USER ${n}${h === "%" ? "" : `@'${h}'`}`),
  ];
}

export function providerOn(urls: string, options: Partial<MysqlProviderOptions> = {}) {
  const provider = createMysqlProvider({
    clock: systemClock,
    readServers: () => Promise.resolve(urls),
    ...options,
  });
  return { ...provider, [Symbol.asyncDispose]: provider.close };
}

/** Returns a provider that reaches an empty server through a proxy. */
export async function fixture(engine: Engine, options: Partial<MysqlProviderOptions> = {}) {
  const server = await emptyServer(engine);
  const proxy = new FaultProxy(server.port, mysqlProtocol);
  const provider = providerOn(server.url("sslmode=disable", `127.0.0.1:${proxy.port}`), options);
  const identity = (await provider.info(CALL)).servers![0]!.identity;
  const request = (change: Partial<CreateRequest> = {}) =>
    createRequest({ engine, version: server.version, password: PASSWORD, ...change });
  const login = ({ access }: Pick<Database, "access">, password = PASSWORD) =>
    connect({
      host: "127.0.0.1",
      port: server.port,
      user: access!.username,
      database: access!.database!,
      password,
      ssl: { rejectUnauthorized: false },
    });
  return {
    server,
    proxy,
    provider,
    request,
    login,
    idOf: (name: string) => `${identity}/${encodeURIComponent(name)}`,
    create: (change?: Partial<CreateRequest>) => provider.create(request(change), CALL),
    async logsIn(database: Pick<Database, "access">, password = PASSWORD) {
      using session = await login(database, password).catch((error) =>
        REFUSED.includes(error.errno) ? null : Promise.reject(error)
      );
      return session !== null;
    },
    async [Symbol.asyncDispose]() {
      await provider.close();
      await proxy.close();
    },
  };
}

/** Repeats a statement as an application would, until it is stopped. `progress` and `stop` throw if it has failed. */
export function keepWriting(session: Awaited<ReturnType<typeof connect>>, statement: string) {
  let [count, stopped] = [0, false];
  const running = (async () => {
    for (; !stopped; count++) await session.sql(statement);
  })();
  const ended = running.catch(() => {});
  return {
    async progress() {
      const goal = count + 3;
      await Promise.race([running, waitFor("further writes", () => stopped || count > goal)]);
    },
    /** Returns how often the statement has run. */
    async stop() {
      stopped = true;
      await running;
      return count;
    },
    async [Symbol.asyncDispose]() {
      stopped = true;
      await ended;
    },
  };
}

export type MysqlFixture = Awaited<ReturnType<typeof fixture>>;
type Test = (fixture: MysqlFixture) => Promise<void>;

/** Registers a test for each engine. */
export function onEachEngine(name: string, test: Test, engines: readonly Engine[] = ENGINES): void {
  for (const engine of engines) {
    Deno.test(`${engine}: ${name}`, async () => {
      await using setup = await fixture(engine);
      await test(setup);
    });
  }
}

/** Registers a test that changes many users. MySQL does that slowly, so it is tested only in the long run. */
export function onFastEngine(name: string, test: Test): void {
  onEachEngine(name, test, LONG ? ENGINES : ["mariadb"]);
}
