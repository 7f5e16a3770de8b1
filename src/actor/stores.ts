/**
 * Holds the in-memory data (the "stores") of one resource, keeps the stores consistent with each other and
 * builds the statechart's context from them.
 *
 * @module
 */
import { ANNOTATION } from "../api/constants.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import { isRefusal } from "../resource/conditions/failure.ts";
import type { Context, Host, Stores } from "../resource/context.ts";
import { withClass } from "../resource/model/class.ts";
import type { OwnSecret } from "../resource/model/connection_secret.ts";
import { type Observation, withoutRecoveryTarget } from "../resource/model/database.ts";
import { incarnationOf, isTerminating, isUserChange, reconcileDue } from "../resource/model/resource.ts";
import { desiredSpec, specProblem } from "../resource/model/spec.ts";
import { openAttempts } from "../resource/model/update_attempts.ts";
import { pendingSecretName, secretName, usersOf } from "../resource/model/users.ts";
import { watchedSecrets } from "../resource/queries/connection_secret.ts";
import { Backoff, type Failure } from "../resource/stores/backoff.ts";
import { ExternalStateCache } from "../resource/stores/external_state_cache.ts";
import { OperationLog } from "../resource/stores/operation_log.ts";
import { ResourceStore, type VersionSource } from "../resource/stores/resource_store.ts";
import { type SecretEvent, SecretStore } from "../resource/stores/secret_store.ts";
import type { View } from "../resource/view.ts";
import { type Clock, rfc3339 } from "../util/clock.ts";
import { placeholderFor } from "./removed_resource.ts";

/** The statechart's context, with stores that can be changed through their methods. */
export type OperationContext = Omit<Context, keyof Stores> & Readonly<Pick<ActorStores, keyof Stores>>;

/**
 * The in-memory data of one resource: its latest version, its cached database and Secrets, sent requests and
 * backoff.
 */
export class ActorStores implements Stores {
  readonly resource: Readonly<ResourceStore>;
  readonly cache: Readonly<ExternalStateCache>;
  readonly log: Readonly<OperationLog>;
  readonly backoff: Readonly<Backoff>;
  secrets: readonly Readonly<SecretStore>[];
  /** When this process first received the resource, in monotonic milliseconds. */
  readonly receivedAt: number;

  constructor(
    object: ExternalDatabase,
    private readonly env: { readonly clock: Clock; view(object: ExternalDatabase): View },
    private readonly host: Host,
  ) {
    const now = env.clock.monotonic();
    this.receivedAt = now;
    this.resource = new ResourceStore(object);
    this.cache = new ExternalStateCache(now, object.status?.observed?.related);
    this.log = new OperationLog(object);
    this.backoff = new Backoff(now);
    this.secrets = [new SecretStore(undefined, this.backoff)];
    this.#trackUsers();
    if (reconcileDue(object)) this.cache.invalidate(now);
  }

  get secret(): Readonly<SecretStore> {
    return this.secrets[0]!;
  }

  /** The last failure of each operation that has not succeeded since, for all users. */
  get failures(): Failure[] {
    return this.secrets.flatMap(({ backoff }) =>
      Object.values(backoff.failures).filter((f) => f !== undefined)
    );
  }

