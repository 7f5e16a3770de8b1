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
  /** The condition messages that were written in response to a failure. */
  readonly #messages = new Set<string>();

  onLog({ code, uid }: LogFields = {}): void {
    if (code === "OperationFailed") this.#unreported.add(uid);
  }

  onWrite(before: ExternalDatabase | undefined, after: ExternalDatabase): void {
    const added = problemMessages(after).filter((message) => !problemMessages(before).includes(message));
    if (added.length === 0 || !this.#unreported.delete(after.metadata.uid)) return;
    for (const message of added) this.#messages.add(message);
  }

  isRetrying(object: ExternalDatabase | undefined): boolean {
    return problemMessages(object).some((message) => this.#messages.has(message));
  }
}

/**
 * Returns the condition messages that can report a failure that the operator retries. SecretConflict is taken
 * from any condition, because it appears only in Ready while Synced reports drift.
 */
function problemMessages(object: ExternalDatabase | undefined): string[] {
  // Leave out Conflict and NotAllowed. The operator rechecks those periodically, but must not rewrite the
  // status when it does.
  return (object?.status?.conditions ?? []).filter(({ type, status, reason }) =>
    reason === "SecretConflict" ||
    (type === "Synced" && status !== "True" && reason !== "Conflict" && reason !== "NotAllowed")
  ).map(({ message }) => message);
}
