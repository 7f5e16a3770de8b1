/**
 * The parameters of the RDS provider. They are flat, so that they fit in a class's `spec.parameters`.
 *
 * @module
 */
import * as z from "zod";
import { MASTER_USERNAME } from "../access.ts";
import { engineOf, majorOf } from "./engines.ts";
import { isWindow, windowsOverlap } from "./windows.ts";

const text = (pattern: RegExp, what: string) => z.string().regex(pattern, what);
const flag = z.enum(["true", "false"]).transform((v) => v === "true");
const integer = (min: number, max: number) =>
  z.string().regex(/^\d{1,9}$/, "must be an integer").transform(Number).pipe(z.int().min(min).max(max));
const list = z.string().transform((v) => v.split(",").map((part) => part.trim()))
  .pipe(z.array(z.string().min(1)).min(1).max(50));
const url = z.string().refine((v) => {
  const parsed = URL.canParse(v) ? new URL(v) : undefined;
  return parsed !== undefined && /^https?:$/.test(parsed.protocol) && parsed.username === "" &&
    parsed.password === "";
}, "must be an http or https URL without credentials");
const name = text(
  /^[A-Za-z][A-Za-z0-9-]{0,254}$/,
  "must start with a letter and contain only letters, digits and hyphens",
);
const window = (weekly: boolean, example: string) =>
  z.string().refine((v) => isWindow(v, weekly), `must last at least 30 minutes and look like ${example}`);

const DEFAULT_INSTANCE_CLASS = "db.t4g.micro";

/**
 * The schema of the parameters. Most correspond to `CreateDBInstance` parameters. `drift.ts` compares them
 * with existing instances.
 */
const fields = z.strictObject({
  region: text(/^[a-z]{2,}(-[a-z0-9]+)+$/, "must be a region, such as eu-west-1").optional()
    .describe("AWS region. Defaults to AWS_REGION, then AWS_DEFAULT_REGION."),
  endpointUrl: url.optional().describe(
    "URL of the RDS API, such as a VPC endpoint. Defaults to the regional endpoint.",
  ),
  stsEndpointUrl: url.optional().describe(
    "URL of the STS API. Defaults to endpointUrl if that is outside AWS, otherwise to the regional endpoint.",
  ),
  assumeRoleArn: text(/^arn:[^:\s]+:iam::\d{12}:role\/\S+$/, "must be an IAM role ARN").optional()
    .describe("IAM role to assume, for example in another account."),
  assumeRoleExternalId: z.string().min(2).max(1224).optional(),
  instanceClass: text(/^db\.[a-z0-9.-]+$/, "must be an instance class, such as db.t4g.micro")
    .default(DEFAULT_INSTANCE_CLASS),
  subnetGroup: z.string().min(1).max(255).optional(),
  securityGroups: list.optional().describe("VPC security group IDs."),
  parameterGroup: z.string().min(1).max(255).optional()
    .describe(
      "The name of the DB parameter group. {engine} and {major} are replaced with the database's engine and major version.",
    ),
  optionGroup: z.string().min(1).max(255).optional().describe(
    "Option group name. Supports the same placeholders as parameterGroup.",
  ),
  storageType: z.enum(["gp2", "gp3", "io1", "io2", "standard"]).optional(),
  iops: integer(1, 256_000).optional(),
  storageThroughput: integer(1, 4_000).optional(),
  maxAllocatedStorage: integer(20, 65_536).optional()
    .describe("Storage autoscaling limit in GiB. Ignored unless it is at least 10% above sizeGb."),
  storageEncrypted: flag.default(true),
  kmsKeyId: z.string().min(1).max(2048).optional(),
  publiclyAccessible: flag.default(false),
  multiAz: flag.default(false),
  availabilityZone: z.string().min(1).max(64).optional(),
  networkType: z.enum(["IPV4", "DUAL"]).optional(),
  port: integer(1150, 65_535).optional(),
  databaseName: text(/^[A-Za-z][A-Za-z0-9_]{0,62}$/, "must be letters, digits and underscores").default("app")
    .describe("Name of the initial database, for engines that create one."),
  masterUsername: text(/^[A-Za-z][A-Za-z0-9_]{0,15}$/, "must be at most 16 letters, digits, underscores")
    .default(MASTER_USERNAME),
  managedMasterPassword: flag.default(false)
    .describe(
      "If true, RDS keeps the master password of new instances in Secrets Manager. Existing instances are unchanged.",
    ),
  masterPasswordKmsKeyId: z.string().min(1).max(2048).optional(),
  iamAuthentication: flag.optional(),
  licenseModel: z.string().min(1).max(64).optional(),
  extendedSupport: flag.optional().describe(
    "If false, RDS upgrades a MySQL or PostgreSQL instance when standard support ends, instead of charging for Extended Support.",
  ),
  backupRetentionDays: integer(0, 35).optional(),
  backupWindow: window(false, "01:00-01:30").optional(),
  maintenanceWindow: window(true, "sun:03:00-sun:04:00").optional(),
  autoMinorVersionUpgrade: flag.default(true),
  copyTagsToSnapshots: flag.default(true),
  deleteAutomatedBackups: flag.default(false).describe(
    "Whether deleting an instance also deletes its automated backups.",
  ),
  performanceInsights: flag.optional(),
  caCertificate: name.optional(),
  repairDrift: flag.default(false).describe(
    "Whether the operator updates existing instances that differ from these parameters. If false, it only reports the differences.",
  ),
  applyImmediately: flag.default(true).describe(
    "Whether disruptive changes, such as version upgrades, start immediately. If false, they wait for the instance's maintenance window.",
  ),
  readLagSeconds: integer(0, 600).default(30)
    .describe(
      "How many seconds a new instance can take to appear when the operator lists RDS instances. Lower it only for RDS emulators.",
    ),
  effectBoundSeconds: integer(1, 900).default(300)
    .describe(
      "How many seconds after it is sent a delayed request can still take effect. AWS accepts a signed request for 5 minutes. Lower it only for RDS emulators.",
    ),
});

