/**
 * Types and helpers for building the conditions in a resource's status.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { truncateText, withoutUnsafe } from "../../util/text.ts";
import type { ConditionType, Reason } from "../vocabulary.ts";

/** A condition without its type and timestamp. */
export interface ConditionValue {
  readonly status: "True" | "False" | "Unknown";
  readonly reason: Reason;
  /** Describes the problem, then the fix. */
  readonly message: string;
  /**
   * The message quotes a provider error. The status is not rewritten if only the IDs or times in that error
   * change.
   */
  readonly fromProvider?: true | undefined;
  /** A retry is likely to succeed without user action. */
  readonly retrying?: boolean | undefined;
  /** The condition normally clears within moments, so it does not trigger a status write. */
  readonly transient?: true | undefined;
}

/** The conditions that a state reports. */
export interface Conditions {
  readonly ready: ConditionValue;
  readonly synced: ConditionValue;
}

/** Returns a condition with status `False`. */
export function no(reason: Reason, message: string): ConditionValue {
  return { status: "False", reason, message };
}

/** Returns a condition with status `Unknown`. */
export function unknown(reason: Reason, message: string): ConditionValue {
  return { status: "Unknown", reason, message };
}

/** Marks a condition as short-lived, so that it does not trigger a status write. */
export function transient(condition: ConditionValue): ConditionValue {
  return { ...condition, transient: true };
}

/** Returns a condition from the resource's status. */
export function storedCondition(object: ExternalDatabase, type: ConditionType): ConditionValue | undefined {
  const stored = object.status?.conditions?.find((c) => c.type === type);
  return stored && { status: stored.status, reason: stored.reason as Reason, message: stored.message };
}

/** Maximum length of an Event's message and of most others, in UTF-16 code units. Only an import's SQL needs more. */
export const MAX_LINE = 1_024;

/** Removes control characters from a message and truncates it. */
export function oneLine(message: string, max = MAX_LINE): string {
  return truncateText(withoutUnsafe(message), max);
}

/**
 * Removes request IDs, times and durations from a provider error, so that a repeated error causes no status
 * write.
 */
export function normalize(message: string): string {
  const lasting = message
    .replace(/[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/gi, "…")
    .replace(/\b\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:?\d\d)\b/g, "…")
    .replace(/\b(request[ -]?id)\b["':= ]*[\w-]+/gi, "$1 …")
    .replace(/\bwithin \d+(\.\d+)? ?(ms|s|seconds?)\b/gi, "in time")
    .replace(/\btimed out after \d+ ms\b/g, "timed out")
    .replace(/\b(in|after) \d+(\.\d+)? ?(ms|s|seconds?)\b/gi, "$1 …");
  return oneLine(lasting);
}
