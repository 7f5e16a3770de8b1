/**
 * Explains each condition reason. The dashboard and docs/reference/reasons.md use this text.
 *
 * @module
 */
import { OWN_FIELD_MANAGER } from "../../api/constants.ts";
import type { Reason } from "../vocabulary.ts";

/** Who must act to clear a condition. */
export type ActionOwner =
  /** No action is needed. */
  | "nobody"
  /** The condition clears automatically. */
  | "operator"
  /** The condition is unlikely to clear without user action. */
  | "user";

/** User documentation for a reason, in Markdown without links. */
export interface ReasonMeaning {
  readonly actionBy: ActionOwner;
  /** What the reason means. */
  readonly means: string;
  /** What the operator does automatically. */
  readonly operator: string;
  /** What the user should do. */
  readonly user: string;
  /** Example commands for a resource named `orders`. They can be pasted into any cluster, so none guesses a value or lifts a safeguard. */
  readonly commands?: readonly string[];
}

const RETAIN =
  `kubectl patch edb orders ${OWN_FIELD_MANAGER} --type=merge -p '{"spec":{"deletionPolicy":"Retain"}}'`;
const RECONCILE =
  `kubectl annotate edb orders ${OWN_FIELD_MANAGER} --overwrite db.my.domain/reconcile="$(date +%s)"`;
const ABANDON =
  `kubectl annotate edb orders ${OWN_FIELD_MANAGER} db.my.domain/abandon="$(kubectl get edb orders -o jsonpath={.metadata.uid})"`;

