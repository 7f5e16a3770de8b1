/** Runs the advice for databases that were made by hand, and checks who can do what afterward. @module */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { CALL } from "../../support/provider_calls.ts";
import { handmake } from "./handmade.ts";
import { MAJORS, newServer, OPERATOR, providerOn, sql } from "./support.ts";
import { hold, newTenant, outcome, PASSWORD } from "./tenants.ts";

const DENIED = "42501";
const SCHEMA = `CREATE TYPE mood AS ENUM ('new'); CREATE DOMAIN amount AS int; CREATE TYPE pair AS (a int);
  CREATE TABLE orders (id serial, n int GENERATED ALWAYS AS IDENTITY); CREATE VIEW totals AS TABLE orders;
  CREATE TABLE parts (n int) PARTITION BY LIST (n); CREATE TABLE part PARTITION OF parts DEFAULT;
  CREATE FUNCTION price(mood) RETURNS int RETURN 1; CREATE SEQUENCE tickets`;
const MIGRATION = `BEGIN; INSERT INTO orders DEFAULT VALUES; TABLE totals; ALTER TABLE orders ADD note text;
  ALTER TYPE mood ADD VALUE 'old'; ALTER DOMAIN amount SET DEFAULT 1; ALTER TYPE pair ADD ATTRIBUTE b int;
  ALTER TABLE parts ADD note text; ALTER SEQUENCE tickets RESTART; CREATE TABLE more ();
  CREATE OR REPLACE FUNCTION price(mood) RETURNS int RETURN 2; ROLLBACK`;

