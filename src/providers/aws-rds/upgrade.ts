/**
 * Plans version upgrades.
 *
 * @module
 */
import { type DBInstance, DescribeDBEngineVersionsCommand } from "@aws-sdk/client-rds";
import type { Call } from "../aws/call.ts";
import type { AwsClients } from "./clients.ts";
import type { Modification } from "./drift.ts";
import { majorOf } from "./engines.ts";
import { rejected } from "../aws/errors.ts";
import { groupName, type RdsParameters } from "./parameters.ts";

/**
 * Builds the request fields for a version change. The current version cancels a pending upgrade. Throws
 * `rejected` if RDS offers no such upgrade, or if the class names no group for the new major version.
 */
export async function versionInput(
  clients: AwsClients,
  call: Call,
  instance: DBInstance,
  wanted: string,
  parameters: RdsParameters,
): Promise<Modification> {
  const { Engine: engine = "", EngineVersion: current = "", PendingModifiedValues: pending } = instance;
  const version = wanted === current ? current : await upgradeTarget(clients, call, engine, current, wanted);
  const major = majorOf(engine, version);
  const isMajor = major !== majorOf(engine, current);
  if (!isMajor && major === majorOf(engine, pending?.EngineVersion ?? current)) {
    return { EngineVersion: version };
  }
  // A group belongs to one major version. RDS replaces only its own default groups.
  const group = (parameter: "parameterGroup" | "optionGroup", used = "default.") => {
    const template = parameters[parameter];
    const name = groupName(template, { engine, version });
    if (template?.includes("{major}")) return name;
    if (!isMajor || /^default[.:]/.test(used)) return undefined;
    if (name !== undefined && name.toLowerCase() !== used) return name;
    throw rejected(
      `The group "${used}" cannot be used with ${engine} ${major}. Ask an administrator to create a group for that ` +
        `version and to set the class parameter ${parameter}, which can contain {major}`,
      "GroupRequired",
    );
  };
  return {
    EngineVersion: version,
    AllowMajorVersionUpgrade: isMajor || undefined,
    DBParameterGroupName: group("parameterGroup", instance.DBParameterGroups?.[0]?.DBParameterGroupName),
    OptionGroupName: group("optionGroup", instance.OptionGroupMemberships?.[0]?.OptionGroupName),
  };
}

/**
 * Returns the newest valid upgrade target that matches `wanted`. Given only a major version, RDS would choose
 * its default minor version, which can be older than the running release and is then refused.
 */
async function upgradeTarget(
  clients: AwsClients,
  call: Call,
  Engine: string,
  EngineVersion: string,
  wanted: string,
): Promise<string> {
  // Without IncludeAll, RDS omits a running version that is deprecated.
  const command = new DescribeDBEngineVersionsCommand({ Engine, EngineVersion, IncludeAll: true });
  const { DBEngineVersions = [] } = await clients.rds(call, (client, send) => client.send(command, send));
  const targets = DBEngineVersions.filter((each) => each.EngineVersion === EngineVersion)
    .flatMap((each) => each.ValidUpgradeTarget ?? [])
    .flatMap((target) => (target.Engine ?? Engine) === Engine ? target.EngineVersion ?? [] : [])
    .sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const target = targets.findLast((version) => `${version}.`.startsWith(`${wanted}.`));
  if (target !== undefined) return target;
  const newest = new Map(targets.map((version) => [majorOf(Engine, version), version]));
  throw rejected(
    `RDS offers no upgrade from ${Engine} ${EngineVersion} to ${wanted}. Set spec.version to one of: ` +
      [EngineVersion, ...newest.values()].join(", "),
    "NoUpgradeTarget",
  );
}
