/**
 * Indexes an account's databases by the namespace and name of the resource that they are tagged with.
 * This finds the database of an earlier resource with the same name without a provider call.
 * It also holds the databases that outlived their resource on purpose, because they are locked or retained.
 *
 * @module
 */
import { TAG } from "../api/constants.ts";
import { keyText, type ObjectMeta } from "../api/schema.ts";
import type { Database, UnreadableDatabase } from "../providers/provider.ts";
import { isReleased } from "../statechart/model/database.ts";
import { equal } from "../util/equal.ts";

/** A database with a resource's tags. One that cannot be read still counts, or an empty one would take its place. */
export interface Namesake extends Pick<Database, "id" | "tags"> {
  readonly database?: Database;
  readonly error?: string;
}

/** An account's databases from the last complete list, updated with the results of more recent calls. */
export class Inventory {
  /** Maps a resource's `namespace/name` to the databases tagged with it. */
  readonly #byName = new Map<string, Namesake[]>();
  readonly #byId = new Map<string, Namesake>();
  /** Monotonic time of the last response about each database, in milliseconds. */
  readonly #updatedAt = new Map<string, number>();
  readonly #kept = new Map<string, Database>();

  /** `onLocked` is called for each locked database in a list or response. */
  constructor(private readonly onLocked: (database: Database) => void = () => {}) {}

  /** The locked and retained databases, by ID. */
  get kept(): ReadonlyMap<string, Database> {
    return this.#kept;
  }

  /**
   * Replaces the index with `databases`, a list that reflects every change made before `asOf` (monotonic
   * milliseconds). Entries that were updated since then are kept. Set `partial` if some servers could not be
   * listed, to also keep the entries that the list omits.
   */
  replace(
    databases: Iterable<Database>,
    asOf: number,
    partial = false,
    unreadable: readonly UnreadableDatabase[] = [],
  ): void {
    for (const [id, at] of this.#updatedAt) if (at < asOf) this.#updatedAt.delete(id);
    const listed = new Map([...databases].map((database) => [database.id, database]));
    const omitted = partial ? [] : [...this.#byId.keys(), ...this.#kept.keys()];
    for (const id of new Set([...omitted, ...listed.keys()])) {
      if (!this.#updatedAt.has(id)) this.#set(id, listed.get(id));
    }
    for (const { id, tags, message } of unreadable) {
      if (id === undefined || tags === undefined || this.#updatedAt.has(id)) continue;
      this.#set(id, undefined);
      this.#index({ id, tags, error: message });
    }
  }

  /** Records a response about one database. `undefined` means that the database is deleted. */
  update(id: string, database: Database | undefined, at: number): void {
    this.#updatedAt.set(id, at);
    this.#set(id, database);
  }

  /** Returns whether any database is tagged with the resource's namespace and name. */
  has(metadata: ObjectMeta): boolean {
    return this.#byName.has(keyText(metadata));
  }

  /** Returns the databases tagged with the resource's namespace and name but another UID. */
  namesakes(metadata: ObjectMeta): readonly Namesake[] {
    return this.#byName.get(keyText(metadata))?.filter(({ tags }) => tags[TAG.uid] !== metadata.uid) ?? [];
  }

  #set(id: string, database: Database | undefined): void {
    if (database && isReleased(database)) this.#kept.set(id, database);
    else this.#kept.delete(id);
    if (database?.lock) this.onLocked(database);
    const known = this.#byId.get(id);
    if (known !== undefined) {
      // The actor's cache also keeps the object of an unchanged database, so the two share its memory.
      if (database !== undefined && equal(known.database, database)) return;
      const key = keyOf(known)!;
      const others = this.#byName.get(key)!.filter((each) => each !== known);
      if (others.length === 0) this.#byName.delete(key);
      else this.#byName.set(key, others);
      this.#byId.delete(id);
    }
    if (database !== undefined && database.state !== "Deleting") {
      this.#index({ id, tags: database.tags, database });
    }
  }

  #index(entry: Namesake): void {
    const key = keyOf(entry);
    if (key === undefined) return;
    this.#byId.set(entry.id, entry);
    this.#byName.set(key, [...this.#byName.get(key) ?? [], entry]);
  }
}

/** Returns the `namespace/name` of the resource that the tags name, if they name one. */
function keyOf({ tags }: Namesake): string | undefined {
  const { [TAG.namespace]: namespace, [TAG.crName]: name, [TAG.uid]: uid } = tags;
  return namespace === undefined || name === undefined || uid === undefined
    ? undefined
    : keyText({ namespace, name });
}
