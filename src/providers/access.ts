/**
 * How applications log in to a database.
 *
 * @module
 */
import { uriSchemeOf } from "../api/engines.ts";
import type { SslMode } from "../api/server_list.ts";
import type { Access } from "../api/users.ts";

/**
 * Identifies a login (a role or account on a database server) of one database. Each user has two, and with
 * `spec.rotation.overlap` each rotation switches to the other, so that the old credentials keep working.
 *
 * A login's rights never change. A user whose `access` changes gets different logins.
 */
export interface Login {
  /** The name in `spec.users`, which matches `USER_NAME`. Absent for the main user, whose access is `Owner`. */
  readonly user?: string | undefined;
  readonly access: Access;
  /** Whether this is the second of the user's two logins. */
  readonly alternate: boolean;
}

/** The first login of the main user, which a create enables. Its username is in {@linkcode Database.access}. */
export const MAIN_LOGIN: Login = { access: "Owner", alternate: false };

/** Returns whether two values identify the same login. */
export function isSameLogin(a: Login, b: Login): boolean {
  return a.user === b.user && a.access === b.access && a.alternate === b.alternate;
}

/** A login that may have a working password. */
export interface EnabledLogin extends Login {
  /** The name on the server. No other login of any database has it, and it does not change while enabled. */
  readonly username: string;
}

/** How to connect to a database, apart from its endpoint and password. */
export interface DatabaseAccess {
  /** The URI scheme, such as `postgresql` or `mysql`. */
  readonly type: string;
  readonly database?: string | undefined;
  readonly username: string;
  /** The role that owns the database's objects, whichever login created them. */
  readonly owner?: string | undefined;
  /** The TLS mode that applications should use. Absent if the client's default applies. */
  readonly sslmode?: SslMode | undefined;
  /** The server's own `host:port` and TLS mode, if the database's endpoint is that of a pooler or proxy. */
  readonly direct?: { readonly endpoint: string; readonly sslmode?: SslMode } | undefined;
  /** The PEM certificates that verify the server. */
  readonly caCert?: string | undefined;
  /**
   * The enabled logins, in any order. A login is listed from before its password can work until it has
   * been disabled and, if requested, its sessions have ended. So an interrupted call never leaves a
   * working login unlisted. Absent if the provider supports only one login per database.
   */
  readonly logins?: readonly EnabledLogin[] | undefined;
}

/** The `masterUsername` of new databases. Unlike `admin` or `postgres`, no engine reserves this name. */
export const MASTER_USERNAME = "dbadmin";

/** Returns the connection details to assume when the cloud reports none. */
export function accessOf(engine: string, database: string): DatabaseAccess {
  return { type: uriSchemeOf(engine), database, username: MASTER_USERNAME };
}
