/**
 * Updates an RDS instance with at most one `ModifyDBInstance` request, followed by tag changes.
 *
 * @module
 */
import {
  AddTagsToResourceCommand,
  type DBInstance,
  ModifyDBInstanceCommand,
  type ModifyDBInstanceCommandInput,
  RemoveTagsFromResourceCommand,
} from "@aws-sdk/client-rds";
import { ACTIONS, printable } from "../classify.ts";
import { InvalidResponseError } from "../http/response.ts";
import type { Database, ModifyRequest } from "../provider.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "./call.ts";
import type { AwsClients } from "./clients.ts";
import { forMutation } from "./describe.ts";
import { majorOf } from "./engines.ts";
import { validateTag } from "./names.ts";
import { groupName, type RdsParameters } from "./parameters.ts";
import { databaseOf, tagsOf } from "./record.ts";

/** Applies a change. Size and version changes start immediately, not in the maintenance window. */
export async function modify(
  clients: AwsClients,
  call: Call,
  id: string,
  request: ModifyRequest,
  parameters: RdsParameters,
  now: () => number,
  expectedIdentifier: string | undefined,
): Promise<Database> {
  const tags = Object.entries(request.tags ?? {});
  const set = tags.filter((entry): entry is [string, string] => entry[1] !== null);
  for (const [key, value] of set) {
    const problem = validateTag(key, value);
    if (problem !== undefined) throw rejected(problem, "InvalidTag");
  }
  const { instance, identifier, arn } = await forMutation(clients, call, id, expectedIdentifier);
  if (request.password !== undefined && instance.MasterUserSecret !== undefined) {
    throw rejected("the password is managed by RDS (managedMasterPassword)", "ManagedPassword");
  }
  let updated = instance;
  const input = inputOf(identifier, instance, request, parameters);
  if (input !== undefined) {
    const command = new ModifyDBInstanceCommand(input);
    const { DBInstance } = await clients.rds(call, (client, options) => client.send(command, options));
    if (DBInstance?.DbiResourceId !== id) {
      throw new InvalidResponseError("the response describes a different instance");
    }
    updated = DBInstance;
  }
  const after = tagsOf(instance);
  const add = set.filter(([key, value]) => after[key] !== value);
  if (add.length > 0) {
    const Tags = add.map(([Key, Value]) => ({ Key, Value }));
    const command = new AddTagsToResourceCommand({ ResourceName: arn, Tags });
    await clients.rds(call, (client, options) => client.send(command, options));
  }
  const remove = tags.filter(([key, value]) => value === null && key in after).map(([key]) => key);
  if (remove.length > 0) {
    const command = new RemoveTagsFromResourceCommand({ ResourceName: arn, TagKeys: remove });
    await clients.rds(call, (client, options) => client.send(command, options));
  }
  for (const [key, value] of add) after[key] = value;
  for (const key of remove) delete after[key];
  const TagList = Object.entries(after).map(([Key, Value]) => ({ Key, Value }));
  return databaseOf({ ...updated, TagList }, now());
}

/** Builds the `ModifyDBInstance` input, or returns `undefined` if only tags change. */
function inputOf(
  identifier: string,
  instance: DBInstance,
  { version, sizeGb, password, deletionProtection }: ModifyRequest,
  parameters: RdsParameters,
): ModifyDBInstanceCommandInput | undefined {
  if (
    version === undefined && sizeGb === undefined && password === undefined &&
    deletionProtection === undefined
  ) return undefined;
  return {
    DBInstanceIdentifier: identifier,
    // Set ApplyImmediately only for version and size changes, because it also starts any other changes that
    // are queued for the maintenance window.
    ApplyImmediately: version !== undefined || sizeGb !== undefined ? true : undefined,
    MasterUserPassword: password,
    DeletionProtection: deletionProtection,
    ...(version === undefined ? {} : versionInput(instance, version, parameters)),
    ...(sizeGb === undefined ? {} : {
      AllocatedStorage: sizeGb,
      // RDS requires the storage autoscaling limit to be 10% above the size. If the new size breaks that
      // rule, disable autoscaling by setting the limit to the size.
      ...((instance.MaxAllocatedStorage ?? Infinity) < Math.ceil(sizeGb * 1.1)
        ? { MaxAllocatedStorage: sizeGb }
        : {}),
    }),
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
): Partial<ModifyDBInstanceCommandInput> {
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
