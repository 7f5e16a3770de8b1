/**
 * The schema of `ExternalDatabase`, from which its TypeScript types and CRD are generated. Run
 * `deno task generate` after changing it.
 *
 * Policies have no schema defaults, because their defaults depend on the class and on whether the database
 * was adopted.
 *
 * @module
 */
import * as z from "zod";
import {
  diskFullSchema,
  lastBackupSchema,
  latestBackupSchema,
  recoveryBlockSchema,
  scheduledFailureSchema,
} from "./backup_schema.ts";
import { PASSWORD_LABEL } from "./constants.ts";
import { restoreFromSchema } from "./copy.ts";
import { durationSchema, intervalSchema, POLL_INTERVAL } from "./duration_schema.ts";
import { DATABASE_NAME, ENGINE, ENGINE_VERSION, OBJECT_NAME, OPTIONAL_NAME, SECRET_KEY } from "./formats.ts";
import { restorePointsSchema } from "./point_schema.ts";
import { mapList, text } from "./rules.ts";
import { annotationsSchema, extraKeysSchema, labelsSchema } from "./secret_template.ts";
import { tagsSchema } from "./tags.ts";
import {
  copiedFromSchema,
  scheduledTransferSchema,
  sourceSchema,
  TRANSFER_LIMITS,
  transferHistoryEntrySchema,
  transferSchema,
} from "./transfer_schema.ts";
import { ACCESS_LEVELS, MAX_USERS, USER_NAME } from "./users.ts";

function secretRefSchema(suffix: string) {
  return z.object({
    name: text(253, OBJECT_NAME).optional()
      .describe(
        `Name of the Secret, in the resource's namespace. Default: the resource's name followed by ${suffix}.`,
      ),
    labels: labelsSchema.optional()
      .describe(
        "Up to 32 labels for the Secret. Keys that belong to the operator or Kubernetes are not allowed.",
      ),
    annotations: annotationsSchema.optional()
      .describe(
        "Up to 32 annotations for the Secret. Keys that belong to the operator or Kubernetes are not allowed.",
      ),
    extraKeys: extraKeysSchema.optional()
      .describe(
        "Up to 32 additional keys for the Secret. A value can refer to the Secret's standard keys as $(NAME). For example, DATABASE_URL: $(uri) copies the connection URI.",
      ),
  });
}

const passwordSecretRefSchema = z.object({
  name: text(253, OBJECT_NAME).describe(
    `Name of the Secret, in the resource's namespace. It must have the label ${PASSWORD_LABEL}: "true".`,
  ),
  key: text(253, SECRET_KEY).optional()
    .describe(
      "Key that holds the password, which has 1 to 255 printable ASCII characters. Default: password.",
    ),
});

const userSchema = z.object({
  name: text(30, USER_NAME)
    .describe("Unique name of the user in this resource."),
  username: text(63, DATABASE_NAME).optional()
    .describe("Name of the user's login on the server, with the same rules as spec.username."),
  access: z.enum(ACCESS_LEVELS).describe(
    "What the user can do, including in tables that are created later. Owner: everything that the main user can. ReadWrite: read and change data, but not the schema. ReadOnly: read data.",
  ),
  connectionLimit: z.int32().min(1).max(999999).optional().describe(
    "How many connections the user can have at once. It can lower the database's connectionLimit parameter for this user, and never raises it. Default: that parameter, or unlimited if it is not set.",
  ),
  secretRef: secretRefSchema("a hyphen and the user's name").optional()
    .describe("Options for the user's Secret, which has the same keys as the connection Secret."),
  passwordSecretRef: passwordSecretRefSchema.optional()
    .describe("Takes the user's password from a Secret of yours, as spec.passwordSecretRef does."),
});

/** An entry of `spec.users`. */
export type UserSpec = z.infer<typeof userSchema>;

/** The options for a connection Secret. */
export type SecretRef = NonNullable<UserSpec["secretRef"]>;

