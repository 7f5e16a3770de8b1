/**
 * The validation rules that relate several fields of an ExternalDatabaseClass.
 *
 * @module
 */
import { BACKUP_DEFAULTS } from "./backups.ts";
import { durationMs } from "./duration.ts";
import { celIsDuration, celSeconds } from "./duration_schema.ts";
import { LABEL_KEY, LABEL_VALUE, NAMESPACE } from "./formats.ts";
import { eachItem, type Rule } from "./rules.ts";
import type { Settings } from "./settings.ts";

/** What the class API needs to know about a provider. */
export interface ProviderSummary {
  /** The name in `spec.provider`, logs and metrics. */
  readonly name: string;
  /** Describes the keys that the provider reads from the class's credentials Secret. */
  readonly secretKeys?: string;
  /** Whether a class can set `spec.tags`. */
  readonly classTags?: true;
  /** Whether a class can set `spec.backups`. */
  readonly backups?: true;
  /** Never list credentials, roles, endpoints, regions, templates, prefixes, images or timing bounds. */
  readonly settings?: Settings;
}

/** Returns the fields of a class's `spec` that only other providers support. */
export function unsupportedClassFields({ classTags, backups }: ProviderSummary): ("tags" | "backups")[] {
  return [...classTags ? [] : ["tags" as const], ...backups ? [] : ["backups" as const]];
}

/** Returns the rules for the `spec` of one provider's classes. `checkClass` has the operator's checks. */
export function providerRules(provider: ProviderSummary): Rule<unknown>[] {
  const { name, settings = {} } = provider;
  const names = Object.keys(settings);
  const requirement = names.length === 0 ? "must be empty" : `can list only ${names.join(", ")}`;
  const parameters: Rule<unknown> = {
    cel: (spec) =>
      `${spec}.provider != '${name}' || !has(${spec}.allowed) || !has(${spec}.allowed.parameters) || ` +
      `${spec}.allowed.parameters.all(p, p.name in ${JSON.stringify(names)})`,
    message: `with provider ${name}, allowed.parameters ${requirement}`,
  };
  const refusals = unsupportedClassFields(provider).map((field): Rule<unknown> => ({
    cel: (spec) => `${spec}.provider != '${name}' || !has(${spec}.${field})`,
    message: `provider ${name} does not support ${field}; remove spec.${field}`,
  }));
  return [parameters, ...refusals];
}

type Range<T> = { readonly min?: T | undefined; readonly max?: T | undefined };

/** The rule of `allowed.sizeGb`. */
export const SIZE_RANGE: Rule<Range<number>> = {
  cel: (range) => `!has(${range}.min) || !has(${range}.max) || ${range}.min <= ${range}.max`,
  holds: ({ min = 0, max = Infinity }) => min <= max,
  message: "min must not be greater than max",
};

/** The rule of `allowed.recoveryWindow`. It accepts a malformed duration, which has its own rule. */
export const RECOVERY_WINDOW_RANGE: Rule<Range<string>> = {
  cel(range) {
    const [min, max] = [`${range}.min`, `${range}.max`];
    const skipped = [min, max].map((end) => `!has(${end}) || !${celIsDuration(end)}`).join(" || ");
    return `${skipped} || ${celSeconds(min)} <= ${celSeconds(max)}`;
  },
  holds: ({ min, max }) => (durationMs(min) ?? 0) <= (durationMs(max) ?? Infinity),
  message: "min must not be longer than max",
};

/** The rule of `backups`. It accepts a malformed duration, which has its own rule. */
export const KEEP_COVERS_INTERVAL: Rule<{ keep?: string | undefined; interval?: string | undefined }> = {
  cel(backups) {
    const valueOf = (field: "keep" | "interval") =>
      `(has(${backups}.${field}) ? ${backups}.${field} : '${BACKUP_DEFAULTS[field]}')`;
    const [keep, interval] = [valueOf("keep"), valueOf("interval")];
    const isMalformed = `!${celIsDuration(keep)} || !${celIsDuration(interval)}`;
    return `${isMalformed} || ${celSeconds(keep)} >= ${celSeconds(interval)}`;
  },
  holds: ({ keep = BACKUP_DEFAULTS.keep, interval = BACKUP_DEFAULTS.interval }) =>
    (durationMs(keep) ?? Infinity) >= (durationMs(interval) ?? 0),
  message: `keep (default ${BACKUP_DEFAULTS.keep}) must not be shorter than interval ` +
    `(default ${BACKUP_DEFAULTS.interval}). The unit m means minutes, so write 30d for a month`,
};

/** The rules of a label selector. */
export const SELECTOR_RULES: readonly Rule<unknown>[] = [{
  cel: (selector) =>
    `!has(${selector}.matchLabels) || ${selector}.matchLabels.all(key, ${LABEL_KEY.cel("key")} && ` +
    `${LABEL_VALUE.cel(`${selector}.matchLabels[key]`)})`,
  message: "must have valid label keys and values in matchLabels, such as example.com/team: team-a",
}, {
  cel: (selector) =>
    `!has(${selector}.matchExpressions) || ${selector}.matchExpressions.all(e, ` +
    "(e.operator in ['In', 'NotIn']) == (has(e.values) && size(e.values) > 0))",
  message: "must have values for the operators In and NotIn, and none for Exists and DoesNotExist",
}];

const NOT_EMPTY: Rule<unknown> = {
  cel: (selector) =>
    ["matchLabels", "matchExpressions"].map((part) =>
      `has(${selector}.${part}) && size(${selector}.${part}) > 0`
    )
      .join(" || "),
  message:
    'must not be empty, because every namespace could then read the data. Select a label, such as matchLabels: {preview: "true"}',
};

/** The rules of `copyGrants`. */
export const COPY_GRANT_RULES: readonly Rule<unknown>[] = [
  eachItem(NAMESPACE, "namespace"),
  ...[NOT_EMPTY, ...SELECTOR_RULES].map((rule) => eachItem(rule, "targetNamespaceSelector")),
];
