/**
 * Finds the database in `spec.restoreFrom.database`, and checks that the resource may copy it.
 *
 * A copy reveals all of the source's data, so a source in another namespace needs a grant in the source's class. With
 * `restoreFrom.point`, the data comes from a backup or an earlier server instead of the live database.
 *
 * @module
 */
import type { ProviderClient } from "../../account/calls/client.ts";
import { ANNOTATION, TAG } from "../../api/constants.ts";
import { startedCopyRequest } from "../../api/copy_request.ts";
import { pointsByPlace } from "../../api/listed_points.ts";
import { backupIdOf } from "../../api/point_names.ts";
import {
  type FirstId,
  firstIdOf,
  hasHadId,
  isImportId,
  isSameDatabase,
  recordedFirstId,
  sourceFirstIdOf,
} from "../../api/provider_id.ts";
import { type ExternalDatabase, keyText, type ObjectKey } from "../../api/schema.ts";
import type { TransferSource } from "../../api/transfer.ts";
import type { Backup } from "../../backups/manifest.ts";
import type { Jobs } from "../../kube/jobs_port.ts";
import * as patches from "../../kube/patches.ts";
import { KubeError, type NamespaceInfo } from "../../kube/port.ts";
import { type Database, ProviderError, type Snapshot } from "../../providers/provider.ts";
import { UNRESOLVED_CLASS } from "../../resource/model/class.ts";
import { mayCopy } from "../../resource/model/access.ts";
import { isTerminating } from "../../resource/model/resource.ts";
import { desiredSpec, isObserveOnly } from "../../resource/model/spec.ts";
import { asSource } from "../../resource/queries/transfer.ts";
import { OperationError } from "../../resource/stores/backoff.ts";
import { quote } from "../../util/text.ts";
import { contextFor, type OperationRun } from "../env.ts";
import { notAllowed } from "./authorize.ts";
import { findBackup } from "./backup_source.ts";

/** A database that the resource may copy. */
export interface CopySource {
  readonly database: Snapshot & Pick<Database, "usedBytes">;
  /** Its backup, if that is copied instead. */
  readonly backup?: Backup;
  /** The client of the provider account that holds it. */
  readonly client: ProviderClient;
  /** What the status records about it. */
  readonly record: TransferSource;
  /** Returns whether the source's class still allows the copy. */
  readonly isAuthorized: () => boolean;
}

/**
 * Reads the source's resource and database.
 *
 * @throws {OperationError} `NotAllowed` if the source is missing, refused or no longer the recorded one, and `busy`
 * while it is not available.
 */
export async function readSource(run: OperationRun, namespace: NamespaceInfo): Promise<CopySource> {
  const { env, ctx: { object } } = run;
  if (env.client.hasTransfers) jobsOf(run); // Refuse before a database is created.
  const key = desiredSpec(object).restoreFrom!.database as ObjectKey;
  const point = object.spec.restoreFrom?.point;
  const id = backupIdOf(point);

  // A backup can outlive its resource, so the source's resource need not exist.
  if (id !== undefined) {
    const found = await findBackup(run, namespace, id, key);
    requireSameSource(object, found.record);
    // A size of 0 exempts the backup from `requireFit`'s size limit. `checkCopy` tests its `usedBytes` instead.
    return { ...found, client: env.client, database: { ...found.backup.database, sizeGb: 0 } };
  }

  const source = await findResource(run, key);
  const className = source?.status?.className ?? UNRESOLVED_CLASS;
  const account = source && await env.accountNamed(className);
  const isAuthorized = () => mayCopy(object, namespace.labels, key, account?.spec());
  requirePermitted(object, key, source, isAuthorized);
  // A source that was deleted and applied again may never get a database, so do not wait for one.
  const earlier = earlierSource(object, keyText(key));
  if (earlier && !point && earlier.uid !== source.metadata.uid) throw sourceChanged(earlier);
  const record = { ...recordOf(source), ...(point && keptDataOf(run, source, point)) };
  requireSameSource(object, record, recordedFirstId(source));
  return { ...await readSourceDatabase(run, record), isAuthorized, record };
}

/** Finds a restore point on an earlier server of the source. To another namespace, every point seems missing. */
function keptDataOf({ env, ctx }: OperationRun, { metadata, status }: ExternalDatabase, name: string) {
  const isNeighbor = metadata.namespace === ctx.object.metadata.namespace;
  if (isNeighbor && pointsByPlace(status).replaced.some((each) => each.name === name)) {
    throw notAllowed(
      `${name} is on the source's current server, so it can only be restored in place. Choose another restore point.`,
    );
  }
  return findLeftBehind(isNeighbor ? env.view(metadata.uid).leftBehind ?? [] : [], name).source;
}

/** Finds data on an earlier server. Its owner tag is still that of the resource that left it. Throws `NotAllowed` if it is gone. */
export function findLeftBehind(
  databases: readonly Database[],
  name: string,
): { database: Database; source: Pick<TransferSource, "uid" | "providerId" | "replaced"> } {
  const database = databases.find(({ transfers }) =>
    transfers?.left?.name === name ||
    transfers?.replaced.some(({ point }) => point === name)
  );
  if (database === undefined) {
    throw notAllowed(
      `The restore point ${name} no longer exists, or the operator cannot reach its server. Choose another.`,
    );
  }
  return { database, source: { uid: database.tags[TAG.uid] ?? "", providerId: database.id, replaced: name } };
}

