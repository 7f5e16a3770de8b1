/** A backup returns to a server that still has the database's roles. Each step starts where the last one ended. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { parseDuration } from "../../../src/api/duration.ts";
import { LONG } from "../../support/long.ts";
import { backupsIn, leftBehindIn, replacedDatabasesIn, replacedIn } from "../../support/points.ts";
import { leftovers, newServer, selectGroupOf, sql } from "../postgres/support.ts";
import { GATE } from "../support/local_jobs.ts";
import { until } from "../support/namespace.ts";
import { inOrder } from "../support/steps.ts";
import { FIRST_CLUSTER, startSite } from "./rig.ts";

const APP = { name: "app", access: "ReadWrite", username: "db_app" };
const SHOP = {
  className: "shared",
  version: "18",
  databaseName: "shop",
  username: "db_shop",
  users: [APP, { name: "late", access: "ReadOnly" }],
};
const LOGINS = ["shop", "shop/app", "shop/late"];

/** No extension that comes with PostgreSQL has a configuration table. */
const EXTENSION =
  `CREATE EXTENSION pg_buffercache; CREATE TABLE units (name text); GRANT SELECT ON units TO PUBLIC;
  ALTER EXTENSION pg_buffercache ADD TABLE units;
  UPDATE pg_extension SET extconfig = ARRAY['units'::regclass::oid], extcondition = '{""}' WHERE extname = 'pg_buffercache'`;

Deno.test("a backup", async (t) => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { ns, rig: { to: home } } = site;
  const status = async () => (await ns.get("shop"))!.status!;
  const assertRows = async (rows: number[]) => {
    for (const login of LOGINS) {
      assertEquals((await site.query(login, "TABLE orders")).map(({ n }) => n), rows, login);
    }
  };
  const step = inOrder(t);

  await step("is recovered beside what a move left behind, which it keeps", async () => {
    await ns.provision("shop", { ...SHOP, users: [APP] });
    await site.query("shop", `CREATE TABLE orders AS SELECT 1 AS n; ${GATE}`);
    await using sameVersion = await newServer(18);
    await site.rig.configure(undefined, {}, [home, sameVersion]);
    await site.edb("move shop --yes");
    await ns.provision("shop", SHOP);
    await site.query("shop/app", "UPDATE orders SET n = 2");
    await site.query("shop", "CREATE TABLE salaries ()");
    const [readers] = await site.query("shop", selectGroupOf((await site.secret("shop/late")).username!));
    await site.query("shop", `REVOKE ALL ON salaries FROM ${readers!.name}`);
    await site.list([home, sameVersion]);
    await ns.reaches("shop", "BackedUp", "True");
    const secret = { ...await site.secret("shop/app"), port: `${home.port}` };
    await site.list([home]);
    await site.awaitsRecovery("shop");
    const { stderr } = await site.rig.shell(`kubectl edb connect shop -n ${ns.name} -- -c SELECT`);
    assertStringIncludes(stderr, "kubectl edb restore shop");

    const databases = async () => (await leftovers(home)).filter((each) => each.startsWith("database"));
    const before = await databases();
    await sql(home, "CREATE ROLE hold");
    await site.request("shop", {
      kind: "Recovery",
      point: backupsIn(await status())![0]!.name,
      generation: 0,
    });
    await ns.waitFor("shop", ({ status }) => status?.transfer?.phase === "Filling");
    await assertRejects(() => site.query(secret, "SELECT"));
    await site.edb("cancel shop");
    await sql(home, "DROP ROLE hold");
    assertEquals(await databases(), before);

    const windowEnd = Date.now() + parseDuration((await status()).policies!.recoveryWindow!);
    await site.edb("recover shared --yes");
    const recovered = await ns.waitFor("shop", ({ status }) => replacedIn(status) !== undefined);
    const { expiresAt } = replacedIn(recovered.status)![0]!;
    assert(
      Date.parse(expiresAt!) >= windowEnd,
      `The window ends at ${expiresAt}, so it began before the recovery`,
    );
    await site.query(secret, "INSERT INTO orders VALUES (3)");
    await assertRows([2, 3]);
    await assertRejects(() => site.query("shop/late", "TABLE salaries"), Error, "permission denied");
    await site.edb("restore shop --undo --yes");
    await assertRows([1]);
  });

  await step("brings back a database that was dropped by hand", async () => {
    await site.edb("backup shop");
    await sql(home, "DROP DATABASE shop WITH (FORCE)");
    await ns.reaches("shop", "Ready", "False/ExternalMissing");
    await site.edb("restore shop --from=backup/latest --yes");
    await ns.ready("shop");
    await assertRows([1]);
  });

  await step("does so for a new resource too, once its roles own no other data", async () => {
    const [replaced] = replacedDatabasesIn(await status());
    await site.loseCluster(() => sql(home, "DROP DATABASE shop WITH (FORCE)"));
    await site.list([home], { recovery: { previousClusters: [FIRST_CLUSTER] } });
    await ns.apply("shop", SHOP);
    await ns.waitFor("shop", ({ status }) => status?.recoveryPoint !== undefined);
    await site.refused("restore shop --from=backup/latest --yes");
    await sql(home, `DROP DATABASE ${replaced}`);
    await site.followAdvice("shop");
    await assertRows([1]);
  });

  await step("is recovered without an extension's rows, once the new server has the template", async () => {
    await sql(home, `${EXTENSION}; INSERT INTO units VALUES ('furlong')`, { database: "shop" });
    await site.edb("backup shop");
    const next = stack.use(await newServer(18));
    await site.list([next], { parameters: { template: "seeded" } });
    await ns.waitFor("shop", ({ status }) => status?.recoveryPoint !== undefined);
    assertStringIncludes(await site.refused("recover shared --yes"), "seeded");
    await sql(next, "CREATE DATABASE draft IS_TEMPLATE true");
    await sql(next, `${EXTENSION}; REVOKE CONNECT ON DATABASE draft FROM PUBLIC`, { database: "draft" });
    await sql(next, "ALTER DATABASE draft RENAME TO seeded");
    await until(
      "the server is open",
      async () => !(await ns.kubectl("get edbclass shared -o json")).includes("takes no new"),
    );
    assertMatch(await site.edb("recover shared --yes"), /Warning.*pg_buffercache/);
    await assertRows([1]);
    assertEquals(await site.query("shop", "TABLE units"), []);
  });
});

