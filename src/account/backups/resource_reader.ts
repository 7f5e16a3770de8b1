/**
 * Lists and reads what each resource needs of the bucket.
 *
 * Reading a whole bucket is slow, so each resource waits only for the series that concern it. It sees nothing until
 * they are read. Otherwise, `orders` in a rebuilt cluster would seem to have no backups, and would get an empty
 * database.
 *
 * A series is *trusted* if this cluster or one in `previousClusters` wrote it. Any other cluster is *unlisted*.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import { recordedFirstId } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { ANY_LIST, type BackupCatalog } from "../../backups/catalog.ts";
import { databaseKeyOf } from "../../backups/layout.ts";
import type { Tick } from "../../backups/listing.ts";
import { isTrusted, isUnended, type SeriesContents } from "../../backups/series.ts";
import { storedCondition } from "../../resource/conditions/condition.ts";
import { isTerminating } from "../../resource/model/resource.ts";
import { isUnanswered, openTransfer } from "../../resource/model/transfer.ts";
import { type BackupsView, type Reading } from "../../resource/view.ts";
import { compact } from "../../util/checksum.ts";
import { messageOf, sentence } from "../../util/text.ts";
import type { AccountResources } from "../resources.ts";
import type { Lane, ReadQueue } from "./read_queue.ts";

/** A resource reports a read that has failed this many times in a row. */
const REPORTED_FAILURES = 3;

/** How recent one resource's view of the bucket must be, and the progress of loading it. */
interface Need {
  /**
   * Whether the resource has no database and is not paused. It then needs a fresh list, because another
   * cluster may have written backups since the hourly list.
   */
  readonly isNew: boolean;
  /** The values of the reconcile and transfer annotations. When they change, the folders are listed again. */
  request: string;
  /** The folders for the resource's name must have been listed after this tick. */
  since: Tick;
  /** The last `since` for which its series were listed and read. */
  loadedSince: Tick;
  failures: number;
  problem?: string | undefined;
  /** Whether the last read of unlisted clusters' series has failed. */
  haveOthersFailed?: boolean;
}

/** The series that concern one resource. */
interface ResourceSeries {
  /** The trusted series of its database. */
  readonly own: readonly SeriesContents[];
  /** The series of other databases with its name. */
  readonly earlier: readonly SeriesContents[];
  /** Every series of its database and of the trusted earlier ones, in any folder and under any name. */
  readonly related: readonly SeriesContents[];
  /** The series whose documents must be read. */
  readonly all: readonly SeriesContents[];
}

/** The resources' access to one listed catalog. */
export class ResourceReader {
  readonly #needs = new Map<string, Need>();

  constructor(
    private readonly catalog: BackupCatalog,
    private readonly queues: Record<Lane, ReadQueue>,
    private readonly resources: Pick<AccountResources, "wake" | "isKnown" | "latest">,
    private readonly signal: AbortSignal,
  ) {}

  /** Returns a resource's series if they have been read. It queues what is missing, and wakes the resource after that. */
  view(
    object: ExternalDatabase,
    isBucketDown: boolean,
    otherFolders: Reading,
  ): Pick<BackupsView, "series" | "unended" | "related" | "otherFolders" | "unlistableFolders"> | undefined {
    const { uid } = object.metadata;
    const need = this.#needOf(object);
    const { own, earlier, related, all } = this.#seriesOf(object, need);
    if (!this.#isLoaded(object, need, all)) {
      this.queues[laneOf(object, need, all)].add(uid, () => this.#serve(uid), () => this.resources.wake(uid));
    }

    // A partial view would look as if backups were missing.
    if (!this.catalog.isNameListed(object.metadata) || all.some(({ reading }) => reading === "unread")) {
      return undefined;
    }
    // A resource with a database can go on with what was last read. A new resource is deciding whether to start empty.
    if (need.isNew) {
      // During an outage, fall back to the last full list. It lacks only what other clusters have written
      // since.
      const hasList = need.loadedSince !== ANY_LIST || (isBucketDown && this.catalog.isFullyListed);
      if (!hasList || all.some(({ reading }) => reading === "outdated")) return undefined;
    }

    // An unlisted cluster may have newer data, which blocks a recovery. So the view says if such a series is unread.
    const unread = [...earlier, ...related].filter((each) => !isTrusted(each) && each.reading !== "read");
    if (unread.length > 0) this.#readOthers(object, need, unread);
    const failed = need.haveOthersFailed ? unread.map(({ cluster }) => cluster) : [];
    return {
      series: [...own, ...earlier.filter(isTrusted)],
      // A series that is still unread may have an end marker, which says that its database was purged.
      unended: earlier.filter((each) => isUnended(each) && each.reading !== "unread"),
      related,
      otherFolders: unread.length > 0 && !need.haveOthersFailed ? "pending" : otherFolders,
      unlistableFolders: [...new Set([...this.catalog.unlistable, ...failed])],
    };
  }

  /** Reads unlisted clusters' series in a separate task, so that a failure there cannot stop the resource's backups. */
  #readOthers(object: ExternalDatabase, need: Need, series: readonly SeriesContents[]): void {
    const { uid } = object.metadata;
    const read = async () => {
      try {
        await this.catalog.readSeries(series, "all", this.signal);
        need.haveOthersFailed = false;
      } catch (error) {
        need.haveOthersFailed = true;
        throw error;
      }
    };
    // A resource that is not Ready may need these series for a recovery.
    const lane = storedCondition(object, "Ready")?.status === "True" ? "others" : "waiting";
    this.queues[lane].add(`${uid}/others`, read, () => this.resources.wake(uid));
  }

