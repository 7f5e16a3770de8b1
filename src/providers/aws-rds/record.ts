/**
 * Converts an RDS instance description to a {@linkcode Database}.
 *
 * @module
 */
import type { DBInstance } from "@aws-sdk/client-rds";
import { TAG } from "../../api/constants.ts";
import { InvalidResponseError } from "../response_body.ts";
import { printable } from "../classify.ts";
import type { Configuration, Database, Updates } from "../provider.ts";
import { toState } from "../states.ts";
import { DISRUPTIVE_PARAMETERS, parameterDriftOf, parameterOf, settingStatesOf } from "./drift.ts";
import { engineOf } from "./engines.ts";
import { isDerivedIdentifier, isResourceId } from "./names.ts";
import type { RdsParameters } from "./parameters.ts";
import { pendingValues, requestedFields } from "./pending.ts";
import { tagsOf, userTagsOf, withoutBlanks } from "./tags.ts";

/** Statuses of an unavailable instance that does not recover without intervention. */
const BROKEN =
  /^(failed|incompatible-.+|restore-error|upgrade-failed|insufficient-capacity|inaccessible-encryption-credentials(-recoverable)?)$/;

/** Temporary statuses during which the engine does not run. */
const OFFLINE = /^(upgrading|rebooting|starting)$/;

/** The fields whose change can interrupt service. A resize is the only way out of a full disk, so it is retried then. */
const DISRUPTIVE_WHEN_FULL = ["version", ...DISRUPTIVE_PARAMETERS];
const DISRUPTIVE = ["sizeGb", ...DISRUPTIVE_WHEN_FULL];

/** The spec fields that can have a pending value, by RDS field. */
const SPEC_FIELDS: Readonly<Record<string, string>> = {
  EngineVersion: "version",
  AllocatedStorage: "sizeGb",
};

/**
 * Maps an RDS status to a database state. Statuses such as `stopping` and `renaming` have no matching state.
 * They are reported as a problem, so the operator waits for the status to change.
 */
function stateOf(
  status: string,
  instance: DBInstance,
): Pick<Database, "state" | "problem"> {
  if (status === "stopped") return { state: "Failed", problem: { kind: "Stopped" } };
  if (BROKEN.test(status)) return { state: "Failed" };
  // "If you modify the DB instance class, an outage occurs during the change" (ModifyDBInstance).
  if (OFFLINE.test(status) || (status === "modifying" && instance.PendingModifiedValues?.DBInstanceClass)) {
    return { state: "Modifying", problem: { kind: "Offline" } };
  }
  if (status === "delete-precheck") return { state: "Deleting" };
  // RDS still reports `available` for a moment before it applies a new password.
  const changing = status === "available" && instance.PendingModifiedValues?.MasterUserPassword !== undefined;
  return changing ? { state: "Modifying" } : toState(status);
}

/**
 * The statuses that an instance can have after its creation failed. An instance that used to work can have
 * them too, so the status alone does not prove that the instance is empty.
 */
const AFTER_FAILED_CREATE =
  /^(failed|incompatible-(create|network|parameters)|insufficient-capacity|delet.+)$/;

/** Returns whether the instance is still being created or its creation failed, so it cannot hold data. */
function neverCompleted(status: string, instance: DBInstance): boolean {
  if (instance.Endpoint?.Address) return false;
  return status === "creating" ||
    (AFTER_FAILED_CREATE.test(status) && instance.InstanceCreateTime === undefined);
}

