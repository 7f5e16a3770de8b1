/**
 * The local provider, for demos, development and tests. Each database is a real PostgreSQL server on
 * loopback.
 *
 * A database's ID is derived from the idempotency key of its create request, and is never reused. Each change
 * is one write to the database's record (a JSON file), and appears in lists immediately. Only one process can
 * use a data folder at a time.
 *
 * @module
 */
import { type Logger, silentLogger } from "../../telemetry/log.ts";
import type { Clock } from "../../util/clock.ts";
import type { Random } from "../../util/random.ts";
import { DeadlineError, withDeadline } from "../../util/wait.ts";
import { MASTER_USERNAME } from "../access.ts";
import { ACTIONS, type CallVerb, lostResponseClass, mutates, printable } from "../classify.ts";
import { isUsablePassword, scramVerifier, UNUSABLE_PASSWORD } from "../postgres/scram.ts";
import { formatVersion } from "../postgres/versions.ts";
import {
  type CallOptions,
  type CreateRequest,
  type DatabaseProvider,
  type ModifyRequest,
  ProviderError,
} from "../provider.ts";
import { type Build, buildOf, buildsFor } from "./binaries.ts";
import { LocalFolder } from "./folder.ts";
import { Installations } from "./installations.ts";
import { Instance } from "./instance.ts";
import { databaseNameFor, type LocalRecord, requestDigest } from "./record.ts";
import { applyChange, applyDelete, fail, idOf, validateCreate } from "./requests.ts";
import { Semaphore } from "../../util/semaphore.ts";
import { LocalServer } from "./server.ts";
import { localInfo, pageOf } from "./view.ts";

/** Options for {@linkcode openLocalProvider}. */
export interface LocalProviderOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** The data folder. It is created if it does not exist. */
  readonly folder: string;
  /** Whether to keep the data after {@linkcode LocalProvider.close}. @default true */
  readonly keep?: boolean | undefined;
  readonly log?: Logger | undefined;
  /** Timeout of each call. @default 30_000 */
  readonly timeoutMs?: number | undefined;
  /** The PostgreSQL builds that databases can use. Defaults to all builds for this platform. */
  readonly builds?: readonly Build[] | undefined;
  /** A test hook, awaited before each call returns. */
  readonly beforeReturn?: ((verb: CallVerb, signal: AbortSignal) => Promise<void>) | undefined;
  /** A test hook, called synchronously just before a provider call writes to disk. */
  readonly onWrite?: (() => void) | undefined;
}

/** The local provider. Its PostgreSQL servers keep running until the provider is closed. */
export interface LocalProvider extends DatabaseProvider {
  /** Downloads the binaries for a version ahead of time. */
  prepare(version: string): Promise<void>;
  /** Stops all servers, and removes the data if `keep` is false. */
  close(): Promise<void>;
}

/** Maximum number of concurrent initdb runs and server starts. */
const MAX_CONCURRENT_STARTS = 2;

/**
 * Opens the data folder and starts the servers of existing databases. Rejects if the folder is unusable or
 * the platform is unsupported.
 */
