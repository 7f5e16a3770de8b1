/**
 * Measures backups against MinIO, with the image's bundle and local Jobs.
 *
 * - `speed [MEGABYTES]` compares a backup and a restore with `pg_dump | age | aws s3 cp` and its reverse.
 * - `memory [MEGABYTES]` reports the uploader's peak memory for a dump of that size.
 * - `round [DATABASES]` backs up many small databases, and counts the bucket's requests afterward.
 * - `recovery [MEGABYTES] [DATABASES]` compares `kubectl edb recover` with as many bare loads at once.
 *
 * @module
 */
import { delay } from "@std/async";
import { identityToRecipient } from "age-encryption";
// @ts-types="@types/pg"
import pg from "pg";
import { streamerFlags } from "../../src/kube/streamer_flags.ts";
import { JOBS_PER_SERVER } from "../../src/resource/model/turns.ts";
import { OPERATOR, sql } from "../../tests/e2e/postgres/support.ts";
import { applyAll } from "../../tests/e2e/support/helm.ts";
import { INSTALLATIONS } from "../../tests/e2e/support/local_jobs.ts";
import { CLASSES, request } from "../../tests/e2e/support/namespace.ts";
import type { PostgresServer } from "../../tests/e2e/support/postgres.ts";
import { runOrThrow } from "../../tests/e2e/support/process.ts";
import { openBucket, startS3 } from "../../tests/e2e/support/s3.ts";
import { eventually } from "../../tests/support/eventually.ts";
import { backupsIn } from "../../tests/support/points.ts";
import { tempDirectory } from "../../tests/support/subprocess.ts";
import { printLine } from "../../tools/output.ts";
import { buildBundle } from "../../tools/release/bundle.ts";
import { ROOT } from "../../tools/release/packages.ts";
import { usageOf } from "../process_usage.ts";
import { table } from "../report.ts";
import { applyDefaultClass } from "./default_class.ts";
import { fill, pluginOf } from "./restore.ts";
import { PostgresRig, serverInRam } from "./rig.ts";

const MAJOR = 18;
const SAMPLES = 3;
const TIMEOUT_MS = 3_600_000;
/** How long requests are counted. It is two poll intervals. */
const WINDOW_SECONDS = 60;
const LOCAL_JOBS = { flags: ["--local-jobs"] };

const [name = "", size = "200", fleetSize = "20"] = Deno.args;
const measure = { speed, memory, round, recovery }[name];
if (measure === undefined || !(Number(size) > 0)) {
  throw new Error("Usage: backup.ts speed|memory|round|recovery [SIZE] [DATABASES]");
}
await using stack = new AsyncDisposableStack();
const s3 = stack.use(await startS3());
const bucket = await s3.newBucket();
/** Bypasses the proxy that counts requests. */
const directSecret = { ...bucket.secret, AWS_ENDPOINT_URL: s3.directEndpoint };
printLine(table(await measure(Number(size))));

async function speed(megabytes: number): Promise<string[][]> {
  const rig = await PostgresRig.start(stack, { checkout: ROOT, unbundled: false }, MAJOR);
  stack.use(await rig.startOperator(LOCAL_JOBS));
  const edb = await pluginOf(rig);
  await rig.provision("db");
  const uri = await rig.uri("db");
  const pool = new pg.Pool({ connectionString: uri });
  const size = await fill(pool, megabytes).finally(() => pool.end());
  await turnOnBackups(rig, directSecret, { verifyInterval: "0s" });

  const samples = { Backup: [] as number[][], Restore: [] as number[][] };
  for (let n = 0; n < SAMPLES; n++) {
    // A scheduled backup runs at the start and after each restore.
    await rig.until("db", () => backupsOf(rig, "db").length > 2 * n);
    const dumpTime = await seconds(() => bareBackup(uri));
    const loadTime = await seconds(() => bareRestore(rig.server, "bare"));
    await sql(rig.server, "DROP DATABASE bare");
    const backup = await timed(() => edb("backup", "db"));
    const restore = await timed(() => edb("restore", "db", "--from=backup/latest", "--yes"));
    samples.Backup.push([backup.time, dumpTime, backup.runs]);
    samples.Restore.push([restore.time, loadTime, restore.runs]);
  }
  const rows = Object.entries(samples).map(([label, pairs]) => {
    const median = (n: number) => pairs.map((pair) => pair[n]!).sort((a, b) => a - b)[SAMPLES >> 1]!;
    const times = [median(0), median(1), median(0) / median(1)].map((value) => value.toFixed(2));
    return [label, ...times, `${Math.max(...pairs.map(([, , runs]) => runs!))}`];
  });
  return [[size, "kubectl edb, s", "Bare programs, s", "Ratio", "Runs of kubectl"], ...rows];
}

