/** Logins for the tests of providers that support `spec.users`. */
import {
  type Database,
  type DatabaseProvider,
  type DisableRequest,
  isSameLogin,
  type Login,
  MAIN_LOGIN,
  type PasswordRequest,
} from "../../src/providers/provider.ts";
import { CALL } from "./provider_calls.ts";

export const MAIN = MAIN_LOGIN;
export const MIGRATOR: Login = { user: "migrator", access: "Owner", alternate: false };
export const WRITER: Login = { user: "writer", access: "ReadWrite", alternate: false };
export const READER: Login = { user: "reader", access: "ReadOnly", alternate: false };

/** Returns the other login of the same user. */
export const other = (login: Login): Login => ({ ...login, alternate: !login.alternate });

export const ALTERNATE = other(MAIN);

/** Returns the username of a login, or `undefined` if it is not enabled. */
export function usernameIn({ access }: Database, login: Login): string | undefined {
  return access?.logins?.find((each) => isSameLogin(each, login))?.username;
}

/** Gives a login a password, and returns its username. */
export async function enable(
  provider: DatabaseProvider,
  id: string,
  login: Login,
  password: string,
): Promise<string> {
  return usernameIn(await provider.logins!.setPassword(id, { login, password }, CALL), login)!;
}

/** Returns the request that removes the user of a login. */
export const removal = (login: Login) => ({ logins: [login, other(login)], endSessions: true });

export type LoginChange = PasswordRequest | DisableRequest;

/** Sets a password or disables logins. */
export function changeLogins(
  { logins }: DatabaseProvider,
  id: string,
  change: LoginChange,
): Promise<Database> {
  return "password" in change ? logins!.setPassword(id, change, CALL) : logins!.disable!(id, change, CALL);
}
