/**
 * Runs a throwaway PostgreSQL server on loopback.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import type { Random } from "../../util/random.ts";
import { messageOf } from "../../util/text.ts";
import { sleep } from "../../util/wait.ts";
import { buildOf, installBinaries } from "./binaries.ts";

/** A running server. */
export interface PostgresServer {
  /** The URL of a role that has only the privileges that docs/reference/postgres.md gives the operator. */
  readonly url: string;
  /** Stops the server and deletes its data. */
  stop(): Promise<void>;
}

/** Dependencies of {@linkcode startPostgres}. */
export interface ServerEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly signal: AbortSignal;
}

/** The user ID of `nobody`. PostgreSQL refuses to run as root. */
const NOBODY = 65_534;
/** The time limit for a server to accept connections. The download has its own. */
const START_MS = 90_000;
const POLL_MS = 50;
/** Below the ephemeral ports, which any outgoing connection could take while a server starts or is replaced. */
const PORTS = { first: 11_000, count: 9_000, attempts: 100 };

/**
 * Runs the server until standard input closes, then deletes its folder. The input also closes if the demo is
 * killed, so no server outlives its demo. A server that has only just started ignores SIGQUIT, so SIGTERM follows.
 */
export const SUPERVISOR = '"$@" > "$0/log" 2>&1 & read -r _; kill -QUIT $!; kill $!; wait; rm -rf "$0"';

/** Prepares a server as docs/reference/postgres.md describes. */
function setUpStatements(password: string): string[] {
  return [
    `CREATE ROLE edb_operator LOGIN NOINHERIT CREATEDB CREATEROLE PASSWORD '${password}'`,
    "GRANT pg_signal_backend TO edb_operator",
    "GRANT CONNECT ON DATABASE postgres TO edb_operator",
    "REVOKE CONNECT ON DATABASE postgres, template1 FROM PUBLIC",
  ];
}

/**
 * Downloads a major version of PostgreSQL, starts it and prepares it for the `postgres` provider.
 *
 * @param predecessor The URL of a stopped server, whose port and password the new one takes.
 */
export async function startPostgres(
  version: string,
  { clock, random, signal }: ServerEnvironment,
  predecessor?: URL,
): Promise<PostgresServer> {
  const build = buildOf(version);
  if (build === undefined) {
    throw new Error(`npm has no PostgreSQL for ${Deno.build.os} on ${Deno.build.arch}`);
  }
  // Unlike the demo's directory, /tmp is accessible to the user who runs the server.
  const folder = await Deno.makeTempDir({ dir: "/tmp", prefix: "externaldatabase-demo-" });
  const user = Deno.uid() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined;
  const asServer = { ...user, cwd: "/", env: { LC_ALL: "C" } };
  const [adminPassword, password] = [crypto.randomUUID(), predecessor?.password ?? crypto.randomUUID()];
  const port = predecessor?.port ?? freePort(random);
  const urlOf = (login: string) => `postgres://${login}@127.0.0.1:${port}/postgres?sslmode=disable`;
  let stop = () => Deno.remove(folder, { recursive: true });
  try {
    await installBinaries(build, folder, signal);
    signal.throwIfAborted();
    await Deno.chmod(folder, 0o700);
    await Deno.writeTextFile(`${folder}/password`, adminPassword, { mode: 0o600 });
    if (user) await run("chown", { args: ["-R", `${NOBODY}`, folder] });
    await run(`${folder}/bin/initdb`, {
      ...asServer,
      args: [
        ...["-D", `${folder}/data`, "-U", "postgres", "-A", "scram-sha-256", `--pwfile=${folder}/password`],
        ...["--no-locale", "-E", "UTF8", "--no-sync"],
      ],
    });
    const supervisor = new Deno.Command("sh", {
      ...asServer,
      args: [
        ...["-c", SUPERVISOR, folder, `${folder}/bin/postgres`, "-D", `${folder}/data`],
        ...["-h", "127.0.0.1", "-p", `${port}`, "-k", "", "-c", "fsync=off"],
      ],
      stdin: "piped",
      stdout: "null",
      stderr: "null",
      detached: true, // Ctrl-C must stop the operator before its server.
    }).spawn();
    stop = async () => {
      await supervisor.stdin.close();
      await supervisor.status;
    };
    const limit = AbortSignal.any([signal, AbortSignal.timeout(START_MS)]);
    await runOnceReady(urlOf(`postgres:${adminPassword}`), setUpStatements(password), clock, limit);
    return { url: urlOf(`edb_operator:${password}`), stop };
  } catch (cause) {
    const log = await Deno.readTextFile(`${folder}/log`).catch(() => ""); // Absent if the server never ran.
    await stop();
    throw new Error(`Cannot start PostgreSQL: ${messageOf(cause)} ${log.slice(-400)}`.trim(), { cause });
  }
}

/** Runs statements on a server that is starting. Rejects with the last connection error once the signal aborts. */
async function runOnceReady(
  url: string,
  statements: readonly string[],
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  // @ts-types="@types/pg"
  const { default: pg } = await import("pg");
  while (true) {
    const client = new pg.Client({
      connectionString: url,
      connectionTimeoutMillis: 10_000,
      query_timeout: 30_000,
    });
    try {
      await client.connect();
    } catch (error) {
      if (signal.aborted) throw error;
      await sleep(clock, POLL_MS);
      continue;
    }
    try {
      for (const statement of statements) await client.query(statement);
      return;
    } finally {
      await client.end();
    }
  }
}

function freePort(random: Random): number {
  for (let attempt = 0; attempt < PORTS.attempts; attempt++) {
    const port = PORTS.first + Math.floor(random.next() * PORTS.count);
    try {
      Deno.listen({ hostname: "127.0.0.1", port }).close();
      return port;
    } catch (error) {
      if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    }
  }
  throw new Error(`Found no free port for PostgreSQL in ${PORTS.attempts} attempts`);
}

async function run(command: string, options: Deno.CommandOptions): Promise<void> {
  const { success, stderr } = await new Deno.Command(command, options).output();
  if (!success) throw new Error(`${command} failed: ${new TextDecoder().decode(stderr).trim().slice(-400)}`);
}
