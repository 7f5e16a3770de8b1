/** Tests authentication plugins, dropped users and the explanation of a refused change to a user. */
import { assert, assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { Database } from "../../../src/providers/provider.ts";
import { ALTERNATE, MAIN, READER, usernameIn } from "../../support/logins.ts";
import { CALL, createRequest, failure } from "../../support/provider_calls.ts";
import { TestCluster } from "../providers/cluster.ts";
import { findings, fixIn } from "../support/managed.ts";
import { connect, type MysqlServer, OPERATOR_PASSWORD, setupSql, startMysql } from "../support/mysql.ts";
import { emptyServer, fixture, onEachEngine, PASSWORD, providerOn } from "./support.ts";
import { lock, run, temporarily } from "./undelete.ts";

/** Logs in, and returns the user's plugin. */
async function pluginOf({ port }: MysqlServer, database: Database, login = MAIN): Promise<string> {
  const user = usernameIn(database, login)!;
  using session = await connect({ port, user, password: PASSWORD, ssl: { rejectUnauthorized: false } });
  return /IDENTIFIED WITH \W(\w+)/.exec(
    JSON.stringify(await session.sql("SHOW CREATE USER CURRENT_USER")),
  )![1]!;
}

Deno.test("mysql: the operator repairs the dropped users of eight databases", async () => {
  const server = await emptyServer("mysql");
  await using cluster = await TestCluster.start({ provider: "mysql" }, { servers: server.url() });
  const names = Array.from({ length: 8 }, (_, n) => `app-${n}`);
  await Promise.all(names.map((name) => cluster.create(name, { engine: "mysql", version: server.version })));
  const secrets = await Promise.all(names.map((name) => cluster.secret(name)));
  await server.sql(`DROP USER ${secrets.map(({ username }) => username)}`);
  for (const { uri } of secrets) {
    await cluster.until("the repair", async () => {
      using session = await connect({ uri: uri!, ssl: { rejectUnauthorized: false } }).catch(() => null);
      return session !== null;
    });
  }
});

onEachEngine("no name of a missing user passes a test login", async (f) => {
  const { id } = await f.create();
  for (let n = 0; n < 20; n++) {
    assert(await f.provider.logins.test(id, { user: `missing_${n}`, password: PASSWORD }, CALL), `${n}`);
  }
});

onEachEngine("a login with a plugin that the driver lacks has failed", async (f) => {
  const { id, access } = await f.create();
  await using _allowed = await temporarily(f, "SET GLOBAL secure_auth = 0", "SET GLOBAL secure_auth = 1");
  await f.server.sql(
    `ALTER USER ${access!.username} IDENTIFIED WITH mysql_old_password AS '0123456789abcdef'`,
  );
  const test = () => f.provider.logins.test(id, { user: access!.username, password: PASSWORD }, CALL);
  assertEquals((await failure(test())).code, "LoginFailed");
  await f.provider.logins.setPassword(id, { password: PASSWORD }, CALL);
  assertEquals(await test(), undefined);
}, ["mariadb"]);

onEachEngine(
  "a dropped user that is a DEFINER comes back, on MySQL after the message's statement",
  async (f) => {
    const database = await f.create();
    using _tenant = await run(f, database, "CREATE VIEW v AS SELECT 1");
    await f.server.sql(`DROP USER ${database.access!.username}`);
    const repair = () => f.provider.logins.setPassword(database.id, { password: PASSWORD }, CALL);
    if (f.server.engine === "mysql") await f.server.sql(fixIn((await failure(repair())).message).join("; "));
    using _repaired = await run(f, await repair(), "SELECT * FROM v");
  },
);

Deno.test("mysql: logins get the server's default plugin, and the default once theirs is gone", async () => {
  const { version } = await emptyServer("mysql");
  const NATIVE = "mysql_native_password";
  const [expected, ...flags] = version.startsWith("8.0.")
    ? [NATIVE, `--default-authentication-plugin=${NATIVE}`]
    : version.startsWith("8.4.")
    ? [NATIVE, "--mysql-native-password=ON", `--authentication-policy=*:${NATIVE}`]
    : ["sha256_password", "--authentication-policy=*:sha256_password"];
  await using server = await startMysql("mysql", flags);
  await using provider = providerOn(server.url());
  const request = createRequest({ engine: "mysql", version, password: PASSWORD, username: "db_app" });
  const database = await provider.create(request, CALL);
  assertEquals(await pluginOf(server, database), expected);
  const set = (login = MAIN) => provider.logins.setPassword(database.id, { login, password: PASSWORD }, CALL);
  for (const login of [MAIN, ALTERNATE, READER]) {
    assertEquals(await pluginOf(server, await set(login), login), expected);
  }

  if (version.startsWith("8.0.")) return; // It always has the plugin.
  const owner = database.tags[TAG.uid]!;
  const deleted = await provider.create({ ...request, clientToken: "deleted", username: undefined }, CALL);
  const due = await provider.create({ ...request, clientToken: "due", username: undefined }, CALL);
  const locked = await provider.undelete.lock(deleted.id, { owner, windowSeconds: 60 }, CALL);
  await provider.undelete.lock(due.id, { owner, windowSeconds: 0 }, CALL);
  await server.sql(
    `ALTER USER edb_operator IDENTIFIED WITH caching_sha2_password BY '${OPERATOR_PASSWORD}';
    UPDATE mysql.user SET plugin = '${NATIVE}' WHERE user = 'db_app' OR LENGTH(user) = 32`,
  );
  await server.halt();
  await server.start([]);
  await using upgraded = providerOn(server.url());
  assert(await upgraded.logins.test(database.id, { user: "db_app", password: PASSWORD }, CALL));
  await upgraded.undelete.purge(due.id, { owner }, CALL);
  await upgraded.undelete.unlock(deleted.id, { lock: locked.lock! }, CALL);
  for (const { id } of [database, deleted]) {
    const repair = { password: PASSWORD, connections: { limit: 9, users: [] } };
    const repaired = await upgraded.logins.setPassword(id, repair, CALL);
    assertEquals(await pluginOf(server, repaired), "caching_sha2_password");
  }
  await upgraded.delete(database.id, CALL);
});

Deno.test("mysql: a login keeps its plugin through rotations and an undelete, unless the server forbids it", async () => {
  await using f = await fixture("mysql");
  const { server, provider: { logins, undelete } } = f;
  const database = await f.create();
  const { id } = database;
  const set = async (login = MAIN) =>
    await pluginOf(server, await logins.setPassword(id, { login, password: PASSWORD }, CALL), login);
  await server.sql(
    `ALTER USER ${database.access!.username} IDENTIFIED WITH sha256_password BY '${PASSWORD}'`,
  );
  assertEquals([await set(), await set(ALTERNATE)], ["sha256_password", "sha256_password"]);
  assertEquals(await set(READER), "caching_sha2_password");
  await undelete.unlock(id, { lock: (await lock(f, database, 60)).lock! }, CALL);
  assertEquals(await set(), "sha256_password");

  const policy = "SET GLOBAL authentication_policy =";
  await using _policy = await temporarily(f, `${policy} 'caching_sha2_password'`, `${policy} DEFAULT`);
  await f.provider.info(CALL);
  assertEquals(await set(), "caching_sha2_password");
});

Deno.test("mysql: an overlap leaves the published password in the server's cache", async () => {
  await using f = await fixture("mysql");
  const { id, access } = await f.create();
  await f.provider.logins.setPassword(id, { login: ALTERNATE, password: PASSWORD }, CALL);
  // Without TLS or the server's key, a client can log in only from that cache.
  using _client = await connect({ port: f.server.port, user: access!.username, password: PASSWORD });
});

onEachEngine("a create works right after the printed grants", async (f) => {
  await using _restored = await temporarily(
    f,
    "REVOKE CREATE USER, PROCESS ON *.* FROM edb_operator",
    `DROP USER edb_operator; ${await setupSql(false)}`,
  );
  await using provider = providerOn(f.server.url());
  await f.server.sql(fixIn((await findings(provider)).closed).join("; "));
  assertEquals((await findings(provider)).closed, undefined);
  assert(await f.logsIn(await provider.create(f.request(), CALL)));
});

onEachEngine("a session that is older than a grant is not mistaken for a protected user", async (f) => {
  // A session with an active role sees a new grant at once.
  const activateRoles = (on: number) => `/*!80000 SET GLOBAL activate_all_roles_on_login = ${on} */`;
  await using _ = await temporarily(f, activateRoles(0), activateRoles(1));
  const { id } = await f.create();
  await f.provider.close();
  await f.server.sql("REVOKE CREATE USER ON *.* FROM edb_operator");
  await f.provider.get(id, CALL).finally(() => f.server.sql("GRANT CREATE USER ON *.* TO edb_operator"));
  const rotate = () => f.provider.logins.setPassword(id, { password: PASSWORD }, CALL);
  const { message } = await failure(rotate());
  assert(!message.includes("SYSTEM_USER"), message);
  await rotate();
});
