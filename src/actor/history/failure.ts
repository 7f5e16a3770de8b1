/**
 * Error handlers for the history recorder. A recording error must not interrupt reconciliation.
 *
 * @module
 */
import type { Logger } from "../../telemetry/log.ts";
import type { Metrics } from "../../telemetry/metrics.ts";
import { messageOf } from "../../util/text.ts";

/** Handles an error thrown while recording history. */
export type ErrorHandler = (error: unknown) => void;

/** Rethrows the error, so that tests and simulations fail on it. */
export const rethrow: ErrorHandler = (error) => {
  throw error;
};

/** Returns a handler that counts every error in a metric and logs only the first. */
export function logFirstError(
  { log, metrics }: { readonly log: Logger; readonly metrics: Pick<Metrics, "historyFailed"> },
): ErrorHandler {
  let logged = false;
  return (error) => {
    metrics.historyFailed();
    if (logged) return;
    logged = true;
    log.log("error", "Failed to record a history entry. Further failures appear only in metrics", {
      code: "HistoryFailed",
      error: messageOf(error),
    });
  };
}
