/**
 * The schema of `ExternalDatabaseClass`, from which its TypeScript types and CRD are generated.
 *
 * @module
 */
import * as z from "zod";
import { classBackupsSchema, classBackupsStatusSchema, classSecretRefSchema } from "./backup_schema.ts";
import {
  BACKUP_RULES,
  COPY_GRANT_RULES,
  providerRules,
  type ProviderSummary,
  RECOVERY_WINDOW_RANGE,
  SELECTOR_RULES,
  SIZE_RANGE,
} from "./class_rules.ts";
import { MAX_HELD } from "./constants.ts";
import { durationSchema } from "./duration_schema.ts";
import { ENGINE, ENGINE_VERSION, NAMESPACE } from "./formats.ts";
import { eachItem, mapList, text, withRules } from "./rules.ts";
import { conditionSchema, type ObjectMeta, specSchema } from "./schema.ts";
import { tagsSchema } from "./tags.ts";
import { MAX_USERS } from "./users.ts";

const { deletionPolicy, driftPolicy, onMissing, pollInterval } = specSchema.shape;

const labelSelectorSchema = z.object({
  matchLabels: z.record(z.string(), z.string().max(63)).meta({ maxProperties: 64 }).optional().describe(
    "Labels that the namespace must have.",
  ),
  matchExpressions: z.array(z.object({
    key: z.string().min(1).max(317).describe("Label key."),
    operator: z.enum(["In", "NotIn", "Exists", "DoesNotExist"]).describe(
      "How to test the label. In and NotIn compare it with the values list. Exists and DoesNotExist check only whether it is set.",
    ),
    values: z.array(z.string().max(63)).max(256).optional().describe("Label values, for In and NotIn."),
  })).max(64).optional().describe("Requirements that the namespace's labels must all meet."),
});

const adoptionGrantSchema = z.object({
  namespace: text(63, { cel: NAMESPACE.cel, message: NAMESPACE.message }).describe(
    "Namespace whose resources may adopt or observe the databases, and restore the snapshots, that this entry selects.",
  ),
  providerIds: z.array(z.string().min(1).max(253)).max(256).meta({ "x-kubernetes-list-type": "set" })
    .describe(
      "IDs of the databases that the namespace may adopt or observe, and names of the snapshots that it may restore. To import a database on a PostgreSQL or MySQL server, you can give its name, such as legacy. A database that the operator created needs its full ID.",
    ),
});

const copyGrantSchema = z.object({
  namespace: z.string().min(1).max(63).describe("Namespace of the resources that may be copied."),
  names: z.array(z.string().min(1).max(253)).max(256).optional()
    .describe("Names of the resources that may be copied. Default: all in the namespace."),
  targetNamespaceSelector: labelSelectorSchema.describe(
    "Selects the namespaces that may receive a copy, and so read all of its data. It must not be empty.",
  ),
});

/** Makes a list always exist, so that a JSON patch can append to it without replacing other teams' entries. */
const APPENDABLE = { default: [] };

