/** Runs the SQL that keeps other logins out of a database during its move, and the SQL that undoes it. @module */
import { assertEquals, assertNotMatch, assertRejects } from "@std/assert";
import { ProviderError } from "../../../src/providers/provider.ts";
import { READER } from "../../support/logins.ts";
import { CALL } from "../../support/provider_calls.ts";
import { advisedSql, undoingSql } from "../move/rig.ts";
import { newMove } from "../postgres/moves.ts";
import { paste } from "../postgres/paste.ts";
import { restoring } from "../postgres/restores.ts";
import { newServer, OPERATOR, providerOn, sql, TRANSFER_MAJORS, withStore } from "../postgres/support.ts";
import { hold, newTenant, outcome, PASSWORD } from "../postgres/tenants.ts";
import type { PostgresServer } from "../support/postgres.ts";

/**
 * In `grants`, WEB and PEER are logins in the group TEAM, and OWNER, READERS and DB are the database's own names.
 * Afterward, WEB must be able to write.
 */
interface Case {
  readonly grants: string;
  /** What runs on both servers beforehand. */
  readonly roles?: string;
  /** What WEB runs before it writes. */
  readonly first?: string;
  /** What the Secret's login must still be able to run after the advice. */
  readonly query?: string;
  /** Whether PEER has a session too. */
  readonly hasPeer?: boolean;
  /** Whether the advice may keep WEB out of other databases. */
  readonly disables?: boolean;
  readonly isConnectRole?: boolean;
  /** Whether the operator's role runs the advice, as on a server without a superuser. */
  readonly isManaged?: boolean;
}

const CONNECT = "GRANT CONNECT ON DATABASE DB TO";
const INSERT = "GRANT INSERT ON t TO";

const CASES: Record<string, Case> = {
  "two logins with their own grants, without a superuser": {
    grants: `${CONNECT} WEB, PEER; ${INSERT} WEB, PEER`,
    hasPeer: true,
    isManaged: true,
  },
  "a login that shares its group's CONNECT with a reader": {
    grants: `${CONNECT} TEAM, WEB; ${INSERT} WEB`,
    hasPeer: true,
  },
  "a login that connects as PUBLIC": { grants: `${CONNECT} PUBLIC; ${INSERT} TEAM` },
  "a member of the owner that also has its own grants": {
    grants: `GRANT OWNER TO TEAM; ${CONNECT} WEB; ${INSERT} WEB`,
    hasPeer: true,
  },
  "a member whose view the application reads": {
    grants: "GRANT OWNER TO WEB; SET ROLE WEB; CREATE VIEW v AS TABLE t; GRANT SELECT ON v TO OWNER",
    query: "TABLE v",
    disables: true,
  },
  "a member whose routine the application calls": {
    grants:
      "GRANT OWNER TO TEAM; SET ROLE WEB; CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN (TABLE t)",
    query: "SELECT f()",
    disables: true,
  },
  "a member whose foreign key the application needs": {
    grants: `GRANT OWNER TO WEB; CREATE SCHEMA s AUTHORIZATION OWNER; SET ROLE WEB;
      CREATE TABLE s.tree (id int UNIQUE REFERENCES s.tree (id)); GRANT ALL ON s.tree TO OWNER`,
    query: "INSERT INTO s.tree VALUES (1)",
    disables: true,
  },
  "a member that inherits nothing": {
    grants: `ALTER ROLE WEB NOINHERIT; GRANT OWNER TO WEB; ${CONNECT} WEB`,
    first: "SET ROLE OWNER;",
  },
  "a login that connects as one of the database's readers": { grants: `GRANT READERS TO WEB; ${INSERT} WEB` },
  "a connected member of pg_write_all_data": {
    roles: "GRANT pg_write_all_data TO WEB",
    grants: `${CONNECT} WEB`,
  },
  "a login in connectRoles, and another one": {
    grants: `${CONNECT} PEER; ${INSERT} WEB, PEER`,
    hasPeer: true,
    isConnectRole: true,
    disables: true,
  },
  "a login that has passed its CONNECT on": {
    grants: `${CONNECT} WEB WITH GRANT OPTION; ${INSERT} TEAM; SET ROLE WEB; ${CONNECT} PEER`,
    hasPeer: true,
    disables: true,
  },
};

let count = 0;

async function setUp(
  stack: AsyncDisposableStack,
  from: PostgresServer,
  to: PostgresServer,
  isConnectRole = false,
) {
  const n = ++count;
  const web = `Web ${n}`;
  const names: Record<string, string> = { WEB: `"${web}"`, PEER: `peer${n}`, TEAM: `team${n}` };
  const fill = (text: string) => text.replace(/\b[A-Z]+\b/g, (word) => names[word] ?? word);
  const login = `LOGIN PASSWORD '${PASSWORD}' IN ROLE TEAM`;
  const onBoth = (text: string) => Promise.all([from, to].map((server) => sql(server, fill(text))));
  await onBoth(`CREATE ROLE TEAM; CREATE ROLE WEB ${login}; CREATE ROLE PEER ${login};
    ALTER ROLE WEB SET search_path = pg_catalog`);
  const options = { connectRoles: isConnectRole ? [web] : [] };
  const provider = stack.use(providerOn([from.urlOf(OPERATOR), to.urlOf(OPERATOR)], options));
  const live = await newTenant(from, stack.use(providerOn(from.urlOf(OPERATOR), options)));
  const db = restoring(from, provider, live);
  await db.addLogin(READER);
  const [group] = await db.admin(
    "SELECT grantee::regrole FROM pg_class, aclexplode(relacl) WHERE relname = 't' AND grantee <> relowner",
  );
  Object.assign(names, { OWNER: live.user, DB: live.database, READERS: group!.grantee });
  const move = await newMove(provider, live);
  return {
    db,
    fill,
    onBoth,
    move,
    web: { ...live.login, user: web },
    peer: { ...live.login, user: names.PEER! },
    refusal: async () => (await assertRejects(() => move.source().describe(CALL), ProviderError)).message,
  };
}

