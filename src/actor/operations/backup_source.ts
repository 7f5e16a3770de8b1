/**
 * Finds a backup in the class's bucket, and checks that the resource's tenant may read it.
 *
 * A namespace's name is no proof. If `shop` is deleted and another team creates it again, the bucket still lists the
 * first team's backups under `shop`. So the backup's tags and the class's `spec.recovery` decide (`isBackupOf`).
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../api/backups.ts";
import { TAG } from "../../api/constants.ts";
import { keyText, type ObjectKey } from "../../api/schema.ts";
import type { TransferSource } from "../../api/transfer.ts";
import type { Backup } from "../../backups/manifest.ts";
import { isTrusted } from "../../backups/series.ts";
import type { NamespaceInfo } from "../../kube/port.ts";
import { isBackupOf } from "../../resource/model/backups.ts";
import { presentDatabase } from "../../resource/queries/observation.ts";
import type { OperationRun } from "../env.ts";
import { notAllowed } from "./authorize.ts";

/** A backup that the resource may read. */
export interface BackupSource {
  readonly backup: Backup;
  /** What the status records about it. */
  readonly record: TransferSource;
  /** Returns whether the backup still belongs to this tenant under the class's current `spec.recovery`. */
  readonly isAuthorized: () => boolean;
}

/**
 * Finds the backup with this ID among those of the resource's namespace. `of` is the resource that the user named.
 *
 * @throws {OperationError} `NotAllowed` if it is missing, damaged or another tenant's.
 * @throws {BucketError} If the bucket cannot be read.
 */
export async function findBackup(
  { env, ctx, signal }: OperationRun,
  { uid: namespaceUid }: NamespaceInfo,
  id: string,
  of: ObjectKey = ctx.object.metadata,
): Promise<BackupSource> {
  const { object, view } = ctx;
  const { namespace, uid } = object.metadata;
  // A copy's spec can name a source in any namespace (`of.namespace`). Access is still judged for the copy's own
  // namespace, so naming another tenant's resource opens none of its backups.
  const tenant = { clusterId: env.clusterId(), namespace, namespaceUid };

  const series = view.backups === undefined ? [] : await env.backups.use(object, signal, async (catalog) => {
    const find = () => catalog.withBackup(of.namespace, id);
    // The backup may be newer than the cached list.
    if (find().length === 0 && of.namespace === namespace) {
      await catalog.listName(of, "trusted", catalog.tick(), signal);
    }
    // The database's other series say which tenant has taken it since.
    const related = () =>
      find().flatMap(({ databaseKey }) => catalog.ofDatabase(databaseKey)).filter(isTrusted);
    await catalog.readSeries(related(), "all", signal);
    return related();
  });

  const backups = series.flatMap((each) => each.backups);
  // These databases can show that the tenant undeleted the database, and so may read its older backups.
  const known = [
    presentDatabase(ctx) ?? [],
    series.flatMap(({ databaseKey }) => view.databasesWithKey?.(databaseKey) ?? []),
    backups.map(({ database }) => database),
  ].flat();
  const mayRead = (backup: Backup) => isBackupOf(tenant, backup, env.view(uid).class.recovery, known);
  const backup = backups.find((each) => each.id === id && each.namespace === of.namespace && mayRead(each));
  if (backup === undefined) {
    // The same text for every cause, so that it reveals nothing about another tenant.
    throw notAllowed(
      `The class's bucket has no intact ${BACKUP_PREFIX}${id} that belongs to this namespace. ` +
        `To choose another, run "kubectl edb status ${of.name} -n ${of.namespace}".`,
    );
  }

  const { id: providerId, tags } = backup.database;
  return {
    backup,
    record: {
      name: keyText(backup),
      uid: tags[TAG.uid] ?? "",
      providerId,
      className: view.class.name,
      backup: id,
    },
    isAuthorized: () => mayRead(backup),
  };
}