/** Schema of a resource's `spec`. */
export const specSchema = z.object({
  engine: text(63, ENGINE)
    .describe(
      "Database engine, such as postgres or mysql. If you change it after the database exists, the operator reports the change but does not apply it.",
    ),
  version: text(63, ENGINE_VERSION)
    .describe(
      "Engine version, such as 14.2. A prefix such as 14 matches any 14.x version. The operator never downgrades a database.",
    ),
  sizeGb: z.int32().min(1).max(65536)
    .describe(
      "Storage size in GiB. Cloud storage never shrinks. On a PostgreSQL or MySQL server, it is a quota that can be lowered.",
    ),
  databaseName: text(63, DATABASE_NAME).optional()
    .describe(
      "Name of the database on a PostgreSQL or MySQL server: up to 63 lowercase letters, digits, _ and -. On MySQL, it must start with the prefix in the class's parameters.prefix (db_ by default). A name that is taken is reported as a Conflict. If you change it after the database exists, the operator reports the change but does not apply it. Default: a generated name.",
    ),
  username: text(63, DATABASE_NAME).optional()
    .describe(
      "Name of the main user's login on a PostgreSQL or MySQL server. It must start with the class's parameters.usernamePrefix (db_ by default), and has at most 32 characters on MySQL. A name that is taken is reported as a Conflict. It is fixed once the login exists, and cannot be combined with rotation.overlap. Default: a generated name.",
    ),
  extensions: z.array(z.string().min(1).max(63)).max(32).optional()
    .describe(
      "Extensions to install on a PostgreSQL server, in this order. The class must list them in allowed.extensions. Removing an entry does not drop the extension.",
    ),
  parameters: z.record(z.string(), z.string().max(255)).meta({ maxProperties: 16 }).optional()
    .describe(
      "Overrides class parameters for this database, such as instanceClass on RDS. The class must list them in allowed.parameters. After you remove an entry, the database is compared with the class's value again.",
    ),
  tags: tagsSchema.optional()
    .describe(
      "Up to 16 tags for the database, on RDS only. The class's tags take precedence. The prefixes db.my.domain/, kubernetes.io/, aws: and rds: are reserved.",
    ),
  restoreFrom: restoreFromSchema.optional().describe(
    "Creates the database as a copy of another resource's database, or from a snapshot. If you change it after the database exists, the operator reports the change but does not apply it.",
  ),
  backupPolicy: z.enum(["Scheduled", "None"]).optional().describe(
    "Whether the database is backed up, if its class has spec.backups. Scheduled: at the class's interval, and on request. None: never, and all its backups expire. Default: Scheduled.",
  ),
  deletionPolicy: z.enum(["Delete", "Retain", "Snapshot"]).optional()
    .describe(
      "What happens to the database when this resource is deleted. Delete: delete it. The postgres and mysql providers lock it first, and drop it after recoveryWindow. Retain: keep it. Snapshot: take a final snapshot (see status.finalSnapshot), then delete it. Default: Retain for an adopted database. For a created database, the class default applies. If the class has none, the default is Snapshot on RDS and Delete elsewhere.",
    ),
  recoveryWindow: durationSchema.optional()
    .describe(
      "How long a deletion can be undone, such as 7d. The operator locks the database, and purges it after this time unless the resource is applied again. 0s drops it at once. A database that the operator did not create is locked, but never dropped. Only for the postgres and mysql providers. Default: the class default, else 7d.",
    ),
  deletionProtection: z.boolean().optional()
    .describe(
      "If true, the operator does not delete the database, regardless of deletionPolicy. Set it to false to let a blocked deletion continue. The value is also applied to the provider's deletion protection, if supported. If unset, the provider's setting is left unchanged.",
    ),
  managementPolicy: z.enum(["Full", "ObserveOnly"]).optional()
    .describe(
      "How much the operator manages. Full: create, update and delete the database. ObserveOnly: report the state of the database named by providerId, and never modify, tag or delete it. Default: Full.",
    ),
  driftPolicy: z.enum(["Repair", "Report"]).optional()
    .describe(
      "What to do when the database differs from the spec. Repair: update the database. Report: only report the difference. Connection limits are applied with either policy. Default: Report for an adopted database. For a created database, the class default, else Repair.",
    ),
  onMissing: z.enum(["Recreate", "Report"]).optional()
    .describe(
      "What to do when the database is deleted outside the operator. Recreate: create a new database, empty or from restoreFrom. Report: only report the loss. Default: Report if the database was adopted or restoreFrom is set. Otherwise, the class default. If the class has none, the default is Report on the postgres, mysql and aws-rds providers and Recreate elsewhere.",
    ),
  pollInterval: text(32, POLL_INTERVAL).optional()
    .describe(
      "The longest time between two checks for drift, from 10s to 24h. All databases of a class are also checked at the class's interval, so a longer value does not delay repairs; use driftPolicy to stop them. Ready becomes Unknown after three of these intervals without a successful check. Default: the class default, else the operator's --poll-interval flag.",
    ),
  className: text(253, OPTIONAL_NAME).optional()
    .describe(
      "Name of the ExternalDatabaseClass that decides where the database runs. If you change it after provisioning starts, the operator reports the change but does not apply it. If unset or empty, the default class is used.",
    ),
  providerId: z.string().min(1).max(253).optional()
    .describe(
      "ID of an existing database to adopt instead of creating one. On PostgreSQL and MySQL servers, it can also be the database's name, and on RDS, the instance's name or ARN. Changing it switches the resource to the new database and keeps the previous one. If this namespace did not create the database, an administrator must grant access in the class's spec.adoption.",
    ),
  connectionSecretRef: secretRefSchema("-connection").optional()
    .describe(
      "Requests a connection Secret with the keys type, provider, host, port, database, username, password and uri, and where they apply, jdbc-uri, direct-uri, owner, sslmode and ca.crt. The postgres, mysql and aws-rds providers create the Secret even if this field is unset.",
    ),
  passwordSecretRef: passwordSecretRefSchema.optional()
    .describe(
      "Takes the main user's password from a Secret of yours, instead of generating one. A new value there is a rotation. The operator never writes that Secret. It cannot be combined with rotation. Only for the postgres and mysql providers.",
    ),
  users: z.array(userSchema).max(MAX_USERS).meta(mapList("name")).optional()
    .describe(
      "Up to eight additional database users, each with its own connection Secret. Removing a user or changing its access disables its logins and ends its sessions, but drops no object. Only for the postgres and mysql providers.",
    ),
  rotation: z.object({
    interval: intervalSchema.optional().describe(
      "How often to rotate the password, such as 30d, measured from when the current password appeared in the Secret. At least 1s, and at least the class's allowed.minRotationInterval. If unset, the password is rotated only on request.",
    ),
    overlap: durationSchema.optional().describe(
      "How long the previous credentials keep working after the Secret gets new ones, such as 1h. If set, each rotation switches the Secret between two logins, so the username changes too, and the next rotation waits until the overlap ends. Only for the postgres and mysql providers. If unset, the previous password stops working at once.",
    ),
  }).optional().describe("When and how to rotate the passwords in the resource's Secrets."),
  paused: z.boolean().optional()
    .describe("If true, the operator makes no changes at the provider, even when this resource is deleted."),
});

