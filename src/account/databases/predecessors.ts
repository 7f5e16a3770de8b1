/**
 * Searches the accounts of all classes for the databases of earlier resources with the same name or Secret name.
 *
 * If `orders` is deleted and applied again, or is renamed but keeps its Secret, its application expects the earlier
 * data. The new resource has another UID, and perhaps another class, so without this search it would get an empty
 * database.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { hasHadId, recordsDatabase } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type Database, isLeftBehind, movedTo, serverOf } from "../../providers/provider.ts";
import { isReleased, isSuperseded } from "../../resource/model/database.ts";
import { hasSameName } from "../../resource/model/predecessors.ts";
import { specOf } from "../../resource/model/spec.ts";
import { secretNames } from "../../resource/model/users.ts";
import type { Predecessor } from "../../resource/view.ts";
import type { ProviderAccount } from "../account.ts";
import type { InventoryEntry } from "./inventory.ts";
import { lastLeftBehind, successorOf } from "./left_behind.ts";

/**
 * Returns a resource's predecessors, sorted by ID. Classes can share a server or a cloud account, so each database
 * counts once, under the class in its tag. `own` is the account of the resource's class, if that is settled.
 * `resourceOf` returns the resource with a UID, if it exists.
 */
export function findPredecessors(
  object: ExternalDatabase,
  accounts: readonly ProviderAccount[],
  resourceOf: (uid: string) => ExternalDatabase | undefined,
  own?: ProviderAccount,
): Predecessor[] {
  const found = new Map<string, Predecessor>();
  for (const account of accounts) {
    for (const { id, tags, database, error } of candidatesIn(account, object, resourceOf)) {
      if (database && isLeftBehind(database) && !standsForSuccessor(database, object, accounts)) continue;

      const className = tags[TAG.className] ?? account.name;
      const home = accounts.find(({ name }) => name === className);
      // Prefer the view of the database's own class, which alone learns at once that it was locked or purged.
      if (home !== undefined && home !== account && listsToo(home, account, id)) continue;

      const key = `${id} ${tags[TAG.uid]}`;
      const inAccount = found.get(key)?.inAccount || own === account ||
        (own !== undefined && listsToo(own, account, id));
      if (found.has(key) && account !== home) continue;
      // A resource that has locked or retained its database has given it up, even if the resource still exists.
      const hasResource = resourceOf(tags[TAG.uid]!) !== undefined && !(database && isReleased(database));
      found.set(key, {
        id,
        tags,
        database,
        error,
        className,
        recovery: home?.recovery,
        inAccount,
        hasResource,
      });
    }
  }
  return [...found.values()].sort((a, b) => a.id < b.id ? -1 : 1);
}

/** Returns the databases in one account that had the resource's name or one of its Secret names. */
function candidatesIn(
  { inventory }: ProviderAccount,
  object: ExternalDatabase,
  resourceOf: (uid: string) => ExternalDatabase | undefined,
): InventoryEntry[] {
  const requested = specOf(object).providerId ?? "";
  // A shared Secret name matters only until the resource has a database.
  const secrets = object.status?.providerId === undefined ? secretNames(object) : [];
  const entries = [
    ...inventory.othersNamed(object.metadata),
    ...inventory.servedBy(object.metadata, secrets),
  ];

  return entries.filter(({ id, tags, database }) => {
    // It may be the only sign of the data. The caller decides with `standsForSuccessor`.
    if (database && isLeftBehind(database)) return true;
    const isRequested = [id, database?.identifier, database?.databaseName].includes(requested);
    // Its resource switched to another database on purpose, so only `spec.providerId` gets it back.
    if (isSuperseded({ tags }) && !isRequested) return false;
    // A replica inherits the tag with the Secret names, but no Secret leads to it.
    const recordedId = resourceOf(tags[TAG.uid]!)?.status?.providerId;
    return hasSameName(object, { tags }) || recordedId === undefined || recordedId === id;
  });
}

/**
 * Returns whether the database that a move left behind is the only sign of an earlier resource's data, because no class
 * can see its successor. For example, `orders` moved from server A to B, and B was then lost. A new `orders` must not
 * start empty beside the data on A.
 */
function standsForSuccessor(
  old: Database,
  object: ExternalDatabase,
  accounts: readonly ProviderAccount[],
): boolean {
  // The resource that had the successor reports it as missing instead.
  const lost = { providerId: object.status?.lostProviderId };
  if (recordsDatabase(object, old) || hasHadId(lost, movedTo(old))) return false;
  return accounts.every((account) => {
    const successor = successorOf(account.inventory, old);
    // After several moves, only the latest old database counts.
    if (successor === undefined) return lastLeftBehind(account.inventory, old) === old;
    // This account may still cache a successor that is gone. The successor's own class learns first, so it decides.
    const home = accounts.find(({ name }) => name === successor.tags[TAG.className]);
    return home !== undefined && home !== account && listsToo(home, account, successor.id);
  });
}

/** Returns whether `account` has listed the place where `other` found the database `id`. */
function listsToo(account: ProviderAccount, other: ProviderAccount, id: string): boolean {
  const name = account.identity.info?.account;
  // The place is a server or, for a provider without servers, a cloud account.
  return account.listed &&
    (account.servers?.some(({ identity }) => identity === serverOf(id)) ??
      (name !== undefined && name === other.identity.info?.account));
}
