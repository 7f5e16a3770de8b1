/**
 * Records what users and faults did during a run. The invariant checks (oracles) consult this history, so
 * that they do not blame the operator for a violation that it could not prevent.
 *
 * @module
 */
import { TAG } from "../../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import type { CloudRecord } from "../../../../src/providers/simulated/types.ts";
import { MAX_ACCOUNT_CHECK_GAP_MS } from "../../../../src/resource/view.ts";
import type { Coverage } from "../coverage.ts";
import type { Observed } from "./observed.ts";

/**
 * An event that can make it impossible for the operator to keep its guarantees for a resource. Some invariant
 * checks are skipped for a resource that is marked ("tainted") with such an event.
 */
export type Taint =
  /** A user removed the finalizer and status, so the resource looks new although it may have a database. */
  | "looksNew"
  /** The resource disappeared before the operator removed its finalizer. */
  | "forced"
  /**
   * The operator's credentials pointed to another cloud account while it created or looked for the database.
   */
  | "account"
  /** The cluster was restored from a backup. */
  | "restored"
  /** The resource was deleted and its database was kept on purpose. */
  | "left"
  /** The abandon annotation released the resource, so a call in flight may take effect after it is gone. */
  | "abandoned";

/** How long a running process may act on a resource without noticing a user's change. */
const NOTICE_MS = 70_000;
/** How long the operator may take to notice that its credentials point to another cloud account. */
const ACCOUNT_NOTICE_MS = 130_000;

/**
 * Before the operator treats a database as missing, it verifies which cloud account its credentials point to,
 * looks for the database, and verifies the account again. This is the number of cloud calls between the two
 * verifications.
 */
const CALLS_BETWEEN = 3;

export class Ledger {
  readonly #taints = new Map<string, Set<Taint>>();
  readonly #changedByUser = new Map<string, number>();
  readonly #restoredAt = new Map<string, number>();
  /** When each database was last changed manually. */
  readonly #touched = new Map<string, number>();
  /** The account that the default credentials pointed to at first, and the one that they point to now. */
  readonly #home: string;
  #account: string;
  #crd = "established";
  #crdChangedAt = Number.NEGATIVE_INFINITY;
  #switchedAt = Number.NEGATIVE_INFINITY;
  /**
   * When the credentials last switched to another account and back too quickly for the operator to notice.
   */
  #briefSwitchAt = Number.NEGATIVE_INFINITY;
  /** The latest version of every resource that ever existed, by UID. */
  readonly seen = new Map<string, ExternalDatabase>();
  /** The Warnings about what a cleanup gave up on. */
  readonly cleanupWarnings: string[] = [];
  /**
   * Resources that were removed although they had the operator's finalizer, by UID. `writer` is the name of
   * the operator process that last wrote to the resource.
   */
  readonly vanished = new Map<string, { readonly object: ExternalDatabase; readonly writer: string }>();
  /**
   * IDs of databases that are no longer managed, because a user pointed their resource at another database.
   */
  readonly disowned = new Set<string>();
  /** Every database ID that the operator wrote to a resource's status, by resource UID. */
  readonly recorded = new Map<string, Set<string>>();
  /** How long the operator may take to notice a change, including the longest process freeze in this run. */
  readonly noticeMs: number;

  constructor(private readonly world: Observed, private readonly coverage: Coverage) {
    this.#home = this.#account = world.cloud.settings.account;
    const freezes = world.plan.actions.map((a) => a.do === "freeze" ? a.ms : 0);
    this.noticeMs = NOTICE_MS + Math.max(0, ...freezes);
  }

  /** Records when the state of the CRD or the account of the credentials changes. */
  track(): void {
    const { crd, cloud, clock } = this.world;
    if (crd !== this.#crd) this.#crdChangedAt = clock.monotonic();
    this.#crd = crd;
    if (cloud.settings.account !== this.#account) this.#onSwitch();
  }

  changedByUser(uid: string): void {
    this.#changedByUser.set(uid, this.world.clock.monotonic());
  }

  /** Records a manual change to a database. */
  touch(id: string): void {
    this.#touched.set(id, this.world.clock.monotonic());
  }

  #onSwitch(): void {
    const now = this.world.clock.monotonic();
    const { account, latencyMs } = this.world.cloud.settings;
    const unseenMs = MAX_ACCOUNT_CHECK_GAP_MS + CALLS_BETWEEN * latencyMs;
    if (account === this.#home && now - this.#switchedAt < unseenMs) this.#briefSwitchAt = now;
    this.#switchedAt = now;
    this.#account = account;
  }

  /**
   * True if the credentials recently switched to another cloud account and back so quickly that the
   * operator's periodic account verification could miss the switch. The operator then cannot detect that a
   * "not found" response came from the wrong account.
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

  /** Returns whether the operator ever wrote a database ID to the resource's status. */
  hasRecordedId(uid: string): boolean {
    return (this.recorded.get(uid)?.size ?? 0) > 0;
  }

  nameOf(uid: string): string {
    return this.seen.get(uid)?.metadata.name ?? uid;
  }

  /**
   * Returns whether the check named `rule` must be skipped, because one of the events in `why` happened to
   * the resource. Skipped checks are counted for the coverage report.
   */
  isExempt(rule: string, uid: string, ...why: readonly Taint[]): boolean {
    const known = this.#taints.get(uid);
    const taint = known === undefined ? undefined : why.find((w) => known.has(w));
    if (taint !== undefined) this.coverage.add("exemptions", `${rule} ${taint}`);
    return taint !== undefined;
  }

  /** True while the credentials point to another account, and shortly afterward. */
  get isAccountSwitched(): boolean {
    return this.world.cloud.settings.account !== this.#home ||
      this.world.clock.monotonic() - this.#switchedAt < ACCOUNT_NOTICE_MS;
  }

  /** Monotonic time of the last account switch. */
  get switchedAt(): number {
    return this.#switchedAt;
  }

  /**
   * Returns whether the operator could not see the database because its credentials pointed to another
   * account. If so, the caller skips the check named `rule`.
   */
  isInOtherAccount(rule: string, record: CloudRecord, status: ExternalDatabase["status"]): boolean {
    const mismatch = status?.account !== undefined
      ? record.account !== status.account
      : record.account !== this.world.cloudOf(record.id).settings.account || this.isAccountSwitched;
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
