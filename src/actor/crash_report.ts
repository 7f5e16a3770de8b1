/**
 * Reports an actor crash in the log and in the resource's conditions.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import { patchStatus } from "../kube/patches.ts";
import { ignoreNotFound } from "../kube/port.ts";
import { CONDITION_TYPES } from "../resource/vocabulary.ts";
import { withFields } from "../telemetry/log.ts";
import { messageOf } from "../util/text.ts";
import { keyOf, type OperationEnv, timestamp } from "./env.ts";
import { withTimes } from "./status/desired_status.ts";

/**
 * The operator's other conditions, such as `BackedUp`. The write replaces the whole list, so they must be repeated.
 * Other controllers' conditions are left out, because `withTimes` adds them.
 */
const KEPT_CONDITIONS: readonly string[] = CONDITION_TYPES.filter((type) =>
  type !== "Ready" && type !== "Synced"
);

/**
 * Logs an actor crash and sets the reason `ActorFailed` on `Ready` and `Synced`. A failed status write
 * is not retried, because the actor restarts soon.
 */
export function reportCrash(
  env: OperationEnv,
  object: ExternalDatabase,
  error: unknown,
  crashes: number,
  signal: AbortSignal,
): void {
  const { namespace, name, uid } = object.metadata;
  const message = messageOf(error);
  const log = withFields(env.log, { namespace, name });
  const summary = "The actor that reconciles this resource crashed and will be restarted";
  log.log("error", summary, { code: "ActorCrashed", uid, crashes, error: message });
  writeCondition(env, object, message, signal).catch((failed: unknown) => {
    log.log("warn", "Failed to report a crashed actor", {
      code: "CrashReportFailed",
      error: messageOf(failed),
    });
  });
}

async function writeCondition(
  { cluster, clock }: OperationEnv,
  object: ExternalDatabase,
  message: string,
  signal: AbortSignal,
): Promise<void> {
  const failed = {
    status: "Unknown" as const,
    reason: "ActorFailed",
    message: `The operator hit an internal error (${message.slice(0, 400)}) and will retry. If this lasts, ` +
      "tell an administrator.",
    observedGeneration: object.metadata.generation,
  };
  const reported = [{ type: "Ready", ...failed }, { type: "Synced", ...failed }];
  const others = object.status?.conditions?.filter(({ type }) => KEPT_CONDITIONS.includes(type)) ?? [];
  const conditions = withTimes(object.status, [...reported, ...others], timestamp(clock));
  const operations = patchStatus(object, { conditions });
  if (operations === undefined) return;
  await cluster.patchStatus(keyOf(object), operations, { signal }).catch(ignoreNotFound);
}
