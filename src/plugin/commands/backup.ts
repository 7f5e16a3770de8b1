/**
 * `kubectl edb backup` asks the operator to back up a database now.
 *
 * @module
 */
import { BACKUP_PREFIX, MAX_REQUESTED_BACKUPS } from "../../api/backups.ts";
import { pointsByPlace } from "../../api/listed_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { isOpen, requestIdOf } from "../../api/transfer.ts";
import type { Invocation } from "../invocation.ts";
import { nameOf, requirePostgres } from "../cluster/resource.ts";
import { finish, otherRequest, requireReachable, start } from "../transfer/transfer.ts";
import { acceptedIntent, annotationOf, answerTo } from "../cluster/transfer_status.ts";
import { formatQuantity } from "../../api/quantity.ts";
import { printJson } from "../terminal/json.ts";
import { kubectlCommand } from "../terminal/shell.ts";

/** Takes a backup and waits for it. If a requested one is already under way, follows that. */
export async function backup(invocation: Invocation): Promise<void> {
  const { kubectl, databases, name, output, print } = invocation;
  const requested = await request(invocation, requirePostgres(await kubectl.database(name)));
  const { backup: id, dataTime, notices = [], elapsed } = await finish(invocation, requested);
  const after = databases.lastKnown(requested);
  const restorePoint = BACKUP_PREFIX + id;
  const bytes = after.status?.restorePoints?.find((each) => each.name === restorePoint)?.bytes;
  const displaced = displacedPoints(requested, after);
  if (output === "json") {
    const { namespace } = after.metadata;
    return printJson(invocation, { namespace, name, id, restorePoint, dataTime, bytes, notices, displaced });
  }
  const size = bytes === undefined ? "" : ` (${formatQuantity(bytes)})`;
  print(`✓ Backed up ${nameOf(after)} as ${restorePoint}${size} in ${elapsed}.`);
  print(`  To restore it, run: ${kubectlCommand(invocation, `edb restore ${name} --from=${restorePoint}`)}`);
  for (const old of displaced) {
    print(`  It displaces ${old}, because only ${MAX_REQUESTED_BACKUPS} requested backups are kept.`);
  }
}

function displacedPoints(before: ExternalDatabase, after: ExternalDatabase): string[] {
  const remaining = requestedBackups(after);
  if (remaining.length < MAX_REQUESTED_BACKUPS) return [];
  return requestedBackups(before).filter((name) => !remaining.includes(name));
}

/**
 * Returns the names of the requested backups that are kept. A backup that exceeds the limit stays in the
 * status until it is removed, with `expiresAt` equal to `dataTime`.
 */
function requestedBackups({ status }: ExternalDatabase): string[] {
  const { backups } = pointsByPlace(status);
  const kept = backups.filter(({ requested, expiresAt, dataTime }) => requested && expiresAt !== dataTime);
  return kept.map(({ name }) => name);
}

async function request(invocation: Invocation, database: ExternalDatabase): Promise<ExternalDatabase> {
  if (isOpen(database.status?.transfer)) {
    if (acceptedIntent(database)?.kind !== "Backup") throw otherRequest(invocation);
    invocation.warn("A backup is already running. It can lack what was written since it began.");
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
