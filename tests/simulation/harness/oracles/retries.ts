/**
 * Tracks which resources are retrying a failed operation. Retries can update the status, so the check that an
 * idle operator writes nothing must ignore these resources.
 *
 * @module
 */
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import type { LogFields } from "../../../../src/telemetry/log.ts";

export class RetryTracker {
  /** UIDs of resources with a failure that was logged but is not in their status yet. */
  readonly #unreported = new Set<unknown>();
  /** The Synced messages that were written in response to a failure. */
  readonly #messages = new Set<string | undefined>();

  onLog({ code, uid }: LogFields = {}): void {
    if (code === "OperationFailed") this.#unreported.add(uid);
  }

  onWrite(before: ExternalDatabase | undefined, after: ExternalDatabase): void {
    const message = problemMessage(after);
    if (message === problemMessage(before)) return;
    if (this.#unreported.delete(after.metadata.uid) && message !== undefined) this.#messages.add(message);
  }

  isRetrying(object: ExternalDatabase | undefined): boolean {
    return this.#messages.has(problemMessage(object));
  }
}

function problemMessage(object: ExternalDatabase | undefined): string | undefined {
  // If Synced reports drift, only Ready shows the retries of a Secret write.
  const ready = object?.status?.conditions?.find((c) => c.type === "Ready");
  const secretRetry = ready?.reason === "SecretConflict" ? ready.message : "";
  const synced = object?.status?.conditions?.find((c) => c.type === "Synced" && c.status !== "True");
  // Conflict and NotAllowed do not count as retries, because rechecking them must not rewrite the status.
  const syncedRetry = synced?.reason === "Conflict" || synced?.reason === "NotAllowed"
    ? ""
    : synced?.message ?? "";
  return secretRetry + syncedRetry || undefined;
}
