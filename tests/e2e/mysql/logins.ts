/** Tests the logins of a MySQL or MariaDB database. */
import { assertEquals } from "@std/assert";
import { LONG } from "../../support/long.ts";
import { ALTERNATE, MAIN, MIGRATOR, READER, removal, WRITER } from "../../support/logins.ts";
import { CALL, failure } from "../../support/provider_calls.ts";
import { managesUsers, takesChosenPasswords } from "../providers/operator_users.ts";
import {
  logIn,
  LOGIN_TESTS,
  rotatesWithoutFailedLogins,
  SLOW_LOGIN_TESTS,
  type SqlFixture,
} from "../providers/rotation.ts";
import { SLOW_USER_TESTS, USER_TESTS } from "../providers/users.ts";
import { dropImport } from "../support/imports.ts";
import { connect } from "../support/mysql.ts";
import { assertRefused } from "../support/refusals.ts";
import { lock, purge, temporarily } from "./undelete.ts";
import { fixture, type MysqlFixture, objectsOn, onEachEngine, onFastEngine, REFUSED } from "./support.ts";

export function shared({ server, provider, proxy, create }: MysqlFixture): SqlFixture {
  const { engine, version, port } = server;
  return {
    provider,
    proxy,
    create,
    spec: { engine, version, recoveryWindow: "0s" },
    url: server.url("sslmode=disable", `127.0.0.1:${proxy.port}`),
    leftovers: () => objectsOn(server),
    connect: ({ username: user, password, database }) =>
      connect({ host: "127.0.0.1", port, user, password, database, ssl: { rejectUnauthorized: false } })
        .catch((error) => REFUSED.includes(error.errno) ? null : Promise.reject(error)),
  };
}

for (const [name, body] of Object.entries({ ...LOGIN_TESTS, ...USER_TESTS })) {
  onEachEngine(name, (f) => body(shared(f)));
}

for (const [name, body] of Object.entries({ ...SLOW_LOGIN_TESTS, ...SLOW_USER_TESTS })) {
  onFastEngine(name, (f) => body(shared(f)));
}

onFastEngine("the operator manages the users of a resource", (f) => managesUsers(shared(f)));
onFastEngine("passwords come from the tenant's Secret", (f) => takesChosenPasswords(shared(f)));

if (LONG) {
  onEachEngine(
    "no login fails through rotations while the operator is killed",
    (f) => rotatesWithoutFailedLogins(shared(f)),
  );
}

onEachEngine("in an adopted database, either login can be a DEFINER, but no other user", async (f) => {
  await f.server.sql("CREATE DATABASE db_legacy; CREATE TABLE db_legacy.t (n INT)");
  const database = await f.provider.tag(f.idOf("db_legacy"), { adopted: "yes" }, CALL);
  using alternate = await logIn(shared(f), database, ALTERNATE);
  await alternate.sql("CREATE TRIGGER doubles BEFORE INSERT ON t FOR EACH ROW SET NEW.n = NEW.n * 2");
  using primary = await logIn(shared(f), database, MAIN);
  await f.server.sql("CREATE VIEW db_legacy.of_root AS SELECT 1");
  assertEquals((await failure(logIn(shared(f), database, READER))).code, "UnsafeLogin");
  await f.provider.logins!.disable!(database.id, { logins: [ALTERNATE] }, CALL);
  await primary.sql("INSERT INTO t VALUES (1)");
  assertEquals(await primary.sql("SELECT 1 FROM t WHERE n = 2").then((rows) => rows.length), 1);
  await dropImport(f.provider, database.id, f.server.sql);
  assertEquals(await objectsOn(f.server), []);
});

Deno.test("mysql: with validate_password, logins that were never created block nothing", async () => {
  await using f = await fixture("mysql");
  const component = "COMPONENT 'file://component_validate_password'";
  await using _policy = await temporarily(f, `INSTALL ${component}`, `UNINSTALL ${component}`);
  for (const end of ["delete", "purge"]) {
    const database = await f.create();
    using _reader = await logIn(shared(f), database, READER);
    using _writer = await logIn(shared(f), database, WRITER);
    await f.provider.logins!.disable!(database.id, { logins: [ALTERNATE] }, CALL);
    await f.provider.logins!.disable!(database.id, removal(WRITER), CALL);
    if (end === "delete") await f.provider.delete(database.id, CALL);
    else await purge(f, await lock(f, database));
    assertEquals(await objectsOn(f.server), []);
  }
});

onEachEngine("the users of a lost record are found and shut out", async (f) => {
  const database = await f.create();
  using _writer = await logIn(shared(f), database, { ...WRITER, alternate: true });
  using migrator = await logIn(shared(f), database, MIGRATOR);
  await f.server.sql("DELETE FROM externaldatabase.records");
  await f.provider.tag(database.id, database.tags, CALL);
  await assertRefused(migrator.sql("SELECT 1"), "session ended");
  await f.provider.delete(database.id, CALL);
  assertEquals(await objectsOn(f.server), []);
});
