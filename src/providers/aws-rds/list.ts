/**
 * Lists RDS instances. RDS cannot filter by tag, so this reads every instance in the region and filters
 * locally.
 *
 * @module
 */
import { type DBInstance, DescribeDBInstancesCommand } from "@aws-sdk/client-rds";
import { printable } from "../classify.ts";
import { InvalidResponseError } from "../response_body.ts";
import type { Database, DatabasePage, ListOptions, UnreadableDatabase } from "../provider.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "../aws/call.ts";
import type { AwsClients } from "./clients.ts";
import type { RdsParameters } from "./parameters.ts";
import { databaseOf } from "./record.ts";
import { tagsOf } from "./tags.ts";

/** The page sizes that RDS accepts. */
const PAGE = { min: 20, max: 100 } as const;

/**
 * The position at which a list continues. `marker` is the RDS page token. If part of that page was already
 * returned, `after` is the identifier of the last instance returned.
 */
interface Cursor {
  readonly marker?: string | undefined;
  readonly after?: string | undefined;
}

/** Returns one page. An empty page can still have a next page. */
export async function listPage(
  clients: AwsClients,
  call: Call,
  options: ListOptions,
  parameters: RdsParameters,
  now: () => number,
): Promise<DatabasePage> {
  const limit = Math.min(PAGE.max, Math.max(1, Math.trunc(options.limit ?? PAGE.max)));
  const { marker, after } = readToken(options.pageToken);
  const command = new DescribeDBInstancesCommand({
    MaxRecords: Math.max(PAGE.min, limit),
    ...(marker === undefined ? {} : { Marker: marker }),
  });
  const { DBInstances, Marker } = await clients.rds(call, (client, send) => client.send(command, send));
  if (DBInstances === undefined) throw new InvalidResponseError("the response has no list of instances");
  if (Marker && Marker === marker) {
    throw new InvalidResponseError("the next page marker repeats the current one");
  }
  let rest = DBInstances;
  if (after !== undefined) {
    const at = rest.findIndex((instance) => instance.DBInstanceIdentifier === after);
    if (at < 0) throw listChangedError();
    rest = rest.slice(at + 1);
  }
  const wanted = Object.entries(options.tags);
  const items: Database[] = [];
  const unreadable: UnreadableDatabase[] = [];
  let next: Cursor | undefined = Marker ? { marker: Marker } : undefined;
  for (const [index, instance] of rest.entries()) {
    const read = readItem(instance, wanted, parameters, now());
    if (read === undefined) continue;
    if ("message" in read) unreadable.push(read);
    else items.push(read);
    const last = index === rest.length - 1;
    if (items.length + unreadable.length === limit && !last) {
      next = { marker, after: instance.DBInstanceIdentifier };
      break;
    }
  }
  return {
    items,
    ...(unreadable.length > 0 && { unreadable }),
    ...(next && { nextPageToken: writeToken(next) }),
  };
}

/** Converts an RDS instance to a list item. Returns `undefined` if the instance lacks a wanted tag. */
function readItem(
  instance: DBInstance,
  wanted: readonly (readonly [string, string])[],
  parameters: RdsParameters,
  now: number,
): Database | UnreadableDatabase | undefined {
  try {
    const tags = tagsOf(instance);
    if (!wanted.every(([key, value]) => tags[key] === value)) return undefined;
    return databaseOf(instance, parameters, now);
  } catch (error) {
    if (!(error instanceof InvalidResponseError)) throw error;
    const { DBInstanceIdentifier: identifier = "", DbiResourceId: id } = instance;
    const message = `the RDS description of instance "${printable(identifier, 63)}" is not valid ` +
      `(${error.message})`;
    return id === undefined ? { message } : { id, message };
  }
}

function listChangedError(): ProviderError {
  return new ProviderError(
    "retryable",
    "Listing databases: the RDS instances changed between two pages of the list. The operator will retry",
    { code: "InvalidPageToken" },
  );
}

function writeToken(cursor: Cursor): string {
  return JSON.stringify([cursor.marker ?? null, cursor.after ?? null]);
}

function readToken(token: string | undefined): Cursor {
  if (token === undefined) return {};
  try {
    const [marker, after] = JSON.parse(token) as [string | null, string | null];
    return { marker: marker ?? undefined, after: after ?? undefined };
  } catch {
    throw listChangedError();
  }
}