function unavailable(name: string): OperationError {
  return new OperationError("busy", `The database of ${name} is not available yet`);
}

/** Returns `status.internal.sourceFirstId` for a copy of this database. Only an import needs it. */
export function firstIdToRecord(source: CopySource["database"]): FirstId | undefined {
  return isImportId(source.id) ? firstIdOf(source) : undefined;
}

/** Returns what the status records about a source. Throws `busy` if it has no database. */
export function recordOf(source: ExternalDatabase): TransferSource {
  const providerId = source.status?.providerId;
  if (providerId === undefined) throw unavailable(keyText(source.metadata));
  return asSource(source, providerId);
}

/** Reads the database of a source that the resource may copy. Throws like {@linkcode readSource}. */
export async function readSourceDatabase(
  run: OperationRun,
  { name, uid, providerId, className, replaced }: CopySource["record"],
): Promise<Pick<CopySource, "database" | "client">> {
  const { env, ctx: { view } } = run;
  const account = await env.accountNamed(className);
  if (account?.client.name !== env.client.name || account.id !== view.provider?.account) {
    throw notAllowed(
      `The class of ${name} uses another provider or cloud account. Set spec.className to a class that shares them.`,
    );
  }

  const { client } = account;
  const { value: database } = await client.get(providerId, "create", contextFor(run, client)).catch(
    (error: unknown) => {
      throw error instanceof ProviderError && error.errorClass === "absent" ? unavailable(name) : error;
    },
  );
  // A left-behind database is closed, and would fail this check. The provider checks it when the transfer opens it.
  if (replaced === undefined && !isReadableSource(database, uid, env.clusterId())) throw unavailable(name);
  return { database, client };
}

/** Throws unless the source's resource owns a database, and `object` may copy it. */
function requirePermitted(
  object: ExternalDatabase,
  key: ObjectKey,
  source: ExternalDatabase | undefined,
  isAuthorized: () => boolean,
): asserts source {
  const name = keyText(key);
  const isOwner = source !== undefined && !isTerminating(source) && !isObserveOnly(source);
  if (!isOwner && key.namespace === object.metadata.namespace) {
    throw notAllowed(
      `ExternalDatabase ${name} does not exist, is being deleted or only observes its database. Check spec.restoreFrom.database.`,
    );
  }
  if (!isOwner || !isAuthorized()) {
    // The same text for every cause, so that it reveals nothing about another namespace.
    throw notAllowed(
      `ExternalDatabase ${name} does not exist, does not own a database, or may not be copied to this namespace. ` +
        "Check spec.restoreFrom.database, or ask an administrator to allow the copy in spec.copyGrants of its class.",
    );
  }
}

/** Throws if an earlier attempt copied from another database. */
function requireSameSource(
  object: ExternalDatabase,
  { name, uid, providerId }: CopySource["record"],
  firstId?: FirstId,
): void {
  const earlier = earlierSource(object, name);
  // A source that has moved to another server has a new ID, but is the same database.
  const isSame = hasHadId({ providerId }, earlier?.providerId) ||
    isSameDatabase(firstId, sourceFirstIdOf(object));
  if (earlier && (earlier.uid !== uid || !isSame)) throw sourceChanged(earlier);
}

/** Returns the source of an earlier attempt. Until the copy has a database, the user may still name another source. */
function earlierSource({ status }: ExternalDatabase, name: string): TransferSource | undefined {
  const earlier = status?.internal?.copySource;
  return earlier?.name === name || status?.providerId !== undefined ? earlier : undefined;
}

function sourceChanged({ name, providerId }: TransferSource): OperationError {
  return notAllowed(
    `The copy began with database ${quote(providerId)} of ${name}, which is no longer the source. ` +
      "To copy the current source, delete this resource and apply it again.",
  );
}

/** Returns whether the database is online and belongs to the resource with this UID. */
function isReadableSource({ tags, state, problem }: Database, uid: string, clusterId: string): boolean {
  const isOwned = tags[TAG.uid] === uid && tags[TAG.cluster] === clusterId && problem?.kind !== "Conflict";
  return isOwned && problem?.kind !== "Offline" && (state === "Available" || state === "Modifying");
}

/** Returns the Job client, or throws `NotAllowed` if the operator has none. */
export function jobsOf({ env }: OperationRun): Jobs {
  if (env.jobs !== undefined) return env.jobs;
  throw notAllowed(
    "Copies need a namespace for their Jobs, and the operator has none. " +
      "Ask an administrator to set the Helm value jobs.enabled or the flag --job-namespace.",
  );
}

/** Returns `undefined` if the resource does not exist, or is in a namespace that the operator cannot read. */
export function findResource(
  { env, signal }: OperationRun,
  key: ObjectKey,
): Promise<ExternalDatabase | undefined> {
  return env.cluster.get(key, { signal }).catch((error: unknown) => {
    if (error instanceof KubeError && ["notFound", "forbidden"].includes(error.kind)) return undefined;
    throw error;
  });
}

/** If `kubectl edb copy` has made the resource, returns the patch that ties that request to it. See `api/copy_request.ts`. */
export function claimCopyIfRequested(object: ExternalDatabase) {
  const started = startedCopyRequest(object);
  if (started === undefined) return [];
  const patch = patches.annotate(object.metadata, ANNOTATION.copyRequest, started);
  if (patch !== undefined) return patch;
  throw new OperationError(
    "rejected",
    "The annotations are too large to record the copy. Remove one of them",
  );
}
