/**
 * Reads RDS snapshots.
 *
 * @module
 */
import { DescribeDBSnapshotsCommand } from "@aws-sdk/client-rds";
import { printable } from "../classify.ts";
import { InvalidResponseError } from "../response_body.ts";
import type { Snapshot } from "../provider.ts";
import type { Call } from "../aws/call.ts";
import type { AwsClients } from "./clients.ts";
import { codeOf } from "../aws/errors.ts";
import { isDerivedIdentifier } from "./names.ts";
import { tagsOf, withoutBlanks } from "./tags.ts";

/** Returns the snapshot with this name in the AWS account and region, if there is one. */
export async function snapshotByName(
  clients: AwsClients,
  call: Call,
  name: string,
): Promise<Snapshot | undefined> {
  const id = name.toLowerCase();
  const command = new DescribeDBSnapshotsCommand({ DBSnapshotIdentifier: id });
  const response = await clients.rds(call, (client, options) => client.send(command, options))
    .catch((error: unknown) => codeOf(error) === "DBSnapshotNotFound" ? undefined : Promise.reject(error));
  const snapshot = response?.DBSnapshots?.find((each) => each.DBSnapshotIdentifier === id);
  if (snapshot === undefined) return undefined;
  const { DBInstanceIdentifier: identifier = "", Engine, EngineVersion, AllocatedStorage, TagList = [] } =
    snapshot;
  if (!Engine || !EngineVersion || AllocatedStorage === undefined) {
    throw new InvalidResponseError("the snapshot has no engine, version or size");
  }
  const tags = withoutBlanks(tagsOf({ TagList }));
  return {
    id,
    identifier,
    original: isDerivedIdentifier(identifier, tags),
    engine: printable(Engine, 63),
    version: printable(EngineVersion, 63),
    sizeGb: AllocatedStorage,
    tags,
  };
}
