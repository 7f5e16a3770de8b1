/**
 * Reads what a resource's spec and status say about each user and its connection Secret. Throughout the
 * operator, `user` is a name in `spec.users`, or `undefined` for the main user.
 *
 * @module
 */
import type { Binding, ExternalDatabase, SecretRef, UserSpec } from "../../api/schema.ts";
import { type Access, defaultSecretName } from "../../api/users.ts";
import type { Login } from "../../providers/provider.ts";
import { checksum } from "../../util/checksum.ts";
import { specOf, specProblem } from "./spec.ts";

/** Returns `spec.users`, or no users if the spec is invalid. */
export function usersOf(object: ExternalDatabase): readonly UserSpec[] {
  const { users } = specOf(object);
  return users === undefined || specProblem(object) !== undefined ? [] : users;
}

/** Returns the access that the spec gives a user, or `undefined` if the spec has no such user. */
export function grantedAccess(object: ExternalDatabase, user: string | undefined): Access | undefined {
  return user === undefined ? "Owner" : usersOf(object).find(({ name }) => name === user)?.access;
}

/**
 * Returns one of a user's two logins. Its rights come from the spec alone, because tenants can edit Secrets.
 * A user that has just left the spec gets the fewest rights.
 */
export function loginOf(object: ExternalDatabase, user: string | undefined, alternate = false): Login {
  return { user, access: grantedAccess(object, user) ?? "ReadOnly", alternate };
}

/** Returns the options of a user's Secret, or `undefined` if the spec does not request the Secret. */
export function secretRef(object: ExternalDatabase, user?: string): SecretRef | undefined {
  if (user === undefined) {
    const ref = specOf(object).connectionSecretRef;
    return typeof ref === "object" && ref !== null ? ref : undefined;
  }
  const entry = usersOf(object).find(({ name }) => name === user);
  return entry && (entry.secretRef ?? {});
}

/** Returns the path of the field that {@linkcode secretRef} reads, for use in a message. */
export function secretField(object: ExternalDatabase, user: string | undefined): string {
  if (user === undefined) return "spec.connectionSecretRef";
  return `spec.users[${usersOf(object).findIndex(({ name }) => name === user)}].secretRef`;
}

/** Where a tenant provides a user's password. */
export interface PasswordSource {
  /** The name of a Secret in the resource's namespace. */
  readonly name: string;
  readonly key: string;
  /** The path of the `passwordSecretRef`, for use in a message. */
  readonly field: string;
}

/** Returns a user's `passwordSecretRef` with its default, unless the spec has none or is invalid. */
export function passwordSourceOf(
  object: ExternalDatabase,
  user: string | undefined,
): PasswordSource | undefined {
  const index = usersOf(object).findIndex(({ name }) => name === user);
  const ref = (user === undefined ? specOf(object) : usersOf(object)[index])?.passwordSecretRef;
  if (ref === undefined || specProblem(object) !== undefined) return undefined;
  return { name: ref.name, key: ref.key ?? "password", field: passwordField(object, user) };
}

/** Returns the path of a user's `passwordSecretRef`, for use in a message. */
export function passwordField(object: ExternalDatabase, user: string | undefined): string {
  if (user === undefined) return "spec.passwordSecretRef";
  return `spec.users[${usersOf(object).findIndex(({ name }) => name === user)}].passwordSecretRef`;
}

/** Returns the warning for the users of these groups, which have lost their default privileges. */
export function lostRightsWarning(groups: readonly string[]): string {
  const names = groups.join(" or ");
  return `The owner role's default privileges no longer name ${names}, as after DROP OWNED. ` +
    "The users in such a role get no rights on new tables. If that is a mistake, follow " +
    "docs/tasks/developer/users-and-passwords.md#if-users-have-lost-their-rights.";
}

/** Returns a warning if a user takes its password from the same key as a user with another access. */
export function sharedPasswordWarning(
  object: ExternalDatabase,
  user: string | undefined,
): string | undefined {
  const own = passwordSourceOf(object, user);
  const shared = own && [undefined, ...usersOf(object).map(({ name }) => name)]
    .filter((other) => grantedAccess(object, other) !== grantedAccess(object, user))
    .map((other) => passwordSourceOf(object, other))
    .find((source) => source?.name === own.name && source.key === own.key);
  if (own === undefined || shared === undefined) return undefined;
  return `${own.field} and ${shared.field} name the same password, so each user can log in with the other's ` +
    "access. Give each its own key, with a new value.";
}

/** Returns the names of the Secrets in all users' `passwordSecretRef`. */
export function passwordSourceNames(object: ExternalDatabase): string[] {
  const users = [undefined, ...usersOf(object).map(({ name }) => name)];
  return users.flatMap((user) => passwordSourceOf(object, user)?.name ?? []);
}

/** Maximum length of a Kubernetes object name. */
const MAX_NAME = 253;

/** Returns the name of a user's Secret, or `undefined` if the name is too long or invalid. */
export function secretName(object: ExternalDatabase, user?: string): string | undefined {
  const chosen = secretRef(object, user)?.name;
  const name = typeof chosen === "string" ? chosen : defaultSecretName(object.metadata.name, user);
  return name.length <= MAX_NAME && /^[a-z0-9][-.a-z0-9]*$/.test(name) ? name : undefined;
}

/** Returns the valid names of the Secrets of all users. */
export function secretNames(object: ExternalDatabase): string[] {
  const users = [undefined, ...usersOf(object).map(({ name }) => name)];
  return users.flatMap((user) => secretName(object, user) ?? []);
}

/**
 * Returns the name of the Secret that holds a user's next password until it is published. The name stays the
 * same when the connection Secret is renamed, or the resource is restored from a backup with a new UID.
 */
export function pendingSecretName({ metadata: { name } }: ExternalDatabase, user?: string): string {
  // The cut leaves room for the suffix. It can end at a dot, and a Kubernetes name cannot contain ".-".
  return `${name.slice(0, 230).replace(/\.$/, "")}-pending-${checksum(`${name}/${user ?? ""}`).slice(0, 10)}`;
}

/** Returns what the status records about a user's Secret. */
export function bindingOf({ status }: ExternalDatabase, user: string | undefined): Binding | undefined {
  return user === undefined ? status?.binding : status?.userBindings?.find((each) => each.user === user);
}
