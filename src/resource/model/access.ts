/**
 * Evaluates the access rules that an administrator sets: which namespaces may use a class, and which existing
 * databases they may adopt or copy.
 *
 * @module
 */
import type { ClassSpec, LabelSelector } from "../../api/class_schema.ts";
import { TAG } from "../../api/constants.ts";
import type { ExternalDatabase, ObjectKey } from "../../api/schema.ts";
import type { Database } from "../../providers/provider.ts";
import type { View } from "../view.ts";

/**
 * Returns whether the class's `spec.adoption` allows the namespace to use an existing database or snapshot.
 *
 * A grant lists IDs, or plain names such as `orders`. A name selects only a `handmade` database (the operator did not
 * create it) that is not tagged for another namespace or cluster. Otherwise, a forgotten grant would cover any
 * database that takes the name later.
 */
export function isGranted(
  namespace: string,
  { id, tags, handmade, databaseName }: Pick<Database, "id" | "tags" | "handmade" | "databaseName">,
  view: View,
): boolean {
  const isOurs = (tags[TAG.namespace] ?? namespace) === namespace &&
    (tags[TAG.cluster] ?? view.clusterId) === view.clusterId;
  // A name with a slash could pass for the ID of another database.
  const name = handmade && isOurs && !databaseName?.includes("/") ? databaseName : undefined;
  return (view.class.adoption ?? []).some((grant) =>
    grant.namespace === namespace && grant.providerIds.some((each) => each === id || each === name)
  );
}

/**
 * Returns whether the source's class lets `target`, whose namespace has these labels, copy `source`. The source's
 * own namespace needs no grant, as long as it may use the class.
 */
export function mayCopy(
  target: ExternalDatabase,
  labels: Readonly<Record<string, string>>,
  source: ObjectKey,
  { allowed, copyGrants = [] }: Pick<ClassSpec, "allowed" | "copyGrants"> = {},
): boolean {
  if (source.namespace === target.metadata.namespace) {
    return matchesSelector(allowed?.namespaceSelector ?? {}, labels);
  }
  return copyGrants.some(({ namespace, names, targetNamespaceSelector }) =>
    namespace === source.namespace && (names?.includes(source.name) ?? true) &&
    matchesSelector(targetNamespaceSelector, labels)
  );
}

/** Returns whether the labels match a Kubernetes label selector. An empty selector matches everything. */
export function matchesSelector(
  { matchLabels = {}, matchExpressions = [] }: LabelSelector,
  labels: Readonly<Record<string, string>>,
): boolean {
  return Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values = [] }) => {
      const exists = Object.hasOwn(labels, key);
      const listed = values.some((value) => value === labels[key]);
      return { In: listed, NotIn: !listed, Exists: exists, DoesNotExist: !exists }[operator];
    });
}