for (const major of TRANSFER_MAJORS) {
  Deno.test(`PostgreSQL ${major}: one statement lets a database move`, async (t) => {
    await using from = await withStore(await newServer(major));
    await using to = await withStore(await newServer(18));
    await sql(from, `GRANT pg_signal_backend TO "${OPERATOR.user}"`);

    for (const [name, each] of Object.entries(CASES)) {
      const { roles = "", grants, first = "", hasPeer, disables, isConnectRole, isManaged } = each;
      await t.step(`despite ${name}`, async () => {
        await using stack = new AsyncDisposableStack();
        const { db, fill, onBoth, move, web, peer, refusal } = await setUp(stack, from, to, isConnectRole);
        await onBoth(roles);
        await db.admin(fill(grants));
        const write = fill(`${first} INSERT INTO public.t VALUES (2)`);
        const acl = (server: PostgresServer) =>
          sql(
            server,
            "SELECT grantee::regrole::text, privilege_type FROM pg_class, aclexplode(relacl) WHERE relname = 't' AND grantee <> relowner ORDER BY 1, 2",
            db.login,
          );
        const before = await acl(from);
        await using session = await hold(from, web, `BEGIN; ${write}`);
        if (hasPeer) stack.use(await hold(from, peer));

        const message = await refusal();
        const admin = isManaged ? OPERATOR : {};
        await paste(from, advisedSql(message), admin);
        assertEquals(await session.isOpen(), false);
        assertEquals(await outcome(from, { ...web, database: "postgres" }) === "ok", !disables);
        await db.sql(each.query ?? "TABLE t");
        await move.fill();
        await move.finish();
        await paste(to, undoingSql(message, "new"), admin);
        await paste(from, undoingSql(message, "old"), admin);
        assertEquals(await acl(to), before);
        assertEquals([await outcome(to, web, write), await outcome(from, { ...web, database: "postgres" })], [
          "ok",
          "ok",
        ]);
      });
    }

    await t.step("despite a member that could grant itself CONNECT", async () => {
      await using stack = new AsyncDisposableStack();
      const { db, fill, move, refusal } = await setUp(stack, from, to);
      await db.admin(fill("ALTER ROLE WEB NOINHERIT; GRANT OWNER TO WEB"));
      await paste(from, advisedSql(await refusal()));
      await move.source().describe(CALL);
    });

    await t.step("despite another tenant's login, which no advice disables", async () => {
      await using stack = new AsyncDisposableStack();
      const { db, fill, move, refusal } = await setUp(stack, from, to);
      const { user } = await newTenant(from, stack.use(providerOn(from.urlOf(OPERATOR))));
      await db.sql(fill(`${CONNECT} ${user} WITH GRANT OPTION; ${INSERT} ${user}`));
      assertNotMatch(await refusal(), /NOLOGIN/);
      await db.sql(`REVOKE ALL ON t FROM ${user}`);
      await move.source().describe(CALL);
    });

    await t.step("despite a session that has outlived its login's access", async () => {
      await using stack = new AsyncDisposableStack();
      const { db, fill, move, web, refusal } = await setUp(stack, from, to);
      await db.admin(fill("GRANT OWNER TO WEB"));
      await using session = await hold(from, web, fill("SET ROLE OWNER"));
      await db.admin(fill("REVOKE OWNER FROM WEB"));
      await paste(from, advisedSql(await refusal()));
      assertEquals(await session.isOpen(), false);
      await move.source().describe(CALL);
    });

    await t.step("despite a server that counts no writes, or a reader that may truncate", async () => {
      await using stack = new AsyncDisposableStack();
      const { db, fill, move, refusal } = await setUp(stack, from, to);
      await db.admin(fill("ALTER DATABASE DB SET track_counts = off"));
      await paste(from, advisedSql(await refusal()));
      await db.sql(fill("GRANT TRUNCATE ON t TO READERS"));
      await db.sql(/REVOKE .*;/.exec(await refusal())![0]);
      await move.source().describe(CALL);
    });

    await t.step(
      "or, for more logins than a message holds, a few that can be undone on the old server",
      async () => {
        await using stack = new AsyncDisposableStack();
        const { db, fill, move, refusal } = await setUp(stack, from, to);
        const roles = Array.from({ length: 30 }, (_, n) => `many_${n}_`.padEnd(63, "x"));
        await db.admin(roles.map((role) => `CREATE ROLE ${role} LOGIN`).join("; "));
        await db.admin(fill(`${CONNECT} ${roles}; ${INSERT} ${roles}`));
        const acl = () =>
          db.admin(
            "SELECT unnest(datacl)::text FROM pg_database WHERE datname = current_database() ORDER BY 1",
          );
        const before = await acl();
        const messages = [];
        for (const _ of [1, 2]) {
          messages.push(await refusal());
          await paste(from, advisedSql(messages.at(-1)!));
        }
        await move.source().describe(CALL);
        for (const message of messages) await paste(from, undoingSql(message, "new"));
        assertEquals(await acl(), before);
      },
    );
  });
}