/** One `metav1.Condition`. */
export const conditionSchema = z.object({
  type: z.string().min(1).max(316)
    .describe(
      "Type of the condition. Ready: the database can be used. Synced: the database matches the spec. WithinQuota: its data fits in sizeGb (only for providers that do not enforce the size). BackedUp: it has a recent backup (only if the class has backups). Reconciling: work is in progress. Stalled: user action is needed. The last two are present only while true.",
    ),
  status: z.enum(["True", "False", "Unknown"]).describe(
    "Status of the condition. Unknown if the operator cannot read the database.",
  ),
  observedGeneration: z.int32().min(0).optional()
    .describe("The metadata.generation that this condition was set for."),
  lastTransitionTime: z.string().meta({ format: "date-time" }).describe(
    "When the condition's status last changed.",
  ),
  reason: z.string().min(1).max(1024).describe("Machine-readable reason for the status, in CamelCase."),
  message: z.string().max(32768).describe("Human-readable explanation of the status."),
});

/** Schema of an entry in `status.internal.updateAttempts`. */
export const updateAttemptSchema = z.object({
  field: z.string().max(63).describe("The field being updated."),
  attempts: z.int32().min(0).describe("Number of updates sent for the desired value."),
  desired: z.string().max(63).describe(
    "The value that the updates request, or its checksum if it is long. When this value changes, the attempts count is reset.",
  ),
  lastAttemptTime: z.string().meta({ format: "date-time" }).describe("When the last update was sent."),
  failure: z.string().max(512).optional().describe(
    "What the provider logged about a disruptive update that it accepted but did not apply.",
  ),
});

