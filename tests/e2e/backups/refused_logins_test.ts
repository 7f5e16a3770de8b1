/** Whichever login `pg_hba.conf` or the bucket refuses, the message leads to the right page. @module */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { assertOffersNoSkipCommand } from "../../support/skips.ts";
import { sql } from "../postgres/support.ts";
import { applyAll } from "../support/helm.ts";
import { messageOf } from "../support/operator.ts";
import { inOrder } from "../support/steps.ts";
import { startWorld } from "./operator_rig.ts";

const GUIDE = "docs/tasks/administrator/set-up-server.md#allow-the-logins";

Deno.test("a refused login is reported with a link to the fix", async (t) => {
  await using stack = new AsyncDisposableStack();
  const { rig, app, ns, ...w } = await startWorld(stack);
  const step = inOrder(t);
  // Only the second server's version can match names by a pattern.
  const spec = { ...app.spec, version: "18" };
  await ns.provision("strict", spec);
  await app.query("CREATE TABLE orders AS SELECT 1", await app.secret("strict-connection"));

  async function setRule(line: string): Promise<void> {
    await Deno.writeTextFile(`${rig.to.dir}/data/pg_hba.conf`, `${line}\nhost all all all scram-sha-256\n`);
    await sql(rig.to, "SELECT pg_reload_conf()");
  }
  async function reports(name: string, type: string, expected: string): Promise<void> {
    assertStringIncludes(messageOf(await ns.reaches(name, type, expected), type), GUIDE);
  }
  async function fails(line: string): Promise<void> {
    const { code, stderr } = await app.shell(`kubectl edb ${line}`);
    assertEquals(code, 1);
    assertStringIncludes(stderr, GUIDE);
  }

  await step("the login that inspects a database for a backup", async () => {
    await setRule("host all /^db_tmp_ all reject");
    await w.configure();
    await reports("strict", "BackedUp", "False/BackupFailed");
    await ns.ready("strict");
    await setRule("host all /^db_tmp_ all ident");
    await fails("backup strict");
  });
  await step("a trial's database", async () => {
    await setRule("host /^db_staging all all reject");
    await w.configure();
    await reports("strict", "BackedUp", "False/TrialFailed");
  });
  await step("the Job of a backup, a restore, a move and a copy", async () => {
    await setRule("host all /^db_copy_ all reject");
    await fails("backup strict");
    await fails("restore strict --from backup/latest --yes");
    await fails("move db --version=18 --yes");
    await ns.apply("copy", { ...spec, restoreFrom: { database: { name: "strict" } } });
    await reports("copy", "Synced", "False/CopyFailed");
  });
  await step("backups work once the logins are allowed", async () => {
    await setRule("");
    await w.configure();
    await ns.reaches("strict", "BackedUp", "True/BackedUp");
  });
  await step("a bucket that refuses its key leads to the command that ends the wait", async () => {
    const secretRef = { namespace: "default", name: "wrong" };
    const stringData = { ...w.bucket.secret, AWS_SECRET_ACCESS_KEY: "wrong" };
    await applyAll(rig.kube, [{ apiVersion: "v1", kind: "Secret", metadata: secretRef, stringData }]);
    await w.configure({ secretRef });
    await rig.restart(); // An operator that has listed the bucket once goes by that list.
    await ns.apply("new", spec);
    assertOffersNoSkipCommand(
      messageOf(await ns.reaches("new", "Ready", "Unknown/ProviderUnavailable"), "Ready"),
    );
    await ns.followSkipAdvice("new");
    await ns.ready("new");
  });
});
