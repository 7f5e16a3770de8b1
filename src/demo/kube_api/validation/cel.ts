/**
 * Evaluates the CEL rules (`x-kubernetes-validations`) and list types of a schema.
 *
 * @module
 */
import { Environment, Optional, type ParseResult } from "@marcbachmann/cel-js";
import { STORED } from "../../../api/rules.ts";
import { equal } from "../../../util/equal.ts";
import { isObject } from "../../../util/json.ts";
import { type FieldError, invalidValue } from "../errors.ts";
import { childSchema, type Schema, valueAt } from "../types.ts";
import { fieldPath } from "./schema.ts";

interface Rule {
  readonly rule: string;
  readonly message?: string;
  readonly reason?: string;
  readonly fieldPath?: string;
  readonly optionalOldSelf?: boolean;
}

/** Matches `has(x.value().field)`, which Kubernetes accepts but cel-js does not. */
const HAS_ON_CALL = /\bhas\((\w+\.value\(\))\.([\w.]+)\)/g;

const environment = new Environment({ unlistedVariablesAreDyn: true, enableOptionalTypes: true })
  .registerFunction("string.replace(string, string): string", (text, from, to) => text.split(from).join(to))
  // The built-in `matches` knows neither `(?i)` nor Unicode classes.
  .registerFunction(
    "string.matchesRe2(string): bool",
    (text: string, pattern: string) =>
      new RegExp(pattern.replace(/^\(\?i\)/, ""), pattern.startsWith("(?i)") ? "iu" : "u").test(text),
  );
const programs = new WeakMap<Rule, ParseResult>();

/** Returns the rule violations in a value and its children. `old` is the previous value, if there is one. */
export function validateRules(
  value: unknown,
  old: unknown,
  schema: Schema,
  path: string[] = [],
): FieldError[] {
  if (value === undefined || equal(value, old)) return [];
  const rules = (schema["x-kubernetes-validations"] ?? []) as Rule[];
  const errors = rules.filter((rule) => !passes(rule, value, old)).map((rule) =>
    toFieldError(rule, path, value)
  );
  if (typeof value !== "object" || value === null) return errors;
  if (Array.isArray(value)) errors.push(...duplicates(value, schema, path));
  for (const [key, item] of Object.entries(value)) {
    const child = childSchema(schema, key);
    if (child !== undefined) errors.push(...validateRules(item, valueAt(old, key), child, [...path, key]));
  }
  return errors;
}

/** Returns the repeated items of a set, or the items of a map list whose keys are repeated. */
function duplicates(list: readonly unknown[], schema: Schema, path: string[]): FieldError[] {
  if ((schema["x-kubernetes-list-type"] ?? "atomic") === "atomic") return [];
  const keys = schema["x-kubernetes-list-map-keys"] as string[] | undefined;
  const ids = list.map((item) => JSON.stringify(item, keys));
  return ids.flatMap((id, i) =>
    ids.indexOf(id) === i ? [] : { field: fieldPath([...path, `${i}`]), message: `Duplicate value: ${id}` }
  );
}

function passes(rule: Rule, value: unknown, old: unknown): boolean {
  let oldSelf = toCel(old);
  if (rule.optionalOldSelf) oldSelf = old === undefined ? Optional.none() : Optional.of(oldSelf);
  // A rule that compares with the previous value applies only to updates.
  if (oldSelf === undefined && /\boldSelf\b/.test(rule.rule)) return true;
  const program = programs.get(rule) ??
    environment.parse(translate(rule.rule));
  programs.set(rule, program);
  try {
    return program({ self: toCel(value), oldSelf }) === true;
  } catch {
    return false; // Kubernetes also rejects a value if its rule cannot be evaluated.
  }
}

/** Rewrites the parts of a rule that cel-js does not support. An unchanged value never gets this far. */
function translate(rule: string): string {
  return rule.replace(STORED, "false").replace(HAS_ON_CALL, "[$1].all(v, has(v.$2))")
    .replaceAll("oldSelf.value().", "dyn(oldSelf.value()).")
    .replaceAll(".matches(", ".matchesRe2(").replaceAll(".__namespace__", '["namespace"]');
}

function toFieldError(rule: Rule, path: string[], value: unknown): FieldError {
  const field = fieldPath(rule.fieldPath === undefined ? path : [...path, rule.fieldPath.slice(1)]);
  const detail = rule.message ?? `failed rule: ${rule.rule}`;
  return rule.reason === "FieldValueRequired"
    ? { field, message: `Required value: ${detail}` }
    : invalidValue(field, value, detail);
}

/** Converts integers to BigInt, because cel-js treats every JavaScript number as a double. */
function toCel(value: unknown): unknown {
  if (Number.isInteger(value)) return BigInt(value as number);
  if (Array.isArray(value)) return value.map(toCel);
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, toCel(item)]));
}
