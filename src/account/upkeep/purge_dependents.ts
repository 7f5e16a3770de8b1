/**
 * Decides which resources keep a locked database from being purged.
 *
 * Suppose that `orders` is deleted, and applied again with a spec that its database does not fit. The new resource
 * waits for a correction. If the recovery window ended meanwhile, a purge would drop the data, and `orders` would start
 * empty.
 *
 * @module
 */
import type { ClassRecovery } from "../../api/class_schema.ts";
import { TAG } from "../../api/constants.ts";
import { recordsDatabase } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type Database, isLeftBehind } from "../../providers/provider.ts";
import { expectsDataOf } from "../../resource/model/choice.ts";
import { isSuperseded } from "../../resource/model/database.ts";
import { keptUntil, type Successor } from "../../resource/model/kept_until.ts";
import { publishedFacts } from "../../resource/model/replaced.ts";
import { hasFinalizer, isTerminating } from "../../resource/model/resource.ts";
import { isNamed } from "../../resource/model/skips.ts";
import { requestedId, specOf } from "../../resource/model/spec.ts";
import type { Tenant } from "../../resource/model/tenancy.ts";
import { openTransfer } from "../../resource/model/transfer.ts";
import type { Inventory } from "../databases/inventory.ts";
import { leftBehindOf, resourceAsHolder } from "../databases/left_behind.ts";

/** A database whose purge is due. */
export interface DuePurge {
  readonly database: Database;
  /** Set if a move left the database behind. */
  readonly successor: Successor | undefined;
  /** The namespace in the database's tags, as it is now. */
  readonly tenant: Tenant;
  readonly recovery: ClassRecovery | undefined;
  readonly inventory: Inventory;
}

/**
 * Returns whether a resource records a locked database, could get an empty database after the purge, or got an empty
 * database without knowing of the locked one.
 */
export function dependsOn(object: ExternalDatabase, purge: DuePurge): boolean {
  const { id, tags, databaseName } = purge.database;
  const { metadata, status = {} } = object;

  // The operator has finished this resource's deletion. Its status can still name the database.
  if (isTerminating(object) && !hasFinalizer(object)) return false;
  // The resource has the database or is switching to it. That counts even if the tags name another resource.
  if (status.providerId === id || status.internal?.repointingTo === id) return true;

  // Only the database's own namespace can wait for it. Otherwise, any tenant could keep another tenant's data from
  // being purged by asking for its name.
  if (metadata.namespace !== tags[TAG.namespace]) return false;
  const spec = specOf(object);
  // The resource asks for this ID. Even a move's old database stays, because only its record leads to the new ID.
  if (requestedId(object) === id) return true;
  if (isLeftBehind(purge.database)) return needsOldDatabase(object, purge);

  // A new resource with the same `databaseName` would start empty once the name is free. If its skip annotation names
  // the database (`isNamed`), the user wants exactly that.
  const wantsName = status.providerId === undefined && databaseName !== undefined &&
    spec.databaseName === databaseName && !isNamed(object, purge.database);
  // A database is superseded if its resource switched to another on purpose, so no later resource expects its data.
  return wantsName || (!isSuperseded(purge.database) && expectsData(object, purge));
}

/** Returns whether the resource keeps a move's old database, for example because the new database is lost. */
function needsOldDatabase(object: ExternalDatabase, purge: DuePurge): boolean {
  const { database, successor } = purge;
  const source = openTransfer(object)?.source;
  if (source?.providerId === database.id && source.replaced !== undefined) return true; // It is being restored.
  if (!isResourceOf(object, purge)) return false;
  const { keep } = keptUntil({ database, successor, resource: publishedFacts(object) });
  // An import is kept whatever the resource does, and its administrator must still be told to drop it.
  return keep !== undefined && keep !== "imported";
}

/**
 * Returns whether a database that a move left behind belongs to this resource. It does if the resource has
 * the moved database. If that is gone, it does if the resource has the old one as a restore point or expects
 * its data.
 */
function isResourceOf(object: ExternalDatabase, purge: DuePurge): boolean {
  const { database: { id }, successor, inventory } = purge;
  if (recordsDatabase(object, purge.database)) return true;
  if (successor !== "gone") return false;
  const holder = resourceAsHolder(object);
  const isRestorePoint = holder !== undefined && leftBehindOf(inventory, holder).some((old) => old.id === id);
  return isRestorePoint || expectsData(object, purge);
}

function expectsData(object: ExternalDatabase, { database, tenant, recovery }: DuePurge): boolean {
  return expectsDataOf(object, { id: database.id, tags: database.tags, database, recovery }, tenant);
}
