/**
 * Maintains the operator's view of one bucket. Each *round* checks access to the bucket, lists it if a list
 * is due, looks for databases that exist only as backups (the *survey*), and removes expired backups.
 *
 * Each step reports its own problem, because a bucket can work in part. A bucket that refuses writes still serves
 * restores, and a bucket that refuses deletes still takes backups.
 *
 * @module
 */
import { type BackupSettings, PATHS_SHOWN } from "../../api/backups.ts";
import { type Bucket, BucketError } from "../../backups/bucket.ts";
import { ANY_LIST, BackupCatalog, type Depth } from "../../backups/catalog.ts";
import type { Folder, Series } from "../../backups/layout.ts";
import type { Tick } from "../../backups/listing.ts";
import { isTrusted, type SeriesContents } from "../../backups/series.ts";
import type { Reading } from "../../resource/view.ts";
import { backoffMs } from "../../util/backoff.ts";
import { LONG_AGO } from "../../util/clock.ts";
import { equal } from "../../util/equal.ts";
import type { Random } from "../../util/random.ts";
import { messageOf, sentence } from "../../util/text.ts";
import { pause } from "../../util/wait.ts";
import { PollTrigger } from "../polling/poll_trigger.ts";
import { guardedBucket } from "./guarded_bucket.ts";
import { type Lane, type ReadQueue, readQueues } from "./read_queue.ts";
import { ResourceReader } from "./resource_reader.ts";
import { type BucketSurvey, missingClusters, survey } from "./survey.ts";
import { clockProblem, sweep, type SweepOptions } from "./sweep.ts";

/** The object in the cluster's folder that tests the permissions. No namespace can have its name. */
const PROBE = "_probe.age";
/** A list of the whole bucket costs one request for every 1,000 objects. */
const LIST_INTERVAL_MS = 3_600_000;
const RETRY_BASE_MS = 2_000;
/** The time between sweeps while both writes and removals fail. */
const SWEEP_RETRY_MS = 900_000;
/** How often and how long a round checks whether the resources and the servers' databases are known. */
const INFORMED_MS = { step: 500, limit: 10_000 } as const;

/** Options for a {@linkcode BucketConnection}. */
export interface ConnectionOptions extends SweepOptions {
  readonly random: Random;
  /** Throws if this process may change nothing. */
  readonly fence: () => void;
  /** Called when the class's report may have changed. */
  readonly onChecked: () => void;
  /** `listed` is whether every server has been read. */
  readonly account: {
    readonly periodMs: number;
    readonly listed: boolean;
    readonly blockedReason: string | undefined;
  };
}

/** What a connection needs from its keeper. */
interface Owner {
  readonly settings: BackupSettings | undefined;
  /** Runs `work`, and then wakes each resource whose view of the bucket has changed. */
  announcing<T>(work: () => Promise<T>): Promise<T>;
}

/** The state of one bucket. It is replaced when the URL, the encryption, the Secret or `previousClusters` changes. */
export class BucketConnection {
  /** Set once the bucket is open. */
  opened: { readonly catalog: BackupCatalog; readonly reader: ResourceReader } | undefined;
  /** Why no backup can be written. */
  problem: string | undefined;
  /** Whether the last round could not even read the bucket. */
  isDown = false;
  /** Whether a write has worked since the last failure. */
  isTested = false;
  /** Why the folders of other clusters cannot be listed. */
  othersProblem: string | undefined;
  /** Whether the last round found out which folders those are. */
  otherFolders: Reading = "pending";
  /** Why nothing can be removed. */
  expiryProblem: string | undefined;
  /** The number of objects in this cluster's folder. */
  ownObjects = 0;
  survey: BucketSurvey | undefined;
  /** The entries of `previousClusters` that the last list did not find. */
  missingClusters: readonly string[] = [];
  /** The start time of the last list that was surveyed or failed, in monotonic milliseconds. */
  checkedAt: number = LONG_AGO;
  readonly #trigger: PollTrigger;
  readonly #queues: Record<Lane, ReadQueue>;
  /** The lanes in which the last round queued reads. Another round starts when one of them is drained. */
  readonly #awaited = new Set<Lane>();
  /** When the whole bucket last became due for a list, in monotonic milliseconds and as a tick. */
  #due = { at: LONG_AGO, since: ANY_LIST };
  #isListing = false;
  /** Whether the probe object was deleted since it was written, which shows that the credentials allow deletes. */
  #mayDelete = false;
  /** Whether the last round ended with a `problem`. */
  #isBackingOff = false;
  /** When a sweep last failed, in monotonic milliseconds. */
  #sweepFailedAt: number = LONG_AGO;

