/**
 * Advises the SQL that gives an import's objects to its owner role, and takes nothing from their former owners.
 *
 * Suppose that the role `migrator` created the tables of `orders`. The Secret's login acts as the owner role, so it
 * cannot alter them. The SQL gives them to the owner role, and makes `migrator` a member, so that it keeps working.
 * `REASSIGN OWNED` would also give away the role's other databases, and the objects that must stay (`objects.ts`).
 *
 * @module
 */
import { literal } from "../../statements.ts";
import { DEFAULT_PRIVILEGE_KINDS, RIGHTS } from "../privileges.ts";
import { OBJECTS } from "./catalogs.ts";
import { needsReassignment, objectsIn } from "./objects.ts";
import { heldByObstacles } from "./obstacles.ts";
import { named, type Remedy } from "./remedy.ts";
import type { Holder, ImportSurvey } from "./survey.ts";

/** SQL that is true if `grantee` is the role of a resource's `ReadWrite` or `ReadOnly` users. */
const IS_USERS_GROUP = "pg_get_userbyid(grantee) ~ '^db_r[ow]_.*_[a-z2-7]{20}$'";

const among = (roles: readonly Holder[]) =>
  `(${roles.map(({ name }) => `${literal(name)}::regrole`).join(", ")})`;

/** Returns the remedies for the role `owner`, which is quoted for SQL. It owns the database, or is about to. */
export function reassignmentAdvice(survey: ImportSurvey, owner: string): Remedy[] {
  const isNew = owner !== survey.owner;
  const others = survey.holders.filter(({ name }) => name !== owner);

  // If the database gets a new owner, even an application role without objects must join it. A superuser need not.
  const givers = others.filter((role) =>
    role.isApplication && (needsReassignment(role) || (isNew && !role.isSuperuser))
  );
  const members = givers.filter(({ isSuperuser }) => !isSuperuser);

  // A guest, such as an analyst, keeps its tables. The owner role still needs access to them, or backups would stop.
  // `hidesTables` describes only the present owner, so a new owner gets grants from every guest with a table.
  const guests = others.filter((role) =>
    !role.isApplication && !role.isAdministrator && (isNew ? role.tables.owned > 0 : role.hidesTables)
  );
  const sharing = guests.length > 0 ? [shareTables(guests, owner)] : [];

  // An obstacle forbids every change of an owner. Sharing changes none.
  if (givers.length > 0 && survey.obstacles.length > 0) return [heldByObstacles(survey, "works"), ...sharing];
  return [
    ...(givers.length > 0 ? [changeOwners(givers, owner)] : []),
    ...(members.length > 0
      ? [membership(members, owner, survey), shareLaterObjects(survey, members, owner)]
      : []),
    ...sharing,
  ];
}

