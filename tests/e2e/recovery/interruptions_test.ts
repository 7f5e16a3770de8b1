/** Servers that are lost during a transfer, and recoveries that must not happen or do not get to their end. */
import { assertEquals, assertNotEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { backupsIn, leftBehindIn } from "../../support/points.ts";
import { isSleeping } from "../move/rig.ts";
import { leftovers, RECORD_DATABASE, sql } from "../postgres/support.ts";
import { succeeds } from "../support/helm.ts";
import { GATE } from "../support/local_jobs.ts";
import { until } from "../support/namespace.ts";
import { inOrder } from "../support/steps.ts";
import { FIRST_CLUSTER, startSite } from "./rig.ts";

const SPEC = { className: "shared", version: "15", username: "db_chosen" };

Deno.test("a lost server", async (t) => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { ns, rig } = site;
  const { from: old, to: next } = rig;
  const step = inOrder(t);
  const reaches = (phase: string) =>
    ns.waitFor("db", ({ status }) => status?.transfer?.phase === phase, phase);
  const assertOn = async ({ port }: typeof old) => {
    await ns.ready("db");
    assertEquals([(await site.secret("db")).port, await site.query("db", "TABLE gated")], [`${port}`, [{
      n: 1,
    }]]);
  };
  /** Confirms a request without the plugin, which would wait for its end. */
  const request = async (intent: object) => {
    await site.request("db", intent);
    const { generation } = (await reaches("Checked")).status!.transfer as { generation: number };
    await site.request("db", { ...intent, generation });
  };
  /** Keeps a move between its switch and its opening, until only this server is listed. */
  const moveUntilOnly = async (survivor: typeof old) => {
    const table = "ALTER TABLE externaldatabase.records";
    await sql(next, `${table} ADD CONSTRAINT unopened CHECK (record::jsonb ? 'copy')`, RECORD_DATABASE);
    await request({ kind: "Move", version: "18" });
    await reaches("Finishing");
    await rig.configure(undefined, {}, [survivor]);
    await sql(next, `${table} DROP CONSTRAINT unopened`, RECORD_DATABASE);
    await ns.annotate("db", ANNOTATION.reconcile, `${survivor.port}`);
    await reaches("Complete");
  };
  await ns.provision("db", SPEC);
  await site.query("db", GATE);

  await step("leaves the old database to reopen if it was a move's target, after the switch", async () => {
    await moveUntilOnly(old);
    // With the old server's endpoint, that server would count as the lost one's replacement, and be closed.
    assertEquals((await site.awaitsRecovery("db")).status!.endpoint, `127.0.0.1:${next.port}`);
    await site.followAdvice("db");
    await assertOn(old);
    await rig.configure();
    await until("the unopened database is removed", async () => (await leftovers(next)).length === 0);
  });

  await step("lets a move end if it was its source, after the switch", async () => {
    await moveUntilOnly(next);
    await assertOn(next);
    await rig.configure();
    await ns.waitFor("db", ({ status }) => leftBehindIn(status)?.[0]?.kind === "Moved");
  });

  await step("ends a trial, and its recovery can be canceled but not repeated", async () => {
    await sql(next, "CREATE ROLE hold");
    await site.list([next], { backups: { ...site.backups, verifyInterval: "7d", verifyMaxSizeGb: 1 } });
    await until("the trial waits", () => isSleeping(next));
    await site.replace(next);
    const { status } = await site.awaitsRecovery("db");
    await sql(next, "CREATE ROLE hold");
    await request({ kind: "Recovery", point: backupsIn(status)![0]!.name });
    await until("the recovery waits", () => isSleeping(next));
    await assertRejects(() => site.query("db", "SELECT"));
    await site.edb("cancel db");
    assertEquals(await leftovers(next), ["role hold"]);
    await sql(next, "DROP ROLE hold");
    await site.edb("recover shared --yes");
    await assertOn(next);

    // A status from before the recovery is what a second cluster would have.
    await site.restart(() =>
      ns.patch("db/status", [{
        op: "replace",
        path: "/status",
        value: { ...status, internal: { ...status?.internal, scheduledTransfer: undefined } },
      }])
    );
    await site.refused("recover shared --yes");
    const again = `restore db --from=${backupsIn(status)![0]!.name} --yes`;
    assertStringIncludes(await site.refused(again), "already has this database");
  });

  await step("lets a new resource start empty only once it skips the lost database", async () => {
    const { database } = await site.secret("db");
    await site.loseCluster(() => site.replace(next));
    await site.list([next], { recovery: { previousClusters: [FIRST_CLUSTER] } });
    await ns.apply("db", SPEC);
    await site.awaitsRecovery("db");
    assertEquals(await leftovers(next), []);
    await ns.followSkipAdvice("db");
    await ns.ready("db");
    assertNotEquals((await site.secret("db")).database, database);
  });

  await step("returns a deleted database as a restore point, if that was recovered meanwhile", async () => {
    const spec = { className: "shared", version: "15" };
    await site.list([old]);
    await ns.provision("deleted", spec);
    await ns.waitFor("deleted", ({ status }) => backupsIn(status) !== undefined);
    await site.query("deleted", "CREATE TABLE late AS SELECT 1 AS n");
    await succeeds(rig.shell(`kubectl delete externaldatabase deleted -n ${ns.name}`));
    await site.list([next]);
    await ns.apply("deleted", spec);
    await site.followAdvice("deleted", "--version=18");
    await site.list([old, next]);
    const { status } = await ns.waitFor("deleted", ({ status }) => leftBehindIn(status) !== undefined);
    const { name, expiresAt } = leftBehindIn(status)![0]!;
    await site.edb(`restore deleted --from=${name} --yes`);
    assertEquals([expiresAt, await site.query("deleted", "TABLE late")], [undefined, [{ n: 1 }]]);
  });
});
