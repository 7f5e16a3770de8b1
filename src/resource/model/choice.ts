/**
 * Decides which database a new resource gets. Guards and messages only map the outcome of {@linkcode chooseDatabase}.
 *
 * A new resource is not always meant to be empty: `orders` may have been deleted by mistake and applied again, or its
 * cluster may have been rebuilt. Applications would write to an empty database, and those writes cannot be merged
 * with the earlier data. So if earlier data may exist, the resource gets that data back or waits.
 *
 * - A *predecessor* is the database of another resource of the namespace, with the same name or Secret name.
 * - A *lost database* had the same namespace and name. It was not purged, and only its backups can be found.
 * - The *tenant* is the namespace in this cluster. A re-created namespace or another cluster is another tenant,
 *   unless the class's `spec.recovery` says otherwise.
 * - To *skip* a database, a person puts its ID in the annotation `skip-database`. That only removes a candidate.
 *   The resource's own UID there skips nothing. It only ends the wait for something that cannot be read.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { originOf } from "../../api/copy.ts";
import { copyRequestOf } from "../../api/copy_request.ts";
import { majorVersionParts } from "../../api/engines.ts";
import { databaseNameIn, firstIdOf, isSameDatabase } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { endsWait } from "../../api/skip_request.ts";
import { type Database, isLeftBehind } from "../../providers/provider.ts";
import { quote } from "../../util/text.ts";
import type { ClassView, Predecessor, Reading } from "../view.ts";
import { isReleased } from "./database.ts";
import { driftOf, isServerNewer } from "./drift.ts";
import type { LostDatabase } from "./lost_databases.ts";
import { isOriginal } from "./ownership.ts";
import { belongsTo, type Candidate, hasSameName, isRequested, sharedSecret } from "./predecessors.ts";
import { incarnationOf } from "./resource.ts";
import { hasSkipped, isCurrentOrFirstId, isNamedAmong, type Skippable, skips } from "./skips.ts";
import { desiredSpec, requestedId, specOf, specProblem } from "./spec.ts";
import type { Tenant } from "./tenancy.ts";
import { matchVersion } from "./versions.ts";

/** A resource, and what the operator knows about earlier data. */
export interface Situation {
  readonly object: ExternalDatabase;
  readonly tenant: Tenant;
  readonly class: Pick<ClassView, "name" | "recovery">;
  /**
   * Whether the class's databases have been listed. This stays `pending` until every other class has also
   * tried to list its databases, but a failure in another class is ignored.
   */
  readonly databases: Reading;
  /** The class's bucket. If the class has none, it counts as read. */
  readonly bucket: Reading;
  readonly predecessors: readonly Predecessor[];
  readonly lost: readonly LostDatabase[];
}

/** What a resource without a database gets. Only `create`, `undelete` and `adopt` give it one. */
export type Choice =
  /** A new database, which is empty or filled from `spec.restoreFrom`. */
  | { readonly outcome: "create" }
  /** The tenant's earlier database, with its data and policies. */
  | { readonly outcome: "undelete"; readonly database: Database }
  /** The database in `spec.providerId`, provided that the class grants it or it is the tenant's. */
  | { readonly outcome: "adopt" }
  | { readonly outcome: "awaitDatabases" }
  | { readonly outcome: "awaitBucket" }
  /**
   * A user must recover or skip the `lost` databases. `outdated` is set if a server still has one of them as
   * it was before a move or a recovery.
   */
  | {
    readonly outcome: "awaitRecovery";
    readonly lost: readonly LostDatabase[];
    readonly outdated?: Database;
  }
  /** A person must select one of several databases with `spec.providerId`, or skip the others. */
  | { readonly outcome: "ambiguous"; readonly matches: readonly Predecessor[] }
  /** A person must remove the blocker, or skip the predecessor. */
  | { readonly outcome: "blocked"; readonly predecessor: Predecessor; readonly blocker: Blocker }
  /** A copy that the plugin made was applied again, but its data is gone. It is never filled with newer data. */
  | { readonly outcome: "copyGone" };