function changeOwners(givers: readonly Holder[], owner: string): Remedy {
  const target = literal(owner);
  const keptIds = givers.flatMap((role) => role.kept).flatMap(({ ids }) => ids);
  const exceptions = keptIds.length > 0 ? ` AND id NOT IN (${keptIds.join(", ")})` : "";
  const handed = `SELECT * FROM objects WHERE owner IN ${among(givers)}${exceptions}`;
  const logins = givers.filter(({ isAdministrator }) => !isAdministrator);
  const administrators = givers.filter(({ isAdministrator }) => isAdministrator);
  const movable = givers.flatMap((role) => role.movable);

  // Each step selects statements, and a number that gives their order.
  const steps = [
    // A table can get its policies between the message and the paste.
    // If a table already has policies, the message warns of them instead.
    !movable.some(({ isSecured }) => isSecured) &&
    `SELECT 'DO $x$BEGIN RAISE ''A table has gained row-level security, so use a current message''; END$x$', 0
      FROM handed JOIN pg_class ON oid = id WHERE relrowsecurity`,
    // A sequence follows its table, and the new owner of a table needs rights on the schema.
    `SELECT format('ALTER %s %s OWNER TO %s', kind, identity, ${target}),
      CASE type WHEN 'schema' THEN 1 WHEN 'sequence' THEN 3 ELSE 2 END FROM handed`,
    // What the application may do with the objects that stay, the Secret's login may do too.
    logins.length > 0 &&
    `SELECT format('GRANT %s ON %s %s TO %s', privilege_type, kind, identity, ${target}), 0
      FROM objects, aclexplode(acl) WHERE grantee IN ${among(logins)} AND id NOT IN (SELECT id FROM handed)`,
    // The roles of `spec.users` get what they would have on a new object.
    `SELECT format('GRANT %s ON %s %s TO %s', privilege_type, kind, identity, grantee::regrole), 4
      FROM handed, pg_default_acl, aclexplode(defaclacl) WHERE defaclrole = ${target}::regrole AND ${IS_USERS_GROUP}
      AND defaclobjtype::text = CASE type WHEN 'sequence' THEN 'S'
        ELSE '{"TABLE":"r","ROUTINE":"f","SCHEMA":"n"}'::json ->> kind END`,
    // Changing the owner of each large object could exhaust the server's locks.
    `SELECT format('GRANT ALL ON LARGE OBJECT %s TO %s', oid, ${target}), 0
      FROM pg_largeobject_metadata WHERE lomowner IN ${among(givers)}`,
  ].filter(Boolean).join(" UNION ALL ");

  const hasDefaults = givers.some((role) => role.hasDefaultPrivileges);
  const definers = objectsIn(movable.filter(({ isDefiner }) => isDefiner));
  return {
    // A new owner of the database could run its code through the objects that an administrator still has.
    needsQueries: administrators.length > 0,
    sentences: [
      `The objects owned by ${
        named(givers)
      } must belong to ${owner}, so that the Secret's login can alter them. ` +
      "The SQL changes their owner, which briefly locks the tables.",
      definers.length > 0 &&
      `These SECURITY DEFINER routines then run with only the rights of ${owner}: ${named(definers)}.`,
      givers.some((role) => role.hasPolicies) &&
      `${owner} and its members, including the Secret's login, then bypass row-level security that is not forced. ` +
        "A ReadWrite or ReadOnly user does not. Forced policies also limit the views that change owner.",
      administrators.length > 0 &&
      `Stop using the tables as ${
        named(administrators)
      } soon, because the Secret's login can add triggers to them.`,
    ],
    queries: [
      // In a fixed order, every attempt could collide with the same transactions.
      `WITH objects AS (${OBJECTS}), handed AS (${handed}) SELECT sql FROM (${steps}) s (sql, n) ORDER BY n, random()`,
      hasDefaults && `SELECT format('ALTER DEFAULT PRIVILEGES FOR ROLE %s %s GRANT %s ON %s TO %s', ${target},
        'IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace, privilege_type,
        ${DEFAULT_PRIVILEGE_KINDS} ->> defaclobjtype::text,
        coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'))
        FROM pg_default_acl, aclexplode(defaclacl)
        WHERE defaclrole IN ${among(givers)} AND grantee <> defaclrole`,
    ],
  };
}

/**
 * The old logins may go on creating tables. If a login loses nothing by it, its new sessions act as the owner role.
 * Default privileges let the Secret's login use what the other sessions create.
 */
function shareLaterObjects(survey: ImportSurvey, members: readonly Holder[], owner: string): Remedy {
  const acting = members.filter(({ canActAsOwner }) => canActAsOwner);
  return {
    sentences: [
      acting.length > 0 &&
      `New sessions of ${named(acting)} then act as ${owner}, so reconnect before the next schema change.`,
    ],
    statements: acting.map(({ name }) =>
      `ALTER ROLE ${name} IN DATABASE ${survey.database} SET role = ${owner}`
    ),
    queries: [grantLater(members, owner, RIGHTS.Owner)],
  };
}

