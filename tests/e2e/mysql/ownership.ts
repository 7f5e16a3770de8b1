/** Tests databases that are dropped, hidden from the operator, unrecorded or handed to another tenant. */
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { MYSQL_URL } from "../../../src/api/server_list.ts";
import { Server } from "../../../src/providers/mysql/server.ts";
import { Call } from "../../../src/providers/sql/call.ts";
import { readServerList } from "../../../src/providers/sql/server_list.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { assertRejected, CALL, classOf, failure, listAll, waitFor } from "../../support/provider_calls.ts";
import { assertRefused } from "../support/refusals.ts";
import { optionalGrants, purge, run, temporarily, twoEventRuns } from "./undelete.ts";
import { objectsOn, onEachEngine } from "./support.ts";

const databaseName = "db_shop";

onEachEngine("a dropped database is absent, and keeps its name until it is purged", async (f) => {
  const database = await f.create({ databaseName });
  using tenant = await run(f, database, "DROP DATABASE db_shop");
  assertEquals(await classOf(f.provider.get(database.id, CALL)), "absent");
  assertEquals(await listAll(f.provider), { items: [], unreadable: [] });
  assertEquals((await failure(f.create({ databaseName }))).code, "NameTaken");
  await purge(f, database);
  await assertRefused(tenant.sql("CREATE DATABASE db_shop"), "session ended");
  assertEquals(await objectsOn(f.server), []);
  await f.create({ databaseName });
  assertEquals(await f.logsIn(database), false);
});

onEachEngine("a replacement can have the name of the dropped database, and survives its purge", async (f) => {
  for (const name of [undefined, databaseName]) {
    const first = await f.create({ databaseName: name });
    using tenant = await run(f, first, `DROP DATABASE ${first.databaseName}`);
    await purge(f, first);
    const second = await f.create({ databaseName: name, tags: first.tags });
    assertNotEquals(second.id, first.id);
    await assertRefused(tenant.sql("SELECT 1"), "session ended");
    await purge(f, first);
    assertEquals([await f.logsIn(first), await f.logsIn(second)], [false, true]);
    await f.provider.delete(second.id, CALL);
    assertEquals(await objectsOn(f.server), []);
  }
});

onEachEngine("the name of a retained database is free once it is dropped, without its grants", async (f) => {
  const [first, neighbor] = [await f.create({ databaseName }), await f.create()];
  await f.provider.tag(first.id, { [TAG.retained]: first.tags[TAG.uid]! }, CALL);
  await f.server.sql(
    `GRANT SELECT ON \`db\\_shop\`.* TO ${neighbor.access!.username}; DROP DATABASE db_shop`,
  );
  using _second = await run(f, await f.create({ databaseName }), "CREATE TABLE t (n INT)");
  assertEquals(await f.logsIn(first), false);
  await assertRefused(run(f, neighbor, "SELECT * FROM db_shop.t"), "no privilege");
});

onEachEngine("a database that the operator may not see is never absent", async (f) => {
  const database = await f.create();
  await using _hidden = await temporarily(
    f,
    "REVOKE ALL ON `db\\_%`.* FROM edb_operator",
    "GRANT ALL ON `db\\_%`.* TO edb_operator WITH GRANT OPTION",
  );
  // The grant option alone keeps the database visible.
  assertEquals((await f.provider.get(database.id, CALL)).state, "Available");
  await f.server.sql("REVOKE GRANT OPTION ON `db\\_%`.* FROM edb_operator");
  assertEquals((await listAll(f.provider)).unreadable.map(({ id }) => id), [database.id]);
  for (const damage of ["DO 1", "DELETE FROM externaldatabase.records"]) {
    await f.server.sql(damage);
    assertEquals((await failure(f.provider.get(database.id, CALL))).code, "NotVisible");
    assertEquals((await failure(purge(f, database))).code, "NotVisible");
  }
  assert(await f.logsIn(database));
});

onEachEngine("a database without its record is a conflict until it is adopted", async (f) => {
  for (const name of [undefined, databaseName]) {
    const database = await f.create({ databaseName: name });
    const { id, tags } = database;
    using former = await run(f, database, "CREATE VIEW v AS SELECT 1");
    await f.server.sql("DELETE FROM externaldatabase.records");
    const lost = await f.provider.get(id, CALL);
    assertEquals([lost.id, lost.tags, lost.problem?.kind], [id, {}, "Conflict"]);
    assertEquals(await classOf(purge(f, database)), "busy");
    await assertRejected(f.provider.delete(id, CALL), /^NotManaged:/);

    const repaired = await f.provider.tag(id, tags, CALL);
    assertEquals([repaired.id, repaired.problem, await f.logsIn(database)], [id, undefined, false]);
    await assertRefused(former.sql("SELECT 1"), "session ended");
    using tenant = await f.login(await f.provider.logins!.setPassword(id, { password: "new" }, CALL), "new");
    await tenant.sql("SELECT * FROM v");
    await f.provider.delete(id, CALL);
    assertEquals(await objectsOn(f.server), []);
  }
});

