/**
 * The local provider's data folder.
 *
 * - `lock`: held by the process that uses the folder.
 * - `account`: a generated ID for this folder, which the provider reports as its account ID.
 * - `records/<id>.json`: each database's settings and lifecycle phase (its record).
 * - `servers/<id>/`: the files of each PostgreSQL server.
 * - `gone/<id>`: an empty file for each deleted database, so that its ID is never reused.
 * - `postgresql/<version>/`: the PostgreSQL executables and libraries.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { ignoreNotFound, replaceFile, TEMP_SUFFIX } from "../files.ts";
import { takeLock } from "./lock.ts";
import { serverUser } from "./processes.ts";
import { type LocalRecord, parseRecord } from "./record.ts";

const MARK = "externaldatabase-local/1";

/** A data folder that this process has locked. */
export class LocalFolder {
  private constructor(readonly path: string, private readonly lock: Deno.FsFile, readonly account: string) {}

  /**
   * Opens or creates a folder. `account` is the account ID to store if the folder is new. Rejects if the
   * folder is locked, contains unrelated files or is inaccessible to the user who runs PostgreSQL.
   */
  static async open(path: string, account: string, clock: Clock): Promise<LocalFolder> {
    await Deno.mkdir(path, { recursive: true, mode: 0o711 });
    const real = await Deno.realPath(path);
    for await (const { name } of Deno.readDir(real)) {
      if (!ENTRIES.some((entry) => name === entry || name === `${entry}${TEMP_SUFFIX}`)) {
        throw new Error(
          `"${real}" contains the unrelated file "${name}". Use a dedicated folder for the local provider`,
        );
      }
    }
    await checkReachable(real);
    const lock = await takeLock(`${real}/lock`, clock);
    if (lock === undefined) throw new Error(`Another process is using the folder "${real}"`);
    try {
      for (
        const [name, mode] of [["records", 0o700], ["servers", 0o711], ["gone", 0o700], [
          "postgresql",
          0o755,
        ]] as const
      ) {
        await Deno.mkdir(`${real}/${name}`, { recursive: true });
        await Deno.chmod(`${real}/${name}`, mode);
      }
      const known = await accountOf(real);
      if (known === undefined) await replaceFile(`${real}/account`, `${MARK} ${account}\n`);
      return new LocalFolder(real, lock, known ?? account);
    } catch (error) {
      lock.close();
      throw error;
    }
  }

  /** Folder of one database's server. */
  serverFolder(id: string): string {
    return `${this.path}/servers/${id}`;
  }

  /** Returns the folder for a version's binaries and a temporary folder to install them in. */
  binaries(version: string): { readonly path: string; readonly temporary: string } {
    const path = `${this.path}/postgresql/${version}`;
    return { path, temporary: `${path}${TEMP_SUFFIX}` };
  }

  /**
   * Reads the JSON record of every database. Rejects if one is invalid, because skipping it would make its
   * database look deleted.
   */
  async records(): Promise<LocalRecord[]> {
    const folder = `${this.path}/records`;
    for (const name of await namesIn(folder)) {
      if (name.endsWith(TEMP_SUFFIX)) await Deno.remove(`${folder}/${name}`); // A crash left it half written.
    }
    return await recordsIn(folder);
  }

  /** Returns the ids that have a server folder. */
  servers(): Promise<string[]> {
    return namesIn(`${this.path}/servers`);
  }

  /** Writes a database's JSON record atomically and flushes it to disk. */
  async save(record: LocalRecord): Promise<void> {
    await replaceFile(this.#recordFile(record.id), JSON.stringify(record));
  }

  /** Removes a deleted database's JSON record, and leaves a marker so that its ID is never reused. */
  async forget(id: string): Promise<void> {
    await Deno.writeTextFile(`${this.path}/gone/${id}`, "", { mode: 0o600 });
    await Deno.remove(this.#recordFile(id));
  }

  /** Ids of the databases that were deleted. */
  async gone(): Promise<Set<string>> {
    return new Set(await namesIn(`${this.path}/gone`));
  }

  /** Releases the lock. */
  release(): void {
    this.lock.close();
  }

  /** Removes the provider's files, and the folder itself if it is then empty. */
  async remove(): Promise<void> {
    for (const name of ENTRIES.toReversed()) { // Remove the lock last.
      await Deno.remove(`${this.path}/${name}`, { recursive: true }).catch(ignoreNotFound);
    }
    this.release();
    if ((await namesIn(this.path)).length === 0) await Deno.remove(this.path);
  }

  #recordFile(id: string): string {
    return `${this.path}/records/${id}.json`;
  }
}

/** Reads the account ID and database records from a data folder, without locking or changing it. */
export async function readFolder(
  path: string,
): Promise<{ readonly account: string | undefined; readonly records: readonly LocalRecord[] }> {
  const account = await accountOf(path);
  return { account, records: account === undefined ? [] : await recordsIn(`${path}/records`) };
}

/** Returns the folder's account id, or `undefined` if the folder is new. */
async function accountOf(path: string): Promise<string | undefined> {
  const text = await Deno.readTextFile(`${path}/account`).catch(ignoreNotFound);
  if (text === undefined) return undefined;
  const [mark, account] = text.trim().split(" ");
  if (mark !== MARK || account === undefined) throw new Error(`"${path}/account" has an unsupported format`);
  return account;
}

async function recordsIn(folder: string): Promise<LocalRecord[]> {
  const records: LocalRecord[] = [];
  for (const name of await namesIn(folder)) {
    if (name.endsWith(TEMP_SUFFIX)) continue; // Skip files that are still being written.
    const path = `${folder}/${name}`;
    const text = await Deno.readTextFile(path).catch(ignoreNotFound);
    if (text === undefined) continue; // The file was deleted after the folder was listed.
    try {
      records.push(parseRecord(text));
    } catch (cause) {
      throw new Error(
        `Reading the record "${path}" failed: ${cause instanceof Error ? cause.message : cause}`,
        { cause },
      );
    }
  }
  return records;
}

const ENTRIES = ["lock", "account", "records", "servers", "gone", "postgresql"];

async function namesIn(path: string): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of Deno.readDir(path)) names.push(name);
  return names;
}

/**
 * Returns the innermost folder, among `path` and its parents, that the user who runs PostgreSQL cannot enter.
 * Returns `undefined` if there is none.
 */
export async function findInaccessibleFolder(path: string): Promise<string | undefined> {
  if (serverUser() === undefined) return undefined;
  for (let at = path; at !== "" && at !== "/"; at = at.slice(0, at.lastIndexOf("/"))) {
    const { mode } = await Deno.stat(at);
    if (mode !== null && (mode & 0o001) === 0) return at;
  }
  return undefined;
}

async function checkReachable(path: string): Promise<void> {
  const closed = await findInaccessibleFolder(path);
  if (closed === undefined) return;
  throw new Error(
    `PostgreSQL cannot run as root, so it runs as uid ${serverUser()?.uid}, which has no access to "${closed}". ` +
      "Run chmod o+x on that folder, or choose another data folder",
  );
}