/** Returns the remedy that gives these roles the privileges of `owner`, even if they have `NOINHERIT`. */
export function membership(
  roles: readonly Pick<Holder, "name" | "inherits">[],
  owner: string,
  { major, operator }: Pick<ImportSurvey, "major" | "operator">,
): Remedy {
  // The operator is a member already, and must not inherit.
  const members = roles.filter(({ name }) => name !== operator);
  // Before PostgreSQL 16, inheritance is an attribute of the member, and cannot be set for one grant.
  const [option, altered] = major >= 16
    ? [" WITH INHERIT TRUE", []]
    : ["", members.filter((role) => !role.inherits)];
  return {
    sentences: [
      members.length > 0 &&
      `The SQL gives ${named(members)} all rights of ${owner}, ` +
        `so first confirm that ${members.length === 1 ? named(members) : "each"} is the application's role.`,
      altered.length > 0 &&
      `INHERIT lets ${named(altered)} use the rights of all their roles without SET ROLE.`,
    ],
    statements: [
      ...altered.map(({ name }) => `ALTER ROLE ${name} INHERIT`),
      ...members.map(({ name }) => `GRANT ${owner} TO ${name}${option}`),
    ],
  };
}

function shareTables(guests: readonly Holder[], owner: string): Remedy {
  const { SCHEMAS, TABLES, SEQUENCES } = RIGHTS.ReadWrite;
  const tables = `pg_class WHERE relowner IN ${among(guests)}
    AND relkind IN ('r', 'p', 'S') AND relpersistence <> 't'`;
  const toOwner = literal(` TO ${owner}`);
  return {
    sentences: [
      `These roles own tables, but may not be the application's: ${named(guests)}. ` +
      `The SQL lets ${owner} read and write their present and future tables, and use the schemas of those tables.`,
    ],
    queries: [
      // Another role's schema can hold a tool's routines, such as a password lookup.
      `SELECT 'GRANT USAGE ON SCHEMA ' || oid::regnamespace || ${toOwner} FROM pg_namespace
        WHERE oid IN (SELECT relnamespace FROM ${tables})
          AND (nspname = 'public' OR oid NOT IN (SELECT pronamespace FROM pg_proc WHERE prosecdef))`,
      `SELECT CASE relkind WHEN 'S' THEN 'GRANT ${SEQUENCES} ON ' ELSE 'GRANT ${TABLES} ON ' END || oid::regclass || ${toOwner}
        FROM ${tables}`,
      grantLater(guests, owner, { SCHEMAS, TABLES, SEQUENCES }),
    ],
  };
}

function grantLater(
  creators: readonly Holder[],
  owner: string,
  rights: Readonly<Record<string, unknown>>,
): string {
  const roles = literal(creators.map(({ name }) => name).join(", "));
  const grants = Object.entries(rights).map(([kind, privileges]) => `'${privileges} ON ${kind}'`).join(", ");
  const values = `${roles}, unnest(ARRAY[${grants}]), ${literal(owner)}`;
  return `SELECT format('ALTER DEFAULT PRIVILEGES FOR ROLE %s GRANT %s TO %s', ${values})`;
}

/** Names the objects that do not go to `owner`. */
export function keptObjects({ holders, obstacles, strangers }: ImportSurvey, owner: string): Remedy {
  const kept = holders.filter(({ name }) => name !== owner).flatMap((role) =>
    role.isApplication ? role.kept : [...role.movable.filter(({ isDefiner }) => isDefiner), ...role.kept]
  ).filter((group) => !obstacles.includes(group));
  return {
    sentences: [
      kept.length > 0 && `These objects keep their owners: ${named(objectsIn(kept))}.`,
      kept.some(({ isDefiner, isSafeLookup }) => isDefiner && !isSafeLookup) &&
      "Review each SECURITY DEFINER routine among them, because the Secret's login can gain its owner's rights.",
      strangers.length > 0 &&
      `The application could run the functions or views of ${named(strangers)}. ` +
        "Drop any that you do not trust.",
    ],
  };
}
