/**
 * Checks these guarantees of docs/concepts/safety.md after every change in the cloud or the cluster:
 *
 * - `S1`: a resource has at most one live database.
 * - `S2`: no database is created for a resource that is gone.
 * - `S3`: the operator changes and records only a database that the resource owns.
 * - `S4`: the finalizer exists at each create, and stays until the database is cleaned up.
 * - `S6`: the ID of a database that still exists stays in the status.
 * - `S7`: the operator never changes a spec.
 *
 * @module
 */
import { ANNOTATION, FINALIZER, TAG } from "../../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import { idOnServer, serverOf } from "../../../../src/providers/provider.ts";
import type { SimulatedCloud } from "../../../../src/providers/simulated/cloud.ts";
import type { Effect } from "../../../../src/providers/simulated/ledger.ts";
import type { CloudRecord } from "../../../../src/providers/simulated/types.ts";
import { isNew } from "../../../../src/resource/model/resource.ts";
import { belongsToAnotherCluster } from "../../../support/kube/faults.ts";
import type { Change } from "../../../support/kube/store.ts";
import { Coverage } from "../coverage.ts";
import type { Observed } from "./observed.ts";
import { Ledger, type Taint } from "./ledger.ts";
import { MutationOracle } from "./mutations.ts";
import { Owners } from "./owners.ts";
import { PolicyOracle } from "./policies.ts";
import { Provenance } from "./provenance.ts";
import { UndeleteOracle } from "./undelete.ts";
import { SecretOracle } from "./secrets.ts";
import { policiesOf } from "../../../../src/resource/model/policies.ts";
import { isObserveOnly } from "../../../../src/resource/model/spec.ts";
import { liveByUid, presentByUid } from "../../../support/cloud_queries.ts";

export class SafetyOracle {
  readonly #writers = new Map<string, string>();
  readonly #hadFinalizer = new Set<string>();
  /** The revision of each cloud and the position in its log, as of the last check. */
  readonly #checked = new Map<SimulatedCloud, { revision: number; seq: number }>();
  readonly ledger: Ledger;
  readonly mutations: MutationOracle;
  readonly provenance: Provenance;
  readonly undelete: UndeleteOracle;
  readonly #policies: PolicyOracle;
  readonly #owners: Owners;
  readonly secrets: SecretOracle;
  /** The UID that each database was created for. */
  readonly #createdFor = new Map<string, string>();
  readonly #createdAt = new Map<string, number>();
  /** When each resource's `status.account` was set, by resource UID. */
  readonly #accountAt = new Map<string, number>();
  /** The `status.providerId` that the operator last wrote, by resource UID. */
  readonly #lastRecorded = new Map<string, string>();

  constructor(
    private readonly world: Observed,
    private readonly fail: (oracle: string, what: string) => void,
    coverage: Coverage = new Coverage(),
  ) {
    const ledger = this.ledger = new Ledger(world, coverage);
    this.#owners = new Owners(world, ledger.noticeMs);
    this.secrets = new SecretOracle(
      world,
      fail,
      ({ metadata: { uid }, status }) =>
        ledger.wasChangedRecently(uid) || ledger.wasTouched(status?.providerId ?? "") ||
        ledger.isTainted(uid, "restored", "account"),
      ledger.noticeMs,
    );
    this.#policies = new PolicyOracle(
      world,
      fail,
      ledger.noticeMs,
      (uid) => ledger.isTainted(uid, "restored"),
    );
    this.mutations = new MutationOracle(world, ledger, this.#policies, fail);
    this.provenance = new Provenance(world, fail, coverage);
    this.undelete = new UndeleteOracle(world, ledger, fail, coverage);
    world.store.listen((change) => {
      // If a user removed a resource despite its finalizer, note that before calling `check()`. Otherwise
      // `check()` would find the resource missing and blame the operator for earlier changes to its database.
      const { uid } = change.object.metadata;
      if (change.by === "user" && change.type === "DELETED" && this.#hadFinalizer.has(uid)) {
        ledger.taint(uid, "forced");
      }
      this.check();
      this.#onChange(change);
      this.provenance.onResource(change);
      this.undelete.onResource(change);
    });
    world.kube.secrets.listen((change) => {
      this.check();
      this.provenance.onSecret(change);
    });
  }

