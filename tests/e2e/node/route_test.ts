/** Follows the administrator's guides in order, in real pods, and restarts an application after each. */
import { dirname } from "node:path";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { checkOut, editCommand, shellEnv, startShell } from "../../docs/run.ts";
import { blockWith, codeBlocks, read, readSection } from "../../docs/support.ts";
import { client } from "../deploy/support.ts";
import { ProductionFiles } from "../docs/production_files.ts";
import { Reader } from "../docs/reader.ts";
import { helmBinary, parseManifests, succeeds } from "../support/helm.ts";
import { JOB_NAMESPACE, NAME, SYSTEM } from "../support/installed.ts";
import type { Kube } from "../support/kube.ts";
import { GATE, INSTALLATIONS } from "../support/local_jobs.ts";
import { Namespace, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { installPlugin } from "../support/plugin.ts";
import { inOrder } from "../support/steps.ts";
import { ROLE_ARN, roleCommand, startS3WithRole } from "../support/sts.ts";
import { Application } from "./application.ts";
import { connect, ON_TEST_NODE, POD_TIMEOUT_MS, S3_ADDRESS, uninstall } from "./cluster.ts";
import { settledPods } from "./pod.ts";
import { issueCertificate, startTlsServer } from "./tls_server.ts";

const SETUP = "docs/tasks/administrator/set-up-server.md";
const BACKUPS = "docs/tasks/administrator/set-up-backups.md";
const PRODUCTION = "docs/tasks/administrator/prepare-for-production.md";
const RECOVER = "docs/tasks/administrator/recover.md";
const PASSWORD = "operator-0123456789";

/** Replaces what the guides ask their reader to replace. The node already has the image. */
function fillIn(text: string): string {
  return text.replace(/^docker .*/, "")
    .replace("=HOST", `=db1.${SYSTEM}.svc`)
    .replace("example.com", `${SYSTEM}.svc`)
    .replace(/(?<=[=:])PASSWORD|(?<=')…/, PASSWORD)
    .replace("Gb: SIZE", "Gb: 4")
    .replace("--version=18", "--version=17");
}

/** Returns what a tenant's code could read in the container of the only Job. */
async function visibleInJob(kube: Kube): Promise<string> {
  const pods = async () => (await client(kube).ok(`get pods -n ${JOB_NAMESPACE} -o name`)).trim().split("\n");
  await until("only one Job's pod is left", async () => (await pods()).length === 1, POD_TIMEOUT_MS);
  // A short-lived process can end before its environment is read.
  const look = "cat /proc/[0-9]*/{environ,cmdline} $(find /tmp /stream -type f) || true";
  return await succeeds(
    kube.kubectl("exec", "-n", JOB_NAMESPACE, ...await pods(), "-c", "transfer", "--", "bash", "-c", look),
  );
}

Deno.test("the administrator's route keeps an application working", { ignore: !ON_TEST_NODE }, async (t) => {
  const step = inOrder(t);
  await using kube = await connect();
  await uninstall(kube);
  await using stack = new AsyncDisposableStack();
  const s3 = await startS3WithRole(stack, kube, ...S3_ADDRESS);
  const bucket = await s3.newBucket();
  const admin = client(kube);
  const namespace = new Namespace(kube, "default");
  const application = new Application(kube);
  await admin.ok(`create namespace ${SYSTEM}`);
  const CA_FILE = await issueCertificate(kube);
  const [first, second] = await Promise.all([
    startTlsServer(kube, "db1", 16),
    startTlsServer(kube, "db2", 17),
  ]);
  const programs = [dirname(kube.kubectlBin), dirname(await helmBinary()), `${INSTALLATIONS}/17/bin`];
  const env = {
    ...shellEnv(await installPlugin(kube.dir), ...programs),
    ...bucket.secret,
    ...first.env,
    KUBECONFIG: kube.kubeconfig,
    KUBECACHEDIR: `${kube.dir}/cache`,
    AWS_REGION: "us-east-1",
    BUCKET: bucket.name,
    KEY_FILE: `${kube.dir}/backups.key`,
    DUMP_FILE: `${kube.dir}/server.sql`,
    CA_FILE,
    PGPASSWORD: PASSWORD,
    BACKUP_PASSWORD: "backup",
    POOLER_PASSWORD: "pooler",
    LOST: first.address,
  };
  const directory = stack.adopt(await checkOut(), (path) => Deno.remove(path, { recursive: true }));
  const files = await ProductionFiles.copyTo(directory, { bucket: bucket.name, registry: "" });
  // A later step turns full trials on, to look into the first one.
  await files.replace("class", "verifyMaxSizeGb: 1", "verifyMaxSizeGb: 0");
  const shell = { directory, env };
  const reader = new Reader(shell, fillIn);
  const createLogin = fillIn(await blockWith(SETUP, "CREATE ROLE"));
  const ordersHas = (path: string) =>
    admin.ok(`wait edb/orders --for=jsonpath=${path} --timeout=${POD_TIMEOUT_MS}ms`);
  const assertSurvivesRestart = async () => {
    await application.restart();
    await application.assertWorks();
  };

  await step("set up a server from the files, under a quota that blocks Jobs", async () => {
    await first.sql(createLogin);
    await reader.run(await blockWith(SETUP, "helm install"));
    await settledPods(kube, SYSTEM, NAME);
    await reader.follow(SETUP, "3. Store the login");
    await admin.ok(`create quota cpu -n ${JOB_NAMESPACE} --hard=limits.cpu=4`);
    await admin.ok(`wait quota/cpu -n ${JOB_NAMESPACE} --for=jsonpath={.status.hard}`);
    await reader.run(await blockWith(BACKUPS, "create secret"));
    await reader.follow(BACKUPS, "Add a lifecycle rule");
    const { Rules } = await s3.client.getBucketLifecycleConfiguration({ Bucket: bucket.name });
    assertEquals(Rules![0]!.NoncurrentVersionExpiration, { NoncurrentDays: 30 });
    await reader.follow(SETUP, "4. Create a class and a database");
    await reader.follow(SETUP, "6. Make the class the default");
    // A database that is being updated sees a change of its class only at the next poll, by default after 5 minutes.
    await admin.ok('patch edbclass postgres --type=merge -p {"spec":{"defaults":{"pollInterval":"30s"}}}');
    await application.deploy();
    await application.query(GATE);
    await assertSurvivesRestart();
  });

  await step("the first backup does not end while no Job can start", async () => {
    const blocked = await namespace.reaches("orders", "BackedUp", "False/BackupFailed");
    assertStringIncludes(messageOf(blocked, "BackedUp"), "limits.cpu");

    const waitForBackup = await blockWith(SETUP, "condition=BackedUp");
    await assertRejects(() => reader.run(waitForBackup.replace("5m", "1s")), Error, "timed out");
    await using backup = startShell(`${await blockWith(BACKUPS, "edb backup")}echo SUCCEEDED`, shell);
    await until("the command names the quota", () => backup.output().includes("limits.cpu"), POD_TIMEOUT_MS);
    await admin.ok(`delete quota cpu -n ${JOB_NAMESPACE}`);
    await backup.finished;
    assertStringIncludes(backup.output(), "SUCCEEDED");
    await reader.run(waitForBackup);
    await assertSurvivesRestart();
  });

  await step("prepare for production: the application survives each step to verify-full", async () => {
    await reader.follow(PRODUCTION, "Set limits");
    const section = await readSection(PRODUCTION, "Verify the server's certificate");
    const [publish, mount, changeMode] = codeBlocks(section).map(({ text }) => text);
    await reader.run(publish!);
    await assertSurvivesRestart();
    await application.patch(parseManifests(mount!)[0]!);
    await application.assertWorks();
    await reader.run(changeMode!);
    const hasMode = async () => (await namespace.secret("orders-connection"))!.sslmode === "verify-full";
    await until("the Secret has the new mode", hasMode, POD_TIMEOUT_MS);
    await assertSurvivesRestart();
    assertEquals(await application.sslmode(), "verify-full");
  });

  await step("replace the keys with a role, which all later Jobs use", async () => {
    await s3.allow(bucket, "read", "write");
    const values = (await roleCommand("webIdentity")).replace(/https:\S+/, s3.endpoint);
    await reader.run(
      editCommand("examples/production/values.yaml", values) + await roleCommand("helm upgrade"),
    );
    await settledPods(kube, SYSTEM, NAME);
    await reader.run(await roleCommand("patch secret"), { ROLE_ARN });
    const secret = (await new Namespace(kube, SYSTEM).secret("backups"))!;
    assertEquals([secret.AWS_ROLE_ARN, secret.AWS_SECRET_ACCESS_KEY], [ROLE_ARN, undefined]);
  });

  await step(
    "a full trial runs the tenant's code without the bucket's keys, and without an identity",
    async () => {
      await first.sql("CREATE ROLE hold");
      await reader.follow(BACKUPS, "Let trials load the rows");
      const sleepers = "SELECT wait_event FROM pg_stat_activity";
      await until(
        "the trial waits",
        async () => (await first.sql(sleepers)).includes("PgSleep"),
        POD_TIMEOUT_MS,
      );
      const visible = await visibleInJob(kube);
      assertStringIncludes(visible, "STREAM_DIR=");
      for (const key of ["secretAccessKey", "AWS_", "AGE-SECRET-KEY"]) assert(!visible.includes(key), key);
      assert(!(await admin.ok(`get pods -n ${JOB_NAMESPACE} -o json`)).includes("serviceAccountToken"));
      const streamer = await admin.ok(`get secrets -n ${JOB_NAMESPACE} -o jsonpath={..STREAM_CONFIG}`);
      assertStringIncludes(atob(streamer), "sessionToken");
      await first.sql("DROP ROLE hold");
      await ordersHas('{.status.restorePoints[?(@.trial=="Full")].verifiedAt}');
      await namespace.waitFor("orders", ({ status }) => status?.internal?.scheduledTransfer === undefined);
    },
  );

  await step("prepare for production: a restricted operator lets a namespace go", async () => {
    await reader.follow(PRODUCTION, "Let your own roles connect");
    await first.sql(await blockWith("docs/reference/postgres.md", "REVOKE"));
    const team = await Namespace.create(kube);
    await team.provision("cart", { version: "16", backupPolicy: "None" });
    const isAdmitted = "SELECT bool_and(has_database_privilege('backup', oid, 'CONNECT')) FROM pg_database";
    await until(
      "the backup role can connect",
      async () => await first.sql(isAdmitted) === "t",
      POD_TIMEOUT_MS,
    );
    await reader.follow(PRODUCTION, "Back up the server");
    const withHosts = (text: string) =>
      text.replace("HOST:PORT", first.address).replace(/BUCKET.*:443/, S3_ADDRESS.join(":"));
    await new Reader(shell, withHosts).follow(PRODUCTION, "Restrict the operator");
    await settledPods(kube, SYSTEM, NAME);
    const access = await admin.run(
      `auth can-i get secrets -n kube-system --as=system:serviceaccount:${SYSTEM}:${NAME}`,
    );
    assertEquals(access.stdout.trim(), "no");

    // Kubernetes empties a namespace in no particular order. This is the worst one.
    await team.kubectl("delete rolebindings --all");
    await admin.ok(`delete namespace ${team.name} --wait=false`);
    await assertSurvivesRestart();
    await reader.follow(BACKUPS, "Take a backup");
    await admin.ok(`wait --for=delete namespace/${team.name} --timeout=${POD_TIMEOUT_MS}ms`);
    assertEquals(
      await admin.ok(`get events -n ${JOB_NAMESPACE} --field-selector=type=Warning,reason!=FailedCreate`),
      "",
    );
  });

  await step("lose the server, and recover", async () => {
    await first.destroy();
    await reader.follow(RECOVER, "Fence the lost server");
    await second.sql(createLogin);
    const [createRoles] = (await blockWith(PRODUCTION, "CREATE ROLE")).split("kubectl apply");
    await reader.run(`${createRoles}true`, second.env);
    await reader.run(await blockWith(RECOVER, "allowNet"), { NEW: second.address });
    await settledPods(kube, SYSTEM, NAME);
    const [url] = /postgres:\/\/edb_operator[^`]+/.exec(await read(RECOVER))!;
    await reader.follow(RECOVER, "Replace the server", { URL: fillIn(url) });
    // This restarts the application.
    await reader.follow(RECOVER, "Recover the databases");
    await application.assertWorks();
    assertEquals(await application.sslmode(), "verify-full");
  });

  await step("after another sync, backups and restores go on, and their Jobs leave nothing", async () => {
    await reader.run(
      "kubectl apply -k examples/production && kubectl apply -f examples/production/database.yaml",
    );
    await reader.follow(BACKUPS, "Take a backup");
    await application.query("DROP TABLE orders");
    await reader.run("kubectl edb restore orders --from backup/latest --yes");
    await application.assertWorks();
    await namespace.patch("orders", { spec: { deletionProtection: false } });
    await namespace.deleteAll();
    const isClean = async () => await admin.ok(`get jobs,pods,secrets -n ${JOB_NAMESPACE} -o name`) === "";
    await until("no Job, pod or Secret is left", isClean, POD_TIMEOUT_MS);
  });

  await uninstall(kube);
});
