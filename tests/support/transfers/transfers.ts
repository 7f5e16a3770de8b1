/**
 * Adds transfers to the simulated cloud: sources and targets of every kind, servers, Jobs, and clients that write.
 *
 * @module
 */
import { TAG } from "../../../src/api/constants.ts";
import type { TransferKind } from "../../../src/api/transfer.ts";
import {
  type CallOptions,
  type DatabaseProvider,
  ProviderError,
  type Source,
  type Target,
  type TransferRef,
} from "../../../src/providers/provider.ts";
import { LONG_AGO } from "../../../src/util/clock.ts";
import type { Random } from "../../../src/util/random.ts";
import { sleep } from "../../../src/util/wait.ts";
import type { Coverage } from "../../simulation/harness/coverage.ts";
import { BackupOracle } from "../../simulation/harness/oracles/backups.ts";
import { DataOracle } from "../../simulation/harness/oracles/data.ts";
import { LossOracle } from "../../simulation/harness/oracles/loss.ts";
import type { Observed } from "../../simulation/harness/oracles/observed.ts";
import { showing } from "../overlay.ts";
import { aroundChanges } from "../provider_calls.ts";
import type { Backend, Method } from "./backend.ts";
import { backupSource, backupTarget, trialTarget } from "./backup.ts";
import { FakeBucket } from "./bucket.ts";
import { copyTarget, databaseSource } from "./copy.ts";
import { SimulatedJobs } from "./jobs.ts";
import { moveSource, moveTarget, purgeLeftBehind, retire } from "./move.ts";
import { recoveryTarget } from "./recovery.ts";
import { purgeReplaced, REPLACED_DATA, restoreTarget, undoTarget } from "./restore.ts";
import { Servers } from "./servers.ts";
import { emptyData, isUp, rejected, SOURCE_BYTES, Storage } from "./storage.ts";

type End<T> = (backend: Backend, transfer: TransferRef) => T;

const ENDS: Readonly<Record<TransferKind, { source: End<Source>; target: End<Target> }>> = {
  Copy: { source: databaseSource, target: copyTarget },
  Restore: { source: databaseSource, target: restoreTarget },
  Undo: { source: () => REPLACED_DATA, target: undoTarget },
  Move: { source: moveSource, target: moveTarget },
  Recovery: { source: databaseSource, target: recoveryTarget },
  Backup: { source: databaseSource, target: backupTarget },
  ScheduledBackup: { source: databaseSource, target: backupTarget },
  Trial: { source: () => backupSource(undefined), target: trialTarget },
};

export interface TransferOptions {
  readonly random: Random;
  readonly fail: (oracle: string, what: string) => void;
  /** The identities of the servers. A move needs two. */
  readonly servers?: readonly string[] | undefined;
  readonly coverage?: Coverage | undefined;
  readonly bucket?: FakeBucket;
}

export class SimulatedTransfers implements Backend {
  readonly storage: Storage;
  readonly servers: Servers;
  readonly bucket: FakeBucket;
  readonly oracle: DataOracle;
  readonly backupOracle: BackupOracle;
  readonly lossOracle: LossOracle;
  readonly jobs: SimulatedJobs;
  notices: readonly string[] = [];
  finding: string | undefined;
  /** While a method has an entry, each of its steps fails with that error, and changes nothing. */
  readonly errors = new Map<Method, ProviderError>();
  /** The probability that a step or a request for a Job gets no response. It then takes effect late or never. */
  faultRate = 0;
  readonly #random: Random;

  constructor(readonly world: Observed, { random, fail, servers = [], coverage, bucket }: TransferOptions) {
    this.#random = random;
    this.storage = new Storage(world);
    this.servers = new Servers(world, servers);
    this.oracle = new DataOracle(world, this.storage, this.servers, fail, coverage);
    this.bucket = bucket ?? new FakeBucket(world.clock);
    this.backupOracle = new BackupOracle(this, fail, coverage);
    this.lossOracle = new LossOracle(this, fail, coverage);
    this.jobs = new SimulatedJobs(this, () => {
      if (random.next() >= this.faultRate) return undefined;
      return random.next() < 0.5 ? "before" : "after";
    });
  }

  /** Returns whether the database is a copy that is not complete. */
  isIncomplete(id: string): boolean {
    return this.storage.find(id)?.copy !== undefined;
  }

  /** Returns where the live data came from, followed by the replaced data, oldest first. */
  dataOf(id: string): string[] {
    const { data, replaced } = this.storage.read(id);
    return [data, ...replaced.map(({ data }) => data)].map(({ origin }) => origin);
  }

  /** Makes all replaced data, and the databases that moves have left behind, this many milliseconds older. */
  age(ms: number): void {
    for (const { replaced, cloud, ledger } of this.storage.all()) {
      for (const each of replaced) each.at -= ms;
      if (ledger?.move?.stage === "retired" && cloud.purgeAt !== undefined) cloud.purgeAt -= ms;
    }
  }

  /** Drops a database and creates an empty one with its name, as an administrator could. */
  recreate(id: string): void {
    const stored = this.storage.read(id);
    stored.data = { ...emptyData(id), bytes: SOURCE_BYTES };
    stored.ledger ??= { generation: 0, last: { request: "", outcome: "aborted", attempt: 0 } };
    stored.ledger.recreatedAt = new Date(this.world.clock.now()).toISOString();
    this.oracle.setBack(stored);
  }

