/**
 * Purges locked databases whose recovery window has ended.
 *
 * A locked database has no resource and therefore no actor, so this is the one deletion that the statechart
 * does not decide. It goes through the same client, so it shares the database mutex and the leadership check.
 *
 * A purge cannot be undone, and much can happen during a window. The resource may have been applied again, or the
 * server restored from a backup. A move's old database may have become the last copy of the data. So a due time only
 * starts the checks in `#purge`. Their rules are in `resource/model/kept_until.ts` and `purge_dependents.ts`.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { durationMs, parseDuration } from "../../api/duration.ts";
import { type ExternalDatabase, keyText } from "../../api/schema.ts";
import { listAll } from "../../kube/list_all.ts";
import type { Cluster } from "../../kube/port.ts";
import { type Database, isLeftBehind, movedTo, ProviderError } from "../../providers/provider.ts";
import { isReleased } from "../../resource/model/database.ts";
import { type KeepReason, keptUntil, type Successor } from "../../resource/model/kept_until.ts";
import { predatesRecreation } from "../../resource/model/replaced.ts";
import { taggedPolicies } from "../../resource/model/policies_tag.ts";
import { DEFAULT_WINDOW } from "../../resource/model/recovery_window.ts";
import type { Tenant } from "../../resource/model/tenancy.ts";
import type { Logger } from "../../telemetry/log.ts";
import { type Clock, LONG_AGO } from "../../util/clock.ts";
import { messageOf, quote } from "../../util/text.ts";
import type { BackupKeeper } from "../backups/keeper.ts";
import type { CircuitBreaker } from "../circuit_breaker.ts";
import type { MutationCall, ProviderClient } from "../calls/client.ts";
import type { Inventory } from "../databases/inventory.ts";
import {
  databaseAsHolder,
  hasReturned,
  lastLeftBehind,
  leftBehindOf,
  type PointHolder,
  successorOf,
} from "../databases/left_behind.ts";
import { PollTrigger } from "../polling/poll_trigger.ts";
import type { Poller } from "../polling/poller.ts";
import { dependsOn } from "./purge_dependents.ts";
import type { AccountResources } from "../resources.ts";
import type { ClassScope } from "../scope.ts";

/**
 * A purge that is first seen this late, plus a poll interval, is postponed. The server may have been restored
 * from a backup to get that very database back.
 */
const OVERDUE_MS = 3_600_000;
const POSTPONE_SECONDS = 86_400;
/** Before a purge, the resources of its namespace must have been listed within this many milliseconds. */
const MAX_LIST_AGE_MS = 5_000;

/** Options for a {@linkcode Purger}. */
export interface PurgerOptions {
  readonly client: ProviderClient;
  readonly cluster: Pick<Cluster, "list" | "namespace">;
  readonly clock: Clock;
  readonly log: Logger;
  readonly scope: ClassScope;
  readonly resources: Pick<AccountResources, "all" | "isSynced" | "warn">;
  readonly account: {
    readonly breaker: Pick<CircuitBreaker, "isOpen">;
    readonly poller: Pick<Poller, "listedAt" | "requestPoll">;
    readonly inventory: Inventory;
    readonly backups: Pick<BackupKeeper, "settings" | "markEnded">;
    /** The poll interval in milliseconds. */
    readonly periodMs: number;
    /** Returns the locked and retained databases in the scope. */
    kept(): readonly Database[];
    /** Returns the databases that moves of `database` have left on its previous servers. */
    readLeftBehind(database: Database, holder: PointHolder, how: MutationCall): Promise<Database[]>;
  };
}

/** The purge of one database. Times are monotonic milliseconds. */
interface Purge {
  readonly purgeAt: string;
  readonly firstSeenAt: number;
  /** When to read the database next. The server's clock then decides whether the purge is due. */
  checkAt: number;
  /** When the purge was last seen to be due. */
  seenDueAt: number;
  /** Why the last attempt did not purge the database. */
  blocker?: string;
  /** The resource that depended on the database in the last attempt, as `namespace/name`. */
  dependent?: string | undefined;
}

/** The reasons to keep a due database that get a Warning with a fixed text. */
const BLOCKERS: Partial<Record<KeepReason, string>> = {
  clone: "It is a clone of a deleted database. Adopt it or, if nobody needs it, drop it by hand.",
  retained: "It is tagged as retained. Adopt it to unlock it.",
  returned: "A recovery has replaced it, and it has the only copy of the writes since its last backup.",
  successorDamaged:
    "The database that took its place in a move is not in service, or was created again. See its resource's conditions.",
};

/** The resources of a namespace at the monotonic time `at`. */
interface Listing {
  readonly tenant: Tenant;
  readonly at: number;
  readonly items: readonly ExternalDatabase[];
}

