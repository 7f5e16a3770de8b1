/**
 * Reads the parts of a resource that several commands need.
 *
 * @module
 */
import type { Binding, Condition, ExternalDatabase } from "../api/schema.ts";
import type { Access } from "../api/users.ts";

/** A database user. The main user has no name, and a user without a Secret has no binding. */
export interface User {
  readonly name: string | undefined;
  readonly access: Access;
  readonly binding: Binding | undefined;
}

/** Returns the main user, followed by those in `spec.users`. */
export function usersOf({ spec, status }: ExternalDatabase): User[] {
  const bindingOf = (name: string) => status?.userBindings?.find(({ user }) => user === name);
  // A binding names its Secret before that exists, and gets an ID once the database has the password.
  const published = (binding: Binding | undefined) => binding?.id === undefined ? undefined : binding;
  return [
    { name: undefined, access: "Owner", binding: published(status?.binding) },
    ...(spec.users ?? []).map(({ name, access }) => ({ name, access, binding: published(bindingOf(name)) })),
  ];
}

/** Returns a condition, unless it describes an earlier spec. */
export function currentCondition(
  { metadata, status }: ExternalDatabase,
  type: string,
): Condition | undefined {
  return status?.conditions?.find((c) => c.type === type && c.observedGeneration === metadata.generation);
}

/** Says why the resource is not ready and synced. Returns `undefined` if it is. */
export function problemOf(database: ExternalDatabase): string | undefined {
  const conditions = ["Synced", "Ready"].map((type) => currentCondition(database, type));
  if (conditions.includes(undefined)) return "The operator has not seen the current spec yet.";
  const cause = conditions.find((condition) => condition?.status !== "True");
  return cause && `${cause.reason}: ${cause.message}`;
}

/** Says why a user has no Secret. */
export function missingSecret(database: ExternalDatabase): Error {
  const cause = problemOf(database) ??
    (database.spec.managementPolicy === "ObserveOnly"
      ? "The operator only observes its database."
      : "Set spec.connectionSecretRef to request one.");
  return new Error(`${database.metadata.name} has no connection Secret. ${cause}`);
}
