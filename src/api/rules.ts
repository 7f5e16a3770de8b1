/**
 * Validation rules. Each is written once, and enforced twice: by the API server, as CEL with a message in plain
 * words, and by the operator, because a stored object may predate the rule.
 *
 * @module
 */
import * as z from "zod";

/** A requirement on a value of type `T`. */
export interface Rule<T> {
  /** Returns a CEL expression that is true if `subject`, which is another expression, is valid. */
  readonly cel: (subject: string) => string;
  /** The operator's check. Absent if a stored violation is harmless, or if the operator handles it elsewhere. */
  readonly holds?: (value: T) => boolean;
  /** Says what is allowed. It follows the name of the field. */
  readonly message: string;
}

/**
 * A CEL expression that exempts a stored value, so that no rule can block a deletion or a status update.
 *
 * The API server's own ratcheting is not enough. It skips status updates before Kubernetes 1.33, and never
 * excuses a rule that fails with an error, as every rule does on a stored value of the wrong type. Such a
 * value is not equal to itself. If it is nested, `==` fails too, unless it compares two lists and has `self` on the left.
 */
export const STORED = "oldSelf != oldSelf || (oldSelf.hasValue() && [self] == [oldSelf.value()])";

/**
 * Adds rules to a field's schema. Call it last, and only once.
 *
 * The API server cannot find the stored value of a field inside an atomic list. Put such a rule on the list
 * instead, with {@linkcode eachItem}.
 */
export function withRules<S extends z.ZodType>(schema: S, ...rules: readonly Rule<z.output<S>>[]): S {
  return rules.reduce((all, { holds, message }) => holds ? all.refine(holds, message) : all, schema)
    .meta(validations(rules));
}

function validations(rules: readonly Rule<never>[]) {
  return {
    "x-kubernetes-validations": rules.map(({ cel, message }) => ({
      rule: `${STORED} || (${cel("self")})`,
      message,
      optionalOldSelf: true,
    })),
  };
}

/** Returns the schema of a string of at most `max` characters. */
export function text(max: number, ...rules: readonly Rule<string>[]): z.ZodString {
  return withRules(z.string().max(max), ...rules);
}

interface MapLimits {
  readonly maxEntries: number;
  readonly keys: readonly Rule<string>[];
  readonly values: z.ZodString;
}

/**
 * Returns the schema of a map of strings. An issue with an entry has the entry's key in `params.key`.
 * `z.record` is not used, because it would hide a key named `__proto__` from the rules.
 */
export function stringMap({ maxEntries, keys, values }: MapLimits) {
  const map = z.unknown().superRefine((value, ctx) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      return ctx.addIssue("must be a map");
    }
    for (const [index, [key, item]] of Object.entries(value).entries()) {
      const message = index >= maxEntries
        ? `exceeds the limit of ${maxEntries} entries`
        : keys.find(({ holds }) => holds?.(key) === false)?.message ??
          values.safeParse(item).error?.issues[0]?.message;
      if (message !== undefined) return ctx.addIssue({ code: "custom", message, params: { key } });
    }
  });
  const { $schema: _, ...additionalProperties } = z.toJSONSchema(values);
  return map.meta({
    type: "object",
    maxProperties: maxEntries,
    additionalProperties,
    ...validations(keys.map((rule) => eachItem(rule))),
  }) as z.ZodType<Record<string, string>>;
}

/** The metadata of a list whose entries server-side apply merges by the field `key`. */
export function mapList(key: string) {
  return { "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": [key] };
}

function celMatch(subject: string, { source, ignoreCase }: RegExp): string {
  return `${subject}.matches(${JSON.stringify(ignoreCase ? `(?i)${source}` : source)})`;
}

/** Requires a match. The pattern must also be valid in RE2, which has no lookaround. */
export function matching(pattern: RegExp, message: string): Required<Rule<string>> {
  return { cel: (subject) => celMatch(subject, pattern), holds: (value) => pattern.test(value), message };
}

/** Forbids a match, unless the value also matches `except`. */
export function notMatching(pattern: RegExp, message: string, except?: RegExp): Rule<string> {
  return {
    cel: (subject) => `!${celMatch(subject, pattern)}${except ? ` || ${celMatch(subject, except)}` : ""}`,
    holds: (value) => !pattern.test(value) || except?.test(value) === true,
    message,
  };
}

/** Makes the API server apply a rule to each item of a list or key of a map, or to one field of each item. */
export function eachItem({ cel, message }: Rule<never>, field?: string): Rule<unknown> {
  // Kubernetes escapes the words that CEL reserves.
  const item = field ? `item.${field === "namespace" ? "__namespace__" : field}` : "item";
  return {
    cel: (subject) => `${subject}.all(item, ${cel(item)})`,
    message: field ? `each ${field} ${message}` : message,
  };
}

/**
 * Returns the validation that requires a spec. If `spec` were marked as required instead, the API server would
 * reject every patch to a stored object without one, including the status patch that reports the problem.
 */
export function specRequired(fields: string) {
  return {
    rule: "has(self.spec) || (oldSelf.hasValue() && !has(oldSelf.value().spec))",
    message: `spec is required; set at least ${fields}`,
    fieldPath: ".spec",
    reason: "FieldValueRequired",
    optionalOldSelf: true,
  };
}
