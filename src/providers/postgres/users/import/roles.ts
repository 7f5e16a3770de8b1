/**
 * Decides which roles of an imported database are the application's, and which are guests. The application's roles
 * get all rights on the database, so a role is a guest unless one of these rules says otherwise.
 *
 * @module
 */

/** How a role is related to the database's tables. Each number counts tables. */
export interface TableCounts {
  readonly total: number;
  readonly owned: number;
  readonly writable: number;
  readonly readOnly: number;
  /** Tables of other roles that it can read, and that have row-level security. */
  readonly filtered: number;
}

/** What the catalogs say about a role that owns the database or objects in it, or that may create objects. */
export interface RoleFacts {
  /** Whether it is the database's owner, a member of the owner, or a superuser. */
  readonly isMemberOfOwner: boolean;
  /** Whether it has the owner's rights without `SET ROLE`. */
  readonly inheritsFromOwner: boolean;
  /** Whether it or one of its groups was granted `CREATE` on the database or on the schema `public`. */
  readonly wasGrantedCreate: boolean;
  readonly mayCreateSchemas: boolean;
  /** Whether it or one of its groups has objects or grants in another database. */
  readonly hasOtherDatabase: boolean;
  readonly tables: TableCounts;
}

/** Returns whether a role is one of the application's. */
export function isApplicationRole(
  role: RoleFacts,
  database: { readonly belongsToAdministrator: boolean },
): boolean {
  // The owner's rights would free the role from the policies that limit it.
  if (role.tables.filtered > 0 && !role.inheritsFromOwner) return false;
  if (role.isMemberOfOwner || runsMigrations(role)) return true;
  return database.belongsToAdministrator && isOnlyUser(role);
}

/** A grant of `CREATE` alone is no proof, because analysts and exporters get it for their own tables. */
function runsMigrations({ wasGrantedCreate, mayCreateSchemas, tables }: RoleFacts): boolean {
  if (!wasGrantedCreate) return false;
  if (tables.owned > tables.readOnly) return true;
  const writesEveryTable = tables.writable === tables.total;
  return writesEveryTable && (tables.owned > 0 || mayCreateSchemas);
}

/** Before PostgreSQL 15, every role can create tables without a grant, including the application of another database. */
function isOnlyUser({ tables, hasOtherDatabase }: RoleFacts): boolean {
  return tables.total > 0 && tables.owned === tables.total && !hasOtherDatabase;
}

/** What the catalogs say about a login that can connect only through `PUBLIC`. Its groups count as the login. */
export interface GuestFacts {
  /** Whether it owns, or has a grant on, the database or one of the application's objects. */
  readonly hasApplicationGrant: boolean;
  /** Whether it owns, or has a grant on, any permanent object in the database. */
  readonly hasAnyGrant: boolean;
  /** Whether it can replicate, monitor, read or write every database. */
  readonly hasServerWideRights: boolean;
  /** Whether it has a session in the database, and `PUBLIC` has a privilege on one of the application's tables. */
  readonly mayUsePublicTables: boolean;
  readonly hasOtherDatabase: boolean;
  /** Whether it belongs to a database that the operator manages. */
  readonly isTenant: boolean;
}

/** Returns which database a login uses. Only a login that uses `another` loses its access. */
export function databaseUsedBy(login: GuestFacts): "this" | "another" | "unknown" {
  if (login.hasApplicationGrant) return "this";
  if (login.isTenant) return "another";
  // These signs are no proof. For example, any guest can open a session or grant access to its own table.
  if (login.hasAnyGrant || login.hasServerWideRights || login.mayUsePublicTables) return "unknown";
  return login.hasOtherDatabase ? "another" : "unknown";
}

/** What a role would lose if its sessions acted as the owner role. */
export interface SessionFacts {
  readonly canLogIn: boolean;
  /** Whether it has an attribute other than `CREATEDB`, or is a member of a built-in role. */
  readonly hasSpecialRights: boolean;
  /** Whether a schema has its name. The default `search_path` finds that schema by the current role. */
  readonly hasOwnSchema: boolean;
  /** Whether its sessions already switch to another role. */
  readonly hasRoleSetting: boolean;
  /** Whether it or one of its groups has rights on an object that the owner role does not get. */
  readonly usesOtherObjects: boolean;
}

/** Returns whether a login loses nothing in the database if it acts as the owner role after the reassignment. */
export function canActAsOwner(
  role: SessionFacts,
  database: { readonly forcesRowSecurity: boolean },
): boolean {
  // Forced policies apply to the owner too, and many depend on the current role.
  if (!role.canLogIn || database.forcesRowSecurity) return false;
  return !(role.hasSpecialRights || role.hasOwnSchema || role.hasRoleSetting || role.usesOtherObjects);
}