/** Converts an RDS instance to a database. Throws {@linkcode InvalidResponseError} if a field is invalid. */
export function databaseOf(instance: DBInstance, parameters: RdsParameters, now: number): Database {
  const id = instance.DbiResourceId ?? "";
  if (!isResourceId(id)) throw new InvalidResponseError(`DbiResourceId is "${printable(id, 60)}"`);
  const need = (field: "DBInstanceIdentifier" | "Engine" | "EngineVersion" | "DBInstanceStatus") => {
    const value = instance[field];
    if (!value || value.length > 253) {
      throw new InvalidResponseError(`${id}: ${field} is missing or too long`);
    }
    return printable(value, 253);
  };
  const sizeGb = instance.AllocatedStorage;
  if (sizeGb === undefined || !Number.isInteger(sizeGb) || sizeGb < 0) {
    throw new InvalidResponseError(`${id}: AllocatedStorage is missing or invalid`);
  }
  const tags = withoutBlanks(tagsOf(instance));
  const identifier = need("DBInstanceIdentifier");
  const engine = need("Engine");
  const status = need("DBInstanceStatus");
  const { Address, Port } = instance.Endpoint ?? {};
  const parameterDrift = parameterDriftOf(instance, parameters, tags[TAG.restoring]);
  const settings = settingStatesOf(instance);
  const notices = noticesOf(instance, { ...parameterDrift, ...settings });
  const secretArn = instance.MasterUserSecret?.SecretArn;
  return {
    id,
    identifier,
    original: isDerivedIdentifier(identifier, tags),
    // An instance restored from a snapshot always counts as holding data. The snapshot may have been deleted
    // since, so the instance could be all that is left of the data.
    ...(neverCompleted(status, instance) && !(TAG.restoredFrom in tags) ? {} : { mayHoldData: true }),
    engine,
    version: need("EngineVersion"),
    sizeGb,
    ...stateOf(status, instance),
    providerState: status,
    ...(Address && Port !== undefined && Port > 0 ? { endpoint: printable(`${Address}:${Port}`, 1024) } : {}),
    tags,
    // RDS omits the creation time until provisioning finishes.
    createdAt: (instance.InstanceCreateTime ?? new Date(now)).toISOString(),
    ...accessOf(instance, engine),
    configuration: {
      managedPassword: instance.MasterUserSecret !== undefined,
      ...(secretArn && { passwordSecret: printable(secretArn, 1024) }),
      ...(notices.length > 0 && { notices }),
      deletionProtection: instance.DeletionProtection ?? false,
      settings,
      userTags: userTagsOf(tags),
      ...(parameterDrift && { parameterDrift }),
    },
    updates: {
      // A blue/green switchover renames the blue instance from NAME to NAME-old1.
      retiredFrom: /^(.+)-old\d+$/.exec(identifier)?.[1],
      ...(status === "storage-full"
        ? { resizeFirst: true, disruptive: DISRUPTIVE_WHEN_FULL }
        : { disruptive: DISRUPTIVE }),
      ...pendingOf(instance, { parameterDrift, settings }, parameters),
    },
  };
}

function accessOf(instance: DBInstance, engine: string): Pick<Database, "access"> {
  const known = engineOf(engine);
  const database = instance.DBName || known?.fallback;
  const username = instance.MasterUsername;
  if (known === undefined || !username) return {};
  // RDS for PostgreSQL always offers TLS, and from version 15 requires it by default.
  const tls = known.type === "postgresql" ? { sslmode: "require" as const } : {};
  return { access: { type: known.type, ...(database ? { database } : {}), username, ...tls } };
}

/** Describes the waiting changes that neither the spec nor the class's parameters account for. */
function noticesOf(instance: DBInstance, compared: object): string[] {
  const requested = requestedFields(instance);
  const notices = pendingValues(instance)
    .filter(([field]) =>
      !(field in SPEC_FIELDS || parameterOf(field) in compared || requested.includes(field))
    )
    .map(([field, value]) =>
      `RDS has a pending change of ${field} to ${value}. An administrator can cancel it.`
    );
  const { DBParameterGroupName: group, ParameterApplyStatus: status } = instance.DBParameterGroups?.[0] ?? {};
  if (status === "pending-reboot") {
    notices.push(
      `Parameter group "${group}" is pending-reboot. Ask an administrator to reboot the instance.`,
    );
  } else if (status === "failed-to-apply") {
    notices.push(`RDS failed to apply parameter group "${group}". Ask an administrator to correct it.`);
  }
  return notices.map((notice) => printable(notice, 400));
}

/** Returns changes that RDS has accepted but not yet applied. */
function pendingOf(
  instance: DBInstance,
  { parameterDrift: drift = {}, settings = {} }: Pick<Configuration, "parameterDrift" | "settings">,
  { applyImmediately }: RdsParameters,
): Pick<Updates, "pending"> {
  const { EngineVersion, AllocatedStorage } = instance.PendingModifiedValues ?? {};
  const { DBInstanceStatus: status = "", PreferredMaintenanceWindow: window } = instance;
  // An instance that is out of storage cannot wait for the maintenance window. The operator does not repeat a
  // change that is pending, so omit the resize from `pending`. The operator then requests it again, this time
  // with ApplyImmediately.
  const urgent = status === "storage-full" && !applyImmediately;
  const pending = {
    ...(EngineVersion && { version: EngineVersion }),
    ...(AllocatedStorage && !urgent && { sizeGb: AllocatedStorage }),
  };
  const others = Object.values(drift).some((d) => d.action === "wait") ||
    Object.values(settings).some((s) => s.pending !== undefined);
  if (Object.keys(pending).length === 0 && !others) return {};
  const waits = !applyImmediately && stateOf(status, instance).state === "Available";
  const requested = requestedFields(instance).map((field) => SPEC_FIELDS[field] ?? parameterOf(field));
  return { pending: { ...pending, requested, ...(waits && window && { window: printable(window, 40) }) } };
}
