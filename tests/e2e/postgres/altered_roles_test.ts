/** Tests of roles that an administrator or a tool has altered behind the operator's back. */
import { assert, assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { Database } from "../../../src/providers/provider.ts";
import { adopt, after, undelete, unmanaged } from "../../contract/provider/sql/refusals.ts";
import {
  create,
  lock,
  logsIn,
  NEW,
  OLD,
  purge,
  type Subject,
  type Tests,
} from "../../contract/provider/sql/subject.ts";
import { ALTERNATE, enable, MAIN, MIGRATOR, removal, WRITER } from "../../support/logins.ts";
import { LONG } from "../../support/long.ts";
import { CALL, failure } from "../../support/provider_calls.ts";
import { afterFix, assertEndsAfterFix } from "../providers/altered_logins.ts";
import { subjectOn } from "./subject.ts";
import { OPERATOR, REVOKE_MEMBERSHIPS } from "./support.ts";

const isBefore16 = (f: Subject) => Number(f.spec.version) < 16;

async function imported(f: Subject): Promise<Database> {
  const legacy = after(
    unmanaged,
    `CREATE ROLE legacy ADMIN "${OPERATOR.user}"`,
    "ALTER DATABASE $db OWNER TO legacy",
  );
  const { id } = await adopt(f, await legacy(f)) as Database;
  await f.provider.tag(id, { [TAG.namespace]: "shop" }, CALL);
  return await f.provider.logins!.setPassword(id, { password: OLD }, CALL);
}

const TESTS: Tests = {
  async "every change of logins regains revoked memberships, or prints the GRANT"(f) {
    const chosen = () => create(f, { databaseName: "db_shop", username: "db_main" });
    for (const given of [create, chosen, imported]) {
      const database = await given(f);
      const { id, databaseName, access } = database;
      await f.admin("REVOKE CREATE ON SCHEMA public FROM PUBLIC", databaseName);
      const opens = (user: string) => logsIn(f, "postgres", user, OLD);
      const despiteRevoke = async <T>(send: () => Promise<T>) => {
        await f.admin(REVOKE_MEMBERSHIPS);
        return await (isBefore16(f) ? send() : afterFix(f, send));
      };

      const writer = await enable(f.provider, id, WRITER, OLD);
      await using session = await f.connect(databaseName!, writer, OLD);
      await despiteRevoke(() => f.provider.logins!.disable!(id, removal(WRITER), CALL));
      assertEquals([await opens(writer), await session!.isOpen()], [false, false]);

      for (const [from, to] of [[MAIN, ALTERNATE], [ALTERNATE, MAIN]] as const) {
        const user = await despiteRevoke(() => enable(f.provider, id, to, OLD));
        assert(await logsIn(f, databaseName!, user, OLD));
        await despiteRevoke(() => f.provider.logins!.disable!(id, { logins: [from] }, CALL));
        assertEquals(await f.users(), [user]);
      }

      await despiteRevoke(() => f.provider.tag(id, { [TAG.namespace]: "other" }, CALL));
      assertEquals(await opens(access!.username), false);
      await enable(f.provider, id, WRITER, OLD);
      const locked = await despiteRevoke(() => lock(f, database));
      assertEquals(await f.users(), []);
      await despiteRevoke(() => undelete(f, locked));
      if (given === imported) continue;
      if (given === chosen) await lock(f, database);
      await despiteRevoke(() => given === chosen ? purge(f, database) : f.provider.delete(id, CALL));
      assertEquals(await f.leftovers(), []);
    }
  },

  async "the operator regains a role that it may still grant"(f) {
    const database = await after(
      create,
      `SET ROLE "${OPERATOR.user}"; REVOKE $user FROM CURRENT_USER; RESET ROLE`,
    )(f);
    await lock(f, database);
    assertEquals(await f.users(), []);
  },

  async "the operator does not take the owner of an import, or roles without a record"(f) {
    const database = await after(imported, `REVOKE legacy FROM $user, "${OPERATOR.user}" CASCADE`)(f);
    assertEquals((await afterFix(f, () => lock(f, database))).state, "Locked");
    const lost = await after(create, "DELETE FROM externaldatabase.records", REVOKE_MEMBERSHIPS)(f);
    await afterFix(f, () => adopt(f, lost));
    assertEquals(await f.users(), []);
  },

  async "a login that only a superuser can disable is reported with the fix"(f) {
    for (const attribute of isBefore16(f) ? ["SUPERUSER", "REPLICATION"] : ["SUPERUSER"]) {
      await assertEndsAfterFix(f, MIGRATOR, `ALTER ROLE $user ${attribute}`);
    }
  },

  async "a renamed login does not pass for a dropped one"(f) {
    for (const login of [MIGRATOR, WRITER]) {
      await assertEndsAfterFix(f, login, "ALTER ROLE $user RENAME TO db_renamed", { renamed: "db_renamed" });
    }
  },

  async "a chosen login without its comment does not pass for a dropped one"(f) {
    await assertEndsAfterFix(f, WRITER, "COMMENT ON ROLE $user IS NULL", { username: "db_app" });
    const { id } = await create(f, { databaseName: "db_shop", username: "db_main" });
    await f.admin("COMMENT ON ROLE db_main IS NULL");
    await afterFix(f, () => lock(f, { id } as Database));
    assertEquals(await f.users(), []);
  },

  async "a dropped login is gone, whoever else can act as the owner"(f) {
    const { id } = await after(create, "CREATE ROLE dba LOGIN IN ROLE $user")(f);
    const user = await enable(f.provider, id, ALTERNATE, OLD);
    await f.admin(`DROP ROLE ${user}`);
    await f.provider.logins!.disable!(id, { logins: [ALTERNATE] }, CALL);
    await f.admin(`CREATE ROLE ${user}`);
    assertEquals((await failure(enable(f.provider, id, ALTERNATE, NEW))).errorClass, "exists");
  },
};

for (const major of LONG ? [14, 15, 16, 18] as const : [15, 18] as const) {
  for (const [name, test] of Object.entries(TESTS)) {
    Deno.test(`PostgreSQL ${major}: ${name}`, async () => {
      await using subject = await subjectOn(major);
      await test(subject);
    });
  }
}