Deno.test("a retained database is recovered beside its old one, which never expires", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { ns, rig: { to: home } } = site;
  const tables = Array.from({ length: LONG ? 300 : 3 }, (_, n) => `t${n}`);
  const inEach = (statement: string, separator = "; ") =>
    tables.map((table) => statement.replace("#", table)).join(separator);
  const rows = async () => (await site.query("shop/late", inEach("TABLE #", " UNION ALL "))).length;

  await ns.provision("shop", { ...SHOP, deletionPolicy: "Retain" });
  await site.query("shop", inEach("CREATE TABLE # (id serial PRIMARY KEY)"));
  const insert = () => site.query("shop/app", inEach("INSERT INTO # DEFAULT VALUES"));
  await insert();
  const sameVersion = stack.use(await newServer(18));
  await site.rig.configure(undefined, {}, [home, sameVersion]);
  await site.edb("move shop --yes");
  await insert();
  await site.list([home, sameVersion]);
  await ns.reaches("shop", "BackedUp", "True");
  await site.list([home]);
  await site.awaitsRecovery("shop");

  await site.edb("recover shared --yes");
  await insert();
  assertEquals(await rows(), 3 * tables.length);
  // Data that was replaced under Retain must not expire when the policy changes later.
  await ns.provision("shop", { ...SHOP, deletionPolicy: "Delete" });
  assertEquals(replacedIn((await ns.get("shop"))!.status)?.map(({ expiresAt }) => expiresAt), [undefined]);
  await site.edb("restore shop --undo --yes");
  assertEquals(await rows(), tables.length);
});

Deno.test("a returned database is replaced only after it was reopened, and never takes another's name", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { ns, rig: { to: home } } = site;
  const write = (n: number) => site.query("shop/app", `UPDATE orders SET n = ${n}`);
  const assertRow = async (n: number) => assertEquals(await site.query("shop/late", "TABLE orders"), [{ n }]);

  await ns.provision("shop", SHOP);
  await site.query("shop", "CREATE TABLE orders AS SELECT 1 AS n");
  await site.list([home]);
  await ns.reaches("shop", "BackedUp", "True");
  await write(2); // No backup has this row.
  const sameVersion = stack.use(await newServer(18));
  await site.list([sameVersion]);
  await site.followAdvice("shop");
  await write(3);
  await site.edb("backup shop");
  await site.list([home, sameVersion]);
  const { status } = await ns.waitFor("shop", ({ status }) => leftBehindIn(status) !== undefined);
  const point = leftBehindIn(status)![0]!.name;
  await site.list([home]);
  await site.awaitsRecovery("shop");

  assertStringIncludes(await site.refused("recover shared --yes"), `restore from ${point}`);

  await sql(home, "CREATE DATABASE shop");
  await sql(home, "CREATE TABLE unrelated ()", { database: "shop" });
  assertStringIncludes(await site.refused(`restore shop --from=${point} --yes`), "name shop is taken");
  await sql(home, "TABLE unrelated", { database: "shop" });
  await sql(home, "DROP DATABASE shop");

  await site.edb(`restore shop --from=${point} --yes`);
  await assertRow(2);
  // The operator backs up the reopened database at once, so `backup/latest` would restore the old row.
  await site.edb(`restore shop --from=backup/${backupsIn(status)!.at(-1)!.id} --yes`);
  await assertRow(3);
  await site.edb("restore shop --undo --yes");
  await assertRow(2);
});
