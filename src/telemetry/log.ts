/**
 * The logging interface. `logger.ts` implements it.
 *
 * @module
 */

/** Log levels, in increasing severity. */
export type LogLevel = "debug" | "info" | "warn" | "error";

/** Identifies the kind of a log line. Alerts and tests match the code, because the wording can change. */
export type LogCode =
  | "AccessReviewFailed"
  | "ActorCrashed"
  | "BackupRemoved"
  | "BucketFailed"
  | "CertificateExpired"
  | "CertificateInvalid"
  | "CertificateReloaded"
  | "CircuitBreakerClosed"
  | "CircuitBreakerOpened"
  | "ClassCrdMissing"
  | "ClassCredentialsLoaded"
  | "ClassListFailed"
  | "ClassFinalizerFailed"
  | "ClassStatusFailed"
  | "ClassUnusable"
  | "CloudListening"
  | "CloudRequestFailed"
  | "ClusterIdentityFailed"
  | "ClusterRestored"
  | "CrdMissing"
  | "CrashReportFailed"
  | "DatabaseListFailed"
  | "LoginCheckFailed"
  | "DatabasePurged"
  | "DatabaseReplaced"
  | "DatabaseUnreadable"
  | "DefaultClassChanged"
  | "UnrecordedDatabaseDeleted"
  | "DemoApiRequestFailed"
  | "DemoCleanupFailed"
  | "DispatchFailed"
  | "DrainTimedOut"
  | "EventDropped"
  | "EventQueueFull"
  | "FinalStatusFailed"
  | "FinalizerRemovalUnconfirmed"
  | "FinalizerRemoved"
  | "HandlerFailed"
  | "HistoryFailed"
  | "HttpRequestFailed"
  | "InsecureTlsIgnored"
  | "LeaderElectionDisabled"
  | "LeaseAcquireFailed"
  | "LeaseAcquired"
  | "LeaseLost"
  | "LeaseReleaseFailed"
  | "LeaseRenewFailed"
  | "ListFailed"
  | "ListForbidden"
  | "Listed"
  | "MultipleDefaultClasses"
  | "NoClass"
  | "OperationFailed"
  | "OperatorConnecting"
  | "OperatorFailed"
  | "OperatorStarted"
  | "OperatorStopped"
  | "OperatorStopping"
  | "OrphanCheckFailed"
  | "OrphanFound"
  | "PossibleOrphan"
  | "ProviderCloseFailed"
  | "ProviderConnected"
  | "ProviderUnreachable"
  | "OldDatabaseOpen"
  | "PurgeBlocked"
  | "PurgeSuspended"
  | "PurgePostponed"
  | "ResourcesListed"
  | "RestoreCheckFailed"
  | "SecretCleanupFailed"
  | "ServerUnusable"
  | "SimulatedProvider"
  | "SlowCreateReportFailed"
  | "TokensWithoutTls"
  | "TombstoneCheckFailed"
  | "Transition"
  | "WatchFailed";

/** Structured fields of a log line. They must never contain a password, a token or a request header. */
export interface LogFields {
  readonly code?: LogCode;
  readonly [name: string]: string | number | boolean | null | undefined;
}

/** Writes one line per call. */
export interface Logger {
  log(level: LogLevel, message: string, fields?: LogFields): void;
}

/** Returns a logger that adds `common` to each line. */
export function withFields(log: Logger, common: LogFields): Logger {
  return { log: (level, message, fields) => log.log(level, message, { ...common, ...fields }) };
}

/** A logger that drops everything. */
export const silentLogger: Logger = { log: () => {} };
