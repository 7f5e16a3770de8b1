/**
 * Measures a rebuilt cluster whose predecessor has left many backups, while one request in 1,000 fails.
 *
 * Usage: `bucket.ts [DATABASES] [RESOURCES]`. Each database has 14 backups, and RESOURCES of them are applied again.
 *
 * @module
 */
import { dirname } from "node:path";
import { generateX25519Identity } from "age-encryption";
import { TAG } from "../../src/api/constants.ts";
import { asFirstId } from "../../src/api/provider_id.ts";
import { isOpen } from "../../src/api/transfer.ts";
import { openDocument, sealDocument } from "../../src/backups/encryption/documents.ts";
import { parseKeys } from "../../src/backups/encryption/keys.ts";
import { FILES, newBackupId, seriesOf } from "../../src/backups/layout.ts";
import type { Manifest } from "../../src/backups/manifest.ts";
import { shellEnv, startShell } from "../../tests/docs/run.ts";
import { sql } from "../../tests/e2e/postgres/support.ts";
import { applyAll } from "../../tests/e2e/support/helm.ts";
import { CLASSES, request } from "../../tests/e2e/support/namespace.ts";
import { installPlugin } from "../../tests/e2e/support/plugin.ts";
import { backgroundPid } from "../../tests/e2e/support/process.ts";
import { eventually } from "../../tests/support/eventually.ts";
import { backupsIn } from "../../tests/support/points.ts";
import { printLine } from "../../tools/output.ts";
import { ROOT } from "../../tools/release/packages.ts";
import { usageOf } from "../process_usage.ts";
import { applyDefaultClass } from "./default_class.ts";
import { MemoryS3 } from "./memory_s3.ts";
import { PostgresRig } from "./rig.ts";

const BACKUPS = 14;
const DAY_MS = 86_400_000;
const LOST = "3f0c8a52-7d1e-4b6a-9c35-lost-cluster";

const [databases = 2_000, applied = 1] = Deno.args.map(Number);
const ageIdentity = await generateX25519Identity();
const keys = await parseKeys(ageIdentity);
await using s3 = new MemoryS3();
await takeBackup();
await multiplyBackup();
await rebuild();

async function startCluster(stack: AsyncDisposableStack, spec = {}): Promise<PostgresRig> {
  const rig = await PostgresRig.start(stack, { checkout: ROOT, unbundled: false }, 18);
  const secretRef = { namespace: "kube-system", name: "bucket" };
  const stringData = {
    ageIdentity,
    AWS_ACCESS_KEY_ID: "id",
    AWS_SECRET_ACCESS_KEY: "key",
    AWS_ENDPOINT_URL: s3.endpoint,
  };
  await applyAll(rig.kube, [{ apiVersion: "v1", kind: "Secret", metadata: secretRef, stringData }]);
  await applyDefaultClass(rig.kube, "");
  await request(rig.kube, "PATCH", `${CLASSES}/postgres`, {
    spec: { backups: { url: "s3://bucket", secretRef }, ...spec },
  });
  return rig;
}

/** Leaves one real, verified backup in the bucket. */
async function takeBackup(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const rig = await startCluster(stack);
  stack.use(await rig.startOperator({ flags: ["--local-jobs", `--cluster-id=${LOST}`] }));
  await rig.provision("db", { backupPolicy: "None" });
  const { username: user, password, pathname } = new URL(await rig.uri("db"));
  await sql(rig.server, "CREATE TABLE t AS SELECT 1", { user, password, database: pathname.slice(1) });
  await rig.kube.kubectl("patch", "edb/db", "--type=merge", "-p", "spec: {backupPolicy: Scheduled}");
  await rig.until("db", () => backupsIn(rig.resources.get("db")?.status)?.[0]?.verifiedAt !== undefined);
}

/** Replaces that backup with the daily backups and weekly trials of many databases. */
async function multiplyBackup(): Promise<void> {
  const find = (file: string) => [...s3.objects].find(([key]) => key.endsWith(file))!;
  const open = async (file: string) => {
    const [key, object] = find(file);
    return await openDocument(key, ReadableStream.from([await object.read()]), keys) as object;
  };
  const put = (key: string, value: object) =>
    s3.set(key, { bytes: 1, read: () => sealDocument(key, value, keys) });
  const manifest = await open(FILES.manifest) as Manifest;
  const [description, trial] = [await open(FILES.description), await open(FILES.trial)];
  const [[, dump], [, privileges]] = [find(FILES.dump), find(FILES.privileges)];
  s3.objects.clear();
  for (let n = 0; n < databases; n++) {
    const name = `db-${n}`;
    const id = manifest.database.id.slice(0, -5) +
      `${n}`.padStart(5, "0").replace(/\d/g, (digit) => "abcdefghij"[+digit]!);
    const tags = { ...manifest.database.tags, [TAG.crName]: name, [TAG.uid]: crypto.randomUUID() };
    const database = { ...manifest.database, id, tags };
    for (let age = 0; age < BACKUPS; age++) {
      const time = Date.parse(manifest.dataTime) - age * DAY_MS;
      const series = seriesOf(LOST, { namespace: "default", name }, asFirstId(id));
      const folder = `${series}/${newBackupId(time, name)}`;
      s3.set(`${folder}/${FILES.dump}`, dump);
      s3.set(`${folder}/${FILES.privileges}`, privileges);
      put(`${folder}/${FILES.description}`, { ...description, database });
      put(`${folder}/${FILES.manifest}`, { ...manifest, database, dataTime: new Date(time) });
      if (age % 7 === 0) put(`${folder}/${FILES.trial}`, trial);
    }
  }
}

async function rebuild(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const rig = await startCluster(stack, { recovery: { previousClusters: [LOST] } });
  const { dir, kubeconfig, kubectlBin } = rig.kube;
  const env = { ...shellEnv(await installPlugin(dir), dirname(kubectlBin)), KUBECONFIG: kubeconfig };
  for (let n = 0; n < applied; n++) await rig.apply(`db-${n}`);
  s3.requests = 0;
  const start = performance.now();
  stack.use(await rig.startOperator({ flags: ["--local-jobs"] }));
  const reach = async (label: string, holds: () => boolean | Promise<boolean>) => {
    await eventually(label, holds, 1_800_000, 200);
    const { peakMiB, cpuSeconds } = usageOf((await backgroundPid(dir, "operator-0"))!);
    const [seconds, memory, cpu] = [(performance.now() - start) / 1_000, peakMiB, cpuSeconds].map(Math.round);
    printLine(`${label}: ${seconds} s, ${s3.requests} requests, ${memory} MiB peak RSS, ${cpu} s of CPU`);
  };
  const statuses = () => rig.resources.values().map(({ status }) => status);
  await reach("The first resource has a restore point", () => statuses().some((each) => each?.recoveryPoint));
  {
    await using _ = startShell("kubectl edb recover postgres --yes", { directory: dir, env });
    await reach("The first recovery starts", () => statuses().some((each) => isOpen(each?.transfer)));
  }
  await reach("Everything is read", async () =>
    statuses().every((each) => backupsIn(each)) &&
    (await request(rig.kube, "GET", `${CLASSES}/postgres`)).body.status.backups.complete);
}
