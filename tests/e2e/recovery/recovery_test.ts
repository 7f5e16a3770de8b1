/** One site's bad week. Each step starts where the last one ended, because servers and backups are expensive. */
import { assertEquals, assertNotEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { PASSWORD_LABEL } from "../../../src/api/constants.ts";
import { backupsIn, leftBehindIn } from "../../support/points.ts";
import type { Secret } from "../move/rig.ts";
import { leftovers, newServer, OPERATOR, sql } from "../postgres/support.ts";
import { applyAll } from "../support/helm.ts";
import { until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { inOrder } from "../support/steps.ts";
import { FIRST_CLUSTER, type Site, startSite } from "./rig.ts";

const BASE = { className: "shared", version: "15" };
const READER = { name: "reader", access: "ReadOnly" };
const writer = (name: string) => ({ name, access: "ReadWrite" });
const CHOSEN = { passwordSecretRef: { name: "vault" } };
const PASSWORD = `from the "vault": 100%`;
const SHOP = {
  ...BASE,
  databaseName: "shop",

  rotation: { overlap: "1h" },
  users: [writer("late"), READER],
};
const SHOP_USERS = ["shop", "shop/reader", "shop/late"];
const FILL = "CREATE TABLE orders (n int); INSERT INTO orders VALUES (1)";

/** Checks that each Secret leads to this server, and can read these rows. */
async function assertRows(site: Site, names: string[], server: PostgresServer, rows = [1]): Promise<void> {
  for (const name of names) {
    const found = (await site.query(name, "TABLE orders")).map(({ n }) => n);
    assertEquals([name, (await site.secret(name)).port, found], [name, `${server.port}`, rows]);
  }
}

function credentials(site: Site, names: string[]) {
  return Promise.all(names.map(async (name) => {
    const { database, username, password } = await site.secret(name);
    return { database, username, password };
  }));
}

Deno.test("a recovery", async (t) => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { ns, rig: { from: old, to: next } } = site;
  const statusOf = async (name: string) => (await ns.get(name))!.status!;
  const revoked: Secret[] = [];
  const legacy = { ...BASE, providerId: "", users: [{ ...READER, ...CHOSEN, username: "db_reader" }] };
  const step = inOrder(t);
  const choosePassword = () =>
    applyAll(site.rig.kube, [{
      apiVersion: "v1",
      kind: "Secret",
      metadata: { namespace: ns.name, name: "vault", labels: { [PASSWORD_LABEL]: "true" } },
      stringData: { password: PASSWORD },
    }]);
  await choosePassword();

  await step("reopens what a move left behind, even after a check has taken its name", async () => {
    await ns.provision("moved", {
      ...BASE,
      backupPolicy: "None",
      databaseName: "moved",
      username: "db_moved",
      ...CHOSEN,
      users: [writer("app")],
    });
    await site.query("moved", FILL);
    await using sameVersion = await newServer(15);
    await site.rig.configure(undefined, {}, [old, next, sameVersion]);
    await site.edb("move moved --yes");
    await site.refused("move moved --yes");
    await site.query("moved", "INSERT INTO orders VALUES (2)");
    const before = await credentials(site, ["moved", "moved/app"]);
    await site.rig.configure();
    await site.followAdvice("moved");
    await assertRows(site, ["moved", "moved/app"], old);
    assertEquals(await credentials(site, ["moved", "moved/app"]), before);
    await ns.provision("spare", {
      ...BASE,
      version: "18",
      backupPolicy: "None",
      restoreFrom: { database: { name: "moved" } },
    });
  });

  await step("is refused while the server is only unreachable", async () => {
    await sql(old, `CREATE ROLE legacy LOGIN PASSWORD 'old' ADMIN "${OPERATOR.user}"`);
    await sql(old, "CREATE DATABASE legacy OWNER legacy");
    await sql(
      old,
      `REVOKE ALL ON DATABASE legacy FROM PUBLIC; GRANT CONNECT ON DATABASE legacy TO "${OPERATOR.user}"`,
    );
    await sql(old, FILL, { user: "legacy", password: "old", database: "legacy" });
    const shop = await ns.provision("shop", { ...SHOP, users: [READER, writer("gone")] });
    await site.query("shop", FILL);
    legacy.providerId = `${shop.split("/")[0]}/legacy`;
    await site.list([old, next], { adoption: [{ namespace: ns.name, providerIds: [legacy.providerId] }] });
    await ns.provision("legacy", legacy);
    for (const name of ["shop", "legacy"]) await ns.reaches(name, "BackedUp", "True");

    revoked.push(await site.secret("shop"), await site.secret("shop/gone"));
    // The brief user takes a slot, so that the late one's username cannot come back by chance.
    await ns.provision("shop", { ...SHOP, users: [READER, writer("brief")] });
    await ns.provision("shop", SHOP);
    await site.edb("rotate shop");
    await site.query("shop", "INSERT INTO orders VALUES (2)");
    await old.halt();
    await site.refused("restore shop --from=backup/latest --version=18 --yes");
    // The plugin does not even ask.
    await site.request("shop", {
      kind: "Recovery",
      point: backupsIn(await statusOf("shop"))![0]!.name,
      version: "18",
      generation: 0,
    });
    await ns.waitFor("shop", ({ status }) => status?.transfer?.phase === "Refused");
  });

  await step("needs --version for a newer server, names a conflict, and goes on after it", async () => {
    const before = await credentials(site, ["legacy", "legacy/reader"]);
    await site.list([next]);
    for (const name of ["shop", "legacy", "moved"]) await site.awaitsRecovery(name);
    assertStringIncludes(await site.refused("restore shop --from=backup/latest --yes"), "--version=18");
    await sql(next, "CREATE DATABASE shop");
    const unconfirmed = await site.refused("recover shared --version=18 </dev/null");
    assertStringIncludes(unconfirmed, "did not create them: legacy.");
    assertEquals((await statusOf("legacy")).transferHistory, undefined);
    const output = await site.refused("recover shared --version=18 --yes");
    assertStringIncludes(output, "name shop is taken");
    assertStringIncludes(output, "did not create them: legacy.");
    await sql(next, "DROP DATABASE shop");
    await assertRows(site, ["legacy", "legacy/reader"], next);
    assertEquals(await credentials(site, ["legacy", "legacy/reader"]), before);
    assertEquals((await ns.ready("legacy")).status!.policies!.deletionPolicy, "Retain");
  });

  await step("keeps the present logins and no others, from a backup or from a named copy", async () => {
    const users = [...SHOP_USERS, "moved", "moved/app"];
    const before = await credentials(site, users);
    await site.edb("restore moved --from=spare --version=18 --yes");
    await site.edb("recover shared --version=18 --yes");
    await assertRows(site, users, next);
    assertStringIncludes(await ns.kubectl("get edb shop"), " 18.");
    assertEquals(await credentials(site, users), before);
    await site.edb("copy moved twin");
    const [original, copy] = await credentials(site, ["moved", "twin"]);
    assertEquals([original!.password, copy!.password === PASSWORD], [PASSWORD, false]);
    await ns.delete("twin");
    for (const secret of revoked) {
      await assertRejects(() => site.query({ ...secret, port: `${next.port}` }, "SELECT"));
    }
    await assertRejects(() => site.query("shop/reader", "BEGIN READ WRITE; DELETE FROM orders"));
    assertEquals((await statusOf("legacy")).transferHistory!.map(({ notices }) => notices?.length), [1]);
    await ns.allReady();
  });

  await step("locks the databases of a server that returns, and lets a copy open them", async () => {
    await old.start();
    await site.list([old, next]);
    for (const name of ["shop", "legacy", "moved"]) {
      const { status } = await ns.waitFor(name, ({ status }) => leftBehindIn(status) !== undefined);
      assertEquals(leftBehindIn(status)!.map(({ kind, expiresAt }) => [kind, expiresAt]), [[
        "Returned",
        undefined,
      ]]);
      await assertRejects(async () =>
        await site.query({ ...await site.secret(name), port: `${old.port}` }, "SELECT")
      );
    }
    await assertRejects(() => sql(old, "SELECT", { user: "legacy", password: "old", database: "legacy" }));
    await site.edb(`copy shop found --from=${leftBehindIn(await statusOf("shop"))![0]!.name}`);
    await assertRows(site, ["found"], next, [1, 2]);
    await ns.ready("found");
  });

  await step("lets the lost databases' backups expire", async () => {
    for (const name of ["shop", "legacy"]) {
      const { status } = await ns.waitFor(name, ({ status }) => backupsIn(status)?.length === 2);
      assertEquals(backupsIn(status)!.map(({ expiresAt }) => expiresAt !== undefined), [true, false]);
    }
  });

  await step("is refused on an older server, and changes nothing if the server is listed again", async () => {
    const before = await leftovers(old);
    await site.list([old]);
    await site.awaitsRecovery("shop");
    await site.refused("restore shop --from=backup/latest --version=15 --yes");
    assertEquals(await leftovers(old), before);
    await site.list([next]);
    await old.halt();
    await ns.allReady();
    await assertRows(site, SHOP_USERS, next);
  });

  await step("goes to an empty server at the same address, and replaces a lost Secret", async () => {
    const [before] = await credentials(site, ["shop/reader"]);
    await site.replace(next);
    await site.awaitsRecovery("shop");
    await ns.kubectl(
      "delete secret shop-reader",
    );
    await site.followAdvice("shop");
    await assertRows(site, SHOP_USERS, next);
    assertNotEquals((await site.secret("shop/reader")).password, before!.password);
  });

  await step("brings the same manifests' data to a new cluster, with keys that can only read", async () => {
    stack.use(site.bucket.deny("PUT"));
    stack.use(site.bucket.deny("DELETE"));
    await site.loseCluster(() => site.replace(next));
    await ns.apply("shop", SHOP);
    await ns.apply("legacy", { ...legacy, providerId: "legacy" });
    assertStringIncludes(messageOf(await site.awaitsRecovery("shop"), "Ready"), "previousClusters");
    const id = (await site.bucket.list(`${FIRST_CLUSTER}/${ns.name}/shop/`))[0]!.split("/").at(-2);
    await site.refused(`restore shop --from=backup/${id} --version=18 --yes`);
    assertEquals(await leftovers(next), []);

    await site.list([next], { recovery: { previousClusters: [FIRST_CLUSTER] }, adoption: [] });
    await until(
      "both have a point",
      async () => (await ns.list()).every(({ status }) => status?.recoveryPoint),
    );
    await choosePassword();
    await site.edb("recover shared --yes");
    await ns.allReady();
    await assertRows(site, [...SHOP_USERS, "legacy", "legacy/reader"], next);
    assertEquals((await site.secret("legacy/reader")).password, PASSWORD);
    assertEquals([(await statusOf("shop")).adopted, (await statusOf("legacy")).adopted], [undefined, true]);
  });

  await step("leaves an import that its unchanged manifest finds again", async () => {
    const { providerId } = await statusOf("legacy");
    await ns.delete("legacy");
    await ns.gone("legacy");
    assertEquals(await ns.provision("legacy", legacy), providerId);
  });
});
