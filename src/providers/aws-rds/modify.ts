/**
 * Updates an RDS instance with at most one `ModifyDBInstance` request, followed by tag changes.
 *
 * @module
 */
import { type DBInstance, ModifyDBInstanceCommand } from "@aws-sdk/client-rds";
import { TAG } from "../../api/constants.ts";
import { ACTIONS, printable } from "../classify.ts";
import { InvalidResponseError } from "../http/response.ts";
import type { Database, ModifyRequest } from "../provider.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "./call.ts";
import type { AwsClients } from "./clients.ts";
import { forMutation } from "./describe.ts";
import { type Modification, parameterInput, SET_AFTER_RESTORE } from "./drift.ts";
import { majorOf } from "./engines.ts";
import { groupName, type RdsParameters } from "./parameters.ts";
import { databaseOf } from "./record.ts";
import { patchTags, requireValidTags, restoredPatch, tagListOf, tagsOf, userTagPatches } from "./tags.ts";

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
  requireValidTags("modify", { ...request.userTags, ...request.tags });
  const { instance, identifier, arn } = await forMutation(clients, call, id, expectedIdentifier);
  if (request.password !== undefined && instance.MasterUserSecret !== undefined) {
    throw rejected("the password is managed by RDS (managedMasterPassword)", "ManagedPassword");
  }
  let updated = instance;
  let tags = tagsOf(instance);
  const endsRestore = request.password !== undefined && TAG.restoring in tags;
  const input = inputOf(instance, request, parameters, endsRestore);
  if (hasValues(input)) {
    const command = new ModifyDBInstanceCommand({ DBInstanceIdentifier: identifier, ...input });
    const { DBInstance } = await clients.rds(call, (client, options) => client.send(command, options));
    if (DBInstance?.DbiResourceId !== id) {
      throw new InvalidResponseError("the response describes a different instance");
    }
    updated = DBInstance;
  }
  const patches = [
    { ...(endsRestore && restoredPatch(tags)), ...request.tags },
    ...(request.userTags ? userTagPatches(tags, request.userTags) : []),
  ];
  for (const patch of patches) tags = await patchTags(clients, call, arn, tags, patch);
  return databaseOf({ ...updated, TagList: tagListOf(tags) }, parameters, now());
}

function hasValues(input: Modification): boolean {
  return Object.values(input).some((value) => value !== undefined);
}

/** Builds the fields of the `ModifyDBInstance` request. All are undefined if only tags change. */
function inputOf(
  instance: DBInstance,
  request: ModifyRequest,
  parameters: RdsParameters,
  endsRestore: boolean,
): Modification {
  const { version, sizeGb, instanceClass, password, deletionProtection } = request;
  const isRepaired = (name: keyof RdsParameters) =>
    `parameters.${name}` in request || (endsRestore && SET_AFTER_RESTORE.includes(name));
  const atOnce = parameterInput(instance, parameters, "atOnce", isRepaired);
  const inWindow = {
    ...parameterInput(instance, parameters, "inWindow", isRepaired),
    ...(instanceClass === undefined ? {} : { DBInstanceClass: instanceClass }),
    ...(version === undefined ? {} : versionInput(instance, version, parameters)),
    ...(sizeGb === undefined ? {} : {
      AllocatedStorage: sizeGb,
      // RDS requires the storage autoscaling limit to be at least 10% above the size. If the new size is too
      // large for the limit, set the limit equal to the size, which disables autoscaling.
      ...((atOnce.MaxAllocatedStorage ?? instance.MaxAllocatedStorage ?? Infinity) < Math.ceil(sizeGb * 1.1)
        ? { MaxAllocatedStorage: sizeGb }
        : {}),
    }),
  };
  const urgent = sizeGb !== undefined && instance.DBInstanceStatus === "storage-full";
  return {
    // Set ApplyImmediately only if this request needs it, because it also starts any other changes that are
    // queued for the maintenance window.
    ApplyImmediately: hasValues(inWindow) && (parameters.applyImmediately || urgent) ? true : undefined,
    MasterUserPassword: password,
    DeletionProtection: deletionProtection,
    ...atOnce,
    ...inWindow,
  };
}

/**
 * Builds the request fields for a version change. A major upgrade also switches to the new version's
 * parameter and option groups, if their configured names contain `{major}`.
 */
function versionInput(
  { Engine = "", EngineVersion = "" }: DBInstance,
  version: string,
  { parameterGroup, optionGroup }: RdsParameters,
): Modification {
  if (majorOf(Engine, version) === majorOf(Engine, EngineVersion)) return { EngineVersion: version };
  const group = { engine: Engine, version };
  const byMajor = (template: string | undefined) =>
    template?.includes("{major}") ? groupName(template, group) : undefined;
  return {
    EngineVersion: version,
    AllowMajorVersionUpgrade: true,
    DBParameterGroupName: byMajor(parameterGroup),
    OptionGroupName: byMajor(optionGroup),
  };
}

function rejected(why: string, code: string): ProviderError {
  return new ProviderError("rejected", `${ACTIONS.modify}: ${printable(why)}`, { code });
}
