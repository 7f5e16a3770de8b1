/**
 * Judges recoveries across clusters by their rows. It reads no time, generation or tag.
 *
 * - `recover-rows`: after exit code 0, a recovered database has every row of the last backup, in true order, of the
 *   database that the applications last used. Only the class's present bucket counts. A database without a backup
 *   there is judged by what it began with.
 *
 * No rule can know where the applications wrote in three cases. {@linkcode RowsOracle.isExempt} is the first: a
 * successor left no backup, and a new resource recovers. No story plays the others: a recovery in the cluster that
 * the applications have left by failing back, and a returned cluster's recovery of its stale copy.
 *
 * @module
 */
import { FILES } from "../../../../src/backups/layout.ts";
import type { Region } from "../../../support/transfers/regions.ts";
import type { Data } from "../../../support/transfers/storage.ts";

interface SeenBackup {
  /** The key of its manifest. */
  readonly key: string;
  readonly name: string;
  readonly rows: readonly number[];
}

export class RowsOracle {
  /** Every backup, in the order in which they were written. `of` is the array that holds its database's rows. */
  readonly #backups: (SeenBackup & { readonly of: object | undefined })[] = [];
  /** The database that the applications use, and the backups of the data that it began with. */
  #used: object | undefined;
  #origins: readonly SeenBackup[] = [];

  constructor(private readonly fail: (oracle: string, what: string) => void) {}

  /** Notes each backup that a cluster takes from now on. */
  watch(region: Region): void {
    const { bucket } = region.transfers;
    bucket.listeners.push((verb, key) => {
      if (verb !== "write" || !key.endsWith(FILES.manifest)) return;
      const { data } = bucket.objects.get(key.replace(FILES.manifest, FILES.dump))!.value as { data: Data };
      this.#backups.push({ key, name: `backup/${key.split("/").at(-2)}`, rows: data.rows, of: region.rows });
    });
  }

  /** Notes that the applications now use a cluster's database, which has a loaded backup or the last one's live data. */
  use(region: Region, beganWith: "backup" | "liveData"): void {
    const loaded = region.get("orders")!.status!.transferHistory?.[0]?.source.backup;
    this.#origins = beganWith === "liveData"
      ? [...this.#origins, ...this.#own()]
      : this.#backups.filter(({ name }) => name === `backup/${loaded}`);
    this.#used = region.rows;
  }

  /** Returns the backup whose rows a recovery in this cluster must have. */
  expected({ transfers: { bucket } }: Region): SeenBackup | undefined {
    return [...this.#origins, ...this.#own()].findLast(({ key }) => bucket.objects.has(key));
  }

  /** Whether a new resource cannot know of the database that the applications use. */
  get isExempt(): boolean {
    return this.#own().length === 0;
  }

  /** Checks a cluster's database, if it has one, after a command has exited with 0. */
  check(region: Region): void {
    const { name, rows = [] } = this.expected(region) ?? {};
    const missing = rows.filter((row) => region.rows?.includes(row) === false);
    if (missing.length > 0) this.fail("recover-rows", `${region.id} lacks the rows ${missing} of ${name}`);
  }

  #own(): SeenBackup[] {
    return this.#backups.filter(({ of }) => of === this.#used);
  }
}