  /** Checks the changes in the cloud since the previous call. */
  check(): void {
    this.ledger.track();
    for (const cloud of this.world.clouds) {
      const { revision } = cloud;
      if (revision === this.#checked.get(cloud)?.revision) continue;
      const checked = { revision, seq: this.#checked.get(cloud)?.seq ?? 0 };
      this.#checked.set(cloud, checked);
      for (const effect of cloud.ledger.effects({ since: checked.seq })) {
        checked.seq = effect.seq;
        this.#onEffect(effect);
        this.provenance.onEffect(effect);
      }
    }
  }

  #onEffect(effect: Effect): void {
    const { before, late } = this.#owners.record(effect);
    if (effect.by === "console") this.ledger.touch(effect.id);
    if (effect.by !== "api") return;
    // Ignore changes that another cluster's operator makes to its own databases.
    if (belongsToAnotherCluster(effect.tags) && (before === undefined || belongsToAnotherCluster(before))) {
      return;
    }
    const { uid } = effect;
    this.undelete.onEffect(effect);
    if (!this.ledger.wasTouched(effect.id)) this.#policies.effect(effect);
    switch (effect.kind) {
      case "create":
        return this.#onCreate(effect);
      case "modify":
        if (this.ledger.wasTouched(effect.id)) return;
        if (uid === undefined || !this.ledger.seen.has(uid)) {
          this.fail("S3", `modify of ${effect.id}, which carries ${uid ?? "no UID"}`);
        }
        if (before !== undefined && before[TAG.uid] !== uid && !late) this.#onTakeover(effect, before);
        return;
    }
  }

  #onTakeover(effect: Effect, before: Readonly<Record<string, string>>): void {
    const owner = before[TAG.uid];
    if (owner === undefined || before[TAG.retained] === owner) return;
    // provenance.ts checks the adoption of a copied database or of another cluster's database.
    if (this.provenance.isCopy(effect.id) || belongsToAnotherCluster(before)) return;
    const { metadata, status } = this.world.store.byUid(owner) ?? {};
    if (metadata === undefined || (status?.providerId ?? effect.id) !== effect.id) return;
    if (metadata.deletionTimestamp !== undefined && !metadata.finalizers?.includes(FINALIZER)) return;
    // A cluster restore can bring the owner back between the check that it is gone and the request.
    const sinceRestoreMs = this.#owners.sentAt(effect) - (this.ledger.restoredAt(owner) ?? -Infinity);
    if (sinceRestoreMs < this.ledger.noticeMs && this.ledger.isExempt("S3", owner, "restored")) return;
    this.fail("S3", `${effect.uid} took ${effect.id} from ${owner}, which still exists`);
  }

