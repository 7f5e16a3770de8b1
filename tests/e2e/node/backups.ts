/** Runs a backup, a trial and a restore in real pods, against MinIO. */
import { dirname } from "node:path";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { shellEnv } from "../../docs/run.ts";
import { client } from "../deploy/support.ts";
import { succeeds } from "../support/helm.ts";
import { JOB_NAMESPACE, SYSTEM } from "../support/installed.ts";
import type { Kube } from "../support/kube.ts";
import { GATE } from "../support/local_jobs.ts";
import { classReaches, Namespace, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { run } from "../support/process.ts";
import { startS3 } from "../support/s3.ts";
import { POD_TIMEOUT_MS, S3_ADDRESS } from "./cluster.ts";
import { adminUri, psql } from "./two_servers.ts";

/** Call `installTwoServers` first. The class `postgres` should have no other resources, which would be backed up too. */
export async function backups(kube: Kube, bin: string): Promise<void> {
  await using s3 = await startS3(...S3_ADDRESS);
  const { url, secret } = await s3.newBucket();
  const admin = client(kube);
  const setBackups = (backups: object | null) =>
    admin.ok(`patch edbclass postgres --type=merge -p ${JSON.stringify({ spec: { backups } })}`);
  const namespace = new Namespace(kube, "default");
  await namespace.provision("saved", { version: "17", recoveryWindow: "0s" });
  const uri = (await namespace.secret("saved-connection"))!.uri!;
  await psql(kube, uri, GATE);
  await psql(kube, adminUri(17), "CREATE ROLE hold");

  const secretRef = { namespace: SYSTEM, name: "bucket" };
  await admin.ok("apply -f -", { apiVersion: "v1", kind: "Secret", metadata: secretRef, stringData: secret });
  await admin.ok(`create quota cpu -n ${JOB_NAMESPACE} --hard=limits.cpu=4`);
  await admin.ok(`wait quota/cpu -n ${JOB_NAMESPACE} --for=jsonpath={.status.hard}`);
  await admin.ok(`delete events --all -n ${JOB_NAMESPACE}`);
  await setBackups({ url, secretRef, verifyMaxSizeGb: 1 });
  await classReaches(kube, "postgres", "BackupsReady", "True/Available", POD_TIMEOUT_MS);
  const blocked = await namespace.reaches("saved", "BackedUp", "False/BackupFailed");
  assertStringIncludes(messageOf(blocked, "BackedUp"), "limits.cpu");
  assertEquals(blocked.status!.internal?.scheduledTransfer?.phase, "Starting");
  await admin.ok(`delete quota cpu -n ${JOB_NAMESPACE}`);
  const wait = (path: string) =>
    namespace.kubectl(`wait edb/saved --for=jsonpath=${path} --timeout=${POD_TIMEOUT_MS}ms`);
  await wait("{.status.internal.scheduledTransfer.kind}=Trial");
  await wait("{.status.internal.scheduledTransfer.phase}=Filling");

  // The gate holds the trial. A short-lived process can end before its environment is read.
  const pods = async () => (await admin.ok(`get pods -n ${JOB_NAMESPACE} -o name`)).trim().split("\n");
  await until("only the trial's pod is left", async () => (await pods()).length === 1, POD_TIMEOUT_MS);
  const look = "cat /proc/[0-9]*/{environ,cmdline} $(find /tmp /stream -type f) || true";
  const exec = ["exec", "-n", JOB_NAMESPACE, ...await pods(), "-c", "copy", "--", "bash", "-c", look];
  const visible = await succeeds(kube.kubectlWith({}, ...exec));
  assertStringIncludes(visible, "STREAM_DIR=");
  for (const [key, value] of Object.entries(secret)) assert(!visible.includes(value), key);
  await psql(kube, adminUri(17), "DROP ROLE hold");
  await wait("{.status.restorePoints[0].verifiedAt}");

  await psql(kube, uri, "DROP TABLE gated");
  const env = { ...shellEnv(bin, dirname(kube.kubectlBin)), KUBECONFIG: kube.kubeconfig, HOME: kube.dir };
  const restore = ["edb", "restore", "saved", "--from=backup/latest", "--yes"];
  await succeeds(run(kube.kubectlBin, restore, { env, timeoutMs: POD_TIMEOUT_MS }));
  assertEquals(await psql(kube, uri, "TABLE gated"), "1");

  await namespace.deleteAll();
  const isClean = async () => await admin.ok(`get jobs,pods,secrets -n ${JOB_NAMESPACE} -o name`) === "";
  await until("no Job, pod or Secret is left", isClean, POD_TIMEOUT_MS);
  assertEquals(
    await admin.ok(`get events -n ${JOB_NAMESPACE} --field-selector=type=Warning,reason!=FailedCreate`),
    "",
  );
  await setBackups(null);
}
