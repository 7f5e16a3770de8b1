/**
 * Checks that each mutation is allowed at the moment the operator sends it. The checks use
 * both the actual resource and the possibly stale copy that the operator has received.
 *
 * @module
 */
import { TAG } from "../../../../src/api/constants.ts";
import { ProviderError } from "../../../../src/providers/provider.ts";
import { policiesOf } from "../../../../src/resource/model/policies.ts";
import type { Mutation } from "../world/gates.ts";
import type { SimulatedProcess } from "../world/process.ts";
import type { Ledger } from "./ledger.ts";
import type { Observed } from "./observed.ts";
import type { PolicyOracle } from "./policies.ts";

export class MutationOracle {
  readonly #inFlight = new Map<string, Mutation>();
  readonly #unknownModify = new Map<string, number>();
  /** The mutations of all processes that got no definite response, and until when each can take effect. */
  readonly #unanswered = new Map<Mutation, number>();

  constructor(
    private readonly world: Observed,
    private readonly ledger: Ledger,
    private readonly policies: PolicyOracle,
    private readonly fail: (oracle: string, what: string) => void,
  ) {}

  /** Checks a mutation. Call the returned function when it completes. */
  mutation(process: SimulatedProcess, mutation: Mutation): (error: unknown) => void {
    const { clock } = this.world;
    const cloud = this.world.cloudOf(mutation.target);
    const key = `${process.id} ${mutation.target}`;
    const other = this.#inFlight.get(key);
    // Two calls for the same database may be in flight together only if both change nothing but tags. That
    // happens when two resources race to adopt the database.
    if (other !== undefined && (mutation.changesValues || other.changesValues)) {
      this.fail(
        "concurrent-mutation",
        `${mutation.verb} of ${mutation.target} while a ${other.verb} is in flight`,
      );
    }
    this.#inFlight.set(key, mutation);
    if (!process.isLeader) {
      this.fail("leader-election", `${process.name} sends a ${mutation.verb} without the lease`);
    }
    // undelete.ts checks purges, which have no resource. A lock must satisfy the same rules as a delete.
    if (mutation.verb === "lock") this.#checkAllowed(process, { ...mutation, verb: "delete" });
    else if (mutation.verb !== "purge") this.#checkAllowed(process, mutation);
    // A modify must not be sent while an earlier one may still take effect, unless it only writes tags.
    if (mutation.verb === "modify" && mutation.changesValues) {
      const at = this.#unknownModify.get(key);
      if (at !== undefined && clock.monotonic() - at < cloud.settings.effectBoundMs) {
        this.fail(
          "early-retry",
          `modify of ${mutation.target} while an earlier modify may still take effect`,
        );
      }
    }
    this.#unanswered.set(mutation, clock.monotonic() + cloud.settings.effectBoundMs);
    return (error) => {
      this.#inFlight.delete(key);
      if (error === undefined || (error instanceof ProviderError && error.errorClass !== "unknown")) {
        this.#unanswered.delete(mutation);
      }
      if (mutation.verb !== "modify" || !mutation.changesValues) return;
      if (error instanceof ProviderError && error.errorClass === "unknown") {
        this.#unknownModify.set(key, clock.monotonic());
      } else this.#unknownModify.delete(key);
    };
  }

  /** Checks that no request can still take effect. Call it while the Lease claims so. */
  cleanRelease(): void {
    for (const [{ verb, target }, until] of this.#unanswered) {
      if (until <= this.world.clock.monotonic()) continue;
      this.fail(
        "clean-handover",
        `the Lease was released cleanly, but a ${verb} of ${target} may still take effect`,
      );
    }
  }

