/**
 * Finds the restore point that a request names, and checks that the resource may read it.
 *
 * @module
 */
import { ProviderClient } from "../../../account/calls/client.ts";
import { backupIdOf } from "../../../api/point_names.ts";
import type { TransferSource } from "../../../api/transfer.ts";
import type { IntentOf } from "../../../api/transfer_request.ts";
import type { NamespaceInfo } from "../../../kube/port.ts";
import type { Database } from "../../../providers/database.ts";
import { isTerminating } from "../../../resource/model/resource.ts";
import { isObserveOnly } from "../../../resource/model/spec.ts";
import { leftBehindDatabases } from "../../../resource/queries/restore_points.ts";
import { asSource } from "../../../resource/queries/transfer.ts";
import { OperationError } from "../../../resource/stores/backoff.ts";
import type { OperationRun } from "../../env.ts";
import { findBackup } from "../backup_source.ts";
import { findLeftBehind, findResource, readSourceDatabase, recordOf } from "../copy_source.ts";
import { openBackup, type OpenedBackup } from "./bucket.ts";

/** A restore point as the source of a transfer. The fields are those of `Ends`. */
export interface FoundPoint {
  readonly source: TransferSource;
  readonly client: ProviderClient;
  readonly isAuthorized: () => boolean;
  readonly backup?: OpenedBackup;
  /** The database that has or had the data. */
  readonly database: Pick<Database, "id" | "version" | "tags" | "transfers">;
}

/** Throws `rejected` or `NotAllowed`, with the cause and the fix, if the point cannot be read. */
export async function findPoint(
  run: OperationRun,
  namespace: NamespaceInfo,
  intent: IntentOf<"Restore" | "Recovery"> | { readonly point: string },
): Promise<FoundPoint> {
  const { env: { client }, ctx, stores } = run;
  stores.resource.putNamespaceUid(namespace.uid);
  // Only a backup needs a later check, because an edit of the class's `spec.recovery` can withdraw access to it.
  const isAuthorized = () => true;
  if ("copy" in intent) return { ...await findCopy(run, intent.copy), isAuthorized };
  const backupId = backupIdOf(intent.point);
  if (backupId !== undefined) {
    const { record: source, backup, isAuthorized } = await findBackup(run, namespace, backupId);
    return { source, client, isAuthorized, database: backup.database, backup: await openBackup(run, backup) };
  }
  const { database, source } = findLeftBehind(leftBehindDatabases(stores.context()), intent.point);
  return { source: { ...asSource(ctx.object, database.id), ...source }, client, isAuthorized, database };
}

/** Reads the copy that a request names. Throws `rejected` unless it is that very resource, and is available. */
async function findCopy(run: OperationRun, { name, uid }: { name: string; uid: string }) {
  const { metadata } = run.ctx.object;
  const refuse = (why: string) => new OperationError("rejected", `${name} ${why}. Choose another copy.`);
  if (uid === metadata.uid) throw refuse("is the resource itself");
  const copy = await findResource(run, { namespace: metadata.namespace, name });
  // A later copy with the same name has other data than the user chose.
  if (copy?.metadata.uid !== uid || isTerminating(copy)) throw refuse("was deleted");
  if (isObserveOnly(copy)) throw refuse("only observes its database");
  try {
    const source = recordOf(copy);
    return { source, ...await readSourceDatabase(run, source) };
  } catch (error) {
    throw error instanceof OperationError && error.errorClass === "busy" ? refuse("is not available") : error;
  }
}
