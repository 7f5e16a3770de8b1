/**
 * A bucket in memory, and what a streamer does with it. An object remembers its path and its key instead of being
 * encrypted.
 *
 * @module
 */
import {
  BucketError,
  MAX_OBJECTS,
  type ObjectList,
  type OpenBucket,
  type StreamTask,
} from "../../../src/backups/bucket.ts";
import { FILES } from "../../../src/backups/layout.ts";
import type { DumpDigests } from "../../../src/backups/manifest.ts";
import type { Clock } from "../../../src/util/clock.ts";
import { sleep } from "../../../src/util/wait.ts";

/** `slow` never responds. With `losesResponses`, each change takes effect and then fails. */
export const BUCKET_FAULTS = ["down", "slow", "full", "deniesDeletes", "losesResponses"] as const;
export type BucketFault = (typeof BUCKET_FAULTS)[number];

/** Leads to an empty bucket, which no Job reaches. */
export const MISTYPED_URL = "s3://bucket/perfix";

type Verb = "list" | "read" | "write" | "delete" | "abort";

export interface StoredObject {
  readonly value: unknown;
  /** The path that it was written for. */
  readonly path: string;
  readonly identity: string;
  readonly bytes: number;
  readonly version: string;
  readonly writtenAt: number;
}

/** What `streamerEnv` passes to a simulated Job. */
export type Stream = StreamTask & { readonly identities: readonly string[] };

const digestOf = ({ bytes, version }: StoredObject) => ({ bytes, head: version.padStart(64, "0") });

export class FakeBucket {
  /** The folders with an unfinished upload. */
  readonly uploads = new Set<string>();
  /** The operator's requests so far, as `verb key`. */
  readonly requests: string[] = [];
  /** Each is called just before a write or a delete of the operator takes effect. */
  readonly listeners: ((verb: "write" | "delete", key: string, value: unknown) => void)[] = [];
  fault: BucketFault | undefined;
  /** A request takes effect at once, so its response is this many milliseconds out of date. */
  latencyMs = 0;
  /** Returns whether to fail one request, which has the form `verb key`. */
  fails: (request: string) => boolean = () => false;
  maxListed = MAX_OBJECTS;
  /** How far the operator's clock is ahead of the bucket's. The operator learns that with its next request. */
  clockLeadMs = 0;
  #reportedLeadMs = 0;
  #versions = 0;
  #neighbor: string | undefined;

  constructor(private readonly clock: Clock, public objects = new Map<string, StoredObject>()) {}

  /** Returns the same objects for a second cluster, with its own faults, requests and listeners. */
  sharedWith(cluster: string): FakeBucket {
    this.#neighbor = cluster;
    return new FakeBucket(this.clock, this.objects);
  }

