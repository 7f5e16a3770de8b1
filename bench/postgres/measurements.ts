/**
 * The measurements on PostgreSQL. Each starts its own operator, so any of them can run alone.
 *
 * @module
 */
import { delay } from "@std/async";
import { OPERATOR, providerOn, sql } from "../../tests/e2e/postgres/support.ts";
import { request } from "../../tests/e2e/support/namespace.ts";
import { FaultProxy, postgresProtocol } from "../../tests/support/fault_proxy.ts";
import { CALL } from "../../tests/support/provider_calls.ts";
import { usageOf } from "../process_usage.ts";
import { logIn } from "./bare_sql.ts";
import { emptyTables, LARGE, measureMoves, type Moves } from "./move.ts";
import { measureOutages } from "./restore.ts";
import type { PostgresRig } from "./rig.ts";

/** What was measured, the operator's figure, the figure that it is compared with, and their ratio. */
export type Row = readonly [string, string, string, string];

/** A measurement. `count` is the number of resources in `bulk`, and limits the other measurements. */
type Measurement = (rig: PostgresRig, count: number) => Promise<Row[]>;

/** The measurements, in the order in which they run. */
export const MEASUREMENTS: Readonly<Record<string, Measurement>> = {
  single,
  bulk,
  handover,
  slow,
  restore,
  move,
  tables,
  full,
  roles,
};

const SAMPLES = 15;
/** The first samples load code and open connections, and are discarded. */
const WARM_UP = 3;
/** The pause before each sample, in which the operator finishes writing the status and Events. */
const GAP_MS = 100;
const ROLES = 6_000;
const HANDOVER_COUNT = 30;
const SLOW_CREATE_MS = 2_000;

/** Creates and deletes one database at a time. The operator and the bare SQL take turns. */
async function single(rig: PostgresRig, count: number): Promise<Row[]> {
  await using _ = await rig.startOperator();
  return await oneAtATime(rig, "single", count);
}

async function oneAtATime(rig: PostgresRig, prefix: string, count: number): Promise<Row[]> {
  const samples: number[][] = [];
  for (const name of namesOf(prefix, WARM_UP + Math.min(count, SAMPLES))) {
    const create = await time(() => rig.apply(name).then(() => rig.uri(name)).then(logIn));
    await rig.ready(name);
    const remove = await time(() => rig.delete(name));
    const bareCreate = await time(() => rig.bare.create(name).then(logIn));
    samples.push([create, bareCreate, remove, await time(() => rig.bare.delete(name))]);
  }
  const median = (n: number) => medianOf(samples.slice(WARM_UP).map((sample) => sample[n]!));
  return [
    compared("One create, to a Secret that logs in", median(0), median(1)),
    compared("One delete", median(2), median(3)),
  ];
}

/** Creates many databases at once, and then deletes them at once. */
async function bulk(rig: PostgresRig, count: number): Promise<Row[]> {
  const timeAll = (action: (name: string) => Promise<unknown>) =>
    time(() => Promise.all(namesOf("bulk", count).map(action)));
  const bareCreate = await timeAll((name) => rig.bare.create(name));
  const bareDelete = await timeAll((name) => rig.bare.delete(name));
  await using operator = await rig.startOperator();
  await operator.logged("ProviderConnected");
  const idle = usageOf(operator.pid);
  const create = await timeAll((name) => rig.provision(name));
  await expectDatabases(rig, "bulk", count);
  const remove = await timeAll((name) => rig.delete(name));
  await expectDatabases(rig, "bulk", 0);
  const { peakMiB, cpuSeconds } = usageOf(operator.pid);
  return [
    compared(`${count} creates`, create, bareCreate),
    compared(`${count} deletes`, remove, bareDelete),
    ["The operator's CPU for both", format((cpuSeconds - idle.cpuSeconds) * 1_000), "", ""],
    ["Its peak RSS before and after", `${idle.peakMiB.toFixed(0)}; ${peakMiB.toFixed(0)} MiB`, "", ""],
  ];
}

/** Sends SIGTERM to the leader once it has started all creates, and waits for the standby to finish them. */
async function handover(rig: PostgresRig, count: number): Promise<Row[]> {
  const flags = ["--leader-elect", "--lease-namespace=default"];
  await using leader = await rig.startOperator({ flags });
  const { effectBoundSeconds, readLagSeconds } = await leader.logged("ProviderConnected");
  const windowMs = (Number(effectBoundSeconds) + Number(readLagSeconds)) * 1_000;
  // A leader cannot hand over cleanly during the window that it inherited.
  const inherited = delay(windowMs);
  await using _ = await rig.startOperator({ flags });
  await inherited;

  const names = namesOf("handover", Math.min(count, HANDOVER_COUNT));
  await Promise.all(names.map(async (name) => {
    await rig.apply(name);
    await rig.until(name, () => rig.resources.get(name)?.metadata.finalizers !== undefined);
  }));
  const stoppedAt = performance.now();
  await leader[Symbol.asyncDispose]();
  const left = names.filter((name) => !rig.isReady(name)).length;
  await Promise.all(names.map((name) => rig.ready(name)));
  const ms = performance.now() - stoppedAt;
  await expectDatabases(rig, "handover", names.length);
  return [
    compared(`Finishing ${left} started creates after SIGTERM, and the consistency window`, ms, windowMs),
  ];
}

