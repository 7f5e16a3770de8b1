/**
 * Keeps a load from switching off row-level security.
 *
 * Views and `SECURITY DEFINER` routines read tables as their owner. A *limited object* is one whose owner a policy
 * limits. A load gives every object to the database's owner role, so that object would then show every row.
 *
 * @module
 */
import { ROW_SECURITY_GUIDE } from "../../../api/backups.ts";
import { printable } from "../../classify.ts";
import type { LoadRequest } from "../../capabilities/transfers.ts";
import type { Session } from "../session.ts";
import { literal } from "../statements.ts";
import { cannotCopy, dumped } from "./fidelity.ts";
import { DATABASE_OWNER } from "./grants.ts";

/** A view or a routine, and its owner. Both are quoted for SQL. */
export type LimitedObject = Readonly<Record<"name" | "owner", string>>;

/** How many objects a description lists. That is more than a message has room for. */
export const MAX_LIMITED_OBJECTS = 50;
/** The most characters of names in a message, which keeps it within `MAX_ADVICE`. */
const MAX_NAMES_LENGTH = 430;

/** Selects the dumped objects that run as their owner. A view does so through its rules, as does a table that has any. */
const CANDIDATES = `SELECT tableoid AS catalog, oid AS id, relowner AS owner, relnamespace AS namespace
    FROM pg_class o WHERE relhasrules AND ${dumped("pg_class")}
  UNION ALL SELECT tableoid, oid, proowner, pronamespace FROM pg_proc o WHERE prosecdef AND ${
  dumped("pg_proc")
}`;

/** Selects the candidates whose owner a load changes, and a policy can limit. Any login can create temporary objects. */
const CHANGING = `SELECT * FROM (${CANDIDATES}) candidates
  WHERE owner <> ${DATABASE_OWNER} AND namespace::regnamespace::text !~ '^pg_temp'
    AND owner NOT IN (SELECT oid FROM pg_roles WHERE rolsuper OR rolbypassrls)`;

/** SQL that is true if a policy of the table `o` applies to `owner`, and not to the database's owner role. */
const HAS_OWN_POLICY =
  `EXISTS (SELECT FROM pg_policy, unnest(array_remove(polroles, 0)) role WHERE polrelid = o.oid
  AND pg_has_role(owner, role, 'USAGE') AND NOT pg_has_role(${DATABASE_OWNER}, role, 'USAGE'))`;

/** Selects each owner with the tables whose policies limit it. Only forced policies limit a member of a table's owner. */
const LIMITS = `SELECT owner, o.oid AS secured,
    has_any_column_privilege(owner, o.oid, 'SELECT, INSERT, UPDATE') OR has_table_privilege(owner, o.oid, 'DELETE') AS may_use
  FROM (SELECT DISTINCT owner FROM changing) owners, pg_class o
  WHERE relrowsecurity AND relpersistence <> 't' AND ${dumped("pg_class")}
    AND (NOT pg_has_role(owner, relowner, 'USAGE') OR relforcerowsecurity AND ${HAS_OWN_POLICY})`;

/** Selects what each rule refers to. `security_invoker` applies to a view's query, and not to its other rules. */
const REFERENCES =
  `SELECT DISTINCT ev_class AS reader, refobjid AS source, refclassid = 'pg_proc'::regclass AS is_call,
    ev_type <> '1' OR NOT coalesce((SELECT option_value::boolean FROM pg_options_to_table(reloptions)
      WHERE option_name = 'security_invoker'), false) AS as_owner
  FROM pg_rewrite r JOIN pg_class c ON c.oid = ev_class JOIN pg_depend ON (classid, objid) = (r.tableoid, r.oid)
  WHERE ev_class >= 16384 AND refobjid >= 16384`;

/** Selects what each changing view refers to, directly or through other views. */
const READS =
  `SELECT id, owner, source, is_call, true AS is_direct FROM changing JOIN refs ON reader = id WHERE as_owner
  UNION SELECT id, owner, refs.source, refs.is_call, false FROM reads JOIN refs ON reader = reads.source`;

