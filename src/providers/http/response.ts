/**
 * Reads and validates responses from an untrusted cloud API.
 *
 * @module
 */
import * as z from "zod";
import { clientTokenOf } from "../../api/constants.ts";
import { GIB } from "../../api/quantity.ts";
import { isObject, tryParseJson } from "../../util/json.ts";
import { accessOf } from "../access.ts";
import { printable } from "../classify.ts";
import type { Database, DatabasePage, ProviderInfo, UnreadableDatabase } from "../provider.ts";
import { InvalidResponseError } from "../response_body.ts";
import { toState } from "../states.ts";

/** Parses JSON, or throws {@linkcode InvalidResponseError} with a short excerpt. */
export function parseJson(text: string): unknown {
  const json = tryParseJson(text);
  if (json !== undefined) return json;
  throw new InvalidResponseError(`the response is not JSON: "${printable(text, 80)}"`);
}

const errorBody = z.object({
  error: z.object({
    code: z.string().min(1).max(128).optional().catch(undefined),
    message: z.string().optional().catch(undefined),
  }),
});

/** Extracts the code and message from an API error body. Returns an empty object for any other body. */
export function parseError(text: string): z.output<typeof errorBody>["error"] {
  return errorBody.safeParse(tryParseJson(text)).data?.error ?? {};
}

/** Treats `null` and the empty string as absent. */
const optionalText = (max: number) =>
  z.string().max(max).nullish().transform((v) => v === "" || v === null ? undefined : v);

/**
 * The fallback for a missing or invalid creation time. The operator uses that time only to sort duplicate
 * databases, so a bad value does not fail the read.
 */
const UNKNOWN_TIME = "1970-01-01T00:00:00Z";

/** Normalizes a timestamp. RFC 3339 allows leap seconds, but `Date` does not. */
function toTime(text: string): string {
  const time = text.replace(/(:\d\d):60(\.\d+)?(?=Z|[+-])/i, "$1:59");
  return Number.isNaN(Date.parse(time)) ? UNKNOWN_TIME : time;
}

// The length limits match the CRD's status schema, where these values are stored.
const databaseBody = z.object({
  id: z.string().min(1).max(253).refine(
    (id) => printable(id, 253) === id && id.isWellFormed(),
    "has control characters",
  ),
  name: z.string(),
  engine: z.string().min(1).max(253),
  version: z.string().min(1).max(253),
  sizeGb: z.int32().min(0),
  usedGb: z.number().min(0).max(2 ** 31).nullish().catch(undefined),
  state: z.string().min(1).max(253),
  endpoint: optionalText(1024),
  tags: z.record(z.string(), z.string()).nullish().transform((v) => v ?? {}),
  clientToken: z.string().nullish().catch(undefined),
  createdAt: z.string().transform(toTime).catch(UNKNOWN_TIME),
  pending: z.object({
    version: optionalText(253).catch(undefined),
    sizeGb: z.int32().nullish().transform((v) => v ?? undefined).catch(undefined),
  }).nullish().catch(undefined),
  access: z.object({
    type: z.string().regex(/^[a-z][a-z0-9+.-]{0,62}$/),
    database: z.string().min(1).max(253),
    username: z.string().min(1).max(253),
  }).nullish().catch(undefined),
});

/**
 * Parses a database. Throws {@linkcode InvalidResponseError} if a field is invalid or the id is not
 * `expectedId`.
 */
export function parseDatabase(value: unknown, expectedId?: string): Database {
  const result = databaseBody.safeParse(value);
  if (!result.success) {
    throw new InvalidResponseError(`the response is not a valid database: ${firstIssue(result.error)}`);
  }
  if (expectedId !== undefined && result.data.id !== expectedId) {
    throw new InvalidResponseError(`the response describes a different database, "${result.data.id}"`);
  }
  return toDatabase(result.data);
}

function toDatabase(
  { name, endpoint, pending, state, access, usedGb, clientToken, ...rest }: z.output<typeof databaseBody>,
): Database {
  const { version, sizeGb } = pending ?? {};
  const changes = { ...(version !== undefined && { version }), ...(sizeGb !== undefined && { sizeGb }) };
  return {
    ...rest,
    ...(usedGb === undefined || usedGb === null ? {} : { usedBytes: Math.ceil(usedGb * GIB) }),
    ...(clientToken === undefined ? {} : { original: clientToken === clientTokenOf(rest.tags) }),
    ...toState(state),
    providerState: printable(state, 253),
    access: access ?? accessOf(rest.engine, name),
    ...(endpoint === undefined ? {} : { endpoint: printable(endpoint, 1024) }),
    ...(Object.keys(changes).length > 0 && { updates: { pending: changes } }),
  };
}

