/**
 * Parses the text form of a Kubernetes label selector, as `kubectl --selector` accepts it.
 *
 * @module
 */
import type { LabelSelector } from "./class_schema.ts";

type Requirement = NonNullable<LabelSelector["matchExpressions"]>[number];

const NAME = "[A-Za-z0-9](?:[-\\w.]{0,61}[A-Za-z0-9])?";
const KEY = `(?:[a-z0-9](?:[-a-z0-9.]{0,251}[a-z0-9])?/)?${NAME}`;
const VALUE = `\\s*(?:${NAME}\\s*)?`;
const EXISTENCE = new RegExp(`^(!?)\\s*(${KEY})$`);
const EQUALITY = new RegExp(`^(${KEY})\\s*(==?|!=)(${VALUE})$`);
const MEMBERSHIP = new RegExp(`^(${KEY})\\s+(in|notin)\\s*\\((${VALUE}(?:,${VALUE})*)\\)$`);
/** A comma outside parentheses. */
const SEPARATOR = /,(?![^(]*\))/;

/**
 * Parses equality-based and set-based requirements, such as `tier=gold,region in (eu, us),!legacy`.
 * @throws {Error} If a requirement is malformed.
 */
export function parseLabelSelector(text: string): LabelSelector {
  return { matchExpressions: text.split(SEPARATOR).map((part) => parseRequirement(part.trim())) };
}

function parseRequirement(text: string): Requirement {
  const [, negated, name] = EXISTENCE.exec(text) ?? [];
  if (name !== undefined) return { key: name, operator: negated ? "DoesNotExist" : "Exists" };
  const [, key, operator, values] = EQUALITY.exec(text) ?? MEMBERSHIP.exec(text) ?? [];
  if (key === undefined || values === undefined) {
    throw new Error(
      `"${text}" is not a label requirement. Use a label selector, such as shard=a, "shard in (a,b)" or !shard`,
    );
  }
  return {
    key,
    operator: operator === "!=" || operator === "notin" ? "NotIn" : "In",
    values: values.split(",").map((value) => value.trim()),
  };
}
