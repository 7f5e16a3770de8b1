/**
 * Measures how long a restore keeps a reconnecting client from its database.
 *
 * @module
 */
import { delay } from "@std/async";
// @ts-types="@types/pg"
import pg from "pg";
import { shellEnv } from "../../tests/docs/run.ts";
import { installPlugin } from "../../tests/e2e/support/plugin.ts";
import { runOrThrow } from "../../tests/e2e/support/process.ts";
import type { PostgresRig } from "./rig.ts";

/** With their index, this many rows take about one megabyte. */
const ROWS_PER_MB = 6_500;
const SAMPLES = 3;
/** The client's pause after each query and each failure. */
const PAUSE_MS = 5;

/** What the client saw of one restore. */
export interface Outage {
  /** The time from the last answer of the old database to the first answer of the restored one. */
  readonly gapMs: number;
  /** The number of queries and connections that failed. */
  readonly failures: number;
  /** The duration of `kubectl edb restore`. */
  readonly commandMs: number;
}

/** Installs the plugin, and returns a function that runs it. That returns how often the plugin has run kubectl. */
export async function pluginOf({ kube: { dir, kubeconfig, kubectlBin } }: PostgresRig) {
  const bin = await installPlugin(dir);
  const log = `${dir}/kubectl-runs`;
  await Deno.writeTextFile(`${bin}/kubectl`, `#!/bin/sh\necho >> ${log}\nexec ${kubectlBin} "$@"\n`, {
    mode: 0o755,
  });
  const env = { ...shellEnv(bin), KUBECONFIG: kubeconfig };
  return async (...args: string[]) => {
    await Deno.writeTextFile(log, "");
    await runOrThrow(kubectlBin, ["edb", ...args], { env, timeoutMs: 300_000 });
    return (await Deno.stat(log)).size;
  };
}

/** Creates the table `t`, and returns the size of the database. */
export async function fill(pool: pg.Pool, megabytes: number): Promise<string> {
  await pool.query(`CREATE TABLE t (id int PRIMARY KEY, a text, b text);
      INSERT INTO t SELECT n, md5(n::text), repeat(md5((-n)::text), 2) FROM generate_series(1, ${
    megabytes * ROWS_PER_MB
  }) n`);
  const { rows } = await pool.query("SELECT pg_size_pretty(pg_database_size(current_database())) AS size");
  return rows[0].size;
}

/** Restores a small and a large database several times. Returns the outages by the database's size. */
export async function measureOutages(rig: PostgresRig): Promise<Map<string, Outage[]>> {
  await using _ = await rig.startOperator({ flags: ["--local-jobs"] });
  const edb = await pluginOf(rig);
  const outages = new Map<string, Outage[]>();
  for (const [name, megabytes] of [["small", 1], ["large", 200]] as const) {
    await rig.provision(name);
    const pool = new pg.Pool({ connectionString: await rig.uri(name), max: 1 });
    pool.on("error", () => {}); // The pool replaces an idle session that the swap ends.
    const size = await fill(pool, megabytes);
    await edb("copy", name, `${name}-saved`);
    const samples: Outage[] = [];
    while (samples.length < SAMPLES) {
      samples.push(await outageDuring(pool, edb("restore", name, `--from=${name}-saved`, "--yes")));
    }
    await pool.end();
    outages.set(size, samples);
  }
  return outages;
}

async function outageDuring(pool: pg.Pool, command: Promise<unknown>): Promise<Outage> {
  const startedAt = performance.now();
  const answers: { oid: number; at: number }[] = [];
  let failures = 0;
  let isRunning = true;
  const query = async () => {
    while (isRunning) {
      await pool.query("SELECT oid FROM pg_database, t WHERE datname = current_database() AND id = 1").then(
        ({ rows }) => answers.push({ oid: rows[0].oid, at: performance.now() }),
        () => failures++,
      );
      await delay(PAUSE_MS);
    }
  };
  await Promise.all([command.finally(() => isRunning = false), query()]);
  const first = answers.findIndex(({ oid }) => oid !== answers[0]!.oid);
  if (first < 0) throw new Error("The client never reached the restored database");
  return {
    gapMs: answers[first]!.at - answers[first - 1]!.at,
    failures,
    commandMs: performance.now() - startedAt,
  };
}
