/**
 * Validates stored specs. A resource stored under an older or modified CRD may be invalid, and must report
 * that instead of crashing its actor.
 *
 * @module
 */
import type * as z from "zod";
import { escapeUnsafe } from "../util/text.ts";
import { CREATION_RULES } from "./creation_rules.ts";
import { type ExternalDatabaseSpec, specSchema } from "./schema.ts";

/** A valid spec, or a message that names the invalid field. */
export type SpecValidation =
  | { readonly ok: true; readonly spec: ExternalDatabaseSpec }
  | { readonly ok: false; readonly message: string };

/** Validates the stored spec of the resource named `resource`, and drops unknown fields. Never throws. */
export function validateSpec(value: unknown, resource = ""): SpecValidation {
  const parsed = specSchema.safeParse(value);
  if (!parsed.success) return { ok: false, message: issueMessage(value, parsed.error.issues[0]!) };
  const spec = parsed.data;
  const twice = spec.users?.find((user, _, all) => all.find(({ name }) => name === user.name) !== user);
  if (twice) {
    return {
      ok: false,
      message: `spec.users has two users named "${twice.name}". Give each user its own name`,
    };
  }
  const broken = CREATION_RULES.find(({ holds }) => holds?.(spec, resource) === false);
  return broken
    ? { ok: false, message: broken.explain?.(spec, resource) ?? broken.message }
    : { ok: true, spec };
}

/** Describes a schema's issue with a spec. It omits the value of a map's entry, which could be confidential. */
export function issueMessage(spec: unknown, issue: z.core.$ZodIssue): string {
  const path = issue.path.map(String);
  const key: string | undefined = issue.code === "custom" ? issue.params?.["key"] : undefined;
  if (key === undefined) return invalidFieldMessage(path, valueAt(spec, path), issue.message);
  return `${fieldName(path)}[${escapeUnsafe(JSON.stringify(key.slice(0, 80)))}]: ${issue.message}`;
}

function fieldName(path: readonly string[]): string {
  return ["spec", ...path].join(".").replace(/\.(\d+)(?=\.|$)/g, "[$1]");
}

/** Returns a one-line message with an invalid spec field, its value and the reason. */
export function invalidFieldMessage(path: readonly string[], value: unknown, why: string): string {
  const field = fieldName(path);
  if (value === undefined) return `${field} is missing`;
  const quoted = escapeUnsafe(JSON.stringify(value) ?? String(value));
  const short = quoted.length > 80 ? `${quoted.slice(0, 77)}…` : quoted;
  return `${field} is ${short}: ${why.replace(/^Invalid (input|string|option): /, "")}`;
}

/** Returns the value at a path, or `undefined` if the path does not exist. */
export function valueAt(value: unknown, path: readonly PropertyKey[]): unknown {
  let current = value;
  for (const key of path) {
    if (typeof current !== "object" || current === null) return undefined;
    current = (current as Record<PropertyKey, unknown>)[key];
  }
  return current;
}
