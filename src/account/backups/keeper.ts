/**
 * A class's bucket, as its resources and its status see it.
 *
 * The keeper lasts as long as the account, and replaces its connection (`connection.ts`) when the class names another
 * bucket. It also writes the markers, without which a database that was purged or given up would seem to await
 * recovery.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import { TAG } from "../../api/constants.ts";
import { firstIdOf } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type Bucket, BucketError } from "../../backups/bucket.ts";
import { ANY_LIST, type BackupCatalog } from "../../backups/catalog.ts";
import { databaseKeyOf, DISMISSAL, END_MARKER, type Series, seriesIn } from "../../backups/layout.ts";
import type { Dismissal } from "../../backups/manifest.ts";
import { isTrusted, lastBackupTime } from "../../backups/series.ts";
import { formatTimeline, latestTimeline } from "../../backups/timeline.ts";
import type { Database } from "../../providers/provider.ts";
import type { Tenant } from "../../resource/model/tenancy.ts";
import { whyUnwanted } from "../../resource/queries/backups.ts";
import type { BackupsView } from "../../resource/view.ts";
import { LONG_AGO } from "../../util/clock.ts";
import { equal } from "../../util/equal.ts";
import { limitProblem, limitWarning } from "./capacity.ts";
import { BucketConnection, type ConnectionOptions } from "./connection.ts";
import type { ResourceReader } from "./resource_reader.ts";
import type { BucketSurvey } from "./survey.ts";

const NOT_LISTED = "The operator has not listed the bucket yet.";

/** What a class reports about its bucket. */
export interface BucketReport {
  readonly url: string;
  readonly isListed: boolean;
  /** Whether a write has worked since the last failure. */
  readonly isTested: boolean;
  /** Whether `unreadable` and `survey` may still grow. */
  readonly isReading: boolean;
  /** Why no backup can be written. */
  readonly problem: string | undefined;
  /** Why no database can be created. */
  readonly createProblem: string | undefined;
  /** Why nothing can be removed. */
  readonly expiryProblem: string | undefined;
  /** What will make backups fail later, such as a folder that will reach its limit. */
  readonly warnings: readonly string[];
  /** The folders that have a manifest, but no usable backup. */
  readonly unreadable: readonly string[];
  /** The paths of the series that have a document in a newer format. */
  readonly newer: readonly string[];
  readonly survey: BucketSurvey | undefined;
  /** The entries of `previousClusters` that have no backups in the bucket. */
  readonly missingClusters: readonly string[];
  /** See `BackupCatalog.folders`. */
  readonly folders: readonly string[] | undefined;
  /** See `BackupCatalog.unlistable`. */
  readonly unlistable: readonly string[] | undefined;
}

/** The backups of one class. */
export class BackupKeeper {
  /** The class's `spec.backups`, if it has that. */
  settings: BackupSettings | undefined;
  #open: (() => Promise<Bucket>) | undefined;
  #connection: BucketConnection | undefined;
  #replaced = new AbortController();
  #running: AbortSignal | undefined;

  constructor(private readonly options: ConnectionOptions) {}

