/**
 * The interface that every provider implements, and the errors that it returns.
 *
 * A provider only translates calls. Its caller handles rate limits, retries, caching, timeouts and leadership
 * checks. Every provider must pass the contract suite in `tests/contract/provider/`.
 *
 * @module
 */
import type { ProviderField } from "../api/provider_fields.ts";
import type { Settings } from "../api/settings.ts";
import type { Access } from "../api/users.ts";
import { messageOf, truncateText, withoutUnsafe } from "../util/text.ts";

/**
 * The state of a database. Each provider maps its own status values to the closest of these. A `Locked`
 * database has been deleted by its resource, but keeps its name and data until it is purged.
 */
export type DatabaseState = "Provisioning" | "Available" | "Modifying" | "Locked" | "Deleting" | "Failed";

/** What {@linkcode DatabaseProvider.lock} recorded for a database. */
export interface DatabaseLock {
  /** When the database may be purged, by the server's clock, in RFC 3339 format. */
  readonly purgeAt: string;
  /** Seconds until `purgeAt`, by the server's clock at the time of the read. Negative once it has passed. */
  readonly remainingSeconds: number;
  /** Up to ten logins that the operator did not create and that keep their access, such as a backup user. */
  readonly otherLogins: readonly string[];
}

/** The TLS modes of libpq, which are used for every engine. */
export const SSL_MODES = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"] as const;

/** One of {@linkcode SSL_MODES}. */
export type SslMode = typeof SSL_MODES[number];

/**
 * Identifies a login (a role or account on a SQL server) of one database. Each user has two, and with
 * `spec.rotation.overlap` each rotation switches to the other, so that the old credentials keep working.
 *
 * A login's rights never change. A user whose `access` changes gets different logins, with other usernames.
 */
export interface Login {
  /** The name in `spec.users`, which matches `USER_NAME`. Absent for the main user, whose access is `Owner`. */
  readonly user?: string | undefined;
  readonly access: Access;
  /** Whether this is the second of the user's two logins. */
  readonly alternate: boolean;
}

/** The first login of the main user, which a create enables. Its username is in {@linkcode Database.access}. */
export const MAIN_LOGIN: Login = { access: "Owner", alternate: false };

/** Returns whether two values identify the same login. */
export function isSameLogin(a: Login, b: Login): boolean {
  return a.user === b.user && a.access === b.access && a.alternate === b.alternate;
}

/** A login that may have a working password. */
export interface EnabledLogin extends Login {
  /** The name on the server. No other login of any database has it, and it does not change while enabled. */
  readonly username: string;
}

/** The credentials of one database user. Never logged. */
export interface LoginCredentials {
  readonly user: string;
  readonly password: string;
}