export async function openLocalProvider(options: LocalProviderOptions): Promise<LocalProvider> {
  const { clock, random, keep = true, log = silentLogger, timeoutMs = 30_000, builds = buildsFor() } =
    options;
  if (builds.length === 0) {
    throw new Error(
      `npm has no PostgreSQL for ${Deno.build.os} on ${Deno.build.arch}`,
    );
  }
  const folder = await LocalFolder.open(options.folder, crypto.randomUUID(), clock);
  const closing = new AbortController();
  const limited = new Semaphore(MAX_CONCURRENT_STARTS);
  const installations = new Installations({ folder, builds, log, signal: closing.signal });
  const instances = new Map<string, Instance>();
  const gone = await folder.gone();
  const work = {
    clock,
    random,
    log,
    folder,
    binaries: (version: string) => installations.path(version),
    limited: <T>(job: () => Promise<T>) => limited.run(job, closing.signal),
    ports: () => new Set([...instances.values()].flatMap(({ record: { port } }) => port ?? [])),
  };
  const add = (record: LocalRecord) => {
    const instance = new Instance(record, work, () => {
      gone.add(record.id);
      instances.delete(record.id);
    });
    instances.set(record.id, instance);
    return instance;
  };
  try {
    await installations.removePartial();
    const records = await folder.records();
    const known = new Set(records.map(({ id }) => id));
    for (const id of await folder.servers()) {
      if (known.has(id)) continue;
      // This server folder has no matching file in records/. It is not left over from an interrupted delete,
      // because a delete removes that file last. The data may still be needed, so keep it.
      log.log(
        "warn",
        "A database folder in servers/ has no settings file in records/. Keeping its data, but not starting its server",
        {
          code: "LocalRecordMissing",
          id,
        },
      );
      gone.add(id); // Reserve the ID, so that a new database cannot overwrite this folder.
    }
    for (const record of records) add(record);
  } catch (error) {
    folder.release();
    throw error;
  }

  /** Runs a call with a timeout and classifies its errors. */
  async function perform<T>(
    verb: CallVerb,
    { signal }: CallOptions,
    job: (call: WriteGuard) => T | Promise<T>,
    beforeSend?: () => void,
  ): Promise<T> {
    if (closing.signal.aborted) fail(verb, "retryable", "the provider was closed", "Closed");
    let sent = false;
    let fence: { readonly error: unknown } | undefined;
    const guardFor = (inner: AbortSignal): WriteGuard => ({
      beforeWrite: () => {
        inner.throwIfAborted();
        try {
          beforeSend?.();
        } catch (error) {
          fence = { error };
          throw error;
        }
        sent = true;
        options.onWrite?.();
      },
    });
    try {
      return await withDeadline({ clock, ms: timeoutMs, action: ACTIONS[verb], signal }, async (inner) => {
        const result = await job(guardFor(inner));
        await options.beforeReturn?.(verb, inner);
        return result;
      });
    } catch (cause) {
      if (cause instanceof ProviderError || (fence !== undefined && fence.error === cause)) throw cause;
      const errorClass = sent && mutates(verb) ? lostResponseClass(verb) : "retryable";
      const why = cause instanceof DeadlineError || !(cause instanceof Error)
        ? "timed out"
        : signal.aborted
        ? "canceled"
        : printable(cause.message, 200);
      throw new ProviderError(errorClass, `${ACTIONS[verb]}: ${why}`, { cause });
    }
  }

  function instanceOf(verb: CallVerb, id: string): Instance {
    const instance = instances.get(id);
    if (instance === undefined) {
      fail(verb, "absent", `database "${printable(id, 253)}" does not exist`, "NotFound");
    }
    return instance;
  }

  async function create(request: CreateRequest, { beforeWrite }: WriteGuard): Promise<Instance> {
    const build = validateCreate(request, builds);
    const id = idOf(request.clientToken);
    const { name, engine, sizeGb, tags, password } = request;
    const superuserPassword = crypto.randomUUID();
    const verifier = password === undefined ? undefined : await scramVerifier(password);
    const earlier = instances.get(id);
    if (earlier !== undefined) {
      const { request: first, superuserPassword: key } = earlier.record;
      if (first === requestDigest(request, key)) return earlier;
      fail(
        "create",
        "exists",
        `${id} was already created with the same token and different parameters`,
        "IdempotencyMismatch",
      );
    }
    if (gone.has(id)) {
      fail("create", "exists", `the client token was used for ${id}, which has been deleted`, "TokenUsed");
    }
    const record: LocalRecord = {
      format: 1,
      id,
      name,
      engine,
      sizeGb,
      tags,
      superuserPassword,
      version: formatVersion(build.version),
      createdAt: new Date(clock.now()).toISOString(),
      request: requestDigest(request, superuserPassword),
      protected: request.deletionProtection ?? false,
      phase: "new",
      database: databaseNameFor(name),
      username: MASTER_USERNAME,
      ...(verifier === undefined ? {} : { verifier }),
    };
    // Serialize creates, so that concurrent requests with the same token get the same database.
    return await creating.run(async () => {
      const made = instances.get(id);
      if (made !== undefined) return made;
      beforeWrite();
      await folder.save(record);
      return add(record);
    });
  }
  const creating = new Semaphore(1);
  let ended: Promise<void> | undefined;

  async function modify(id: string, request: ModifyRequest, { beforeWrite }: WriteGuard): Promise<Instance> {
    const instance = instanceOf("modify", id);
    const { password } = request;
    if (password !== undefined && !isUsablePassword(password)) {
      fail("modify", "rejected", UNUSABLE_PASSWORD, "InvalidParameter");
    }
    const verifier = password === undefined ? undefined : await scramVerifier(password);
    await instance.update((record) => {
      const next = applyChange(instance.database, record, request, verifier);
      if (next !== undefined) beforeWrite();
      return next;
    });
    return instance;
  }

  return {
    name: "local",
    async info(call) {
      return await perform("info", call, () => localInfo(folder.account, timeoutMs));
    },
    async get(id, call) {
      return await perform("get", call, () => instanceOf("get", id).database);
    },
    async list(call) {
      return await perform("list", call, () => {
        return pageOf([...instances.values()].map(({ database }) => database), call);
      });
    },
    async create(request, call) {
      return await perform(
        "create",
        call,
        async (guard) => (await create(request, guard)).database,
        call.beforeSend,
      );
    },
    async modify(id, request, call) {
      return await perform("modify", call, async (guard) => {
        return (await modify(id, request, guard)).database;
      }, call.beforeSend);
    },
    async delete(id, call) {
      await perform("delete", call, async ({ beforeWrite }) => {
        const instance = instanceOf("delete", id);
        await instance.update((record) => {
          const next = applyDelete(instance.database, record, call.finalSnapshot);
          if (next !== undefined) beforeWrite();
          return next;
        });
      }, call.beforeSend);
    },
    async prepare(version) {
      const build = buildOf(version, builds);
      if (build === undefined) throw new Error(`PostgreSQL ${version} is not available for this platform`);
      await installations.path(formatVersion(build.version));
    },
    async close() {
      ended ??= end();
      await ended;
    },
  };

  async function end(): Promise<void> {
    closing.abort(new Error("The provider is closing"));
    const ends = await Promise.allSettled([...instances.values()].map((instance) => instance.close()));
    await installations.end();
    if (keep) folder.release();
    else await removeAll(folder, { clock, random });
    const failed = ends.find((end) => end.status === "rejected");
    if (failed !== undefined) throw failed.reason;
  }
}

/**
 * Checks for cancellation and lost leadership just before a write to disk. Call `beforeWrite`, then start the
 * write with no `await` in between.
 */
interface WriteGuard {
  readonly beforeWrite: () => void;
}

export { findInaccessibleFolder } from "./folder.ts";

/** Stops any servers that a crashed process left in a data folder, and removes the folder if it exists. */
export async function removeLocalFolder(
  path: string,
  { clock, random }: Pick<LocalProviderOptions, "clock" | "random">,
): Promise<void> {
  const there = await Deno.stat(path).then(({ isDirectory }) => isDirectory, () => false);
  if (!there) return;
  await removeAll(await LocalFolder.open(path, "gone", clock), { clock, random });
}

/** Stops every PostgreSQL server in the data folder, even untracked ones, and removes the folder. */
async function removeAll(
  folder: LocalFolder,
  { clock, random }: Pick<LocalProviderOptions, "clock" | "random">,
): Promise<void> {
  for (const id of await folder.servers()) {
    const binaries = () => Promise.reject(new Error("Cannot start a server during cleanup"));
    await new LocalServer({ clock, random, folder: folder.serverFolder(id), binaries }).remove();
  }
  await folder.remove();
}
