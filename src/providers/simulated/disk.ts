/**
 * Saves the simulated cloud to a file. A server that awaits {@linkcode StateFile.durable} before each
 * response never loses an acknowledged change.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { sleep } from "../../util/wait.ts";
import type { SimulatedCloud } from "./cloud.ts";

/** Interval between background saves. */
const PERIOD_MS = 500;
/** Delay before a save, which lets concurrent calls share one write. */
const BATCH_MS = 10;

/** Loads a state file, if it exists. Throws if it is unreadable or invalid. */
export async function loadFile(cloud: SimulatedCloud, path: string): Promise<void> {
  let text: string;
  try {
    text = await Deno.readTextFile(path);
  } catch (cause) {
    if (cause instanceof Deno.errors.NotFound) return;
    throw new Error(`Cannot read the simulated cloud's state file "${path}"`, { cause });
  }
  cloud.load(text);
}

/** Replaces the state file atomically and flushes it to disk. Only the current user can read it. */
export async function saveFile(cloud: SimulatedCloud, path: string): Promise<void> {
  try {
    const temporary = `${path}.new`;
    await Deno.writeTextFile(temporary, cloud.dump(), { mode: 0o600 });
    using file = await Deno.open(temporary, { write: true });
    await file.syncData();
    await Deno.rename(temporary, path);
  } catch (cause) {
    throw new Error(`Cannot write the simulated cloud's state file "${path}"`, { cause });
  }
}

/** Keeps a state file up to date. Use one instance per file. */
export class StateFile {
  /** The value of the cloud's change counter (`revision`) at the last successful save. */
  #saved = -1;
  #saving: Promise<void> | undefined;

  constructor(
    private readonly cloud: SimulatedCloud,
    private readonly path: string,
    private readonly clock: Clock,
  ) {}

  /** Resolves once all changes so far are on disk. */
  async durable(): Promise<void> {
    const wanted = this.cloud.revision;
    // A save that is already running may have started before the latest change, so another may be needed.
    while (this.#saved < wanted) {
      this.#saving ??= this.#save().finally(() => this.#saving = undefined);
      await this.#saving;
    }
  }

  /** Saves periodically until `signal` aborts. Failures go to `onError` and are retried. */
  async keep(signal: AbortSignal, onError: (error: unknown) => void): Promise<void> {
    while (await sleep(this.clock, PERIOD_MS, signal).then(() => true, () => false)) {
      await this.durable().catch(onError);
    }
  }

  async #save(): Promise<void> {
    await sleep(this.clock, BATCH_MS);
    const { revision } = this.cloud;
    await saveFile(this.cloud, this.path);
    this.#saved = revision;
  }
}