/** An external database, as read from its provider. */
export interface Database {
  /** The opaque ID that the provider assigned. It is never reused for another database. */
  readonly id: string;
  /** A unique name that, unlike `id`, can move to another database. On RDS, the DB instance identifier. */
  readonly identifier?: string | undefined;
  /** The identifier that a blue/green switchover took from this database, to give it to its replacement. */
  readonly retiredFrom?: string | undefined;
  /**
   * True if the operator created this database. False for a copy that only inherited its tags, such as a
   * restored snapshot. Absent if the provider cannot distinguish the two.
   */
  readonly original?: boolean | undefined;
  /**
   * Set if the database may hold data because it may have finished provisioning at some point. A missing
   * `endpoint` then does not mean that the database is empty.
   */
  readonly mayHoldData?: true | undefined;
  readonly name: string;
  /** The database's name on its SQL server. Absent if the provider does not support `spec.databaseName`. */
  readonly databaseName?: string | undefined;
  /** The extensions that are known to be installed. Absent if the provider does not track them. */
  readonly extensions?: readonly string[] | undefined;
  readonly engine: string;
  readonly version: string;
  /** Size in GiB. */
  readonly sizeGb: number;
  /** Reported only by providers that do not enforce `sizeGb` as a limit. */
  readonly usedBytes?: number | undefined;
  readonly state: DatabaseState;
  /**
   * The provider's raw status, such as `backing-up`, shown as `status.providerState`. Defaults to `state`.
   */
  readonly providerState: string;
  /** Set if `providerState` is not recognized, so the database may or may not accept connections. */
  readonly unknownState?: true | undefined;
  /** A known reason why the database does not serve its clients, which a user must fix. */
  readonly problem?: "Stopped" | "StorageFull" | undefined;
  /** Set if the database is `Modifying` and accepts no connections meanwhile, as during a restart. */
  readonly offline?: true | undefined;
  /** Set if the provider accepts no other change until `sizeGb` has grown. */
  readonly resizeFirst?: true | undefined;
  /**
   * The keys of a {@linkcode ModifyRequest} whose change can interrupt service. If the provider accepts such
   * a change but does not apply it, the operator does not repeat it on its own.
   */
  readonly disruptive?: readonly string[] | undefined;
  /** Changes that wait for an administrator, such as a reboot. Each is complete sentences: cause, then fix. */
  readonly notices?: readonly string[] | undefined;
  /**
   * Set if the database is `Locked`. Also set, with the state `Deleting`, if its purge was interrupted or
   * someone dropped it while it was locked. It can then no longer be recovered, and a purge removes the rest.
   */
  readonly lock?: DatabaseLock | undefined;
  /** As in {@linkcode DatabaseLock}. Set only in the response to a change that gave the database to another tenant. */
  readonly otherLogins?: readonly string[] | undefined;
  /**
   * Set if a database of this name exists, but is not as the operator left it: it has another owner, or the
   * operator's record of it is lost. The operator reports it and does not delete it. The text is complete
   * sentences for the resource's status: the cause, and then what an administrator must do.
   */
  readonly conflict?: string | undefined;
  /**
   * Set if the database stays `Provisioning` until an administrator acts. It can be deleted meanwhile. The text
   * is complete sentences: the cause, then the fix.
   */
  readonly obstacle?: string | undefined;
  /**
   * Set until a {@linkcode Copier} has completed the database. Meanwhile it is `Provisioning`, has no `endpoint`
   * and admits only the copy's login. It can be tagged and deleted.
   */
  readonly copy?: {
    /** The last attempt that opened it, or 0. */
    readonly attempt: number;
    /** Its size now, including uncommitted data. Only `get` must report it. */
    readonly bytes?: number | undefined;
  } | undefined;
  /** The address as `host:port`. It is absent until the database first becomes `Available`. */
  readonly endpoint?: string | undefined;
  readonly tags: Readonly<Record<string, string>>;
  /** The creation time, in RFC 3339 format. */
  readonly createdAt: string;
  /**
   * Connection details other than the endpoint and password. Absent if the provider does not manage database
   * users. `type` is the URI scheme, such as `postgresql` or `mysql`.
   */
  readonly access?:
    | {
      readonly type: string;
      readonly database?: string | undefined;
      readonly username: string;
      /** The role that owns the database's objects, whichever login created them. */
      readonly owner?: string | undefined;
      /** The TLS mode that applications should use. Absent if the client's default applies. */
      readonly sslmode?: SslMode | undefined;
      /** The PEM certificates that verify the server. */
      readonly caCert?: string | undefined;
      /**
       * The enabled logins, in any order. A login is listed from before its password can work until it has
       * been disabled and, if requested, its sessions have ended. So an interrupted modify never leaves a
       * working login unlisted. Absent if the provider supports only one login per database.
       */
      readonly logins?: readonly EnabledLogin[] | undefined;
    }
    | undefined;
  /**
   * True if the provider manages this database's password itself, as RDS can with Secrets Manager. False if
   * the operator must set it. If absent, {@linkcode ProviderInfo.passwords} applies.
   */
  readonly managedPassword?: boolean | undefined;
  /** Where the provider keeps a password that it manages, such as the ARN of a secret. */
  readonly passwordSecret?: string | undefined;
  /**
   * Whether the provider refuses to delete the database. Absent if it does not support deletion protection.
   */
  readonly deletionProtection?: boolean | undefined;
  /** The values of the settings that a resource can choose. One that is absent is not checked for drift. */
  readonly settings?: Readonly<Record<string, SettingState>> | undefined;
  /**
   * The entries of `tags` that came from the resource or its class, not from the operator or another tool.
   */
  readonly userTags?: Readonly<Record<string, string>> | undefined;
  /** The class parameters that the database does not match, keyed by parameter name. */
  readonly parameterDrift?: Readonly<Record<string, ParameterDrift>> | undefined;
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
}

