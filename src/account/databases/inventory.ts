/**
 * Indexes an account's databases by the name and the Secret names of the resource that they are tagged with.
 * This finds the database of an earlier resource without a provider call.
 * It also holds the databases that outlived their resource on purpose, because they are locked or retained.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { type FirstId, firstIdOf } from "../../api/provider_id.ts";
import { keyText, type ObjectKey, type ObjectMeta } from "../../api/schema.ts";
import { databaseKeyOf } from "../../backups/layout.ts";
import { isLiveSide } from "../../providers/database.ts";
import type { Database, UnreadableDatabase } from "../../providers/provider.ts";
import { isReleased } from "../../resource/model/database.ts";
import { taggedSecrets } from "../../resource/model/policies_tag.ts";
import { shortChecksum } from "../../util/checksum.ts";
import { equal } from "../../util/equal.ts";

/** A database with a resource's tags. An unreadable database counts too, or its resource would get an empty one. */
export interface InventoryEntry extends Pick<Database, "id" | "tags"> {
  readonly database?: Database;
  readonly error?: string;
}

/** An account's databases from the last complete list, updated with the results of more recent calls. */
export class Inventory {
  /** The databases for each result of {@linkcode keysOf}. */
  readonly #byKey = new Map<string, InventoryEntry[]>();
  readonly #byId = new Map<string, InventoryEntry>();
  /** Monotonic time of the last response about each database, in milliseconds. */
  readonly #updatedAt = new Map<string, number>();
  readonly #kept = new Map<string, Database>();

  constructor(
    /** Called for each locked database in a list or response. */
    private readonly onLocked: (database: Database) => void = () => {},
    /** Called with the resource in the tags of each database that is added, changed or removed. */
    private readonly onChange: (resource: ObjectKey) => void = () => {},
  ) {}

  /** The databases that could be read. */
  get databases(): Database[] {
    return [...this.#byId.values()].flatMap(({ database }) => database ?? []);
  }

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
    // A list can be older than a response. It must not bring back a purged database, or hide a new database.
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

  /** Returns the databases tagged with the resource's namespace and name. */
  named(metadata: ObjectKey): readonly InventoryEntry[] {
    return this.#byKey.get(keyText(metadata)) ?? [];
  }

  /** Returns the databases tagged with the resource's namespace and name but another UID. */
  othersNamed(metadata: ObjectMeta): readonly InventoryEntry[] {
    return this.named(metadata).filter(({ tags }) => tags[TAG.uid] !== metadata.uid);
  }

  /** Returns the database with this ID, unless it is unknown or cannot be read. */
  get(id: string): Database | undefined {
    return this.#byId.get(id)?.database;
  }

  /**
   * Returns the *sides* of a database: after `orders` has moved from server A to B, both servers have a database with
   * this first ID. A database that never had a transfer is omitted.
   */
  sidesOf(id: FirstId): Database[] {
    return (this.#byKey.get(databaseKeyOf(id)) ?? []).flatMap(({ database }) =>
      database?.transfers ? database : []
    );
  }

  /** Returns the IDs of the databases with the live data for this key in the bucket. They can be locked or retained. */
  holdersOf(databaseKey: string): string[] {
    // An entry without `database` could not be read, so it may have the live data.
    return (this.#byKey.get(databaseKey) ?? [])
      .filter(({ database }) => database === undefined || isLiveSide(database)).map(({ id }) => id);
  }

  /** Returns why a server's record of the database with this key in the bucket cannot be read, if there is such a record. */
  errorOf(databaseKey: string): string | undefined {
    return this.#byKey.get(databaseKey)?.find(({ error }) => error !== undefined)?.error;
  }

  /** Returns the databases of the namespace's other resources that one of these Secrets leads to, or last did. */
  servedBy({ namespace, uid }: ObjectMeta, secrets: readonly string[]): readonly InventoryEntry[] {
    return secrets.flatMap((name) => this.#byKey.get(secretKey(namespace, shortChecksum(name))) ?? [])
      .filter(({ tags }) => tags[TAG.uid] !== uid);
  }

  #set(id: string, database: Database | undefined): void {
    if (database && isReleased(database)) this.#kept.set(id, database);
    else this.#kept.delete(id);
    if (database?.lock) this.onLocked(database);

    const known = this.#byId.get(id);
    if (known !== undefined) {
      // The actor's cache also keeps the object of an unchanged database, so the two share its memory.
      if (database !== undefined && equal(known.database, database)) return;
      for (const key of keysOf(known)) {
        const others = this.#byKey.get(key)!.filter((each) => each !== known);
        if (others.length === 0) this.#byKey.delete(key);
        else this.#byKey.set(key, others);
      }
      this.#byId.delete(id);
      this.onChange(resourceOf(known));
    }
    // A database that is being dropped has no data that a resource could get back.
    if (database !== undefined && database.state !== "Deleting") {
      this.#index({ id, tags: database.tags, database });
    }
  }

  #index(entry: InventoryEntry): void {
    const keys = keysOf(entry);
    if (keys.size === 0) return;
    this.#byId.set(entry.id, entry);
    for (const key of keys) this.#byKey.set(key, [...this.#byKey.get(key) ?? [], entry]);
    this.onChange(resourceOf(entry));
  }
}

/**
 * Returns the keys under which a database is found: its resource's name, each of its Secrets, and its key in the
 * bucket, which no move changes. A database whose tags name no resource has no keys.
 */
function keysOf(entry: InventoryEntry): ReadonlySet<string> {
  const { [TAG.namespace]: namespace, [TAG.crName]: name, [TAG.uid]: uid } = entry.tags;
  if (namespace === undefined || name === undefined || uid === undefined) return new Set();
  const secrets = taggedSecrets(entry).map((checksum) => secretKey(namespace, checksum));
  return new Set([keyText({ namespace, name }), ...secrets, databaseKeyOf(firstIdOf(entry))]);
}

function resourceOf({ tags }: InventoryEntry): ObjectKey {
  return { namespace: tags[TAG.namespace]!, name: tags[TAG.crName]! };
}

function secretKey(namespace: string, checksum: string): string {
  return `${namespace}/secrets/${checksum}`;
}
