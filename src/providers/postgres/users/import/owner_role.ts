/**
 * Advises an owner role for an import whose present owner the operator cannot use.
 *
 * The Secret's login acts as the database's owner. If `postgres` owns `orders`, the tenant would become a superuser. So
 * the owner must be *confined*, which means without privileges outside the database, and the operator must be able to
 * grant it. The same message has the rest of the import's SQL, so that an administrator is needed only once.
 *
 * @module
 */
import type { CatalogEntry } from "../../catalog/entry.ts";
import { versionOf } from "../../catalog/versions.ts";
import { sqlState } from "../../errors.ts";
import type { Session } from "../../session.ts";
import { identifier, literal, RECORDS, SIBLINGS } from "../../statements.ts";
import { closing } from "./guests.ts";
import { keptObjects, membership, reassignmentAdvice } from "./reassignment.ts";
import { heldByObstacles, UNSURVEYED } from "./obstacles.ts";
import { describeRemedies, named, type Remedy } from "./remedy.ts";
import { type ImportSurvey, surveyImport } from "./survey.ts";

/** A role as the owner of a database. `dedicated` is a free name for a new one. The names are quoted for SQL. */
export interface Owner extends Readonly<Record<"name" | "database" | "operator" | "dedicated", string>> {
  readonly owns: boolean;
  /** Whether it has privileges outside the database, apart from `createdb`. */
  readonly shared: boolean;
  /** Another database that it owns, or in which it has objects or grants. Any tenant can make such a grant. */
  readonly elsewhere: string | null;
  readonly createdb: boolean;
  readonly isSuperuser: boolean;
  readonly inherits: boolean;
  /** Whether the operator can grant the role. */
  readonly granted: boolean;
  /** Whether connecting to the database runs an event trigger. */
  readonly hasLoginTrigger: boolean;
}

/** Selects the {@linkcode Owner} $2 of database $1. OIDs below 16384 belong to built-in roles. */
const OWNER = `SELECT quote_ident(o.rolname) AS name, quote_ident(d.datname) AS database,
  quote_ident(session_user) AS operator, o.oid = d.datdba AS owns,
  quote_ident(CASE WHEN octet_length(usual) < 64 AND usual NOT IN (SELECT rolname FROM pg_roles) THEN usual
    ELSE format('edb_%s_%s_owner', d.oid, d.datdba) END) AS dedicated,
  o.oid < 16384 OR o.rolsuper OR o.rolcreaterole OR o.rolreplication OR o.rolbypassrls
    OR EXISTS (SELECT 1 FROM pg_auth_members WHERE member = o.oid)
    OR EXISTS (SELECT 1 FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = o.oid
      AND dbid <> ALL(own) AND (dbid <> 0 OR (classid = 'pg_database'::regclass AND objid <> ALL(own)))) AS shared,
  (SELECT min(quote_ident(datname)) FROM pg_database WHERE oid <> ALL(own)
    AND oid IN (SELECT CASE dbid WHEN 0 THEN objid ELSE dbid END FROM pg_shdepend WHERE refobjid = o.oid)) AS elsewhere,
  o.rolcreatedb AS createdb, o.rolsuper AS "isSuperuser", o.rolinherit AS inherits,
  pg_has_role(o.oid, 'MEMBER WITH ADMIN OPTION') AS granted, to_jsonb(d) @> '{"dathasloginevt": true}' AS "hasLoginTrigger"
FROM pg_database d, pg_roles o, format('edb_%s_owner', d.datname) usual, LATERAL (SELECT array_agg(oid) AS own
  FROM pg_database WHERE oid = d.oid OR datdba = o.oid AND datname ~ '${SIBLINGS}') family
WHERE d.datname = $1 AND o.oid = to_regrole($2)`;

/** Returns `undefined` if the database or the `role`, which is quoted for SQL, does not exist. */
export async function readOwner(
  session: Session,
  found: CatalogEntry,
  role = identifier(found.owner),
): Promise<Owner | undefined> {
  return (await session.query<Owner>(OWNER, [found.name, role]))[0];
}

/** The SQLSTATEs with which a database keeps the operator out: `pg_hba.conf`, no grant, full, and closed. */
const KEPT_OUT = ["28000", "42501", "53300", "55000"];