/** The dump arrives as fast as the uploader reads it, which is the worst case. */
async function memory(megabytes: number): Promise<string[][]> {
  const { path } = stack.use(await tempDirectory());
  await buildBundle(`${path}/app`);
  const opened = stack.adopt(await openBucket(bucket.url, directSecret), (opened) => opened.close());
  const sourceBytes = megabytes * 1e6;
  const env = await opened.streamerEnv({ direction: "upload", folder: "memory", sourceBytes });
  const streamer = new Deno.Command(Deno.execPath(), {
    args: ["run", ...streamerFlags([path]), `--allow-read=${path}`, `${path}/app/main.ts`, "stream"],
    env: { ...env, STREAM_DIR: path, RESULT_FILE: `${path}/result`, DENO_DIR: "/dev/null/cache" },
  }).spawn();
  // As a FIFO, `privileges` keeps the streamer alive once it has stored the dump.
  const shell = (script: string) => runOrThrow("sh", ["-ec", script], { cwd: path, timeoutMs: TIMEOUT_MS });
  await shell(`mkfifo privileges dump; touch complete; head -c ${sourceBytes} /dev/zero > dump`);
  await eventually("the dump is stored", async () => (await bucket.list()).length > 0, 60_000, 100);
  const { peakMiB, cpuSeconds } = usageOf(streamer.pid);
  await shell(": > privileges");
  if (!(await streamer.status).success) throw new Error(await Deno.readTextFile(`${path}/result`));
  return [["Dump, MB", "Peak RSS, MiB", "CPU, s"], [
    `${megabytes}`,
    peakMiB.toFixed(0),
    cpuSeconds.toFixed(1),
  ]];
}

async function round(count: number): Promise<string[][]> {
  const rig = await PostgresRig.start(stack, { checkout: ROOT, unbundled: false }, MAJOR);
  const options = { flags: [...LOCAL_JOBS.flags, `--poll-interval=${WINDOW_SECONDS / 2}s`] };
  const first = stack.use(await rig.startOperator(options));
  const names = Array.from({ length: count }, (_, n) => `db-${n}`);
  await Promise.all(names.map((name) => rig.provision(name)));
  // An empty database gets no trial.
  for (const name of names) await pipeline('psql "$URI" -c "CREATE TABLE t ()"', await rig.uri(name));
  const rows = [[`${count} databases`, "Time, s", "Lists", "Other requests", "Backups started"]];
  const phase = async (label: string, work: () => Promise<unknown>) => {
    const time = await seconds(work);
    const requests = bucket.requests.splice(0);
    const matching = (pattern: RegExp) => requests.filter((line) => pattern.test(line)).length;
    const lists = matching(/list-type=2/);
    rows.push([
      label,
      time.toFixed(0),
      ...[lists, requests.length - lists, matching(/^PUT .*description/)].map(String),
    ]);
  };
  const untilAll = (field: "id" | "verifiedAt") =>
    eventually(field, () => names.every((name) => backupsOf(rig, name)[0]?.[field]), TIMEOUT_MS, 200);
  await turnOnBackups(rig, bucket.secret);
  await phase("Until all are backed up", () => untilAll("id"));
  await phase("Then until all are verified", () => untilAll("verifiedAt"));
  await phase("Idle", () => delay(WINDOW_SECONDS * 1_000));
  await first[Symbol.asyncDispose]();
  stack.use(await rig.startOperator(options));
  await phase("After a restart", () => delay(WINDOW_SECONDS * 1_000));
  return rows;
}

