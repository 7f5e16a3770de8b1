/**
 * Identifies the statuses that report a failing operation. Each early retry updates such a status (L4), so the
 * idle check must allow those writes.
 *
 * @module
 */
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import type { LogFields } from "../../../../src/telemetry/log.ts";

export class RetryTracker {
  /** UIDs with a failure that the status does not report yet. */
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
  const synced = object?.status?.conditions?.find((c) => c.type === "Synced" && c.status !== "True");
  // Refusals are retried too, but their status must not change.
  return synced?.reason === "Conflict" || synced?.reason === "NotAllowed" ? undefined : synced?.message;
}
