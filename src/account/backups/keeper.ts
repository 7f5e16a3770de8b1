/**
 * Keeps one class's bucket: tests it, lists it once per poll interval, and then removes what has expired.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import { firstIdOf, recordedFirstId } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type Bucket, BucketError, CROWDED_OBJECTS } from "../../backups/bucket.ts";
import { Catalog } from "../../backups/catalog.ts";
import { databaseKeyOf, END_MARKER } from "../../backups/layout.ts";
import type { Database } from "../../providers/provider.ts";
import type { BackupsView } from "../../resource/view.ts";
import { backoffMs } from "../../util/backoff.ts";
import { equal } from "../../util/equal.ts";
import type { Random } from "../../util/random.ts";
import { messageOf, sentence } from "../../util/text.ts";
import { sleep } from "../../util/wait.ts";
import { PollTrigger } from "../poll_trigger.ts";
import { guardedBucket } from "./guarded_bucket.ts";
import { sweep, type SweepOptions } from "./sweep.ts";

/** The object that tests the permissions. No namespace can have its name. */
const PROBE = "_probe.age";
const RETRY_BASE_MS = 2_000;
const INFORMED_MS = { step: 500, limit: 10_000 } as const;
const NOT_LISTED = "The operator has not listed the bucket yet.";
const CROWDED = `The bucket has over ${CROWDED_OBJECTS} objects below spec.backups.url. ` +
  "An administrator must shorten spec.backups.keep, or remove objects.";

/** Options for a {@linkcode BackupKeeper}. */
export interface BackupKeeperOptions extends SweepOptions {
  readonly random: Random;
  /** Throws if this process may change nothing. */
  readonly fence: () => void;
  /** Called when {@linkcode BackupKeeper.report} may have changed. */
  readonly onChecked: () => void;
  /** `listed` is whether every server has been read. */
  readonly account: {
    readonly periodMs: number;
    readonly listed: boolean;
    readonly blockedReason: string | undefined;
  };
}

/** What a class reports about its bucket. */
export interface BucketReport {
  readonly url: string;
  readonly isListed: boolean;
  /** Why no backup can be written. */
  readonly problem: string | undefined;
  /** Why nothing can be removed. */
  readonly expiryProblem: string | undefined;
  /** The folders that have a manifest, but no usable backup. */
  readonly unreadable: readonly string[];
  /** The series that have neither a database nor an end marker. */
  readonly unclaimed: readonly string[];
}

/** What is known about one URL with one version of its Secret. */
interface Connection {
  readonly open: () => Promise<Bucket>;
  readonly replaced: AbortController;
  catalog?: Catalog;
  isTested?: boolean;
  mayDelete?: boolean;
  problem?: string | undefined;
  expiryProblem?: string | undefined;
  unclaimed?: readonly string[];
  failures: number;
}

/** The backups of one class. */
export class BackupKeeper {
  /** The class's `spec.backups`, if it has that. */
  settings: BackupSettings | undefined;
  #connection: Connection | undefined;
  #trigger: PollTrigger | undefined;
  #running: AbortSignal | undefined;

  constructor(private readonly options: BackupKeeperOptions) {}

  /** Forgets the bucket, and uses the one that `open` returns. Without `open`, there is none for now. */
  connect(open: Connection["open"] | undefined): void {
    this.#connection?.replaced.abort(new Error("The class's bucket has changed"));
    this.#connection = open && { open, replaced: new AbortController(), failures: 0 };
    this.#begin();
  }

  /** Keeps the bucket until the signal aborts. That goes on while the class's servers are unusable. */
  start(signal: AbortSignal): void {
    this.#running = signal;
    this.#begin();
  }

