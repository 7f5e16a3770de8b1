/** Logins with chosen names, and tenants who choose them with bad intentions. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { Database, Login } from "../../../src/providers/provider.ts";
import * as sql from "../../contract/provider/sql/subject.ts";
import { create, logsIn, NEW, OLD, type Subject, type Tests } from "../../contract/provider/sql/subject.ts";
import { MAIN, MIGRATOR, READER, removal, usernameIn } from "../../support/logins.ts";
import { CALL, failure, listAll, retryUntil } from "../../support/provider_calls.ts";
import { setupSql } from "../support/mysql.ts";
import { afterFix, assertEndsAfterFix } from "./altered_logins.ts";
import { CLASSES, TestCluster } from "./cluster.ts";

const isPostgres = (f: Subject) => f.provider.name === "postgres";

const name = ({ provider }: Subject, { id }: Database, login: Login, username: string) =>
  provider.logins!.setPassword(id, { login, username, password: NEW }, CALL);

const codeOf = (call: Promise<unknown>) => call.then(() => "ok", async () => (await failure(call)).code);

const opens = (f: Subject, { databaseName }: Database, user: string, password = NEW) =>
  logsIn(f, databaseName!, user, password);

/** Lets another tenant's login read a database, as the database's owner or an administrator might. */
const letIn = (f: Subject, { databaseName }: Database, user: string) =>
  f.admin(
    isPostgres(f)
      ? `GRANT CONNECT ON DATABASE ${databaseName} TO ${user}`
      : `GRANT SELECT ON \`${databaseName!.replaceAll("_", "\\_")}\`.* TO ${user}`,
  );

const forget = (f: Subject, { databaseName }: Database) =>
  f.admin(
    `DELETE FROM externaldatabase.records WHERE ${isPostgres(f) ? "database" : "name"} = '${databaseName}'`,
  );

/** Runs each test with the optional grants on MySQL, which `revoke` takes away early. */
export function withGrants(
  tests: Record<string, (f: Subject, revoke: () => Promise<void>) => Promise<void>>,
): Tests {
  return Object.fromEntries(
    Object.entries(tests).map(([title, test]) => [title, async (f) => {
      await using stack = new AsyncDisposableStack();
      if (!isPostgres(f)) {
        const grants = await setupSql(true);
        await f.admin(grants);
        stack.defer(async () =>
          void await f.admin(grants.replaceAll("GRANT", "REVOKE").replaceAll(" TO ", " FROM "))
        );
      }
      await test(f, () => stack.disposeAsync());
    }]),
  );
}

export const USERNAME_OPERATOR_TESTS = withGrants({
  async "chosen usernames survive rotation, a change of access, an undo and a recreation"(f) {
    await using cluster = await TestCluster.start({ provider: f.provider.name }, { servers: f.url });
    cluster.spec = f.spec;
    const users = (access: string) => [{ name: "bi", access, username: "db_bi" }];
    const passwords = new Set<string>();
    /** Waits until both Secrets work with the chosen names, and `count` passwords have been seen. */
    const works = async (count: number) => {
      for (const [suffix, expected] of [["-connection", "db_shop"], ["-bi", "db_bi"]]) {
        await cluster.until(`password ${count} of ${expected}`, async () => {
          const { username, password, database } = await cluster.secret("shop", suffix);
          if (username !== expected || !await logsIn(f, database!, username!, password!)) return false;
          return passwords.add(password!).size >= count - Number(expected === "db_shop");
        });
      }
      return await cluster.ready("shop");
    };
    await cluster.apply("shop", { username: "db_shop", users: users("ReadOnly") });
    const { providerId } = await works(2);
    await cluster.rotatePassword("shop", "1");
    await works(4);
    await cluster.edit("shop", { users: users("Owner") });
    await works(5);
    await cluster.delete("shop");
    await cluster.apply("rival", { username: "db_shop" });
    await cluster.reports("rival", "Conflict", "db_shop");
    await cluster.edit("rival", { username: "db_rival", users: users("Owner") });
    await cluster.reports("rival", "Conflict", "db_bi");
    await cluster.edit("rival", { users: null });
    const rival = (await cluster.ready("rival")).providerId;

    await cluster.apply("shop", { username: "db_shop", users: users("Owner") });
    assertEquals((await works(7)).providerId, providerId);
    await cluster.edit("shop", { username: "db_other" });
    await cluster.reports("shop", "ImmutableFieldChanged", "db_other");
    await cluster.edit("shop", { username: "db_shop", providerId: rival });
    await cluster.reports("shop", "CreateFailed", "usernames");

    // The prefix applies only to new names.
    await cluster.request("PATCH", `${CLASSES}/production`, { spec: { parameters: { usernamePrefix: "" } } });
    await cluster.create("plain", { username: "plain-app", recoveryWindow: "0s" });
    assertEquals((await cluster.secret("plain")).username, "plain-app");
    await cluster.delete("plain");
    const reserved = ["root", "public", "pg_app", "current_user", "rds_iam", "edb_tls_check"];
    for (const [n, username] of reserved.entries()) await cluster.apply(`r${n}`, { username });
    for (const [n, username] of reserved.entries()) await cluster.reports(`r${n}`, "InvalidSpec", username);

    await cluster.edit("shop", { providerId: null, onMissing: "Recreate" });
    await f.admin(`DROP DATABASE ${(await cluster.secret("shop")).database}`);
    await cluster.reconcile("shop");
    await cluster.ready("shop", (status) => status.providerId !== providerId);
    await works(7);
  },
});

