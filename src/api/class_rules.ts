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

type Backups = Partial<
  Record<"keep" | "interval" | "monthlyAfter" | "serverSideEncryption" | "kmsKeyId", string | undefined>
>;

function celOrDefault(backups: string, field: "keep" | "interval"): string {
  return `(has(${backups}.${field}) ? ${backups}.${field} : '${BACKUP_DEFAULTS[field]}')`;
}

/** Compares two durations. It accepts a malformed one, which has its own rule. */
function celCompare(a: string, operator: ">=" | "<", b: string): string {
  return `(!${celIsDuration(a)} || !${celIsDuration(b)} || ${celSeconds(a)} ${operator} ${celSeconds(b)})`;
}

const KEEP_COVERS_INTERVAL: Rule<Backups> = {
  cel: (backups) => celCompare(celOrDefault(backups, "keep"), ">=", celOrDefault(backups, "interval")),
  holds: ({ keep = BACKUP_DEFAULTS.keep, interval = BACKUP_DEFAULTS.interval }) =>
    (durationMs(keep) ?? Infinity) >= (durationMs(interval) ?? 0),
  message: `keep (default ${BACKUP_DEFAULTS.keep}) must not be shorter than interval ` +
    `(default ${BACKUP_DEFAULTS.interval}). The unit m means minutes, so write 30d for a month`,
};

const MONTHLY_AFTER_RANGE: Rule<Backups> = {
  cel(backups) {
    const after = `${backups}.monthlyAfter`;
    const limits = [
      celCompare(after, ">=", "'1d'"),
      celCompare(after, ">=", celOrDefault(backups, "interval")),
      celCompare(after, "<", celOrDefault(backups, "keep")),
    ];
    return `!has(${after}) || ${limits.join(" && ")}`;
  },
  holds({ monthlyAfter, keep = BACKUP_DEFAULTS.keep, interval = BACKUP_DEFAULTS.interval }) {
    const ms = durationMs(monthlyAfter);
    if (ms === undefined) return true;
    return ["1d", interval].every((min) => ms >= (durationMs(min) ?? 0)) &&
      ms < (durationMs(keep) ?? Infinity);
  },
  message:
    `monthlyAfter must be at least 1d and interval, and less than keep (default ${BACKUP_DEFAULTS.keep}), ` +
    "as in {keep: 365d, monthlyAfter: 14d}",
};

/** It goes by the stored `monthlyAfter`, because a revert in Git removes that field and shortens `keep` at once. */
const MONTHLY_BACKUPS_STAY: Rule<Backups> = {
  cel: (backups) =>
    "!oldSelf.hasValue() || !has(oldSelf.value().monthlyAfter) || " +
    celCompare(celOrDefault(backups, "keep"), ">=", celOrDefault("oldSelf.value()", "keep")),
  message: "a shorter keep would erase monthly backups. To do that on purpose, " +
    "first remove only monthlyAfter and apply the class, and then shorten keep",
};

const KEY_NEEDS_KMS: Rule<Backups> = {
  cel: (backups) =>
    `!has(${backups}.kmsKeyId) || !has(${backups}.serverSideEncryption) || ${backups}.serverSideEncryption != 'AES256'`,
  holds: ({ kmsKeyId, serverSideEncryption }) => kmsKeyId === undefined || serverSideEncryption !== "AES256",
  message: "AES256 takes no key. Remove kmsKeyId, or set serverSideEncryption to aws:kms",
};

/** The rules of `backups`. */
export const BACKUP_RULES: readonly Rule<Backups>[] = [
  KEEP_COVERS_INTERVAL,
  MONTHLY_AFTER_RANGE,
  MONTHLY_BACKUPS_STAY,
  KEY_NEEDS_KMS,
];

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
