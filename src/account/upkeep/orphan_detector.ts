/**
 * Reports databases whose resource no longer exists. Orphaned databases are never deleted.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { Logger } from "../../telemetry/log.ts";
import { messageOf } from "../../util/text.ts";
import { type Cluster, ignoreNotFound } from "../../kube/port.ts";
import type { Database } from "../../providers/provider.ts";
import type { ListResult, PollConsumer } from "../polling/poller.ts";
import { isRetained } from "../../resource/model/database.ts";
import type { AccountResources } from "../resources.ts";
import type { ClassScope } from "../scope.ts";

/** Maximum number of API server reads per poll. This limits the load when many resources are lost at once. */
const MAX_CHECKS = 20;

/**
 * Reports a database as orphaned if it has no resource in two consecutive polls, and the API server then
 * confirms that the resource does not exist.
 */
export class OrphanDetector implements PollConsumer {
  /** IDs of the databases that had no resource in the previous poll. */
  #suspects = new Set<string>();
  readonly #orphans = new Map<string, Database>();

  constructor(
    private readonly options: {
      readonly cluster: Cluster;
      readonly log: Logger;
      readonly resources: Pick<AccountResources, "isSynced" | "isKnown" | "isWatched">;
      readonly scope: Pick<ClassScope, "inherits">;
      readonly stopped: AbortSignal;
    },
  ) {}

  get orphans(): readonly Database[] {
    return [...this.#orphans.values()];
  }

  /** Updates the set of orphans from a complete list, and the databases of the clusters that this one replaces. */
  async onList({ all, byId, unreadable }: ListResult): Promise<void> {
    const { resources, scope, stopped } = this.options;
    const inherited = all.filter((database) => !byId.has(database.id) && scope.inherits(database));
    const isListed = (id: string) => byId.has(id) || unreadable.has(id) || inherited.some((d) => d.id === id);
    for (const [id] of this.#orphans) if (!isListed(id)) this.#orphans.delete(id);

    // Until all resources are known, any database could seem orphaned.
    if (!resources.isSynced()) return;
    const ownerless = [...byId.values().map((l) => l.database), ...inherited].filter((d) =>
      this.#lacksResource(d)
    );
    const repeated = ownerless.filter(({ id }) => this.#suspects.has(id) && !this.#orphans.has(id)).slice(
      0,
      MAX_CHECKS,
    );

    // A possible orphan remains one while its list entry cannot be parsed.
    const unread = [...unreadable.keys()].filter((id) => this.#suspects.has(id));
    this.#suspects = new Set([...ownerless.map((d) => d.id), ...unread]);
    for (const [id] of this.#orphans) if (!this.#suspects.has(id)) this.#orphans.delete(id);
    for (const database of repeated) await this.#check(database, stopped);
  }

  /** A retained or locked database has no resource on purpose. Nothing is known about an unwatched namespace. */
  #lacksResource(d: Database): boolean {
    const uid = d.tags[TAG.uid];
    const namespace = d.tags[TAG.namespace];
    return uid !== undefined && namespace !== undefined && !isRetained(d) && d.lock === undefined &&
      d.state !== "Deleting" && this.options.resources.isWatched(namespace) &&
      !this.options.resources.isKnown(uid);
  }

  async #check(database: Database, signal: AbortSignal): Promise<void> {
    const { cluster, log } = this.options;
    const namespace = database.tags[TAG.namespace] ?? "";
    const name = database.tags[TAG.crName] ?? "";
    const fields = { providerId: database.id, namespace, name };
    try {
      const found = await cluster.get({ namespace, name }, { signal }).catch(ignoreNotFound);
      // The resource exists, and the watch is only late.
      if (found && found.metadata.uid === database.tags[TAG.uid]) return;
    } catch (error) {
      if (signal.aborted) return;
      log.log("warn", "Failed to check whether a database is orphaned", {
        code: "OrphanCheckFailed",
        ...fields,
        error: messageOf(error),
      });
      return; // the next poll retries
    }
    this.#orphans.set(database.id, database);
    const message =
      "Found an orphaned database whose resource no longer exists; the operator will not delete it";
    log.log("error", message, { code: "OrphanFound", ...fields, uid: database.tags[TAG.uid] });
  }
}
