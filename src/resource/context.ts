/**
 * The statechart's context: all the data that its decisions are based on.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import type { Backoff } from "./stores/backoff.ts";
import type { ExternalStateCache } from "./stores/external_state_cache.ts";
import type { OperationLog } from "./stores/operation_log.ts";
import type { ResourceStore } from "./stores/resource_store.ts";
import type { SecretCache, SecretStore } from "./stores/secret_store.ts";
import type { View } from "./view.ts";
import type { Operation } from "./vocabulary.ts";

/** The names of the members of `T` that are not methods. */
type FieldOf<T> = { [K in keyof T]: T[K] extends (...args: never) => unknown ? never : K }[keyof T];

/** A store's fields, and those of its methods that change nothing. */
type Reader<Store, Queries extends keyof Store = never> = Readonly<Pick<Store, FieldOf<Store> | Queries>>;

/** A {@linkcode SecretStore} as the statechart sees it. */
export interface SecretReader
  extends Omit<Reader<SecretStore>, "published" | "pending" | "repairs" | "backoff"> {
  readonly published: Reader<SecretCache>;
  readonly pending: Reader<SecretCache>;
  readonly repairs: Reader<SecretStore["repairs"], "recheckAt">;
  readonly backoff: Stores["backoff"];
}

/**
 * The data about one resource and its database, which the statechart can only read. It is kept outside the actor,
 * so it survives an actor restart.
 */
export interface Stores {
  readonly resource: Reader<ResourceStore>;
  readonly cache: Reader<ExternalStateCache, "isExpired">;
  readonly log: Reader<OperationLog, "last" | "sent">;
  readonly backoff: Reader<Backoff, "retryAt">;
  /** The connection Secret that queries refer to: the main user's, unless {@linkcode forSecret} selected another. */
  readonly secret: SecretReader;
  /** The Secrets of the main user and then of `spec.users`. */
  readonly secrets: readonly SecretReader[];
}

/** The data that the statechart's guards and actions read. Times are monotonic milliseconds unless noted. */
export interface Context extends Stores {
  /** The newest version of the resource, with the defaults of its class. */
  readonly object: ExternalDatabase;
  /** The current time, and data about the provider account and the class, which other resources share. */
  readonly view: View;
  readonly host: Host;
}

/** Returns the context for work on one user's Secret, with that Secret's store and backoff. */
export function forSecret<C extends Context>(ctx: C, secret: C["secret"]): C {
  return secret === ctx.secret ? ctx : { ...ctx, secret, backoff: secret.backoff };
}

/** The interface through which the statechart gets fresh data and performs I/O. */
export interface Host {
  context(): Context;
  /**
   * Runs an operation, which writes its result or failure to the stores before the promise settles. `secret`
   * selects the Secret that the operation works on, by default the main user's.
   */
  run(operation: Operation, signal: AbortSignal, secret?: SecretReader): Promise<void>;
}
