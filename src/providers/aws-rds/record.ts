/**
 * Converts an RDS instance description to a {@linkcode Database}.
 *
 * @module
 */
import type { DBInstance } from "@aws-sdk/client-rds";
import { TAG } from "../../api/constants.ts";
import { InvalidResponseError } from "../http/response.ts";
import { printable } from "../classify.ts";
import type { Database } from "../provider.ts";
import { toState } from "../states.ts";
import { engineOf } from "./engines.ts";
import { isDerivedIdentifier, isResourceId } from "./names.ts";

/** Statuses of an unavailable instance that does not recover without intervention. */
const BROKEN =
  /^(failed|stopped|incompatible-.+|restore-error|insufficient-capacity|inaccessible-encryption-credentials(-recoverable)?)$/;

/**
 * Maps an RDS status to a database state. Temporary statuses such as `starting`, `rebooting` and `renaming`
 * are marked as `unknownState`, which makes the operator wait.
 */
function stateOf(status: string, instance: DBInstance): Pick<Database, "state" | "unknownState"> {
  if (BROKEN.test(status)) return { state: "Failed" };
  if (status === "delete-precheck") return { state: "Deleting" };
  // RDS still reports `available` for a moment before it applies a new password.
  const changing = status === "available" && instance.PendingModifiedValues?.MasterUserPassword !== undefined;
  return changing ? { state: "Modifying" } : toState(status);
}

/**
 * Statuses that can follow a failed create. They do not prove one, because an instance that once worked can
 * reach them too.
 */
const AFTER_FAILED_CREATE =
  /^(failed|incompatible-(create|network|parameters)|insufficient-capacity|delet.+)$/;

/** Returns whether the instance is still being created or its creation failed, so it cannot hold data. */
function neverCompleted(status: string, instance: DBInstance): boolean {
  if (instance.Endpoint?.Address) return false;
  return status === "creating" ||
    (AFTER_FAILED_CREATE.test(status) && instance.InstanceCreateTime === undefined);
}

/**
 * Returns the instance's tags. A missing `TagList` is an error, because an untagged instance has an empty
 * list.
 */
export function tagsOf({ TagList }: DBInstance): Record<string, string> {
  if (TagList === undefined) throw new InvalidResponseError("TagList is missing");
  const entries: [string, string][] = [];
  for (const { Key, Value } of TagList) if (Key !== undefined) entries.push([Key, Value ?? ""]);
  return Object.fromEntries(entries);
}

/** Converts an RDS instance to a database. Throws {@linkcode InvalidResponseError} if a field is invalid. */
export function databaseOf(instance: DBInstance, now: number): Database {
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
  const tags = tagsOf(instance);
  const identifier = need("DBInstanceIdentifier");
  const engine = need("Engine");
  const status = need("DBInstanceStatus");
  const { Address, Port } = instance.Endpoint ?? {};
  return {
    id,
    identifier,
    original: isDerivedIdentifier(identifier, tags),
    ...(neverCompleted(status, instance) ? {} : { mayHoldData: true }),
    name: tags[TAG.crName] ?? identifier,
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
    managedPassword: instance.MasterUserSecret !== undefined,
    deletionProtection: instance.DeletionProtection ?? false,
    ...pendingOf(instance),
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

/** Returns changes that RDS has accepted but not yet applied. */
function pendingOf({ PendingModifiedValues: pending }: DBInstance): Pick<Database, "pending"> {
  const { EngineVersion, AllocatedStorage } = pending ?? {};
  if (!EngineVersion && AllocatedStorage === undefined) return {};
  return {
    pending: {
      ...(EngineVersion ? { version: EngineVersion } : {}),
      ...(AllocatedStorage === undefined ? {} : { sizeGb: AllocatedStorage }),
    },
  };
}
