/**
 * The capability to keep databases on several existing database servers. A provider has it if it reports `servers`.
 *
 * @module
 */
import type { ProviderErrorClass } from "../error_class.ts";

/** A listed server, as of its last probe. */
export interface ServerStatus {
  /** The `host:port` that the operator connects to. */
  readonly address: string;
  /** The {@linkcode Database.endpoint} of its databases. */
  readonly endpoint: string;
  /** Undefined until the server responds, unless its URL names the identity. */
  readonly identity?: string | undefined;
  readonly version?: string | undefined;
  readonly engine?: string | undefined;
  /** An opaque value that changes when the server restarts, or another one takes over its address. */
  readonly boot?: string | undefined;
  /** Whether the operator could log in and query the server. */
  readonly reachable: boolean;
  /** Why the server's databases can be neither read nor changed. The message names the server. */
  readonly problem?: { readonly errorClass: ProviderErrorClass; readonly message: string } | undefined;
  /** Set if that problem is a probe that timed out, as it can on a busy server. */
  readonly isHanging?: boolean | undefined;
  /** Why applications cannot reach `endpoint`, if that is a proxy. It does not hinder the operator. */
  readonly endpointProblem?: ServerStatus["problem"];
  /** Why the server takes no new databases, although its databases are usable. Names the server and the fix. */
  readonly closed?: string | undefined;
  /** Why applications cannot write, although the operator can. Such a server is also `closed`. */
  readonly readOnly?: string | undefined;
  /** Whether it is `closed` only because it has taken the address of a server that is gone. */
  readonly takesRecoveries?: boolean | undefined;
  /** Whether the server's URL has `cordoned=true`, so that it gets only copies of its own databases. */
  readonly cordoned?: boolean | undefined;
  /** What an administrator must repair. The class is not Ready, but the provider decides on each create. */
  readonly fault?:
    | { readonly reason: "UnsafeTemplate"; readonly message: string }
    | { readonly reason: "RecordsLost"; readonly message: string; readonly lostIds: readonly string[] }
    | undefined;
  /** The ID of the operator's own database, while that needs a call of `grant`. The call ends as `absent`. */
  readonly needsGrants?: string | undefined;
  /** How many of the platform's logins are refused as unsafe. The class stays Ready, and its warnings give the fix. */
  readonly unpinnedRoles?: number | undefined;
  /** Whether a resource may tag the database that it records, if that has lost its tags. */
  readonly rebuildsRecords?: boolean | undefined;
  /** Whether the server holds no databases of its own, like a standby whose primary is listed. */
  readonly spare?: boolean | undefined;
}

/** The sessions that one login has in one database, or in none. */
export interface SessionCount {
  readonly username: string;
  readonly databaseName: string | null;
  readonly count: number;
}

/** The connections of a database server. */
export interface ServerLoad extends Pick<ServerStatus, "address"> {
  /** How many connections the server accepts from logins without special privileges. */
  readonly capacity: number;
  readonly sessions: readonly SessionCount[];
}

export { idOnServer, serverOf } from "../../api/provider_id.ts";

/** Lets the caller of a create take part in choosing its server. */
export interface Placement {
  /** If true, the create fails while a database whose record is lost may be that of an earlier resource. */
  readonly mayBeUndo?: boolean;
  /** The IDs of the databases to which `mayBeUndo` does not apply. */
  readonly skipped?: readonly string[];
  /** Returns why the server with this identity must not get the database, if it must not. */
  refusal(server: string): string | undefined;
  /** Awaited before anything is sent to the chosen server. If it rejects, the error is rethrown. */
  record(server: string): Promise<void>;
}

/** What `info` reports about the servers. */
export interface ServersInfo {
  /**
   * The servers that hold the databases, in any order. The ID of each database starts with its server's
   * identity (see {@linkcode serverOf}), so `account` names only the provider.
   */
  readonly servers?: readonly ServerStatus[] | undefined;
  /** The connections of the usable servers. Only the metrics use them. */
  readonly loads?: readonly ServerLoad[] | undefined;
  /** How many calls can use a server at once, if a tenant can stall them by holding locks. */
  readonly sharedConnections?: number | undefined;
  /** The servers, as `host:port`, that the provider connects to without verifying a certificate, although it should. */
  readonly insecureServers?: readonly string[] | undefined;
}

/** The options that say which servers a call must or may use. */
export interface ServerOptions {
  /** If the list of servers cannot be loaded, as after a typo, use the last one that could. */
  readonly mayUseLastList?: boolean | undefined;
  /**
   * For a create: true if the caller has verified that no database was created with the same client token. A
   * provider with several servers may then skip an unreachable server. Otherwise it must not, because
   * that server could already hold the database.
   */
  readonly tokenUnused?: boolean | undefined;
  /** For a create. Providers without database servers ignore it. */
  readonly placement?: Placement | undefined;
  /**
   * For a list: the identities of the only database servers that must be read. The list fails if one of them is
   * unlisted or unusable, and omits other unusable servers. By default, those are reported in `unreadable`.
   */
  readonly requiredServers?: readonly string[] | undefined;
}
