/**
 * Validates stored specs. A resource stored under an older or modified CRD may be invalid, and must report
 * that instead of crashing its actor.
 *
 * @module
 */
import { escapeUnsafe } from "../util/text.ts";
import { restoreFromProblem } from "./copy.ts";
import { parseDuration } from "./duration.ts";
import { type ExternalDatabaseSpec, POLL_INTERVAL_MS, specSchema } from "./schema.ts";
import { templateProblem } from "./secret_template.ts";
import { tagsProblem } from "./tags.ts";
import { defaultSecretName } from "./users.ts";

/** A valid spec, or a message that names the invalid field. */
export type SpecValidation =
  | { readonly ok: true; readonly spec: ExternalDatabaseSpec }
  | { readonly ok: false; readonly message: string };

/** The same format as in the CEL rule for `spec.pollInterval`. */
const POLL_INTERVAL = /^(?:\d{1,5}[smhd])+$/;

/** Validates the stored spec of the resource named `resource`, and drops unknown fields. Never throws. */
export function validateSpec(value: unknown, resource = ""): SpecValidation {
  const parsed = specSchema.safeParse(value);
  if (!parsed.success) {
    const issue = parsed.error.issues[0];
    const path = issue?.path ?? [];
    return invalid(path.map(String), valueAt(value, path), issue?.message);
  }
  const { pollInterval, managementPolicy, providerId, rotation, restoreFrom } = parsed.data;
  if (managementPolicy === "ObserveOnly" && providerId === undefined) {
    return { ok: false, message: "spec.providerId is required when managementPolicy is ObserveOnly" };
  }
  if (pollInterval !== undefined && !isPollInterval(pollInterval)) {
    return invalid(
      ["pollInterval"],
      pollInterval,
      "must be a duration from 10s to 24h, such as 30s, 5m or 1h30m",
    );
  }
  if (rotation !== undefined && parseDuration(rotation.interval) === 0) {
    return invalid(["rotation", "interval"], rotation.interval, "must be at least 1s");
  }
  // Check the raw spec instead of the parsed one, because parsing drops a tag named __proto__.
  const raw = value as ExternalDatabaseSpec;
  const message = tagsProblem(raw.tags) ?? secretsProblem(raw, resource) ??
    (restoreFrom && restoreFromProblem(restoreFrom));
  return message === undefined ? { ok: true, spec: parsed.data } : { ok: false, message };
}

/** Returns the first problem with the users and the Secrets that the spec requests. */
function secretsProblem(
  { connectionSecretRef, users = [] }: ExternalDatabaseSpec,
  resource: string,
): string | undefined {
  const fields = new Map<string, string>();
  for (const [n, user] of [undefined, ...users].entries()) {
    if (user && users.find(({ name }) => name === user.name) !== user) {
      return `spec.users has two users named "${user.name}". Give each user its own name`;
    }
    const field = user ? `spec.users[${n - 1}].secretRef` : "spec.connectionSecretRef";
    const ref = user ? user.secretRef : connectionSecretRef;
    const name = ref?.name ?? defaultSecretName(resource, user?.name);
    if (fields.has(name)) {
      return `${
        fields.get(name)
      } and ${field} both refer to Secret "${name}". Set another name in ${field}.name`;
    }
    fields.set(name, field);
    const entry = templateProblem(ref);
    if (entry === undefined) continue;
    const key = escapeUnsafe(JSON.stringify(entry.key.slice(0, 80)));
    return `${field}.${entry.field}[${key}] ${entry.problem}`;
  }
  return undefined;
}

function isPollInterval(text: string): boolean {
  if (!POLL_INTERVAL.test(text)) return false;
  const ms = parseDuration(text);
  return ms >= POLL_INTERVAL_MS.min && ms <= POLL_INTERVAL_MS.max;
}

function invalid(path: readonly string[], value: unknown, why?: string): SpecValidation {
  return { ok: false, message: invalidFieldMessage(path, value, why) };
}

/** Returns a one-line message with an invalid spec field, its value and the reason. */
export function invalidFieldMessage(path: readonly string[], value: unknown, why = "invalid value"): string {
  const field = ["spec", ...path].join(".");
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