  /** Lists and sweeps the bucket soon. */
  requestSweep(): void {
    if (this.#connection?.failures === 0) this.#trigger?.request();
  }

  get report(): BucketReport | undefined {
    const { catalog, expiryProblem, unclaimed = [] } = this.#connection ?? {};
    const unreadable =
      catalog?.all.flatMap((series) => series.unreadable.map(({ folder }) => folder)).sort() ?? [];
    return this.settings &&
      {
        url: this.settings.url,
        isListed: catalog?.isListed === true,
        problem: this.#problem,
        expiryProblem,
        unreadable,
        unclaimed,
      };
  }

  /** Returns what a resource's statechart knows about the bucket, if the class has one. */
  view(object: ExternalDatabase): BackupsView | undefined {
    if (this.settings === undefined) return undefined;
    const [catalog, problem] = [this.#connection?.catalog, this.#problem];
    if (!catalog?.isListed) return { settings: this.settings, problem, series: undefined };
    const firstId = recordedFirstId(object);
    const named = catalog.named(object.metadata);
    const ofDatabase = firstId === undefined ? [] : catalog.ofDatabase(databaseKeyOf(firstId));
    return {
      settings: this.settings,
      problem,
      series: [...new Set([...ofDatabase, ...named])],
      unended: firstId === undefined ? named.filter((series) => catalog.isUnended(series)) : [],
    };
  }

  /** Runs requests on the listed bucket. Rejects with a {@linkcode BucketError}, and reports an outage on the class. */
  async use<T>(work: (catalog: Catalog) => T | Promise<T>): Promise<T> {
    const connection = this.#connection;
    if (!connection?.catalog?.isListed) {
      throw new BucketError("unavailable", connection?.problem ?? NOT_LISTED);
    }
    try {
      return await work(connection.catalog);
    } catch (error) {
      if (error instanceof BucketError && error.kind === "unavailable") this.#fail(connection, error);
      if (error instanceof BucketError) this.requestSweep();
      throw error;
    }
  }

  /** Records that a database is about to be dropped, so that its backups expire. Rejects like {@linkcode use}. */
  async markEnded({ id, tags }: Database, signal: AbortSignal): Promise<void> {
    if (this.settings === undefined) return;
    const time = new Date(this.options.clock.now()).toISOString();
    await this.use(async (catalog) => {
      for (const { series } of catalog.ofDatabase(databaseKeyOf(firstIdOf({ id, tags })))) {
        await catalog.write(`${series}/${END_MARKER}`, { time, tags }, signal);
      }
    });
  }

  get #problem(): string | undefined {
    const { catalog, problem } = this.#connection ?? {};
    return problem ?? ((catalog?.listedObjects ?? 0) > CROWDED_OBJECTS ? CROWDED : undefined);
  }

  #begin(): void {
    if (this.#running === undefined || this.#connection === undefined) return;
    void this.#run(this.#connection, AbortSignal.any([this.#running, this.#connection.replaced.signal]));
  }

  async #run(connection: Connection, signal: AbortSignal): Promise<void> {
    const { clock, random, account } = this.options;
    const trigger = new PollTrigger(clock, 1_000);
    this.#trigger = trigger;
    while (!signal.aborted) {
      trigger.reset();
      let delayMs = account.periodMs;
      try {
        const catalog = await this.#announcing(() => this.#refresh(connection, signal));
        connection.failures = 0;
        await this.#announcing(() => this.#sweep(connection, catalog, signal));
      } catch (error) {
        if (!signal.aborted) this.#fail(connection, error);
        delayMs = backoffMs({ baseMs: RETRY_BASE_MS, capMs: delayMs }, connection.failures++, random);
      }
      await trigger.wait(delayMs, signal);
    }
    connection.catalog?.bucket.close();
  }

  /** Runs `work`, and then wakes the resources for which it has changed something. */
  async #announcing<T>(work: () => Promise<T>): Promise<T> {
    const { resources } = this.options;
    const before = new Map([...resources.own()].map((object) => [object.metadata.uid, this.view(object)]));
    try {
      return await work();
    } finally {
      this.options.onChecked();
      for (const object of resources.own()) {
        const { uid } = object.metadata;
        if (!equal(before.get(uid), this.view(object))) resources.wake(uid);
      }
    }
  }

  /** The list comes before the test, so that backups can be restored with keys that can only read. */
  async #refresh(connection: Connection, signal: AbortSignal): Promise<Catalog> {
    const { clock, fence } = this.options;
    connection.catalog ??= new Catalog(guardedBucket(await connection.open(), clock, fence));
    await connection.catalog.refresh(signal);
    if (connection.isTested) return connection.catalog;
    await connection.catalog.bucket.write(PROBE, {}, signal);
    await connection.catalog.bucket.read(PROBE, signal).catch((error: unknown) => {
      // Another class or cluster may be testing the same bucket.
      if (!(error instanceof BucketError) || error.kind === "unavailable") throw error;
    });
    Object.assign(connection, { isTested: true, mayDelete: false, problem: undefined });
    return connection.catalog;
  }

  async #sweep(connection: Connection, catalog: Catalog, signal: AbortSignal): Promise<void> {
    const { log } = this.options;
    try {
      if (!connection.mayDelete) await catalog.bucket.delete(PROBE, signal);
      connection.mayDelete = true;
      if (!await this.#becomesInformed(signal) || this.settings === undefined) return;
      connection.unclaimed = await sweep(this.options, catalog, this.settings, signal);
      connection.expiryProblem = undefined;
    } catch (error) {
      signal.throwIfAborted();
      connection.expiryProblem = sentence(messageOf(error));
      log.log("warn", "Cannot remove expired backups", { code: "BucketFailed", error: messageOf(error) });
    }
  }

  /** Waits briefly for the first lists, and for the watch events that have not reached their actors yet. */
  async #becomesInformed(signal: AbortSignal): Promise<boolean> {
    const { resources, account, clock } = this.options;
    for (let waitedMs = 0; waitedMs < INFORMED_MS.limit; waitedMs += INFORMED_MS.step) {
      if (resources.isSynced() && account.listed && account.blockedReason === undefined) return true;
      await sleep(clock, INFORMED_MS.step, signal);
    }
    return false;
  }

  #fail(connection: Connection, error: unknown): void {
    const problem = sentence(messageOf(error));
    connection.isTested = false;
    if (connection.problem === problem) return;
    connection.problem = problem;
    this.options.log.log("warn", "Cannot use the bucket for backups", {
      code: "BucketFailed",
      error: problem,
    });
    this.options.onChecked();
    this.options.resources.resync("all");
  }
}