const bindingSchema = z.object({
  name: z.string().max(253).describe("Name of the Secret."),
  id: z.string().max(253).optional().describe("ID of the database to which the password was applied."),
  revision: z.string().max(63).optional().describe(
    "Opaque ID of the password last applied to the database. The Secret has a matching annotation.",
  ),
  rotation: z.string().max(262144).optional().describe(
    "Last handled value of the db.my.domain/rotate-password annotation.",
  ),
  nextRotationTime: z.string().meta({ format: "date-time" }).optional().describe(
    "When the next rotation starts.",
  ),
  overlapEndTime: z.string().meta({ format: "date-time" }).optional().describe(
    "When the credentials from before the last rotation stop working. See spec.rotation.overlap.",
  ),
});

/** What the status records about a connection Secret. */
export type Binding = z.infer<typeof bindingSchema>;

const internalStatusSchema = z.object({
  resourceUid: z.string().max(253).optional().describe(
    "UID of the resource that recorded providerId. Set as soon as provisioning starts, after which the class cannot change. It differs from metadata.uid after a restore from a backup.",
  ),
  previousIdentifier: z.string().max(253).optional().describe(
    "The identifier before the database was last renamed.",
  ),
  resolvedProviderId: z.object({
    name: z.string().max(253).describe("The value of spec.providerId."),
    id: z.string().max(253).describe("ID of the database that had this name."),
  }).optional().describe(
    "The database ID that spec.providerId resolved to, if that field holds a name or ARN. The name is looked up only once, because another database could take the same name later. Under ObserveOnly, it is looked up again if the database is retired by a blue/green switchover or deleted.",
  ),
  supersededProviderId: z.string().max(253).optional().describe(
    "Set if spec.providerId names a database that an RDS blue/green switchover replaced. While spec.providerId has this value, the operator ignores it and manages the replacement.",
  ),
  firstProviderId: z.string().max(253).optional().describe(
    "ID that an imported database had before its first move or recovery.",
  ),
  repointingTo: z.string().max(253).optional().describe(
    "ID of the database that the resource is switching to after a change to spec.providerId.",
  ),
  server: z.string().max(64).optional().describe(
    "Identity of the server that was sent the create request. Set only until providerId is.",
  ),
  groupsWithoutRights: z.array(z.string().max(63)).max(2).optional().describe(
    "The roles of users whose lost rights have been reported in a Warning.",
  ),
  wasReady: z.boolean().optional().describe("True if the resource has ever been Ready."),
  observeOnly: z.boolean().optional().describe(
    "True if this resource has only observed the database and has never modified or tagged it.",
  ),
  deletingProviderId: z.string().max(253).optional().describe(
    "ID of the database being deleted. Recorded before the delete request is sent.",
  ),
  provisioningFailures: z.int32().min(0).optional().describe(
    "Number of consecutive databases that failed before becoming available.",
  ),
  sourceFirstId: z.string().max(253).optional().describe(
    "If copySource is an imported database, the ID that it had before any move or recovery.",
  ),
  copySource: sourceSchema.optional().describe(
    "The source of the copy in spec.restoreFrom.database. It is fixed before the database is created, so a retry never copies a different one. Unset if this resource took back a copy that already existed.",
  ),
  scheduledTransfer: scheduledTransferSchema.optional().describe(
    "The scheduled backup or trial that is running. Its result appears in the BackedUp condition.",
  ),
  canceledBackups: z.int32().min(1).optional().describe(
    "How often the scheduled backup that is due has given way to other work.",
  ),
  backupFailure: scheduledFailureSchema.optional().describe(
    "The scheduled backups that have failed in a row.",
  ),
  trialFailure: scheduledFailureSchema.optional().describe(
    "The trials in a row that ended without a result.",
  ),
  diskFull: diskFullSchema.optional().describe(
    "The trial that filled the server's disk. It is not repeated before the class's verifyInterval.",
  ),
  lastBackupAt: z.string().meta({ format: "date-time" }).optional().describe(
    "The time of the last backup, if the class no longer has backups.",
  ),
  lastBackup: lastBackupSchema.optional().describe(
    "The last backup of the database's timeline. While the bucket lacks it, no older one is chosen.",
  ),
  timeline: z.string().max(256).optional().describe("The database's tag db.my.domain/timeline."),
  recreateCount: z.int32().min(0).optional().describe(
    "Number of consecutive times that the database went missing and was recreated. A higher count delays the next recreation.",
  ),
  lastRecreateTime: z.string().meta({ format: "date-time" }).optional().describe(
    "When the operator last started to recreate a missing database.",
  ),
  updateAttempts: z.array(updateAttemptSchema).max(32).meta({
    "x-kubernetes-list-type": "map",
    "x-kubernetes-list-map-keys": ["field"],
  }).optional().describe("Updates that were sent to the provider and have not taken effect yet."),
  lastHandledConfirmation: z.string().max(262144).optional().describe(
    "Last handled value of the db.my.domain/confirm-absence annotation.",
  ),
  ignoresPredecessors: z.boolean().optional().describe(
    "Set if the resource started with an existing database. The databases of earlier resources are then neither reported nor kept for it.",
  ),
  skipped: z.string().max(256).optional().describe(
    "Checksums of the earlier databases that the resource has skipped. They stay skipped after the annotation db.my.domain/skip-database is removed.",
  ),
  rememberedPolicies: z.object({
    deletionPolicy: z.enum(["Snapshot", "Retain"]).optional().describe(
      "The safest default for spec.deletionPolicy that the class has had. Does not apply to an adopted database.",
    ),
    onMissing: z.enum(["Report"]).optional().describe(
      "Set if the default for spec.onMissing has ever been Report.",
    ),
    driftPolicy: specSchema.shape.driftPolicy.describe(
      "The default for spec.driftPolicy, if an earlier resource with this namespace and name set one for the database.",
    ),
    recoveryWindow: z.string().max(32).optional().describe(
      "The recovery window in effect. It is the longest that the class has allowed since spec.recoveryWindow last changed.",
    ),
    requestedRecoveryWindow: z.string().max(32).optional().describe(
      "The value of spec.recoveryWindow from which recoveryWindow was computed.",
    ),
  }).optional().describe(
    "Policies that the operator remembers, so that editing the class cannot weaken the protection of an existing database.",
  ),
});

