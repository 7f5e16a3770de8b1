/**
 * Finds PostgreSQL's client programs on this machine.
 *
 * @module
 */
import { basename, join, resolve } from "node:path";

const PROGRAMS = ["pg_dump", "pg_restore", "psql"];
/** Where a Job finds `bash` and the standard utilities. */
const SYSTEM_PATH = "/usr/bin:/bin";

/** This machine lacks the client programs of a version. */
export class ClientsMissing extends Error {}

/** The folders that the packages of Debian, RHEL, Homebrew and Postgres.app leave off the PATH. */
function installFolders(major: number): string[] {
  return [
    `/usr/lib/postgresql/${major}/bin`,
    `/usr/pgsql-${major}/bin`,
    ...["/opt/homebrew", "/usr/local", "/home/linuxbrew/.linuxbrew"].flatMap((prefix) =>
      [`postgresql@${major}`, `libpq@${major}`, "libpq"].map((formula) => `${prefix}/opt/${formula}/bin`)
    ),
    `/Applications/Postgres.app/Contents/Versions/${major}/bin`,
  ];
}

/**
 * Returns a PATH for a Job, which starts with the first folder that has all client programs of this version.
 * It searches `searchPath`, then the usual folders. Throws an error that names the packages if there is none.
 */
export async function pathWithClients(major: number, searchPath: string, signal: AbortSignal) {
  const listed = searchPath.split(":").filter((folder) => folder !== "").map((folder) => resolve(folder));
  const rejected: string[] = [];
  for (const folder of new Set([...listed, ...installFolders(major)])) {
    if (!await hasOwnDump(folder)) continue;
    const majors = await Promise.all(PROGRAMS.map((name) => majorOf(join(folder, name), signal)));
    if (majors.every((each) => each === major)) return `${folder}:${SYSTEM_PATH}`;
    rejected.push(folder);
  }
  throw new ClientsMissing(
    `The operator's machine lacks pg_dump, pg_restore or psql of PostgreSQL ${major}. ` +
      `Install postgresql-client-${major} (Debian, Ubuntu), postgresql${major} (RHEL) or ` +
      `postgresql@${major} (Homebrew), or add their folder to the operator's PATH.` +
      (rejected.length > 0 ? ` Those in ${rejected.join(", ")} have another version or do not run.` : ""),
  );
}

/** Debian's `pg_wrapper` does not count, because the version that it runs depends on the connection. */
function hasOwnDump(folder: string): Promise<boolean> {
  // Like a shell, skip a folder that is missing or cannot be read.
  return Deno.realPath(join(folder, "pg_dump")).then((path) => basename(path) !== "pg_wrapper", () => false);
}

/** Returns `undefined` if the program is missing or does not run. */
async function majorOf(program: string, signal: AbortSignal): Promise<number | undefined> {
  signal.throwIfAborted();
  const options = { args: ["--version"], clearEnv: true, env: { PATH: SYSTEM_PATH }, signal };
  try {
    const { stdout } = await new Deno.Command(program, options).output();
    const [, major] = /\(PostgreSQL\) (\d+)/.exec(new TextDecoder().decode(stdout)) ?? [];
    return major === undefined ? undefined : Number(major);
  } catch (error) {
    // The operator needs Deno's permission to run any program, so another folder would not help.
    if (error instanceof Deno.errors.NotCapable) throw error;
    return undefined;
  }
}
