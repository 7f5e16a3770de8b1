/**
 * Reads the parts of a resource that several commands need.
 *
 * @module
 */
import { canonicalEngine } from "../../api/engines.ts";
import { offersRecovery } from "../../api/restore_points.ts";
import type { Binding, Condition, ExternalDatabase } from "../../api/schema.ts";
import { isOpen } from "../../api/transfer.ts";
import type { Access } from "../../api/users.ts";

/** A database user. The main user has no name, and a user without a Secret has no binding. */
export interface User {
  readonly name: string | undefined;
  readonly access: Access;
  readonly binding: Binding | undefined;
  /** The name in its `passwordSecretRef`. */
  readonly passwordSecret: string | undefined;
}

/** Returns the main user, followed by those in `spec.users`. */
export function usersOf({ spec, status }: ExternalDatabase): User[] {
  const bindingOf = (name: string) => status?.userBindings?.find(({ user }) => user === name);
  // A binding names its Secret before that exists, and gets an ID once the database has the password.
  const published = (binding: Binding | undefined) => binding?.id === undefined ? undefined : binding;
  return [
    {
      name: undefined,
      access: "Owner",
      binding: published(status?.binding),
      passwordSecret: spec.passwordSecretRef?.name,
    },
    ...(spec.users ?? []).map(({ name, access, passwordSecretRef }) => ({
      name,
      access,
      binding: published(bindingOf(name)),
      passwordSecret: passwordSecretRef?.name,
    })),
  ];
}

/** Returns `namespace/name`. */
export function nameOf({ metadata }: ExternalDatabase): string {
  return `${metadata.namespace}/${metadata.name}`;
}

/** Returns a condition, unless it describes an earlier spec. */
export function currentCondition(
  { metadata, status }: ExternalDatabase,
  type: string,
): Condition | undefined {
  return status?.conditions?.find((c) => c.type === type && c.observedGeneration === metadata.generation);
}

/** Returns whether the resource needs user action, for a reason that is not in `despite`. */
export function isStalled(database: ExternalDatabase, despite: readonly string[]): boolean {
  const stalled = currentCondition(database, "Stalled");
  return stalled !== undefined && !despite.includes(stalled.reason);
}

/** Says why the resource is not ready. Returns `undefined` if it is. */
export function unreadiness(database: ExternalDatabase): string | undefined {
  return currentCondition(database, "Ready")?.status === "True" ? undefined : problemOf(database);
}

/** Returns whether the resource would be ready if its server were not read-only. */
export function isReadOnly(database: ExternalDatabase): boolean {
  return currentCondition(database, "Ready")?.reason === "ServerReadOnly";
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

/** Returns whether the resource's database is lost with its server or its record. Its recovery may have begun. */
export function isLost(resource: ExternalDatabase): boolean {
  const { status } = resource;
  if (offersRecovery(resource)) return true;
  if (isOpen(status?.transfer) && status.transfer.kind === "Recovery") return true;
  return status?.conditions?.some(({ type, reason }) =>
    type === "Ready" && ["AwaitingRecovery", "Recovering"].includes(reason)
  ) ?? false;
}

/** Returns the resource, or throws unless it has a PostgreSQL database and is not being deleted. */
export function requirePostgres(database: ExternalDatabase): ExternalDatabase {
  const { metadata: { name, deletionTimestamp }, spec, status } = database;
  if (canonicalEngine(spec.engine) !== "postgres") {
    throw new Error(
      `${name} runs ${spec.engine}, and the operator backs up, copies and moves only PostgreSQL. Use a dump instead.`,
    );
  }
  if (deletionTimestamp) throw new Error(`${name} is being deleted.`);
  if (status?.providerId === undefined && !isLost(database)) {
    throw new Error(`${name} has no database. ${problemOf(database)}`);
  }
  return database;
}