  /**
   * Returns whether the operator rightly leaves a database to a person, and its logins to expire. It is a move's
   * target whose old database is lost or has forgotten the move, or a server's backup or return has brought it back.
   */
  needsAdministrator(id: string): boolean {
    const stored = this.storage.find(id);
    const { attempt = 0, move } = stored?.copy ?? {};
    const { everSetBack } = this.oracle;
    if (everSetBack.has(id) || (stored && this.oracle.isSuperseded(stored))) return true;
    if (move === undefined || attempt === 0) return false;
    return this.world.database(move.from) === undefined || everSetBack.has(move.from);
  }

  /** Describes the Jobs, logins, open requests and unused targets that exist, for one resource or all. */
  leftovers(uid = ""): string[] {
    const { storage, jobs, world } = this;
    const counts = (id: string) =>
      !this.servers.isGone(id) && world.database(id) !== undefined && !this.needsAdministrator(id);
    const records = storage.all().filter(({ cloud }) => counts(cloud.id) && isUp(cloud)).flatMap(
      ({ cloud: { id, tags }, staging, copy, ledger }) => {
        const owner = tags[TAG.uid] ?? "";
        if (staging !== undefined || copy?.move !== undefined) return `the target in ${id} ${owner}`;
        const isRecorded = world.store.byUid(owner)?.status?.providerId === id;
        return ledger?.last.outcome === "open" && isRecorded ? `the request of ${id} ${owner}` : [];
      },
    );
    // The logins on a server that was lost are left to expire.
    const wasLost = (id: string) => (this.servers.of(id)?.returnedAt ?? LONG_AGO) > LONG_AGO;
    const logins = storage.logins.keys().filter((login) => counts(login.split(" ")[0]!) && !wasLost(login));
    return [...jobs.existing.entries().map(([name, job]) => `${name} ${job.uid}`), ...logins, ...records]
      .filter((what) => what.includes(uid));
  }

  /** Gives a provider of the world's cloud the servers, and the capability to transfer. */
  wrap(cloud: DatabaseProvider): DatabaseProvider {
    const { storage, oracle } = this;
    const inner = showing(this.servers.wrap(cloud), (database) => storage.show(database));
    const changes = aroundChanges(inner, async (send, { id, request }) => {
      const stage = storage.find(id)?.ledger?.move?.stage ?? "accepted";
      const changesValues = [request.password, request.sizeGb, request.version].some((each) =>
        each !== undefined
      );
      if (stage === "retired" && !("seconds" in request)) throw rejected("The database has moved");
      if (stage !== "accepted" && changesValues) throw new ProviderError("busy", "The database is moving");
      return await send();
    });
    return {
      ...inner,
      ...changes,
      get: (id, options) =>
        inner.get(id, options).catch((error: unknown) => {
          if (
            !(error instanceof ProviderError) || error.errorClass !== "absent" || storage.find(id)
          ) throw error;
          throw new ProviderError("absent", error.message, { lacksRecord: true });
        }),
      info: async (options) => {
        const info = await inner.info(options);
        return {
          ...info,
          fields: [
            ...info.fields ?? [],
            "restoreFrom.database",
            "restoreFrom.point",
          ],
        };
      },
      create: ({ copyFrom: _, ...request }, options) => {
        oracle.creating(request.tags[TAG.uid] ?? "");
        this.lossOracle.creating(request.tags[TAG.uid] ?? "");
        return inner.create(request, options);
      },
      delete: (id, options) => {
        const beforeSend = () => {
          options.beforeSend?.();
          this.backupOracle.purging(id);
        };
        return inner.delete(id, { ...options, beforeSend });
      },
      undelete: {
        ...changes.undelete!,
        lock: async (...args) => storage.show(await inner.undelete!.lock(...args)),
        purge: async (id, request, options) => {
          const stored = storage.find(id);
          if (request.isReplacement && stored?.replaced.length && !storage.exists(stored)) {
            throw new ProviderError("rejected", "Data that a restore replaced exists.", {
              code: "DataRemains",
            });
          }
          const beforeSend = () => {
            options.beforeSend?.();
            this.lossOracle.purging(id);
            oracle.purging(id);
            this.backupOracle.purging(id);
          };
          await inner.undelete!.purge(id, request, { ...options, beforeSend });
          storage.forget(id);
        },
      },
      transfers: {
        source: (transfer) => ENDS[transfer.kind].source(this, transfer),
        backupSource,
        target: (transfer) => ENDS[transfer.kind].target(this, transfer),
        purgeReplaced: purgeReplaced(this),
        purgeLeftBehind: purgeLeftBehind(this),
        retire: retire(this),
      },
    };
  }

  readonly step = async <T>(method: Method, id: string, options: CallOptions, apply: () => T): Promise<T> => {
    const { clock, cloud: { settings: { latencyMs, effectBoundMs } } } = this.world;
    const transaction = () => {
      this.servers.reach(id);
      const error = this.errors.get(method);
      if (error !== undefined) throw error;
      if (method === "size") return apply();
      this.oracle.write();
      try {
        return apply();
      } finally {
        this.oracle.write();
        this.jobs.wake();
      }
    };
    if (options.signal.aborted) {
      throw new ProviderError("retryable", "The request was canceled before it was sent");
    }
    options.beforeSend?.();
    if (this.#random.next() < this.faultRate) {
      this.#late(transaction, effectBoundMs);
      throw new ProviderError("unknown", "Connection lost");
    }
    if (latencyMs > 0) await sleep(clock, Math.min(latencyMs, effectBoundMs) / 2);
    return transaction();
  };

  /** Half of the time, applies a step within `boundMs`. A refusal then reaches nobody. */
  #late(apply: () => unknown, boundMs: number): void {
    if (this.#random.next() < 0.5) return;
    this.world.clock.setTimeout(() => {
      try {
        apply();
      } catch (error) {
        if (!(error instanceof ProviderError)) throw error;
      }
    }, this.#random.next() * boundMs * 0.99);
  }
}
