/**
 * A database as its provider reports it.
 *
 * @module
 */
import type { ConnectionLimits } from "../api/connections.ts";
import { TAG } from "../api/constants.ts";
import { firstIdOf, hasHadId, isImportId, type RecordedIds } from "../api/provider_id.ts";
import type { DatabaseAccess } from "./access.ts";
import type { CompletedMove, TransferOutcome } from "./capabilities/transfers.ts";

/**
 * The state of a database. Each provider maps its own status values to the closest of these. A `Locked`
 * database has been deleted by its resource, but keeps its name and data until it is purged.
 */
export type DatabaseState = "Provisioning" | "Available" | "Modifying" | "Locked" | "Deleting" | "Failed";

/** What `Undelete.lock` recorded for a database. */
export interface DatabaseLock {
  /** When the database may be purged, by the server's clock, in RFC 3339 format. */
  readonly purgeAt: string;
  /** Seconds until `purgeAt`, by the server's clock at the time of the read. Negative once it has passed. */
  readonly remainingSeconds: number;
  /** Up to ten logins that the operator did not create and that keep their access, such as a backup user. */
  readonly otherLogins: readonly string[];
}

/** Data that a restore has replaced. It is closed to applications, and shares the live database's roles. */
export interface ReplacedDatabase {
  /** Its name on the server. */
  readonly name: string;
  /** Its name as a restore point. */
  readonly point: string;
  /** When it was replaced, by the server's clock, in RFC 3339 format. */
  readonly replacedAt: string;
  /** Seconds since `replacedAt`, by the server's clock at the time of the read. */
  readonly ageSeconds: number;
  /**
   * The age from which it may be purged. Absent if it was retained or protected when it was replaced, or if the
   * operator did not create it.
   */
  readonly windowSeconds?: number | undefined;
}

/**
 * How far a database has come in leaving its server.
 *
 * - `accepted`: it still serves its applications.
 * - `stopped`: its users cannot log in, and it is being copied.
 * - `switched`: the new database is the live one, but may not be open yet.
 * - `retired`: the new database is open, and this one is only kept as a precaution.
 */
export type MoveStage = "accepted" | "stopped" | "switched" | "retired";

/** What a database's record says about its restores and moves. */
export interface TransferRecord {
  /** Starts at 0. Each accepted request raises it, whatever its outcome. */
  readonly generation: number;
  /** The generation of the last commit before `last` was accepted, or 0. An older operator did not record it. */
  readonly earlierCommit?: number | undefined;
  /** The last request that was accepted. `attempt` is the last one that was begun, or 0. */
  readonly last?: {
    readonly request: string;
    readonly outcome: TransferOutcome;
    readonly attempt: number;
    /** What its commit could not check, in complete sentences. */
    readonly notice?: string | undefined;
  } | undefined;
  /** Set while a staging database may exist. */
  readonly hasStaging?: true | undefined;
  /** Set from the acceptance of a move, unless that has ended without a commit. */
  readonly move?: {
    readonly to: string;
    readonly stage: MoveStage;
    /** The new server's `host:port`, from the switch on. */
    readonly address?: string | undefined;
  } | undefined;
  /** Set while the data that a complete move has left behind exists. */
  readonly left?: {
    /** Its name as a restore point. */
    readonly name: string;
    /** When the move switched, in RFC 3339 format. The data has every write until then. */
    readonly time: string;
    /** Whether someone has let its owner log in again. */
    readonly isOpen: boolean;
    /** Set if a recovery replaced it at `time`, and its server came back. Its data can be older or newer. */
    readonly hasReturned?: boolean | undefined;
  } | undefined;
  /** The last few moves and recoveries that brought the database here, oldest first. */
  readonly completedMoves?: readonly CompletedMove[] | undefined;
  /** When someone was found to have dropped the database and created it again, unless a restore has followed. */
  readonly recreatedAt?: string | undefined;
  /** The replaced databases that still exist, oldest first. */
  readonly replaced: readonly ReplacedDatabase[];
}

