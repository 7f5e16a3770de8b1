/**
 * Implements {@linkcode ObjectStore} with a local folder.
 *
 * A shell makes every change. An operator with local Jobs may run programs, but has no permission to write files, and
 * does not know the folder when it starts.
 *
 * @module
 */
import { readdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { messageOf, sentence } from "../../util/text.ts";
import { BucketError, type ListedObject } from "../bucket.ts";
import { absent, guardReads, type ObjectStore, type StoredObject } from "./store.ts";

/** Ends the name of a file that is still being written. */
const PARTIAL = ".partial";

/** Like a bucket, the folder must exist. Otherwise, a disk that is not mounted would look empty. */
export class FolderStore implements ObjectStore {
  constructor(private readonly root: string) {}

  async *list(folder: string, signal: AbortSignal): AsyncIterable<ListedObject> {
    const read = () => readdir(join(this.root, folder)).catch(ignoreMissing);
    for (const name of await this.#request(read, signal) ?? []) {
      const key = folder + name;
      const info = await this.#explain(() => Deno.lstat(join(this.root, key)).catch(ignoreMissing));
      if (info?.isDirectory) yield* this.list(`${key}/`, signal);
      if (!info?.isFile || name.endsWith(PARTIAL)) continue;
      const writtenAt = info.mtime?.getTime();
      yield { key, bytes: info.size, version: `${info.ino}-${writtenAt}-${info.size}`, writtenAt };
    }
  }

  async *folders(signal: AbortSignal): AsyncIterable<string> {
    const entries = await this.#request(() => readdir(this.root, { withFileTypes: true }), signal);
    yield* entries.filter((each) => each.isDirectory()).map(({ name }) => name);
  }

  get(key: string, signal?: AbortSignal): Promise<StoredObject> {
    return this.#request(async () => {
      const path = join(this.root, key);
      const info = await Deno.lstat(path).catch(ignoreMissing);
      if (!info?.isFile) throw absent(key);
      const file = await Deno.open(path);
      return { bytes: info.size, body: guardReads(file.readable, (read) => this.#explain(read)) };
    }, signal);
  }

  put(key: string, data: Uint8Array, signal: AbortSignal): Promise<void> {
    return this.#write(key, new Blob([data.slice()]).stream(), signal);
  }

  upload(key: string, body: ReadableStream<Uint8Array>): Promise<void> {
    return this.#write(key, body);
  }

  delete(key: string, signal: AbortSignal): Promise<void> {
    return this.#remove('"$2"', dirname(key), signal, key);
  }

  abortUploads(folder: string, signal: AbortSignal): Promise<void> {
    return this.#remove(`"$1"/*${PARTIAL}`, folder, signal);
  }

  close(): void {}

  /** Removes files, and then their folder if it is empty. */
  #remove(files: string, folder: string, signal: AbortSignal, ...args: string[]): Promise<void> {
    const script = `rm -f -- ${files} && { rmdir -- "$1" || true; }`;
    return this.#request(() => this.#shell(script, [folder, ...args]), signal);
  }

  #write(key: string, body: ReadableStream<Uint8Array>, signal?: AbortSignal): Promise<void> {
    const partial = `${key}.${crypto.randomUUID()}${PARTIAL}`;
    return this.#request(async () => {
      try {
        await this.#shell('mkdir -p -- "$1" && cat > "$2"', [dirname(key), partial], body);
        using file = await Deno.open(join(this.root, partial));
        await file.sync();
        signal?.throwIfAborted();
        // This is a second command, because the input of `cat` also ends when this process is killed.
        await this.#shell('mv -f -- "$1" "$2"', [partial, key]);
      } catch (error) {
        await this.#shell('rm -f -- "$1"', [partial]);
        throw error;
      }
    }, signal);
  }

  async #shell(script: string, args: string[], input?: ReadableStream<Uint8Array>): Promise<void> {
    const child = new Deno.Command("/bin/sh", {
      args: ["-c", script, "sh", ...args],
      cwd: this.root,
      clearEnv: true,
      env: { PATH: "/usr/bin:/bin" },
      stdin: input ? "piped" : "null",
      stdout: "null",
      stderr: "piped",
    }).spawn();
    const sending = Promise.allSettled([input?.pipeTo(child.stdin)]);
    const { success, stderr } = await child.output();
    // Only the text after the file's name is the same on each attempt.
    const cause = new TextDecoder().decode(stderr).trim().split(": ").at(-1);
    if (!success) throw new Error(cause || "the command was ended");
    const [sent] = await sending;
    if (sent.status === "rejected") throw sent.reason;
  }

  #request<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    return this.#explain(async () => {
      signal?.throwIfAborted();
      await Deno.stat(this.root);
      return await work();
    });
  }

  async #explain<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      if (cause instanceof BucketError) throw cause;
      const message = `The folder ${this.root} cannot be used: ${sentence(messageOf(cause))} ` +
        "An administrator must check that it exists, is writable and has free space.";
      throw new BucketError("unavailable", message, { cause });
    }
  }
}

function ignoreMissing(error: { code?: string }): undefined {
  if (error.code !== "ENOENT") throw error;
}
