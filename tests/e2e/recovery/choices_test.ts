/** What a recovery leaves to a person. Each step starts where the last one ended. */
import { dirname } from "node:path";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { UNLOADABLE_ADVICE } from "../../../src/api/restore_points.ts";
import { identifier } from "../../../src/providers/postgres/statements.ts";
import { shellEnv } from "../../docs/run.ts";
import { backupsIn } from "../../support/points.ts";
import { Reader } from "../docs/reader.ts";
import { isSleeping, READER } from "../move/rig.ts";
import { paste } from "../postgres/paste.ts";
import { leftovers, newServer, sql } from "../postgres/support.ts";
import { GATE, INSTALLATIONS } from "../support/local_jobs.ts";
import { until } from "../support/namespace.ts";
import { runOrThrow } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { startSite } from "./rig.ts";

/** The servers' default locale is C, which knows only the letters of ASCII. */
const parameters = { locale: "C.UTF-8" };
const SHOP = { className: "shared", version: "15", databaseName: "shop", users: [READER], parameters };
const allowed = { parameters: [{ name: "encoding" }, { name: "locale" }, { name: "collation" }] };

/** An administrator's roles, each with the only statement that names it. */
const GRANTS = {
  'x"; DROP ROLE y; --': "GRANT SELECT ON orders TO",
  "é\n\\\u202e": "GRANT UPDATE (n) ON orders TO",
  on_schema: "CREATE SCHEMA api; GRANT USAGE ON SCHEMA api TO",
  on_function: "CREATE FUNCTION one() RETURNS int RETURN 1; GRANT EXECUTE ON FUNCTION one TO",
  on_future: "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO",
  on_database: "GRANT CONNECT ON DATABASE shop TO",
  in_policy: "CREATE POLICY mine ON orders TO",
  unwanted: "GRANT DELETE ON orders TO",
};

/** Its dump does not load, because the function relies on the search path, and a name exists twice. */
const SEARCH = `CREATE EXTENSION unaccent; CREATE SCHEMA archive; CREATE TABLE archive.people ();
  CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT unaccent($1)';
  CREATE TABLE people (name text, plain text GENERATED ALWAYS AS (plain(name)) STORED);
  INSERT INTO people VALUES ('Zoë')`;