  #checkAllowed(process: SimulatedProcess, mutation: Mutation): void {
    this.#checkProcessView(process, mutation);
    if (!this.ledger.wasTouched(mutation.target)) this.policies.mutation(process, mutation);
    if (mutation.verb === "delete") this.#onDelete(process, mutation.target);
    else if (mutation.changesValues) this.#checkWanted(mutation);
  }

  /** Fails if the operator had already seen a change that forbids this call, such as a pause. */
  #checkProcessView(
    process: SimulatedProcess,
    { verb, target, changesValues: values, password = false }: Mutation,
  ): void {
    if (!values) return;
    const uid = verb === "create" ? target : this.world.database(target)?.tags[TAG.uid];
    // For a password change, use the copy of the resource that the actor has cached. For other calls, use the
    // newest copy that the process has received, which can be more recent.
    const object = password ? process.view.heldByActor(uid ?? "") : process.view.known(uid ?? "");
    if (object === undefined || this.ledger.isTainted(uid ?? "", "restored")) return;
    const { metadata, spec } = object;
    const why = spec?.paused
      ? "is paused"
      : verb !== "delete" && metadata.deletionTimestamp !== undefined
      ? "is being deleted"
      : verb === "modify" && !password && policiesOf(object).drift === "Report"
      ? "has driftPolicy Report"
      : verb === "delete" && metadata.deletionTimestamp !== undefined &&
          policiesOf(object).deletion === "Retain"
      ? "has deletionPolicy Retain"
      : undefined;
    if (why !== undefined) {
      this.fail(
        "unwanted-mutation",
        `${verb} of ${target}, although the process had seen that ${metadata.name} ${why}`,
      );
    }
  }

  /**
   * Checks that a create or modify belongs to a resource of this cluster. For a create, also checks that the
   * resource still exists and is neither paused nor being deleted.
   */
  #checkWanted({ verb, target }: Mutation): void {
    const { store } = this.world;
    const uid = verb === "create" ? target : this.world.database(target)?.tags[TAG.uid];
    if (verb === "modify" && this.ledger.wasTouched(target)) return;
    if (uid === undefined || !this.ledger.seen.has(uid)) {
      return this.fail("S3", `${verb} of ${target}, which no resource owns`);
    }
    if (verb === "modify" || this.ledger.wasChangedRecently(uid)) return;
    if (this.ledger.isExempt("unwanted-mutation", uid, "restored", "forced", "looksNew")) return;
    const object = store.byUid(uid);
    const name = this.ledger.nameOf(uid);
    if (object === undefined) return this.fail("S2", `${verb} for ${name}, which is gone`);
    if (object.metadata.deletionTimestamp !== undefined) {
      this.fail("unwanted-mutation", `${verb} for ${name}, which is being deleted`);
    }
    if (object.spec?.paused) this.fail("paused", `${verb} for ${name}, which is paused`);
  }

  /**
   * Returns whether the operator read the resource as terminating just before a cluster restore undid the
   * deletion. The operator cannot avoid deleting the database in that race.
   */
  #readBeforeRestore(process: SimulatedProcess, uid: string): boolean {
    const at = this.ledger.restoredAt(uid);
    const read = process.view.lastRead(uid);
    return at !== undefined && read !== undefined && read.sentAt <= at &&
      read.object.metadata.deletionTimestamp !== undefined &&
      this.world.clock.monotonic() - at < this.ledger.noticeMs;
  }

  #onDelete(process: SimulatedProcess, id: string): void {
    const { store } = this.world;
    const record = this.world.database(id);
    if (record === undefined || this.ledger.wasTouched(id)) return;
    const uid = record.tags[TAG.uid];
    if (uid === undefined || !this.ledger.seen.has(uid)) {
      return this.fail("S3", `delete of ${id}, which carries ${uid ?? "no UID"}`);
    }
    const object = store.byUid(uid);
    if (this.ledger.wasChangedRecently(uid) || this.#readBeforeRestore(process, uid)) return;
    if (object === undefined) {
      // The resource no longer exists. The delete is allowed only as a cleanup: the resource was removed
      // despite its finalizer or by a cluster restore, and its status never contained this database's ID.
      const removedExternally = this.ledger.isTainted(uid, "restored") || this.ledger.vanished.has(uid);
      if (removedExternally && !this.ledger.recorded.get(uid)?.has(id)) return;
      return this.fail("S3", `delete of ${id}, whose resource no longer exists`);
    }
    const name = object.metadata.name;
    if (object.metadata.deletionTimestamp === undefined) {
      // While the resource is not being deleted, only a database that failed to provision may be deleted.
      const failed = record.state === "Failed" || record.state === "Deleting";
      if (!failed || record.endpoint !== undefined) {
        this.fail("S3", `delete of ${id} (${record.state}), but ${name} is not being deleted`);
      }
      return;
    }
    if (policiesOf(object).deletion === "Retain") {
      this.fail("deletion-policy", `delete of ${id}: ${name} retains it`);
    }
    if (object.spec?.paused) this.fail("deletion-policy", `delete of ${id}: ${name} is paused`);
    if (this.world.crd !== "established") {
      this.fail("crd-deletion", `delete of ${id} while the CRD is ${this.world.crd}`);
    }
  }
}