/** An external database, as read from its provider. */
export interface Database {
  /** The opaque ID that the provider assigned. It is never reused for another database. */
  readonly id: string;
  /** A unique name that, unlike `id`, can move to another database. On RDS, the DB instance identifier. */
  readonly identifier?: string | undefined;
  /**
   * True if the operator created this database. False for a clone that only inherited its tags, such as a
   * restored snapshot. Absent if the provider cannot distinguish the two.
   */
  readonly original?: boolean | undefined;
  /**
   * Set if the database may hold data because it may have finished provisioning at some point. A missing
   * `endpoint` then does not mean that the database is empty.
   */
  readonly mayHoldData?: true | undefined;
  /** The database's name on its server. Absent if the provider does not support `spec.databaseName`. */
  readonly databaseName?: string | undefined;
  /**
   * Set if an application's database was created on its server without the operator, whether or not it has
   * been imported since. Never set for a system database or a template.
   */
  readonly handmade?: true | undefined;
  /**
   * Set if the operator did not create the database on its server. The provider then locks it, but refuses to
   * delete or purge it. The value is a sentence that says how an administrator drops it.
   */
  readonly dropAdvice?: string | undefined;
  readonly engine: string;
  readonly version: string;
  /** Size in GiB. */
  readonly sizeGb: number;
  /** Reported only by providers that do not enforce `sizeGb` as a limit. */
  readonly usedBytes?: number | undefined;
  readonly state: DatabaseState;
  /** The provider's raw status, such as `backing-up`, shown as `status.providerState`. */
  readonly providerState: string;
  readonly problem?: Problem | undefined;
  /** Set if the grants of the platform's own logins differ from what the class asks for, until it is repaired. */
  readonly needsGrants?: true | undefined;
  /**
   * Set if the database is `Locked`. Also set, with the state `Deleting`, if its purge was interrupted or
   * someone dropped it while it was locked. It can then no longer be undeleted, and a purge removes the rest.
   */
  readonly lock?: DatabaseLock | undefined;
  /**
   * Set until a transfer has filled and committed the new database. Meanwhile it is `Provisioning`, has no `endpoint`
   * and admits only the copy's login. It can be tagged and deleted.
   */
  readonly copy?: {
    /** The last attempt that opened it, or 0. */
    readonly attempt: number;
    /** Set if it is the target of a move or a recovery, or of the check of one: the old database's ID, and the request's. */
    readonly move?: {
      readonly from: string;
      readonly request: string;
      readonly isRecovery?: boolean | undefined;
    } | undefined;
  } | undefined;
  /** Set once a request for a restore or a move was accepted. */
  readonly transfers?: TransferRecord | undefined;
  /** The address as `host:port`. It is absent until the database first becomes `Available`. */
  readonly endpoint?: string | undefined;
  readonly tags: Readonly<Record<string, string>>;
  /** The creation time, in RFC 3339 format. */
  readonly createdAt: string;
  /**
   * Connection details other than the endpoint and password. Absent if the provider does not manage database
   * users.
   */
  readonly access?: DatabaseAccess | undefined;
  readonly configuration?: Configuration | undefined;
  readonly updates?: Updates | undefined;
}

/**
 * What is wrong with a database. A `message` is complete sentences for the status: the cause, then the fix.
 *
 * - `UnknownState`: `providerState` is not recognized, so the database may or may not accept connections.
 * - `Stopped`, `StorageFull`: it does not serve its clients until a user acts.
 * - `Offline`: it is `Modifying` and accepts no connections meanwhile, as during a restart.
 * - `DataLost`: it is `Failed` because someone began to drop it, and only a restore helps.
 * - `Conflict`: it has another owner on its server, or its record is lost. The operator does not delete it.
 * - `Unfinished`: its create was interrupted, so it stays `Provisioning` until it is repaired.
 * - `Closed`: it is `Failed` only because it refuses connections. If it is retained, its next owner opens it again.
 * - `Blocked`: like `Unfinished`, but a repair succeeds only after an administrator has acted.
 * - `Exposed`: other tenants can connect to it, and it stays `Modifying` until it is repaired.
 */