  /** Forgets the bucket, and uses the one that `open` returns. Without `open`, there is none for now. */
  connect(open: (() => Promise<Bucket>) | undefined): void {
    this.#replaced.abort(new Error("The class's bucket has changed"));
    this.#replaced = new AbortController();
    this.#open = open;
    this.#connection = undefined;
    if (open === undefined || this.#running === undefined) return;
    this.#connection = new BucketConnection(
      this.options,
      this,
      AbortSignal.any([this.#running, this.#replaced.signal]),
    );
    void this.#connection.run(open);
  }

  /** Keeps the bucket until the signal aborts. That goes on while the class's servers are unusable. */
  start(signal: AbortSignal): void {
    this.#running = signal;
    this.connect(this.#open);
  }

  /** Schedules the removal of expired backups, which runs in the background. */
  requestSweep(): void {
    this.#connection?.requestRound();
  }

  /**
   * Requests a list of the whole bucket. It has ended once {@linkcode checkedAt} reaches the time of this
   * call.
   */
  requestList(): void {
    this.#connection?.requestList();
  }

  /**
   * The start time of the list that {@linkcode report} is based on, in monotonic milliseconds. A failed list
   * counts.
   */
  get checkedAt(): number {
    return this.#connection?.checkedAt ?? LONG_AGO;
  }

  get report(): BucketReport | undefined {
    if (this.settings === undefined) return undefined;
    const {
      opened,
      problem,
      isDown,
      isTested = false,
      othersProblem,
      expiryProblem,
      survey,
      missingClusters = [],
      ownObjects = 0,
      unreadable = [],
      newer = [],
      isReading = true,
    } = this.#connection ?? {};
    const { isListed, isFullyListed, folders, unlistable, bucket } = opened?.catalog ?? {};

    // Before a create, the bucket is checked for earlier backups under the resource's name. During an outage, the last
    // full list serves for that check, so an outage stops creates only if there is no such list.
    const outage = isFullyListed ? undefined : problem;
    const resources = [...this.options.resources.own()];
    // Count only the resources whose own policies allow scheduled backups.
    const databases = resources.filter((each) => whyUnwanted(each) === undefined);
    const requested = resources.flatMap(({ status }) =>
      status?.restorePoints?.filter((each) => each.requested) ?? []
    );
    const warnings = [limitWarning(this.settings, databases.length, requested.length), bucket?.warning()];

    return {
      url: this.settings.url,
      isListed: isListed === true,
      isTested,
      isReading,
      problem: problem ?? limitProblem(this.settings, ownObjects),
      createProblem: isDown ? outage : othersProblem,
      expiryProblem,
      warnings: warnings.filter((each) => each !== undefined),
      unreadable: unreadable.map(({ folder }) => folder),
      newer: newer.map(({ series }) => series).sort(),
      survey,
      missingClusters,
      folders,
      unlistable,
    };
  }

  /**
   * Returns what a resource's statechart knows about the bucket, if the class has one. As a side effect,
   * queues a read of the resource's backups if they are not cached.
   */
  view(object: ExternalDatabase): BackupsView | undefined {
    const { settings } = this;
    if (settings === undefined) return undefined;
    const {
      opened,
      problem,
      isDown = false,
      ownObjects = 0,
      otherFolders = "pending",
      missingClusters = [],
    } = this.#connection ?? {};
    // `series: undefined` means that the backups are not known yet, and not that there are none.
    if (!opened?.catalog.isListed) return { settings, problem, series: undefined };

    const read = opened.reader.view(this.#latest(object), isDown, otherFolders);
    if (read !== undefined) {
      return {
        settings,
        problem,
        limitProblem: limitProblem(settings, ownObjects),
        missingClusters,
        ...read,
      };
    }
    // If only writes fail, the queued read can still succeed, so do not report the bucket's problem yet.
    return { settings, problem: isDown ? problem : opened.reader.problemOf(object), series: undefined };
  }

  /** Runs requests once a resource's series have been read. Rejects with a {@linkcode BucketError}, and reports an outage on the class. */
  use<T>(
    object: ExternalDatabase,
    signal: AbortSignal,
    work: (catalog: BackupCatalog) => T | Promise<T>,
  ): Promise<T> {
    return this.#request(async (catalog, reader) => {
      await reader.load(this.#latest(object), signal);
      return await work(catalog);
    });
  }

  /** Records that a database is about to be dropped, so that its backups expire. Rejects like {@linkcode use}. */
  async markEnded({ id, tags }: Database, signal: AbortSignal): Promise<void> {
    if (this.settings === undefined) return;
    const databaseKey = databaseKeyOf(firstIdOf({ id, tags }));
    const { [TAG.namespace]: namespace = "", [TAG.crName]: name = "" } = tags;
    await this.#request(async (catalog) => {
      await catalog.listName({ namespace, name }, "trusted", ANY_LIST, signal);
      const time = this.#markerTime(catalog, databaseKey);
      // A cluster writes only to its own folder, so the marker for a previous cluster's series goes there too.
      const paths = catalog.ofDatabase(databaseKey).filter(isTrusted).map((each) =>
        seriesIn(catalog.cluster, each)
      );
      for (const path of new Set(paths)) await catalog.write(`${path}/${END_MARKER}`, { time, tags }, signal);
    });
  }

  /** Records that a tenant does not need a database back. Its backups stay. Rejects like {@linkcode use}. */
  async dismiss(
    series: Pick<Series, "namespace" | "name" | "databaseKey">,
    reason: Dismissal["reason"],
    { clusterId, namespace, namespaceUid = "" }: Tenant,
    signal: AbortSignal,
  ): Promise<void> {
    const tags = { [TAG.cluster]: clusterId, [TAG.namespace]: namespace, [TAG.namespaceUid]: namespaceUid };
    await this.#request((catalog) => {
      const known = catalog.ofDatabase(series.databaseKey).filter(({ timeline }) => timeline !== undefined);
      // The marker covers the timelines up to the one that it names. If this or a previous cluster has backups, the
      // tenant has decided about those backups, and not about a later timeline in any other cluster.
      const meant = known.some(isTrusted) ? known.filter(isTrusted) : known;
      const timeline = formatTimeline(latestTimeline(meant.map(({ timeline }) => timeline)));

      const [path, time] = [seriesIn(catalog.cluster, series), this.#markerTime(catalog, series.databaseKey)];
      const before = catalog.ofDatabase(series.databaseKey).find((each) => each.series === path);
      // This marker overwrites the last one, so carry over the time of an earlier restore.
      const restoredAt = reason === "Restored" ? time : before?.restoredAt;
      const dismissal: Dismissal = { reason, time, restoredAt, tags: { ...tags, [TAG.timeline]: timeline } };
      return catalog.write(`${path}/${DISMISSAL}`, dismissal, signal);
    });
    this.requestSweep();
  }