/** Returns what a resource without a database gets. The first rule that applies decides. */
export function chooseDatabase(situation: Situation): Choice {
  const { object, databases, bucket } = situation;
  const hasProviderId = requestedId(object) !== undefined;
  // A database that is named by its ID is read directly, and never starts empty.
  if (mustAwait(databases, object)) return { outcome: hasProviderId ? "adopt" : "awaitDatabases" };

  // A server still has the resource's earlier database. With `spec.providerId`, a person accepts even outdated data.
  const expected = expectedPredecessors(situation);
  const matches = matchesAmong(expected, situation);
  const match = soleMatch(matches, situation.tenant);
  const database = match && blockerOf(match, situation) === undefined ? match.database : undefined;
  if (database !== undefined) {
    return hasProviderId ? { outcome: "undelete", database } : undeleteUnlessOutdated(database, situation);
  }

  // Nothing can be undeleted. Create a database only if there is no other sign of earlier data.
  const lost = expectedLost(situation);
  if (lost.length > 0) return { outcome: "awaitRecovery", lost };
  if (hasProviderId) return { outcome: "adopt" };
  if (matches.length > 1) return { outcome: "ambiguous", matches };
  if (expected.length > 0) return blockedBy(match ?? likeliest(expected, situation), situation);
  // A *spent* request was made for an earlier resource, whose saved manifest has been applied again.
  if (copyRequestOf(object)?.isSpent) return { outcome: "copyGone" };
  if (!isRecreating(object) && mustAwait(bucket, object)) return { outcome: "awaitBucket" };
  return { outcome: "create" };
}

/** Chooses to undelete the database, unless the bucket shows that a move or a recovery has replaced it. */
function undeleteUnlessOutdated(database: Database, situation: Situation): Choice {
  // Wait only for the bucket's first response. A bucket outage must not block the undelete.
  if (situation.bucket === "pending") return { outcome: "awaitBucket" };
  const lost = situation.lost.filter((each) => isSameDatabase(firstIdOf(each), firstIdOf(database)));
  return lost.length > 0
    ? { outcome: "awaitRecovery", lost, outdated: database }
    : { outcome: "undelete", database };
}

/**
 * Returns whether the resource must wait for a list of databases, or a bucket, that may contain its data.
 * After a read has failed, a user can end the wait by adding the resource's UID to the `skip-database`
 * annotation.
 */
export function mustAwait(place: Reading, object: ExternalDatabase): boolean {
  if (place === "read" || isFreshCopy(object)) return false;
  return place === "pending" || !endsWait(object);
}

/** Returns the predecessors that keep the resource from getting a new database. */
export function expectedPredecessors(situation: Situation): Predecessor[] {
  const { object, tenant, predecessors } = situation;
  return predecessors.filter((each) =>
    expectsDataOf(object, each, tenant) && (isRequested(object, each) || !isSkipped(each, situation))
  );
}

/** Returns whether a resource expects the data of a predecessor, which is then not purged. */
export function expectsDataOf(object: ExternalDatabase, candidate: Candidate, tenant: Tenant): boolean {
  const { providerId, internal } = object.status ?? {};
  // The resource started with an existing database, so it did not start empty in a predecessor's place.
  if (providerId !== undefined && internal?.ignoresPredecessors) return false;
  if (isRequested(object, candidate)) return true;
  if (skips(object, candidate)) return false;

  // A copy from `kubectl edb copy` is unrelated to earlier databases that had its name. It expects only a
  // database that was created for the same copy request.
  const request = copyRequestOf(object);
  if (request !== undefined) {
    return hasSameName(object, candidate) && candidate.tags[TAG.copyRequest] === request.id;
  }
  // The same name counts even for another tenant, which may be the same team in a re-created namespace or cluster.
  return hasSameName(object, candidate) || (mayBeRename(object, candidate) && belongsTo(tenant, candidate));
}

/**
 * Returns whether a new resource may be the database's resource under another name. If `orders` becomes `orders-db`
 * in Git but keeps its Secret's name, a new database would give the same application empty tables.
 */