  constructor(
    private readonly options: ConnectionOptions,
    private readonly owner: Owner,
    private readonly signal: AbortSignal,
  ) {
    this.#trigger = new PollTrigger(options.clock, 1_000);
    this.#queues = readQueues({
      ...options,
      signal,
      // Only urgent reads run during a list. Both use much CPU, and a plugin command may be waiting for the
      // list.
      isPaused: (lane) => this.isDown || (this.#isListing && lane !== "urgent"),
      onFailure: (error) => {
        this.#warn("Cannot read a database's backups", error);
        this.requestRound();
      },
      onDrained: (lane) => {
        if (this.#awaited.has(lane)) this.#trigger.request();
        options.onChecked();
      },
    });
  }

  /** Whether the operator is still reading the backup metadata that it needs for the class's status. */
  get isReading(): boolean {
    return this.checkedAt === LONG_AGO || this.#awaited.has("survey") || this.#awaited.has("routine");
  }

  /** The trusted folders that have a manifest, but no usable backup. */
  get unreadable(): Folder[] {
    const series = this.opened?.catalog.all.filter(isTrusted) ?? [];
    return series.flatMap(({ unreadable }) => unreadable).sort((a, b) => a.folder < b.folder ? -1 : 1);
  }

  /** The series of this cluster and its previous clusters that have a document in a newer format. */
  get newer(): Series[] {
    return this.opened?.catalog.all.filter((each) => isTrusted(each) && each.hasNewerFormat) ?? [];
  }

  /** Starts the next round soon, unless the connection is backing off after a failure. */
  requestRound(): void {
    if (!this.#isBackingOff) this.#trigger.request();
  }

  /** Begins a round soon that lists the whole bucket. */
  requestList(): void {
    this.#due = { ...this.#due, at: LONG_AGO };
    this.#sweepFailedAt = LONG_AGO;
    this.#trigger.request();
  }

  /** Runs one round per poll interval, until the signal aborts. */
  async run(open: () => Promise<Bucket>): Promise<void> {
    const { random, account } = this.options;
    let failures = 0;
    while (!this.signal.aborted) {
      this.#trigger.reset();
      const isComplete = await this.#round(open);
      this.#isBackingOff = this.problem !== undefined;
      if (isComplete) failures = 0;
      const retry = { baseMs: RETRY_BASE_MS, capMs: account.periodMs };
      await this.#trigger.wait(
        isComplete ? account.periodMs : backoffMs(retry, failures++, random),
        this.signal,
      );
    }
    this.opened?.catalog.bucket.close();
  }