/** Returns what keeps the operator from managing the database, and the SQL that fixes it. */
export async function ownerAdvice(session: Session, found: CatalogEntry, owner: Owner): Promise<string> {
  // The operator would connect as itself, and must not run someone else's code with its rights. So it stays out if a
  // tenant has had the database, or if connecting fires a trigger.
  if (found.record !== undefined || owner.hasLoginTrigger) return adviceFromOutside(found, owner);
  const inside = await session.alongside(async (inner) => {
    const survey = await surveyImport(inner, found.row.operator);
    return { survey, closed: await closing(inner, survey) };
  }, found.name).catch((error: unknown) => {
    if (!KEPT_OUT.includes(sqlState(error) ?? "")) throw error;
  });
  if (!inside) return adviceFromOutside(found, owner);

  const { survey, closed } = inside;
  // The database needs a new owner, which an obstacle makes unsafe. Closing it to other tenants need not wait.
  if (!isConfined(owner) && survey.obstacles.length > 0) {
    return describeRemedies([heldByObstacles(survey, "waits"), ...closed], owner.database);
  }
  // A confined owner stays, and only has to be granted to the operator. Without a `next`, the SQL creates a role.
  const next = isConfined(owner) ? owner : await applicationsRole(session, found, owner, survey);
  const name = next?.name ?? owner.dedicated;
  const [before, after] = changeOwner(owner, next);
  const remedies = [before, ...reassignmentAdvice(survey, name), after, ...closed, keptObjects(survey, name)];
  return describeRemedies(remedies, owner.database);
}

function isConfined({ shared, createdb }: Owner): boolean {
  return !shared && !createdb;
}

/** Returns the application's only role, if it can own a superuser's database. Its sessions then stay as they are. */
async function applicationsRole(
  session: Session,
  found: CatalogEntry,
  owner: Owner,
  { holders }: ImportSurvey,
) {
  const [only, ...others] = holders.filter((role) => role.isApplication && !role.isSuperuser);
  if (!owner.isSuperuser || only === undefined || others.length > 0) return undefined;
  const role = await readOwner(session, found, only.name);
  return role && isConfined(role) ? role : undefined;
}

/** Fixes only the owner role, without a look inside the database. The check after the import advises the rest. */
function adviceFromOutside({ name, record, row }: CatalogEntry, owner: Owner): string {
  // The owner can stay if it is confined. It also stays if it has gained CREATEDB after the import: the Secret's login
  // then has that right too, and a new owner would not take it back.
  if (owner.owns && !owner.shared && (record !== undefined || !owner.createdb)) {
    const demotion: Remedy = {
      sentences: [owner.createdb && "NOCREATEDB takes its right to create databases."],
      statements: [owner.createdb && `ALTER ROLE ${owner.name} NOCREATEDB`],
    };
    return describeRemedies([...changeOwner(owner, owner), demotion, UNSURVEYED]);
  }

  // The former owner joins the new role, so that its application keeps working. A superuser needs no membership.
  const [before, after] = changeOwner(owner, undefined);
  const server = { major: versionOf(row.version).major, operator: owner.operator };
  const remedies = [
    before,
    membership(owner.isSuperuser ? [] : [owner], owner.dedicated, server),
    after,
    UNSURVEYED,
  ];
  if (record === undefined) return describeRemedies(remedies);
  // The record names the former owner, so the operator would report the new owner as a conflict.
  const forgetting: Remedy = {
    sentences: ["DELETE removes the operator's record of the former owner."],
    statements: [`DELETE FROM ${row.store}.${RECORDS} WHERE database = ${literal(name)}`],
  };
  return describeRemedies([...remedies, forgetting], row.store!);
}

/**
 * Returns the remedies that give the database to `next`, or to a new role. The former owner must join that role
 * between the two.
 */
function changeOwner(owner: Owner, next: Owner | undefined): [Remedy, Remedy] {
  const { database, operator, dedicated } = owner;
  const example = owner.elsewhere === null ? "" : `, for example in ${named([{ name: owner.elsewhere }])}`;
  const cause = isConfined(owner)
    ? `The operator may not manage database ${database}.`
    : `The owner role ${owner.name} has privileges outside database ${database}${example}, and the login in the connection Secret would get them.`;
  const name = next?.name ?? dedicated;
  const before: Remedy = next === undefined
    ? {
      sentences: [cause, `The SQL below gives the database to a new role, ${name}.`],
      statements: [`CREATE ROLE ${name} ADMIN ${operator}`],
      mustSucceed: true, // Someone else may have taken the name meanwhile.
    }
    : {
      sentences: [
        cause,
        next !== owner &&
        `The SQL below gives the database to ${name}. First confirm that it is the application's role.`,
        !next.granted && `The SQL lets the operator grant the role ${name} to the Secret's login.`,
      ],
      statements: [!next.granted && `GRANT ${name} TO ${operator} WITH ADMIN OPTION`],
    };
  if (next === owner) return [before, { sentences: [] }];
  return [before, {
    sentences: [],
    statements: [`ALTER DATABASE ${database} OWNER TO ${name}`],
  }];
}