  /** Returns when the create was sent, which can be long before it took effect. */
  #sentAt({ id, at }: Effect): number {
    const calls = this.world.cloudOf(id).ledger.calls({ verb: "create" });
    return calls.findLast((call) => call.id === id)?.at ?? at;
  }

  /**
   * Returns whether a duplicate create was unavoidable: the operator searched for an existing database while
   * its credentials pointed to another account, and so found none.
   */
  #wereHiddenBySwitch(effect: Effect, live: readonly CloudRecord[]): boolean {
    const uid = effect.uid ?? "";
    const now = this.world.clock.monotonic();
    const { switchedAt, hadUndetectableSwitch: isBlinded, noticeMs } = this.ledger;
    const named = (this.#accountAt.get(uid) ?? 0) > this.#sentAt(effect)
      ? undefined
      : this.world.store.byUid(uid)?.status?.account;
    return (named === undefined || named !== effect.account || isBlinded) &&
      now - switchedAt < noticeMs &&
      live.every((d) => d.id === effect.id || (this.#createdAt.get(d.id) ?? now) < switchedAt);
  }

  /** Returns whether a database with the resource's UID tag counts as its own. A cloned cluster has the same UIDs. */
  #counts({ id, tags }: CloudRecord, uid: string): boolean {
    if (this.world.sidelined.has(id)) return false;
    return !this.provenance.isCopy(id) && tags[TAG.retained] !== uid && !belongsToAnotherCluster(tags);
  }

  #onCreate(effect: Effect): void {
    const { store } = this.world;
    const cloud = this.world.cloudOf(effect.id);
    const uid = effect.uid ?? "";
    this.#createdFor.set(effect.id, uid);
    const object = store.byUid(uid);
    const now = this.world.clock.monotonic();
    this.#createdAt.set(effect.id, now);
    if (this.ledger.isAccountSwitched) this.ledger.taint(uid, "account");
    const live = (liveByUid(cloud).get(uid) ?? []).filter((d) =>
      d.account === effect.account && this.#counts(d, uid)
    );
    const exemptions: Taint[] = ["looksNew", "restored"];
    if (live.length > 1) {
      if (this.#wereHiddenBySwitch(effect, live)) exemptions.push("account");
      if (!this.ledger.isExempt("S1", uid, ...exemptions)) {
        const ids = live.map((d) => `${d.id} (${d.state})`).join(", ");
        this.fail("S1", `${live.length} live databases for ${object?.metadata.name ?? uid}: ${ids}`);
      }
    }
    if (object === undefined) {
      if (this.ledger.isExempt("S2", uid, "forced", "looksNew", "restored", "abandoned")) return;
      this.fail("S2", `${effect.id} was created for ${this.ledger.nameOf(uid)}, which no longer exists`);
    } else if (!object.metadata.finalizers?.includes(FINALIZER) && !this.ledger.wasChangedRecently(uid)) {
      if (this.ledger.isExempt("S4 create", uid, "forced", "looksNew", "restored", "abandoned")) return;
      this.fail("S4", `${effect.id} was created for ${object.metadata.name}, which has no finalizer`);
    }
  }

  #onChange(change: Change): void {
    const { before, by, patched: object = change.object } = change;
    const { uid, name } = object.metadata;
    this.ledger.seen.set(uid, object);
    if (before?.status?.account === undefined && object.status?.account !== undefined) {
      this.#accountAt.set(uid, this.world.clock.monotonic());
    }
    const had = before?.metadata.finalizers?.includes(FINALIZER) ?? false;
    const has = object.metadata.finalizers?.includes(FINALIZER) ?? false;
    if (has) this.#hadFinalizer.add(uid);
    if (by === "user") {
      this.ledger.changedByUser(uid);
      const id = before?.status?.providerId;
      const wiped = object.status?.incarnation === undefined;
      if (id !== undefined && id !== object.status?.providerId && !wiped) this.ledger.disowned.add(id);

      if (change.type === "DELETED" && had && object.metadata.deletionTimestamp === undefined) {
        this.ledger.vanished.set(uid, { object, writer: this.#writers.get(uid) ?? "" });
      }
      // A user cleared `status.account` while the credentials pointed to another account. A restarted
      // operator could not find the database, so relax the checks for this resource.
      if (
        before?.status?.account !== undefined && object.status?.account === undefined &&
        this.ledger.isAccountSwitched
      ) {
        this.ledger.taint(uid, "account");
      }
      // A user removed the finalizer and status. A restarted operator would treat the resource as new, so
      // relax the checks for it.
      if (before !== undefined && isNew(object) && this.#hadFinalizer.has(uid)) {
        this.ledger.taint(uid, "looksNew");
      }
      return;
    }
    this.#writers.set(uid, by);
    if (before !== undefined && before.spec !== object.spec && !same(before.spec, object.spec)) {
      this.fail("S7", `${by} changed the spec of ${name}`);
    }
    const others = (o: ExternalDatabase) => (o.metadata.finalizers ?? []).filter((f) => f !== FINALIZER);
    if (before !== undefined && !same(others(before), others(object))) {
      this.fail("other-finalizers", `${by} changed another controller's finalizer on ${name}`);
    }
    const { generation } = object.metadata;
    const { observedGeneration, conditions = [] } = object.status ?? {};
    // observedGeneration must not exceed the generation, unless a cluster restore rolled the generation back.
    const ahead = !this.ledger.isTainted(uid, "restored") &&
      ((observedGeneration ?? 0) > generation ||
        conditions.some((c) => (c.observedGeneration ?? 0) > generation));
    if (ahead) this.fail("observedGeneration", `${name}: ${observedGeneration} is ahead of ${generation}`);
    if (before !== undefined) this.#onRecord(before, object, by);
    if (had && !has && before !== undefined) this.#onFinalizerRemoved(before, by);
  }

  /**
   * Checks a change of `status.providerId`: the resource must own the database with the new ID, and the
   * database with the old ID must not be left behind as an orphan.
   */
  #onRecord(before: ExternalDatabase, after: ExternalDatabase, by: string): void {
    const lost = before.status?.providerId;
    const id = after.status?.providerId;
    if (lost === id) return;
    const { uid, name } = after.metadata;
    const cloud = this.world.cloudOf(id ?? "");
    const recorded = this.world.database(id);
    const owner = recorded?.tags[TAG.uid];
    const known = this.ledger.recorded.get(uid) ?? new Set();
    this.ledger.recorded.set(uid, known);
    // A database still counts as the resource's own if someone removed its tags, or if another resource
    // adopted it too recently for the operator to notice.
    const itsOwn = this.#lastRecorded.get(uid) === id || this.#createdFor.get(id ?? "") === uid;
    const own = owner === uid || (itsOwn && this.#owners.wasTakenRecently(id ?? "")) ||
      this.#owners.wasLostRecently(id ?? "", uid) ||
      (owner === undefined && (known.has(id ?? "") || this.#owners.wasEverTagged(id ?? "", uid)));
    const observed = after.status?.internal?.observeOnly === true;
    if (recorded !== undefined && !own && !observed && !this.ledger.wasTouched(recorded.id)) {
      this.fail("S3", `${by} recorded ${id}, which ${name} does not own`);
    }
    if (recorded?.state === "Deleting" && !known.has(recorded.id) && !observed) {
      this.fail("recorded-while-deleting", `${by} recorded ${id} for ${name}, which is being deleted`);
    }
    if (id === undefined) this.#lastRecorded.delete(uid);
    else if (!observed) {
      known.add(id);
      if (lost === undefined && id === after.spec.providerId && this.world.clones.has(id)) {
        for (const other of presentByUid(cloud).get(uid) ?? []) this.ledger.disowned.add(other.id);
      }
      this.ledger.disowned.delete(id);
      this.#lastRecorded.set(uid, id);
    }
    if (before.status?.internal?.observeOnly) return; // The resource never owned the previous database.
    const left = this.world.database(lost);
    if (left === undefined || left.state === "Deleting" || this.ledger.wasTouched(left.id)) return;
    if (this.world.sidelined.has(left.id) && id === idOnServer(left.id, serverOf(id ?? ""))) return;
    if (this.ledger.isExempt("S6", uid, "looksNew", "restored")) return;
    if (this.ledger.isInOtherAccount("S6", left, before.status)) return;
    const newOwner = left.tags[TAG.uid];
    if (newOwner !== undefined && newOwner !== uid) return; // Another resource has adopted it.
    // A resource may switch to another database after tagging the old one as retained, or locking it. The tag is not
    // required if the old database has no owner tag, or has failed and rejects tag changes.
    const kept = left.tags[left.state === "Locked" ? TAG.superseded : TAG.retained] === uid ||
      newOwner === undefined || left.state === "Failed";
    if (kept && id !== undefined && id === before.status?.internal?.repointingTo) {
      if (left.state === "Failed") this.ledger.disowned.add(left.id);
      return;
    }
    this.fail("S6", `${by} removed ${lost} from the status of ${name}, but the database is ${left.state}`);
  }

  /** Checks that the finalizer is removed only if the resource's databases are gone, locked or kept on purpose. */
  #onFinalizerRemoved(before: ExternalDatabase, by: string): void {
    const { clouds, crd } = this.world;
    const { uid, name, annotations, deletionTimestamp } = before.metadata;
    if (deletionTimestamp === undefined) {
      return this.fail("S4", `${by} removed the finalizer of ${name}, which is not being deleted`);
    }
    const present = clouds.flatMap((cloud) => presentByUid(cloud).get(uid) ?? []).filter((d) =>
      d.id === before.status?.providerId ||
      !this.ledger.disowned.has(d.id) && this.#counts(d, uid)
    );
    const left = present.filter((d) =>
      d.state !== "Locked" && !this.ledger.isInOtherAccount("S4", d, before.status)
    );
    const abandoned = annotations?.[ANNOTATION.abandon] === uid;
    if (abandoned) this.ledger.taint(uid, "abandoned");
    const intended = abandoned || crd !== "established" ||
      this.ledger.wasChangedRecently(uid) && left.every((d) => d.tags[TAG.retained] === uid) ||
      policiesOf(before).deletion === "Retain" || isObserveOnly(before);
    if (left.length === 0) return;
    if (intended) return this.ledger.taint(uid, "left");
    if (this.ledger.isExempt("S4", uid, "looksNew", "restored")) return;
    const ids = left.map((d) => `${d.id} (${d.state})`).join(", ");
    this.fail("S4", `${by} removed the finalizer of ${name} while the cloud still has ${ids}`);
  }
}

function same(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