/** One setting of a database, as text in the form that `spec.parameters` uses. */
export interface SettingState {
  readonly actual: string;
  /** The value that the provider has accepted but not yet applied. */
  readonly pending?: string | undefined;
  /** Set if the value is fixed at creation. */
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

/** A snapshot. `id` is its name, and the other fields describe the database when the snapshot was taken. */
export type Snapshot = Pick<
  Database,
  "id" | "identifier" | "original" | "engine" | "version" | "sizeGb" | "tags"
>;

/** A listed SQL server, as of its last probe. */
export interface ServerStatus {
  /** The `host:port` that the operator connects to. */
  readonly address: string;
  /** The {@linkcode Database.endpoint} of its databases. */
  readonly endpoint: string;
  /** Undefined until the server responds, unless its URL names the identity. */
  readonly identity?: string | undefined;
  readonly version?: string | undefined;
  /** Whether the operator could log in and query the server. */
  readonly reachable: boolean;
  /** Why the server's databases can be neither read nor changed. The message names the server. */
  readonly problem?: Pick<ProviderError, "errorClass" | "message"> | undefined;
  /** Why the server takes no new databases, although its databases are usable. Names the server and the fix. */
  readonly closed?: string | undefined;
  /** Whether the server holds no databases of its own, like a standby whose primary is listed. */
  readonly spare?: boolean | undefined;
}

/** Returns the identity of the server that holds a database, for a provider that reports `servers`. */
export function serverOf(id: string): string {
  return id.split("/", 1)[0]!;
}

/** Lets the caller of a create take part in choosing its SQL server. */
export interface Placement {
  /** Returns why the server with this identity must not get the database, if it must not. */
  refusal(server: string): string | undefined;
  /** Awaited before anything is sent to the chosen server. If it rejects, the error is rethrown. */
  record(server: string): Promise<void>;
}

/** The identity, capabilities and consistency guarantees of a provider account. */
export interface ProviderInfo {
  /**
   * The ID of the provider account, such as `aws/123456789012/eu-west-1`. Undefined if the provider does not
   * report one.
   */
  readonly account: string | undefined;
  /** Whether repeating a create with the same client token returns the original database. */
  readonly clientTokens: boolean;
  /** How long a new database may be missing from lists, in seconds. */
  readonly readLagSeconds: number;
  /** Maximum time between sending a request and the request taking effect, in seconds. */
  readonly effectBoundSeconds: number;
  /**
   * When the operator sets a password. With `always`, every database gets a password and, by default, a
   * connection Secret. With `asked`, a database gets a password only if its resource requests a Secret.
   * Absent if the provider cannot set passwords.
   */
  readonly passwords?: "always" | "asked" | undefined;
  /** Whether a delete can take a final snapshot first. @default false */
  readonly snapshots?: boolean | undefined;
  /** Deletion policy of a created database when neither the resource nor its class sets one. @default "Delete" */
  readonly defaultDeletionPolicy?: "Snapshot" | undefined;
  /** `onMissing` of a created database when neither the resource nor its class sets it. @default "Recreate" */
  readonly defaultOnMissing?: "Report" | undefined;
  /** Whether deletion protection can be set. @default false */
  readonly deletionProtection?: boolean | undefined;
  /**
   * The spec fields, among those that only some providers support, that this provider accepts.
   * @default none
   */
  readonly fields?: readonly ProviderField[] | undefined;
  /** The canonical names of the engines that the provider can create. Absent if only a create can tell. */
  readonly engines?: readonly string[] | undefined;
  /** The settings that `spec.parameters` can hold. @default none */
  readonly settings?: Settings | undefined;
  /**
   * The SQL servers that hold the databases, in any order. The ID of each database starts with its server's
   * identity (see {@linkcode serverOf}), so `account` names only the provider.
   */
  readonly servers?: readonly ServerStatus[] | undefined;
  /** How many calls can use a server at once, if a tenant can stall them by holding locks. */
  readonly sharedConnections?: number | undefined;
  /** The servers, as `host:port`, that the provider connects to without verifying a certificate. */
  readonly insecureServers?: readonly string[] | undefined;
  /** Settings that work but are probably unintended, as complete sentences for the class's status. */
  readonly warnings?: readonly string[] | undefined;
}

/** A request for a new database. */
export interface CreateRequest {
  readonly name: string;
  readonly engine: string;
  readonly version: string;
  readonly sizeGb: number;
  readonly tags: Readonly<Record<string, string>>;
  /**
   * The idempotency key, which lets a create be retried without making a second database. It consists of the
   * resource's UID and a counter (the incarnation) that increases when the database is replaced.
   */
  readonly clientToken: string;
  /** The name on the SQL server. If it is in use, the create fails as `rejected` with the code `NameTaken`. */
  readonly databaseName?: string | undefined;
  /** The extensions to install. */
  readonly extensions?: readonly string[] | undefined;
  /**
   * Password for the user in {@linkcode Database.access}, if the provider supports passwords. Never logged.
   */
  readonly password?: string | undefined;
  readonly deletionProtection?: boolean | undefined;
  /** The settings that the resource chose, which override the class parameters of the same names. */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** Creates the database from this snapshot, whose version, size and password it keeps. */
  readonly restoreFrom?: Snapshot | undefined;
  /**
   * Creates the database as a copy of this existing one, as of `time` (RFC 3339) or else as late as possible.
   * The request has no `password`. A provider that has a `copier` only prepares an empty database.
   */
  readonly copyFrom?: (Snapshot & { readonly time?: string | undefined }) | undefined;
  /** The tags that the resource and its class ask for. */
  readonly userTags?: Readonly<Record<string, string>> | undefined;
}

/** Changes to a database. Omitted fields are left unchanged, and `null` removes a tag. */
export interface ModifyRequest {
  readonly version?: string | undefined;
  readonly sizeGb?: number | undefined;
  /** The extensions to install if they are missing. Others are kept. */
  readonly extensions?: readonly string[] | undefined;
  readonly tags?: Readonly<Record<string, string | null>> | undefined;
  /**
   * New password for `login`, which is created, granted its rights and enabled if necessary. The rights cover
   * the tables that any `Owner` login has created or creates later. Setting the same password again is
   * harmless, and restores missing rights. Never logged.
   *
   * Tenants can add and remove users forever, so a provider bounds the logins that it keeps for a database,
   * including disabled ones. It has room for both logins of the main user and of `MAX_USERS` users, and for
   * as many again that wait to be disabled. If it cannot free room, the call fails as `rejected`, with the
   * cause and the fix. The main user's logins are never refused for this reason.
   */
  readonly password?: string | undefined;
  /**
   * The login that `password` applies to. Only for a database that reports `access.logins`.
   * @default MAIN_LOGIN
   */
  readonly login?: Login | undefined;
  /**
   * The logins that must no longer be able to log in. Their passwords are discarded. No object is dropped or
   * broken: what they own remains usable, and a `DEFINER` keeps its privileges. A login that is already
   * disabled, or was never created, is not an error. Never sent together with `password`.
   */
  readonly disableLogins?: readonly Login[] | undefined;
  /**
   * Also ends the open sessions of all `disableLogins`, including those that were disabled earlier. Set when
   * a user is removed or its access changes, but not when a rotation's overlap ends.
   * @default false
   */
  readonly endSessions?: boolean | undefined;
  /**
   * Recovers a `Locked` database: cancels its purge, atomically with the change of `tags`. Its logins stay
   * disabled until they get a password. Fails as `busy` unless the database is locked until this `purgeAt`.
   */
  readonly unlock?: Pick<DatabaseLock, "purgeAt"> | undefined;
  /**
   * Moves the purge of a `Locked` database to this many seconds from now, by the server's clock, unless it is
   * already later. Fails as `busy` if the database is not locked.
   */
  readonly postponePurgeSeconds?: number | undefined;
  readonly deletionProtection?: boolean | undefined;
  /** As in a create. Other changes can depend on them, but only the `parameters.*` keys select what changes. */
  readonly settings?: CreateRequest["settings"];
  /** Replaces {@linkcode Database.userTags}. Other tags are kept. */
  readonly userTags?: Readonly<Record<string, string>> | undefined;
  /**
   * A key such as `parameters.multiAz` changes that setting or class parameter. The value is a setting's text,
   * or {@linkcode ParameterDrift.desired}.
   */
  readonly [parameter: `parameters.${string}`]: string;
}

/** A request to purge a database. */
export interface PurgeRequest {
  /**
   * The UID in the database's owner tag. If the tag has another value, another resource has taken the
   * database over since the caller read it, and the call fails as `busy`.
   */
  readonly owner: string;
}

/** A request to lock a database. */
export interface LockRequest extends PurgeRequest {
  /** How long the database can be recovered, in seconds from now by the server's clock. */
  readonly windowSeconds: number;
}

/** Options common to all provider calls. */
export interface CallOptions {
  /** Aborts the call. An aborted mutation fails as `unknown`, and an aborted read as `retryable`. */
  readonly signal: AbortSignal;
  /**
   * A last check that stops a replica from changing anything after it loses leadership. Mutating methods call
   * it just before sending, with no await in between. If it throws, nothing is sent and the error is
   * rethrown.
   */
  readonly beforeSend?: (() => void) | undefined;
  /**
   * For a create: true if the caller has verified that no database was created with the same client token. A
   * provider with several SQL servers may then skip an unreachable server. Otherwise it must not, because
   * that server could already hold the database.
   */
  readonly tokenUnused?: boolean | undefined;
  /** For a create. Providers without SQL servers ignore it. */
  readonly placement?: Placement | undefined;
  /**
   * For a list: the identities of the only SQL servers that must be read. The list fails if one of them is
   * unlisted or unusable, and omits other unusable servers. By default, those are reported in `unreadable`.
   */
  readonly requiredServers?: readonly string[] | undefined;
  /**
   * The name ({@linkcode Database.identifier}) that the caller expects the database to have. If the database
   * has been renamed, a modify or delete fails with a `busy` error.
   */
  readonly identifier?: string | undefined;
}

/** Options for listing databases. */
export interface ListOptions extends CallOptions {
  /** Only databases with all of these tags are returned. */
  readonly tags: Readonly<Record<string, string>>;
  readonly pageToken?: string | undefined;
  /** Page size, at most 100. Defaults to the provider's own page size. */
  readonly limit?: number;
}

/** A database that appears in a list response but could not be parsed. */
export interface UnreadableDatabase {
  /** The database ID, unless it could not be parsed either. */
  readonly id?: string;
  /** The tags, if they could be parsed. */
  readonly tags?: Database["tags"] | undefined;
  /** Names the database and the invalid field. Safe to show in a resource's status. */
  readonly message: string;
  /** Set if this entry stands for a whole SQL server that could not be read, instead of one database. */
  readonly unreachable?: true;
}

/** One page of a list. */
export interface DatabasePage {
  readonly items: readonly Database[];
  /** List items that could not be parsed. These databases exist and must not be treated as deleted. */
  readonly unreadable?: readonly UnreadableDatabase[];
  readonly nextPageToken?: string | undefined;
  /** The identity of the SQL server whose last page this is. */
  readonly completedServer?: string | undefined;
}

/**
 * A service that hosts databases. Methods reject only with {@linkcode ProviderError} or an error from
 * `beforeSend`.
 */
export interface DatabaseProvider {
  /** The name used in classes, logs and metrics. */
  readonly name: string;
  /**
   * Returns the provider account's identity and capabilities. Called again whenever credentials may have
   * changed.
   */
  info(options: CallOptions): Promise<ProviderInfo>;
  /**
   * Returns a database, reflecting all earlier writes. Fails as `absent` if it does not exist. A provider may
   * also accept a name in place of the ID. The result then has the real ID.
   */
  get(id: string, options: CallOptions): Promise<Database>;
  /** Returns one page of the databases that have all of `tags`. */
  list(options: ListOptions): Promise<DatabasePage>;
  /** Returns the snapshot with this name, if it exists. Required of providers that support `restoreFrom.snapshot`. */
  snapshot?(name: string, options: CallOptions): Promise<Snapshot | undefined>;
  /**
   * Returns what the provider logged about a database in the last `seconds`, with the likeliest cause of a
   * failed update first. Required of providers that report {@linkcode Database.disruptive}.
   */
  events?(id: string, seconds: number, options: CallOptions): Promise<readonly string[] | undefined>;
  /**
   * Tests an application's credentials by connecting to the database with them. Returns the server's error
   * message if no client could log in with them: the password is wrong, or the user is disabled or has no
   * access to the database. Returns `undefined` if they work, or if the server refuses for another reason,
   * such as a connection limit. Required of providers that report `access.logins`.
   */
  tryLogin?(id: string, credentials: LoginCredentials, options: CallOptions): Promise<string | undefined>;
  /** Fails as `create` would for a request that is known to be unsupported. Changes nothing. */
  checkCreate?(request: CreateRequest, options: CallOptions): Promise<void>;
  /** Creates a database, or returns the database already created with the same client token. */
  create(request: CreateRequest, options: CallOptions): Promise<Database>;
  /** Changes a database. Fails as `busy` if its current state does not allow the change. */
  modify(id: string, request: ModifyRequest, options: CallOptions): Promise<Database>;
  /**
   * Starts deleting a database, which may stay in `Deleting` for a while. Fails as `absent` if it does not
   * exist.
   */
  delete(id: string, options: CallOptions & { readonly finalSnapshot?: string | undefined }): Promise<void>;
  /**
   * Deletes a database recoverably. Disables the logins of all users and discards their passwords, revokes the access of
   * everyone for whom the operator created a login, ends their sessions and records the purge time. Repeating
   * the call completes an interrupted one and keeps the purge time. Required, with `purge`, of providers that
   * support `spec.recoveryWindow`.
   */
  lock?(id: string, request: LockRequest, options: CallOptions): Promise<Database>;
  /**
   * Drops a locked database whose purge time has passed. It reads the record again under the database's lock,
   * so that a recovery wins. If no database of that name exists, it removes only the logins and the record,
   * and succeeds even if those are gone too.
   *
   * Fails as `busy` if the database exists and is not locked or not due. Fails as `rejected`, with the cause
   * and the fix, if someone unlocked or replaced the database by hand, or if another login has a session.
   */
  purge?(id: string, request: PurgeRequest, options: CallOptions): Promise<void>;
  /** Required of providers that report {@linkcode Database.copy}. */
  readonly copier?: Copier | undefined;
  /** Releases connections and similar resources. A later call reopens them. */
  close?(): Promise<void>;
}

/** One attempt to copy a database. */
export interface CopyAttempt {
  /** The UID of the resource that receives the copy. The names of the temporary logins are derived from it. */
  readonly copy: string;
  /** Counts from 1, and is never reused for a target. */
  readonly attempt: number;
}

/** A request for a temporary login that has the rights of one database's owner, and no others. */
export interface CopyLogin extends CopyAttempt {
  /** The UID in the database's owner tag. If the tag has another value, the call fails as `busy`. */
  readonly owner: string;
  /** Never logged. */
  readonly password: string;
  /** How long the password works, in seconds from now by the server's clock. */
  readonly seconds: number;
}

/** A source that can be read. `Details` is whatever the provider's `openTarget` needs, including the password. */
export interface OpenSource<Details = unknown> {
  /** The size of the source. */
  readonly bytes: number;
  readonly details: Details;
}

/** The program that copies the data. It exits with 0 only if the copy is complete. */
export interface CopyProgram {
  readonly image: string;
  /** Holds no secret. On failure, the program writes the cause to `/dev/termination-log`. It can write to `/tmp`. */
  readonly command: readonly string[];
  /** Environment variables, including both passwords. Never logged. */
  readonly env: Readonly<Record<string, string>>;
  /** What the copy will lack or have differently. Each is complete sentences. */
  readonly notices: readonly string[];
}

/**
 * Copies databases with a program that runs outside the operator.
 *
 * A create with `copyFrom` returns an empty database that reports {@linkcode Database.copy}. Each attempt then
 * calls `openSource` and `openTarget`, runs the program, and calls `close` for both databases. If the program
 * succeeded, `complete` makes the new database usable. The source can belong to another instance of the provider.
 * Any method can be interrupted, and rejects like those of a {@linkcode DatabaseProvider}.
 */
export interface Copier<Details = unknown> {
  /**
   * Creates the login that reads the source, and changes nothing else. Fails as `rejected`, with the cause and
   * the fix, if the source cannot be copied faithfully.
   */
  openSource(id: string, login: CopyLogin, options: CallOptions): Promise<OpenSource<Details>>;
  /**
   * Empties the target, records the attempt and creates the login that fills the target. Fails as `busy` unless
   * the database reports `copy` with an earlier attempt, so a late request never erases data. Fails as
   * `rejected`, with the cause and the fix, if the target cannot hold this source.
   */
  openTarget(id: string, login: CopyLogin, source: Details, options: CallOptions): Promise<CopyProgram>;
  /** Ends the sessions of the copy's login to a database, and drops it. Succeeds if either is already gone. */
  close(id: string, copy: CopyAttempt["copy"], options: CallOptions): Promise<void>;
  /**
   * Makes the closed target `Available`, after ending any access that the source's code gave away while it was
   * restored. The main login then has no password. Returns a database that is already complete unchanged. Fails
   * as `busy` if the target has recorded another attempt, or its owner tag is not `copy`.
   */
  complete(id: string, attempt: CopyAttempt, options: CallOptions): Promise<Database>;
}

/**
 * The category of an error, which determines how the caller reacts.
 *
 * - `absent`: the provider confirmed that the database does not exist.
 * - `throttled`: rate limit exceeded. All calls to the provider account pause.
 * - `busy`: the database's current state does not allow the request.
 * - `exists`: the client token or name is already used. Look up the existing database.
 * - `unauthorized`: the credentials were rejected. Reload them and retry.
 * - `retryable`: the call failed and changed nothing.
 * - `unknown`: a mutation may or may not have taken effect.
 * - `rejected`: the request is invalid. It is retried, but slowly.
 */
export type ProviderErrorClass =
  | "absent"
  | "throttled"
  | "busy"
  | "exists"
  | "unauthorized"
  | "retryable"
  | "unknown"
  | "rejected";

/**
 * A failed provider call. The message is shown in status, so it has no secrets and at most 512 characters.
 * It gives the cause, and the fix if one is known, but not the operation, which the caller knows.
 */
export class ProviderError extends Error {
  override readonly name = "ProviderError";
  constructor(
    readonly errorClass: ProviderErrorClass,
    message: string,
    options: {
      /** The cloud's own code, such as `InvalidParameter`. */
      readonly code?: string | undefined;
      /** How long to pause all calls to the provider account, in milliseconds. Any error class can set it. */
      readonly retryAfterMs?: number | undefined;
      /** Set if `info` failed because no SQL server is usable. */
      readonly servers?: readonly ServerStatus[] | undefined;
      /** Whether an update with fewer fields might succeed. @default true if `rejected` */
      readonly retryByField?: boolean | undefined;
      readonly cause?: unknown;
    } = {},
  ) {
    super(truncateText(message, 512), options.cause === undefined ? {} : { cause: options.cause });
    this.code = options.code;
    this.retryAfterMs = options.retryAfterMs;
    this.retryByField = options.retryByField ?? errorClass === "rejected";
    this.servers = options.servers;
  }
  readonly servers: readonly ServerStatus[] | undefined;
  readonly retryByField: boolean;
  readonly code: string | undefined;
  readonly retryAfterMs: number | undefined;
}

/** The code of an `unauthorized` error that means that the operator has no credentials to send. */
export const NO_CREDENTIALS = "NoCredentials";

/** Returns the error for credentials that are missing, unreadable or malformed. `cause` is an error or a clause. */
export function noCredentials(cause: unknown): ProviderError {
  return new ProviderError("unauthorized", withoutUnsafe(messageOf(cause)), { code: NO_CREDENTIALS, cause });
}