export type Problem =
  | {
    readonly kind:
      | "UnknownState"
      | "Stopped"
      | "StorageFull"
      | "Offline"
      | "Unfinished"
      | "DataLost"
      | "Closed";
  }
  | { readonly kind: "Conflict" | "Blocked" | "Exposed"; readonly message: string };

/** Returns whether a database's create stopped partway, and needs a repair to go on. */
export function isUnfinished({ problem }: Database): boolean {
  return problem?.kind === "Unfinished" || problem?.kind === "Blocked";
}

/** Returns the ID of the database that has taken this one's place on another server, if one has. */
export function movedTo({ transfers }: Pick<Database, "transfers">): string | undefined {
  const { to, stage } = transfers?.move ?? {};
  return stage === "switched" || stage === "retired" ? to : undefined;
}

/** Returns whether a complete move has left this database behind. It is then only a restore point. */
export function isLeftBehind({ transfers }: Pick<Database, "transfers">): boolean {
  return transfers?.move?.stage === "retired";
}

/** Returns whether a database is neither what a move has left behind, nor the unopened target of a move or a recovery. */
export function isLiveSide(database: Database): boolean {
  return !isLeftBehind(database) && database.copy?.move === undefined;
}

/** Returns the tags for a move's target. An import needs its first ID, because its name does not identify it. */
export function tagsAfterMove(old: Pick<Database, "id" | "tags">): Database["tags"] {
  return isImportId(old.id) ? { ...old.tags, [TAG.firstId]: firstIdOf(old) } : old.tags;
}

/** Returns the last recovery that the database has come from, if any. */
export function lastRecovery(database: Database | undefined): CompletedMove | undefined {
  return database?.transfers?.completedMoves?.findLast(({ isRecovery }) => isRecovery);
}

/** Returns the IDs that moves and recoveries have brought a database from, oldest first. */
export function movedFrom({ transfers }: Pick<Database, "transfers">): string[] {
  return transfers?.completedMoves?.map(({ from }) => from) ?? [];
}

/** Returns the IDs that a database's record has for it. */
export function idsOf(database: Pick<Database, "id" | "tags" | "transfers">): RecordedIds {
  return { providerId: database.id, otherIds: [firstIdOf(database), ...movedFrom(database)] };
}

/**
 * Returns whether a recovery, or the move of an import, has put the database in the place of the one with this ID.
 * Unlike {@linkcode hasHadId}, this rejects the current ID, and the old ID of a created database that has only moved.
 */
export function hasFormerId(database: Database | undefined, id: string | undefined): boolean {
  if (database === undefined || id === database.id) return false;
  if (TAG.firstId in database.tags) return hasHadId(idsOf(database), id);
  return lastRecovery(database) !== undefined && hasHadId({ providerId: database.id }, id);
}

/** The values, besides the engine, version and size, that are compared with the spec and the class. */
export interface Configuration {
  /** Set if `sizeGb` is only a recorded quota, which an update can lower. Storage never shrinks. */
  readonly sizeIsQuota?: boolean | undefined;
  /** The extensions that are known to be installed. Absent if the provider does not track them. */
  readonly extensions?: readonly string[] | undefined;
  /**
   * Whether the provider refuses to delete the database. Absent if it does not support deletion protection.
   */
  readonly deletionProtection?: boolean | undefined;
  /**
   * True if the provider manages this database's password itself, as RDS can with Secrets Manager. False if
   * the operator must set it. If absent, {@linkcode ProviderInfo.passwords} applies.
   */
  readonly managedPassword?: boolean | undefined;
  /** Where the provider keeps a password that it manages, such as the ARN of a secret. */
  readonly passwordSecret?: string | undefined;
  /** The values of the settings that a resource can choose. One that is absent is not checked for drift. */
  readonly settings?: Readonly<Record<string, SettingState>> | undefined;
  /**
   * Whether an application can change the `immutable` settings with SQL. A difference then does not show that the
   * spec is meant for another database, so it blocks neither an undelete nor an update.
   */
  readonly tenantAltersSettings?: boolean | undefined;
  /**
   * The entries of `tags` that came from the resource or its class, not from the operator or another tool.
   */
  readonly userTags?: Readonly<Record<string, string>> | undefined;
  /** Absent if the provider sets no connection limits. */
  readonly connections?: {
    /** The limits that the logins have. Undefined if they are unknown, and must be applied again. */
    readonly applied: ConnectionLimits | undefined;
    readonly classLimit: number | undefined;
  } | undefined;
  /**
   * The names of the additional users that the database has. That includes each user with an enabled login, and
   * those that wait for a password after an undelete, a recovery or a change of their access.
   */
  readonly knownUsers?: readonly string[] | undefined;
  /**
   * The roles through which enabled users have their access, and that get no rights on new objects anymore. Absent if
   * there are none. The owner may have wanted that, so it is reported, but is no drift.
   */
  readonly groupsWithoutRights?: readonly string[] | undefined;
  /** The class parameters that the database does not match, keyed by parameter name. */
  readonly parameterDrift?: Readonly<Record<string, ParameterDrift>> | undefined;
  /** Changes that wait for an administrator, such as a reboot. Each is complete sentences: cause, then fix. */
  readonly notices?: readonly string[] | undefined;
}

