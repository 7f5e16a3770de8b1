/**
 * The `.demo` directory, which holds the demo's credentials and backups while it runs.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import { takeLock } from "./lock.ts";

/** An open demo directory. */
export interface DemoDirectory {
  /** The path of a folder for backups, which starts empty. */
  readonly bucket: string;
  /** Writes a file that only the current user can read, and returns its path. */
  write(name: string, text: string): Promise<string>;
  /** Removes the demo's files, and the directory too if it is then empty. */
  remove(): Promise<void>;
}

/** Creates or reuses the directory and locks it. Throws if another demo holds the lock. */
export async function openDemoDirectory(path: string, clock: Clock): Promise<DemoDirectory> {
  try {
    await Deno.mkdir(path, { mode: 0o700 });
  } catch (error) {
    if (!(error instanceof Deno.errors.AlreadyExists)) {
      throw new Error(`Cannot create "${path}"; run the demo from a writable directory`, {
        cause: error,
      });
    }
    // Reject symbolic links, which could redirect the credentials to another location.
    if (!(await Deno.lstat(path)).isDirectory) {
      throw new Error(`"${path}" is not a directory. Move or delete it.`);
    }
  }
  const lockPath = `${path}/lock`;
  const lock = await takeLock(lockPath, clock);
  if (lock === undefined) {
    throw new Error(
      `Another demo is using "${path}". Stop it, or run this demo from another directory.`,
    );
  }
  const bucket = `${path}/bucket`;
  await removePath(bucket); // The key to the backups of a killed demo is gone, and they would block new databases.
  await Deno.mkdir(bucket, { mode: 0o700 });
  const written = new Set([bucket]);
  const write = async (name: string, text: string) => {
    const file = `${path}/${name}`;
    await removePath(file); // Overwriting would keep an old file's looser permissions.
    await Deno.writeTextFile(file, text, { mode: 0o600, createNew: true });
    written.add(file);
    return file;
  };
  return {
    bucket,
    write,
    async remove() {
      for (const file of written) await removePath(file);
      await removePath(lockPath);
      lock.close();
      for await (const _ of Deno.readDir(path)) return; // Keep the directory if it has other files.
      await Deno.remove(path);
    },
  };
}

async function removePath(path: string): Promise<void> {
  try {
    await Deno.remove(path, { recursive: true });
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}
