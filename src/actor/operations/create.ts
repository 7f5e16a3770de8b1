/**
 * The create operation. It never creates a second database for a resource, even after a crash or lost response.
 *
 * @module
 */
import { OPERATOR_NAME, TAG } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { mayCreate } from "../../statechart/guards/creation.ts";
import { quote } from "../../statechart/model/drift.ts";
import { clientToken, incarnationOf } from "../../statechart/model/resource.ts";
import { isAccountConfirmed, isOtherAccount } from "../../statechart/queries/account.ts";
import { takesPassword } from "../../statechart/queries/connection_secret.ts";
import { consistentAt } from "../../statechart/queries/deadlines.ts";
import { OperationError } from "../../statechart/stores/backoff.ts";
import { messageOf } from "../../util/text.ts";
import { readPassword } from "../connection_secret/password.ts";
import { type OperationRun, precondition } from "../env.ts";
import { guardedMutation, MAX_READ_AGE_MS, requireUnchanged } from "../guarded_mutation.ts";
import { checkAccount, lookUp } from "../requests.ts";
import { StatusWriter } from "../status/status_writer.ts";
import { authorizeNamespace } from "./authorize.ts";
import { accountOf } from "./database_id.ts";

/** Time after which a pending create is reported in the status, in milliseconds. */
const SLOW_MS = 1_000;

/** Verifies that no earlier request created the database, then creates it. */
export async function create(run: OperationRun): Promise<void> {
  const { env, stores, ctx, signal } = run;
  const { object, resource, log } = ctx;
  const namespaceUid = await authorizeNamespace(env, object, signal);
  // Adding the finalizer to a new resource proves that no earlier create exists, which saves a read and a lookup.
  const provenNew = ctx.view.now - log.provenNewAt <= MAX_READ_AGE_MS;
  const options = { priority: "create", isWanted: mayCreate, readAt: log.provenNewAt } as const;

  await reportIfSlow(
    run,
    guardedMutation(run, options, async (mutation) => {
      const password = takesPassword(ctx) ? await readPassword(run) : undefined;
      if (!provenNew) await checkEarlierCreates(run);
      const request = createRequestOf(object, env.clusterId(), namespaceUid);
      const earlier = log.sent("create");
      const database = await mutation.create({ ...request, ...(password && { password: password.password }) })
        .catch((error: unknown) => {
          if (log.sent("create") !== earlier) rememberAccount(run);
          throw error;
        });
      // A retry can return the database of an earlier request with an older password, which must then be set again.
      if (password && resource.seenSinceNew && log.uncertainSince === -Infinity) {
        stores.secret.accept({ id: database.id, revision: password.revision });
      }
      // A removed resource has no status to record the account in, but cleanup needs it to trust "not found".
      if (resource.removed) {
        log.account ??= await accountOf(run, database.id, stores.cache.readAt);
      }
    }),
  );
}

/** Looks up the UID tag in the account that could hold an earlier database. `mayCreate` then evaluates the result. */
async function checkEarlierCreates(run: OperationRun): Promise<void> {
  const { env, stores, ctx: { log, view }, signal } = run;
  const account = log.unrecorded?.account ?? (view.provider?.account === undefined ? undefined : log.account);
  if (account !== undefined) await checkAccount(run);
  const { sentAt } = await lookUp(run);
  if (account !== undefined) await env.awaitAccountCheck(sentAt, signal);
  const ctx = stores.context();
  precondition(sentAt >= consistentAt(ctx) && mayCreate(ctx));
  // If the account changed around the earlier create, there is no way to determine which account received it.
  if (isAccountConfirmed(ctx.view, account, sentAt) || isOtherAccount(ctx.view, account)) return;
  throw new OperationError(
    "retryable",
    `Cannot check for an existing database until the provider confirms account ${quote(account ?? "")}`,
  );
}

/** Notes which account received a create with an unknown outcome. Only its lookups can find the result. */
function rememberAccount({ env, stores }: OperationRun): void {
  const account = stores.context().view.provider?.account;
  if (account !== undefined) stores.log.unrecorded ??= { account, seen: false };
  env.requestAccountCheck();
}

/** Writes the status once if `work` is slow, and waits for that write too. */
async function reportIfSlow(run: OperationRun, work: Promise<void>): Promise<void> {
  // The error of the previous attempt is more useful, and alternating between the two would write endlessly.
  if (run.ctx.backoff.failures.create) return await work;
  const { env, ctx: { object: { metadata: { namespace, name } } } } = run;
  const publish = async () => await new StatusWriter({ ...run, ctx: requireUnchanged(run) }).publish();
  let writing: Promise<void> | undefined;
  const timer = env.clock.setTimeout(() => {
    // The status is written again when the create finishes.
    writing = publish().catch((error: unknown) =>
      env.log.log("debug", "Failed to report a slow create", {
        code: "SlowCreateReportFailed",
        namespace,
        name,
        error: messageOf(error),
      })
    );
  }, SLOW_MS);
  try {
    await work;
  } finally {
    env.clock.clearTimeout(timer);
    await writing;
  }
}

/** Returns the ownership tags for a resource's database. */
export function tagsOf(
  object: ExternalDatabase,
  clusterId: string,
  namespaceUid: string,
): Record<string, string> {
  const { uid, namespace, name } = object.metadata;
  return {
    [TAG.crName]: name,
    [TAG.uid]: uid,
    [TAG.namespace]: namespace,
    [TAG.namespaceUid]: namespaceUid,
    ...(object.class?.name ? { [TAG.className]: object.class.name } : {}),
    [TAG.cluster]: clusterId,
    [TAG.incarnation]: String(incarnationOf(object)),
    [TAG.managedBy]: OPERATOR_NAME,
  };
}

/**
 * Builds the create request. Deletion protection is enabled later, because a protected database that fails to
 * provision could be neither unprotected nor replaced.
 */
export function createRequestOf(object: ExternalDatabase, clusterId: string, namespaceUid: string) {
  const { engine, version, sizeGb } = object.spec;
  return {
    name: object.metadata.name,
    engine,
    version,
    sizeGb,
    tags: tagsOf(object, clusterId, namespaceUid),
    clientToken: clientToken(object),
  };
}
