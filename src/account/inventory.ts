/**
 * Indexes an account's databases by the namespace and name of the resource that they are tagged with. For
 * `spec.ifExists`, this finds the database of an earlier resource with the same name without a provider call.
 * It also holds the databases that outlived their resource on purpose, because they are locked or retained.
 *
 * @module
 */
import { TAG } from "../api/constants.ts";
import { keyText, type ObjectMeta } from "../api/schema.ts";
import type { Database, UnreadableDatabase } from "../providers/provider.ts";
import { isReplaced, isRetained } from "../statechart/model/database.ts";
import type { Predecessor } from "../statechart/view.ts";

/** An account's databases from the last complete list, updated with the results of more recent calls. */
export class Inventory {
  /** Maps a resource's `namespace/name` to the databases tagged with it: database ID to owner UID. */
  readonly #byName = new Map<string, Map<string, string>>();
  readonly #nameById = new Map<string, string>();
  /** Monotonic time of the last response about each database, in milliseconds. */
  readonly #updatedAt = new Map<string, number>();
  readonly #kept = new Map<string, Database>();
  /** Why a database cannot be read. It still counts, or an empty database would take its place. */
  readonly #errors = new Map<string, string>();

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
    for (const id of [...this.#nameById.keys(), ...this.#kept.keys()]) {
      if (!partial && !this.#updatedAt.has(id)) this.#set(id, undefined);
    }
    for (const database of databases) if (!this.#updatedAt.has(database.id)) this.#set(database.id, database);
    for (const { id, tags, message } of unreadable) {
      if (id === undefined || tags === undefined || this.#updatedAt.has(id)) continue;
      this.#set(id, undefined);
      if (this.#index(id, tags)) this.#errors.set(id, message);
    }
  }

  /** Records a response about one database. `undefined` means that the database is deleted. */
  update(id: string, database: Database | undefined, at: number): void {
    this.#updatedAt.set(id, at);
    this.#set(id, database);
  }

  /** Returns the databases tagged with the resource's namespace and name but another UID. */
  predecessors(metadata: ObjectMeta): readonly Predecessor[] {
    const owners = this.#byName.get(keyText(metadata)) ?? [];
    return [...owners].filter(([, uid]) => uid !== metadata.uid).map(([id]) => id).sort()
      .map((id) => ({ id, kept: this.#kept.get(id), error: this.#errors.get(id) }));
  }

  #set(id: string, database: Database | undefined): void {
    const previous = this.#nameById.get(id) ?? "";
    const owners = this.#byName.get(previous);
    if (owners?.delete(id) && owners.size === 0) this.#byName.delete(previous);
    this.#nameById.delete(id);
    this.#errors.delete(id);
    if (database && (database.lock || isRetained(database))) this.#kept.set(id, database);
    else this.#kept.delete(id);
    if (database?.lock) this.onLocked(database);
    if (database !== undefined && database.state !== "Deleting") this.#index(id, database.tags);
  }

  /** Returns false if the tags name no resource, or one that has switched to another database. */
  #index(id: string, tags: Database["tags"]): boolean {
    const { [TAG.namespace]: namespace, [TAG.crName]: name, [TAG.uid]: uid } = tags;
    if (namespace === undefined || name === undefined || uid === undefined || isReplaced({ tags })) {
      return false;
    }
    const key = keyText({ namespace, name });
    this.#nameById.set(id, key);
    this.#byName.set(key, (this.#byName.get(key) ?? new Map()).set(id, uid));
    return true;
  }
}
