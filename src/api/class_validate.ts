/**
 * Validates stored classes. A class stored under an older or modified CRD may be invalid, and must not crash
 * the operator or overload its provider.
 *
 * @module
 */
import { type ProviderSummary, unsupportedClassFields } from "./class_rules.ts";
import { type ClassSpec, classSpecSchemaFor, type LabelSelector } from "./class_schema.ts";
import { isDuration, parseDuration } from "./duration.ts";
import { POLL_INTERVAL, POLL_INTERVAL_MS } from "./duration_schema.ts";
import { settingProblem } from "./settings.ts";
import { invalidFieldMessage, issueMessage } from "./validate.ts";

/** The result of validating a class. */
export interface ClassCheck {
  /** A message that names the invalid field. If set, the class's databases must not be created or changed. */
  readonly problem?: string | undefined;
  /**
   * The spec without its invalid fields. Undefined if the provider, parameters or Secret reference is
   * invalid.
   */
  readonly spec?: ClassSpec | undefined;
  /** The poll interval in milliseconds, if the class sets a valid one. */
  readonly pollMs?: number | undefined;
  /** Describes the values that were replaced by the nearest limit, and the grants that are ignored. */
  readonly clamped?: string | undefined;
}

/** The fields that select the provider account. */
const ACCOUNT_FIELDS: ReadonlySet<string> = new Set(["provider", "parameters", "credentialsSecretRef"]);
/** The schema's maximum rate limits. Larger values are clamped. */
const MAXIMUMS = { concurrency: 4_096, perSecond: 100_000 } as const;
const HINT = "; correct the class's spec";

type Draft = Record<string, unknown>;

function draftOf(value: unknown): Draft | undefined {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? { ...value } : undefined;
}

/** Validates the spec of a stored class and drops unknown fields. Never throws. */
export function checkClass(value: unknown, providers: readonly ProviderSummary[]): ClassCheck {
  const schema = classSpecSchemaFor(providers);
  const draft = draftOf(value);
  if (draft === undefined) return { problem: `spec is missing, or is not an object${HINT}` };
  const clamped: string[] = [];
  const { pollMs, problem } = clamp(draft, clamped);
  const whole = schema.safeParse(draft);
  const issues = whole.error?.issues ?? [];
  for (const field of issues.map(({ path }) => String(path[0]))) {
    if (!ACCOUNT_FIELDS.has(field)) delete draft[field];
  }
  const spec = whole.data ?? schema.safeParse(draft).data;
  let invalid = issues[0] && issueMessage(value, issues[0]);
  if (spec !== undefined) {
    const provider = providers.find(({ name }) => name === spec.provider)!;
    for (const field of unsupportedClassFields(provider).filter((field) => spec[field] !== undefined)) {
      invalid ??= `spec.${field} is not supported by provider "${provider.name}"`;
      delete spec[field];
    }
    invalid ??= overridesProblem(spec, provider);
    dropOpenGrants(spec, clamped);
  }
  return {
    spec,
    pollMs,
    clamped: clamped.join("; ") || undefined,
    problem: invalid === undefined ? problem : `${invalid}${HINT}`,
  };
}

/** Returns whether a selector has no requirement, or only `NotIn` with no values. */
function selectsAll({ matchLabels = {}, matchExpressions = [] }: LabelSelector): boolean {
  return Object.keys(matchLabels).length === 0 &&
    matchExpressions.every(({ operator, values = [] }) => operator === "NotIn" && values.length === 0);
}

/** Removes the copy grants that would let every namespace read a database. The class stays usable. */
function dropOpenGrants(spec: ClassSpec, notes: string[]): void {
  const kept = spec.copyGrants?.filter((grant) => !selectsAll(grant.targetNamespaceSelector));
  if (kept?.length === spec.copyGrants?.length) return;
  notes.push("spec.copyGrants has an empty targetNamespaceSelector, so that grant is ignored");
  spec.copyGrants = kept;
}

function overridesProblem({ allowed }: ClassSpec, { settings }: ProviderSummary): string | undefined {
  for (const { name, values = [undefined] } of allowed?.parameters ?? []) {
    for (const value of values) {
      const why = settingProblem(settings, name, value);
      if (why !== undefined) return invalidFieldMessage(["allowed", "parameters"], { name, value }, why);
    }
  }
  return undefined;
}

/**
 * Clamps the rate limits in `draft`. Also removes the poll interval from `draft` and returns it parsed and
 * clamped.
 */
function clamp(draft: Draft, clamped: string[]): Pick<ClassCheck, "pollMs" | "problem"> {
  const limits = draftOf(draft["rateLimit"]);
  for (const [field, most] of Object.entries(MAXIMUMS)) {
    const given = limits?.[field];
    if (limits === undefined || !Number.isInteger(given) || given as number <= most) continue;
    limits[field] = most;
    clamped.push(`spec.rateLimit.${field} ${given} is out of range, using ${most}`);
  }
  if (limits !== undefined) draft["rateLimit"] = limits;
  const defaults = draftOf(draft["defaults"]);
  const given = defaults?.["pollInterval"];
  if (defaults === undefined || given === undefined) return {};
  delete defaults["pollInterval"];
  draft["defaults"] = defaults;
  if (typeof given !== "string" || !isDuration(given)) {
    return {
      problem: `${invalidFieldMessage(["defaults", "pollInterval"], given, POLL_INTERVAL.message)}${HINT}`,
    };
  }
  const requested = parseDuration(given);
  const { min, max } = POLL_INTERVAL_MS;
  const pollMs = Math.min(Math.max(requested, min), max);
  if (pollMs !== requested) {
    clamped.push(
      `spec.defaults.pollInterval ${JSON.stringify(given)} is out of range, using ` +
        (pollMs === min ? "10s" : "24h"),
    );
  }
  return { pollMs };
}
