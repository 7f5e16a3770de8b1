/**
 * Wakes the resources that depend on something outside their own actor: a turn on a server, or an earlier database.
 *
 * @module
 */
import type { ProviderAccount } from "../../account/account.ts";
import type { ActorRunner } from "../../actor/runner.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Context } from "../../resource/context.ts";
import { blockingScope } from "../../resource/queries/deadlines.ts";
import { hasUnsettledData } from "../../resource/queries/skips.ts";
import { awaitedTurns } from "../../resource/queries/transfer_steps.ts";
import type { Clock } from "../../util/clock.ts";
import type { RunnerObserver } from "../runner_observer.ts";
import { BlockedResources } from "./blocked_resources.ts";
import { TurnQueue } from "./turn_queue.ts";

/** Keeps the turns and the blocked resources up to date with the runners. */
export class WaitingResources implements RunnerObserver {
  readonly turns: TurnQueue;
  readonly blocked: BlockedResources;

  constructor(clock: Clock) {
    this.turns = new TurnQueue(clock);
    this.blocked = new BlockedResources(clock);
  }

  onResourceChanged({ metadata }: ExternalDatabase): void {
    this.blocked.wakeFor(metadata);
  }

  onProgress(runner: ActorRunner): void {
    this.turns.update(runner);
  }

  onWaiting(runner: ActorRunner, ctx: Context): void {
    this.turns.wait(runner, runner.finished ? [] : awaitedTurns(ctx));
    this.blocked.set(runner, blockingScope(ctx));
  }

  onCrash(runner: ActorRunner): void {
    // A crashed actor cannot use a turn, and a turn that is reserved for it would block other resources.
    this.turns.wait(runner, []);
  }

  onRemoved(runner: ActorRunner): void {
    this.turns.remove(runner);
    this.blocked.set(runner, undefined);
  }

  onAccountChanged(): void {
    this.blocked.wakeAll();
  }

  onList(account: ProviderAccount, runners: Iterable<ActorRunner>): void {
    // A resource in any class may have got an empty database while its earlier data could not be seen. If this list or
    // the bucket shows that data, the resource must report it or record a skip. The resource is in sync and its own
    // database has not changed, so the poll alone does not wake it.
    for (const runner of runners) {
      const { object, report } = runner;
      const hasEarlier = account.inventory.othersNamed(object.metadata).length > 0 ||
        (object.status?.className === account.name && account.backups.view(object)?.unended?.length);
      if (hasEarlier && report?.synced.status === "True" && hasUnsettledData(runner.context())) {
        runner.resync();
      }
    }
  }

  onSweep(): void {
    this.turns.expire();
  }

  onStopped(): void {
    this.turns.close();
    this.blocked.close();
  }
}