/** The state of updates, for a provider that applies them after it has responded. */
export interface Updates {
  /** Changes that the provider has accepted but not yet applied. */
  readonly pending?:
    | {
      readonly version?: string;
      readonly sizeGb?: number;
      /**
       * The fields above and the settings whose change the operator requested. Requesting the current value
       * cancels a change. Absent if the provider cannot cancel changes.
       */
      readonly requested?: readonly string[];
      /** The maintenance window, if the changes wait for it. */
      readonly window?: string;
    }
    | undefined;
  /**
   * The keys of an `UpdateRequest` whose change can interrupt service. If the provider accepts such
   * a change but does not apply it, the operator does not repeat it on its own.
   */
  readonly disruptive?: readonly string[] | undefined;
  /** Set if the provider accepts no other change until `sizeGb` has grown. */
  readonly resizeFirst?: true | undefined;
  /** The identifier that a blue/green switchover took from this database, to give it to its replacement. */
  readonly retiredFrom?: string | undefined;
}

/** One setting of a database, as text in the form that `spec.parameters` uses. */
export interface SettingState {
  readonly actual: string;
  /** The value that the provider has accepted but not yet applied. */
  readonly pending?: string | undefined;
  /** Set if the provider sets the value only at creation. */
  readonly immutable?: true | undefined;
}

/** A difference between a database and a parameter of its class. */
export interface ParameterDrift {
  readonly desired: string;
  readonly actual: string;
  /**
   * What the operator does about the difference. It updates the database (`repair`) if the class allows that,
   * or does nothing (`wait`) if the provider has already scheduled the change. Otherwise it only reports the
   * difference (`report`).
   */
  readonly action: "report" | "repair" | "wait";
}

/** Changes to tags. Other tags are kept, and `null` removes a tag. */
export type TagPatch = Readonly<Record<string, string | null>>;

/** Returns the tags after a change. */
export function patched(tags: Database["tags"], patch: TagPatch = {}): Database["tags"] {
  const entries = Object.entries({ ...tags, ...patch });
  return Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== null));
}

/** How a database passes to the owner that its new tags name. */
export interface Handover {
  /** The new owner is the same tenant, even in another cluster or namespace, so all logins stay as they are. */
  readonly sameTenant: boolean;
  /** Fail as `busy` with the code `InUse` if a client has a session. Ignored by a provider that cannot tell. */
  readonly unlessInUse?: boolean;
}

/** A database after a change of its tags. `otherLogins` is set if the change gave it to another tenant. */
export type Tagged = Database & Partial<Pick<DatabaseLock, "otherLogins">>;

/** Returns the generation of the last request that changed the data, or 0. If that is unknown, any request may have. */
export function committedGeneration(
  transfers: Pick<TransferRecord, "generation" | "earlierCommit" | "last"> | undefined,
): number {
  const { generation = 0, earlierCommit = generation, last } = transfers ?? {};
  return last?.outcome === "committed" ? generation : earlierCommit;
}
