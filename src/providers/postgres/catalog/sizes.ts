/**
 * Measures database sizes without letting one huge database block a list.
 *
 * If a measurement times out, the previous value is reported, so that the status does not flap.
 *
 * @module
 */
import { LRUCache } from "lru-cache";
import { type Clock, NOW } from "../../../util/clock.ts";
import { QUERY_CANCELED, sqlState } from "../errors.ts";
import { type CatalogRow, MEASURE_SECONDS } from "./rows.ts";

/** How long to stop measuring after a timeout. */
const UNMEASURED_MS = 600_000;
const MAX_SIZES = 20_000;

type Sized = Pick<CatalogRow, "name" | "size">;

/** The sizes of one server's databases. */
export class Sizes {
  readonly #clock: Pick<Clock, "monotonic">;
  /** The latest measurement of each database. */
  readonly #last = new LRUCache<string, number>({ max: MAX_SIZES });
  #pausedUntil = NOW;

  constructor(clock: Pick<Clock, "monotonic">) {
    this.#clock = clock;
  }

  get paused(): boolean {
    return this.#clock.monotonic() < this.#pausedUntil;
  }

  /** Runs a query with sizes. If it times out, reruns it without sizes and pauses measuring. */
  async rows<Row extends Sized>(query: (sizes: boolean) => Promise<Row[]>): Promise<Row[]> {
    if (this.paused) return this.#filled(await query(false));
    const startedAt = this.#clock.monotonic();
    try {
      const rows = await query(true);
      // The query stops measuring after MEASURE_SECONDS. If it ran that long, a null size may only mean that
      // the database was skipped, so the previous size is used.
      const late = this.#clock.monotonic() - startedAt >= MEASURE_SECONDS * 1_000;
      for (const row of rows) this.#update(row, late);
      return late ? this.#filled(rows) : rows;
    } catch (error) {
      if (sqlState(error) !== QUERY_CANCELED) throw error;
      this.#pausedUntil = this.#clock.monotonic() + UNMEASURED_MS;
      return this.#filled(await query(false));
    }
  }

  #update({ name, size }: Sized, late: boolean): void {
    // An empty page still has one row, without a name.
    if (name === null || (size === null && late)) return;
    if (size === null) this.#last.delete(name);
    else this.#last.set(name, size);
  }

  #filled<Row extends Sized>(rows: readonly Row[]): Row[] {
    return rows.map((row) => ({ ...row, size: row.size ?? this.#last.get(row.name ?? "") ?? null }));
  }
}