/** Purges the locked databases of one provider account, one at a time. */
export class Purger {
  readonly #o: PurgerOptions;
  readonly #purges = new Map<string, Purge>();
  readonly #trigger: PollTrigger;
  #listed: Listing | undefined;

  constructor(options: PurgerOptions) {
    this.#o = options;
    this.#trigger = new PollTrigger(options.clock, 1_000);
  }

  /** Schedules the purge of a locked database that the provider has just returned. */
  schedule(database: Database): void {
    const { id, lock } = database;
    if (lock === undefined) return;
    if (awaitsAdministrator(database)) return void this.#purges.delete(id);
    const known = this.#purges.get(id);
    const now = this.#o.clock.monotonic();
    const checkAt = now + lock.remainingSeconds * 1_000;
    if (known?.purgeAt === lock.purgeAt) {
      // The server's clock can jump ahead, so the check can move earlier. A blocked purge keeps its retry time.
      if (known.blocker !== undefined || checkAt > known.checkAt - 1_000) return;
      known.checkAt = checkAt;
    } else this.#purges.set(id, { purgeAt: lock.purgeAt, firstSeenAt: now, checkAt, seenDueAt: LONG_AGO });
    this.#trigger.request();
  }

  /** Returns why a database whose purge is due has not been purged, if that is known. */
  blocker(id: string): string | undefined {
    return this.#purges.get(id)?.blocker;
  }

