/**
 * Finds out who owns an imported database and its objects.
 *
 * A database that was made by hand can have objects of many roles: the application's, an administrator's, and an
 * analyst's. Only the application's objects should go to the owner role, as which the Secret's login acts. The SQL here
 * reads facts, `roles.ts` and `objects.ts` judge them, and `reassignment.ts` turns the result into advice.
 *
 * @module
 */
import type { Session } from "../../session.ts";
import { ADMINISTRATORS, HAS_OTHER_DATABASE, WITH_CATALOGS } from "./catalogs.ts";
import { type Holdings, holdingsOf, type ObjectGroup, readObjects, runsAsAdministrator } from "./objects.ts";
import { canActAsOwner, isApplicationRole, type RoleFacts, type SessionFacts } from "./roles.ts";

/** The names are quoted for SQL. */
interface DatabaseRow extends Readonly<Record<"database" | "operator" | "owner", string>> {
  readonly major: number;
  /** Whether every role can connect. */
  readonly isOpen: boolean;
  /** Whether an administrator owns the database. */
  readonly belongsToAdministrator: boolean;
  /** Whether any table forces row-level security on its owner. */
  readonly forcesRowSecurity: boolean;
  /** Whether the owner can read every row, as a backup must. */
  readonly isReadable: boolean;
}

/** Selects the tables and sequences that a missing grant or another role's policies hide from the database's owner. */
const HIDDEN = `SELECT FROM objects JOIN pg_class c ON c.oid = id WHERE relkind IN ('r', 'p', 'S') AND (
  NOT has_table_privilege(datdba, c.oid, 'SELECT') OR NOT has_schema_privilege(datdba, relnamespace, 'USAGE')
  OR relrowsecurity AND NOT pg_has_role(datdba, relowner, 'USAGE'))`;

const DATABASE = `${WITH_CATALOGS}
SELECT quote_ident(datname) AS database, quote_ident($1) AS operator, datdba::regrole::text AS owner,
  current_setting('server_version_num')::int / 10000 AS major,
  has_database_privilege('public', oid, 'CONNECT') AS "isOpen",
  datdba IN ${ADMINISTRATORS} AS "belongsToAdministrator",
  EXISTS (SELECT FROM pg_class WHERE relforcerowsecurity AND relpersistence <> 't') AS "forcesRowSecurity",
  NOT EXISTS (${HIDDEN}) AS "isReadable"
FROM db`;

interface RoleRow extends RoleFacts {
  /** Quoted for SQL. */
  readonly name: string;
  readonly isSuperuser: boolean;
  /** Whether it is a superuser or has `CREATEROLE`. */
  readonly isAdministrator: boolean;
  readonly inherits: boolean;
  /** Whether the database's owner has no privilege on one of its tables. */
  readonly hidesTables: boolean;
  /** Whether one of its tables has row-level security. */
  readonly hasPolicies: boolean;
  readonly hasDefaultPrivileges: boolean;
}

const TABLE_COUNTS = `SELECT count(*) AS total,
  count(*) FILTER (WHERE owner = r.oid) AS owned,
  count(*) FILTER (WHERE writes) AS writable,
  count(*) FILTER (WHERE reads AND NOT writes) AS "readOnly",
  count(*) FILTER (WHERE reads AND secured AND owner <> r.oid) AS filtered
FROM tables, has_any_column_privilege(r.oid, id, 'SELECT') reads, has_table_privilege(r.oid, id, 'UPDATE') writes`;

const ROLES = `${WITH_CATALOGS}
SELECT quote_ident(rolname) AS name, rolsuper AS "isSuperuser", rolinherit AS inherits,
  r.oid IN ${ADMINISTRATORS} AS "isAdministrator",
  pg_has_role(r.oid, datdba, 'MEMBER') AS "isMemberOfOwner", pg_has_role(r.oid, datdba, 'USAGE') AS "inheritsFromOwner",
  EXISTS (SELECT FROM creators WHERE pg_has_role(r.oid, grantee, 'USAGE')) AS "wasGrantedCreate",
  has_database_privilege(r.oid, db.oid, 'CREATE') AS "mayCreateSchemas",
  ${HAS_OTHER_DATABASE} AS "hasOtherDatabase",
  (SELECT to_json(counts) FROM (${TABLE_COUNTS}) counts) AS tables,
  r.oid IN (SELECT owner FROM tables WHERE NOT has_any_column_privilege(datdba, id, 'SELECT, INSERT, UPDATE')) AS "hidesTables",
  r.oid IN (SELECT owner FROM tables WHERE secured) AS "hasPolicies",
  r.oid IN (SELECT defaclrole FROM pg_default_acl) AS "hasDefaultPrivileges"
FROM holders r, db ORDER BY rolname`;

/** Selects the objects that name the role `r` or one of its groups, as an owner, in a grant or in a policy. */
const USED_OBJECTS = `SELECT classid, objid FROM pg_shdepend
  WHERE dbid = db.oid AND classid <> 'pg_default_acl'::regclass AND pg_has_role(r.oid, refobjid, 'USAGE')
    AND (classid, objid) NOT IN (SELECT classid, objid FROM pg_depend WHERE deptype = 'i' AND objsubid = 0)`;

