/**
 * Connects one provider account to the resources that use it, and to the checks that guard its requests.
 *
 * @module
 */
import type { AccountHost, ProviderAccount } from "../../account/account.ts";
import type { ProviderCall } from "../../account/calls/call_context.ts";
import type { ListResult } from "../../account/polling/poller.ts";
import type { AccountResources } from "../../account/resources.ts";
import { API_VERSION, CLASS_KIND, KIND } from "../../api/constants.ts";
import type { ExternalDatabase, ObjectKey } from "../../api/schema.ts";
import type { ProviderError } from "../../providers/provider.ts";
import { isSynced, type OperatorParts } from "./parts.ts";

/** The operator, as one account sees it. */
export class AccountLink implements AccountHost, AccountResources {
  constructor(private readonly parts: OperatorParts, private readonly account: ProviderAccount) {}

  clusterId(): string {
    return this.parts.clusterId;
  }

  fence(): void {
    this.parts.term.checkActive();
  }

  /**
   * Throws while etcd may have been restored from a backup, because a change could then follow an outdated resource.
   */
  checkMutation(): void {
    this.parts.term.rewinds.check();
  }

  onCall(call: ProviderCall): void {
    this.parts.deps.history?.cloudCall(this.account.name, call);
  }

  onUnknownOutcome(): void {
    this.parts.term.recordUnknownOutcome(this.account);
  }

  onChecked(): void {
    this.parts.classes.requestSync();
  }

  own(): Iterable<ExternalDatabase> {
    return [...this.all()].filter((object) => this.parts.classes.accountOf(object) === this.account);
  }

  all(): Iterable<ExternalDatabase> {
    return this.parts.reflector.values();
  }

  expectedCount(): number {
    return this.parts.supervisor.expectedCount(this.account);
  }

  isSynced(): boolean {
    return isSynced(this.parts);
  }

  latest(uid: string): ExternalDatabase | undefined {
    return this.parts.supervisor.latest(uid);
  }

  wake(uid: string): void {
    this.parts.supervisor.runner(uid)?.resync();
  }

  wakeBlocked(changed: ObjectKey): void {
    this.parts.waiting.blocked.wakeFor(changed);
  }

  isKnown(uid: string): boolean {
    return this.parts.supervisor.runner(uid) !== undefined || this.parts.reflector.get(uid) !== undefined;
  }

  isWatched(namespace: string): boolean {
    const { namespaces = [] } = this.parts.deps;
    return namespaces.length === 0 || namespaces.includes(namespace);
  }

  onList(list: ListResult): Promise<void> {
    return this.parts.supervisor.onList(list, this.account);
  }

  onUnreadable(error: ProviderError, once?: boolean): void {
    this.parts.supervisor.onUnreadable(error, this.account, once);
  }

  resync(which: "all" | "unsynced"): void {
    const { secretInformer, supervisor } = this.parts;
    // With this provider, a resource can get a connection Secret even if its spec names none.
    if (this.account.identity.info?.passwords === "always") secretInformer.enable();
    supervisor.onAccountChanged(this.account, which === "all");
  }

  warn(reason: string, note: string, concerns?: ExternalDatabase): void {
    const subjects = [[CLASS_KIND, this.parts.classes.get(this.account.name)], [KIND, concerns]] as const;
    for (const [kind, object] of subjects) {
      if (object === undefined) continue;
      const regarding = { apiVersion: API_VERSION, kind, metadata: object.metadata };
      this.parts.deps.recorder.record({ regarding, type: "Warning", reason, action: "Purge", note });
    }
  }
}