/** Schema of a class's `spec`, without the parts that {@linkcode classSpecSchemaFor} adds. */
const classSpecSchema = z.object({
  provider: z.string(),
  parameters: z.record(z.string(), z.string().max(4096)).meta({ maxProperties: 64 }).optional()
    .describe(
      "Provider-specific settings, such as url for http or region for aws-rds. The Accepted condition reports invalid parameters.",
    ),
  credentialsSecretRef: classSecretRefSchema.optional(),
  backups: withRules(classBackupsSchema, ...BACKUP_RULES).optional().describe(
    "Backs up every database of this class to a bucket, for postgres only. The BackupsReady condition reports problems with the bucket.",
  ),
  allowed: z.object({
    namespaceSelector: withRules(labelSelectorSchema, ...SELECTOR_RULES).optional().describe(
      "Selects the namespaces that may use this class. Default: all namespaces.",
    ),
    deletionPolicies: z.array(deletionPolicy.unwrap()).min(1).max(3).optional().describe(
      "Deletion policies that a resource may set. If a resource that sets any other policy is deleted, the deletion waits until its policy is allowed. Default: all policies.",
    ),
    engines: withRules(z.array(z.string().min(1).max(63)).max(32), eachItem(ENGINE)).optional()
      .describe("Allowed engines. Default: all engines that the provider supports."),
    versions: withRules(z.array(z.string().min(1).max(63)).max(64), eachItem(ENGINE_VERSION)).optional()
      .describe("Allowed versions. Each entry is a prefix, so 16 allows 16.2. Default: all versions."),
    extensions: z.array(z.string().min(1).max(63)).max(128).optional()
      .describe("PostgreSQL extensions that a resource may request. Default: none."),
    parameters: z.array(z.object({
      name: z.string().min(1).max(63).describe(
        "Name of a parameter that the provider supports per database.",
      ),
      values: z.array(z.string().max(255)).min(1).max(64).optional()
        .describe("Values that a resource may set. Default: any valid value."),
    })).max(16).meta(mapList("name")).optional()
      .describe("Parameters that a resource may override in spec.parameters. Default: none."),
    sizeGb: withRules(
      z.object({
        min: z.int32().min(1).max(65536).optional().describe("Minimum size in GiB."),
        max: z.int32().min(1).max(65536).optional().describe("Maximum size in GiB."),
      }),
      SIZE_RANGE,
    ).optional().describe("Allowed range of storage sizes."),
    maxUsers: z.int().min(0).max(MAX_USERS).optional().describe(
      "Most additional users (spec.users) of each database. A user beyond this number gets no login or Secret, and its resource reports NotAllowed. Users that a database already has keep working. Default: 8.",
    ),
    minPasswordLength: z.int().min(1).max(255).optional().describe(
      "Fewest characters of a password in a passwordSecretRef. A shorter one is not applied, and its resource reports PasswordUnavailable. The server gets only a hash, so its own password policy does not apply. Default: no minimum.",
    ),
    minRotationInterval: durationSchema.optional().describe(
      "Shortest rotation.interval. A resource that sets a shorter one reports NotAllowed, and rotates at this interval. Default: 1h.",
    ),
    recoveryWindow: withRules(
      z.object({
        min: durationSchema.optional().describe("Shortest window. Default: 0s."),
        max: durationSchema.optional().describe(
          "Longest window. Default: 30d, or defaults.recoveryWindow if that is longer.",
        ),
      }),
      RECOVERY_WINDOW_RANGE,
    ).optional().describe(
      "Allowed range of recoveryWindow. A resource outside it reports NotAllowed, and the nearest allowed value applies.",
    ),
  }).optional().describe(
    "Limits on the resources that use this class. A resource that exceeds them reports the reason NotAllowed, and its database is not created or changed.",
  ),
  tags: tagsSchema.optional().describe(
    "Up to 16 tags for every database of this class, for aws-rds only. They override a resource's tags with the same key.",
  ),
  recovery: z.object({
    namespaceMatch: z.enum(["UID", "Name"]).optional().describe(
      "Whether a namespace that is deleted and created again gets its databases back. UID: no, it counts as another tenant. Name: yes, it gets the locked and retained databases and the snapshots. Do not use Name if another team could reuse a namespace's name, or if re-created namespaces should start empty, as in CI. Default: UID.",
    ),
    previousClusters: z.array(z.string().min(1).max(256)).max(64).meta({ "x-kubernetes-list-type": "set" })
      .optional().describe(
        "IDs of lost clusters that this one replaces. Add an ID only if that cluster no longer exists. Otherwise, this cluster takes databases that are still in use. List a lost cluster even if this one has the same ID. The lost clusters' databases and snapshots return to the namespaces of the same name, and their locked databases are purged. Remove an entry once its databases are back or, if that cluster took backups, when you remove its folder from the bucket.",
      ),
  }).optional().describe(
    "Lets a re-created namespace, or a cluster that replaces a lost one, get the earlier databases back.",
  ),
  adoption: z.array(adoptionGrantSchema).max(256).meta({ ...mapList("namespace"), ...APPENDABLE }).optional()
    .describe(
      "Each entry grants one namespace permission to adopt, observe or restore databases that it did not create. A namespace can have one entry. A database that another resource in this cluster still owns cannot be adopted or observed.",
    ),
  copyGrants: withRules(z.array(copyGrantSchema).max(256), ...COPY_GRANT_RULES).meta(APPENDABLE).optional()
    .describe(
      "Each entry lets other namespaces copy databases of this class with spec.restoreFrom.database. It gives them no other access.",
    ),
  defaults: z.object({
    deletionPolicy: deletionPolicy.describe(
      "Default deletionPolicy. Does not apply to adopted databases.",
    ),
    driftPolicy: driftPolicy.describe(
      "Default driftPolicy for databases that the operator creates. Adopted databases default to Report.",
    ),
    onMissing: onMissing.describe(
      "Default onMissing policy. Does not apply to adopted or restored databases.",
    ),
    recoveryWindow: durationSchema.optional().describe(
      "Default recoveryWindow, for the postgres and mysql providers. Default: 7d.",
    ),
    pollInterval: pollInterval.describe(
      "How often to poll the databases of this class, from 10s to 24h. Default: the operator's --poll-interval flag.",
    ),
  }).optional().describe("Defaults for fields that a resource does not set."),
  rateLimit: z.object({
    concurrency: z.int32().min(1).max(4096).optional()
      .describe("Maximum number of concurrent provider calls. Default: the operator's --concurrency flag."),
    perSecond: z.int32().min(1).max(100000).optional()
      .describe("Maximum provider calls per second. Default: the operator's --rate flag."),
  }).optional().describe("Limits on calls to this class's provider."),
});

/** Returns the schema of a class's `spec` for an operator that has these providers. */
export function classSpecSchemaFor(providers: readonly ProviderSummary[]) {
  const keys = providers.flatMap(({ name, secretKeys }) => secretKeys ? `For ${name}: ${secretKeys}.` : []);
  const schema = classSpecSchema.extend({
    provider: withRules(z.enum(providers.map(({ name }) => name)), {
      cel: () => "!oldSelf.hasValue()",
      message: "provider is immutable; create a new class to use a different provider",
    }).describe("Provider that hosts the databases. Immutable."),
    credentialsSecretRef: classSpecSchema.shape.credentialsSecretRef.describe(
      "Secret that holds the provider credentials. Changes take effect without a restart. Its keys depend " +
        `on the provider. ${keys.join(" ")}`,
    ),
  });
  return withRules(schema, ...providers.flatMap(providerRules));
}