  /** Every URL but {@linkcode MISTYPED_URL} leads to this bucket. Any words are keys in `ageIdentity`. */
  readonly open: OpenBucket = (url, { ageIdentity }) => {
    if (url === MISTYPED_URL) return new FakeBucket(this.clock).open("", { ageIdentity: ageIdentity! });
    if (ageIdentity === undefined) return Promise.reject(new Error("The Secret has no ageIdentity."));
    const identities = ageIdentity.split(/\s+/);
    return Promise.resolve({
      list: (folder, signal) => this.#request("list", folder, signal, () => this.#list(folder)),
      folders: (signal) =>
        this.#request(
          "list",
          "",
          signal,
          () => [...new Set(this.objects.keys().map((key) => key.split("/")[0]!))],
        ),
      read: (key, signal) => this.#request("read", key, signal, () => this.#read(key, identities)),
      write: (key, value, signal) =>
        this.#request("write", key, signal, () => void this.#put(key, value, identities), value),
      delete: (key, signal) => this.#request("delete", key, signal, () => void this.objects.delete(key)),
      abortUploads: (folder, signal) =>
        this.#request("abort", folder, signal, () => void this.uploads.delete(folder)),
      streamerEnv: (task) => Promise.resolve({ STREAM: JSON.stringify({ ...task, identities }) }),
      warning: () => undefined,
      clockLeadMs: () => this.#reportedLeadMs,
      close: () => {},
    });
  };

  /** Returns the folders that have this file, oldest first. By default, it omits the second cluster's. */
  having(file: string, { withNeighbor = false } = {}): string[] {
    return [...this.objects.keys()].filter((key) => key.endsWith(`/${file}`))
      .filter((key) => withNeighbor || key.split("/")[0] !== this.#neighbor)
      .map((key) => key.slice(0, -file.length - 1));
  }

  /** Overwrites an object, as anyone with the bucket's keys can. Pass another object to copy that. */
  tamper(key: string, change: Partial<StoredObject> = { path: "" }): void {
    this.objects.set(key, { ...this.objects.get(key)!, ...change, version: `${++this.#versions}` });
  }

  /** Returns whether a streamer can go on. */
  serves({ direction }: Stream): boolean {
    return !this.#refuses(direction === "upload" ? "write" : "read");
  }

  /** Completes an upload. */
  upload({ folder, identities }: Stream, dump: unknown): DumpDigests {
    this.uploads.delete(folder);
    return {
      dump: digestOf(this.#put(`${folder}/${FILES.dump}`, dump, identities)),
      privileges: digestOf(this.#put(`${folder}/${FILES.privileges}`, "", identities)),
    };
  }

  /** Returns a dump, unless the files differ from their digests. */
  download({ folder, digests }: Extract<Stream, { direction: "download" }>): unknown {
    const [dump, privileges] = (["dump", "privileges"] as const).map((name) => {
      const object = this.objects.get(`${folder}/${FILES[name]}`);
      return object && digestOf(object).head === digests[name].head ? object : undefined;
    });
    return privileges && dump?.value;
  }

  #list(folder: string): ObjectList {
    const objects = [...this.objects].filter(([key]) => key.startsWith(folder))
      .map(([key, { bytes, version, writtenAt }]) => ({ key, bytes, version, writtenAt })).sort((a, b) =>
        a.key < b.key ? -1 : 1
      );
    return { objects: objects.slice(0, this.maxListed), isComplete: objects.length <= this.maxListed };
  }

  #put(path: string, value: unknown, [identity = ""]: readonly string[]): StoredObject {
    const text = JSON.stringify(value);
    const object = {
      value: JSON.parse(text),
      path,
      identity,
      bytes: text.length,
      version: `${++this.#versions}`,
      writtenAt: this.clock.now(),
    };
    this.objects.set(path, object);
    return object;
  }

  #read(key: string, identities: readonly string[]): unknown {
    const object = this.objects.get(key);
    if (object === undefined) throw new BucketError("absent", `The bucket has no ${key}.`);
    if (object.path === key && identities.includes(object.identity)) return object.value;
    throw new BucketError("unreadable", `No key opens ${key}.`);
  }

  #refuses(verb: Verb): boolean {
    const { fault } = this;
    return fault === "down" || fault === "slow" || (fault === "full" && verb === "write") ||
      (fault === "deniesDeletes" && verb === "delete");
  }

  async #request<T>(
    verb: Verb,
    key: string,
    signal: AbortSignal,
    apply: () => T,
    value?: unknown,
  ): Promise<T> {
    signal.throwIfAborted();
    this.requests.push(`${verb} ${key}`);
    const [fault, isRefused] = [this.fault, this.#refuses(verb) || this.fails(`${verb} ${key}`)];
    const failure = () => new BucketError("unavailable", `The bucket has the fault "${fault}".`);
    if (fault === "slow") await sleep(this.clock, 600_000, signal);
    if (isRefused) throw failure();
    this.#reportedLeadMs = this.clockLeadMs;
    const isChange = verb === "write" || verb === "delete";
    if (isChange) this.listeners.forEach((listener) => listener(verb, key, value));
    const result = apply();
    if (this.latencyMs > 0) await sleep(this.clock, this.latencyMs, signal);
    if (isChange && fault === "losesResponses") throw failure();
    return result;
  }
}
