/**
 * `kubectl edb backup` asks the operator to back up a database now.
 *
 * @module
 */
import { BACKUP_PREFIX, MAX_REQUESTED_BACKUPS } from "../../api/backups.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { isOpen, requestIdOf } from "../../api/transfer.ts";
import type { Invocation } from "../invocation.ts";
import { requirePostgres } from "../cluster/resource.ts";
import { finish, otherRequest, requireReachable, start } from "../transfer/transfer.ts";
import { acceptedIntent, annotationOf, answerTo } from "../cluster/transfer_status.ts";

/** Takes a backup and waits for it. If a requested one is already under way, follows that. */
export async function backup(invocation: Invocation): Promise<void> {
  const { kubectl, name, print } = invocation;
  const requested = await request(invocation, requirePostgres(await kubectl.database(name)));
  const { backup: id, dataTime } = await finish(invocation, requested);
  print(`${name} is backed up as ${BACKUP_PREFIX}${id}, with the data from ${dataTime}.`);
  const remaining = requestedBackups(await kubectl.database(name));
  if (remaining.length < MAX_REQUESTED_BACKUPS) return;
  for (const old of requestedBackups(requested).filter((each) => !remaining.includes(each))) {
    print(
      `It displaces ${BACKUP_PREFIX}${old}, because only ${MAX_REQUESTED_BACKUPS} requested backups are kept.`,
    );
  }
}

/** Returns the IDs of the requested backups. Until its removal, a displaced one is listed as expiring at its own time. */
function requestedBackups({ status }: ExternalDatabase): string[] {
  const { backups = [] } = status ?? {};
  const kept = backups.filter(({ requested, purgeAt, dataTime }) => requested && purgeAt !== dataTime);
  return kept.map(({ id }) => id);
}

async function request(invocation: Invocation, database: ExternalDatabase): Promise<ExternalDatabase> {
  if (isOpen(database.status?.transfer)) {
    if (acceptedIntent(database)?.kind !== "Backup") throw otherRequest(invocation);
    invocation.print("Warning: A backup is already running. It can lack what was written since it began.");
    return database;
  }
  // Nobody is asked first, so a script's backup must not replace a restore that is about to start.
  if (awaitsAnswer(database)) throw otherRequest(invocation);
  requireReachable(invocation, database);
  return await start(invocation, database, { kind: "Backup" });
}

function awaitsAnswer(database: ExternalDatabase): boolean {
  const annotation = annotationOf(database) ?? "";
  // The operator ignores a request for another UID.
  return annotation.includes(database.metadata.uid) &&
    answerTo(requestIdOf(annotation), database) === undefined;
}