function mayBeRename(object: ExternalDatabase, candidate: Candidate): boolean {
  if (object.status?.providerId !== undefined || isRecreating(object)) return false;
  if (candidate.database && isOriginal(candidate.database) === false) return false;
  // A resource that names another source for its data does not start empty, and is not the same manifest.
  const source = specOf(object).restoreFrom && desiredSpec(object).restoreFrom;
  if (source && originOf(source) !== candidate.tags[TAG.restoredFrom]) return false;
  return sharedSecret(object, candidate) !== undefined;
}

/** Returns the lost databases, of any tenant, that keep the resource from getting another one. */
function expectedLost(situation: Situation): LostDatabase[] {
  const { object, lost } = situation;
  if (isFreshCopy(object) || isRecreating(object)) return [];
  const requested = requestedId(object);
  return lost.filter((each) => {
    if (each.newest === undefined) return !endsWait(object) && !isSkipped(each, situation); // It cannot be read.
    if (requested === undefined) return !isSkipped(each, situation);
    // With `spec.providerId`, only the named database matters. Its ID overrides a skip, so that a person can get
    // skipped data back. A plain name can also mean a database on another server, so the annotation still applies.
    if (isCurrentOrFirstId(requested, each)) return true;
    return databaseNameIn(each.id) === requested && !isNamedAmong(object, each, situation);
  });
}

/** Returns whether this resource skips a database, or an earlier one with the same tenant and name did. */
export function isSkipped(database: Skippable | LostDatabase, situation: Situation): boolean {
  const { object, tenant, predecessors, lost, class: { recovery } } = situation;
  if (skips(object, database) || isNamedAmong(object, database, situation)) return true;
  if ("series" in database && isSkippedInBucket(database, situation)) return true;
  // An earlier resource recorded its skips in a tag of the database that it got instead. Those skips apply
  // until that database is purged.
  return [...predecessors, ...lost].some((chosen) =>
    hasSkipped(chosen, database) && hasSameName(object, chosen) && belongsTo(tenant, { recovery, ...chosen })
  );
}

/** Returns whether the bucket records that this tenant has skipped a lost database. */
export function isSkippedInBucket(
  { series }: LostDatabase,
  { tenant, class: { recovery } }: Situation,
): boolean {
  return series.flatMap(({ dismissals }) => dismissals)
    .some(({ reason, tags }) => reason === "Skipped" && belongsTo(tenant, { tags, recovery }));
}

/** Returns the predecessors that can be the resource's own: those in `spec.providerId`, or else with its name. */
export function matchesAmong(expected: readonly Predecessor[], { object, tenant }: Situation): Predecessor[] {
  const isMeant = requestedId(object) === undefined ? hasSameName : isRequested;
  const matches = expected.filter((each) => {
    const { database } = each;
    if (!isMeant(object, each)) return false;
    if (database === undefined) return true; // It cannot be read, so it cannot be ruled out.
    return belongsTo(tenant, each) && isOriginal(database) !== false && !mayWantFreshData(object, database);
  });
  return matches.filter((each) => !matches.some((other) => hasReplaced(other, each)));
}

/**
 * Returns the match if there is exactly one. While the namespace's UID is unknown, returns the first of
 * several, because the UID may still rule out the others.
 */
export function soleMatch(matches: readonly Predecessor[], tenant: Tenant): Predecessor | undefined {
  return matches.length > 1 && tenant.namespaceUid !== undefined ? undefined : matches[0];
}

/** Why a predecessor is not undeleted. */
export type Blocker =
  /** The provider's record of it is invalid. */
  | "unreadable"
  /** Another resource still has it, and wants the same Secret. */
  | "secretInUse"
  /** A move has left it behind, and the database that took its place cannot be found. */
  | "moved"
  | "otherTenant"
  /** It has only inherited its tags, as a replica does. */
  | "clone"
  | "otherClass"
  /** It shares only a Secret name with the resource, and `spec.providerId` does not name it. */
  | "renamed"
  /** See {@linkcode specMismatch}. */
  | "specMismatch"
  /** The resource may want other data, so it gets this only with `spec.providerId`. */
  | "notRequested";