Deno.test("on a bad day", async (t) => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { ns, bucket, rig: { kube, from: old, to: next } } = site;
  const address = `127.0.0.1:${old.port}`;
  const step = inOrder(t);
  const whileHalted = async (script: string) => {
    await old.halt();
    await runOrThrow("sh", ["-c", script], { cwd: old.dir });
    await old.start();
  };

  await step("a database returns to a server that went back to before its creation", async () => {
    await whileHalted("cp -a data snapshot");
    await site.rig.configure(undefined, { allowed });
    const id = await ns.provision("orders", SHOP);
    await site.query("orders", `CREATE TABLE orders AS SELECT 1 AS n; ${GATE}`);
    await site.list([old, next], { allowed });
    await ns.reaches("orders", "BackedUp", "True");
    const secret = await site.secret("orders/reader");
    await whileHalted("rm -r data && mv snapshot data");
    // If a poll has met the halted server, the resource first reports an outage.
    await ns.waitFor("orders", ({ status }) => status?.recoveryPoint !== undefined);
    await sql(old, "CREATE ROLE hold");
    // The poll lists the unopened database under the lost one's ID, and must leave it alone.
    const pollDuringLoad = async () => {
      await until("the load waits", () => isSleeping(old));
      await ns.kubectl(`annotate edbclass shared --overwrite ${ANNOTATION.reconcile}=now`);
      await ns.kubectl("wait edbclass/shared --for=jsonpath={.status.lastHandledReconcile}=now --timeout=2m");
      await sql(old, "DROP ROLE hold");
    };
    await Promise.all([site.edb("recover shared --yes"), pollDuringLoad()]);
    assertEquals(await site.query(secret, "TABLE orders"), [{ n: 1 }]);
    assertEquals((await ns.ready("orders")).status!.providerId, id);
  });

  await step("a healthy server is not removed as lost, unless its address is repeated", async () => {
    for (const [role, grant] of Object.entries(GRANTS)) {
      await sql(old, `CREATE ROLE ${identifier(role)}`);
      await site.query("orders", `${grant} ${identifier(role)}`);
    }
    await sql(old, "ALTER ROLE on_database LOGIN; CREATE ROLE a_member LOGIN IN ROLE on_database");
    // Another tenant's role never stops a recovery.
    await ns.provision("other", {
      className: "shared",
      version: "15",
      username: "db_other",
      backupPolicy: "None",
    });
    await site.query("orders", "GRANT SELECT ON orders TO db_other");
    await site.edb("backup orders");
    await ns.kubectl("delete edb other");

    const remove = `server remove shared ${address} --lost`;
    assertStringIncludes(await site.refused(remove), `${ns.name}/orders`);
    await site.refused(`${remove} --confirm=127.0.0.1:${next.port}`);
    await site.edb(`${remove} --confirm=${address}`);
    assertEquals((await site.awaitsRecovery("orders")).status!.state, "Drifted");
  });

  await step("a recovery stops until each role exists or is given up", async () => {
    const flags = "--version=18 --yes --without-role=unwanted --without-role=in_policy";
    const refusal = await site.refused(`recover shared ${flags}`);
    assertEquals(await leftovers(next), []);
    const [statements] = /CREATE ROLE .* NOLOGIN;/.exec(refusal) ?? [];
    assert(statements, refusal);
    await paste(next, statements);
    const restore = "restore orders --from=backup/latest";
    assertStringIncludes(await site.refused(`${restore} --version=18 --yes`), "--without-role=unwanted");
    const [, lostLogins] = /do not return.*?: (.*?)\./.exec(await site.edb(`${restore} ${flags}`)) ?? [];
    assertEquals(lostLogins, "a_member, on_database");
    const named = await sql(next, "SELECT DISTINCT pg_get_userbyid(refobjid) AS role FROM pg_shdepend");
    const lost = [...Object.keys(GRANTS), "db_other"].filter((name) =>
      !named.some(({ role }) => role === name)
    );
    assertEquals(lost, ["unwanted", "db_other"]);
  });

  await step("the guide gets the rows out of a backup that does not load", async () => {
    await site.query("orders", SEARCH);
    await site.edb("backup orders");
    const spare = stack.use(await newServer(18));
    for (const role of Object.keys(GRANTS)) await sql(spare, `CREATE ROLE ${identifier(role)}`);
    await site.list([next, spare]);
    await next.halt();
    await site.edb(`server remove shared 127.0.0.1:${next.port} --lost`);
    assertStringIncludes(await site.refused("recover shared --yes"), UNLOADABLE_ADVICE);

    const { id } = backupsIn((await ns.get("orders"))!.status)!.at(-1)!;
    const env = {
      ...shellEnv(`${kube.dir}/bin`, dirname(kube.kubectlBin), `${INSTALLATIONS}/18/bin`),
      ...bucket.secret,
      AWS_REGION: "us-east-1",
      KUBECONFIG: `${kube.dir}/terminal`,
      KEY_FILE: `${kube.dir}/backups.key`,
      BUCKET: bucket.name,
      FOLDER: `backups/${dirname((await bucket.list()).find((key) => key.includes(id))!)}`,
    };
    await Deno.copyFile(kube.kubeconfig, env.KUBECONFIG);
    await Deno.writeTextFile(env.KEY_FILE, bucket.secret.ageIdentity);
    const reader = new Reader(
      { directory: kube.dir, env },
      (text) => text.replace("className: postgres", "className: shared"),
    );
    await reader.run(`kubectl config set-context --current --namespace=${ns.name}`);
    await reader.follow("docs/tasks/administrator/recover.md", "If a backup does not load", {
      PARAMETERS: "encoding: UTF8, locale: C.UTF-8, collation: C.UTF-8",
    });
    assertEquals(await site.query("orders", "SELECT lower('É')"), [{ lower: "é" }]);
    assertEquals(await site.query("orders/reader", "SELECT plain FROM people"), [{ plain: "Zoe" }]);
    await site.edb("recover shared --yes");
  });
});
