/**
 * Runs an operation by name, with backoff, tracing, metrics and logging.
 *
 * @module
 */
import type { CallContext } from "../../account/calls/call_context.ts";
import { OperationError } from "../../resource/stores/backoff.ts";
import type { Operation } from "../../resource/vocabulary.ts";
import type { Random } from "../../util/random.ts";
import { disableLogin, setPassword } from "../connection_secret/password.ts";
import { revokeUsers } from "../connection_secret/revoke.ts";
import { writeSecret } from "../connection_secret/write.ts";
import { type OperationRun, toOperationError } from "../env.ts";
import { recordedClients } from "../history/calls.ts";
import { SupersededError } from "../preconditions.ts";
import { StatusWriter } from "../status/status_writer.ts";
import { adopt } from "./adopt.ts";
import { create } from "./create.ts";
import { clearId, recordId } from "./database_id.ts";
import { deleteDatabase, discard, lock, purge, recordIntent } from "./delete.ts";
import { addFinalizer, removeFinalizer } from "./finalizer.ts";
import { finishCreate, modify, recordPolicies, restrictAccess } from "./modify.ts";
import { purgeReplaced } from "./purge_replaced.ts";
import { confirm, lookup, observe, readNamespace } from "./reads.ts";
import { rebuildRecord } from "./rebuild.ts";
import { repoint } from "./repoint.ts";
import { retain } from "./retain.ts";
import { recordSkips } from "./skips.ts";
import { acceptTransfer, checkTransfer, refuseTransfer } from "./transfer/answer.ts";
import { commitTransfer, finishTransfer } from "./transfer/commit.ts";
import { abortTransfer, cleanUpTransfer } from "./transfer/cleanup.ts";
import { stopWriters, watchJob } from "./transfer/fill.ts";
import { prepareTransfer } from "./transfer/prepare.ts";

const IMPLEMENTATIONS: Readonly<Record<Operation, (run: OperationRun) => Promise<void>>> = {
  abortTransfer,
  acceptTransfer,
  addFinalizer,
  adopt,
  checkTransfer,
  cleanUpTransfer,
  clearId,
  commitTransfer,
  confirm,
  create,
  delete: deleteDatabase,
  disableLogin,
  discard,
  finishCreate,
  finishTransfer,
  lock,
  lookup,
  modify,
  observe,
  prepareTransfer,
  purge,
  purgeReplaced,
  readNamespace,
  rebuildRecord,
  recordId,
  recordIntent,
  recordPolicies,
  recordSkips,
  undelete: adopt,
  refuseTransfer,
  removeFinalizer,
  repoint,
  restrictAccess,
  retain,
  revokeUsers,
  setPassword,
  stopWriters,
  watchJob,
  writeSecret,
  writeStatus: (run) => new StatusWriter(run).refresh(),
};

/**
 * Runs an operation and returns its error, if any. A failure starts a backoff, but a cancellation does not.
 */
export async function runOperation(
  operation: Operation,
  run: Omit<OperationRun, "call">,
  random: Random,
): Promise<Error | undefined> {
  const { env: { clock, history, tracer, metrics, log }, ctx: { object, backoff, secret }, signal } = run;
  const { namespace, name, uid } = object.metadata;
  const startedAt = clock.monotonic();
  let error: SupersededError | OperationError | undefined;
  backoff.start(operation, startedAt);
  const { recorder, end: record } = history?.begin(operation, run.ctx, signal) ?? {};
  const env = recorder ? { ...run.env, ...recordedClients(run.env, recorder) } : run.env;
  const call: CallContext = { signal, namespace, onCall: recorder && ((call) => recorder.cloud(call)) };
  const work = () => IMPLEMENTATIONS[operation]({ ...run, env, call });
  try {
    await (tracer ? tracer.operation(object, operation, work) : work());
  } catch (thrown) {
    error = thrown instanceof SupersededError ? thrown : toOperationError(thrown);
  }

  // A failure is recorded further down, because its history entry includes the delay of the retry.
  if (signal.aborted || !(error instanceof OperationError)) record?.(error);
  if (signal.aborted) return error;

  const now = clock.monotonic();
  const result = error instanceof OperationError ? "error" : "success";
  metrics.reconcile(result, (now - startedAt) / 1_000, operation);
  if (!(error instanceof OperationError)) {
    backoff.clear(operation);
    return error;
  }

  backoff.forgetIfClassChanged(operation, run.ctx.view);
  backoff.fail(operation, error, now, random);
  record?.(error);
  metrics.retry(error.errorClass, operation);
  // Throttling affects every call, and the rate limiter already logs it once.
  log.log(error.errorClass === "throttled" ? "debug" : "warn", `The ${operation} operation failed`, {
    code: "OperationFailed",
    operation,
    namespace,
    name,
    uid,
    ...(secret.user !== undefined && { user: secret.user }),
    class: error.errorClass,
    error: error.message,
  });
  return error;
}
