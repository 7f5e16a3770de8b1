/**
 * A file that one process holds at a time, and that its end lets go however it comes.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { sleep } from "../../util/wait.ts";

/**
 * How long a lock that is held is waited for, in milliseconds. It outlives a holder that was killed as it started a
 * command: the child shares it from its fork until its exec (flock(2)).
 */
const GRACE_MS = 3_000;
/** Time between two tries, in milliseconds. */
const LOOK_MS = 50;

/** Takes the lock at `path`, until the file is closed; resolves with nothing when another process keeps or removes it. */
export async function takeLock(path: string, clock: Clock): Promise<Deno.FsFile | undefined> {
  const end = clock.monotonic() + GRACE_MS;
  const file = await Deno.open(path, { create: true, write: true, mode: 0o600 });
  let taken = await file.tryLock(true);
  while (!taken && clock.monotonic() < end) {
    await sleep(clock, LOOK_MS);
    taken = await file.tryLock(true);
  }
  // A file that its holder removed as it ended keeps nobody out.
  if (taken && (await file.stat()).nlink !== 0) return file;
  file.close();
  return undefined;
}
