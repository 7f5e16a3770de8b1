/** Imports a database with stored code while its application writes. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { codeBlocks, readSection } from "../../docs/support.ts";
import { READER } from "../../support/logins.ts";
import { CALL, failure, waitFor } from "../../support/provider_calls.ts";
import { connect } from "../support/mysql.ts";
import { keepWriting, type MysqlFixture, onEachEngine, PASSWORD } from "./support.ts";
import { optionalGrants, temporarily } from "./undelete.ts";

const GUIDE = await readSection("docs/tasks/administrator/import.md", "Change the definer of stored code");
const [LIST, VIEW_AND_EVENT, TRIGGER, INVOKER, ROUTINE] = codeBlocks(GUIDE).map(({ text }) => text);

/** What follows the name of each object in its definition. */
const BODIES = {
  totals: "SELECT COUNT(*) AS n FROM orders",
  audit: "AFTER INSERT ON orders FOR EACH ROW INSERT INTO log VALUES (price())",
  checkout: "() INSERT INTO orders VALUES (1)",
};

const handmake = (f: MysqlFixture) =>
  temporarily(
    f,
    `SET GLOBAL event_scheduler = ON; CREATE DATABASE db_legacy; USE db_legacy;
    CREATE TABLE orders (n INT); CREATE TABLE log (n INT); CREATE TABLE ticks (n INT);
    CREATE VIEW totals AS ${BODIES.totals}; CREATE PROCEDURE checkout ${BODIES.checkout};
    CREATE FUNCTION price() RETURNS INT DETERMINISTIC RETURN 1; CREATE TRIGGER audit ${BODIES.audit};
    CREATE EVENT cleanup ON SCHEDULE EVERY 1 SECOND ON COMPLETION PRESERVE DO INSERT INTO ticks VALUES (1);
    CREATE USER app IDENTIFIED BY '${PASSWORD}'; GRANT SELECT, INSERT ON db_legacy.* TO app;
    GRANT EXECUTE ON PROCEDURE checkout TO app`,
    "DROP USER app",
  );

for (const username of [undefined, "db_chosen"]) {
  onEachEngine(
    `no write fails or misses its trigger while the guide changes definers to ${username ?? "the login"}`,
    async (f) => {
      await using _grants = await optionalGrants(f);
      await using _legacy = await handmake(f);
      using admin = await connect({
        socketPath: `${f.server.dir}/socket`,
        user: "root",
        database: "db_legacy",
      });
      const count = async (table: string) => (await admin.sql(`SELECT 1 FROM ${table}`)).length;
      const schedule = () => admin.sql("SELECT status, starts, on_completion FROM information_schema.events");
      const scheduled = await schedule();
      using app = await f.login({ access: { type: "mysql", username: "app", database: "db_legacy" } });
      await using writer = keepWriting(app, "INSERT INTO orders SELECT n FROM totals");

      const { id } = await f.provider.tag(f.idOf("db_legacy"), { [TAG.uid]: "first" }, CALL);
      const setPassword = () => f.provider.logins.setPassword(id, { password: PASSWORD, username }, CALL);
      // An additional user may ask first, and must not decide the main user's name.
      await failure(f.provider.logins.setPassword(id, { login: READER, password: PASSWORD }, CALL));
      const { message } = await failure(setPassword());
      assertMatch(message, /LOCK TABLES.*fail briefly.*import\.md#change-the-definer-of-stored-code$/);
      const login = /DEFINER = '(\w+)'/.exec(message)![1]!;
      assertMatch(login, new RegExp(username ?? "^edb_"));
      const filledIn = (block: string) =>
        block.replaceAll("LOGIN", login).replaceAll("'legacy'", "'db_legacy'").replace("TO …", "TO app")
          .replace(/(\w+)( AS)? …/g, (text, name: keyof typeof BODIES) => text.replace("…", BODIES[name]));
      const prepared = { access: { type: "mysql", username: login, database: "db_legacy" } } as const;
      assertEquals((await admin.sql(filledIn(LIST!))).length, 5);

      for (const block of [VIEW_AND_EVENT!, TRIGGER!, INVOKER!, ROUTINE!]) {
        // The administrator may stop here, and the operator tries again meanwhile.
        assertEquals((await failure(setPassword())).code, "UnsafeLogin");
        // Stored code can set the password of its DEFINER.
        await admin.sql(`ALTER USER ${login} IDENTIFIED BY '${PASSWORD}'`);
        assertEquals(await f.logsIn(prepared), false);
        for (const statement of filledIn(block).split(";").filter((text) => text.trim() !== "")) {
          await admin.sql(statement);
        }
        await writer.progress();
      }
      const ticks = await count("ticks");
      await waitFor("the event to run as the login", async () => await count("ticks") > ticks);
      assertEquals([await admin.sql(filledIn(LIST!)), await schedule()], [[], scheduled]);

      assert(await f.logsIn(await setPassword()));
      await writer.progress();
      const written = await writer.stop();
      await app.sql("CALL checkout()");
      assertEquals([await count("orders"), await count("log")], [written + 1, written + 1]);
    },
  );
}