for (const major of MAJORS) {
  Deno.test(`PostgreSQL ${major}: the advice for an import`, async (t) => {
    await using server = await newServer(major);
    await using provider = providerOn(server.urlOf(OPERATOR));
    const make = handmake.bind(null, server, provider);
    const neighbor = await make("wiki");
    await sql(server, SCHEMA, neighbor.app);

    await t.step("keeps the application's tables, and gives nothing to guests", async () => {
      const { app, secret, as, addLogin, admin, complete } = await make("shop");
      await sql(server, SCHEMA, app);
      const reader = await addLogin("nightly", "NOINHERIT");
      await admin("CREATE ROLE readers ROLE nightly; GRANT SELECT ON orders TO readers");
      await neighbor.admin("GRANT SELECT ON orders TO nightly");
      const unknown = await addLogin("unknown");
      const tenant = as((await newTenant(server, provider)).user);
      const traces = `CREATE TEMP TABLE t (); SELECT lo_create(0);
        ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO PUBLIC`;
      await using _neighbor = await hold(server, as("wiki"), traces);
      await using _tenant = await hold(server, tenant, traces);
      const message = await complete();
      for (const name of ["wiki", "unknown"]) assertStringIncludes(message.split("to run")[0]!, name);
      for (const login of [app, secret]) await sql(server, MIGRATION, login);
      await sql(server, "SET ROLE readers; TABLE orders", reader);
      await sql(server, "SELECT", unknown);
      for (const login of [as("wiki"), tenant]) assertEquals(await outcome(server, login), DENIED);
    });

    await t.step("lets both logins alter everything, and keeps the old one's other rights", async () => {
      const { app, secret, addLogin, complete, advice } = await make("rails", "CREATEDB NOINHERIT", "rails");
      const reader = await addLogin("reports");
      await sql(
        server,
        `${SCHEMA}; ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO reports`,
        app,
      );
      const short = await advice();
      await sql(
        server,
        Array.from({ length: 300 }, (_, n) => `CREATE TABLE t${n} (id serial)`).join(";"),
        app,
      );
      await using pooled = await hold(server, app);
      assertEquals(await complete(), short);
      await pooled.sql(MIGRATION);
      for (const [n, [creator, other]] of [[app, secret], [secret, app]].entries()) {
        await sql(server, MIGRATION, creator);
        await sql(server, `CREATE TABLE later${n} (id serial)`, creator);
        await sql(server, `INSERT INTO later${n} DEFAULT VALUES; ALTER TABLE later${n} ADD note text`, other);
        await sql(server, `TABLE later${n}`, reader);
      }
      await sql(server, "CREATE DATABASE rails_test", { ...app, database: "postgres" });
      assertEquals(await outcome(server, secret, "CREATE DATABASE stolen"), DENIED);

      await pooled.sql("CREATE TABLE of_old_session (id serial)");
      await sql(server, "INSERT INTO of_old_session DEFAULT VALUES", secret);
      await complete();
      await sql(server, "DROP TABLE of_old_session", secret);
    });

    await t.step("hands over the application's routines, and leaves tools with their owners", async () => {
      const { app, secret, admin, complete } = await make("tools", "CREATEDB");
      const definer = "CREATE OR REPLACE FUNCTION whoami() RETURNS name SECURITY DEFINER RETURN current_user";
      await sql(server, `${SCHEMA}; ${definer}; REVOKE ALL ON FUNCTION whoami FROM PUBLIC`, app);
      await admin(`CREATE TABLE hotfix (); CREATE TABLE audit (id serial); GRANT SELECT ON audit TO tools;
        CREATE ROLE auditor; ALTER TABLE audit OWNER TO auditor;
        CREATE VIEW roles AS TABLE pg_authid; CREATE VIEW hashes AS TABLE roles; CREATE SCHEMA pooler;
        CREATE FUNCTION pooler.lookup(name) RETURNS text SECURITY DEFINER SET search_path = pg_catalog, pg_temp
          RETURN (SELECT passwd FROM pg_shadow WHERE usename = $1);
        CREATE FUNCTION pooler.helper() RETURNS int RETURN 1;
        CREATE FUNCTION peek(int) RETURNS int LANGUAGE internal AS 'int4abs';
        CREATE FUNCTION on_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'`);
      const message = await complete();
      for (const name of ["public.whoami", "pooler.lookup"]) assertStringIncludes(message, name);
      assertEquals(await sql(server, "SELECT whoami()", secret), [{ whoami: "edb_tools_owner" }]);
      await sql(server, `${definer}; CREATE TABLE later (id serial); TABLE audit`, app);
      await sql(server, "INSERT INTO later DEFAULT VALUES; TABLE audit; DROP TABLE hotfix", secret);
      await admin("TABLE hashes");
      await sql(server, definer, secret);
      for (const text of ["ALTER TABLE audit ADD note text", "DROP SCHEMA pooler CASCADE"]) {
        assertEquals(await outcome(server, secret, text), DENIED, text);
      }
      const kept =
        "SELECT FROM pg_proc WHERE proname IN ('helper', 'peek', 'on_ddl') AND proowner = 'admin'::regrole";
      assertEquals((await admin(kept)).length, 3);
    });

    await t.step("does not take a guest with a table for the application", async () => {
      const { app, secret, as, admin, addLogin, complete } = await make("mixed");
      await sql(server, SCHEMA, app);
      const analyst = await addLogin("analyst");
      await admin("GRANT CREATE ON SCHEMA public TO PUBLIC, analyst; GRANT SELECT ON orders TO analyst");
      const guests = [analyst, as("wiki")];
      for (const guest of guests) await sql(server, `CREATE TABLE of_${guest.user} (id serial)`, guest);
      await complete();
      for (const guest of guests) {
        assertEquals(await outcome(server, guest, "DELETE FROM orders"), DENIED);
        await sql(server, `ALTER TABLE of_${guest.user} ADD note text`, guest);
        await sql(server, `INSERT INTO of_${guest.user} DEFAULT VALUES`, secret);
      }
      await admin("GRANT mixed TO analyst");
      await complete();
      await sql(server, "DROP TABLE of_analyst", secret);
    });

    await t.step("keeps the limits of logins that may create objects", async () => {
      const { app, secret, admin, addLogin, complete } = await make("limited");
      const exporter = await addLogin("exporter");
      await admin(`${SCHEMA}; INSERT INTO orders DEFAULT VALUES; ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
        GRANT ALL ON ALL TABLES IN SCHEMA public TO limited; SELECT lo_create(99999);
        GRANT CREATE ON DATABASE limited TO exporter; GRANT SELECT ON parts TO exporter`);
      await sql(server, "CREATE SCHEMA export CREATE TABLE progress ()", exporter);
      await complete();
      assertEquals(await sql(server, "TABLE orders", app), []);
      assertEquals(await outcome(server, exporter, "DELETE FROM parts"), DENIED);
      await sql(server, `SELECT lo_get(99999); ${MIGRATION}`, secret);
    });

    await t.step("keeps the policies that limit the database's owner", async () => {
      const { app, admin, complete } = await make("filtered", "", "filtered");
      await admin(
        `CREATE TABLE t AS SELECT 1; ALTER TABLE t ENABLE ROW LEVEL SECURITY; GRANT ALL ON t TO filtered`,
      );
      await complete();
      assertEquals(await sql(server, "TABLE t", app), []);
    });

    await t.step("gives nothing for what strangers planted, and names their code", async () => {
      const { as, admin, addLogin, complete } = await make("planted", "", "planted");
      await admin("GRANT CREATE ON SCHEMA public TO PUBLIC");
      const [stranger, tenant] = [await addLogin("stranger"), as((await newTenant(server, provider)).user)];
      await sql(server, `CREATE TABLE bait (); GRANT ALL ON bait TO ${tenant.user}`, stranger);
      await sql(server, "CREATE FUNCTION lower(varchar) RETURNS text RETURN ''", tenant);
      assertStringIncludes(await complete(), tenant.user);
      assertEquals(await outcome(server, tenant), DENIED);
      assertEquals(await outcome(server, stranger, "SET ROLE planted"), DENIED);
    });

    await t.step("changes nothing if someone took the new role's name, or in another database", async () => {
      const { app, secret, addLogin, advice, paste, complete } = await make("raced", "CREATEDB");
      await sql(server, SCHEMA, app);
      await neighbor.admin("CREATE TABLE foreign_table (); ALTER TABLE foreign_table OWNER TO raced");
      const outdated = await advice();
      const squatter = await addLogin("edb_raced_owner");
      await paste(outdated);
      assertEquals(await outcome(server, squatter, "CREATE SCHEMA stolen"), DENIED);
      await paste(await advice(), "wiki");
      await complete();
      await sql(server, MIGRATION, secret);
      assertEquals(await outcome(server, { ...secret, database: "wiki" }, "TABLE foreign_table"), DENIED);
    });

    await t.step("takes two rounds if the operator cannot connect", async () => {
      const { app, secret, admin, advice, paste, complete } = await make("closed", "CREATEDB", "closed");
      await sql(server, SCHEMA, app);
      await admin("REVOKE ALL ON DATABASE closed FROM PUBLIC");
      await paste(await advice());
      await sql(server, MIGRATION, app);
      await complete();
      for (const login of [app, secret]) await sql(server, MIGRATION, login);
    });

    await t.step("gives way to the application's transaction", async () => {
      const { app, complete } = await make("busy", "CREATEDB");
      const tables = Array.from({ length: 20 }, (_, n) => `t${n}`);
      await sql(server, tables.map((name) => `CREATE TABLE ${name} ()`).join(";"), app);
      await using session = await hold(server, app, "BEGIN; TABLE t0");
      const finish = async () => {
        const pauses = "SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
        await eventually("the SQL pauses", async () => (await sql(server, pauses)).length > 0, 60_000);
        await session.sql(`SELECT FROM ${tables}; COMMIT`);
      };
      await Promise.all([complete(), finish()]);
    });

    await t.step("does not take an old login for the Secret's, if that was dropped", async () => {
      const { id, app, secret, admin, complete } = await make("dropped", "CREATEDB");
      await sql(server, SCHEMA, app);
      await complete();
      await admin(`DROP OWNED BY ${secret.user}; DROP ROLE ${secret.user}`);
      await provider.logins.setPassword(id, { password: PASSWORD }, CALL);
      await sql(server, MIGRATION, secret);
    });

    await t.step("SET ROLE NONE lets the Secret's login see and cancel its own query", async () => {
      const { secret, complete } = await make("cancel");
      await complete();
      const sleeping = outcome(server, secret, "SELECT pg_sleep(60)");
      await using session = await hold(server, secret);
      const own = "FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(60)'";
      await eventually("the query runs", async () => (await sql(server, `SELECT ${own}`)).length > 0, 60_000);
      assertEquals(await session.sql(`SELECT ${own}`), []);
      await session.sql(`SET ROLE NONE; SELECT pg_cancel_backend(pid) ${own}; RESET ROLE`);
      assertEquals(await sleeping, "57014"); // query_canceled
      assert((await session.sql("SELECT current_user <> session_user AS acts"))[0].acts);
    });
  });
}