/** The baseline takes no backups, because those of recovered databases wait while other recoveries run. */
async function recovery(megabytes: number): Promise<string[][]> {
  const rig = await PostgresRig.start(stack, { checkout: ROOT, unbundled: false }, MAJOR);
  stack.use(await rig.startOperator(LOCAL_JOBS));
  const edb = await pluginOf(rig);
  const names = Array.from({ length: Number(fleetSize) }, (_, n) => `db-${n}`);
  let size = "";
  for (const name of names) {
    await rig.provision(name);
    const pool = new pg.Pool({ connectionString: await rig.uri(name) });
    size = await fill(pool, megabytes).finally(() => pool.end());
  }
  await bareBackup(await rig.uri("db-0"));
  await turnOnBackups(rig, directSecret, { verifyInterval: "0s" });
  for (const name of names) await rig.until(name, () => backupsOf(rig, name).length > 0);
  await rig.server.halt();

  const bareTime = await bareLoads(names);
  await applyDefaultClass(rig.kube, stack.use(await serverInRam(MAJOR)).urlOf(OPERATOR));
  for (const name of names) {
    await rig.until(name, () => rig.resources.get(name)?.status?.recoveryPoint !== undefined);
  }
  const { time, runs } = await timed(() => edb("recover", "postgres", "--yes"));
  return [
    ["Databases", "kubectl edb recover, s", "Bare programs, s", "Ratio", "Runs of kubectl"],
    [
      `${names.length} of ${size}`,
      ...[time, bareTime, time / bareTime].map((value) => value.toFixed(2)),
      `${runs}`,
    ],
  ];
}

/** Returns the seconds that it takes to create these databases on a new server, and to load a dump into each. */
async function bareLoads(names: readonly string[]): Promise<number> {
  await using server = await serverInRam(MAJOR);
  const queue = names.values();
  const work = async () => {
    for (const database of queue) await bareRestore(server, database);
  };
  return await seconds(() => Promise.all(Array.from({ length: JOBS_PER_SERVER.perNamespace }, work)));
}

function bareBackup(uri: string): Promise<string> {
  return pipeline(
    'pg_dump --format=custom --compress=zstd:1 "$URI" | age -r "$RECIPIENT" | aws s3 cp - "$OBJECT"',
    uri,
  );
}

async function bareRestore(server: PostgresServer, database: string): Promise<void> {
  await sql(server, `CREATE DATABASE "${database}"`);
  await pipeline(
    'aws s3 cp "$OBJECT" - | age -d -i <(echo "$ageIdentity") | pg_restore --no-owner --no-acl -d "$URI"',
    server.urlOf({ database }),
  );
  await sql(server, "ANALYZE", { database });
}

async function pipeline(script: string, URI: string): Promise<string> {
  const env = {
    ...directSecret,
    AWS_REGION: "us-east-1",
    PATH: `${INSTALLATIONS}/${MAJOR}/bin:${Deno.env.get("PATH")}`,
    OBJECT: `s3://${bucket.name}/bare.age`,
    RECIPIENT: await identityToRecipient(directSecret.ageIdentity),
    URI,
  };
  return await runOrThrow("bash", ["-o", "pipefail", "-c", script], { env, timeoutMs: TIMEOUT_MS });
}

async function turnOnBackups({ kube }: PostgresRig, stringData: object, settings = {}): Promise<void> {
  const secretRef = { namespace: "kube-system", name: "bucket" };
  await applyAll(kube, [{ apiVersion: "v1", kind: "Secret", metadata: secretRef, stringData }]);
  await request(kube, "PATCH", `${CLASSES}/postgres`, {
    spec: { backups: { url: bucket.url, secretRef, ...settings } },
  });
}

function backupsOf(rig: PostgresRig, name: string) {
  return backupsIn(rig.resources.get(name)?.status) ?? [];
}

/** Returns the seconds and the runs of kubectl that a command of the plugin takes. */
async function timed(command: () => Promise<number>): Promise<{ time: number; runs: number }> {
  let runs = 0;
  const time = await seconds(async () => runs = await command());
  return { time, runs };
}

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return (performance.now() - start) / 1_000;
}