const classConditionSchema = conditionSchema.extend({
  type: conditionSchema.shape.type.describe(
    "Type of the condition: Accepted, Ready, Configured, ConnectionVerified, BackupsReady, Reconciling or Stalled.",
  ),
  status: conditionSchema.shape.status.describe(
    "Status of the condition. Ready is Unknown until the provider first responds.",
  ),
});

const heldDatabaseSchema = z.object({
  id: z.string().max(253).describe("ID of the database."),
  state: z.enum(["Live", "Retained", "Deleted", "Moved", "Returned", "Unreadable"]).describe(
    "Live if a resource has it, in any cluster. Deleted if it can still be undeleted. Moved if a move left it behind. Returned if it was recovered while its server was lost. Unreadable if its record is invalid.",
  ),
  resource: z.string().max(320).optional().describe("Its last resource, as namespace/name."),
  purgeAt: z.string().meta({ format: "date-time" }).optional().describe("When its recovery window ends."),
});

/** A database on a cordoned server. */
export type HeldDatabase = z.infer<typeof heldDatabaseSchema>;

/** Schema of a class's `status`. */
export const classStatusSchema = z.object({
  account: z.string().max(1024).optional().describe(
    "ID of the cloud account that the class's credentials belong to. On PostgreSQL and MySQL servers, the provider's name.",
  ),
  servers: z.array(z.object({
    address: z.string().max(300).describe("The host:port that the operator connects to."),
    identity: z.string().max(64).optional().describe(
      "The first part of the ID of each database on the server.",
    ),
    version: z.string().max(253).optional().describe("The version that the server last reported."),
    reachable: z.boolean().describe("Whether the operator could log in and query the server."),
    cordoned: z.boolean().optional().describe(
      "True if the server's URL has cordoned=true, so that it gets no new databases, except for copies that fit nowhere else.",
    ),
    databases: z.int32().min(0).optional().describe(
      "Number of managed databases on the server at the last poll or created since, including retained and locked ones.",
    ),
    held: z.array(heldDatabaseSchema).max(MAX_HELD).optional().describe(
      "For a cordoned server, those databases. A drain uses this list to name what remains.",
    ),
    message: z.string().max(1024).optional().describe(
      "Why the server is not used or takes no new databases.",
    ),
  })).max(1024).optional().describe("The servers of a postgres or mysql class, sorted by address."),
  backups: classBackupsStatusSchema.optional().describe(
    "What the bucket has beyond the backups of existing databases. kubectl edb recover reports it.",
  ),
  observedSecret: z.object({
    namespace: z.string().max(63).describe("Namespace in which the operator looks for it."),
    resourceVersion: z.string().max(128).optional().describe(
      "The version whose servers the operator last checked.",
    ),
  }).optional().describe(
    "The Secret of a postgres or mysql class. kubectl edb server uses this to find it, and to wait.",
  ),
  observedGeneration: z.int32().min(0).optional()
    .describe("The metadata.generation that the operator last reconciled."),
  lastHandledReconcile: z.string().max(262144).optional().describe(
    "The last value of the class's reconcile annotation after which the operator has read the servers and the bucket, or failed to.",
  ),
  conditions: z.array(classConditionSchema).max(16).meta(mapList("type")).optional().describe(
    "Current conditions. Accepted means that the spec and its parameters are valid. Ready means that the operator can use the provider and all of its servers, and that the bucket does not block new databases.",
  ),
});

/** `spec` of an ExternalDatabaseClass. */
export type ClassSpec = z.infer<typeof classSpecSchema>;
/** `status` of an ExternalDatabaseClass. */
export type ClassStatus = z.infer<typeof classStatusSchema>;
/** An entry of a class's `status.servers`. */
export type ClassServer = NonNullable<ClassStatus["servers"]>[number];
/** A Kubernetes label selector. */
export type LabelSelector = z.infer<typeof labelSelectorSchema>;
/** An administrator's permission for one namespace to adopt databases. */
export type AdoptionGrant = z.infer<typeof adoptionGrantSchema>;
/** Who gets back the databases that earlier resources left behind. */
export type ClassRecovery = NonNullable<ClassSpec["recovery"]>;
/** A class's limits on its resources. */
export type ClassBounds = NonNullable<ClassSpec["allowed"]>;
/** A class's defaults for fields that a resource does not set. */
export type ClassDefaults = NonNullable<ClassSpec["defaults"]>;

/** A stored class. Its `spec` may predate the current schema, and `metadata.namespace` is always empty. */
export interface ExternalDatabaseClass {
  readonly metadata: ObjectMeta;
  readonly spec: ClassSpec;
  readonly status?: ClassStatus | undefined;
}
