/**
 * Response types of the read-only HTTP API, shared by the server and the dashboard. See `server/api/routes.ts`
 * for the paths.
 *
 * Timestamps use RFC 3339 and durations are in milliseconds. Responses never contain secrets. Text from
 * resources and providers is untrusted and must not be rendered as HTML.
 *
 * @module
 */
import type { RestorePoint } from "../../api/restore_points.ts";
import type { HistoryAnswer } from "../../actor/history/types.ts";
import type { ClassStatus } from "../../api/class_schema.ts";
import type { TransferKind, TransferResult } from "../../api/transfer.ts";
import type { BackupTimes } from "../../resource/queries/backup_times.ts";
import type { FleetRow, KeptRow, OrphanRow } from "./fleet.ts";
import type { Health } from "./health.ts";

/** Response of `/api/databases`: one page of rows. */
export interface DatabaseList {
  /** Number of matching rows across all pages. */
  readonly total: number;
  readonly offset: number;
  readonly limit: number;
  readonly items: readonly FleetRow[];
}

/** The first items of a list that is too long to send with every poll. */
export interface Excerpt<T> {
  /** The length of the whole list. */
  readonly total: number;
  readonly items: readonly T[];
}

/** Response of `/api/fleet`: the data of the view at `/`. */
export interface FleetOverview {
  readonly summary: FleetSummary;
  /** The problems of all resources, whatever the filter. */
  readonly problems: readonly ProblemGroup[];
  readonly orphans: Excerpt<OrphanRow>;
  readonly list: DatabaseList;
  /** The locked databases that match the filter and whose name no resource has, the last to be purged first. */
  readonly recoverable: Excerpt<KeptRow>;
}

/** The resources that have a problem of the same severity and reason, by name. */
export interface ProblemGroup extends Excerpt<ResourceProblem> {
  readonly level: Health;
  readonly reason: string;
}

/** A condition's message, or the time at which a lost database was replaced. */
export interface ResourceProblem {
  readonly namespace: string;
  readonly name: string;
  readonly message?: string | undefined;
  readonly replacedAt?: string;
}

/** Response of `/api/classes`: the data of the view at `/classes`. */
export interface ClassesOverview {
  readonly summary: FleetSummary;
  readonly kept: readonly KeptGroup[];
}

/** The locked databases of one class, starting with the next to be purged, or its retained databases. */
export interface KeptGroup extends Excerpt<KeptRow> {
  readonly class: string;
  readonly locked: boolean;
}

/** Counts of resources. Each record has only its 1,000 most frequent keys. */
export interface FleetCounts {
  readonly total: number;
  readonly namespaces: Readonly<Record<string, number>>;
  /** Resource counts by health, such as `ready` or `down`. */
  readonly health: Readonly<Record<string, number>>;
  /** Counts of the databases that are unavailable or cannot be checked, by top-level state. */
  readonly down: Readonly<Record<string, number>>;
  /** Resource counts by top-level state. */
  readonly states: Readonly<Record<string, number>>;
  /** Resource counts by the condition reason that the dashboard displays for them. */
  readonly reasons: Readonly<Record<string, number>>;
  /** Resource counts by the standing of their backups: `ok`, `problem` or `none`. */
  readonly backups: Readonly<Record<string, number>>;
  /** Resource counts by class name. `""` means no class. */
  readonly classes: Readonly<Record<string, number>>;
  /** Counts of resources that need manual intervention, by reason. */
  readonly attention: Readonly<Record<string, number>>;
}

/** Response of `/api/summary`: aggregate counts for all resources and provider accounts. */
export interface FleetSummary extends FleetCounts {
  readonly phase: "leading" | "standby" | "starting" | "stopping";
  /** Set while the leader's watch fails or is silent. The resources are then those of `lastContactAt`. */
  readonly watchOutage?: { readonly cause: string; readonly lastContactAt: string } | undefined;
  readonly orphans: number;
  readonly accounts: readonly AccountSummary[];
  /** Resource counts by full state path, such as `Available.inSync`. */
  readonly configurations: Readonly<Record<string, number>>;
  /** How often resources moved between top-level states, in total and in the last minute. */
  readonly flow: readonly TransitionFlow[];
  readonly actors: Readonly<Record<ActorActivity, number>>;
  /** Counts since the operator started. */
  readonly totals: { readonly restarts: number };
}

/** What an actor is doing. A hibernating actor is stopped while idle, and a crashed one awaits its restart. */
export type ActorActivity = "running" | "hibernating" | "queued" | "crashed" | "finished";

/** How often one transition was taken. */
export interface TransitionFlow {
  readonly from: string;
  readonly to: string;
  readonly total: number;
  readonly lastMinute: number;
}