export const USERNAME_TESTS = withGrants({
  async "a name that is taken, reserved or malformed is refused, and nothing changes"(f) {
    const [own, locked] = [
      await create(f, { username: "db_own" }),
      await create(f, { username: "db_locked" }),
    ];
    await sql.lock(f, locked, sql.HOUR);
    await f.admin(isPostgres(f) ? "CREATE ROLE db_staff" : "CREATE USER db_staff@localhost, DB_Case");
    const state = async () => [await sql.records(f), await f.leftovers(), await f.users()];
    const before = await state();
    const generated = [`db_future_${"a".repeat(20)}`, ...isPostgres(f) ? [] : ["db_case"]];
    const refused = {
      NameTaken: ["db_staff", "db_locked", "db_own", ...generated],
      InvalidParameter: [
        "shop",
        "DB_shop",
        "db_a'@'%",
        'db_a"',
        "db_é",
        "db_".padEnd(isPostgres(f) ? 64 : 33, "x"),
      ],
    };
    for (const [code, usernames] of Object.entries(refused)) {
      for (const username of usernames) {
        const codes = [await codeOf(create(f, { username })), await codeOf(name(f, own, READER, username))];
        assertEquals(codes, [code, code], username);
      }
    }
    assertEquals(await state(), before);
    assert(await opens(f, own, "db_own", OLD));
  },

  async "a create that loses its connection at any statement ends with the chosen name, or leaves nothing"(
    f,
  ) {
    await f.provider.info(CALL);
    for (let n = 0, isCut = true; isCut; n++) {
      let sent = 0;
      f.proxy.cut = (text) => f.mutates.test(text) && sent++ === n ? "after" : "pass";
      isCut = await codeOf(sql.createEmpty({ ...f, provider: f.proxied }, { username: "db_app" })) !== "ok";
      for (const database of (await listAll(f.provider)).items) {
        await retryUntil(() => f.provider.finishCreate!(database.id, CALL), () => true);
        await name(f, database, MAIN, "db_app");
        assert(await opens(f, database, "db_app"), `statement ${n}`);
        await f.provider.delete(database.id, CALL);
      }
      assertEquals(await f.leftovers(), []);
    }
  },

  async "only one of several creates gets a name"(f) {
    const send = () => codeOf(sql.createEmpty(f, { username: "db_wanted" }));
    await f.provider.info(CALL);
    assertEquals((await Promise.all([send(), send(), send(), send()])).filter((code) => code === "ok"), [
      "ok",
    ]);
    const { items } = await listAll(f.provider);
    assertEquals(items.length, 1);
    assert(await opens(f, items[0]!, "db_wanted", OLD));
    await f.provider.delete(items[0]!.id, CALL);
    assertEquals(await f.leftovers(), []);
  },

  async "a lock and a handover end the access of another tenant's chosen login, whose record is lost"(f) {
    await forget(f, await create(f, { username: "db_guest" }));
    const handOver = (_: Subject, { id }: Database) => f.provider.tag(id, { [TAG.namespace]: "other" }, CALL);
    for (const end of [sql.lock, handOver]) {
      const database = await create(f);
      await letIn(f, database, "db_guest");
      await using session = await f.connect(database.databaseName!, "db_guest", OLD);
      const result: Database & { otherLogins?: readonly string[] } = await end(f, database);
      assertEquals((result.lock ?? result).otherLogins, []);
      assertEquals([await session!.isOpen(), await opens(f, database, "db_guest", OLD)], [false, false]);
    }
  },

  async "the chosen logins of a lost record are shut out, can be asked for again, and are purged"(f) {
    const database = await create(f, { username: "db_main" });
    await name(f, database, MIGRATOR, "db_migrator");
    await forget(f, database);
    await f.provider.tag(database.id, { [TAG.uid]: sql.owner }, CALL);
    assertEquals([await opens(f, database, "db_main", OLD), await opens(f, database, "db_migrator")], [
      false,
      false,
    ]);
    for (const [login, username] of [[MAIN, "db_main"], [READER, "db_migrator"]] as const) {
      assertEquals(usernameIn(await name(f, database, login, username), login), username);
      assert(await opens(f, database, username));
    }
    await sql.lock(f, database);
    await sql.purge(f, database);
    assertEquals(await f.leftovers(), []);
  },

  async "a record from a backup does not reach a name that has passed to another tenant"(f) {
    const first = await create(f, { username: "db_main" });
    await name(f, first, READER, "db_bi");
    await f.admin("CREATE TABLE externaldatabase.backup AS SELECT * FROM externaldatabase.records");
    await f.provider.delete(first.id, CALL);
    const second = await create(f, { username: "db_main" });
    await name(f, second, READER, "db_bi");
    await f.admin(
      "INSERT INTO externaldatabase.records SELECT * FROM externaldatabase.backup; DROP TABLE externaldatabase.backup",
    );
    await sql.purge(f, first);
    assertEquals([await opens(f, second, "db_main", OLD), await opens(f, second, "db_bi")], [true, true]);
  },

  async "a record from a backup does not hide the lost record of a name's next holder"(f) {
    const first = await create(f, { username: "db_main" });
    await f.admin("CREATE TABLE externaldatabase.backup AS SELECT * FROM externaldatabase.records");
    await f.provider.delete(first.id, CALL);
    await forget(f, await create(f, { username: "db_main" }));
    await f.admin(
      "INSERT INTO externaldatabase.records SELECT * FROM externaldatabase.backup; DROP TABLE externaldatabase.backup",
    );
    assertEquals((await f.proxied.info(CALL)).servers![0]!.fault?.reason, "RecordsLost");
  },

  async "a database with a chosen name does not pass for a handmade one when its record is lost"(f) {
    for (const username of [undefined, "db_main"]) {
      const database = await create(f, { databaseName: `db_shop_${username}`, username });
      await forget(f, database);
      assertEquals((await f.provider.get(database.databaseName!, CALL)).handmade, undefined);
    }
  },

  async "an adopted database gets a chosen login, but never its owner's"(f) {
    const { id } = await create(f);
    const operator = `"${decodeURIComponent(new URL(f.url).username)}"`;
    await f.admin(isPostgres(f) ? `CREATE ROLE db_legacy ADMIN ${operator}` : "CREATE USER db_legacy");
    await f.admin(`CREATE DATABASE db_legacy${isPostgres(f) ? " OWNER db_legacy" : ""}`);
    const adopted = await f.provider.tag(id.replace(/\/.*/, "/db_legacy"), { [TAG.uid]: sql.owner }, CALL);
    assertEquals(adopted.access!.logins, []);
    assertEquals(await codeOf(name(f, adopted, MAIN, "db_legacy")), "NameTaken");
    assertEquals((await name(f, adopted, MAIN, "db_app")).access!.username, "db_app");
    assertEquals([await opens(f, adopted, "db_app"), await opens(f, adopted, "db_legacy")], [true, false]);
    if (!isPostgres(f)) return;
    // The resource now asks an administrator to give the database to the role of that name.
    await f.admin("ALTER ROLE db_legacy RENAME TO db_renamed");
    assertEquals(await codeOf(create(f, { username: "db_legacy" })), "NameTaken");
    assertEquals(await codeOf(name(f, await create(f), READER, "db_legacy")), "NameTaken");
  },

  async "a name follows a user whose access changes while its database is locked"(f) {
    const database = await create(f);
    for (const access of ["ReadOnly", "ReadWrite", "ReadOnly"] as const) {
      await name(f, database, { ...READER, access }, "db_job");
      assert(await opens(f, database, "db_job"));
      const { lock } = await sql.lock(f, database);
      await f.provider.undelete!.unlock(database.id, { lock: lock! }, CALL);
    }
  },

  async "a removed user's name passes to another user of its database only without its rights"(f) {
    const database = await create(f);
    await name(f, database, MIGRATOR, "db_job");
    assertEquals(await codeOf(name(f, database, READER, "db_job")), "InvalidState");
    await f.provider.logins!.disable!(database.id, removal(MIGRATOR), CALL);
    await name(f, database, READER, "db_job");
    const rights = isPostgres(f)
      ? "SELECT 1 WHERE has_table_privilege('db_job', 't', 'INSERT')"
      : "SELECT 1 FROM mysql.db WHERE user = 'db_job' AND insert_priv = 'Y'";
    assertEquals([await f.admin(rights, isPostgres(f) ? database.databaseName : undefined)], [[]]);
    await f.provider.delete(database.id, CALL);
    assertEquals(await f.leftovers(), []);
  },
});

