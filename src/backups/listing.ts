/**
 * The objects of a bucket, as of its last lists and this process's changes since. This module does no I/O.
 *
 * A list takes time. If the operator writes a manifest meanwhile, the response can lack it, and the new backup would
 * seem not to exist. So the changes made during a list are applied on top of its response.
 *
 * @module
 */
import { keyText, type ObjectKey } from "../api/schema.ts";
import { equal } from "../util/equal.ts";
import type { ListedObject } from "./bucket.ts";
import { placeOf, type Series } from "./layout.ts";
import { type Manifest, schemaOf } from "./manifest.ts";

/** A logical timestamp from a counter that starts at 1. Unlike clock times, no two ticks are equal. */
export type Tick = number;

/** An object, and what is known of its content. */
export interface Entry extends ListedObject {
  /** Whether it is a document, and this version has not been read. */
  readonly isUnread?: boolean;
  /** The content of a valid document, as it was last read. */
  readonly value?: unknown;
  /** Whether a later version of the operator wrote it in a format that this one cannot read. If so, `value` is unset. */
  readonly isNewer?: boolean;
}

/** The objects of one series. */
export interface ListedSeries {
  readonly place: Series;
  objects: Map<string, Entry>;
  /** When its last list began. */
  listTick: Tick;
  /** Whether all of its documents had been read at some time. */
  wasRead: boolean;
}

/**
 * A list request in progress. `changes` collects this process's writes since it began, because the response
 * may not include them. The value `undefined` stands for a deletion.
 */
export interface OpenList extends Disposable {
  readonly startTick: Tick;
  readonly changes: Map<string, Entry | undefined>;
}

/** The known objects, by series. Lists can overlap with each other and with changes. */
export class Listing {
  readonly #series = new Map<string, ListedSeries>();
  /** The series of each `namespace/name`, and of each database key. */
  readonly #index = new Map<string, ListedSeries[]>();
  readonly #openLists = new Set<OpenList>();
  #ticks = 0;

  constructor(private readonly onChange: (databaseKey: string) => void) {}

  tick(): Tick {
    return ++this.#ticks;
  }

  /** Returns the series whose path starts with `prefix`. */
  below(prefix: string): ListedSeries[] {
    return [...this.#series.values().filter(({ place }) => place.series.startsWith(prefix))];
  }

  named(key: ObjectKey): readonly ListedSeries[] {
    return this.#index.get(keyText(key)) ?? [];
  }

  ofDatabase(databaseKey: string): readonly ListedSeries[] {
    return this.#index.get(databaseKey) ?? [];
  }

  objectsOf({ series }: Series): ReadonlyMap<string, Entry> {
    return this.#series.get(series)?.objects ?? new Map();
  }

  /** Call this before a list's first request. */
  beginList(): OpenList {
    const list: OpenList = {
      startTick: this.tick(),
      changes: new Map(),
      [Symbol.dispose]: () => void this.#openLists.delete(list),
    };
    this.#openLists.add(list);
    return list;
  }

  /** Sets a series' objects to those in a list, unless a later list has done so. */
  replace(place: Series, listed: readonly ListedObject[], { startTick, changes }: OpenList): void {
    const series = this.#open(place);
    if (series.listTick > startTick) return;
    series.listTick = startTick;
    series.objects = new Map(listed.map((each) => [each.key, entryOf(each, series.objects.get(each.key))]));
    for (const [key, entry] of changes) if (key.startsWith(`${place.series}/`)) put(series, key, entry);
    this.#changed(series);
  }

  /** Records this process's write or, without `entry`, its deletion. */
  change(key: string, entry: Entry | undefined): void {
    for (const { changes } of this.#openLists) changes.set(key, entry);
    this.set(key, entry);
  }

  /** Records what a read has found. */
  set(key: string, entry: Entry | undefined): void {
    const place = placeOf(key);
    if (place === undefined) return;
    const series = this.#open(place);
    if (entry !== undefined) shareTags(entry, series);
    put(series, key, entry);
    this.#changed(series);
  }

  #open({ series: path, cluster, namespace, name, databaseKey }: Series): ListedSeries {
    const known = this.#series.get(path);
    if (known !== undefined) return known;
    const place = { series: path, cluster, namespace, name, databaseKey };
    const series: ListedSeries = { place, objects: new Map(), listTick: 0, wasRead: false };
    this.#series.set(path, series);
    for (const key of [keyText(place), databaseKey]) {
      this.#index.set(key, [...this.#index.get(key) ?? [], series]);
    }
    return series;
  }

  #changed(series: ListedSeries): void {
    const { place, objects } = series;
    series.wasRead ||= !objects.values().some(({ isUnread }) => isUnread);
    this.onChange(place.databaseKey);
    if (objects.size > 0) return;
    this.#series.delete(place.series);
    for (const key of [keyText(place), place.databaseKey]) {
      const rest = this.#index.get(key)?.filter((each) => each !== series) ?? [];
      if (rest.length > 0) this.#index.set(key, rest);
      else this.#index.delete(key);
    }
  }
}

/** A changed document must be read again, and keeps its last value until then. Other objects are only listed. */
function entryOf(listed: ListedObject, known: Entry | undefined): Entry {
  if (known?.version === listed.version) return known;
  return schemaOf(listed.key) === undefined ? listed : { ...listed, isUnread: true, value: known?.value };
}

/** The tags are a large part of a manifest and rarely change, so a series keeps them in memory once. */
function shareTags(entry: Entry, { objects }: ListedSeries): void {
  const databaseIn = ({ value }: Entry) => (value as Partial<Manifest> | undefined)?.database;
  const database = databaseIn(entry);
  if (database === undefined) return;
  const same = objects.values().map(databaseIn).find((each) => equal(each?.tags, database.tags));
  if (same !== undefined) database.tags = same.tags;
}

function put({ objects }: ListedSeries, key: string, entry: Entry | undefined): void {
  if (entry === undefined) objects.delete(key);
  else objects.set(key, entry);
}
