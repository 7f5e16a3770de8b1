/** Databases that need an administrator, with an operator. Each step follows the advice that it is given. @module */
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { FILES } from "../../../src/backups/layout.ts";
import { shellEnv } from "../../docs/run.ts";
import { blockWith } from "../../docs/support.ts";
import { paste } from "../postgres/paste.ts";
import { sql } from "../postgres/support.ts";
import { INSTALLATIONS } from "../support/local_jobs.ts";
import { cureFor, fixIn } from "../support/managed.ts";
import { CLASSES, request } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { run, runOrThrow } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { startWorld } from "./operator_rig.ts";

Deno.test("backups of real databases", async (t) => {
  await using stack = new AsyncDisposableStack();
  const { rig, app, ns, bucket, ...w } = await startWorld(stack);
  const step = inOrder(t);
  const { database } = await app.secret();
  const admin = (text: string) => sql(rig.from, text, { database });
  const backedUp = async (expected: string) =>
    messageOf(await ns.reaches("db", "BackedUp", expected), "BackedUp");
  const follow = async (message: string, install = fixIn(message).join("; ")) => {
    const creation = await blockWith(/docs\/\S+\.md/.exec(message)![0], "CREATE DATABASE");
    const template = /CREATE DATABASE (\w+)/.exec(creation)![1];
    const [, also] = /in database (\w+)\)/.exec(message) ?? [];
    for (const server of [rig.from, rig.to]) {
      if (message.includes("first create one")) {
        const env = { ...shellEnv(`${INSTALLATIONS}/18/bin`), ADMIN_URI: server.url };
        await runOrThrow("sh", ["-c", creation], { env });
      }
      await paste(server, install, { database: template });
    }
    if (also !== undefined) await paste(rig.from, install, { database: also });
    await request(rig.kube, "PATCH", `${CLASSES}/shared`, { spec: { parameters: { template } } });
  };
  await w.verified(await w.backupAfter(() => w.configure()));

  await step("a backup that lacks a template says so, and loads once that exists", async () => {
    await admin('CREATE SCHEMA "Stats"; CREATE EXTENSION pgstattuple SCHEMA "Stats"');
    const backup = await w.backUp();
    const message = await backedUp("False/NotRestorable");
    const refusal = await (await w.ask({ kind: "Restore", point: `backup/${backup}` }))("Refused");
    assertEquals(await cureFor(refusal.message), await cureFor(message));
    await follow(message, await cureFor(message, "", { extensions: '"Stats"', vector: "pgstattuple" }));
    await w.verified(backup);
    await backedUp("True/BackedUp");
  });

  await step("an extension that the template lacks is found without waiting for verifyInterval", async () => {
    await admin("CREATE EXTENSION pg_buffercache");
    const backup = await w.backUp();
    await follow(await backedUp("False/TrialFailed"));
    await ns.annotate("db", ANNOTATION.reconcile, "now");
    await w.verified(backup);
  });

  await step("the first advice for an extension is enough for a restore", async () => {
    await request(rig.kube, "PATCH", `${CLASSES}/shared`, {
      spec: { allowed: { extensions: ["earthdistance"] } },
    });
    await ns.apply("other", { ...app.spec, extensions: ["earthdistance"] });
    await follow(messageOf(await ns.reaches("other", "Synced", "False/ProvisioningBlocked"), "Synced"));
    await ns.annotate("other", ANNOTATION.reconcile, "now");
    await ns.ready("other");
    await app.query("CREATE TABLE places (place earth)", await app.secret("other-connection"));
    await w.edb("backup other");
    assertNotMatch(await w.edb("restore other --from backup/latest --yes"), /ANALYZE/);
  });

  await step(
    "a restore names another team's extension, and statistics that it could not collect",
    async () => {
      // Only ANALYZE evaluates the expression. The timeout cancels it with the same error.
      await app.query(`CREATE FUNCTION slow(int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN
        IF current_setting('statement_timeout') = '1min' THEN RAISE query_canceled; END IF; RETURN $1; END $$;
      CREATE STATISTICS slow ON (slow(id)) FROM orders`);
      await w.backUp();
      await w.backupAfter(async () => {
        const output = await w.edb("restore db --from backup/latest --yes");
        assertMatch(output, /Warning.*earthdistance/);
        await app.query(/Warning.*: (ANALYZE);/.exec(output)![1]!);
      });
      assertEquals((await app.query("SELECT FROM pg_stats WHERE tablename = 'orders'")).length, 1);
    },
  );

  await step("a dump that only an administrator can load is taken, and has the rows", async () => {
    await admin(`CREATE EXTENSION postgres_fdw; CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw;
      CREATE USER MAPPING FOR PUBLIC SERVER far; CREATE FOREIGN TABLE remote (n int) SERVER far`);
    const backup = await w.backUp();
    assertMatch(await backedUp("False/NeedsAdministrator"), /\bfar\b/);
    assertMatch(
      (await (await w.ask({ kind: "Restore", point: `backup/${backup}` }))("Refused")).message!,
      /\bfar\b/,
    );

    const cwd = rig.kube.dir;
    await Deno.writeFile(`${cwd}/dump.age`, await bucket.get(`${await w.series()}/${backup}/${FILES.dump}`));
    await runOrThrow("age", ["-d", "-i", "-", "-o", "dump", "dump.age"], {
      cwd,
      stdin: bucket.secret.ageIdentity,
    });
    const { uri } = await app.secret("other-connection");
    const load = ["--no-owner", "--no-privileges", `--dbname=${uri}`, "dump"];
    assert(
      (await run(`${INSTALLATIONS}/15/bin/pg_restore`, load, { cwd })).stderr.includes("CREATE SERVER far"),
    );
    assertEquals(await w.rows("other"), 1);
    assertEquals((await ns.get("db"))!.status!.internal?.trialFailure, undefined);
  });

  await step("a recovery is refused with the SQL for the new server's template", async () => {
    const { spec } = (await request(rig.kube, "GET", `${CLASSES}/shared`)).body;
    await sql(rig.to, "DROP EXTENSION earthdistance, cube", { database: spec.parameters.template });
    await rig.configure(undefined, spec, [rig.to]);
    await ns.reaches("other", "Ready", "False/AwaitingRecovery");
    const { status } = await ns.waitFor("db", ({ status }) => status?.recoveryProblem !== undefined);
    assertMatch(status!.recoveryProblem!, /only an administrator/);
    const recover = "restore other --from backup/latest --version=18 --yes";
    const { code, stderr } = await app.shell(`kubectl edb ${recover}`);
    assertEquals(code, 1);
    await follow(stderr);
    await w.edb(recover);
    assertEquals(await app.query("TABLE places", await app.secret("other-connection")), []);
  });
});
