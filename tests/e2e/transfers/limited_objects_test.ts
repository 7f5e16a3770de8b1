/** Which views and routines stop a load, because their new owner would bypass row-level security. @module */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { CALL } from "../../support/provider_calls.ts";
import { backingUp } from "../backups/provider_rig.ts";
import { newCopy } from "../postgres/copies.ts";
import { newServer, OPERATOR, providerOn, TRANSFER_MAJORS } from "../postgres/support.ts";
import { hold, newTenant } from "../postgres/tenants.ts";
import { runJob } from "../support/local_jobs.ts";

const TABLES = `CREATE SCHEMA s; GRANT ALL ON SCHEMA s TO PUBLIC; CREATE TABLE s.open (n int);
  CREATE TABLE s.notes (n int); ALTER TABLE s.notes ENABLE ROW LEVEL SECURITY;
  CREATE VIEW s.own AS TABLE s.notes; CREATE FUNCTION s.total() RETURNS bigint RETURN (SELECT count(*) FROM s.notes);
  GRANT SELECT ON s.notes TO facade, bypassing; GRANT SELECT (n) ON s.notes TO narrow; GRANT DELETE ON s.notes TO eraser`;
const VIEW = "CREATE VIEW s.it AS TABLE s.notes";
const INVOKER = "CREATE VIEW s.it WITH (security_invoker = on) AS TABLE s.notes";
const ROUTINE = "CREATE FUNCTION s.it() RETURNS int SECURITY DEFINER RETURN 1";
const MEMBERS_POLICY = "CREATE POLICY p ON s.notes AS RESTRICTIVE TO member USING (n = 1)";
const FORCE = "ALTER TABLE s.notes FORCE ROW LEVEL SECURITY";

/** The role that creates the object `s.it`, and its SQL. `member` inherits the owner role, and `outsider` has no grant. */
type Case = readonly [role: string, setUp: string];

const REFUSED: Record<string, Case> = {
  "a view": ["facade", VIEW],
  "a view of a view": ["facade", "CREATE VIEW s.it AS TABLE s.own"],
  "a view that its owner may not read": ["outsider", VIEW],
  "a rule of a security_invoker view": [
    "facade",
    `${INVOKER}; CREATE RULE r AS ON DELETE TO s.it DO INSTEAD DELETE FROM s.notes`,
  ],
  "a materialized view that calls a function": [
    "facade",
    "CREATE MATERIALIZED VIEW s.it AS SELECT s.total()",
  ],
  "a routine whose owner may read a column": ["narrow", ROUTINE],
  "a routine whose owner may only delete": ["eraser", ROUTINE],
};

const LOADED: Record<string, Case> = {
  "a security_invoker view": ["facade", INVOKER],
  "a view of another table": ["facade", "CREATE VIEW s.it AS TABLE s.open"],
  "a view that calls a function": ["facade", "CREATE VIEW s.it AS SELECT s.total()"],
  "an outsider's view of the owner's view": ["outsider", "CREATE VIEW s.it AS TABLE s.own"],
  "an outsider's routine": ["outsider", ROUTINE],
  "an ordinary function": ["facade", ROUTINE.replace("DEFINER", "INVOKER")],
  "a view of a role that bypasses policies": ["bypassing", VIEW],
  "a member's view": ["member", `${VIEW}; ${MEMBERS_POLICY}`],
};

for (const major of TRANSFER_MAJORS) {
  Deno.test(`PostgreSQL ${major}: a load that changes owners`, async (t) => {
    await using server = await newServer(major);
    await using provider = providerOn(server.urlOf(OPERATOR));
    const db = backingUp(server, provider, await newTenant(server, provider));
    const [{ owner }] = await db.sql("SELECT current_user AS owner") as [{ owner: string }];
    await db.admin(`CREATE ROLE facade; CREATE ROLE narrow; CREATE ROLE eraser; CREATE ROLE outsider;
      CREATE ROLE bypassing BYPASSRLS; CREATE ROLE member IN ROLE ${owner}; ALTER ROLE "${OPERATOR.user}" BYPASSRLS`);
    const arrange = async ([role, setUp]: Case) => {
      await db.sql(`DROP SCHEMA IF EXISTS s CASCADE; ${TABLES}`);
      await db.admin(`SET ROLE ${role}; ${setUp}`);
    };
    const ref = {
      kind: "Copy",
      request: "copy",
      attempt: 0,
      owner: "other",
      source: { id: db.id, owner: db.owner },
      target: db.id,
    } as const;
    const describe = () => provider.transfers.source(ref).describe(CALL);

    for (const [what, row] of Object.entries(REFUSED)) {
      await t.step(`is refused for ${what}`, async () => {
        await arrange(row);
        assertStringIncludes((await assertRejects(describe, Error, "s.it")).message, row[0]);
      });
    }
    for (const [what, row] of Object.entries(LOADED)) {
      await t.step(`accepts ${what}`, async () => void await arrange(row).then(describe));
    }

    // Earlier versions cannot dump a table that forces row-level security.
    if (major >= 16) {
      await t.step("is refused for a member's view only if a forced policy names the member", async () => {
        await arrange(["member", `${VIEW}; ${FORCE}; CREATE POLICY everyone ON s.notes USING (true)`]);
        await describe();
        await db.sql(MEMBERS_POLICY);
        await assertRejects(describe, Error, "s.it");
      });
    }

    await t.step("ignores temporary objects", async () => {
      await arrange(["facade", ""]);
      await db.admin(`GRANT TEMP ON DATABASE ${db.login.database} TO facade`);
      const temporary = `SET ROLE facade; ${VIEW}; ${ROUTINE}`.replaceAll("s.it", "pg_temp.it");
      await using _session = await hold(server, { database: db.login.database }, temporary);
      await describe();
    });

    await t.step("fails if the view appears after the check", async () => {
      await using copy = await newCopy(server, provider, db);
      const program = await copy.open();
      await arrange(["facade", VIEW]);
      assertStringIncludes((await runJob(program)).message!, "row-level security");
    });

    await t.step("is refused for the live database's view, unless that database is unreadable", async () => {
      await arrange(["facade", ""]);
      const unmarked = await db.backUp();
      await db.admin(`SET ROLE facade; ${VIEW}`);
      await assertRejects(() => db.restoreBackup(unmarked), Error, "s.it");
      await db.admin("REVOKE SELECT ON pg_rewrite FROM PUBLIC");
      await db.restoreBackup(unmarked);
      assertEquals(await db.sql("SELECT to_regclass('s.it') AS it"), [{ it: null }]);
    });
  });
}