/** The health, servers and API usage of one provider account, as of its last check. */
export interface AccountSummary {
  readonly class: string;
  readonly isDefault: boolean;
  readonly provider: string;
  /** Why the account is not ready. */
  readonly problem?: { readonly reason: string; readonly message: string } | undefined;
  /** Advice about the configuration, which stops no work. */
  readonly warnings: readonly string[];
  /** The message of `BackupsReady` if that is True. Otherwise, it is among the warnings. */
  readonly backups?: string | undefined;
  /** As in a class's `status.servers`. */
  readonly servers: NonNullable<ClassStatus["servers"]>;
  /** The number of locked databases whose purge is due but cannot proceed. */
  readonly blockedPurges: number;
  readonly identity?: string | undefined;
  /**
   * The number of provider calls that wait for the rate limiter, by priority: `urgent`, `create`, `followUp`
   * (such as checking on a database that is changing) and `poll`, in that order.
   */
  readonly queue: Readonly<Record<string, number>>;
  readonly running: number;
  readonly concurrency: number;
  /** Maximum calls per second. 0 means unlimited. */
  readonly ratePerSecond: number;
  /** The number of provider calls in the last minute, by method, such as `get` or `create`. */
  readonly callsLastMinute: Readonly<Record<string, number>>;
  /** Calls in the last minute that failed, by error class. */
  readonly failuresLastMinute: Readonly<Record<string, number>>;
  /** When calls resume, if the provider is throttling the account. */
  readonly pausedUntil?: string | undefined;
  /** When the last successful listing of the account's databases started. */
  readonly lastListAt?: string | undefined;
}

/** The desired and observed values of one spec field. */
export interface FieldComparison {
  /** The field name, such as `sizeGb`. */
  readonly field: string;
  readonly desired?: string | undefined;
  readonly observed?: string | undefined;
  /** `unknown` means that the provider has not reported the field, and `stale` that the database cannot be read now. */
  readonly result: "same" | "differs" | "unknown" | "stale";
}

/** A status condition. */
export interface ConditionView {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason: string;
  readonly message: string;
  readonly since?: string | undefined;
  /** Whether this value has yet to be written to the resource's status. */
  readonly unwritten: boolean;
}

/** A restore point. It has no `command` if it cannot be restored now. */
export interface RestorePointView extends Omit<RestorePoint, "intent"> {
  readonly command?: string | undefined;
  /** Whether the operator recommends this point if the database is missing or lost. */
  readonly isAdvised?: boolean;
}

/** The source or the target of a transfer. */
export interface TransferEnd {
  /** A resource, as `namespace/name`, or a restore point. */
  readonly name: string;
  /** Its server, or the bucket. */
  readonly place: string;
}

/** A transfer that was accepted. */
export interface TransferView {
  readonly kind: TransferKind;
  readonly isScheduled: boolean;
  readonly source: TransferEnd;
  readonly target: TransferEnd;
  /** The states of the transfer machine that it passes, in order. For an aborted attempt, they begin with `aborting`. */
  readonly states: readonly string[];
  /** The current one of `states`, and when it was entered. */
  readonly state: string;
  readonly since: string;
  /** Set once it has ended. */
  readonly result?: TransferResult | undefined;
  /** How many attempts have failed. */
  readonly failures: number;
  /** The estimated share of the data that the target has, from 0 to 1. Unset if the Job's progress is unknown. */
  readonly progress?: number | undefined;
  /** How far the Job has come, what the transfer waits for, or its result. */
  readonly message?: string | undefined;
}

/** Response of `/api/databases/{namespace}/{name}`. */
export interface DatabaseDetail {
  readonly row: FleetRow;
  /** The innermost active state of the statechart, as a dotted path such as `Available.inSync`. */
  readonly activeState: string;
  readonly actor: ActorActivity;
  /** The open transfer or else the last one, and the scheduled backup or trial that is running. */
  readonly transfers?: readonly TransferView[];
  /** The data that the operator can put back, newest first. */
  readonly restorePoints?: Excerpt<RestorePointView>;
  /** Set if the database should get backups. */
  readonly backups?: BackupTimes | undefined;
  /** The resources whose databases are copies of this one, apart from the restore points. */
  readonly copiedTo?: Excerpt<FleetRow>;
  /** The connection Secrets that have been written. `user` is a name in `spec.users`, or absent for the main user. */
  readonly secrets: readonly {
    readonly name: string;
    readonly user?: string | undefined;
    readonly access: string;
  }[];
  readonly fields: readonly FieldComparison[];
  readonly conditions: readonly ConditionView[];
  readonly generation: number;
  readonly observedGeneration?: number | undefined;
  readonly deletionRequestedAt?: string | undefined;
  /** One sentence that says what deleting the resource does to its database. */
  readonly deletion: string;
  readonly policies: Readonly<Record<string, string>>;
  /** IDs of other databases whose tags also name this resource as their owner, such as restored copies. */
  readonly copies?: readonly string[] | undefined;
  /** Failed operations that will be retried. */
  readonly failures: readonly {
    readonly operation: string;
    readonly errorClass: string;
    readonly message: string;
    readonly attempts: number;
    readonly retryAt: string;
  }[];
  readonly cache: {
    readonly kind: "present" | "absent" | "none";
    /** When the operator sent the provider read whose result is cached. */
    readonly readAt?: string | undefined;
  };
  readonly history: HistoryAnswer;
}
