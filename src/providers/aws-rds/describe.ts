/**
 * Reads single RDS instances.
 *
 * @module
 */
import { type DBInstance, DescribeDBInstancesCommand } from "@aws-sdk/client-rds";
import { printable } from "../classify.ts";
import { InvalidResponseError } from "../response_body.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "../aws/call.ts";
import type { AwsClients } from "./clients.ts";
import { codeOf } from "../aws/errors.ts";
import { isName, isResourceId } from "./names.ts";

/** An instance with a validated identifier and ARN. */
export interface DescribedInstance {
  readonly instance: DBInstance;
  readonly identifier: string;
  readonly arn: string;
}

/** Returns the "not found" error for an instance ID that does not exist in this AWS account and region. */
export function absent(id: string): ProviderError {
  const text = `The AWS account has no instance "${printable(id, 253)}" in this region`;
  return new ProviderError("absent", text, { code: "NotFound" });
}

/** Reads an instance by its permanent `DbiResourceId`. Throws an `absent` error if it does not exist. */
export async function byId(clients: AwsClients, call: Call, id: string): Promise<DescribedInstance> {
  if (!isResourceId(id)) throw absent(id);
  const command = new DescribeDBInstancesCommand({ Filters: [{ Name: "dbi-resource-id", Values: [id] }] });
  const { DBInstances } = await clients.rds(call, (client, options) => client.send(command, options));
  if (DBInstances === undefined) throw new InvalidResponseError("the response has no list of instances");
  const [instance] = DBInstances;
  if (instance === undefined) throw absent(id);
  if (instance.DbiResourceId !== id) {
    throw new InvalidResponseError(
      `the response describes a different instance, "${printable(String(instance.DbiResourceId), 60)}"`,
    );
  }
  return described(instance);
}

/** Like {@linkcode byId}, but also accepts an instance's identifier or ARN. */
export async function byIdOrName(clients: AwsClients, call: Call, key: string): Promise<DescribedInstance> {
  const name = key.replace(/^arn:.+:db:/, "").toLowerCase();
  if (isResourceId(key)) {
    // A lowercase key such as `db-orders` can be a resource ID or an identifier. If no instance has it as its
    // ID, look it up as an identifier below.
    const found = await byId(clients, call, key).catch((error: unknown) => {
      if (key !== name || !(error instanceof ProviderError && error.errorClass === "absent")) throw error;
    });
    if (found) return found;
  }
  const found = isName(name) && name.length <= 63 ? await byIdentifier(clients, call, name) : undefined;
  // An ARN must also match the instance's AWS account and region.
  if (found === undefined || (key.startsWith("arn:") && found.arn !== key)) throw absent(key);
  return found;
}

/**
 * Reads an instance just before changing it. Modify and delete requests select an instance by its name
 * (identifier), so after a rename they could reach a different instance. Throws a `busy` error during a
 * rename, or if the identifier is no longer `expected`.
 */
export async function forMutation(
  clients: AwsClients,
  call: Call,
  id: string,
  expected: string | undefined,
): Promise<DescribedInstance> {
  const found = await byId(clients, call, id);
  const { identifier, instance } = found;
  if (identifier === (expected ?? identifier) && instance.DBInstanceStatus !== "renaming") return found;
  throw new ProviderError("busy", `The identifier of instance "${id}" is changing`, { code: "InvalidState" });
}

/** Returns the instance that currently has this identifier, if any. */
export async function byIdentifier(
  clients: AwsClients,
  call: Call,
  identifier: string,
): Promise<DescribedInstance | undefined> {
  const command = new DescribeDBInstancesCommand({ DBInstanceIdentifier: identifier });
  try {
    const { DBInstances } = await clients.rds(call, (client, options) => client.send(command, options));
    const found = DBInstances?.find((instance) => instance.DBInstanceIdentifier === identifier);
    if (found === undefined) {
      throw new InvalidResponseError("the response does not include the requested instance");
    }
    return described(found);
  } catch (error) {
    if (codeOf(error) === "DBInstanceNotFound") return undefined;
    throw error;
  }
}

function described(instance: DBInstance): DescribedInstance {
  const { DBInstanceIdentifier: identifier, DBInstanceArn: arn } = instance;
  if (!identifier || !arn) throw new InvalidResponseError("the instance has no identifier or ARN");
  return { instance, identifier, arn };
}
