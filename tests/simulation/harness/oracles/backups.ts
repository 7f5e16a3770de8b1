/**
 * Judges each change that the operator makes in the bucket. It uses none of the operator's rules for expiry.
 *
 * - `backup-complete`: a manifest always has the files of a Job that succeeded, and only a complete load verifies it.
 * - `backup-last`: a database that exists keeps its tenant's newest backup, newest verified one and newest one with
 *   rows, unless it wants none.
 * - `backup-history`: requests never shorten the scheduled history. They neither postpone nor replace a scheduled backup.
 * - `backup-early`: a backup stays for `keep`, unless it is one of more than 30 requested ones.
 * - `backup-in-use`: a backup stays while a Job reads it.
 * - `backup-unclaimed`: a backup stays if it has neither a database nor an end marker.
 * - `own-folder`: a cluster writes and deletes only below its own ID.
 * - `end-marker`: a database that has backups is purged only after its end marker was written.
 *
 * @module
 */
import { TAG } from "../../../../src/api/constants.ts";
import type { ExternalDatabaseStatus } from "../../../../src/api/schema.ts";
import { isOpen } from "../../../../src/api/transfer.ts";
import { END_MARKER, FILES } from "../../../../src/backups/layout.ts";
import type { Manifest, Trial } from "../../../../src/backups/manifest.ts";
import type { Backend } from "../../../support/transfers/backend.ts";
import { type Data, isOneDatabase, leftOf } from "../../../support/transfers/storage.ts";
import type { Coverage } from "../coverage.ts";

const parentOf = (key: string) => key.slice(0, key.lastIndexOf("/"));
const withoutCluster = (key: string) => key.slice(key.indexOf("/"));
const CONTENTS = [FILES.description, FILES.dump, FILES.privileges];

/** How long a due backup may take to begin on an idle server, in milliseconds. */
const START_MS = 60_000;

/** Returns whether a resource takes a turn for anything but a requested backup, or has a reason to wait. */
function mayDelaySchedule(
  { internal, transfer, conditions = [] }: ExternalDatabaseStatus = {},
): boolean {
  return internal?.scheduledTransfer !== undefined ||
    (isOpen(transfer) && (transfer.kind !== "Backup" || transfer.failures > 0)) ||
    conditions.some(({ status, reason }) =>
      status !== "True" && !["BackupsDisabled", "BackingUp"].includes(reason)
    );
}

export class BackupOracle {
  /** The class's `monthlyAfter` or else its `keep`, unless an operator's clock can be wrong. */
  keepMs: number | undefined;
  /** Likewise, its `interval`. */
  intervalMs: number | undefined;
  /** What Jobs that succeeded have done, as `direction folder`. */
  readonly streamed = new Set<string>();
  /** The UIDs of the resources that have ever wanted no backups. */
  readonly #optedOut = new Set<string>();
  /** When the data of each database's requested backups is from, since anything last could have delayed scheduled work. */
  readonly #undisturbedRequests = new Map<string, number[]>();

  constructor(
    private readonly backend: Pick<Backend, "world" | "storage" | "servers" | "bucket" | "oracle">,
    private readonly fail: (oracle: string, what: string) => void,
    private readonly coverage?: Coverage,
  ) {
    backend.bucket.listeners.push((verb, key, value) =>
      verb === "write" ? this.#writing(key, value) : this.#deleting(key)
    );
    backend.bucket.listeners.push((verb, key) => {
      const { clusterId } = backend.world.kube;
      if (!key.startsWith(`${clusterId}/`)) fail("own-folder", `${clusterId} ${verb}s ${key}`);
    });
    backend.world.store.listen(({ object: { metadata, spec, status }, before }) => {
      if (spec.backupPolicy === "None") this.#optedOut.add(metadata.uid);
      const { kind, phase } = status?.internal?.scheduledTransfer ?? {};
      if ([status, before?.status].some(mayDelaySchedule)) this.#undisturbedRequests.clear();
      if (phase && phase !== before?.status?.internal?.scheduledTransfer?.phase) {
        coverage?.add("transfers", `${kind} ${phase}`);
      }
    });
  }

  /** Checks the operator's request to drop a database. */
  purging(id: string): void {
    const stored = this.backend.storage.find(id);
    if (stored === undefined || stored.copy || leftOf(stored) || !this.backend.storage.exists(stored)) return;
    const unmarked = this.unended(id);
    if (unmarked !== undefined) this.fail("end-marker", `${id} is purged, but ${unmarked} has no end marker`);
  }

