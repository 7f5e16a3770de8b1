/**
 * Caches each resource's serialized row and the summary counts, so that a change is serialized once for all
 * clients.
 *
 * @module
 */
import { safeJson } from "../../../util/text.ts";
import { type FleetRow, rowCondition } from "../fleet.ts";
import type { FleetSummary } from "./types.ts";
import type { FleetView } from "./view.ts";

/** A dashboard row as JSON, plus the fields by which the summary counts resources. */
interface CachedRow {
  readonly json: string;
  readonly state: string;
  readonly reason: string;
  readonly className: string;
  readonly attention: boolean;
}

/** New or changed rows as JSON, and the UIDs of deleted resources. */
export interface RowChanges {
  readonly changed: readonly string[];
  readonly gone: readonly string[];
  /** All UIDs that were checked, including those whose row did not change. */
  readonly touched: ReadonlySet<string>;
}

/** The rows last published to clients, and the set of rows that may have changed since. */
export class RowCache {
  readonly #view: FleetView;
  readonly #rows = new Map<string, CachedRow>();
  readonly #states = new Counter();
  readonly #reasons = new Counter();
  readonly #classes = new Counter();
  readonly #attention = new Counter();
  #dirty = new Set<string>();
  readonly #unsubscribe: () => void;

  /** Loads all rows. `onDirty` is called when a change arrives and no other change is pending. */
  constructor(view: FleetView, onDirty: () => void) {
    this.#view = view;
    for (const row of view.rows()) this.#store(row);
    const mark = (uid: string) => {
      this.#dirty.add(uid);
      if (this.#dirty.size === 1) onDirty();
    };
    this.#unsubscribe = view.listen({ changed: mark, gone: mark });
  }

  /** Whether any row may have changed since it was last published. */
  get dirty(): boolean {
    return this.#dirty.size > 0;
  }

  /** Refreshes up to `limit` dirty rows and returns the changes. */
  flush(limit: number): RowChanges {
    const changed: string[] = [];
    const gone: string[] = [];
    let touched = this.#dirty;
    if (touched.size > limit) {
      touched = new Set();
      for (const uid of this.#dirty) {
        if (touched.size >= limit) break;
        touched.add(uid);
        this.#dirty.delete(uid);
      }
    } else this.#dirty = new Set();
    for (const uid of touched) {
      const row = this.#view.row(uid);
      if (row === undefined) {
        if (this.#remove(uid)) gone.push(uid);
      } else {
        const json = this.#store(row);
        if (json !== undefined) changed.push(json);
      }
    }
    return { changed, gone, touched };
  }

  /**
   * Yields the current JSON of every row, including rows with unpublished changes. This does not count as
   * publishing them, so the next `flush` still sends those changes to connected clients.
   */
  *rows(): Iterable<string> {
    for (const [uid, { json }] of this.#rows) {
      if (!this.#dirty.has(uid)) yield json;
    }
    for (const uid of this.#dirty) {
      const row = this.#view.row(uid);
      if (row !== undefined) yield safeJson(row);
    }
  }

  /** Returns the summary counts, with `at` as their timestamp. */
  summary(at: string): FleetSummary {
    const { phase, orphans, accounts, configurations, flow } = this.#view.summary();
    return {
      at,
      phase,
      total: this.#rows.size,
      states: this.#states.counts(),
      reasons: this.#reasons.counts(),
      classes: this.#classes.counts(),
      attention: this.#attention.counts(),
      orphans,
      accounts,
      configurations,
      flow,
    };
  }

  /** Unsubscribes from changes. */
  close(): void {
    this.#unsubscribe();
  }

  /** Caches a row and returns its JSON, or undefined if it has not changed. */
  #store(row: FleetRow): string | undefined {
    const json = safeJson(row);
    if (this.#rows.get(row.uid)?.json === json) return undefined;
    this.#remove(row.uid);
    const cached: CachedRow = {
      json,
      state: row.state,
      reason: rowCondition(row).reason,
      className: row.className ?? "",
      attention: row.attention ?? false,
    };
    this.#rows.set(row.uid, cached);
    this.#count(cached, 1);
    return json;
  }

  #remove(uid: string): boolean {
    const cached = this.#rows.get(uid);
    if (cached === undefined) return false;
    this.#rows.delete(uid);
    this.#count(cached, -1);
    return true;
  }

  #count({ state, reason, className, attention }: CachedRow, by: 1 | -1): void {
    this.#states.add(state, by);
    this.#reasons.add(reason, by);
    this.#classes.add(className, by);
    if (attention) this.#attention.add(reason, by);
  }
}

class Counter {
  readonly #counts = new Map<string, number>();

  add(key: string, by: number): void {
    const next = (this.#counts.get(key) ?? 0) + by;
    if (next === 0) this.#counts.delete(key);
    else this.#counts.set(key, next);
  }

  counts(): Record<string, number> {
    return Object.fromEntries(this.#counts);
  }
}
