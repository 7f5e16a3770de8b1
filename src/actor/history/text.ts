/**
 * Describes changes and errors for the history, in short strings that contain no credentials.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import { pointNameOf } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { parseTransferRequest } from "../../api/transfer_request.ts";
import type { Database } from "../../providers/provider.ts";
import { oneLine } from "../../resource/conditions/condition.ts";
import { isTerminating } from "../../resource/model/resource.ts";
import { maskUrls } from "../../telemetry/mask.ts";
import { equal } from "../../util/equal.ts";
import { messageOf } from "../../util/text.ts";

const MAX_MESSAGE_LENGTH = 400;
/** Maximum length of a value in the history. Without a limit, one annotation could take 256 KiB. */
const MAX_VALUE_LENGTH = 100;
const MAX_INTERNED = 2_000;
const ANNOTATIONS = Object.values(ANNOTATION).filter((name) => name !== ANNOTATION.transfer);
const DATABASE_FIELDS = [
  "providerState",
  "engine",
  "version",
  "sizeGb",
  "endpoint",
  "deletionProtection",
] as const;

/** Returns a function that deduplicates values by key, so that equal values share one copy in memory. */
export function interner<T>(): (key: string, value: T) => T {
  const table = new Map<string, T>();
  return (key, value) => {
    if (table.size > MAX_INTERNED) table.clear();
    if (!table.has(key)) table.set(key, value);
    return table.get(key)!;
  };
}

const internText = interner<string>();

/** Joins the parts that are present with commas. */
export function list(parts: readonly (string | false | undefined)[]): string {
  const text = parts.filter(Boolean).join(", ");
  return internText(text, text);
}

/** Returns an error's message, safe to store. */
export function errorText(error: unknown): string {
  return sanitize(messageOf(error), MAX_MESSAGE_LENGTH);
}

/** Formats a field's value, safe to store. */
export function valueText(value: unknown): string {
  if (value === undefined) return "unset";
  return typeof value === "string"
    ? `"${sanitize(value, MAX_VALUE_LENGTH)}"`
    : sanitize(JSON.stringify(value), MAX_VALUE_LENGTH);
}

/**
 * Masks the credentials in URLs, then truncates the text. Masking comes first, because it might not recognize
 * a URL that was cut off.
 */
function sanitize(text: string, maxLength: number): string {
  const safe = oneLine(maskUrls(text.slice(0, 4 * MAX_MESSAGE_LENGTH)));
  // Copy the string, because a V8 slice retains the whole original.
  return text.length <= maxLength ? safe : structuredClone(`${safe.slice(0, maxLength - 1)}…`);
}

/** Describes a deletion and the changes to the spec and the operator's annotations. */
export function resourceChanges(before: ExternalDatabase | undefined, after: ExternalDatabase): string[] {
  if (before === undefined || before === after) return [];
  const changes = diff("", ANNOTATIONS, before.metadata.annotations, after.metadata.annotations);
  changes.push(...requestChanges(before, after));
  if (before.metadata.generation !== after.metadata.generation) {
    const fields = Object.keys({ ...before.spec, ...after.spec }) as (keyof typeof after.spec)[];
    changes.push(...diff("spec.", fields, before.spec, after.spec));
  }
  return isTerminating(after) && !isTerminating(before) ? ["deletion requested", ...changes] : changes;
}

/** Describes a new or withdrawn request for a transfer in words, because its annotation is JSON. */
function requestChanges(before: ExternalDatabase, after: ExternalDatabase): string[] {
  const annotation = after.metadata.annotations?.[ANNOTATION.transfer];
  if (annotation === before.metadata.annotations?.[ANNOTATION.transfer]) return [];
  if (annotation === undefined) return ["transfer request removed"];
  const request = parseTransferRequest(annotation);
  if (request === undefined) return ["invalid transfer request"];
  const what = request.kind === "Restore"
    ? `restore from ${pointNameOf(request)}`
    : request.kind.toLowerCase();
  return [request.generation === undefined ? `check of ${what} requested` : `${what} requested`];
}

/** Describes the changes between two reads of the same database. */
export function databaseChanges(
  before: Database | undefined,
  after: Database | undefined,
): string[] {
  const flat = (database?: Database) => ({ ...database, ...database?.configuration });
  return before !== after && before?.id === after?.id
    ? diff("database.", DATABASE_FIELDS, flat(before), flat(after))
    : [];
}

function diff<T>(prefix: string, fields: readonly (keyof T & string)[], before?: T, after?: T): string[] {
  return fields.filter((field) => !equal(before?.[field], after?.[field]))
    .map((field) => `${prefix}${field} ${valueText(before?.[field])} → ${valueText(after?.[field])}`);
}
