/** The values with which the contract test tries the per-database settings of RDS. @module */
import type { Database } from "../../../src/providers/provider.ts";
import type { SettingExamples } from "../../contract/provider/fixture.ts";
import type { RdsServer } from "../support/rds.ts";
import { Administrator } from "./administrator.ts";

/** Also creates the parameter groups that the examples name. */
export async function settingExamples(server: RdsServer): Promise<SettingExamples> {
  const admin = new Administrator(server);
  const groups = ["small", "large"] as const;
  for (const name of groups) {
    const group = { DBParameterGroupName: name, DBParameterGroupFamily: "postgres16", Description: name };
    await admin.call("CreateDBParameterGroup", group);
  }
  const field = (name: string) => async ({ id }: Database) => {
    const { identifier } = await admin.available(id);
    const xml = await admin.call("DescribeDBInstances", { DBInstanceIdentifier: identifier });
    return new RegExp(`<${name}>(.*?)<`).exec(xml)?.[1];
  };
  return {
    instanceClass: { values: ["db.m6g.large", "db.r6g.large"], read: field("DBInstanceClass") },
    multiAz: { values: ["true", "false"], read: field("MultiAZ") },
    backupRetentionDays: { values: ["9", "11"], read: field("BackupRetentionPeriod") },
    storageType: { values: ["gp2", "gp3"], read: field("StorageType") },
    maxAllocatedStorage: { values: ["100", "200"], read: field("MaxAllocatedStorage") },
    parameterGroup: { values: groups, read: field("DBParameterGroupName") },
  };
}
