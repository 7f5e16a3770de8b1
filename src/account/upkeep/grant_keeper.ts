/**
 * Keeps the grants of the platform's own logins, such as a backup role, as the class asks.
 *
 * Those grants are the administrator's and also cover databases without a resource, so neither a statechart nor a
 * `driftPolicy` decides on them. A repair goes through the client, with its database mutex and leadership check.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { type Database, ProviderError } from "../../providers/provider.ts";
import { isObserveOnly, specOf } from "../../resource/model/spec.ts";
import { messageOf, quote } from "../../util/text.ts";
import type { ProviderClient } from "../calls/client.ts";
import type { ListResult, PollConsumer } from "../polling/poller.ts";
import type { AccountResources } from "../resources.ts";
import type { ClassScope } from "../scope.ts";
import type { ServerTracker } from "../server_tracker.ts";

/** A database whose grants differ. The operator's own database has no tags. */
type Ungranted = Pick<Database, "id" | "tags">;

/** Repairs the grants of one account's databases. A failed repair is repeated after the next poll. */
export class GrantKeeper implements PollConsumer {
  #reported: string | undefined;

  constructor(
    private readonly client: ProviderClient,
    private readonly resources: Pick<AccountResources, "all" | "isSynced" | "warn">,
    private readonly scope: ClassScope,
    private readonly servers: Pick<ServerTracker, "usable">,
    private readonly stopped: AbortSignal,
  ) {}

  async onList({ all }: ListResult): Promise<void> {
    // Until all resources are known, a paused resource's database would seem free to change.
    if (!this.resources.isSynced()) return;
    // Each server's record database needs the grants too.
    const stores = this.servers.usable.flatMap(({ needsGrants: id }) =>
      id === undefined ? [] : { id, tags: {} }
    );
    const databases = all.filter((database) => database.needsGrants && this.scope.includes(database));
    await this.#repair([...stores, ...databases], this.stopped);
  }

  /** Repairs the databases one at a time, and reports the first failure once. */
  async #repair(databases: readonly Ungranted[], signal: AbortSignal): Promise<void> {
    let failure: string | undefined;
    for (const database of databases) {
      if (signal.aborted) return;
      if (this.#isHeld(database)) continue;
      const precondition = () => {
        if (this.#isHeld(database)) throw new Error("Its resource was just paused");
      };
      await this.client.grant(database.id, { priority: "poll", context: { signal }, precondition })
        .catch((error: unknown) => {
          // The database is gone. A successful repair of a record database also ends as `absent`.
          if (error instanceof ProviderError && error.errorClass === "absent") return;
          failure ??= `Cannot update the grants on database ${quote(database.id)}. ${messageOf(error)}`;
        });
    }
    if (failure !== undefined && failure !== this.#reported) this.resources.warn("GrantFailed", failure);
    this.#reported = failure;
  }

  /** Returns whether the database's owner or, if it has none, any resource that records it, wants no changes. */
  #isHeld({ id, tags }: Ungranted): boolean {
    const all = [...this.resources.all()];
    const owner = all.find(({ metadata }) => metadata.uid === tags[TAG.uid]);
    return (owner ? [owner] : all.filter(({ status }) => status?.providerId === id))
      .some((object) => specOf(object).paused === true || isObserveOnly(object));
  }
}
