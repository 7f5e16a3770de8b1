/**
 * The names of the statechart's states, operations and condition reasons.
 *
 * @module
 */

/** The six top-level states; `status.state` holds one of them. */
export const TOP_STATES = ["Pending", "Creating", "Available", "Drifted", "Deleting", "Finalized"] as const;
/** The name of a top-level state. */
export type TopState = (typeof TOP_STATES)[number];

/** The operations that an actor runs, one at a time. The status writer runs `writeStatus`; the machine invokes the rest. */
export const OPERATIONS = [
  "addFinalizer",
  "readNamespace",
  "lookup",
  "adopt",
  "undelete",
  "rebuildRecord",
  "repoint",
  "create",
  "recordId",
  "finishCreate",
  "checkTransfer",
  "refuseTransfer",
  "acceptTransfer",
  "prepareTransfer",
  "watchJob",
  "stopWriters",
  "commitTransfer",
  "finishTransfer",
  "abortTransfer",
  "cleanUpTransfer",
  "purgeReplaced",
  "observe",
  "confirm",
  "modify",
  "recordPolicies",
  "recordSkips",
  "restrictAccess",
  "writeSecret",
  "setPassword",
  "disableLogin",
  "revokeUsers",
  "discard",
  "clearId",
  "recordIntent",
  "delete",
  "lock",
  "purge",
  "retain",
  "removeFinalizer",
  "writeStatus",
] as const;
/** The name of an operation. */
export type Operation = (typeof OPERATIONS)[number];

/** The operations that the Secret machine runs. */
export const SECRET_OPERATIONS = ["writeSecret", "setPassword", "disableLogin", "revokeUsers"] as const;
/** One of {@linkcode SECRET_OPERATIONS}. */
export type SecretOperation = (typeof SECRET_OPERATIONS)[number];

/** The operations that change nothing, and can therefore be canceled. */
export const READS: ReadonlySet<Operation> = new Set(["readNamespace", "lookup", "observe", "confirm"]);

/** The types of the conditions that the operator owns. */
export const CONDITION_TYPES = [
  "Ready",
  "Synced",
  "WithinQuota",
  "BackedUp",
  "Reconciling",
  "Stalled",
] as const;
/** A condition type that the operator owns. */
export type ConditionType = (typeof CONDITION_TYPES)[number];

/**
 * The condition reasons, and the condition types that use each.
 *
 * `Ready` reports whether the database is usable, `Synced` whether it matches the spec, and `WithinQuota`
 * whether its measured storage use is within `sizeGb`. `Reconciling` and `Stalled` copy their reason from
 * `Synced` or `Ready`.
 */
export const REASONS = {
  Available: ["Ready", "Synced"],
  Pending: ["Ready", "Synced"],
  Creating: ["Ready", "Synced"],
  Updating: ["Ready", "Synced"],
  Deleting: ["Ready", "Synced"],
  Paused: ["Ready", "Synced", "BackedUp"],
  ExternalMissing: ["Ready", "Synced"],
  MassAbsence: ["Ready", "Synced"],
  Throttled: ["Ready", "Synced"],
  ProviderUnavailable: ["Ready", "Synced"],
  Unauthorized: ["Ready", "Synced"],
  CredentialsMissing: ["Ready", "Synced"],
  ObserveFailed: ["Ready", "Synced"],
  CreateFailed: ["Ready", "Synced"],
  ProvisioningBlocked: ["Ready", "Synced"],
  ProvisioningFailed: ["Ready", "Synced"],
  CopyQueued: ["Ready", "Synced"],
  Copying: ["Ready", "Synced"],
  CopyFailed: ["Ready", "Synced"],
  Restoring: ["Ready", "Synced"],
  Moving: ["Ready", "Synced"],
  Recovering: ["Ready", "Synced"],
  AwaitingRecovery: ["Ready", "Synced"],
  BackingUp: ["Ready", "Synced"],
  DatabaseFailed: ["Ready", "Synced"],
  DatabaseStopped: ["Ready", "Synced"],
  StorageFull: ["Ready", "Synced"],
  ServerReadOnly: ["Ready"],
  UpdateFailed: ["Synced"],
  DeleteFailed: ["Ready", "Synced"],
  DeletionProtected: ["Ready", "Synced"],
  SnapshotFailed: ["Ready", "Synced"],
  ImmutableFieldChanged: ["Synced"],
  DriftNotRepairable: ["Synced"],
  DriftReported: ["Synced"],
  ImportIncomplete: ["Synced"],
  Conflict: ["Ready", "Synced"],
  DatabaseExists: ["Ready", "Synced"],
  InvalidSpec: ["Ready", "Synced"],
  ClassMissing: ["Ready", "Synced"],
  NotAllowed: ["Ready", "Synced"],
  SecretPending: ["Ready", "Synced"],
  SecretConflict: ["Ready", "Synced"],
  PasswordUnavailable: ["Ready", "Synced"],
  PasswordManaged: ["Ready", "Synced"],
  CrdOutdated: ["Ready", "Synced"],
  ActorFailed: ["Ready", "Synced"],
  WithinQuota: ["WithinQuota"],
  QuotaExceeded: ["WithinQuota"],
  BackedUp: ["BackedUp"],
  BackupPending: ["BackedUp"],
  BackupFailed: ["BackedUp"],
  BackupOverdue: ["BackedUp"],
  TrialFailed: ["BackedUp"],
  NotRestorable: ["BackedUp"],
  NeedsAdministrator: ["BackedUp"],
  BucketUnavailable: ["BackedUp"],
  BackupsDisabled: ["BackedUp"],
} as const satisfies Record<string, readonly ConditionType[]>;
/** A condition reason. */
export type Reason = keyof typeof REASONS;