/** Validated parameters with defaults applied. */
export type RdsParameters = z.output<typeof fields>;

/** Validates each parameter, and then their combination. */
export const rdsParametersSchema = fields.check(({ value, issues }) => {
  if (issues.length > 0) return;
  for (const message of refusedCombinations(value)) issues.push({ code: "custom", message, input: value });
});

/** Returns the combinations that AWS's API reference forbids for every engine and size. */
function refusedCombinations(p: RdsParameters): string[] {
  const type = p.storageType ?? (p.iops ? "io1" : "gp3");
  return [
    p.masterPasswordKmsKeyId && !p.managedMasterPassword &&
    "masterPasswordKmsKeyId requires managedMasterPassword",
    p.assumeRoleExternalId && !p.assumeRoleArn && "assumeRoleExternalId requires assumeRoleArn",
    type.startsWith("io") && !p.iops && `storageType ${type} requires iops`,
    p.iops && !/^(io|gp3)/.test(type) && "iops requires storageType gp3, io1 or io2",
    p.storageThroughput && type !== "gp3" && "storageThroughput requires storageType gp3",
    p.maxAllocatedStorage && type === "standard" &&
    "storageType standard does not support maxAllocatedStorage",
    p.kmsKeyId && !p.storageEncrypted && "kmsKeyId requires storageEncrypted",
    p.availabilityZone && p.multiAz && "availabilityZone cannot be combined with multiAz",
    windowsOverlap(p.backupWindow, p.maintenanceWindow) && "backupWindow overlaps maintenanceWindow",
  ].filter((problem) => typeof problem === "string");
}

/** Returns the instance class for a resource that does not override it. */
export function instanceClassFor({ instanceClass }: RdsParameters, engine: string): string {
  return instanceClass === DEFAULT_INSTANCE_CLASS
    ? engineOf(engine)?.x86Class ?? instanceClass
    : instanceClass;
}

/** Returns the value of `EngineLifecycleSupport`, which applies only to MySQL and PostgreSQL (`CreateDBInstance`). */
export function lifecycleSupportFor({ extendedSupport }: RdsParameters, engine = ""): string | undefined {
  if (extendedSupport === undefined || !["mysql", "postgres"].includes(engine)) return undefined;
  return `open-source-rds-extended-support${extendedSupport ? "" : "-disabled"}`;
}

/** Expands `{engine}` and `{major}` in a group name. Dots in the version become hyphens. */
export function groupName(
  template: string | undefined,
  { engine, version }: { readonly engine: string; readonly version: string },
): string | undefined {
  return template?.replaceAll("{engine}", engine)
    .replaceAll("{major}", majorOf(engine, version).replaceAll(".", "-"));
}

/** Returns the storage autoscaling limit for a size in GiB. RDS requires it to be at least 10% above the size. */
export function maxStorageFor(
  { maxAllocatedStorage: max }: RdsParameters,
  sizeGb: number,
): number | undefined {
  return max !== undefined && max >= Math.ceil(sizeGb * 11 / 10) ? max : undefined;
}
