/**
 * Updates an RDS instance with at most one `ModifyDBInstance` request, followed by tag changes.
 *
 * @module
 */
import { type DBInstance, ModifyDBInstanceCommand } from "@aws-sdk/client-rds";
import { TAG } from "../../api/constants.ts";
import { InvalidResponseError } from "../response_body.ts";
import { type Database, ProviderError, type TagPatch, type UpdateRequest } from "../provider.ts";
import type { Call } from "../aws/call.ts";
import type { AwsClients } from "./clients.ts";
import { forMutation } from "./describe.ts";
import { type Modification, parameterDriftOf, parameterInput, SET_AFTER_RESTORE } from "./drift.ts";
import { rejected } from "../aws/errors.ts";
import type { RdsParameters } from "./parameters.ts";
import { intentPatch, requestedFields, requestedPatch } from "./pending.ts";
import { databaseOf } from "./record.ts";
import { PER_DATABASE, withSettings } from "./settings.ts";
import { storageInput } from "./storage.ts";
import {
  patchTags,
  requireValidTags,
  restoredPatch,
  RESTORING_SETTINGS,
  tagListOf,
  tagsOf,
  userTagPatches,
} from "./tags.ts";
import { versionInput } from "./upgrade.ts";

/** An update, a password or tags. Each can affect the tags with which the provider tracks an instance. */
export type ModifyRequest = UpdateRequest & { readonly password?: string; readonly tags?: TagPatch };

/**
 * Updates an instance. The class parameter `applyImmediately` determines whether a disruptive change, such as
 * an upgrade, starts now or in the maintenance window.
 */
export async function modify(
  clients: AwsClients,
  call: Call,
  id: string,
  request: ModifyRequest,
  parameters: RdsParameters,
  now: () => number,
  expectedIdentifier: string | undefined,
): Promise<Database> {
  requireValidTags({ ...request.userTags, ...request.tags });
  const { instance, identifier, arn } = await forMutation(clients, call, id, expectedIdentifier);
  if (request.password !== undefined && instance.MasterUserSecret !== undefined) {
    throw rejected("The password is managed by RDS (managedMasterPassword)", "ManagedPassword");
  }
  let updated = instance;
  let tags = tagsOf(instance);
  const input = await inputOf(clients, call, instance, request, parameters);
  // A change that starts at once cannot be canceled, so it needs no record.
  const deferred = input.ApplyImmediately ? [] : differingFields(instance, input);
  tags = await patchTags(clients, call, arn, tags, intentPatch(instance, input, deferred));
  if (hasValues(input)) {
    const command = new ModifyDBInstanceCommand({ DBInstanceIdentifier: identifier, ...input });
    const { DBInstance } = await clients.rds(call, (client, options) => client.send(command, options));
    if (DBInstance?.DbiResourceId !== id) {
      throw new InvalidResponseError("the response describes a different instance");
    }
    updated = DBInstance;
  }
  const restoring = tags[TAG.restoring];
  const hasPassword = restoring === RESTORING_SETTINGS || (restoring && request.password !== undefined);
  const drift = hasPassword ? parameterDriftOf(updated, parameters, RESTORING_SETTINGS) : undefined;
  const settingsRemain = SET_AFTER_RESTORE.some((name) =>
    drift?.[name]?.action === "repair" && !(`parameters.${name}` in request)
  );
  const patches = [
    {
      ...(hasPassword && restoredPatch(tags, settingsRemain)),
      ...(hasValues(input) && requestedPatch(updated, [...requestedFields(instance), ...deferred])),
      ...request.tags,
    },
    ...(request.userTags ? userTagPatches(tags, request.userTags) : []),
  ];
  for (const patch of patches) tags = await patchTags(clients, call, arn, tags, patch);
  return databaseOf({ ...updated, TagList: tagListOf(tags) }, parameters, now());
}

function hasValues(input: Modification): boolean {
  return Object.values(input).some((value) => value !== undefined);
}

/** Returns the fields of `input` that differ from the instance's current values, by the instance's names. */
function differingFields(instance: DBInstance, input: Modification): string[] {
  const { EnableIAMDatabaseAuthentication: IAMDatabaseAuthenticationEnabled, ...rest } = input;
  return Object.entries({ ...rest, IAMDatabaseAuthenticationEnabled })
    .filter(([field, value]) => value !== undefined && value !== instance[field as keyof DBInstance])
    .map(([field]) => field);
}

/** Builds the fields of the `ModifyDBInstance` request. All are undefined if only tags change. */
async function inputOf(
  clients: AwsClients,
  call: Call,
  instance: DBInstance,
  request: ModifyRequest,
  parameters: RdsParameters,
): Promise<Modification> {
  const { version, sizeGb, "parameters.instanceClass": instanceClass, password, deletionProtection } =
    request;
  const isRepaired = (name: keyof RdsParameters) => `parameters.${name}` in request;
  const atOnce = parameterInput(instance, parameters, "atOnce", isRepaired);
  // A cancellation requests the current value, which neither the class nor the resource may have.
  const values = Object.fromEntries(
    (Object.keys(PER_DATABASE) as (keyof typeof PER_DATABASE)[]).filter(isRepaired)
      .map((name) => [name, request[`parameters.${name}`]!]),
  );
  const inWindow: Modification = {
    ...parameterInput(instance, withSettings(parameters, values), "inWindow", isRepaired),
    ...(instanceClass !== undefined && { DBInstanceClass: instanceClass }),
    ...(version !== undefined && { EngineVersion: version }),
    AllocatedStorage: sizeGb,
  };
  // A request that only repeats current values cancels pending changes.
  const starts = differingFields(instance, inWindow).length > 0;
  const isFull = instance.DBInstanceStatus === "storage-full";
  const isResizing = (isFull || instance.DBInstanceStatus === "modifying") &&
    instance.PendingModifiedValues?.AllocatedStorage;
  if (isResizing && starts && sizeGb === undefined) {
    throw new ProviderError("busy", "A resize must finish first", { code: "InvalidState" });
  }
  if (isFull && starts && sizeGb === undefined) {
    throw rejected("The instance is out of storage. Increase spec.sizeGb first", "StorageFull");
  }
  const upgrade = version === undefined
    ? {}
    : await versionInput(clients, call, instance, version, parameters);
  return {
    // Set ApplyImmediately only if this request needs it, because it also starts any other changes that are
    // queued for the maintenance window.
    ApplyImmediately: starts && (parameters.applyImmediately || isFull) || undefined,
    MasterUserPassword: password,
    DeletionProtection: deletionProtection,
    ...atOnce,
    ...inWindow,
    ...Object.fromEntries(Object.entries(upgrade).filter(([, value]) => value !== undefined)),
    ...storageInput(instance, parameters, { ...atOnce, ...inWindow }),
  };
}
