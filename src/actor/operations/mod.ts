/**
 * Connects the operations to the state machine, with tracing, metrics and logging.
 *
 * @module
 */
import { fromPromise } from "xstate";
import type { ExternalDatabase } from "../../api/schema.ts";
import { messageOf } from "../../util/text.ts";
import { provesRestore } from "../../kube/reflector/restore.ts";
import type { OperationInput, World } from "../../statechart/context.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import { type DatabaseMachine, databaseMachine } from "../../statechart/machine.ts";
import { type Operation, OPERATIONS } from "../../statechart/vocabulary.ts";
import { adopt } from "./adopt.ts";
import { bind, setPassword } from "../connection_secret/operations.ts";
import { create } from "./create.ts";
import type { OperationEnv, OperationFunction } from "./env.ts";
import { modify } from "./modify.ts";
import { confirm, lookup, observe } from "./reads.ts";
import { discard, remove } from "./remove.ts";
import { retain } from "./retain.ts";
import { finalize, record, reincarnate, release, report } from "./writes.ts";
import { repoint } from "./repoint.ts";

/** The implementation of each operation, used by the machine and the `plan` command. */
export const OPERATION_FUNCTIONS: Readonly<Record<Operation, OperationFunction>> = {
  adopt,
  bind,
  confirm,
  create,
  discard,
  finalize,
  lookup,
  modify,
  observe,
  record,
  reincarnate,
  release,
  remove,
  repoint,
  report,
  retain,
  setPassword,
};

/** The dependencies of an actor that runs {@linkcode operatorMachine}. */
export interface OperatorWorld extends World {
  /** Returns the dependencies for a resource's operations. */
  envOf(object: ExternalDatabase): OperationEnv;
}

/** The machine with its operations. All actors share it, because building a machine takes milliseconds. */
export const operatorMachine: DatabaseMachine = databaseMachine.provide({
  actors: Object.fromEntries(OPERATIONS.map((operation) => [
    operation,
    fromPromise<OperationResult, OperationInput>(({ input, signal }) =>
      traced(
        (input.world as OperatorWorld).envOf(input.knowledge.object),
        operation,
        input,
        signal,
      )
    ),
  ])) as Parameters<DatabaseMachine["provide"]>[0]["actors"] & object,
});

function traced(
  env: OperationEnv,
  operation: Operation,
  input: OperationInput,
  signal: AbortSignal,
): Promise<OperationResult> {
  if (env.tracer === undefined) return measured(env, operation, input, signal);
  return env.tracer.operation(
    input.knowledge.object,
    operation,
    () => measured(env, operation, input, signal),
  );
}

async function measured(
  env: OperationEnv,
  operation: Operation,
  input: OperationInput,
  signal: AbortSignal,
): Promise<OperationResult> {
  const startedAt = env.clock.monotonic();
  env.history?.begin(input.knowledge.object.metadata.uid, signal);
  try {
    const result = await OPERATION_FUNCTIONS[operation](env, input, signal);
    env.metrics.reconcile("success", (env.clock.monotonic() - startedAt) / 1_000, operation);
    return detectRestore(env, input, result);
  } catch (error) {
    if (!signal.aborted) {
      env.metrics.reconcile("error", (env.clock.monotonic() - startedAt) / 1_000, operation);
      env.metrics.retry(error instanceof OperationError ? error.errorClass : "bug", operation);
      const { namespace, name, uid } = input.knowledge.object.metadata;
      // Throttling affects every call, and the rate limiter already logs it once.
      const throttled = error instanceof OperationError && error.errorClass === "throttled";
      env.log.log(throttled ? "debug" : "warn", `The ${operation} operation failed`, {
        code: "OperationFailed",
        operation,
        namespace,
        name,
        uid,
        class: error instanceof OperationError ? error.errorClass : "bug",
        error: messageOf(error),
      });
    }
    if (!(error instanceof OperationError)) throw error;
    const result = detectRestore(env, input, error.result);
    throw result === error.result ? error : error.withResult(result);
  }
}

/** Detects a cluster restore: the API server returned an older resource than the operation started with. */
function detectRestore(
  env: OperationEnv,
  { knowledge, latest }: OperationInput,
  result: OperationResult,
): OperationResult {
  const { object } = result;
  // A restore happened during the operation. Discard its Kubernetes responses, whose versions would appear
  // newer.
  if (latest().rewinds !== knowledge.rewinds) {
    return { ...result, object: undefined, reported: undefined, gone: undefined, crdTerminating: undefined };
  }
  if (object === undefined || !provesRestore(object, knowledge.object)) return result;
  // Removing the last finalizer returns changed content under the same resourceVersion, which is not a
  // restore.
  const { deletionTimestamp, finalizers = [] } = object.metadata;
  if (deletionTimestamp !== undefined && finalizers.length === 0) return result;
  env.requestRelist();
  return { ...result, lostVersion: knowledge.object.metadata.resourceVersion };
}
