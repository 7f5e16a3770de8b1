/**
 * Label and field selectors. Unlike Kubernetes, the embedded API accepts any field in a field selector.
 *
 * @module
 */
import { badRequest } from "./errors.ts";
import { type KubeObject, type Query, valueAt } from "./types.ts";

/** Returns whether an object is selected. */
export type Selector = (object: KubeObject) => boolean;

type Lookup = (object: KubeObject, key: string) => unknown;

const COMMA_OUTSIDE_PARENTHESES = /,(?![^(]*\))/;

/** Combines the namespace, `labelSelector` and `fieldSelector` of a request into one predicate. */
export function parseSelector(namespace: string | undefined, query: Query): Selector {
  const requirements = [
    ...parse(query.labelSelector, (object, key) => valueAt(object.metadata.labels, key)),
    ...parse(query.fieldSelector, (object, key) => String(valueAt(object, ...key.split(".")) ?? "")),
  ];
  if (namespace !== undefined) requirements.unshift(({ metadata }) => metadata.namespace === namespace);
  return (object) => requirements.every((matches) => matches(object));
}

function parse(selector: string | undefined, lookup: Lookup): Selector[] {
  if (!selector) return [];
  return selector.split(COMMA_OUTSIDE_PARENTHESES).map((text) => parseRequirement(text.trim(), lookup));
}

function parseRequirement(text: string, lookup: Lookup): Selector {
  const [, not, name] = /^(!?)([\w./-]+)$/.exec(text) ?? [];
  if (name !== undefined) return (object) => (lookup(object, name) === undefined) === (not === "!");

  const [, key, operator, list = ""] = /^([\w./-]+)\s*(==?|!=)(.*)$/.exec(text) ??
    /^([\w./-]+)\s+(in|notin)\s*\((.*)\)$/.exec(text) ?? [];
  if (key === undefined) throw badRequest(`unable to parse requirement: ${text}`);
  const values: unknown[] = list.split(",").map((value) => value.trim());
  const negated = operator === "!=" || operator === "notin";
  return (object) => values.includes(lookup(object, key)) !== negated;
}