  /**
   * Returns why a resource's series cannot be read, after {@linkcode REPORTED_FAILURES} failures in a row.
   */
  problemOf({ metadata }: ExternalDatabase): string | undefined {
    return this.#needs.get(metadata.uid)?.problem;
  }

  /** Lists and reads the resource's series now, bypassing the queues. Does nothing if they are up to date. */
  async load(object: ExternalDatabase, signal: AbortSignal): Promise<void> {
    const need = this.#needOf(object);
    // During the requests, an annotation can change, or another list can show new documents.
    while (!this.#isLoaded(object, need, this.#seriesOf(object, need).all)) {
      const { since, isNew } = need;
      await this.catalog.listName(object.metadata, isNew ? "all" : "trusted", since, signal);
      await this.catalog.readSeries(this.#seriesOf(object, need).all, "all", signal);
      Object.assign(need, { loadedSince: since, failures: 0, problem: undefined });
    }
  }

  /** Forgets the resources that are gone. */
  prune(): void {
    for (const uid of this.#needs.keys()) if (!this.resources.isKnown(uid)) this.#needs.delete(uid);
  }

  #needOf({ metadata: { uid, annotations }, spec, status }: ExternalDatabase): Need {
    const isNew = status?.providerId === undefined && !spec.paused;
    const request = compact(`${annotations?.[ANNOTATION.reconcile]} ${annotations?.[ANNOTATION.transfer]}`);
    let need = this.#needs.get(uid);
    if (need?.isNew !== isNew) {
      need = {
        isNew,
        request,
        since: isNew ? this.catalog.tick() : ANY_LIST,
        loadedSince: ANY_LIST,
        failures: 0,
      };
      this.#needs.set(uid, need);
    }
    if (need.request !== request) Object.assign(need, { request, since: this.catalog.tick() });
    return need;
  }

  #seriesOf(object: ExternalDatabase, { isNew }: Need): ResourceSeries {
    const firstId = recordedFirstId(object);
    const ownKeys = firstId === undefined ? [] : [databaseKeyOf(firstId)];
    const own = ownKeys.flatMap((key) => this.catalog.ofDatabase(key)).filter(isTrusted);
    const earlier = this.catalog.named(object.metadata).filter((each) => !ownKeys.includes(each.databaseKey));
    const keys = new Set([...ownKeys, ...earlier.filter(isTrusted).map(({ databaseKey }) => databaseKey)]);
    const related = [...keys].flatMap((key) => this.catalog.ofDatabase(key));
    // A series under another name can have a later timeline, or say which tenant has taken an inherited database.
    // A new resource must not start empty if backups exist under its name. So it reads those backups even if their
    // cluster is not in `previousClusters`.
    const all = new Set([...related.filter(isTrusted), ...isNew ? earlier : []]);
    return { own, earlier, related, all: [...all] };
  }

  #isLoaded({ metadata }: ExternalDatabase, need: Need, series: readonly SeriesContents[]): boolean {
    return need.loadedSince === need.since && this.catalog.isNameListed(metadata) &&
      series.every(({ reading }) => reading === "read");
  }

  async #serve(uid: string): Promise<void> {
    const object = this.resources.latest(uid);
    if (object === undefined) return;
    const need = this.#needOf(object);
    try {
      await this.load(object, this.signal);
    } catch (error) {
      if (++need.failures >= REPORTED_FAILURES) need.problem = sentence(messageOf(error));
      throw error;
    }
  }
}

/** Returns how soon a resource needs its series. */
function laneOf(object: ExternalDatabase, need: Need, series: readonly SeriesContents[]): Lane {
  if (isUnanswered(object) || openTransfer(object) !== undefined || isTerminating(object)) return "urgent";
  // A new resource with earlier backups probably awaits a recovery. A rebuilt cluster has many such resources, and an
  // ordinary create must not queue behind them.
  if (need.isNew) return series.some(isUnended) ? "waiting" : "urgent";
  // A user has changed the reconcile or transfer annotation.
  if (need.loadedSince !== need.since) return "urgent";
  return storedCondition(object, "Ready")?.status === "True" ? "routine" : "waiting";
}
