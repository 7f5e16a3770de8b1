/** An import has the guards of a created database, and its application gets its old login back. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { replacedIn } from "../../support/points.ts";
import { paste, pasteAdvice } from "../postgres/paste.ts";
import { cureFor } from "../support/managed.ts";
import { inOrder } from "../support/steps.ts";
import { leftovers, newServer, OPERATOR, sql } from "../postgres/support.ts";
import { longTest } from "../../support/long.ts";
import { type Site, startSite } from "./rig.ts";
import type { PostgresServer } from "../support/postgres.ts";

async function importOn(site: Site, server: PostgresServer, other: PostgresServer): Promise<void> {
  await sql(server, `CREATE ROLE shop ADMIN "${OPERATOR.user}"`);
  await sql(server, "CREATE DATABASE shop OWNER shop");
  await sql(
    server,
    "SET ROLE shop; CREATE TABLE orders AS SELECT 1 AS n; REVOKE ALL ON DATABASE shop FROM PUBLIC",
    {
      database: "shop",
    },
  );
  await site.list([server, other], { adoption: [{ namespace: site.ns.name, providerIds: ["shop"] }] });
  await site.ns.provision("shop", {
    className: "shared",
    version: "15",
    providerId: "shop",
    deletionPolicy: "Delete",
  });
  await site.ns.reaches("shop", "BackedUp", "True");
}

/** Returns the logins that a recovery's output names. */
function lostLogins(output: string): string[] | undefined {
  return /do not return.*?: (.*?)\./.exec(output)?.[1]?.split(", ");
}

/** `web` switches to a role that a policy limits. `migrator` can connect only as a member of the owner role. */
const APPLICATION = `CREATE ROLE web_user; CREATE ROLE web LOGIN PASSWORD 'change-me' IN ROLE web_user;
  CREATE ROLE migrator LOGIN PASSWORD 'change-me' IN ROLE shop; ALTER ROLE shop LOGIN PASSWORD 'change-me';
  GRANT CONNECT ON DATABASE shop TO web; GRANT SELECT ON orders TO web_user; INSERT INTO orders VALUES (2);
  ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY mine ON orders TO web_user USING (n = 1)`;

