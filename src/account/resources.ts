/**
 * What a provider account needs to know about the resources in the cluster, and tells them.
 *
 * @module
 */
import type { ExternalDatabase, ObjectKey } from "../api/schema.ts";
import type { ProviderError } from "../providers/provider.ts";
import type { ListResult } from "./polling/poller.ts";

/** The resources, as one provider account sees them. The controller implements this. */
export interface AccountResources {
  /** Returns the resources that use this account. */
  own(): Iterable<ExternalDatabase>;
  /** Returns the resources of every account. */
  all(): Iterable<ExternalDatabase>;
  /** Returns the number of databases that should exist in the account. */
  expectedCount(): number;
  /** Returns whether all resources have been listed and delivered to their actors. */
  isSynced(): boolean;
  /** Returns a resource with its actor's own writes, which the watch may not have delivered yet. */
  latest(uid: string): ExternalDatabase | undefined;
  /** Reconciles one resource again. */
  wake(uid: string): void;
  /** Soon reconciles the resources, in any class, that may be waiting because of a database with this resource's name. */
  wakeBlocked(changed: ObjectKey): void;
  isKnown(uid: string): boolean;
  isWatched(namespace: string): boolean;
  /** Delivers a complete list of the account's databases to its resources. */
  onList(list: ListResult): Promise<void>;
  /**
   * Notifies the resources that reads from the provider are failing. With `once`, skips the resources that
   * already have this kind of error.
   */
  onUnreadable(error: ProviderError, once?: boolean): void;
  /** Reconciles the account's resources again: all of them, or those whose `Synced` condition is not True. */
  resync(which: "all" | "unsynced"): void;
  /** Records a Warning Event on the account's class, if it has one, and on the resource that it `concerns`. */
  warn(reason: string, note: string, concerns?: ExternalDatabase): void;
}
