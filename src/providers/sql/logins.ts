/**
 * Tracks which users of a database can log in. The PostgreSQL and MySQL providers store that list in the
 * operator's JSON metadata for the database.
 *
 * @module
 */
import { z } from "zod";
import { equal } from "../../util/equal.ts";
import { type Login, LOGINS, type Logins, type ModifyRequest } from "../provider.ts";

/**
 * Schema of the stored list of database users that can log in. If the list is absent, only the primary user
 * can.
 */
export const enabledSchema = z.array(z.enum(LOGINS)).max(LOGINS.length).optional();

/**
 * The text that goes into the name of each additional database user, such as `alt`, to make the name
 * distinct. The primary user has none.
 */
export const LOGIN_LABELS: Readonly<Record<Login, string | undefined>> = {
  primary: undefined,
  alternate: "alt",
  readOnly: "ro1",
  readOnlyAlternate: "ro2",
};

/** Returns the names of a database's users, as given by `nameOf`, and which of them can log in. */
export function loginsOf(enabled: readonly Login[] = ["primary"], nameOf: (login: Login) => string): Logins {
  const usernames = Object.fromEntries(LOGINS.map((login) => [login, nameOf(login)]));
  return { usernames: usernames as Logins["usernames"], enabled };
}

/** Returns the database users that can log in once the modify request is applied. */
export function enabledAfter(
  enabled: readonly Login[] = ["primary"],
  { password, login = "primary", disableLogins = [] }: ModifyRequest,
): Login[] {
  return LOGINS.filter((each) =>
    (enabled.includes(each) && !disableLogins.includes(each)) || (password !== undefined && each === login)
  );
}

/**
 * Returns the `logins` field to store in a database's metadata once the modify request is applied. The field
 * is omitted as long as only the primary user has ever been enabled.
 */
export function recordedAfter(
  recorded: readonly Login[] | undefined,
  request: ModifyRequest,
): { logins?: Login[] } {
  const logins = enabledAfter(recorded, request);
  return recorded === undefined && equal(logins, ["primary"]) ? {} : { logins };
}

/** The read-only database users. */
export const READERS: readonly Login[] = ["readOnly", "readOnlyAlternate"];

/**
 * Returns whether a modify request disables the last read-only database user. All read-only sessions must
 * then be ended.
 */
export function revokesReaders(enabled: readonly Login[] | undefined, request: ModifyRequest): boolean {
  const hasReader = (logins: readonly Login[] = []) => logins.some((login) => READERS.includes(login));
  return hasReader(request.disableLogins) && !hasReader(enabledAfter(enabled, request));
}

/** Returns the spec field that makes the operator create this database user. */
export function requestingField(login: Login): string {
  return READERS.includes(login) ? "readOnlySecretRef" : "connectionSecretRef";
}