  /** Runs `work`, and then wakes each resource whose view of the bucket has changed. */
  async announcing<T>(work: () => Promise<T>): Promise<T> {
    const { resources, onChecked } = this.options;
    const views = () => new Map([...resources.own()].map((each) => [each.metadata.uid, this.view(each)]));
    const before = views();
    const result = await work();
    onChecked();
    for (const [uid, view] of views()) {
      // If the resource's read is still queued, `ResourceReader` wakes it when that read ends.
      const isQueued = view?.series === undefined && view?.problem === undefined;
      if (!isQueued && !equal(before.get(uid), view)) resources.wake(uid);
    }
    return result;
  }

  #latest(object: ExternalDatabase): ExternalDatabase {
    return this.options.resources.latest(object.metadata.uid) ?? object;
  }

  /**
   * Returns the timestamp for a new marker. A marker can be ignored if a backup is newer, so the result is
   * never before the last backup, even if a wrong clock has dated that backup in the future.
   */
  #markerTime(catalog: BackupCatalog, databaseKey: string): string {
    const lastBackup = lastBackupTime(...catalog.ofDatabase(databaseKey).filter(isTrusted));
    return new Date(Math.max(this.options.clock.now(), lastBackup)).toISOString();
  }

  async #request<T>(work: (catalog: BackupCatalog, reader: ResourceReader) => Promise<T>): Promise<T> {
    const connection = this.#connection;
    if (!connection?.opened?.catalog.isListed) {
      throw new BucketError("unavailable", connection?.problem ?? NOT_LISTED);
    }
    try {
      return await work(connection.opened.catalog, connection.opened.reader);
    } catch (error) {
      // One missing or damaged object is no outage, but the catalog may be out of date.
      if (error instanceof BucketError && error.kind === "unavailable") connection.fail(error);
      if (error instanceof BucketError) connection.requestRound();
      throw error;
    }
  }
}