onEachEngine("a former tenant keeps no password, session or event after an adoption", async (f) => {
  await f.server.sql("SET GLOBAL event_scheduler = ON");
  const before = await f.create({ databaseName, tags: { [TAG.namespaceUid]: "a" } });
  using former = await run(
    f,
    before,
    "CREATE TABLE t (n INT)",
    "CREATE VIEW v AS SELECT n FROM t",
    "CREATE EVENT e ON SCHEDULE EVERY 1 SECOND DO DELETE FROM t",
  );
  await f.provider.tag(before.id, { [TAG.namespaceUid]: "a", [TAG.uid]: "same tenant" }, CALL);
  await former.sql("SELECT 1");

  await f.provider.tag(before.id, { [TAG.namespaceUid]: "b" }, CALL);
  await assertRefused(former.sql("SELECT 1"), "session ended");
  using tenant = await f.login(
    await f.provider.logins!.setPassword(before.id, { password: "new" }, CALL),
    "new",
  );
  await tenant.sql("INSERT INTO t VALUES (1)");
  await twoEventRuns(f);
  assertEquals([(await tenant.sql("SELECT n FROM v")).length, await f.logsIn(before)], [1, false]);
  await tenant.sql("ALTER EVENT e ENABLE");
  await waitFor("the event to resume", async () => (await tenant.sql("SELECT n FROM v")).length === 0);
  await f.provider.delete(before.id, CALL);
  assertEquals(await objectsOn(f.server), []);
});

onEachEngine("a grant to everyone on tenants' databases or on the records is a setup problem", async (f) => {
  const options = { clock: systemClock, timeoutMs: 30_000 };
  const [address] = await readServerList(
    { ...options, readServers: () => Promise.resolve(f.server.url()) },
    MYSQL_URL,
  );
  const server = new Server(address!, () => [], options);
  await using stack = new AsyncDisposableStack();
  stack.defer(() => server.close());
  const problem = async () => (await server.probe(new Call("info", CALL.signal))).setupProblem;
  const everyone = f.server.engine === "mariadb" ? "PUBLIC" : "''@'%'";
  if (f.server.engine === "mysql") {
    stack.use(await optionalGrants(f));
    stack.use(await temporarily(f, `CREATE USER ${everyone} ACCOUNT LOCK`, `DROP USER ${everyone}`));
  }
  // A stock MariaDB server has this grant.
  const test = "SELECT ON `test\\_%`.*";
  stack.use(await temporarily(f, `GRANT ${test} TO ${everyone}`, `REVOKE ${test} FROM ${everyone}`));
  for (const object of ["`db%`.*", "`externaldatabase`.*"]) {
    assertEquals(await problem(), undefined);
    await f.server.sql(`GRANT SELECT ON ${object} TO ${everyone}`);
    const text = await problem() ?? "";
    assertStringIncludes(text, "REVOKE");
    await f.server.sql(text.slice(text.indexOf("REVOKE")));
  }
  assertEquals(await problem(), undefined);
});

onEachEngine("another login of a former tenant loses its grant and its session in an adoption", async (f) => {
  const tags = { [TAG.namespaceUid]: "a" };
  const [shop, reports] = [await f.create({ databaseName, tags }), await f.create({ tags })];
  await f.server.sql(
    `CREATE TABLE db_shop.t (n INT); GRANT SELECT ON \`db\\_shop\`.* TO ${reports.access!.username}`,
  );
  using former = await run(f, reports, "USE db_shop");
  await f.provider.tag(shop.id, { [TAG.namespaceUid]: "b" }, CALL);
  await assertRefused(former.sql("SELECT * FROM t"), "session ended");
  await assertRefused(run(f, reports, "SELECT * FROM db_shop.t"), "no privilege");
});

onEachEngine("no database is created under a name that a grant opens to everyone", async (f) => {
  const everyone = f.server.engine === "mysql" ? "''@'%'" : "PUBLIC";
  const pattern = "`db\\_test%`.*";
  await using _visible = await optionalGrants(f);
  await using _open = await temporarily(
    f,
    `${everyone === "PUBLIC" ? "" : `CREATE USER ${everyone};`} GRANT SELECT ON ${pattern} TO ${everyone}`,
    everyone === "PUBLIC" ? `REVOKE ALL ON ${pattern} FROM PUBLIC` : `DROP USER ${everyone}`,
  );
  for (const request of [{ databaseName: "db_test" }, { tags: { [TAG.namespace]: "test" } }]) {
    assertStringIncludes((await failure(f.create(request))).message, `REVOKE ALL ON ${pattern}`);
  }
  assertEquals(await objectsOn(f.server), []);
});
