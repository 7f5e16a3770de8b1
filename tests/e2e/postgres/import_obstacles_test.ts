/** The advice for an import never leads to an administrator's rights, and the guide's cures complete the import. @module */
import {
  assert,
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { blockWith } from "../../docs/support.ts";
import { eventually } from "../../support/eventually.ts";
import { CALL } from "../../support/provider_calls.ts";
import { backingUp } from "../backups/provider_rig.ts";
import { handmake } from "./handmade.ts";
import { paste } from "./paste.ts";
import { newServer, OPERATOR, providerOn, sql, TRANSFER_MAJORS } from "./support.ts";
import { hold, outcome, PASSWORD } from "./tenants.ts";

const ORDERS = "CREATE TABLE orders (n int); INSERT INTO orders VALUES (1)";
const EXPLAIN = `CREATE SCHEMA monitor; GRANT USAGE ON SCHEMA monitor TO PUBLIC;
  CREATE FUNCTION monitor.explain(text) RETURNS int SECURITY DEFINER SET search_path = pg_catalog, pg_temp RETURN 1`;
const AUDIT = `CREATE TABLE audit_log (id serial); GRANT SELECT ON audit_log, audit_log_id_seq TO APP;
  CREATE FUNCTION audit() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO public.audit_log DEFAULT VALUES; RETURN NEW; END';
  CREATE TRIGGER audit AFTER INSERT ON orders EXECUTE FUNCTION audit()`;
const NOTES =
  `CREATE TABLE notes AS SELECT generate_series(1, 3) AS n; ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
  CREATE POLICY visible ON notes USING (n = 1); GRANT ALL ON notes TO APP`;
const COUNT = "CREATE FUNCTION total() RETURNS bigint SECURITY DEFINER RETURN (SELECT count(*) FROM orders)";
const lookup = (path: string) =>
  `CREATE SCHEMA pooler; CREATE FUNCTION pooler.lookup(text) RETURNS text SECURITY DEFINER ${path}
    LANGUAGE sql AS 'SELECT passwd FROM pg_shadow WHERE usename = $1'`;
const SAFE_LOOKUP = lookup("SET search_path = pg_catalog, pg_temp");

/** What a superuser adds to the database of the login APP, the obstacles, and words from the guide's block that cures them. */
const LAYOUTS: Record<string, readonly [setUp: string, obstacles: string[], cure?: string]> = {
  "a password lookup": [lookup(""), ["pooler.lookup"], "pooler.lookup"],
  "a lookup that a temporary view can mislead": [lookup("SET search_path = pg_catalog"), ["pooler.lookup"]],
  "a lookup beside the superuser's tables": [`${lookup("")}; CREATE TABLE pooler.t ()`, ["pooler.lookup"]],
  "a lookup with a safe path, whose schema has a table": [`${SAFE_LOOKUP}; CREATE TABLE pooler.t ()`, [
    "pooler.lookup",
  ]],
  "a monitoring routine": [`${EXPLAIN}; CREATE TABLE hotfix ()`, ["monitor.explain"], "monitor.explain"],
  "an audit log": [
    `${AUDIT}; CREATE TABLE hotfix ()`,
    ["public.audit,", "audit_log"],
    "audit() OWNER TO legacy_app",
  ],
  "an audit log that gets a new role": [
    `${AUDIT}; REVOKE ALL ON SCHEMA public FROM PUBLIC`,
    ["audit_log"],
    "legacy_auditor",
  ],
  "a table whose policy limits a group": [`CREATE ROLE team ROLE APP; ${NOTES.replace("APP", "team")}`, [
    "notes",
  ]],
  "a table whose policy limits a member": [`CREATE ROLE web IN ROLE APP; ${NOTES.replace("APP", "web")}`, [
    "notes",
  ]],
  "a table whose policy limits everyone": [NOTES.replace("APP", "PUBLIC"), ["notes"]],
  "a lookup that also reads the application's table": [
    SAFE_LOOKUP.replace("pg_shadow", "pg_shadow, public.orders"),
    ["pooler.lookup"],
  ],
  "a read-only table": ["CREATE TABLE rates (); GRANT SELECT ON rates TO APP", ["public.rates"]],
  "a materialized view": ["CREATE MATERIALIZED VIEW sizes AS SELECT relpages FROM pg_class", [
    "public.sizes",
  ]],
  "a routine and only a sequence": [`${COUNT}; CREATE SEQUENCE tickets`, ["public.total"]],
  "a routine beside forced row-level security": [
    `${COUNT}; CREATE TABLE hotfix (); ALTER TABLE orders FORCE ROW LEVEL SECURITY`,
    ["public.total"],
  ],
  "a table of a guest with CREATEROLE": [
    "CREATE ROLE master CREATEROLE; CREATE TABLE jobs (); ALTER TABLE jobs OWNER TO master",
    ["public.jobs"],
  ],
};

const OWNERS = `SELECT oid, relowner FROM pg_class UNION SELECT oid, proowner FROM pg_proc
  UNION SELECT oid, datdba FROM pg_database WHERE datname = current_database() ORDER BY 1, 2`;

/** Returns a block of the guide for the database and the login with this name. */
async function guideFor(name: string, words: string): Promise<string> {
  return (await blockWith("docs/tasks/administrator/import.md", words)).replace(/legacy(_app)?/g, name)
    .replace("edb_operator", `"${OPERATOR.user}"`).replaceAll("postgres", "admin").replace(
      "change-me",
      PASSWORD,
    );
}

for (const major of TRANSFER_MAJORS) {
  Deno.test(`PostgreSQL ${major}: the obstacles to an import`, async (t) => {
    await using server = await newServer(major);
    await using provider = providerOn(server.urlOf(OPERATOR));
    const make = async (name: string, setUp: string, attributes = "CREATEDB", owner = name) => {
      const db = await handmake(server, provider, name, attributes, owner);
      await sql(server, ORDERS, db.app);
      await db.admin(setUp.replaceAll("APP", name));
      return {
        ...db,
        follow: async (words: string) => paste(server, await guideFor(name, words), { database: name }),
        warning: async () => (await provider.logins.inspectImport(db.id, db.secret, CALL)).warning,
        backUp: () => backingUp(server, provider, { id: db.id, owner: name, login: db.secret }).backUp(),
      };
    };

    for (const [n, [what, [setUp, obstacles, cure]]] of Object.entries(LAYOUTS).entries()) {
      await t.step(`no owner changes while an administrator has ${what}`, async () => {
        const db = await make(`held${n}`, setUp);
        const before = await db.admin(OWNERS);
        await db.paste(await db.advice());
        assertEquals(await db.admin(OWNERS), before);
        const message = await db.advice() ?? "";
        assertNotMatch(message, /to run/);
        for (const name of obstacles) assertStringIncludes(message, name);
        assertEquals(db.secret.user, "");
        if (cure === undefined) return;

        await db.follow(cure);
        await db.complete();
        assertEquals(await db.warning(), undefined);
        for (const login of [db.app, db.secret]) await sql(server, "INSERT INTO orders VALUES (2)", login);
        await db.backUp();
      });
    }

    await t.step("a superuser's routine changes owner with its tables, or nothing does", async () => {
      const db = await make(
        "migrated",
        `CREATE TABLE log (who name); CREATE FUNCTION write() RETURNS name SECURITY DEFINER
          LANGUAGE sql AS 'INSERT INTO log DEFAULT VALUES RETURNING who'`,
      );
      await using _guest = await hold(
        server,
        db.app,
        "CREATE TEMP TABLE x (); ALTER TABLE x FORCE ROW LEVEL SECURITY",
      );
      const before = await db.admin(OWNERS);
      await db.paste(await db.advice(), "postgres");
      assertEquals(await db.admin(OWNERS), before);
      assertStringIncludes(await db.complete(), "public.write");
      await sql(server, "ALTER TABLE log ALTER who SET DEFAULT current_user", db.secret);
      assertEquals(await sql(server, "SELECT write()", db.secret), [{ write: "edb_migrated_owner" }]);
    });

    await t.step("an import that changes no owner completes with a warning", async () => {
      const db = await make("audited", AUDIT, "");
      await db.complete();
      assertStringIncludes((await db.warning())!, "public.audit_log");
      for (const login of [db.app, db.secret]) await sql(server, "INSERT INTO orders VALUES (2)", login);
      assertEquals(await outcome(server, db.secret, "DELETE FROM audit_log"), "42501");
      await db.backUp();

      await db.admin("CREATE TABLE hotfix ()");
      assertNotMatch((await db.advice())!, /to run/);
      assertStringIncludes((await db.advice())!, "The backups wait");
      await assertRejects(db.backUp);
    });

    await t.step(
      "a table with row-level security is backed up once the application has another login",
      async () => {
        const db = await make("secured", NOTES, "");
        await db.complete();
        assertNotMatch((await assertRejects(db.backUp, Error)).message, /OWNER TO/);
        await db.follow("legacy_web");
        await db.follow("notes OWNER TO");
        assertEquals([await db.advice(), await db.warning()], [undefined, undefined]);
        assertEquals(await sql(server, "TABLE notes", db.as("secured_web")), [{ n: 1 }]);
        await db.backUp();
      },
    );

    for (
      const [name, attributes, setUp] of [
        ["plain", "", ""],
        ["creating", "CREATEDB", ""],
        ["columns", "", "REVOKE ALL ON notes FROM APP; GRANT SELECT (n) ON notes TO PUBLIC"],
        ["reading", "", "REVOKE ALL ON notes FROM APP; GRANT pg_read_all_data TO APP"],
        ["joined", "", "GRANT APP TO APP_migrator"],
        ["open", "", "GRANT APP TO APP_migrator; REVOKE ALL ON notes FROM APP; GRANT ALL ON notes TO PUBLIC"],
      ] as const
    ) {
      await t.step(`repeated advice keeps the policies of a role for migrations (${name})`, async () => {
        const db = await make(
          name,
          `CREATE ROLE APP_migrator LOGIN PASSWORD '${PASSWORD}'; GRANT ALL ON SCHEMA public TO APP_migrator;
          SET ROLE APP_migrator; ${NOTES}; CREATE TABLE tags (); GRANT ALL ON tags TO APP; RESET ROLE; ${setUp}`,
          attributes,
        );
        for (let round = 0; round < 3; round++) {
          const message = await db.advice();
          if (message?.includes("to run")) await db.paste(message);
          assertEquals(await sql(server, "TABLE notes", db.app), [{ n: 1 }]);
        }
        assertMatch((await db.advice())!, /Row-level security.*public\.notes.*#remove-the-obstacles/);

        for (const words of ["legacy_web", "notes OWNER TO", "legacy_migrator"]) await db.follow(words);
        await db.complete();
        assertEquals(await sql(server, "TABLE notes", db.as(`${name}_web`)), [{ n: 1 }]);
        await sql(server, "ALTER TABLE notes ADD body text", db.as(`${name}_migrator`));
        await db.backUp();
      });
    }

    await t.step(
      "a policy that limits a second login is no obstacle if one role owns everything",
      async () => {
        const db = await make(
          "single",
          `CREATE ROLE APP_web LOGIN PASSWORD '${PASSWORD}'; SET ROLE APP; ${
            NOTES.replace("APP", "APP_web")
          }`,
        );
        await db.complete();
        assertEquals([await db.warning(), await sql(server, "TABLE notes", db.as("single_web"))], [
          undefined,
          [{ n: 1 }],
        ]);
        await db.backUp();
      },
    );

    await t.step("backups resume when the advice has handed over an old login's new table", async () => {
      const db = await make("patched", "SELECT");
      await db.complete();
      await db.admin("CREATE TABLE hotfix ()");
      await assertRejects(db.backUp, Error, "#the-owner-cannot-read-everything");
      await db.complete();
      await db.backUp();
    });

    await t.step("the advice works whichever encoding and quoting the tenant sets", async () => {
      const db = await make(
        "encoded",
        `CREATE ROLE "中""\\'" IN ROLE APP; ALTER TABLE orders OWNER TO "中""\\'";
        ALTER DATABASE APP SET client_encoding = GBK; ALTER DATABASE APP SET quote_all_identifiers = on`,
      );
      await db.complete();
      await sql(server, "ALTER TABLE orders ADD note text", db.secret);
    });

    for (
      const [name, options, columns] of [["noinherit", "NOINHERIT IN ROLE APP", ""], [
        "narrow",
        "",
        "(n)",
      ]] as const
    ) {
      await t.step(`a limited login with a table of its own stays limited (${name})`, async () => {
        const db = await make(
          name,
          `CREATE ROLE APP_web LOGIN PASSWORD '${PASSWORD}' ${options}; GRANT CREATE ON SCHEMA public TO APP_web;
          SET ROLE APP; ${NOTES}; GRANT SELECT ${columns} ON notes TO APP_web; SET ROLE APP_web; CREATE TABLE cache ()`,
          "",
        );
        await db.complete();
        assertEquals(await sql(server, "TABLE notes", db.as(`${name}_web`)), [{ n: 1 }]);
      });
    }

    await t.step("late advice hands over no table that has since got policies", async () => {
      const db = await make("late", "CREATE TABLE hotfix ()", "");
      const message = await db.advice();
      await db.admin(NOTES.replace("APP", "late"));
      await db.paste(message);
      assertEquals(await sql(server, "TABLE notes", db.app), [{ n: 1 }]);
    });

    await t.step(
      "sharing the guests' tables opens neither a lookup nor an administrator's table",
      async () => {
        const db = await make(
          "guests",
          `${SAFE_LOOKUP}; CREATE ROLE analyst; CREATE TABLE pooler.t (); ALTER TABLE pooler.t OWNER TO analyst;
        CREATE ROLE ops CREATEROLE; CREATE TABLE log (); ALTER TABLE log OWNER TO ops`,
          "",
        );
        await db.complete();
        for (const text of ["SELECT pooler.lookup('admin')", "TABLE log"]) {
          assertEquals(await outcome(server, db.secret, text), "42501");
        }
      },
    );

    await t.step("a schema that is renamed during the handover gives away no other object", async () => {
      const db = await make(
        "renamed",
        `CREATE FUNCTION f() RETURNS boolean LANGUAGE internal AS 'pg_reload_conf'; CREATE ROLE APP_old IN ROLE APP;
        SET ROLE APP; CREATE SCHEMA decoy; SET ROLE APP_old; CREATE SCHEMA first; CREATE FUNCTION decoy.f() RETURNS int RETURN 1`,
        "",
      );
      const message = await db.advice();
      // Without its lock, the handover would read the old names, wait for `blocker`, and use them after the renames.
      await using tenant = await hold(
        server,
        { database: "renamed" },
        "BEGIN; ALTER SCHEMA public RENAME TO x; ALTER SCHEMA decoy RENAME TO public; ALTER SCHEMA x RENAME TO decoy",
      );
      await using blocker = await hold(
        server,
        { database: "renamed" },
        "BEGIN; GRANT USAGE ON SCHEMA first TO PUBLIC",
      );
      const pasted = db.paste(message!.replace("lock_timeout = 100", "lock_timeout = 0"));
      await eventually(
        "the handover waits",
        async () => (await db.admin("SELECT FROM pg_locks WHERE NOT granted")).length > 0,
      );
      await tenant.sql("COMMIT");
      await blocker.sql("ROLLBACK");
      await pasted;
      const owners = await db.admin(
        "SELECT proowner::regrole AS name FROM pg_proc WHERE proname = 'f' ORDER BY oid",
      );
      assertEquals(owners, [{ name: "admin" }, { name: "renamed" }]);
    });

    await t.step("such a table stays hidden, and without backups, under a new role", async () => {
      const db = await make("hidden", `${NOTES}; CREATE ROLE keeper; ALTER TABLE notes OWNER TO keeper`);
      await db.complete();
      for (const login of [db.app, db.secret]) {
        assertEquals(await sql(server, "TABLE notes", login), [{ n: 1 }]);
      }
      await assertRejects(db.backUp, Error, "notes");
    });

    await t.step("the guide creates an owner role for a superuser's application", async () => {
      const db = await make(
        "rooted",
        `DROP OWNED BY APP; CREATE TYPE mood AS ENUM (); CREATE TABLE users (id serial); CREATE SCHEMA auth;
        CREATE FUNCTION auth.login() RETURNS name SECURITY DEFINER RETURN current_user;
        ${SAFE_LOOKUP}; ALTER FUNCTION pooler.lookup SET SCHEMA public`,
        "",
        "admin",
      );
      assertStringIncludes((await db.advice())!, "auth.login");
      await db.follow("legacy_owner");
      await db.complete();
      assertEquals(await sql(server, "SELECT auth.login()", db.secret), [{ login: "rooted_owner" }]);
      await db.admin("SELECT lookup('rooted')");
      await db.backUp();
    });

    await t.step("advice from outside leads to the guide's list of obstacles", async () => {
      const db = await make("unseen", `${COUNT}; REVOKE ALL ON DATABASE APP FROM PUBLIC`);
      assertStringIncludes((await db.advice())!, "#remove-the-obstacles");
      assertEquals(await db.follow("pg_describe_object"), ["function public.total()|admin"]);
    });

    await t.step("the guide gives the Secret's login the old login's settings", async () => {
      const db = await make("tuned", "SET ROLE APP; CREATE SCHEMA shop CREATE TABLE items ()");
      await db.complete();
      await db.follow("SET timezone");
      await sql(server, "TABLE items", db.secret);
      assert((await sql(server, "SHOW timezone", db.secret))[0]!.TimeZone === "Europe/Berlin");
    });
  });
}