// Go servers encode an empty list as `null`. A missing `items` field is an error, not an empty page.
const pageItems = z.array(z.unknown()).nullable().transform((v) => v ?? []);
// Some clouds use page numbers as tokens.
const pageToken = z.preprocess((v) => typeof v === "number" ? String(v) : v, optionalText(4096));
const pageBody = z.object({ items: pageItems, nextPageToken: pageToken });
const tagsOf = z.object({ tags: z.record(z.string(), z.string()).nullish() });

/**
 * Parses a page of databases and filters it by `tags`, in case the cloud ignored the filter.
 *
 * An item that cannot be parsed is returned in `unreadable`, because omitting it would make its database look
 * deleted. It is omitted only if its tags are readable and do not match the filter.
 */
export function parsePage(
  value: unknown,
  options: { readonly tags: Readonly<Record<string, string>>; readonly pageToken: string | undefined },
): DatabasePage {
  const result = pageBody.safeParse(value);
  if (!result.success) {
    throw new InvalidResponseError(`the response is not a valid page: ${firstIssue(result.error)}`);
  }
  const { items, nextPageToken } = result.data;
  if (nextPageToken !== undefined && nextPageToken === options.pageToken) {
    throw new InvalidResponseError("the next page token repeats the current one");
  }
  const wanted = Object.entries(options.tags);
  const matching = items.filter((item) => {
    const tags = tagsOf.safeParse(item);
    return !tags.success || wanted.every(([key, value]) => tags.data.tags?.[key] === value);
  });
  const read: Database[] = [];
  const unreadable: UnreadableDatabase[] = [];
  for (const item of matching) {
    const database = databaseBody.safeParse(item);
    if (database.success) read.push(toDatabase(database.data));
    else unreadable.push(unreadableItem(item, database.error));
  }
  return {
    items: read,
    ...(unreadable.length === 0 ? {} : { unreadable }),
    ...(nextPageToken === undefined ? {} : { nextPageToken }),
  };
}

function unreadableItem(item: unknown, error: z.ZodError): UnreadableDatabase {
  const issue = firstIssue(error);
  if (!isObject(item)) {
    throw new InvalidResponseError(`the page has an item that is not a database: ${issue}`);
  }
  const id = databaseBody.shape.id.safeParse(item.id);
  return id.success
    ? { id: id.data, message: `the list entry for database "${id.data}" is not valid (${issue})` }
    : { message: `a listed database has no valid id (${issue})` };
}

const lenient = <T extends z.ZodType>(type: T) => type.optional().catch(undefined);
const infoBody = z.object({
  // Some clouds use numeric account ids.
  account: lenient(z.union([z.string().min(1).max(1024), z.number().transform(String)])),
  clientTokens: lenient(z.boolean()),
  readLagSeconds: lenient(z.number().min(0)),
  effectBoundSeconds: lenient(z.number().min(0)),
  passwords: lenient(z.enum(["always", "asked", "never"])),
  snapshots: lenient(z.boolean()),
});

/** The valid fields of a `GET /v1` response. */
export type ReportedInfo = z.infer<typeof infoBody>;

/**
 * Parses the `GET /v1` response. A field that is missing or invalid keeps its value in `previous`, unless the
 * account has changed. Otherwise, a partial response could shorten the bounds of a create that is in flight.
 *
 * @throws {InvalidResponseError} If no field is valid, as in the response of a proxy or another service.
 */
export function parseInfo(value: unknown, previous: ReportedInfo): ReportedInfo {
  const { data = {} } = infoBody.safeParse(value);
  const valid = Object.entries(data).filter(([, field]) => field !== undefined);
  if (valid.length === 0) {
    throw new InvalidResponseError("the response to GET /v1 does not describe an account");
  }
  return { ...(data.account === previous.account && previous), ...Object.fromEntries(valid) };
}

/** Fills in the defaults of docs/cloud-api.md. */
export function withDefaults(reported: ReportedInfo): ProviderInfo {
  const { account, clientTokens = false, readLagSeconds = 15, effectBoundSeconds = 30, snapshots = true } =
    reported;
  const passwords = reported.passwords === "never" ? undefined : reported.passwords ?? "asked";
  return { account, clientTokens, readLagSeconds, effectBoundSeconds, passwords, snapshots };
}

function firstIssue(error: z.ZodError): string {
  const issue = error.issues[0];
  return `${issue?.path.map(String).join(".") || "body"}: ` +
    printable(issue?.message ?? "is not valid", 120);
}
