/**
 * Finds a transfer's source and its possible targets, and checks that the resource may use them. This is all that the
 * operations know about the kinds of transfer.
 *
 * @module
 */
import type { ProviderClient } from "../../../account/client.ts";
import { TAG } from "../../../api/constants.ts";
import type { TransferSource } from "../../../api/transfer.ts";
import type { TransferIntent } from "../../../api/transfer_request.ts";
import type { NamespaceInfo } from "../../../kube/port.ts";
import { isTerminating } from "../../../resource/model/resource.ts";
import { isObserveOnly } from "../../../resource/model/spec.ts";
import {
  destinationsOf,
  moveObstacle,
  type MoveRequest,
  noDestination,
} from "../../../resource/queries/move.ts";
import { asSource } from "../../../resource/queries/transfer.ts";
import { OperationError } from "../../../resource/stores/backoff.ts";
import { quote } from "../../../util/text.ts";
import type { OperationRun } from "../../env.ts";
import { precondition } from "../../preconditions.ts";
import { readRecorded } from "../../requests.ts";
import { authorizeNamespace } from "../authorize.ts";
import { findBackup } from "../backup_source.ts";
import { findResource, jobsOf, readSourceDatabase, recordOf } from "../copy_source.ts";
import { checkCopy } from "../origin.ts";
import { openBackup, type OpenedBackup } from "./bucket.ts";

/** What a transfer can join. */
export interface Ends {
  readonly source: TransferSource;
  /** The client of the provider account that holds the source. */
  readonly client: ProviderClient;
  /** Returns whether the source's class still allows the transfer. */
  readonly isAuthorized: () => boolean;
  /** Set if the source is a backup. */
  readonly backup?: OpenedBackup | undefined;
  /** The IDs of the possible targets, best first. Only a move has a choice. */
  readonly targets: readonly [string, ...string[]];
}

/** What a transfer is to do. */
export type Intent = TransferIntent | { readonly kind: "Copy" | "ScheduledBackup" } | {
  readonly kind: "Trial";
  readonly backup: string;
};

/**
 * Returns the ends of a transfer.
 *
 * @throws {OperationError} `rejected` or `NotAllowed`, with the cause and the fix, if it has none.
 */
export async function findEnds(run: OperationRun, intent: Intent): Promise<Ends> {
  const { env, ctx: { object }, signal } = run;
  const id = object.status?.providerId;
  precondition("sameDatabase", id);
  if (!env.client.hasTransfers) {
    const instead = intent.kind === "Move"
      ? "move databases."
      : "restore in place. Use the copy's own Secret instead.";
    throw new OperationError("rejected", `Provider ${quote(env.client.name)} cannot ${instead}`);
  }
  const namespace = await authorizeNamespace(env, object, signal);
  const own: Ends = {
    source: asSource(object, id),
    client: env.client,
    isAuthorized: () => true,
    targets: [id],
  };
  if (intent.kind !== "Undo") jobsOf(run); // Refuse before anything is created.
  switch (intent.kind) {
    case "Copy": {
      const { record, client, isAuthorized, backup } = await checkCopy(run, namespace);
      return {
        ...own,
        source: record,
        client,
        isAuthorized,
        backup: backup && await openBackup(run, backup),
      };
    }
    case "Backup":
    case "ScheduledBackup":
      return own;
    case "Trial":
    case "Restore":
      if ("backup" in intent) return { ...own, ...await fromBackup(run, namespace, intent.backup) };
      if ("copy" in intent) return { ...own, ...await findCopy(run, intent.copy) };
      return { ...own, source: { ...own.source, ...findLeftBehind(run, intent.leftBehind) } };
    case "Undo":
      return { ...own, source: { ...own.source, replaced: intent.replaced } };
    case "Move":
      return { ...own, targets: await findDestinations(run, intent) };
  }
}

async function fromBackup(run: OperationRun, namespace: NamespaceInfo, id: string) {
  const { record, backup, isAuthorized } = await findBackup(run, namespace, id);
  return { source: record, isAuthorized, backup: await openBackup(run, backup) };
}

/** Reads the copy that a request names. Throws `rejected` unless it is that very resource, and is available. */
async function findCopy(
  run: OperationRun,
  { name, uid }: { name: string; uid: string },
): Promise<Pick<Ends, "source" | "client">> {
  const { metadata } = run.ctx.object;
  const refuse = (why: string) => new OperationError("rejected", `${name} ${why}. Choose another copy.`);
  if (uid === metadata.uid) throw refuse("is the resource itself");
  const copy = await findResource(run, { namespace: metadata.namespace, name });
  if (copy?.metadata.uid !== uid || isTerminating(copy)) throw refuse("was deleted");
  if (isObserveOnly(copy)) throw refuse("only observes its database");
  try {
    const source = recordOf(copy);
    return { source, client: (await readSourceDatabase(run, source)).client };
  } catch (error) {
    throw error instanceof OperationError && error.errorClass === "busy" ? refuse("is not available") : error;
  }
}

/** Finds the resource's data on an earlier server. Its owner tag is still that of the resource that moved it. */
function findLeftBehind(
  { stores }: OperationRun,
  name: string,
): Pick<TransferSource, "uid" | "providerId" | "replaced"> {
  const old = stores.context().view.leftBehind?.find(({ transfers }) =>
    [transfers?.left, ...transfers?.replaced ?? []].some((each) => each?.name === name)
  );
  if (old !== undefined) return { uid: old.tags[TAG.uid] ?? "", providerId: old.id, replaced: name };
  throw new OperationError(
    "rejected",
    `The restore point ${name} no longer exists, or the operator cannot reach its server. Choose another.`,
  );
}

async function findDestinations(run: OperationRun, request: MoveRequest): Promise<Ends["targets"]> {
  const database = await readRecorded(run);
  if (database === undefined) {
    throw new OperationError("rejected", "The database is missing. See the resource's conditions.");
  }
  const ctx = run.stores.context();
  const obstacle = moveObstacle(ctx);
  if (obstacle !== undefined) throw new OperationError("rejected", obstacle);
  const [best, ...others] = destinationsOf(ctx, database, request).map(({ id }) => id);
  if (best === undefined) throw new OperationError("rejected", noDestination(ctx, database, request));
  return [best, ...others];
}
