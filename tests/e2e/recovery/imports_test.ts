/** An import has the guards of a created database. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { replacedIn } from "../../support/points.ts";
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
  await importOn(site, from, stack.use(await newServer(15)));
  await site.edb("move shop --yes");
  await site.query("shop", "UPDATE orders SET n = 2");
  await site.edb("backup shop");
  await site.list([from]);
  await site.awaitsRecovery("shop");
  await site.followAdvice("shop");
  assertEquals(await site.query("shop", "TABLE orders"), [{ n: 2 }]);
  const { status } = await site.ns.ready("shop");
  assertEquals(replacedIn(status)?.map(({ expiresAt }) => expiresAt), [undefined]);
});