/** The documentation for every {@linkcode Reason}. */
export const REASON_MEANINGS: Readonly<Record<Reason, ReasonMeaning>> = {
  Available: {
    actionBy: "nobody",
    means:
      "On `Ready`, the provider reports that the database is available. On `Synced`, the database matches the spec.",
    operator: "Polls the database, and updates the status only if something changes.",
    user: "Nothing.",
  },
  Pending: {
    actionBy: "operator",
    means:
      "The operator is searching for the database, reading it for the first time or waiting to learn whether an earlier request created it. This reason also appears when the provider is busy or a Kubernetes write failed.",
    operator: "Continues automatically.",
    user: "Wait. If the condition persists, check its message.",
  },
  Creating: {
    actionBy: "operator",
    means: "The provider is provisioning the database.",
    operator: "Records the database ID and polls until the database is available.",
    user: "Wait.",
  },
  Updating: {
    actionBy: "operator",
    means: "An update is queued, in progress or waiting for the maintenance window.",
    operator:
      "Sends one update at a time and polls until it is applied. `Ready` is false only while the provider reports that the database is offline.",
    user: "Wait.",
  },
  Deleting: {
    actionBy: "operator",
    means:
      "Deletion is in progress. If `status.state` is `Finalized`, the operator has finished and other finalizers are holding the resource.",
    operator:
      "Removes the finalizer once the database is gone, is closed to its users until it is dropped, or is marked as retained, as with `deletionPolicy: Retain`.",
    user: "Wait.",
  },
  Paused: {
    actionBy: "nobody",
    means: "`spec.paused` is true, so the operator does not create, update or delete the database.",
    operator: "Keeps polling so that `Ready` stays accurate.",
    user: "Set `spec.paused` to false to resume.",
  },
  ExternalMissing: {
    actionBy: "user",
    means:
      "The database was not found, or is being deleted outside the operator. This reason also appears if you apply the saved manifest of a resource that `kubectl edb copy` created, after that copy's database was dropped. The operator does not copy the source again, because the source's data may have changed.",
    operator:
      "With `onMissing: Recreate`, waits for `--missing-grace-period` and then creates a new database, empty or from `spec.restoreFrom`. Creates nothing if `onMissing` is `Report`, if a clone such as a replica exists, or if the data from before an earlier restore still exists.",
    user:
      "To get the data back, first make sure that `spec.onMissing` is `Report`. On a PostgreSQL server, run the restore command in the message, or choose another restore point from `kubectl edb status`. Without a restore point, restore a backup, and set `spec.providerId` to the restored database. Only if the data is not needed, set `spec.onMissing` to `Recreate` for an empty database.",
  },
  MassAbsence: {
    actionBy: "user",
    means:
      "Many databases of the class disappeared at once. The usual cause is a server that was restored from an old backup, or credentials for the wrong cloud account or region.",
    operator: "Does not recreate the missing databases or remove their resources' finalizers.",
    user:
      "Ask an administrator to check the class's servers, or its cloud account and region. If the databases no longer exist, set the `db.my.domain/confirm-absence` annotation to a new value on each resource.",
  },
  Throttled: {
    actionBy: "operator",
    means: "The provider is rate limiting the operator's calls.",
    operator:
      "Waits as long as the provider requests, then sends the most urgent requests first. `Ready` does not change.",
    user:
      "If the condition persists, ask an administrator to raise the provider's rate limit, lower `--rate` or increase `--poll-interval`.",
  },
  ProviderUnavailable: {
    actionBy: "operator",
    means:
      "The operator cannot reach the server or the cloud, or cannot verify that it is the right one. The database may still be healthy, and the status keeps its endpoint.",
    operator: "Retries with a backoff of up to 30 seconds.",
    user: "If the condition persists, check the provider's health and the operator's network access to it.",
  },
  Unauthorized: {
    actionBy: "user",
    means: "The provider rejected the operator's credentials.",
    operator: "Reloads the credentials and retries as soon as they change.",
    user: "Ask an administrator to update the credentials or their permissions. No restart is needed.",
  },
  CredentialsMissing: {
    actionBy: "user",
    means: "The operator has no usable credentials. The class's Secret is missing, unreadable or malformed.",
    operator: "Retries as soon as the Secret changes. Existing databases keep working.",
    user: "Ask an administrator to create or correct the Secret. No restart is needed.",
  },
  ObserveFailed: {
    actionBy: "user",
    means:
      "At least two consecutive polls failed, the provider returned invalid data, or the database is in an unrecognized state such as `rebooting`.",
    operator: "Keeps polling and does not update the database.",
    user: "Check the database at the provider.",
  },
  CreateFailed: {
    actionBy: "user",
    means:
      "A request to create or adopt the database was rejected or got no response, or the provider reports an existing database that the operator cannot find.",
    operator:
      "Retries a rejected request with a backoff of 15 seconds to 10 minutes. After a lost response, looks up the database first to avoid a duplicate.",
    user: "Fix the problem in the message. Editing the spec triggers an immediate retry.",
    commands: [`kubectl edit edb orders ${OWN_FIELD_MANAGER}`, RECONCILE],
  },
  ProvisioningBlocked: {
    actionBy: "user",
    means: "The new database is not usable yet, for example because an extension needs a superuser.",
    operator: "Withholds the connection Secret and checks again.",
    user: "Ask an administrator to apply the fix in the message.",
  },
  ProvisioningFailed: {
    actionBy: "user",
    means: "A database failed before it was ever available.",
    operator: "Deletes and recreates the database. Stops after three consecutive failures.",
    user:
      "Find the cause at the provider. To retry, edit the spec or set the `db.my.domain/reconcile` annotation.",
    commands: [RECONCILE],
  },
  CopyQueued: {
    actionBy: "operator",
    means:
      "Other copies, backups, restores, moves or recoveries are using the source's server or the new database's server, so this copy must wait.",
    operator: "Starts the copy when the servers have room for another Job.",
    user: "Wait.",
  },
  Copying: {
    actionBy: "operator",
    means:
      "A Job is filling the new database from `spec.restoreFrom.database`. The message shows its progress.",
    operator: "Writes the connection Secrets once the copy is complete.",
    user: "Wait.",
  },
  Restoring: {
    actionBy: "operator",
    means:
      "`kubectl edb restore` is replacing the data. The message shows its progress, and `status.transfer` its result.",
    operator: "Fills a temporary database while the live database stays available, and then swaps the two.",
    user: "Wait. To cancel the restore before the databases are swapped, run `kubectl edb cancel NAME`.",
  },
  Moving: {
    actionBy: "operator",
    means:
      "`kubectl edb move` is moving the database to another server. The message shows its progress, and `status.transfer` its result.",
    operator:
      "Once the move's Job is running, disables the database's logins, copies the data, and then writes the new address to the Secrets.",
    user: "Wait. To cancel the move before it switches to the new server, run `kubectl edb cancel NAME`.",
  },
  Recovering: {
    actionBy: "operator",
    means:
      "`kubectl edb restore` or `kubectl edb recover` is rebuilding a lost database. The message shows its progress, and `status.transfer` its result.",
    operator:
      "Loads the backup or other restore point, gives the users the passwords that their connection Secrets already have, and writes the new address to the Secrets.",
    user: "Wait. To cancel the recovery, run `kubectl edb cancel NAME`.",
  },
  AwaitingRecovery: {
    actionBy: "user",
    means:
      "The database's PostgreSQL server was removed from the class, or a different server answers at its address. A new resource also reports this reason if the bucket has backups under its namespace and name, but their database is on none of the class's servers.",
    operator:
      "Creates nothing, so that the application does not start on an empty database. It never starts a recovery by itself.",
    user:
      'If the server still exists, ask an administrator to add it to the class again. If it is lost, run the restore command in the message, or ask an administrator to run `kubectl edb recover CLASS`. To start a new resource with an empty database instead, follow the message\'s link to "Skipping data".',
  },
  CopyFailed: {
    actionBy: "user",
    means:
      "An attempt to copy the database in `spec.restoreFrom.database` failed. The message has the last error. The source is unchanged.",
    operator:
      "Empties the new database and tries again, up to five times in all, unless a person must fix the cause, such as a full disk. Writes no connection Secret.",
    user:
      "Fix the cause in the message. To retry after the last attempt, edit the spec or set the `db.my.domain/reconcile` annotation.",
    commands: [RECONCILE],
  },
  BackingUp: {
    actionBy: "operator",
    means:
      "`kubectl edb backup` is taking a backup, or a scheduled backup is being stopped so that other work can start.",
    operator: "Dumps the database to the class's bucket. Applications keep running.",
    user: "Wait.",
  },
  DatabaseFailed: {
    actionBy: "user",
    means:
      "The provider reports that the database has failed. It may hold data, so the operator does not replace it.",
    operator: "Keeps polling and never replaces the database.",
    user: "Repair or restore the database at the provider. The status updates automatically.",
  },
  DatabaseStopped: {
    actionBy: "user",
    means: "The database is stopped or stopping.",
    operator: "Keeps polling, and never starts, updates or replaces the database.",
    user: "Start the database at the provider. The status updates automatically.",
  },
  StorageFull: {
    actionBy: "user",
    means: "The database has run out of storage and may refuse writes and connections.",
    operator: "Keeps polling and still applies changes to the spec.",
    user: "Set `spec.sizeGb` above `status.observed.sizeGb`.",
  },
  ServerReadOnly: {
    actionBy: "user",
    means: "The PostgreSQL server is read-only by default, so applications cannot write.",
    operator:
      "Creates no database on the read-only server, and loads no data there. Still backs up, copies, moves and deletes the database, and changes passwords.",
    user: "Ask an administrator to follow the message. The status updates automatically.",
  },
  UpdateFailed: {
    actionBy: "user",
    means: "An update was rejected or got no response.",
    operator:
      "Retries a rejected request with a backoff of 15 seconds to 10 minutes. After a lost response, first checks whether the update was applied.",
    user: "Fix the problem in the message. Editing the spec triggers an immediate retry.",
    commands: [`kubectl edit edb orders ${OWN_FIELD_MANAGER}`],
  },
  DeleteFailed: {
    actionBy: "user",
    means:
      "The provider rejected a request to delete or retain the database, or accepted a delete without performing it.",
    operator: "Retries with a backoff of up to 10 minutes.",
    user:
      "Fix the problem in the message. As a last resort, set the `db.my.domain/abandon` annotation to remove the resource and keep the database.",
    commands: [ABANDON],
  },
  DeletionProtected: {
    actionBy: "user",
    means:
      "The resource is being deleted, but deletion protection is enabled in the spec or at the provider.",
    operator:
      "Does not delete the database while `spec.deletionProtection` is true. If protection is enabled only at the provider, retries the delete with backoff.",
    user:
      "To keep the database, set `spec.deletionPolicy` to `Retain`. Only if nobody needs its data, disable the protection. You can edit the spec while the resource is terminating.",
    commands: [RETAIN],
  },
  SnapshotFailed: {
    actionBy: "user",
    means: "The final snapshot failed, so the database was not deleted.",
    operator: "Retries with backoff, and never deletes the database without the snapshot.",
    user: "Fix the cause at the provider, or choose another deletion policy.",
    commands: [RETAIN],
  },
  ImmutableFieldChanged: {
    actionBy: "user",
    means:
      "The spec differs from the existing database in a field that is fixed at creation, such as `engine`, `databaseName`, `username` or `restoreFrom`.",
    operator: "Applies no changes except to deletion protection.",
    user: "Revert the field, or create a separate resource.",
  },
  DriftNotRepairable: {
    actionBy: "user",
    means:
      "The spec asks for a downgrade, a MySQL database has another encoding or collation than the spec, or the provider accepted an update but did not apply it. The operator tries an update three times, but only once if it interrupts service, as a version upgrade does.",
    operator:
      "Retries an update that had no effect after 4 hours, unless the update interrupts service. Never downgrades a database.",
    user: "Edit the spec to match the database, or set the `db.my.domain/reconcile` annotation to retry now.",
    commands: [RECONCILE],
  },
  DriftReported: {
    actionBy: "user",
    means:
      "The database differs from the spec, and either `driftPolicy` is `Report` or `managementPolicy` is `ObserveOnly`. This reason also appears if the database differs from a class parameter that the operator may not repair, or if a reboot or a change that someone else requested is pending.",
    operator: "Reports the differences and leaves them in place.",
    user:
      "Edit the spec to match the database, or allow repairs with `driftPolicy: Repair` and `managementPolicy: Full`. If a class parameter differs, ask an administrator.",
  },
  Conflict: {
    actionBy: "user",
    means:
      "The resource cannot use the database or snapshot that it asks for. For example, another resource or cluster owns it, a chosen database name or username is taken, or the credentials are for the wrong cloud account. This reason also appears if the spec and status name different databases or classes. It appears too if the status has no database ID, and the operator cannot tell the resource's database from a replica or other clone with the same tags.",
    operator: "Changes nothing and rechecks periodically.",
    user:
      "Follow the condition's message. To adopt, observe or restore a database that your namespace did not create, ask an administrator to list it in `spec.adoption` of the class.",
  },
  DatabaseExists: {
    actionBy: "user",
    means:
      "An earlier resource with the same name or Secret name left a database. You may want its data, but the operator cannot automatically reuse that database for this resource. For example, the namespace was re-created, this resource's spec names another engine, or the database has moved to a server that the class does not list. If this resource is Ready, it is using a new database, which the operator created before it discovered the earlier one.",
    operator:
      "Creates nothing, so that the application does not start on an empty database. Does not drop the database that an earlier resource left, even if its recovery window ends.",
    user:
      "Follow the message. If the namespace or cluster was re-created, ask an administrator to set the class's `spec.recovery`. If several databases match, or you renamed the resource, select the database with `spec.providerId`. To do without the earlier data, follow the message's link to \"Skipping data\".",
  },
  ImportIncomplete: {
    actionBy: "user",
    means:
      "An imported database is open to every tenant on the server, or the login in its Secret cannot use or alter objects that other roles own. This reason also appears until the operator can check for both problems.",
    operator:
      "Keeps managing the database, and checks again after each poll. It does not itself correct the imported database's grants or object owners.",
    user: "Ask an administrator to run the statements in the message, or to follow the guide that it names.",
  },
  InvalidSpec: {
    actionBy: "user",
    means: "The spec has an invalid value, or a field, value or policy that the provider does not support.",
    operator:
      "Keeps polling, but does not create or update the database. Deletion still works if the policies are valid.",
    user: "Fix the field named in the message.",
    commands: [`kubectl edit edb orders ${OWN_FIELD_MANAGER}`],
  },
  ClassMissing: {
    actionBy: "user",
    means:
      "The resource's class is missing or invalid, or belongs to another operator. This reason also appears until the operator has listed the classes.",
    operator: "Does not create, update or delete the database until the class is available.",
    user:
      "Check `spec.className`, or ask an administrator to create or fix the class. As a last resort, set the `db.my.domain/abandon` annotation to remove a terminating resource and keep the database.",
    commands: [ABANDON],
  },
  NotAllowed: {
    actionBy: "user",
    means:
      "The class does not allow what the spec asks for, or the source in `spec.restoreFrom.database` cannot be copied.",
    operator:
      "Does not create or update the database. An existing database keeps running. If only `recoveryWindow` or `rotation.interval` is out of range, the operator works as usual with the nearest allowed value. A user beyond `allowed.maxUsers` gets no login or Secret, and blocks nothing else.",
    user: "Follow the message: edit the spec, or ask an administrator to change the class.",
    commands: [`kubectl edit edb orders ${OWN_FIELD_MANAGER}`],
  },
  SecretPending: {
    actionBy: "operator",
    means: "The connection Secret is not up to date, or its password has not been applied to the database.",
    operator:
      "Saves a new password, sets it on the database, and then writes it to the connection Secret. Retries any step that fails.",
    user:
      "Wait. If Kubernetes forbids the write, grant the operator permission to manage Secrets in the namespace.",
  },
  SecretConflict: {
    actionBy: "user",
    means:
      "The operator cannot keep a connection Secret up to date. The name is taken by a Secret that the resource does not own, the Secret is immutable, or another writer keeps changing it.",
    operator:
      "Leaves the Secret unchanged and checks it again within 20 seconds. If something else keeps changing the Secret, undoes those changes at intervals that grow to 5 minutes.",
    user:
      "Choose another name in `spec.connectionSecretRef.name` or the user's `secretRef.name`, or delete an unrelated Secret so that the operator can create it. If you are renaming the resource that owns the Secret, follow the guide that the message names, and set that resource's `deletionPolicy` to `Retain` before you delete it. If another controller provides the password, let it write its own Secret, and name that Secret in `passwordSecretRef`.",
  },
  PasswordUnavailable: {
    actionBy: "user",
    means:
      "The Secret in a `passwordSecretRef` is missing, lacks its label or key, or holds a password that is invalid or shorter than the class's `allowed.minPasswordLength`.",
    operator: "Generates no password. A new login waits, and an existing login keeps its password.",
    user: "Create or correct the Secret that `passwordSecretRef` names, as the message says.",
  },
  PasswordManaged: {
    actionBy: "user",
    means:
      "The provider manages the password, for example in its own secret store, although the operator is expected to set it.",
    operator:
      "Removes the default connection Secret, whose password no longer works, and shows the provider's secret in `status.observed.passwordSecret`.",
    user:
      "Ask an administrator to turn password management off for the database, or to set `managedMasterPassword` in the class.",
  },
  CrdOutdated: {
    actionBy: "user",
    means: "The API server dropped a status field, because the installed CRD is older than the operator.",
    operator:
      "Postpones any step that must save a status field that the installed CRD lacks, such as the progress of a restore. Tries to write the status again every 30 seconds.",
    user: "Ask an administrator to apply the CRDs of the operator's version. No restart is needed.",
  },
  ActorFailed: {
    actionBy: "user",
    means: "The operator hit a bug while reconciling this resource.",
    operator:
      "Restarts reconciliation of this resource with a backoff of 1 to 60 seconds. Other resources are not affected.",
    user: "File a bug report with the operator's log lines for this resource.",
  },
  WithinQuota: {
    actionBy: "nobody",
    means: "The database uses no more storage than `spec.sizeGb`.",
    operator: "Measures storage use on every poll.",
    user: "Nothing.",
  },
  QuotaExceeded: {
    actionBy: "user",
    means:
      "The database uses more storage than `spec.sizeGb`. The quota is not enforced, so the database keeps working.",
    operator: "Sets this condition and emits one Event.",
    user: "Increase `spec.sizeGb` or remove data.",
  },
  BackedUp: {
    actionBy: "nobody",
    means:
      "The database has a recent backup in its class's bucket. The message says what the operator has checked by restoring a backup into a temporary database.",
    operator:
      "Takes the next backup after the class's interval, and runs a trial restore after each `verifyInterval`.",
    user: "Nothing.",
  },
  BackupPending: {
    actionBy: "operator",
    means: "The database has no backup yet.",
    operator: "Takes a backup when the database is available and its server has room for another Job.",
    user: "Wait.",
  },
  BackupFailed: {
    actionBy: "user",
    means: "The last scheduled backup failed. The message has the cause.",
    operator:
      "Tries again with a backoff of up to an hour, and keeps the newest backup and the newest that passed a trial restore.",
    user: "Correct the cause that the condition's message gives.",
  },
  BackupOverdue: {
    actionBy: "user",
    means: "The last backup is older than twice the class's backup interval, although no backup has failed.",
    operator: "Takes a backup when the database is available and its server has room for another Job.",
    user:
      "Check `Ready`. If it is True, ask an administrator whether the server has more to back up than it can finish within the class's backup interval.",
  },
  TrialFailed: {
    actionBy: "user",
    means:
      "A trial restore, which tests a backup by loading it into a temporary database, failed. The message has the cause.",
    operator:
      "Keeps the newest backup that passed a trial restore, and tests each new backup until one loads.",
    user: "Correct the cause in the live database, and take another backup.",
  },
  NotRestorable: {
    actionBy: "user",
    means:
      "The last backup is complete, but the class cannot restore it. For example, the backup needs an extension from a template database, and the class has no such template.",
    operator: "Goes on taking backups, and repeats the trial restore of the last backup.",
    user: "Ask an administrator to follow the message.",
  },
  NeedsAdministrator: {
    actionBy: "user",
    means:
      "The last backup is complete, but only an administrator can bring all of it back. It has objects that the owner cannot create, such as a foreign server, or rows in an extension's tables that the owner cannot fill.",
    operator:
      "Goes on taking backups. If the class's template supplies the extension, the operator also tests and restores them, without those rows. Otherwise, it does neither.",
    user:
      "Ask an administrator to follow the message. If you need objects that the owner cannot create, the administrator must load the backup by hand.",
  },
  BucketUnavailable: {
    actionBy: "user",
    means: "The class's bucket cannot be reached, or refuses the operator. The database keeps working.",
    operator: "Tests the bucket again with a backoff, and then takes the backups that are due.",
    user: "Ask an administrator to check the class's `BackupsReady` condition.",
  },
  BackupsDisabled: {
    actionBy: "nobody",
    means: "The resource is `ObserveOnly`, its `backupPolicy` is `None`, or its class no longer has backups.",
    operator: "Takes no backups. With `backupPolicy: None`, all earlier backups expire.",
    user: "If the data matters, make the change that the message names.",
  },
};