/** Schema of a resource's `status`. */
export const statusSchema = z.object({
  state: z.enum(["Pending", "Creating", "Available", "Drifted", "Deleting", "Finalized"]).optional()
    .describe("Lifecycle state of the resource."),
  endpoint: z.string().max(1024).optional().describe("Address of the database, as host:port."),
  providerId: z.string().max(253).optional().describe("ID of the database at the provider."),
  identifier: z.string().max(253).optional().describe(
    "Name of the database at the provider, such as the RDS DB instance identifier. If a blue/green switchover gives this name to another database, the resource switches to that database.",
  ),
  policies: z.object({
    deletionPolicy: specSchema.shape.deletionPolicy.unwrap().describe(
      "What deleting this resource does to the database.",
    ),
    recoveryWindow: z.string().max(32).optional().describe(
      "How long a deletion can be undone. Set only if deletionPolicy is Delete and the provider can lock a database.",
    ),
    onMissing: specSchema.shape.onMissing.unwrap().describe(
      "What happens if the database is deleted outside the operator.",
    ),
    driftPolicy: specSchema.shape.driftPolicy.unwrap().describe(
      "What happens if the database differs from the spec.",
    ),
  }).optional().describe(
    "The policies in effect, from the spec, the class and the origin of the database. Unset while the operator cannot determine them.",
  ),
  transfer: transferSchema.optional().describe(
    "The progress of the current copy, restore or move, or the answer to the last request for one.",
  ),
  transferHistory: z.array(transferHistoryEntrySchema).max(TRANSFER_LIMITS.history).optional().describe(
    "The last five transfers that were accepted, newest first. Checks and refused requests are not listed.",
  ),
  restorePoints: restorePointsSchema.optional().describe(
    "The data that can be restored, oldest first: the latest backups, and what restores, moves and recoveries have taken out of service. Copies are separate resources.",
  ),
  lastBackupAt: z.string().meta({ format: "date-time" }).optional().describe(
    "When the last backup of this database began. Backups of an earlier database or of another timeline do not count. Unset if none is known.",
  ),
  copiedFrom: copiedFromSchema.optional().describe("The origin of the copy in spec.restoreFrom.database."),
  lostProviderId: z.string().max(253).optional().describe(
    "ID of the last database that went missing and was replaced by a new one.",
  ),
  recoveryPoint: z.string().max(63).optional().describe(
    "While the resource awaits a recovery, the restore point that kubectl edb recover uses. It always has the newest data.",
  ),
  recoveryProblem: z.string().max(1024).optional().describe(
    "While the resource awaits a recovery, why it has no recoveryPoint, and what to do.",
  ),
  recoveryBlock: recoveryBlockSchema.optional().describe(
    "Set instead of recoveryPoint if other clusters may have newer data, or the database's history has forked.",
  ),
  latestBackup: latestBackupSchema.optional().describe(
    "What backup/latest means. Unset if that is the last backup in restorePoints.",
  ),
  providerState: z.string().max(253).optional().describe(
    "State of the database as reported by the provider.",
  ),
  account: z.string().max(1024).optional().describe(
    "ID of the cloud account that holds the database. On PostgreSQL and MySQL servers, the provider's name.",
  ),
  className: z.string().max(253).optional().describe(
    "The ExternalDatabaseClass that manages the database. Set once provisioning starts.",
  ),
  incarnation: z.int32().min(1).optional().describe(
    "Sequence number of the current database, which increases each time it is recreated. Unset means 1.",
  ),
  adopted: z.boolean().optional().describe("True when the database was adopted rather than created."),
  finalSnapshot: z.string().max(63).optional().describe(
    "Name of the final snapshot taken before the database is deleted.",
  ),
  observedGeneration: z.int32().min(0).optional().describe(
    "The metadata.generation that the operator last reconciled, or 0 for a new resource.",
  ),
  observed: z.object({
    engine: z.string().max(253).optional().describe("Engine of the database."),
    version: z.string().max(253).optional().describe("Version that the database runs."),
    sizeGb: z.int32().optional().describe("Storage size in GiB."),
    parameters: specSchema.shape.parameters.describe(
      "The database's values of the parameters in spec.parameters.",
    ),
    passwordSecret: z.string().max(1024).optional().describe(
      "Where the provider keeps a password that it manages. On RDS, the ARN of a Secrets Manager secret.",
    ),
    used: z.string().max(32).optional().describe(
      "Used storage as a quantity, such as 11Mi. It is rounded up, and updated when it changes by a tenth or crosses sizeGb. Set only for providers that do not enforce sizeGb.",
    ),
    connections: z.object({
      limit: z.int32().optional().describe("The database's connectionLimit, which applies to each user."),
      main: z.int32().optional().describe("The main user's limit."),
      users: z.record(z.string(), z.int32()).meta({ maxProperties: MAX_USERS }).optional()
        .describe("The limits of spec.users, by name."),
    }).optional().describe(
      "How many connections each user of the database can have, if that is limited.",
    ),
    related: z.array(z.string().max(253)).max(10).optional().describe(
      "IDs of up to 10 other databases that carry this resource's tags, such as replicas and restored snapshots. The operator never modifies or deletes them.",
    ),
  }).optional().describe("Properties of the database as last reported by the provider."),
  binding: bindingSchema.optional().describe(
    "Reference to the connection Secret, following the Service Binding specification (servicebinding.io).",
  ),
  userBindings: z.array(
    bindingSchema.extend({ user: z.string().max(30).describe("The name in spec.users.") }),
  )
    .max(2 * MAX_USERS).optional()
    .describe(
      "References to the Secrets of spec.users. A removed user is listed until its access is revoked.",
    ),
  lastHandledReconcile: z.string().max(262144).optional().describe(
    "Last handled value of the db.my.domain/reconcile annotation.",
  ),
  conditions: z.array(conditionSchema).max(16).meta({
    "x-kubernetes-list-type": "map",
    "x-kubernetes-list-map-keys": ["type"],
  }).optional().describe(
    "Current conditions of the database. The dashboard explains each reason at /reasons. To wait for the database, use kubectl wait --for=condition=Ready.",
  ),
  internal: internalStatusSchema.optional().describe(
    "The operator's bookkeeping. These fields are unstable and can change in any release. Do not edit them or depend on them.",
  ),
});

