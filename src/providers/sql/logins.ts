/**
 * Tracks which logins of a database are enabled. Both SQL providers store that list in the database's record.
 *
 * @module
 */
import { z } from "zod";
import { equal } from "../../util/equal.ts";
import { type Login, LOGINS, type Logins, type ModifyRequest } from "../provider.ts";

/** Schema of the list in a record. If the list is absent, only the primary login is enabled. */
export const enabledSchema = z.array(z.enum(LOGINS)).max(LOGINS.length).optional();

/** Three characters that mark a login's user name. */
export const LOGIN_LABELS: Readonly<Record<Login, string | undefined>> = {
  primary: undefined,
  alternate: "alt",
  readOnly: "ro1",
  readOnlyAlternate: "ro2",
};

/** Returns a database's logins. `nameOf` returns the user name of each. */
export function loginsOf(enabled: readonly Login[] = ["primary"], nameOf: (login: Login) => string): Logins {
  const usernames = Object.fromEntries(LOGINS.map((login) => [login, nameOf(login)]));
  return { usernames: usernames as Logins["usernames"], enabled };
}

/** Returns the logins that are enabled after a request. */
export function enabledAfter(
  enabled: readonly Login[] = ["primary"],
  { password, login = "primary", disableLogins = [] }: ModifyRequest,
): Login[] {
  return LOGINS.filter((each) =>
    (enabled.includes(each) && !disableLogins.includes(each)) || (password !== undefined && each === login)
  );
}

/** Returns the record's list after a request. It stays absent as long as only the primary login is used. */
export function recordedAfter(
  recorded: readonly Login[] | undefined,
  request: ModifyRequest,
): { logins?: Login[] } {
  const logins = enabledAfter(recorded, request);
  return recorded === undefined && equal(logins, ["primary"]) ? {} : { logins };
}

/** The logins that can only read. */
export const READERS: readonly Login[] = ["readOnly", "readOnlyAlternate"];

/** Returns whether a request leaves no read-only login enabled, so that their sessions must end. */
export function revokesReaders(enabled: readonly Login[] | undefined, request: ModifyRequest): boolean {
  const hasReader = (logins: readonly Login[] = []) => logins.some((login) => READERS.includes(login));
  return hasReader(request.disableLogins) && !hasReader(enabledAfter(enabled, request));
}

/** Returns the spec field that requests a login. */
export function requestingField(login: Login): string {
  return READERS.includes(login) ? "readOnlySecretRef" : "connectionSecretRef";
}
