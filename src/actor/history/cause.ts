/**
 * Summarizes the event that caused a history step. Summaries are small and contain no credentials.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { equal } from "../../util/equal.ts";
import { messageOf } from "../../util/text.ts";
import type { DatabaseEvent } from "../../statechart/events.ts";
import type { ExternalState, Knowledge } from "../../statechart/knowledge.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import type { Operation } from "../../statechart/vocabulary.ts";
import { sanitizeMessage, shared, sharedText, truncate } from "./intern.ts";

/** Maximum stored length of a value. An annotation can be as large as 256 KiB. */
const MAX_VALUE = 100;

/** The old and new values of a changed field. */
export interface FieldChange {
  readonly field: string;
  readonly from: unknown;
  readonly to: unknown;
}

/** The cause of a history step. */
export type Cause =
  | {
    readonly kind: "object";
    readonly resourceVersion: string;
    readonly fields: readonly FieldChange[];
    /** This change marked the resource for deletion. */
    readonly deletion: boolean;
    /** The resourceVersion lost in a cluster restore. */
    readonly lostVersion: string | undefined;
  }
  | { readonly kind: "gone" }
  | {
    readonly kind: "seen";
    readonly by: "list" | Operation;
    /** The state that the provider reported, or `undefined` if the database was not found. */
    readonly state: string | undefined;
    readonly fields: readonly FieldChange[];
    readonly copies: number;
  }
  | { readonly kind: "found"; readonly by: "list" | Operation; readonly count: number }
  | { readonly kind: "unlisted" }
  | { readonly kind: "unreadable"; readonly errorClass: string; readonly message: string }
  | { readonly kind: "secret"; readonly what: string; readonly name: string | undefined }
  | { readonly kind: "world" }
  | { readonly kind: "timer" }
  | {
    readonly kind: "start";
    readonly resourceVersion: string;
    /** The fields that changed since the previous actor hibernated or crashed. */
    readonly fields: readonly FieldChange[];
    readonly deletion: boolean;
  }
  | { readonly kind: "sleep" }
  | { readonly kind: "ended"; readonly operation: Operation; readonly outcome: string | undefined }
  | {
    readonly kind: "failed";
    readonly operation: Operation;
    readonly errorClass: string;
    readonly code: string | undefined;
    readonly message: string;
    /** The number of consecutive failures. */
    readonly attempt: number | undefined;
    readonly delayMs: number | undefined;
  }
  | { readonly kind: "crash"; readonly message: string }
  | { readonly kind: "other"; readonly type: string };

/** The resource and database before a step, used to compute what changed. */
export interface Before {
  readonly object: ExternalDatabase | undefined;
  readonly database: ExternalState | undefined;
}

/** A machine event, including XState's internal events. */
interface AnyEvent {
  readonly type: string;
  readonly output?: unknown;
  readonly error?: unknown;
}

const NONE: readonly FieldChange[] = [];
const WORLD: Cause = { kind: "world" };
const TIMER: Cause = { kind: "timer" };
const GONE: Cause = { kind: "gone" };
const UNLISTED: Cause = { kind: "unlisted" };
const SLEEP: Cause = { kind: "sleep" };

/** Summarizes an event that the actor received in the state `from`. */
export function causeOf(
  event: AnyEvent,
  from: string,
  before: Before,
  after: Pick<Knowledge, "object" | "failures">,
): Cause {
  if (event.type.startsWith("xstate.")) return internalCause(event, from, before, after);
  const e = event as DatabaseEvent;
  switch (e.type) {
    case "object.changed":
      return {
        kind: "object",
        resourceVersion: e.object.metadata.resourceVersion,
        fields: objectChanges(before.object, e.object),
        deletion: asksDeletion(before.object, e.object),
        lostVersion: e.lostVersion,
      };
    case "object.gone":
      return GONE;
    case "external.listed":
      return seenCause("list", e.database, before, e.copies.length);
    case "external.found":
      return { kind: "found", by: "list", count: e.found.length };
    case "external.unlisted":
      return UNLISTED;
    case "external.unreadable":
      return { kind: "unreadable", errorClass: e.errorClass, message: sanitizeMessage(e.message) };
    case "binding.changed":
      return e.gone === undefined
        ? { kind: "secret", what: "changed", name: e.secret?.kind === "ours" ? e.secret.name : undefined }
        : { kind: "secret", what: "gone", name: undefined };
    case "world.changed":
      return WORLD;
    default:
      return { kind: "other", type: (e as AnyEvent).type };
  }
}

function internalCause(
  event: AnyEvent,
  from: string,
  before: Before,
  after: Pick<Knowledge, "object" | "failures">,
): Cause {
  if (event.type === "xstate.init") {
    const { object } = after;
    return {
      kind: "start",
      resourceVersion: object.metadata.resourceVersion,
      fields: objectChanges(before.object, object),
      deletion: asksDeletion(before.object, object),
    };
  }
  if (event.type === "xstate.stop") return SLEEP;
  if (event.type.startsWith("xstate.after.")) return TIMER;
  const operation = from.slice(from.lastIndexOf(".") + 1) as Operation;
  if (event.type.startsWith("xstate.error.")) return failedCause(operation, event.error, after);
  if (event.type.startsWith("xstate.done.")) {
    return endedCause(operation, (event.output ?? {}) as OperationResult, before);
  }
  return { kind: "other", type: event.type };
}