Deno.test("an application with its old login survives the loss of its server", async (t) => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { from, to } = site.rig;
  const step = inOrder(t);
  const recover = "recover shared --version=18 --yes";
  const names = { legacy: "shop", legacy_app: "shop", edb_operator: `"${OPERATOR.user}"` };
  const inShop = { database: "shop" };
  const rowsOf = (server: PostgresServer, user: string, role: string) =>
    paste(server, `SET ROLE ${role}; TABLE orders`, { ...inShop, user, password: "change-me" });
  const assertWorks = async (server: PostgresServer) => {
    assertEquals(await rowsOf(server, "web", "web_user"), ["1"]);
    assertEquals(await rowsOf(server, "migrator", "shop"), ["1", "2"]);
    assertEquals(await rowsOf(server, "shop", "shop"), ["1", "2"]);
    await assertRejects(() => rowsOf(server, "web", "shop"), Error, "permission denied");
  };
  // The shadows of `paste` are objects, so a database with them is not empty.
  const renameDatabase = async (refusal: string) =>
    paste(to, `\\connect shop\n${await cureFor(refusal, "ALTER DATABASE", names)}`);
  const renameRole = async (refusal: string) => paste(to, await cureFor(refusal, "ALTER ROLE", names));
  const refusedName = async () => /.* is taken .*/.exec(await site.refused(recover))![0];

  await importOn(site, from, to);
  await sql(from, APPLICATION, inShop);
  await assertWorks(from);
  await site.edb("backup shop");
  await sql(to, "CREATE ROLE shop LOGIN");
  await sql(to, "CREATE DATABASE shop OWNER shop");
  await from.halt();
  await site.edb(`server remove shared 127.0.0.1:${from.port} --lost`);
  await site.awaitsRecovery("shop");
  await pasteAdvice(to, await site.refused(recover));
  const refusal = await refusedName();

  await step("the guide renames nothing that is in use", async () => {
    const uses = [
      ["CREATE TABLE newer ()", "DROP TABLE newer"],
      ["SELECT lo_create(1)", "SELECT lo_unlink(1)"],
      [`GRANT shop TO ${names.edb_operator}`, `REVOKE shop FROM ${names.edb_operator}`],
    ] as const;
    await paste(to, await cureFor(refusal, "ALTER DATABASE", names), inShop); // It must use no shadow.
    for (const [use, undo] of uses) {
      await sql(to, use, inShop);
      await renameDatabase(refusal);
      await assertRejects(() => renameRole(refusal), Error, "Nothing was changed");
      await sql(to, undo, inShop); // This fails if the database has been renamed.
    }
  });

  await step("the guide frees the names of an empty database and its role", async () => {
    await renameDatabase(refusal);
    await sql(to, "CREATE ROLE neighbor IN ROLE shop");
    await assertRejects(() => renameRole(refusal), Error, "Nothing was changed");
    await sql(to, "DROP ROLE neighbor");
    await renameRole(await refusedName());
  });

  await step("the warning names each login, and its steps bring them back", async () => {
    const [warning] = /.*do not return.*/.exec(await site.edb(recover))!;
    assertEquals(lostLogins(warning), ["migrator", "shop", "web"]);
    const follow = async (words: string, roles = {}) =>
      paste(to, await cureFor(warning, words, { ...names, ...roles }), inShop);
    await follow("CREATE ROLE", { web: "migrator" });
    for (const web of lostLogins(warning)!) await follow("PASSWORD", { web });
    await follow("GRANT web_user");
    await follow("GRANT web_user", { web: "migrator", web_user: "shop" });
    await site.edb("reconcile shop");
    await site.ns.reaches("shop", "Synced", "True");
    await assertWorks(to);
  });

  await step("after a second loss, the warning spares a working login, and admits a full list", async () => {
    const readers = Array.from({ length: 50 }, (_, n) => `CREATE ROLE web_${n} LOGIN IN ROLE web`);
    await sql(to, readers.join("; "));
    await site.edb("backup shop");
    const third = stack.use(await newServer(18));
    await sql(third, "CREATE ROLE web LOGIN; CREATE ROLE web_user; CREATE ROLE migrator");
    await site.list([third]);
    await site.awaitsRecovery("shop");
    const preview = await site.refused("recover shared </dev/null");
    assertEquals(lostLogins(preview)!.slice(0, 3), ["migrator", "shop", "web_0"]);
    assertStringIncludes(preview, "may be incomplete");
  });
});

Deno.test("an import is not recovered while pg_upgrade has only changed its server's identity", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { from, to } = site.rig;
  await importOn(site, from, to);
  const installations = Deno.env.get("POSTGRES_INSTALLATIONS") ?? "/usr/lib/postgresql";
  await site.restart(() => from.upgradeMajor(`${installations}/15`, `${installations}/17`));
  await site.ns.reaches("shop", "Ready", "False");
  assertStringIncludes(await site.refused("recover shared --version=18 --yes"), "already has this database");
  assertEquals([await leftovers(to), await site.query("shop", "TABLE orders")], [[], [{ n: 1 }]]);
});

longTest("a moved import is recovered beside its original, which never expires", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { from } = site.rig;
  const second = stack.use(await newServer(15));
  await importOn(site, from, second);
  await site.edb("move shop --yes");
  await site.query("shop", "UPDATE orders SET n = 2");
  await sql(second, "CREATE ROLE late LOGIN IN ROLE shop");
  await site.edb("backup shop");
  await site.list([from]);
  await site.awaitsRecovery("shop");
  assertEquals(lostLogins(await site.followAdvice("shop")), ["late"]);
  assertEquals(await site.query("shop", "TABLE orders"), [{ n: 2 }]);
  const { status } = await site.ns.ready("shop");
  assertEquals(replacedIn(status)?.map(({ expiresAt }) => expiresAt), [undefined]);
});