  /** Returns the folder of a backup of this database that has no end marker, if there is one. */
  unended(id: string): string | undefined {
    return this.#backupsOf(id).find((folder) => !this.#isEnded(folder));
  }

  /** Returns whether a database with this name has backups and no end marker, but no listed server has its data. */
  hasLost({ namespace, name }: { namespace: string; name: string }): boolean {
    const { bucket, storage, servers } = this.backend;
    return bucket.having(FILES.manifest, { withNeighbor: true }).some((folder) => {
      const { id, tags } = this.#manifest(folder).database;
      return tags[TAG.namespace] === namespace && tags[TAG.crName] === name &&
        !this.#isEnded(folder) &&
        !this.#sidesOf(id).some((each) => storage.exists(each) && !servers.isGone(each.cloud.id));
    });
  }

  /** Returns whether a backup was written before `at` (milliseconds since the epoch), but is dated after it. */
  hadFutureBackup(id: string, at: number): boolean {
    return this.#backupsOf(id).some((folder) =>
      this.backend.bucket.objects.get(`${folder}/${FILES.manifest}`)!.writtenAt < at &&
      this.#timeOf(folder) > at
    );
  }

  /** Lists the resources that are in sync, but still lack a backup or its trial. */
  unfinished(): string[] {
    return this.backend.world.store.all().flatMap(({ metadata: { name }, status = {} }) => {
      const reason = (type: string) => status.conditions?.find((each) => each.type === type)?.reason;
      if (status.internal?.scheduledTransfer) return `${name} has a scheduled transfer`;
      if (
        reason("Ready") !== "Available" || reason("Synced") !== "Available" ||
        reason("BackedUp") === "BackupsDisabled"
      ) return [];
      const backups = this.#backupsOf(status.providerId ?? "").sort((a, b) =>
        this.#timeOf(b) - this.#timeOf(a)
      );
      if (!backups.some((each) => this.#isScheduled(each))) return `${name} lacks a scheduled backup`;
      if (!this.#hasRows(backups[0]!) && reason("BackedUp") === "BackedUp") return [];
      const isTried = backups.some((each) => this.#records(each, FILES.trial).length > 0);
      const isSettled = ["BackedUp", "TrialFailed"].includes(reason("BackedUp") ?? "") &&
        !status.internal?.trialFailure;
      return isTried && isSettled ? [] : `${name} lacks a backup or its trial (${reason("BackedUp")})`;
    });
  }

  #writing(key: string, value: unknown): void {
    const folder = parentOf(key);
    if (key.endsWith(END_MARKER)) this.coverage?.add("transfers", "end marker written");
    if (key.endsWith(FILES.trial)) {
      this.coverage?.add("transfers", "Trial committed");
      const wasLoaded = [...this.streamed].some((each) =>
        each.startsWith("download") && each.endsWith(withoutCluster(folder))
      );
      if ((value as Trial).error !== undefined || wasLoaded) return;
      this.fail("backup-complete", `${folder} is verified, but no Job has loaded it`);
    }
    if (!key.endsWith(FILES.manifest)) return;
    this.coverage?.add("transfers", `${(value as Manifest).request ? "" : "Scheduled"}Backup committed`);
    if (!this.#hasRows(folder)) this.coverage?.add("transfers", "empty backup committed");
    if ((value as Manifest).request && !this.#has(folder, FILES.manifest)) this.#requested(value as Manifest);
    if (this.streamed.has(`upload ${folder}`) && CONTENTS.every((file) => this.#has(folder, file))) return;
    this.fail("backup-complete", `${folder} gets a manifest without a complete upload`);
  }

  /** Fails if requests go on for longer than an interval, and the idle operator begins no scheduled backup between them. */
  #requested({ database: { id }, dataTime }: Manifest): void {
    const isBusy = this.backend.world.store.all().some(({ status }) => mayDelaySchedule(status));
    if (this.intervalMs === undefined || isBusy) return;
    const times = [...this.#undisturbedRequests.get(id) ?? [], Date.parse(dataTime)];
    this.#undisturbedRequests.set(id, times);
    const dueAt = times[0]! + this.intervalMs + START_MS;
    // An operator that was down until now serves one request first.
    if (times.filter((time) => time > dueAt).length > 2) {
      this.fail("backup-history", `requests have postponed the scheduled backup of ${id}`);
    }
  }

  #deleting(key: string): void {
    const folder = parentOf(key);
    if (!this.#has(folder, FILES.manifest)) return;
    if (!key.endsWith(FILES.manifest)) return this.fail("backup-complete", `${key} goes before its manifest`);
    this.coverage?.add("transfers", "backup expired");
    const rules = {
      "backup-last": this.#isLast(folder, () => true) ||
        this.#isLast(folder, (each) => this.#isVerified(each)) ||
        this.#isLast(folder, (each) => this.#hasRows(each)),
      "backup-history": this.#isLast(folder, (each) => this.#isScheduled(each)),
      "backup-early": this.#isEarly(folder),
      "backup-in-use": this.#isRead(folder),
      "backup-unclaimed": this.#isUnclaimed(folder),
    };
    for (const [oracle, isBroken] of Object.entries(rules)) {
      if (isBroken) this.fail(oracle, `${folder} is removed`);
    }
  }

  /** Returns whether a backup is the newest of a kind, and its database still needs one. */
  #isLast(folder: string, isOfKind: (folder: string) => boolean): boolean {
    const { id, tags } = this.#manifest(folder).database;
    // A purge cannot reach a lost server: it had only begun there, or it dropped the recovered database.
    const isPurged = (side: string) => this.backend.servers.isGone(side) && this.#isEnded(folder);
    if (isPurged(id)) return false;
    const live = this.#sidesOf(id).find((each) =>
      this.backend.storage.exists(each) && each.cloud.state !== "Deleting" && !isPurged(each.cloud.id)
    )?.cloud.tags;
    if (live === undefined || live[TAG.namespaceUid] !== tags[TAG.namespaceUid]) return false;
    if (this.#optedOut.has(live[TAG.uid] ?? "")) return false;
    const newer = this.#backupsOf(id).filter((each) =>
      each !== folder && this.#timeOf(each) >= this.#timeOf(folder)
    );
    return isOfKind(folder) && !newer.some(isOfKind);
  }

  #isEarly(folder: string): boolean {
    const requested = this.#backupsOf(this.#manifest(folder).database.id).filter((each) =>
      this.#manifest(each).request
    );
    if (requested.length > 30 && requested.includes(folder)) return false;
    return this.keepMs !== undefined && this.backend.world.clock.now() < this.#timeOf(folder) + this.keepMs;
  }

  #isRead(folder: string): boolean {
    return this.backend.world.store.all().flatMap((
      { status },
    ) => [status?.transfer, status?.internal?.scheduledTransfer])
      .some((each) => each?.phase === "Filling" && folder.endsWith(`/${each.source.backup}`));
  }

  #isUnclaimed(folder: string): boolean {
    const { id } = this.#manifest(folder).database;
    return !this.#isEnded(folder) &&
      [id, ...this.#sidesOf(id).map(({ cloud }) => cloud.id)].every((each) =>
        this.backend.oracle.isLost(each)
      );
  }

  /** Returns the records of a database, except those that its moves have left behind or not filled. */
  #sidesOf(id: string) {
    return this.backend.storage.all().filter((each) =>
      isOneDatabase(each.cloud.id, id) && !leftOf(each) && !each.copy
    );
  }

  #backupsOf(id: string): string[] {
    return this.backend.bucket.having(FILES.manifest).filter((each) =>
      isOneDatabase(this.#manifest(each).database.id, id)
    );
  }

  /** Returns a folder's document, and those that later clusters keep about it. A neighbor's count only for itself. */
  #records(folder: string, file: string): unknown[] {
    const { bucket, world: { kube } } = this.backend;
    const clusters = [...kube.previousClusters, kube.clusterId];
    const isOurs = clusters.includes(folder.split("/")[0]!);
    const folders = isOurs ? clusters.map((cluster) => cluster + withoutCluster(folder)) : [folder];
    return folders.flatMap((each) => bucket.objects.get(`${each}/${file}`)?.value ?? []);
  }

  #isEnded(folder: string): boolean {
    return this.#records(parentOf(folder), END_MARKER).length > 0;
  }

  #isVerified(folder: string): boolean {
    const trial = this.#records(folder, FILES.trial).at(-1) as Trial | undefined;
    return trial !== undefined && trial.error === undefined;
  }

  #isScheduled(folder: string): boolean {
    return this.#manifest(folder).request === undefined;
  }

  #hasRows(folder: string): boolean {
    const dump = this.backend.bucket.objects.get(`${folder}/${FILES.dump}`)?.value as
      | { data?: Data }
      | undefined;
    return dump?.data?.rows.length !== 0;
  }

  #timeOf(folder: string): number {
    return Date.parse(this.#manifest(folder).dataTime);
  }

  #manifest(folder: string): Manifest {
    return this.backend.bucket.objects.get(`${folder}/${FILES.manifest}`)!.value as Manifest;
  }

  #has(folder: string, file: string): boolean {
    return this.backend.bucket.objects.has(`${folder}/${file}`);
  }
}
