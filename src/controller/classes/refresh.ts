/**
 * Handles the reconcile annotation of a class. The plugin sets it to make the operator read the servers and
 * the bucket again, and then waits for the value to appear in `status.lastHandledReconcile`.
 *
 * `kubectl edb recover` relies on the answer to tell whether everything is back. The answer therefore waits for reads
 * that are newer than the request, and for the resources to report what those reads found.
 *
 * @module
 */
import type { ProviderAccount } from "../../account/account.ts";
import type { ExternalDatabaseClass } from "../../api/class_schema.ts";
import { ANNOTATION } from "../../api/constants.ts";
import { storedCondition } from "../../resource/conditions/condition.ts";
import { isObserveOnly } from "../../resource/model/spec.ts";
import type { Clock } from "../../util/clock.ts";

/** A request that has no answer yet. Times are monotonic milliseconds. */
interface Request {
  readonly value: string;
  readonly seenAt: number;
  serversReadAt?: number;
}

/**
 * How long a request waits for resources with a missing database to stop reporting Ready, in milliseconds.
 */
const REPORT_PATIENCE_MS = 60_000;

/**
 * Tracks the reconcile requests of one class. A request counts as handled even if a read fails, because the
 * class's status then reports the failure.
 */
export class ClassRefresh {
  /** The value for `status.lastHandledReconcile`, if this process has answered a request. */
  handled: string | undefined;
  #request: Request | undefined;

  constructor(private readonly account: ProviderAccount, private readonly clock: Clock) {}

  get isPending(): boolean {
    return this.#request !== undefined;
  }

  /** Takes the next step. Call after each change of the class, each check, and periodically while it is pending. */
  advance(object: ExternalDatabaseClass | undefined): void {
    const value = object?.metadata.annotations?.[ANNOTATION.reconcile];
    if (value === undefined || value === (this.handled ?? object?.status?.lastHandledReconcile)) {
      this.#request = undefined;
    } else if (value !== this.#request?.value) {
      this.#request = { value, seenAt: this.clock.monotonic() };
      this.account.identity.requestRefresh();
      this.account.poller.retry();
    } else this.#follow(this.#request);
  }

  #follow(request: Request): void {
    const { backups } = this.account;
    if (!this.#hasReadServers(request.seenAt)) return;
    if (request.serversReadAt === undefined) {
      // Which databases exist only in the bucket depends on the poll, so the list comes second.
      request.serversReadAt = this.clock.monotonic();
      backups.requestList();
    }
    if (backups.settings !== undefined && backups.checkedAt < request.serversReadAt) return;

    // A resource that is still Ready without its database would make the plugin report success too early.
    const isPatient = this.clock.monotonic() < request.serversReadAt + REPORT_PATIENCE_MS;
    if (isPatient && this.#hasOutdatedResource()) return;
    this.handled = request.value;
    this.#request = undefined;
  }

  #hasReadServers(since: number): boolean {
    const { identity, poller } = this.account;
    // If the servers cannot even be identified, waiting for a poll could leave the request without an answer.
    return identity.checkedAt >= since && (identity.failure !== undefined || poller.listedAt >= since);
  }

  /** Returns whether a resource is still Ready, although the poll did not list its database. */
  #hasOutdatedResource(): boolean {
    const { resources, inventory } = this.account;
    // The inventory finds a database by its resource's tags, which an ObserveOnly resource does not write.
    return [...resources.own()].some((object) =>
      storedCondition(object, "Ready")?.status === "True" && !isObserveOnly(object) &&
      !inventory.named(object.metadata).some(({ id }) => id === object.status?.providerId)
    );
  }
}
