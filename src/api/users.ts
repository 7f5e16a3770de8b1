/**
 * The additional database users that `spec.users` requests.
 *
 * @module
 */
import { matching } from "./rules.ts";

/**
 * What a user can do in its database, including in tables that are created later. `Owner` can do what the
 * main user can. `ReadWrite` can read and change data, but cannot run DDL. `ReadOnly` can only read.
 */
export const ACCESS_LEVELS = ["Owner", "ReadWrite", "ReadOnly"] as const;

/** One of {@linkcode ACCESS_LEVELS}. */
export type Access = typeof ACCESS_LEVELS[number];

/** Maximum length of `spec.users`. */
export const MAX_USERS = 8;

/** A user's name: a DNS label of at most 30 characters that starts with a letter. */
export const USER_NAME = matching(
  /^[a-z]([a-z0-9-]{0,28}[a-z0-9])?$/,
  "must have at most 30 lowercase letters, digits and hyphens, start with a letter and not end with a hyphen, such as app-user",
);

/** The fields of a spec that choose the names of logins. */
export interface Usernames {
  readonly username?: string | undefined;
  readonly users?: readonly { readonly name: string; readonly username?: string | undefined }[] | undefined;
}

/** Returns the names that a spec chooses for logins. `user` is undefined for the main user. */
export function chosenNames({ username, users = [] }: Usernames): { user?: string; username: string }[] {
  return [
    ...username === undefined ? [] : [{ username }],
    ...users.flatMap(({ name, username }) => username === undefined ? [] : { user: name, username }),
  ];
}

/** Returns the name of a user's Secret if the spec chooses none. `user` is undefined for the main user. */
export function defaultSecretName(resource: string, user = "connection"): string {
  return `${resource}-${user}`;
}
