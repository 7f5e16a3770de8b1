/**
 * A file that one process holds at a time, and that its end lets go however it comes.
 *
 * @module
 */
import type { Clock } from "../../core/clock.ts";
import { sleep } from "../../core/wait.ts";

/**
 * How long a lock that is held is waited for, in milliseconds. It outlives a holder that was killed as it started a
 * command: the child shares it from its fork until its exec (flock(2)).
 */
const GRACE_MS = 3_000;
/** Time between two tries, in milliseconds. */
const LOOK_MS = 50;

/** Takes the lock at `path`, until the file is closed; resolves with nothing when another process keeps it. */
export async function takeLock(path: string, clock: Clock): Promise<Deno.FsFile | undefined> {
  const end = clock.monotonic() + GRACE_MS;
  while (true) {
    // Opened anew each time: a holder that ends may remove the file.
    const file = await Deno.open(path, { create: true, write: true, mode: 0o600 });
    if (await file.tryLock(true)) return file;
    file.close();
    if (clock.monotonic() >= end) return undefined;
    await sleep(clock, LOOK_MS);
  }
}
