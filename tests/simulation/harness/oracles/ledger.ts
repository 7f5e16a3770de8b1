/**
 * The history that the oracles share, including the resources that are exempt from some invariants.
 *
 * @module
 */
import { TAG } from "../../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import type { CloudRecord } from "../../../../src/providers/simulated/types.ts";
import { ACCOUNT_BRACKET_MS } from "../../../../src/statechart/view.ts";
import type { Coverage } from "../coverage.ts";
import { ACCOUNT, type World } from "../world/world.ts";

/** Why the operator's guarantees no longer cover a resource. */
export type Taint =
  /** A user removed the finalizer and status, so the resource looks new although it may have a database. */
  | "looksNew"
  /** The resource disappeared before the operator removed its finalizer. */
  | "forced"
  /** A create may have been sent while the credentials pointed to another account. */
  | "account"
  /** The cluster was restored from a backup. */
  | "restored"
  /** The resource was deleted and its database was kept on purpose. */
  | "left"
  /** The resource was abandoned, which does not wait for calls in flight. */
  | "abandoned";

/** How long a running process may act on a resource without noticing a user's change. */
const NOTICE_MS = 70_000;
/** The operator checks its account once a minute, so it can record the wrong account for this long. */
const ACCOUNT_NOTICE_MS = 130_000;

/** Number of cloud calls that fit between the two account checks that confirm an absence. */
const CALLS_BETWEEN = 3;

export class Ledger {
  readonly #taints = new Map<string, Set<Taint>>();
  readonly #changedByUser = new Map<string, number>();
  readonly #restoredAt = new Map<string, number>();
  /** When each database was last changed manually. */
  readonly #touched = new Map<string, number>();
  #crd = "established";
  #crdChangedAt = Number.NEGATIVE_INFINITY;
  #switchedAt = Number.NEGATIVE_INFINITY;
  /** When the credentials last returned from an account switch that was too brief to detect. */
  #briefSwitchAt = Number.NEGATIVE_INFINITY;
  /** The latest version of every resource that ever existed, by UID. */
  readonly seen = new Map<string, ExternalDatabase>();
  /** Resources that disappeared despite the operator's finalizer, with the process that last wrote them. */
  readonly vanished = new Map<string, { readonly object: ExternalDatabase; readonly writer: string }>();
  /** Databases that a user displaced, by editing the recorded ID or by selecting a copy. The operator leaves them alone. */
  readonly disowned = new Set<string>();
  /** Every database ID that each resource has recorded, by UID. */
  readonly recorded = new Map<string, Set<string>>();
  /** How long a change may go unnoticed. It includes freezes, which can fall between a check and a call. */
  readonly noticeMs: number;

  constructor(private readonly world: World, private readonly coverage: Coverage) {
    const freezes = world.plan.actions.map((a) => a.do === "freeze" ? a.ms : 0);
    this.noticeMs = NOTICE_MS + Math.max(0, ...freezes);
  }

  /** Records when the state of the CRD changes. */
  trackCrd(): void {
    const { store, clock } = this.world;
    if (store.crd === this.#crd) return;
    this.#crd = store.crd;
    this.#crdChangedAt = clock.monotonic();
  }

  changedByUser(uid: string): void {
    this.#changedByUser.set(uid, this.world.clock.monotonic());
  }

  /** Records a manual change to a database. */
  touch(id: string): void {
    this.#touched.set(id, this.world.clock.monotonic());
  }

  accountSwitched(): void {
    const now = this.world.clock.monotonic();
    const { account, latencyMs } = this.world.cloud.settings;
    const unseenMs = ACCOUNT_BRACKET_MS + CALLS_BETWEEN * latencyMs;
    if (account === ACCOUNT && now - this.#switchedAt < unseenMs) this.#briefSwitchAt = now;
    this.#switchedAt = now;
  }

  /**
   * True shortly after an account switch so brief that it fit between two account checks. The operator cannot
   * detect that a "not found" response came from the wrong account.
   */
  get hadUndetectableSwitch(): boolean {
    return this.world.clock.monotonic() - this.#briefSwitchAt < this.noticeMs;
  }

  /** Records that a cluster restore rolled back these resources. */
  restored(uids: readonly string[]): void {
    for (const uid of uids) {
      this.#restoredAt.set(uid, this.world.clock.monotonic());
      this.taint(uid, "restored");
    }
  }

  taint(uid: string, why: Taint): void {
    const known = this.#taints.get(uid);
    if (known === undefined) this.#taints.set(uid, new Set([why]));
    else known.add(why);
  }

  isTainted(uid: string, ...why: readonly Taint[]): boolean {
    const known = this.#taints.get(uid);
    return known !== undefined && why.some((w) => known.has(w));
  }

  /** Returns whether the resource ever recorded a database ID. */
  hasRecordedId(uid: string): boolean {
    return (this.recorded.get(uid)?.size ?? 0) > 0;
  }

  nameOf(uid: string): string {
    return this.seen.get(uid)?.metadata.name ?? uid;
  }

  /** Returns whether the resource has one of the taints, and if so counts the skipped check. */
  isExempt(rule: string, uid: string, ...why: readonly Taint[]): boolean {
    const known = this.#taints.get(uid);
    const taint = known === undefined ? undefined : why.find((w) => known.has(w));
    if (taint !== undefined) this.coverage.add("exemptions", `${rule} ${taint}`);
    return taint !== undefined;
  }

  /** True while the credentials point to another account, and shortly afterward. */
  get isAccountSwitched(): boolean {
    return this.world.cloud.settings.account !== ACCOUNT ||
      this.world.clock.monotonic() - this.#switchedAt < ACCOUNT_NOTICE_MS;
  }

  /** Monotonic time of the last account switch. */
  get switchedAt(): number {
    return this.#switchedAt;
  }

  /**
   * Returns whether an account switch hid the database from the operator: it is not in the recorded account,
   * or another account briefly reported it as missing.
   */
  isInOtherAccount(rule: string, record: CloudRecord, status: ExternalDatabase["status"]): boolean {
    const mismatch = status?.account !== undefined
      ? record.account !== status.account
      : record.account !== this.world.cloud.settings.account || this.isAccountSwitched;
    if (!mismatch && !this.hadUndetectableSwitch) return false;
    this.coverage.add("exemptions", `${rule} ${mismatch ? "account" : "brief switch"}`);
    this.taint(record.tags[TAG.uid] ?? "", "account");
    return true;
  }

  /** Returns whether the resource or the CRD changed too recently for the operator to notice. */
  wasChangedRecently(uid: string): boolean {
    const now = this.world.clock.monotonic();
    return now - (this.#changedByUser.get(uid) ?? Number.NEGATIVE_INFINITY) < this.noticeMs ||
      now - this.#crdChangedAt < this.noticeMs;
  }

  /** Returns whether the database was changed manually within the last `noticeMs + more` milliseconds. */
  wasTouched(id: string, more = 0): boolean {
    const at = this.#touched.get(id);
    return at !== undefined && this.world.clock.monotonic() - at < this.noticeMs + more;
  }

  /** Returns the monotonic time at which a cluster restore last rolled back the resource. */
  restoredAt(uid: string): number | undefined {
    return this.#restoredAt.get(uid);
  }
}
