/**
 * The streamer's side of the folder that it shares with the PostgreSQL program, its *peer*.
 *
 * - `dump` is a FIFO, which the peer creates.
 * - `privileges` is a plain file.
 * - The sender creates `complete` before it closes the FIFO, because the end of a pipe proves nothing.
 * - A program that fails creates `failed`.
 *
 * The peer handles a tenant's data, so it is untrusted.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Clock } from "../../util/clock.ts";
import { sleep } from "../../util/wait.ts";

type Name = "dump" | "privileges" | "complete" | "failed";

const POLL_MS = 100;
/** The node may still be pulling the peer's image. */
const START_MINUTES = 30;

/** The streamer cannot go on, and only the peer knows why. */
export class PeerError extends Error {
  constructor(message = "The PostgreSQL program ended before the dump was complete") {
    super(message);
  }
}

/** The folder `STREAM_DIR`. */
export class SharedFolder {
  constructor(private readonly path: string, private readonly clock: Clock) {}

  has(name: Name): boolean {
    return existsSync(join(this.path, name));
  }

  /** Rejects once the peer has failed. */
  async watchPeer(): Promise<never> {
    while (!this.has("failed")) await sleep(this.clock, POLL_MS);
    throw new PeerError();
  }

  /** Waits until the peer has created the FIFO. */
  async waitForPeer(): Promise<void> {
    const deadline = this.clock.monotonic() + START_MINUTES * 60_000;
    while (!this.has("dump")) {
      if (this.clock.monotonic() > deadline) {
        throw new PeerError(`The PostgreSQL program did not start within ${START_MINUTES} minutes`);
      }
      await sleep(this.clock, POLL_MS);
    }
  }

  /** Opens a file of the peer. A link is refused, because it could lead to the streamer's own environment. */
  async open(name: Name, access: "read" | "write"): Promise<Deno.FsFile> {
    const path = join(this.path, name);
    const file = await Deno.open(path, { [access]: true });
    const [opened, named] = [await file.stat(), await Deno.lstat(path)];
    if (opened.dev === named.dev && opened.ino === named.ino) return file;
    throw new Error(`The PostgreSQL program replaced its file ${name} with a link`);
  }

  /** Creates a file that must not exist. */
  create(name: Name): Promise<Deno.FsFile> {
    return Deno.open(join(this.path, name), { write: true, createNew: true });
  }

  /** Creates an empty file, unless it exists. */
  async mark(name: "complete" | "failed"): Promise<void> {
    try {
      (await this.create(name)).close();
    } catch (error) {
      if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
    }
  }
}