/** Selects the objects that can read any table as their owner: routines, and materialized views that call a function. */
const OPAQUE = `SELECT id FROM changing WHERE catalog = 'pg_proc'::regclass
  UNION SELECT id FROM reads JOIN pg_class c ON c.oid = id WHERE is_call AND relkind = 'm'`;

/** Selects the `catalog`, `id` and `owner` of each limited object. */
export const LIMITED_OBJECTS = `WITH RECURSIVE changing AS (${CHANGING}), limits AS (${LIMITS}),
  refs AS (${REFERENCES}), reads AS (${READS})
SELECT catalog, id, owner FROM changing
WHERE id IN (SELECT id FROM reads JOIN limits USING (owner) WHERE source = secured AND (may_use OR is_direct))
  OR id IN (${OPAQUE}) AND owner IN (SELECT owner FROM limits WHERE may_use)`;

const LATE_CHECK = literal(`BEGIN IF EXISTS (${LIMITED_OBJECTS}) THEN
  RAISE 'The source gained a view or routine that row-level security limits, after the operator had checked it.';
  END IF; END`);

/** Fails if the database has a limited object. The program checks again, because a migration can run before it starts. */
export const REQUIRE_NO_LIMITED_OBJECTS = `DO ${LATE_CHECK}`;

/** Returns the first limited objects of the database that `inner` visits. */
export function readLimitedObjects(inner: Session): Promise<LimitedObject[]> {
  return inner.query<LimitedObject>(`SELECT left(identity, 200) AS name, owner::regrole::text
    FROM (${LIMITED_OBJECTS}) limited, pg_identify_object(catalog, id, 0) ORDER BY 1 LIMIT ${MAX_LIMITED_OBJECTS}`);
}

/** Throws `rejected` if a load would change the owners of these objects, unless the user has allowed that. */
export function requireSameOwners(
  objects: readonly LimitedObject[],
  { kind, allowOwnerChange }: LoadRequest,
  place: "source" | "backup" | "live database",
): void {
  // No application can reach a trial's database.
  if (objects.length === 0 || allowOwnerChange || kind === "Trial") return;
  throw cannotCopy(
    `Row-level security limits the owners of these objects in the ${place}: ${describe(objects)}. ` +
      `Loading the data changes their owner, so they would show every row. ${
        wayForward(kind, place === "backup")
      }`,
  );
}

function wayForward(kind: LoadRequest["kind"], isBackup: boolean): string {
  // A copy is requested in the spec, which has no counterpart to `--allow-owner-change`.
  if (kind !== "Copy") {
    const verb = kind === "Move" ? "move" : "restore";
    return `Ask an administrator to follow ${ROW_SECURITY_GUIDE}, which uses "kubectl edb ${verb}" with --allow-owner-change.`;
  }
  return isBackup
    ? "Ask an administrator to follow docs/tasks/administrator/set-up-backups.md#restore-without-the-operator."
    : `Restore the source into an empty resource instead, as in ${ROW_SECURITY_GUIDE}#make-a-copy.`;
}

/** Returns the notice for a backup, and for a load that the user has allowed. */
export function ownerChangeNotices(objects: readonly LimitedObject[]): string[] {
  if (objects.length === 0) return [];
  return [
    `After the data is loaded, these objects show every row until they get their owners back: ${
      describe(objects)
    }. ` +
    `Ask an administrator to follow ${ROW_SECURITY_GUIDE} before any application uses the loaded data.`,
  ];
}

function describe(objects: readonly LimitedObject[]): string {
  const entries = objects.map(({ name, owner }) =>
    `${printable(name, 200)} (owner ${printable(owner, 130)})`
  );
  let length = 0;
  const shown = entries.filter((entry) => (length += `${entry}, `.length) <= MAX_NAMES_LENGTH);
  return shown.join(", ") + (shown.length < entries.length ? " and more" : "");
}
