/** The refusals that only the postgres provider has. */
import { assert, assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { Database } from "../../../src/providers/provider.ts";
import {
  adopt,
  after,
  due,
  edited,
  type Given,
  handOver,
  lockAgain,
  named,
  ofAnother,
  outdated,
  refusals,
  remove,
  removeFromClone,
  type Send,
  tag,
  undelete,
  unmanaged,
} from "../../contract/provider/sql/refusals.ts";
import {
  asSource,
  asTarget,
  create,
  createEmpty,
  filledTarget,
  lock,
  LOGIN,
  logsIn,
  OLD,
  purge,
  sourceDetails,
  type Subject,
  type Tests,
} from "../../contract/provider/sql/subject.ts";
import { enable, MAIN, READER, WRITER } from "../../support/logins.ts";
import { CALL, classOf, failure, waitFor } from "../../support/provider_calls.ts";
import { newServer, OPERATOR, providerOn } from "./support.ts";

let details: Promise<unknown> | undefined;
const sourceOf = (f: Subject) => (details ??= sourceDetails(f)) as Promise<{ connection: object }>;
const target: Given = async (f) => await filledTarget(f, await sourceOf(f));
const unopened: Given = (f) =>
  sourceOf(f).then(() => createEmpty(f, { copyFrom: { id: "1/source" } as Database }));
const lockedTarget: Given = async (f) => await lock(f, await target(f));
const complete = (attempt: number): Send => (f, { id }) =>
  asTarget(f.provider, id, attempt).commit(undefined, CALL);
const followedBy = (given: Given, send: Send): Given => async (f) => {
  const database = await given(f);
  await send(f, database);
  return database;
};
const completed = followedBy(target, complete(1));
const aborted = followedBy(target, (f, { id }) => asTarget(f.provider, id, 1).abort(true, CALL));
const read: Send = (f, { id }) => asSource(f.provider, id).open(LOGIN, CALL);
const refill = (attempt: number, change = {}): Send => async (f, { id }) => {
  const source = await sourceOf(f);
  await asTarget(f.provider, id, attempt).prepare({ ...source, ...change }, LOGIN, CALL);
};

const reowned = (given: Given) => after(given, `ALTER DATABASE $db OWNER TO "${OPERATOR.user}"`);
const legacy = after(
  unmanaged,
  `CREATE ROLE legacy ADMIN "${OPERATOR.user}"`,
  "ALTER DATABASE $db OWNER TO legacy",
);
const OTHER = "db_other_aaaaaaaaaaaaaaaaaaaa";
const otherRole = `CREATE ROLE ${OTHER} LOGIN`;
/** Adds a membership that an administrator granted, and that the operator therefore cannot revoke. */
const irrevocable = (given: Given) => after(given, otherRole, `GRANT $user TO ${OTHER}`);

const usedCopy = outdated(target, complete(1));
const app = (...statements: string[]) => after(due, "CREATE ROLE app LOGIN", ...statements);

/** Returns tests that the purge waits until its statement has been run. */
function writers(rows: Record<string, Given>): Tests {
  return Object.fromEntries(
    Object.entries(rows).map(([name, given]) => [`refuses to purge while ${name}`, async (f) => {
      const database = await given(f);
      const { code, message } = await failure(purge(f, database));
      assertEquals(code, "Writable");
      await f.follow(message);
      await purge(f, database);
    }]),
  );
}

const ROWS = refusals({
  "to empty a complete copy whose record is from before": [usedCopy, refill(2), "InvalidState"],
  "to delete a complete copy whose record is from before": [usedCopy, remove, "Conflict"],
  "to delete by a former tenant's record": [outdated(create, handOver), remove, "Conflict"],
  "to hand over by a former tenant's record": [outdated(create, handOver), handOver, "Conflict"],
  "to purge by the record of an earlier deletion": [outdated(due, lockAgain), purge, "Replaced"],
  "to lock a database with another owner role": [reowned(create), lock, "Conflict"],
  "to delete a database that was open before it was ready": [
    edited(create, '"ready":true', '"ready":false'),
    remove,
    "DatabaseNotEmpty",
  ],
  "to delete on a server that may be a clone": [create, removeFromClone(providerOn), "InvalidResponse"],
  "to purge a database with another owner role": [reowned(due), purge, "Replaced"],
  "to purge a database that was created again": [
    after(
      due,
      "DROP DATABASE $db",
      "CREATE DATABASE $db OWNER $user",
      "REVOKE ALL ON DATABASE $db FROM PUBLIC",
    ),
    purge,
    "Replaced",
  ],
  "to purge a database that is open to all": [
    after(due, "GRANT CONNECT ON DATABASE $db TO PUBLIC"),
    purge,
    "Unlocked",
  ],
  "to purge a database whose login is enabled": [
    after(due, "ALTER ROLE $user LOGIN", "REVOKE ALL ON DATABASE $db FROM $user"),
    purge,
    "Unlocked",
  ],
  "to purge a database that another tenant can reach": [
    after(due, otherRole, `GRANT CONNECT ON DATABASE $db TO ${OTHER}`),
    purge,
    "Unlocked",
  ],
  "to undelete a database with another owner role": [reowned(due), undelete, "Conflict"],
  "to adopt a database whose owner role was not granted": [
    after(unmanaged, "CREATE ROLE legacy", "ALTER DATABASE $db OWNER TO legacy"),
    adopt,
    "42501",
  ],
  "to adopt a superuser's database": [unmanaged, adopt, "UnsafeLogin"],
  "to adopt a database whose owner has a second one": [
    after(legacy, "CREATE DATABASE db_second OWNER legacy"),
    adopt,
    "UnsafeLogin",
  ],
  "to adopt the database that the operator connects to": [named("postgres"), adopt, "InvalidParameter"],
  "to adopt the operator's own database": [named("externaldatabase"), adopt, "NotFound"],
  "to adopt a template": [after(legacy, "ALTER DATABASE $db IS_TEMPLATE true"), adopt, "NotFound"],
  "to adopt a database under a made-up key": [
    async (f) => ({ ...await legacy(f), id: (await named("db_legacy/other")(f)).id }),
    adopt,
    "NotFound",
  ],
  "to adopt a managed database by its name alone": [
    (f) => create(f, { databaseName: "db_shop" }).then(() => named("db_shop")(f)),
    tag({ [TAG.uid]: "other" }),
    "NotFound",
  ],
  "to copy another resource's database": [ofAnother(create), read, "OwnerChanged"],
  "to copy a locked database": [due, read, "InvalidState"],
  "to copy an incomplete copy": [target, read, "InvalidState"],
  "to empty another resource's copy": [ofAnother(target), refill(2), "OwnerChanged"],
  "to empty a copy for an attempt that it has seen": [target, refill(1), "InvalidState"],
  "to empty a complete copy": [completed, refill(2), "InvalidState"],
  "to empty a locked copy": [lockedTarget, refill(2), "InvalidState"],
  "to copy from a later version": [target, refill(2, { major: 99 }), "CannotCopy"],
  "to fill a copy whose owner cannot create tables": [
    edited(unopened, '"ready":true', '"ready":true,"obstacle":"x"'),
    refill(1),
    "CannotCopy",
  ],
  "to complete another resource's copy": [ofAnother(target), complete(1), "CannotCopy"],
  "to complete another attempt": [target, complete(2), "CannotCopy"],
  "to complete an attempt that was aborted": [aborted, complete(1), "CannotCopy"],
  "to complete an attempt that is being discarded": [
    edited(target, '"opened"', '"discarding"'),
    complete(1),
    "CannotCopy",
  ],
  "to complete a locked copy": [lockedTarget, complete(1), "CannotCopy"],
  "to empty an unfinished database that is no copy": [
    edited(create, '"ready":true', '"ready":true,"unchecked":true'),
    refill(2),
    "InvalidState",
  ],
  "to copy a database whose owner has other privileges": [
    after(async (f) => await adopt(f, await legacy(f)) as Database, "ALTER ROLE legacy CREATEDB"),
    read,
    "UnsafeLogin",
  ],
  "to purge a database under another name": [
    async (f) => await lock(f, await create(f, { databaseName: "db_shop" })),
    (f, database) => purge(f, { ...database, id: database.id.replace("/db_shop/", "/db_other/") }),
    "ok",
  ],
  "to adopt the class's template": [legacy, async (f, { id }) => {
    await using provider = providerOn(f.url, { template: "db_legacy" });
    await provider.tag(id, { a: "1" }, CALL);
  }, "InvalidParameter"],
});

export const POSTGRES_REFUSAL_TESTS: Tests = {
  ...ROWS,
  ...writers({
    "a login is a member of the owner, although others have server-wide rights": app(
      "GRANT $user TO app",
      "CREATE ROLE etl LOGIN IN ROLE pg_write_all_data",
      "GRANT CONNECT ON DATABASE $db TO etl",
    ),
    "a login is a member through a group": app("CREATE ROLE apps ROLE app", "GRANT $user TO apps"),
    "a login can act as a writing user": async (f) => {
      const database = await create(f);
      for (const login of [WRITER, READER]) {
        await f.admin(
          `CREATE ROLE ${login.user} LOGIN IN ROLE ${await enable(f.provider, database.id, login, OLD)}`,
        );
      }
      return await lock(f, database);
    },
    "a writer sorts after ten readers": async (f) => {
      const readers = Array.from({ length: 10 }, (_, n) => `analyst${n}`);
      const roles = readers.map((name) => `CREATE ROLE ${name} LOGIN`);
      const database = await app(...roles, `GRANT CONNECT ON DATABASE $db TO app, ${readers}`)(f);
      await f.admin(`GRANT INSERT ON t TO app; GRANT SELECT ON t TO ${readers}`, database.databaseName);
      return database;
    },
    "a login can write to a table": async (f) => {
      const database = await app("CREATE ROLE report LOGIN", "GRANT CONNECT ON DATABASE $db TO app, report")(
        f,
      );
      await f.admin("GRANT INSERT ON t TO app; GRANT SELECT ON t TO report", database.databaseName);
      return database;
    },
  }),

  async "refuses to call a reserved database, a clone or an import without its record handmade"(f) {
    const isHandmade = async (name: string, provider = f.provider) =>
      (await provider.get(name, CALL)).handmade === true;
    const database = await legacy(f);
    await using templated = providerOn(f.url, { template: "db_legacy" });
    assertEquals([await isHandmade("db_legacy"), await isHandmade("db_legacy", templated)], [true, false]);
    await after(create, "CREATE DATABASE db_clone OWNER $user", "CREATE DATABASE rdsadmin")(f);
    assertEquals([await isHandmade("db_clone"), await isHandmade("rdsadmin")], [false, false]);

    await adopt(f, database);
    await enable(f.provider, database.id, MAIN, OLD);
    await f.admin("ALTER DATABASE db_legacy IS_TEMPLATE true");
    assertEquals(await isHandmade("db_legacy"), false);
    await f.admin("ALTER DATABASE db_legacy IS_TEMPLATE false; DELETE FROM externaldatabase.records");
    assertEquals(await isHandmade("db_legacy"), false);
  },

  async "refuses to call a database handmade while an unfinished create claims its name"(f) {
    const { id } = await reowned(edited(create, '"ready":true', '"ready":false'))(f);
    assertEquals((await f.provider.get(id, CALL)).handmade, undefined);
  },

  async "refuses to hand over a database that the former tenant can still reach"(f) {
    const { id } = await irrevocable(create)(f);
    const { code } = await failure(f.provider.tag(id, { [TAG.namespace]: "other" }, CALL));
    assertEquals([code, (await f.provider.get(id, CALL)).tags[TAG.namespace]], ["AccessRemains", "shop"]);
  },

  async "refuses to complete a copy that another tenant can reach, or has objects in"(f) {
    const intruded: Given = async (f) => {
      const database = await after(target, otherRole)(f);
      await f.admin(`ALTER TABLE t OWNER TO ${OTHER}`, database.databaseName);
      return database;
    };
    for (const given of [irrevocable(target), intruded]) {
      const database = await given(f);
      const { code } = await failure(complete(1)(f, database));
      assertEquals([code, (await f.provider.get(database.id, CALL)).state], ["CannotCopy", "Provisioning"]);
      await f.clear();
    }
  },

  async "refuses to call a database absent if another server has taken over the address"(f) {
    await using other = await newServer(18);
    const { id } = await createEmpty({ ...f, provider: f.proxied });
    f.proxy.target = other.port;
    f.proxy.reset();
    const code = await waitFor("a new connection", async () => {
      const { code } = await failure(f.proxied.get(id, CALL));
      return code !== "Unreachable" && code;
    });
    assertEquals(code, "ServerChanged");
  },

  async "refuses to call a database absent on a standby, which can lag"() {
    await using server = await newServer(18);
    await server.halt();
    await Deno.writeTextFile(`${server.dir}/data/standby.signal`, "");
    await server.start();
    const identity = "7".repeat(19);
    await using provider = providerOn(`${server.urlOf(OPERATOR)}?identity=${identity}`);
    assertEquals((await failure(provider.get(`${identity}/db_shop`, CALL))).code, "Standby");
  },

  async "refuses to disable a role that owns another database"(f) {
    const database = await after(create, "CREATE DATABASE db_clone OWNER $user")(f);
    await remove(f, database);
    assert(await logsIn(f, "db_clone", database.access!.username, OLD));
  },

  async "refuses to roll back a failed create if its database may hold data"(f) {
    // An administrator opens the database early, or closes it after the operator has opened it.
    for (const [statement, open] of [[/"ready":true/, true], [/ LOGIN.*"ready":true/s, false]] as const) {
      f.proxy.pause = async (text) => {
        if (!statement.test(text)) return;
        f.proxy.pause = undefined;
        await f.admin(`ALTER DATABASE db_shop ALLOW_CONNECTIONS ${open}`);
        await f.admin(`ALTER TABLE externaldatabase.records ADD CONSTRAINT fails CHECK (false) NOT VALID`);
      };
      const outcome = await classOf(createEmpty({ ...f, provider: f.proxied }, { databaseName: "db_shop" }));
      await f.admin("ALTER TABLE externaldatabase.records DROP CONSTRAINT fails");
      assertEquals([outcome, (await f.leftovers()).includes("database db_shop")], ["unknown", true]);
      await f.clear();
    }
  },
};