/** Creates databases through a proxy that delays every CREATE DATABASE, and counts the warnings. */
async function slow(rig: PostgresRig, count: number): Promise<Row[]> {
  await using proxy = new FaultProxy(rig.server.port, postgresProtocol);
  proxy.delayMs = (statement) => statement.startsWith("CREATE DATABASE") ? SLOW_CREATE_MS : 0;
  await using operator = await rig.startOperator({ port: proxy.port });
  const names = namesOf("slow", Math.ceil(count / 2));
  await Promise.all(names.map((name) => rig.provision(name)));
  await expectDatabases(rig, "slow", names.length);

  const path = "/api/v1/namespaces/default/events?fieldSelector=type=Warning";
  const events: { involvedObject: { name: string } }[] = (await request(rig.kube, "GET", path)).body.items;
  const warnings = events.filter(({ involvedObject }) => names.includes(involvedObject.name));
  const failures = operator.log().filter(({ code }) => code === "OperationFailed");
  return [
    [`Warning Events in ${names.length} slow creates`, `${warnings.length}`, "", ""],
    [`Failed attempts in ${names.length} slow creates`, `${failures.length}`, "", ""],
  ];
}

/** Restores databases while a client uses them, and lists every sample. */
async function restore(rig: PostgresRig): Promise<Row[]> {
  return [...await measureOutages(rig)].flatMap(([size, samples]) =>
    labeled([
      ["The command", samples.map(({ commandMs }) => format(commandMs)).join(", "), "", ""],
      ["A client's time without service", samples.map(({ gapMs }) => format(gapMs)).join(", "), "", ""],
      ["Its failed attempts", samples.map(({ failures }) => failures).join(", "), "", ""],
    ], `restoring ${size}`)
  );
}

/** Moves a database to another server while a client writes. */
async function move(rig: PostgresRig): Promise<Row[]> {
  return (await measureMoves(rig, [LARGE], 5)).flatMap(rowsOfMoves);
}

/** Like `move`, for databases whose cost is the number of their objects and grants. */
async function tables(rig: PostgresRig): Promise<Row[]> {
  const results = await measureMoves(rig, [150, 1_500].flatMap(emptyTables), 3);
  return results.flatMap((moves, n) => {
    if (n % 2 === 0) return rowsOfMoves(moves);
    const [own, without] = [medianOf(moves.downtimes), medianOf(results[n - 1]!.downtimes)];
    return [...rowsOfMoves(moves), compared("That downtime, and the one without users", own, without)];
  });
}

function rowsOfMoves({ contents, downtimes, copies }: Moves): Row[] {
  return labeled([
    compared("A client's downtime, and a bare dump and restore", medianOf(downtimes), medianOf(copies)),
    ["Every sample", downtimes.map(format).join(", "), copies.map(format).join(", "), ""],
  ], `moving ${contents}`);
}

/** Fills the server with five times `count` databases, and measures a poll, a restart, a create and a delete. */
async function full(rig: PostgresRig, count: number): Promise<Row[]> {
  const names = namesOf("full", 5 * count);
  {
    await using _ = await rig.startOperator();
    for (let n = 0; n < names.length; n += count) {
      await Promise.all(names.slice(n, n + count).map((name) => rig.provision(name)));
    }
  }
  await using provider = providerOn(rig.server.urlOf(OPERATOR));
  await provider.info(CALL);
  const poll = await time(async () => {
    let pageToken: string | undefined;
    do pageToken = (await provider.list({ ...CALL, tags: {}, pageToken })).nextPageToken; while (pageToken);
  });
  await using stack = new AsyncDisposableStack();
  const restart = await time(async () => {
    stack.use(await rig.startOperator());
    await rig.provision("restarted");
  });
  await expectDatabases(rig, "full", names.length);
  const rows: Row[] = [
    ["A poll", format(poll), "", ""],
    ["A restart, until a new resource is Ready", format(restart), "", ""],
    ...await oneAtATime(rig, "among", count),
  ];
  return labeled(rows, `with ${names.length} databases`);
}

/** Like `single`, after granting the operator's role as many roles as thousands of databases would. */
async function roles(rig: PostgresRig, count: number): Promise<Row[]> {
  await sql(
    rig.server,
    `DO $$ BEGIN FOR n IN 1..${ROLES} LOOP
      EXECUTE format('CREATE ROLE %I LOGIN ADMIN %I', 'db_' || n || '_' || repeat('a', 20), '${OPERATOR.user}');
    END LOOP; END $$; ANALYZE`,
  );
  await using _ = await rig.startOperator();
  return labeled(await oneAtATime(rig, "roles", count), `with ${ROLES} roles`);
}

function labeled(rows: readonly Row[], suffix: string): Row[] {
  return rows.map(([label, ...rest]) => [`${label}, ${suffix}`, ...rest]);
}

function namesOf(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}-${i}`);
}

/** Returns how many milliseconds `action` takes. */
async function time(action: () => Promise<unknown>): Promise<number> {
  await delay(GAP_MS);
  const startedAt = performance.now();
  await action();
  return performance.now() - startedAt;
}

function medianOf(samples: readonly number[]): number {
  return samples.toSorted((a, b) => a - b)[Math.floor(samples.length / 2)]!;
}

function format(ms: number): string {
  return ms < 1_000 ? `${ms.toFixed(0)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}

function compared(label: string, ms: number, baselineMs: number): Row {
  return [label, format(ms), format(baselineMs), (ms / baselineMs).toFixed(2)];
}

/** Throws if the operator duplicated or leaked a database of the resources whose names have this prefix. */
async function expectDatabases({ server }: PostgresRig, prefix: string, count: number): Promise<void> {
  const { length } = await sql(server, `SELECT FROM pg_database WHERE datname ~ '^db_default_${prefix}_'`);
  if (length !== count) throw new Error(`Expected ${count} databases, but the server has ${length}`);
}
