/**
 * Judges the runs of `kubectl edb recover`. It reads every object in the bucket, and uses none of the operator's
 * rules for whose a backup is.
 *
 * - `recover-newest`: a database that the command loads has the rows of its newest backup, in any folder that the
 *   command was not told to ignore. After exit code 0, no database that this or a listed cluster has backed up is
 *   missing, unless it was purged or a person has given it up.
 *
 * @module
 */
import { END_MARKER, FILES } from "../../../../src/backups/layout.ts";
import type { Manifest } from "../../../../src/backups/manifest.ts";
import { type Data, leftOf } from "../../../support/transfers/storage.ts";
import type { SimulatedTransfers } from "../../../support/transfers/transfers.ts";

interface StoredBackup {
  readonly cluster: string;
  readonly id: string;
  /** What the IDs of its database have in common on all servers. */
  readonly database: string;
  /** The part of its path that is the same in every cluster's folder. */
  readonly series: string;
  readonly time: number;
  readonly rows: readonly number[];
}

const nameOf = (id: string) => id.slice(id.indexOf("/") + 1);

export class RecoverOracle {
  /** When a person last skipped each database, chose its data or replaced that. A later backup counts again. */
  readonly #decidedAt = new Map<string, number>();

  constructor(
    private readonly transfers: SimulatedTransfers,
    private readonly fail: (oracle: string, what: string) => void,
  ) {}

  /** Notes that a person has skipped the databases with these IDs, or has restored one into the other. */
  decided(ids: readonly string[]): void {
    for (const id of ids) this.#decidedAt.set(nameOf(id), this.transfers.world.clock.now());
  }

  /** Returns every backup in the bucket, newest first. */
  backups(): StoredBackup[] {
    const { bucket } = this.transfers;
    return bucket.having(FILES.manifest, { withNeighbor: true }).map((folder) => {
      const { database, dataTime } = bucket.objects.get(`${folder}/${FILES.manifest}`)!.value as Manifest;
      const { data } = bucket.objects.get(`${folder}/${FILES.dump}`)!.value as { data: Data };
      const [cluster = "", ...path] = folder.split("/");
      const [series, id] = [path.slice(0, -1).join("/"), path.at(-1)!];
      return {
        cluster,
        id,
        series,
        database: nameOf(database.id),
        time: Date.parse(dataTime),
        rows: data.rows,
      };
    }).sort((a, b) => b.time - a.time);
  }

  /** Call this before a run, and the result after it. `listed` has this cluster and its `previousClusters`. */
  watch(listed: readonly string[], ignored: readonly string[]): (exitCode: number) => void {
    const { oracle, storage } = this.transfers;
    const [backups, earlierCommits] = [this.backups(), oracle.commits.length];
    return (exitCode) => {
      for (const { kind, target } of oracle.commits.slice(earlierCommits)) {
        if (kind !== "Recovery") continue;
        const newest = backups.find((each) =>
          each.database === nameOf(target) && !ignored.includes(each.cluster)
        );
        const { rows } = storage.lastKnown(target).data;
        if (newest?.rows.every((row, index) => rows[index] === row) ?? true) continue;
        this.fail("recover-newest", `${target} lacks rows of the backup ${newest!.id} of ${newest!.cluster}`);
      }
      const missing = backups.find((each) => listed.includes(each.cluster) && this.#isMissing(each));
      if (exitCode !== 0 || missing === undefined) return;
      this.fail(
        "recover-newest",
        `the exit code is 0, but ${missing.database} of ${missing.cluster} is missing`,
      );
    };
  }

  #isMissing({ database, series, time }: StoredBackup): boolean {
    const { storage, servers, bucket, world: { kube } } = this.transfers;
    const exists = storage.all().some((each) =>
      nameOf(each.cloud.id) === database && storage.exists(each) && !servers.isGone(each.cloud.id) &&
      !leftOf(each) && !each.copy
    );
    // A rehearsal's purge does not count.
    const wasPurged = [...kube.previousClusters, kube.clusterId]
      .some((cluster) => bucket.objects.has(`${cluster}/${series}/${END_MARKER}`));
    return !exists && !wasPurged && time > (this.#decidedAt.get(database) ?? 0);
  }
}