  /** Returns false if the bucket has failed, or the servers and resources were not known. */
  async #round(open: () => Promise<Bucket>): Promise<boolean> {
    const { clock, onChecked } = this.options;
    // Until the next list is due, `since` stays the same, so the catalog skips the folders that it has listed.
    if (clock.monotonic() - this.#due.at >= LIST_INTERVAL_MS) {
      this.#due = { at: clock.monotonic(), since: this.opened?.catalog.tick() ?? ANY_LIST };
    }
    const { at, since } = this.#due;
    const catalog = await this.owner.announcing(() => this.#check(open, since));
    if (catalog !== undefined) await this.owner.announcing(() => this.#listOthers(catalog, since));

    // Until the servers and the resources are known, a live database would seem lost, and a backup in use would seem
    // unused. So the survey and the expiry wait for both.
    const isInformed = catalog !== undefined && await this.#becomesInformed();
    this.#awaited.clear();
    this.survey = this.#survey(isInformed ? catalog : undefined, clock.now() - (clock.monotonic() - at));
    // With the servers known, this cluster's own folder can turn out to have no earlier backups.
    if (catalog !== undefined && this.#findMissingClusters(catalog)) this.options.resources.resync("all");
    this.checkedAt = at;
    onChecked();

    // Sweep even if writes fail, because a full bucket refuses them until expired backups are removed.
    const hasJustFailed = clock.monotonic() - this.#sweepFailedAt < SWEEP_RETRY_MS;
    if (catalog !== undefined && (this.isTested || !hasJustFailed)) {
      await this.owner.announcing(() => this.#sweep(catalog, isInformed));
    }
    return isInformed && this.problem === undefined && this.othersProblem === undefined;
  }

  /** Reports that the bucket does not work, until a round has tested it. */
  fail(error: unknown): void {
    const problem = sentence(messageOf(error));
    this.isTested = false;
    if (this.problem === problem || this.signal.aborted) return;
    this.problem = problem;
    this.#warn("Cannot use the bucket for backups", error);
    this.options.onChecked();
    this.options.resources.resync("all");
  }

  /** Returns the catalog if the bucket can be read. That is enough to restore backups. */
  async #check(open: () => Promise<Bucket>, since: Tick): Promise<BackupCatalog | undefined> {
    try {
      this.opened ??= this.#wrap(await open());
      const { catalog, reader } = this.opened;
      reader.prune();

      // The class's status advises removing these folders. List them in each round, so that the advice ends soon after
      // the removal.
      for (const places of [this.unreadable, this.survey?.unclaimed ?? []]) {
        for (const place of places.slice(0, PATHS_SHOWN)) catalog.markStale(place);
      }
      this.#isListing = true;
      await catalog.listTrusted(since, this.signal).finally(() => this.#isListing = false);
      this.ownObjects = catalog.countOwnObjects();
      await this.#readProbe(catalog);

      this.isDown = false;
      for (const queue of Object.values(this.#queues)) queue.resume();
      // A failed write is caught here, so that the bucket does not count as down.
      await this.#test(catalog).catch((error: unknown) => this.fail(error));
      return catalog;
    } catch (error) {
      this.isDown = true;
      if (this.otherFolders === "pending") this.otherFolders = "failing";
      this.fail(error);
      return undefined;
    }
  }

  #wrap(bucket: Bucket) {
    const { clock, fence, scope, resources } = this.options;
    const cluster = scope.clusterId();
    const catalog = new BackupCatalog(
      guardedBucket(bucket, cluster, clock, fence),
      cluster,
      scope.recovery?.previousClusters ?? [],
    );
    return { catalog, reader: new ResourceReader(catalog, this.#queues, resources, this.signal) };
  }

  /** Checks that a Job can get keys, and that the bucket takes writes, unless that is known. */
  async #test(catalog: BackupCatalog): Promise<void> {
    const { bucket, cluster } = catalog;
    const probe = `${cluster}/${PROBE}`;
    // Asking for a Job's keys also updates the warning about a role's short sessions. That warning must end soon after
    // its fix, even if no Job is due.
    if (!this.isTested || bucket.warning() !== undefined) {
      await bucket.streamerEnv({ direction: "upload", folder: probe, sourceBytes: 0 });
    }
    if (this.isTested) return;
    await bucket.write(probe, {}, this.signal);
    await this.#readProbe(catalog);
    this.isTested = true;
    this.#mayDelete = false;
    this.problem = undefined;
  }

  /**
   * Checks that the bucket responds to reads. A missing or unreadable probe object is not an error, because
   * the object exists only briefly, and another class may be testing the same folder.
   */
  async #readProbe({ bucket, cluster }: BackupCatalog): Promise<void> {
    await bucket.read(`${cluster}/${PROBE}`, this.signal).catch((error: unknown) => {
      if (!(error instanceof BucketError) || error.kind === "unavailable") throw error;
    });
  }

  async #listOthers(catalog: BackupCatalog, since: Tick): Promise<void> {
    try {
      await catalog.listOthers(since, this.signal);
      this.othersProblem = undefined;
    } catch (error) {
      this.othersProblem = sentence(messageOf(error));
      this.#warn("Cannot list the backups of other clusters", error);
    }
    this.otherFolders = catalog.folders === undefined ? "failing" : "read";
    this.#findMissingClusters(catalog);
  }

  /** Updates `missingClusters`, and returns whether the list has changed. */
  #findMissingClusters(catalog: BackupCatalog): boolean {
    const before = this.missingClusters;
    this.missingClusters = missingClusters(this.options, catalog);
    return !equal(before, this.missingClusters);
  }

  /** Surveys the bucket. Without a catalog, returns the previous survey, marked as incomplete. */
  #survey(catalog: BackupCatalog | undefined, listedAt: number): BucketSurvey {
    const { settings } = this.owner;
    if (catalog === undefined || settings === undefined) {
      return {
        unrecovered: [],
        unclaimed: [],
        otherClusters: [],
        takenOver: [],
        concerns: {},
        ...this.survey,
        complete: false,
      };
    }
    return survey(
      this.options,
      catalog,
      { ...settings, listedAt },
      (series) => this.#require(catalog, series, "summary", series.some(isTrusted) ? "survey" : "others"),
    );
  }

  async #sweep(catalog: BackupCatalog, isInformed: boolean): Promise<void> {
    const { settings } = this.owner;
    try {
      const require = (series: readonly SeriesContents[]) => this.#require(catalog, series, "all", "routine");
      if (isInformed && settings !== undefined) {
        await sweep(this.options, catalog, settings, require, this.signal);
      }
      if (this.isTested && !this.#mayDelete) {
        await catalog.bucket.delete(`${catalog.cluster}/${PROBE}`, this.signal);
        this.#mayDelete = true;
      }
      // If the sweep was skipped, this round does not show that expired backups can be removed again.
      if (isInformed) this.expiryProblem = clockProblem(catalog);
    } catch (error) {
      this.#sweepFailedAt = this.options.clock.monotonic();
      this.expiryProblem = sentence(messageOf(error));
      this.#warn("Cannot remove expired backups", error);
    }
    this.ownObjects = catalog.countOwnObjects();
  }

  /** Returns whether one database's series have been read. If not, it queues that, and another round follows. */
  #require(catalog: BackupCatalog, series: readonly SeriesContents[], depth: Depth, lane: Lane): boolean {
    if (catalog.isRead(series, depth)) return true;
    this.#awaited.add(lane);
    this.#queues[lane].add(series[0]!.series, () => catalog.readSeries(series, depth, this.signal));
    return false;
  }

  /** Waits briefly for the first lists, and for the watch events that have not reached their actors yet. */
  async #becomesInformed(): Promise<boolean> {
    const { resources, account, clock } = this.options;
    for (
      let waitedMs = 0;
      waitedMs < INFORMED_MS.limit && !this.signal.aborted;
      waitedMs += INFORMED_MS.step
    ) {
      if (resources.isSynced() && account.listed && account.blockedReason === undefined) return true;
      await pause(clock, INFORMED_MS.step, this.signal);
    }
    return false;
  }

  #warn(message: string, error: unknown): void {
    if (!this.signal.aborted) {
      this.options.log.log("warn", message, { code: "BucketFailed", error: messageOf(error) });
    }
  }
}