function failedCause(
  operation: Operation,
  error: unknown,
  { failures }: Pick<Knowledge, "failures">,
): Cause {
  const failure = failures[operation];
  return {
    kind: "failed",
    operation,
    errorClass: error instanceof OperationError ? error.errorClass : "bug",
    code: error instanceof OperationError ? error.code : undefined,
    message: sanitizeMessage(messageOf(error)),
    attempt: failure?.attempt,
    delayMs: failure?.at === undefined ? undefined : Math.max(0, Math.round(failure.until - failure.at)),
  };
}

function endedCause(operation: Operation, result: OperationResult, before: Before): Cause {
  const { observation, lookup, create, modify } = result;
  if (result.gone) return GONE;
  if (observation?.kind === "absent") {
    return notThere(operation, "");
  }
  if (observation?.kind === "present") {
    return seenCause(operation, observation.database, before, result.copies?.length ?? 0);
  }
  if (lookup !== undefined) return { kind: "found", by: operation, count: lookup.found.length };
  return ended(operation, create?.outcome ?? modify?.outcome ?? "");
}

function asksDeletion(before: ExternalDatabase | undefined, after: ExternalDatabase): boolean {
  return after.metadata.deletionTimestamp !== undefined && before?.metadata.deletionTimestamp === undefined;
}

function seenCause(by: "list" | Operation, database: ExternalState, before: Before, copies: number): Cause {
  const fields = databaseChanges(before.database, database);
  if (fields.length === 0 && copies === 0) return seenAsBefore(by, database.providerState);
  return { kind: "seen", by, state: sharedText(database.providerState), fields, copies };
}

const seenAsBefore = shared((by, state): Cause => ({
  kind: "seen",
  by: by as "list" | Operation,
  state,
  fields: NONE,
  copies: 0,
}));
const notThere = shared((operation): Cause => ({
  kind: "seen",
  by: operation as Operation,
  state: undefined,
  fields: NONE,
  copies: 0,
}));
const ended = shared((operation, outcome): Cause => ({
  kind: "ended",
  operation: operation as Operation,
  outcome: outcome === "" ? undefined : outcome,
}));

const ANNOTATIONS = Object.values(ANNOTATION);

/** Returns the changes to the spec and to the operator's annotations. */
function objectChanges(
  before: ExternalDatabase | undefined,
  after: ExternalDatabase,
): readonly FieldChange[] {
  if (before === undefined || before === after) return NONE;
  const changes: FieldChange[] = [];
  if (before.metadata.generation !== after.metadata.generation) {
    compare("spec", before.spec, after.spec, changes);
  }
  const was = before.metadata.annotations;
  const is = after.metadata.annotations;
  if (was !== is) {
    for (const name of ANNOTATIONS) {
      if (was?.[name] !== is?.[name]) changes.push(changeOf(name, was?.[name], is?.[name]));
    }
  }
  return changes.length === 0 ? NONE : changes;
}

const SHOWN = ["state", "engine", "version", "sizeGb", "endpoint", "deletionProtection"] as const;

function databaseChanges(before: ExternalState | undefined, after: ExternalState): readonly FieldChange[] {
  if (before === undefined || before === after || before.id !== after.id) return NONE;
  let changes: FieldChange[] | undefined;
  for (const field of SHOWN) {
    if (before[field] !== after[field]) {
      (changes ??= []).push(changeOf(field, before[field], after[field]));
    }
  }
  return changes ?? NONE;
}

function compare(path: string, before: unknown, after: unknown, changes: FieldChange[]): void {
  const was = (before ?? {}) as Readonly<Record<string, unknown>>;
  const is = (after ?? {}) as Readonly<Record<string, unknown>>;
  for (const key of new Set([...Object.keys(was), ...Object.keys(is)])) {
    if (!equal(was[key], is[key])) {
      changes.push(changeOf(fieldName(path, key), was[key], is[key]));
    }
  }
}

function changeOf(field: string, from: unknown, to: unknown): FieldChange {
  return { field, from: short(from), to: short(to) };
}

function short(value: unknown): unknown {
  return typeof value === "string" ? truncate(value, MAX_VALUE) : value;
}

const fieldName = shared((path, key) => `${path}.${key}`);

/** Returns whether two causes are similar enough to merge into one history entry. */
export function sameCause(a: Cause, b: Cause): boolean {
  if (a === b) return true;
  if (a.kind !== b.kind) return false;
  switch (a.kind) {
    case "object": { // Relevant changes always get their own entry.
      const other = b as typeof a;
      return isPlain(a) && isPlain(other);
    }
    case "start": {
      const other = b as typeof a;
      return a.resourceVersion === other.resourceVersion && isPlain(a) && isPlain(other);
    }
    case "failed": {
      const other = b as typeof a;
      return a.operation === other.operation && a.errorClass === other.errorClass && a.code === other.code;
    }
    default:
      return equal(a, b);
  }
}

/** Returns whether only irrelevant fields changed, such as labels or the status. */
function isPlain(cause: Cause & { readonly kind: "object" | "start" }): boolean {
  return cause.fields.length === 0 && !cause.deletion &&
    !("lostVersion" in cause && cause.lostVersion !== undefined);
}