  /** Purges databases as they become due, until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, account } = this.#o;
    while (!signal.aborted) {
      this.#trigger.reset();
      const locked = new Set(account.kept().flatMap(({ id, lock }) => lock ? [id] : []));
      let next = clock.monotonic() + account.periodMs;
      for (const [id, purge] of [...this.#purges]) {
        // The database was undeleted or purged, or is not this class's.
        if (!locked.has(id)) {
          // During an earlier attempt of this loop, a new lock may have replaced the entry.
          if (this.#purges.get(id) === purge) this.#purges.delete(id);
          continue;
        }
        if (purge.checkAt <= clock.monotonic() && this.#isInformed() && !signal.aborted) {
          await this.#attempt(id, purge, signal);
        }
        next = Math.min(next, purge.checkAt);
      }
      this.#listed = undefined;
      await this.#trigger.wait(Math.max(1_000, next - clock.monotonic()), signal);
    }
  }

  /** Returns whether the resources are known, and a poll has shown the circuit breaker which databases are missing. */
  #isInformed(): boolean {
    return this.#o.resources.isSynced() && this.#o.account.poller.listedAt > LONG_AGO;
  }

  async #attempt(id: string, purge: Purge, running: AbortSignal): Promise<void> {
    const { clock, log, account, resources } = this.#o;
    const blocker = await this.#purge(id, purge, running).catch((error: unknown) =>
      error instanceof ProviderError && error.errorClass === "absent" ? undefined : messageOf(error)
    );
    // Unless the attempt has set a later time, try again after one poll interval.
    if (purge.checkAt <= clock.monotonic()) purge.checkAt = clock.monotonic() + account.periodMs;
    if (blocker === undefined || blocker === purge.blocker || running.aborted) return;
    purge.blocker = blocker;
    log.log("warn", "Cannot purge a deleted database", {
      code: "PurgeBlocked",
      providerId: id,
      error: blocker,
    });
    resources.warn("PurgeBlocked", `Database ${quote(id)} is due to be purged, but is kept. ${blocker}`);
  }

  /** Purges a database if it is due. Returns the blocker, if there is one. */
  async #purge(id: string, purge: Purge, signal: AbortSignal): Promise<string | undefined> {
    const { client, clock, account } = this.#o;
    const { value: database } = await client.get(id, "poll", { signal });
    const { lock } = database;
    // A database that was locked again has a new entry in `#purges`, with its own schedule.
    if (lock?.purgeAt !== purge.purgeAt || !account.kept().some((each) => each.id === id)) return undefined;
    // The server's clock set the purge time, and has not reached it yet.
    if (lock.remainingSeconds > 0) {
      purge.checkAt = clock.monotonic() + lock.remainingSeconds * 1_000;
      return undefined;
    }

    // The operator never drops an import's original, which goes on to `#reportDrop`.
    const data = { database, hasReturned: hasReturned(account.inventory, database, this.#o.scope) };
    const { keep } = keptUntil(data);
    if (keep !== undefined && keep !== "imported") return BLOCKERS[keep];

    // The data of a database in the state Deleting is already lost, so only its logins and record remain.
    if (database.state === "Deleting") {
      await this.#endBackups(database, unconditional(signal));
      return void await this.#drop(database, unconditional(signal));
    }

    if (await this.#extendWindow(database, purge, signal)) return undefined;
    if (keep === "imported") return await this.#reportDrop(database, purge, signal);
    if (await this.#postponeIfOverdue(database, -lock.remainingSeconds * 1_000, purge, signal)) {
      return undefined;
    }
    purge.seenDueAt = clock.monotonic();

    // The remaining checks need requests, so they come last. The successor is read now, and the namespace's
    // resources are checked just before each change.
    const successor = await this.#readSuccessor(database, signal);
    const expiry = keptUntil({ ...data, successor });
    if (expiry.keep !== undefined) return BLOCKERS[expiry.keep];
    const how = this.#ifUnused(database, purge, signal, successor);
    await this.#endBackups(database, how);
    await this.#dropLeftBehind(database, how);
    return void await this.#drop(database, how);
  }

  async #drop(database: Database, how: MutationCall): Promise<void> {
    const { client, log, account } = this.#o;
    const { id, tags } = database;
    await client.purge(id, { owner: tags[TAG.uid] ?? "" }, how);
    log.log("info", "Purged a deleted database after its recovery window", {
      code: "DatabasePurged",
      providerId: id,
      namespace: tags[TAG.namespace],
      name: tags[TAG.crName],
    });
    if (isLeftBehind(database)) account.poller.requestPoll(); // A status lists it as a restore point.
  }

  /** Writes the end marker, unless a resource depends on the database. Without it, the backups would never expire. */
  async #endBackups(database: Database, how: MutationCall): Promise<void> {
    const { backups } = this.#o.account;
    // After a move, the backups belong to the successor, so the purge of the old database must not end them.
    if (backups.settings === undefined || isLeftBehind(database)) return;
    await how.prepare?.();
    how.precondition();
    await backups.markEnded(database, how.context.signal);
  }

  /** Drops the old databases of a deleted database's moves. They go first, because its record leads to them. */
  async #dropLeftBehind(database: Database, how: MutationCall): Promise<void> {
    const { client, account } = this.#o;
    if (isLeftBehind(database)) return;
    for (const old of await account.readLeftBehind(database, databaseAsHolder(database), how)) {
      await client.purgeLeftBehind(old, how);
    }
  }

  /** Reads the successor of a move's old database. Throws if its server is unreachable or not listed. */
  async #readSuccessor(old: Database, signal: AbortSignal): Promise<Successor | undefined> {
    const { client, account } = this.#o;
    if (!isLeftBehind(old)) return undefined;
    const id = successorOf(account.inventory, old)?.id ?? movedTo(lastLeftBehind(account.inventory, old))!;
    const read = await client.get(id, "poll", { signal }).catch((error: unknown) => {
      if (error instanceof ProviderError && error.errorClass === "absent") return undefined;
      throw new Error(`It has moved to ${quote(id)}, which cannot be read: ${messageOf(error)}`);
    });
    if (read === undefined) {
      // The successor is gone, but a locked or retained database may have `old` as a restore point. An undelete must
      // bring that restore point back too.
      const hasDeletedHolder = account.kept().some((each) =>
        !isLeftBehind(each) &&
        leftBehindOf(account.inventory, databaseAsHolder(each)).some(({ id }) => id === old.id)
      );
      return hasDeletedHolder ? "released" : "gone";
    }

    const { value: successor } = read;
    // `released` means that the resource was deleted. A successor that a further move has locked does not show that.
    if (isReleased(successor) && !isLeftBehind(successor)) return "released";
    const isServing = ["Available", "Modifying"].includes(successor.state) &&
      successor.problem?.kind !== "Conflict";
    if (!isServing) return "outOfService";
    return predatesRecreation(old, successor) ? "recreatedByHand" : "inService";
  }

  /** Postpones a purge that has long been due without the operator seeing that. See {@linkcode OVERDUE_MS}. */
  async #postponeIfOverdue(
    { id, lock }: Database,
    overdueMs: number,
    { seenDueAt }: Purge,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { client, clock, log, account, resources } = this.#o;
    // A purge that was merely blocked is overdue too, but was recently seen to be due.
    if (Math.min(overdueMs, clock.monotonic() - seenDueAt) <= OVERDUE_MS + account.periodMs) return false;
    const { value } = await client.postponePurge(id, POSTPONE_SECONDS, unconditional(signal));
    const advice = isLeftBehind(value)
      ? "It stays a restore point."
      : "To undelete it, apply its resource again.";
    const note = `The purge of database ${quote(id)} was due at ${lock?.purgeAt}. It is postponed to ` +
      `${value.lock?.purgeAt}, in case the server was restored to get the database back. ${advice}`;
    log.log("warn", note, { code: "PurgePostponed", providerId: id });
    resources.warn("PurgePostponed", note);
    return true;
  }

  /**
   * Gives a previous cluster's database a full window from the time it was first seen, because its tenant may
   * have had no cluster to undo the deletion in. A tag keeps a restart from doing so again.
   */
  async #extendWindow(database: Database, { firstSeenAt }: Purge, signal: AbortSignal): Promise<boolean> {
    const { client, clock, scope } = this.#o;
    const mark = `${scope.clusterId()} ${database.tags[TAG.uid]}`;
    if (!scope.inherits(database) || database.tags[TAG.extendedBy] === mark) return false;
    const windowMs = durationMs(taggedPolicies(database)?.recoveryWindow) ?? parseDuration(DEFAULT_WINDOW);
    const seconds = Math.ceil((firstSeenAt + windowMs - clock.monotonic()) / 1_000);
    if (seconds <= 0) return false;
    await client.postponePurge(database.id, seconds, unconditional(signal), { [TAG.extendedBy]: mark });
    return true;
  }

  /** Tells the administrator how to drop a database that the operator did not create. A tag prevents a repeat. */
  async #reportDrop(database: Database, purge: Purge, signal: AbortSignal): Promise<string | undefined> {
    const { client, log, resources } = this.#o;
    const { id, tags, dropAdvice } = database;
    if (awaitsAdministrator(database)) return undefined;
    const successor = await this.#readSuccessor(database, signal);
    // Do not advise a drop while there is another reason to keep the data, such as a damaged successor.
    const { keep } = keptUntil({ database, successor });
    if (keep !== "imported") return keep && BLOCKERS[keep];
    const reported = { [TAG.dropReported]: tags[TAG.uid] ?? "" };
    // The purpose of this call is to write the tag.
    await client.postponePurge(id, 0, this.#ifUnused(database, purge, signal, successor), reported);
    const note =
      `The recovery window of database ${quote(id)} has ended. It stays locked, because the operator ` +
      `did not create it. ${dropAdvice}`;
    log.log("warn", note, { code: "PurgeBlocked", providerId: id });
    resources.warn("PurgeBlocked", note);
    return undefined;
  }

  /** Returns the options of a request that is sent only if no resource depends on the database. */
  #ifUnused(database: Database, purge: Purge, signal: AbortSignal, successor?: Successor): MutationCall {
    let listing: Listing;
    return {
      priority: "poll",
      context: { signal },
      prepare: async () => {
        listing = await this.#list(database.tags[TAG.namespace] ?? "", signal);
      },
      precondition: () => this.#assertUnused(database, purge, listing, successor),
    };
  }

  #assertUnused(database: Database, purge: Purge, { items, tenant }: Listing, successor?: Successor): void {
    const { account: { breaker, inventory }, scope: { recovery }, resources } = this.#o;
    if (breaker.isOpen) {
      throw new Error(
        "Many databases of this class disappeared at once. The purge waits until each is back or replaced, or its resource is deleted.",
      );
    }

    const user = [...items, ...resources.all()].find((object) =>
      dependsOn(object, { database, successor, tenant, recovery, inventory })
    );
    const current = user && keyText(user.metadata);
    // A resource that has gone holds up one more attempt, because its tenant may be about to apply it again.
    const dependent = current ?? purge.dependent;
    purge.dependent = current;
    if (dependent !== undefined) {
      throw new Error(
        `Resource ${dependent} records it or is waiting because of it. See that resource's conditions.`,
      );
    }
  }

  /** Lists a namespace's resources from the API server, because a watch can lag. */
  async #list(namespace: string, signal: AbortSignal): Promise<Listing> {
    const { clock, cluster, scope } = this.#o;
    const at = clock.monotonic();
    if (this.#listed?.tenant.namespace !== namespace || at - this.#listed.at > MAX_LIST_AGE_MS) {
      const items = await listAll(cluster, { namespace, signal });
      // A namespace without resources may no longer exist.
      const namespaceUid = items.length === 0
        ? undefined
        : (await cluster.namespace(namespace, { signal })).uid;
      this.#listed = { tenant: { clusterId: scope.clusterId(), namespace, namespaceUid }, at, items };
    }
    return this.#listed;
  }
}

/** Returns whether the administrator has been told to drop a database, and has not done so yet. */
function awaitsAdministrator({ state, tags }: Database): boolean {
  // After the administrator's drop, the state is Deleting, and the purge must still remove the logins and the record.
  return state !== "Deleting" && TAG.dropReported in tags;
}

function unconditional(signal: AbortSignal): MutationCall {
  return { priority: "poll", context: { signal }, precondition: () => {} };
}