  /** Gives each user in the spec a store, and drops those of other users. */
  #trackUsers(): void {
    const stores = usersOf(this.resource.object).map(({ name }) =>
      this.secrets.find(({ user }) => user === name) ??
        new SecretStore(name, new Backoff(this.backoff.resetAt))
    );
    this.secrets = [this.secret, ...stores];
  }

  /** Returns a test for the user's connection Secret or, if `pending`, the Secret with its next password. */
  #isWanted(user: string | undefined, pending: boolean): (secret: OwnSecret) => boolean {
    return (secret) =>
      secret.user === user && secret.pending === pending &&
      secret.name === (pending ? pendingSecretName : secretName)(this.resource.object, user);
  }

  /** Returns the statechart's context, built from the current contents of the stores. */
  context(): OperationContext {
    const { resource, cache, log, backoff, secret, secrets, host } = this;
    const view = this.env.view(resource.object);
    resource.putWithClass(withClass(resource.object, view));
    const { object } = resource;
    for (const { user, published, pending } of secrets) {
      const watched = watchedSecrets(view, user);
      published.seed(watched, this.#isWanted(user, false));
      pending.seed(watched, this.#isWanted(user, true));
    }
    const ctx = { object, view, resource, cache, log, backoff, secret, secrets, host };
    // A resource that vanished during its first create still needs a cleanup. See removed_resource.ts.
    return resource.removed ? { ...ctx, object: placeholderFor(ctx) ?? object } : ctx;
  }

  putResource(object: ExternalDatabase, source: VersionSource): void {
    const { resource, cache, log, backoff } = this;
    const now = this.env.clock.monotonic();
    const before = resource.object;
    if (!resource.update(object, source, now)) return;
    log.followStatus(object);
    this.#trackUsers();

    // A user's change may have fixed the cause of a failure, so retry at once.
    if (isUserChange(before, object)) { for (const secret of this.secrets) secret.backoff.reset(now); }
    // A user has requested a reconcile, which must read the database and the Secrets again.
    if (reconcileDue(object) && reconcileRequest(object) !== reconcileRequest(before)) {
      cache.invalidate(now);
      for (const { published } of this.secrets) published.invalidate(now);
    }

    // A lost or failed database is being replaced (`clearId`). Its replacement must not inherit its reads and
    // failures.
    if (incarnationOf(object) > incarnationOf(before) && object.status?.providerId === undefined) {
      cache.clear(now);
      backoff.forgetDatabase();
      log.forgetDatabase();
    }
  }

  /** Caches the database's observed state, from either a direct read or a poll. */
  putObservation(observation: Observation): void {
    this.cache.put(withoutRecoveryTarget(observation), this.env.clock.monotonic());
    if (this.cache.observation !== observation || observation.kind === "absent") return;
    const { database } = observation;
    const { id, state, updates: { pending, disruptive } = {} } = database;
    const { log, resource: { object } } = this;

    // Reset the attempt count of updates that took effect, so that the same drift can be repaired again later. A
    // pending disruptive update gets a count instead, because a crash can hide that the provider accepted it.
    const isDue = pending === undefined
      ? state === "Available" && log.updateAttempts.length > 0
      : disruptive !== undefined;
    if (isDue && specProblem(object) === undefined) {
      const time = rfc3339(this.env.clock.now());
      log.putUpdateAttempts(openAttempts(log.updateAttempts, desiredSpec(object), database, time));
    }

    // A provider that starts to manage the password replaces the password that the operator set.
    if (database.configuration?.managedPassword) this.secret.forgetPassword();
    if (state !== "Available") return;
    for (const secret of this.secrets) secret.databaseAvailable(id, observation.sentAt);
    // A failed database recovered after the operator asked the provider to delete it. Forget the delete
    // request, because the database is now kept.
    if (!isTerminating(object) && !this.resource.removed && log.sent("delete", id)) log.revokeCleanup();
  }

  putSecretEvent(event: SecretEvent): void {
    const now = this.env.clock.monotonic();
    for (const { user, published, pending, backoff } of this.secrets) {
      const before = published.observed;
      published.watched(event, this.#isWanted(user, false), now);
      pending.watched(event, this.#isWanted(user, true), now);
      if (before?.kind !== "ours" || published.observed?.kind !== "absent") continue;
      // The watch uses a label selector, so it also sends DELETED when someone removes the operator's label.
      // Read the Secret again to find out whether it still exists.
      published.invalidate(now);
      // If a Secret could not be updated (for example, it was immutable) and has now been deleted, retry the
      // write without waiting for the backoff.
      if (isRefusal(backoff.failures.writeSecret)) backoff.clear("writeSecret");
    }
  }

  /**
   * Invalidates cached data before the actor restarts, for example after a crash. The log of sent requests is
   * kept.
   */
  prepareRestart(): void {
    const { resource, cache, log } = this;
    const now = this.env.clock.monotonic();
    resource.actorRestarted();
    cache.forgetLookup();
    cache.invalidate(now);
    // An earlier create may still take effect. Trusting "not found" at once could cause a duplicate or an orphan.
    log.reopenWindow(now);
  }
}

function reconcileRequest({ metadata }: ExternalDatabase): string | undefined {
  return metadata.annotations?.[ANNOTATION.reconcile];
}