/** Selects the {@linkcode SessionFacts} of each holder. $1 lists the objects that keep their owners. */
const SESSIONS = `${WITH_CATALOGS}
SELECT quote_ident(rolname) AS name, rolcanlogin AS "canLogIn",
  rolsuper OR rolcreaterole OR rolbypassrls OR rolreplication
    OR r.oid IN (SELECT member FROM pg_auth_members WHERE roleid < 16384) AS "hasSpecialRights",
  rolname IN (SELECT nspname FROM pg_namespace) AS "hasOwnSchema",
  EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) setting
    WHERE setrole = r.oid AND setdatabase IN (0, db.oid) AND starts_with(setting, 'role=')) AS "hasRoleSetting",
  EXISTS (${USED_OBJECTS} EXCEPT SELECT class, id FROM objects
    WHERE id <> ALL($1::oid[]) AND (owner IN (r.oid, datdba) OR id = 2200)) AS "usesOtherObjects"
FROM holders r, db`;

/** Selects those of the roles $1 that are neither built in nor members of the database's owner. */
const NON_MEMBERS = `SELECT id::text AS name FROM unnest($1::regrole[]) id, pg_database
  WHERE datname = current_database() AND id::oid >= 16384 AND NOT pg_has_role(id, datdba, 'MEMBER') GROUP BY id ORDER BY id`;

/** A role that owns the database or objects in it, or that may create some. */
export interface Holder extends RoleRow, Holdings {
  /** False if it may be a guest, such as an analyst with a table of its own. */
  readonly isApplication: boolean;
  /** See {@linkcode canActAsOwner}. */
  readonly canActAsOwner: boolean;
}

/** Who owns an imported database and its objects. */
export interface ImportSurvey extends DatabaseRow {
  readonly holders: readonly Holder[];
  /**
   * The objects that would still run code as an administrator after the reassignment, and the tables whose policies a
   * reassignment would switch off. While there are any, no owner may change.
   */
  readonly obstacles: readonly ObjectGroup[];
  /** The roles, including other tenants', that have routines or views here, and are not the application's. */
  readonly strangers: readonly { readonly name: string }[];
}

/** Reads the session's database. `operator` is the name of the operator's role. */
export async function surveyImport(inner: Session, operator: string): Promise<ImportSurvey> {
  const database = (await inner.query<DatabaseRow>(DATABASE, [operator]))[0]!;
  const roles = await inner.query<RoleRow>(ROLES);
  const application = roles.filter((role) => isApplicationRole(role, database)).map(({ name }) => name);
  const objects = await readObjects(inner, application);
  const judged = roles.map((role) => ({
    ...role,
    ...holdingsOf(objects.filter(({ owner }) => owner === role.name), database),
    isApplication: application.includes(role.name),
  }));

  const obstacles = obstaclesAmong(objects, judged, database);
  const holders = await readHolders(inner, judged, database);
  const strangers = await readStrangers(inner, objects, application);
  return { ...database, holders, obstacles, strangers };
}

/** A holder whose objects are divided into those that it keeps and those that can go to the owner role. */
type JudgedRole = Omit<Holder, "canActAsOwner">;

/**
 * Returns the {@linkcode ImportSurvey.obstacles}. Only an object that keeps its owner can be an obstacle. For example,
 * the tenant could run its own code as a superuser through a `SECURITY DEFINER` routine that the superuser still owns.
 */
function obstaclesAmong(
  objects: readonly ObjectGroup[],
  roles: readonly JudgedRole[],
  database: DatabaseRow,
): ObjectGroup[] {
  const application = roles.filter(({ isApplication }) => isApplication);
  const handed = application.flatMap(({ movable }) => movable);
  // For example, a role for migrations owns a table so that its policies apply to the running application. With the
  // rights of the table's owner, the application would see every row.
  const limitsApplication = ({ isSecured, owner }: ObjectGroup) =>
    isSecured && owner !== database.owner && application.some(({ name }) => name === owner);
  return objects.filter((group) => !handed.includes(group))
    .filter((group) => runsAsAdministrator(group) || limitsApplication(group));
}

/**
 * Adds whether each role's sessions can act as the owner role. That depends on which objects keep their owners, because
 * an old login that acts as the owner would lose its own rights on them.
 */
async function readHolders(
  inner: Session,
  roles: readonly JudgedRole[],
  database: DatabaseRow,
): Promise<Holder[]> {
  const keptIds = roles.flatMap(({ kept }) => kept).flatMap(({ ids }) => ids);
  const sessions = await inner.query<SessionFacts & { name: string }>(SESSIONS, [keptIds]);
  return roles.map((role) => ({
    ...role,
    canActAsOwner: sessions.some((facts) => facts.name === role.name && canActAsOwner(facts, database)),
  }));
}

/**
 * Reads the {@linkcode ImportSurvey.strangers}. Someone else may have left a function or a view in the database before
 * its import. The application could run that code, so the advice names its owner.
 */
function readStrangers(inner: Session, objects: readonly ObjectGroup[], application: readonly string[]) {
  const ofGuests = objects.filter(({ owner }) => !application.includes(owner));
  const code = ofGuests.filter(({ type }) => type === "function" || type === "view");
  return inner.query<{ name: string }>(NON_MEMBERS, [code.map(({ owner }) => owner)]);
}