/** `spec` of an ExternalDatabase. */
export type ExternalDatabaseSpec = z.infer<typeof specSchema>;
/** `status` of an ExternalDatabase. */
export type ExternalDatabaseStatus = z.infer<typeof statusSchema>;
/** `status.internal` of an ExternalDatabase. */
export type InternalStatus = z.infer<typeof internalStatusSchema>;
/** One condition in `status.conditions`. */
export type Condition = z.infer<typeof conditionSchema>;
/** The update attempts for one spec field. */
export type UpdateAttempt = z.infer<typeof updateAttemptSchema>;

/** The part of `metav1.ObjectMeta` that the operator reads. */
export interface ObjectMeta {
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly generation: number;
  readonly creationTimestamp?: string;
  readonly deletionTimestamp?: string | undefined;
  readonly finalizers?: readonly string[] | undefined;
  readonly annotations?: Readonly<Record<string, string>> | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** The size of the annotations that the client left out to save memory. The operator never stores this field. */
  readonly droppedAnnotationBytes?: number;
}

/** A stored resource. Its `spec` may predate the current schema; see `validateSpec`. */
export interface ExternalDatabase {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: ObjectMeta;
  readonly spec: ExternalDatabaseSpec;
  readonly status?: ExternalDatabaseStatus | undefined;
  /** Settings inherited from the class. The operator adds this field in memory and never stores it. */
  readonly class?:
    | {
      readonly name: string;
      readonly providerDeletionPolicy?: "Snapshot" | undefined;
      readonly providerOnMissing?: "Report" | undefined;
      /** The class's `allowed.recoveryWindow`. */
      readonly recoveryWindow?:
        | { readonly min?: string | undefined; readonly max?: string | undefined }
        | undefined;
      /** The class's `allowed.minRotationInterval`. */
      readonly minRotationInterval?: string | undefined;
      /** The deletion policies that the class allows. Absent if it allows all. */
      readonly deletionPolicies?: readonly string[] | undefined;
      /** The class's `allowed.parameters`. */
      readonly parameters?:
        | readonly { readonly name: string; readonly values?: readonly string[] | undefined }[]
        | undefined;
      readonly tags?: ExternalDatabaseSpec["tags"];
      readonly defaults?:
        | Pick<
          ExternalDatabaseSpec,
          "deletionPolicy" | "driftPolicy" | "onMissing" | "recoveryWindow"
        >
        | undefined;
    }
    | undefined;
}

/** Namespace and name. */
export interface ObjectKey {
  readonly namespace: string;
  readonly name: string;
}

/** Formats a key as `namespace/name`. */
export function keyText({ namespace, name }: ObjectKey): string {
  return `${namespace}/${name}`;
}