function blockerOf(predecessor: Predecessor, situation: Situation): Blocker | undefined {
  const { object } = situation;
  const { database, hasResource, inAccount } = predecessor;
  if (database === undefined) return "unreadable";
  const blocker = undeleteBlocker(database, situation, predecessor.recovery ?? {});
  if (blocker !== undefined) return hasResource && !hasSameName(object, database) ? "secretInUse" : blocker;
  // Without `inAccount`, the resource's class cannot reach the database.
  return !inAccount || isRecreating(object) || mayWantFreshData(object, database)
    ? "notRequested"
    : undefined;
}

/**
 * Returns why the database's tags, state or settings prevent this resource from undeleting it, if they do.
 * `recovery` is the `spec.recovery` of the database's class.
 */
export function undeleteBlocker(
  database: Database,
  { object, tenant, class: own }: Pick<Situation, "object" | "tenant" | "class">,
  recovery = own.recovery,
): Blocker | undefined {
  const { id, tags } = database;
  if (isLeftBehind(database)) return "moved";
  const isOfNamespace = TAG.uid in tags && tags[TAG.namespace] === tenant.namespace;
  if (!isOfNamespace || !belongsTo(tenant, { tags, database, recovery })) return "otherTenant";
  if (isOriginal(database) === false) return "clone";
  if (tags[TAG.className] !== own.name) return "otherClass";
  if (!hasSameName(object, database) && !isRequested(object, { id, database })) return "renamed";
  return specMismatch(object, database) === undefined ? undefined : "specMismatch";
}

/**
 * Returns a clause for a message if the spec has another engine, `databaseName` or major version than the database.
 * A database server may run a newer version.
 */
export function specMismatch(object: ExternalDatabase, database: Database): string | undefined {
  if (specProblem(object) !== undefined) return "the spec is invalid";
  const spec = desiredSpec(object);
  const { immutable, irreparable } = driftOf(spec, database);
  if (immutable) return `the spec does not fit it (${irreparable.join("; ")})`;
  const parts = majorVersionParts(database.engine);
  const major = spec.version.split(".").slice(0, parts).join(".");
  return matchVersion(major, database.version, parts) === "satisfied" || isServerNewer(spec, database)
    ? undefined
    : `it has version ${quote(database.version)}, but spec.version is ${quote(spec.version)}`;
}

function blockedBy(predecessor: Predecessor, situation: Situation): Choice {
  return { outcome: "blocked", predecessor, blocker: blockerOf(predecessor, situation) ?? "notRequested" };
}

/** Returns the predecessor to report: preferably one from this cluster, and one that nobody has skipped. */
function likeliest(expected: readonly Predecessor[], { tenant }: Situation): Predecessor {
  const local = expected.filter(({ tags }) => tags[TAG.cluster] === tenant.clusterId);
  const found = local.length > 0 ? local : expected;
  return found.find((each) => !found.some((other) => hasSkipped(other, each))) ?? found[0]!;
}

/** Returns whether `kubectl edb copy` has just made the resource, so that it can have no earlier data. */
function isFreshCopy(object: ExternalDatabase): boolean {
  return copyRequestOf(object)?.isSpent === false;
}

/** Returns whether the resource replaces its own missing or failed database. It never falls back to older data. */
function isRecreating(object: ExternalDatabase): boolean {
  return incarnationOf(object) > 1;
}

/** Returns whether a hand-written `restoreFrom` was deleted and applied again, which may ask for a fresh copy. */
function mayWantFreshData(object: ExternalDatabase, database: Database): boolean {
  const isHandWritten = specOf(object).restoreFrom !== undefined && copyRequestOf(object) === undefined;
  return isHandWritten && requestedId(object) === undefined && isReleased(database);
}

/**
 * Returns whether `later` supersedes `old`: both belonged to the same resource, and only `old` was left
 * behind by a move. This happens if the moved database was lost, and the resource then got a new one.
 */
function hasReplaced(later: Predecessor, old: Predecessor): boolean {
  const isOld = ({ database }: Predecessor) => database !== undefined && isLeftBehind(database);
  return isOld(old) && !isOld(later) && later.tags[TAG.uid] === old.tags[TAG.uid];
}