export const MYSQL_USERNAME_TESTS = withGrants({
  async "a name is not given to a login while someone else's code would run as it"(f) {
    const [database, other] = [await create(f, { username: "db_main" }), await create(f)];
    await f.admin(`CREATE DEFINER = db_gone VIEW ${other.databaseName}.v AS SELECT 1`);
    assertEquals(await codeOf(name(f, database, READER, "db_gone")), "NameTaken");

    await f.admin(`CREATE DEFINER = db_main PROCEDURE ${database.databaseName}.p() DO 1`);
    await f.provider.tag(database.id, { [TAG.namespace]: "other" }, CALL);
    assertEquals(await codeOf(name(f, database, MAIN, "db_main")), "NameTaken");
    await f.admin(`DROP PROCEDURE ${database.databaseName}.p`);
    await name(f, database, MAIN, "db_main");
    assert(await opens(f, database, "db_main"));
  },

  async "a writer that sorts after ten readers holds off the purge"(f) {
    const database = await create(f);
    const readers = Array.from({ length: 10 }, (_, n) => `db_reader${n}`);
    const on = `ON ${database.databaseName}.*`;
    await f.admin(
      `CREATE USER ${readers}, db_writer; GRANT SELECT ${on} TO ${readers}; GRANT INSERT ${on} TO db_writer`,
    );
    await sql.lock(f, database);
    await afterFix(f, () => sql.purge(f, database));
  },

  async "an altered login with another host does not pass for a dropped one"(f) {
    await assertEndsAfterFix(f, READER, "RENAME USER $user TO $user@'127.%'");
  },

  async "an altered login without its mark does not pass for a dropped one"(f) {
    const dropMark = `SELECT CONCAT('DROP USER ', user, '@', QUOTE(host)) INTO @text FROM mysql.user
      WHERE host LIKE '$user.%'; PREPARE dropping FROM @text; EXECUTE dropping`;
    await assertEndsAfterFix(f, READER, dropMark, { username: "db_app" });
  },

  async "an altered login that the operator may not change is reported with the fix"(f) {
    if (f.spec.engine === "mysql") await assertEndsAfterFix(f, READER, "GRANT SYSTEM_USER ON *.* TO $user");
    const database = await create(f);
    for (
      const privilege of ["CREATE USER", f.spec.engine === "mysql" ? "CONNECTION_ADMIN" : "CONNECTION ADMIN"]
    ) {
      await name(f, database, READER, "db_app");
      await using session = await f.connect(database.databaseName!, "db_app", NEW);
      await using stack = new AsyncDisposableStack();
      await f.admin(`REVOKE ${privilege} ON *.* FROM edb_operator`);
      stack.defer(async () => void await f.admin(`GRANT ${privilege} ON *.* TO edb_operator`));
      await afterFix(f, async () => {
        await f.provider.close!(); // A session keeps the global privileges that it began with.
        await f.provider.logins!.disable!(database.id, removal(READER), CALL);
      });
      assertEquals([await opens(f, database, "db_app"), await session!.isOpen()], [false, false]);
    }
  },

  async "a handmade login with a chosen name and another host holds off the purge"(f) {
    const database = await sql.lock(f, await create(f, { username: "db_main" }));
    await f.admin(`CREATE USER db_main@'10.%'; GRANT ALL ON ${database.databaseName}.* TO db_main@'10.%'`);
    assertEquals(await codeOf(sql.purge(f, database)), "Writable");
  },

  async "without the optional grants, new names are refused and existing ones still count"(f, revoke) {
    const [guest, host] = [await create(f, { username: "db_guest" }), await create(f)];
    await letIn(f, host, "db_guest");
    await revoke();
    assertStringIncludes((await failure(create(f, { username: "db_new" }))).message, "ON mysql.user");
    await using session = await f.connect(host.databaseName!, "db_guest", OLD);
    await sql.lock(f, host);
    assertEquals([await session!.isOpen(), await opens(f, host, "db_guest", OLD)], [false, false]);
    await f.provider.delete(guest.id, CALL);
    assertEquals((await f.leftovers()).filter((object) => object.includes("guest")), []);
  },
});
