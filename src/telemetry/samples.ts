/**
 * The operator state that is sampled on every scrape to set the gauges.
 *
 * @module
 */

/** The state of one resource's actor. */
export interface ActorSample {
  readonly state: string;
  /** The reason of the first of Ready, Synced and WithinQuota that is not True, or else of Ready. */
  readonly reason: string;
  readonly needsAttention?: boolean;
  /** Set if the provider measures the database's storage use. */
  readonly usage?: { readonly databaseClass: string; readonly bytes: number; readonly overQuota: boolean };
  readonly asleep: boolean;
  /** Whether the resource waits for its turn to be reconciled. */
  readonly queued?: boolean;
  /**
   * Age in seconds. Set only if the resource has never been Ready, is not paused and needs no intervention.
   */
  readonly unreadySeconds?: number | undefined;
  /** Set if the resource is neither Ready nor being deleted. The reason is that of Ready. */
  readonly notReady?: Readonly<{ namespace: string; name: string; reason: string; wasReady: boolean }>;
  /** When the database was last replaced by a new one, in Unix milliseconds. */
  readonly replacedAt?: number | undefined;
}

/** The state of one provider account. Timestamps are Unix milliseconds. */
export interface AccountSample {
  readonly databaseClass: string;
  readonly queue: Readonly<Record<string, number>>;
  readonly running: number;
  /** Whether calls are paused because the provider is throttling the account. */
  readonly throttled: boolean;
  /** Total time spent throttled, in milliseconds. */
  readonly throttledMs: number;
  /** When the last complete database list started. If no list has completed yet, when polling started. */
  readonly listedAt: number;
  /** Poll interval in milliseconds. */
  readonly periodMs: number;
  readonly blockedByBreaker: number;
  /** Number of databases whose resource no longer exists. */
  readonly orphans: number;
  readonly unwatched: number;
  /** Number of databases that are locked until their purge. */
  readonly recoverable: number;
  /** Number of locked databases that are due to be purged, but are kept. */
  readonly blockedPurges: number;
  readonly retained: number;
  readonly usage?: readonly UsageSample[];
  /** Set if the class has backups. */
  readonly backups?: { readonly intervalMs: number; readonly verifyIntervalMs: number } | undefined;
}

/** How long a database has gone without a backup, and without a successful trial. */
export interface BackupSample {
  readonly databaseClass: string;
  readonly namespace: string;
  readonly name: string;
  readonly ageMs: number;
  /** Undefined if it gets no trials. */
  readonly verifiedAgeMs: number | undefined;
  /** The reason of `BackedUp`, if that is False. */
  readonly problem: string | undefined;
}

/** What the databases of one class use on one server. */
export interface UsageSample {
  /** `host:port`, or empty if the provider has no servers. */
  readonly server: string;
  /** The connections of all of the server's clients, and how many it accepts. */
  readonly connections: { readonly open: number; readonly capacity: number } | undefined;
  readonly databases: readonly DatabaseSample[];
}

/** What one database uses. It is named after the resource that has it, or last had it. */
export interface DatabaseSample {
  readonly namespace: string;
  readonly name: string;
  readonly connections: number | undefined;
  readonly bytes: number | undefined;
  readonly overQuota: boolean;
}

/** The state of one class. */
export interface ClassSample {
  readonly name: string;
  readonly ready: boolean;
  /** The reason of `BackupsReady`, if that is False. */
  readonly backupsProblem?: string | undefined;
  /** Its servers, as of their last probe. An address is `host:port`. */
  readonly servers: readonly {
    readonly address: string;
    readonly up: boolean;
    readonly unpinnedRoles?: number | undefined;
  }[];
}

/** The state of the operator at scrape time. */
export interface OperatorSample {
  readonly leading: boolean;
  readonly actors: Iterable<ActorSample>;
  /** The provider accounts that this process polls. Empty unless it is the leader. */
  readonly accounts: readonly AccountSample[];
  /** The classes, including invalid ones. Absent unless it is the leader. */
  readonly classes?: readonly ClassSample[] | undefined;
  readonly backups?: readonly BackupSample[];
  /** Time of the last contact with the API server, if any, in Unix milliseconds. */
  readonly lastKubeContactAt?: number | undefined;
  /** Whether the resources have been listed and their watch is healthy. */
  readonly synced: boolean;
}
