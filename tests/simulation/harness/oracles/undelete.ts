/**
 * Checks reversible deletion, without using the operator's logic:
 *
 * - `purge-early`: data stays for the whole recovery window, and a long overdue purge is postponed first.
 * - `purge-recorded`: no database is purged while a resource records it.
 * - `purge-unblocks`: no database is purged while a resource waits because of it, and could get an empty one.
 * - `purge-expired`: every other database whose window has ended is purged.
 * - `undelete`: a manifest that is applied again gets its earlier database back, provided that the spec fits.
 *
 * @module
 */
import { ANNOTATION, FINALIZER, TAG } from "../../../../src/api/constants.ts";
import { parseDuration } from "../../../../src/api/duration.ts";
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import type { Effect } from "../../../../src/providers/simulated/ledger.ts";
import type { CloudRecord } from "../../../../src/providers/simulated/types.ts";
import { shortChecksum } from "../../../../src/util/checksum.ts";
import type { Change } from "../../../support/kube/store.ts";
import { isOneDatabase } from "../../../support/transfers/storage.ts";
import type { Coverage } from "../coverage.ts";
import type { Mutation } from "../world/gates.ts";
import type { SimulatedProcess } from "../world/process.ts";
import { ACCOUNT, type Observed } from "./observed.ts";
import type { Ledger } from "./ledger.ts";
import { names, SkipHistory } from "./skips.ts";

const HOUR = 3_600_000;
/** A run waits for purges that are due within this time. Only default and postponed windows are longer. */
const AWAITED_MS = 600_000;

export class UndeleteOracle {
  /** The shortest recovery window that each resource ever had, in milliseconds, by UID. */
  readonly #windows = new Map<string, number>();
  /** Since when each resource has recorded and requested the same database, in monotonic time, by UID. */
  readonly #unchangedSince = new Map<string, number>();
  /** The change that locked each database, by ID. */
  readonly #locks = new Map<string, Effect>();
  readonly #skips = new SkipHistory();

  constructor(
    private readonly world: Observed,
    private readonly ledger: Ledger,
    private readonly fail: (oracle: string, what: string) => void,
    private readonly coverage: Coverage,
  ) {}

  /** Checks a call at the moment the operator sends it. */
  mutation(process: SimulatedProcess, { verb, target }: Mutation): void {
    if (verb === "create") return this.#onCreate(target);
    const record = this.world.database(target);
    // The provider refuses to purge a database that has been undeleted in the meantime.
    if (verb !== "purge" || record?.purgeAt === undefined) return;
    if (process.startedAt - record.purgeAt > HOUR + this.world.plan.pollMs) {
      this.fail(
        "purge-early",
        `${process.name} purges ${target}, which was long overdue when it first saw it`,
      );
    }
    const { clock, store, plan: { kube } } = this.world;
    const staleMs = kube.staleList > 0 ? kube.staleMs : 0;
    for (const object of store.all()) {
      const oracle = records(object, record)
        ? "purge-recorded"
        : (waitsFor(this.world, object, record) || isUndecided(object, record)) &&
          !this.#skips.has(object, target) && "purge-unblocks";
      if (!oracle) continue;
      // A resource can appear between the state that the operator last listed and the purge.
      const { uid, name, namespace } = object.metadata;
      const since = Math.max(this.#unchangedSince.get(uid) ?? 0, this.ledger.restoredAt(uid) ?? 0);
      const unlisted = since + staleMs >= process.view.listedAt(namespace);
      if (unlisted && clock.monotonic() - since < this.ledger.noticeMs + staleMs) {
        this.coverage.add("exemptions", `${oracle} after the last check`);
      } else this.fail(oracle, `purge of ${target}, although ${name} depends on it`);
    }
  }

  /** Checks a change that an API call made. */
  onEffect(effect: Effect): void {
    const { id, kind, uid = "", at, detail } = effect;
    const lock = this.#locks.get(id);
    if (kind === "lock" || kind === "purge") this.coverage.add("undelete", kind);
    if (kind === "lock") this.#locks.set(id, effect);
    if (detail.includes('"postponePurgeSeconds"')) this.coverage.add("undelete", "postponement");
    if (detail.includes('"unlock"')) this.#onUnlock(effect, lock);
    if (!this.world.cloudOf(id).settings.undelete || (kind !== "purge" && kind !== "delete")) return;
    // A database holds no data if it never had an endpoint, or if its resource vanished before recording it.
    const unused = this.world.database(id)?.endpoint === undefined ||
      !this.world.store.byUid(uid) && ![...this.ledger.recorded.values()].some((ids) => ids.has(id));
    if ((kind === "delete" && unused) || this.world.sidelined.has(id)) return;
    const keptMs = at - (lock?.at ?? at);
    const windowMs = this.#windows.get(uid) ?? 0;
    if (keptMs < windowMs - 1) {
      this.fail("purge-early", `${kind} of ${id} after ${keptMs} ms of a ${windowMs} ms window`);
    }
  }

  onResource({ before, by, object: stored, patched: object = stored }: Change): void {
    const { metadata: { uid, name, annotations }, spec } = object;
    this.#skips.add(object);
    const windowMs = parseDuration(spec?.recoveryWindow ?? "7d");
    this.#windows.set(uid, Math.min(windowMs, this.#windows.get(uid) ?? Infinity));
    if (before === undefined || claimOf(before) !== claimOf(object)) {
      this.#unchangedSince.set(uid, this.world.clock.monotonic());
    }
    const released = by !== "user" && before !== undefined && !isReleased(before) && isReleased(object);
    if (!released || spec?.deletionPolicy !== "Retain" || annotations?.[ANNOTATION.abandon] === uid) return;
    const left = this.world.database(object.status?.providerId);
    if (left?.state !== "Locked" || left.tags[TAG.uid] !== uid || spec.managementPolicy === "ObserveOnly") {
      return;
    }
    if (this.ledger.isInOtherAccount("undelete", left, object.status)) return;
    this.fail("undelete", `${name} retains ${left.id}, but leaves it locked`);
  }

  /** Lists the databases that must still be purged. A mass absence holds purges until its last database is back. */
  unpurged(isBreakerOpen: boolean, mayStay: (id: string) => boolean): string[] {
    const { cloud, clock, store } = this.world;
    const all = store.all();
    const ids = new Set(cloud.databases(ACCOUNT).map(({ id }) => id));
    if (isBreakerOpen && all.some(({ status }) => status?.providerId && !ids.has(status.providerId))) {
      return [];
    }
    return cloud.databases(ACCOUNT).filter((d) =>
      d.purgeAt !== undefined && d.purgeAt < clock.now() + AWAITED_MS && d.tags[TAG.retained] === undefined &&
      !mayStay(d.id) && !all.some((object) =>
        (this.world.sidelined.has(d.id) && mayNeedOld(object, d)) ||
        records(object, d) || waitsFor(this.world, object, d) || isUndecided(object, d) ||
        foundLate(object, d)
      )
    ).map(({ id }) => `${id} is not purged`);
  }

  /** Returns whether the resource must get the database back without an adoption. */
  mustUndelete(object: ExternalDatabase, record: CloudRecord): boolean {
    const { metadata, spec, status } = object;
    const released = record.state === "Locked" || record.tags[TAG.retained] !== undefined;
    // A resource that records a database takes it back only from a deletion, never from a later owner.
    const returns = status?.providerId === undefined
      ? ["Locked", "Available"].includes(record.state) && !(released && spec.restoreFrom) &&
        !this.world.clones.has(record.id)
      : record.state === "Locked";
    return returns && isSameName(object, record) && fits(object, record) &&
      record.tags[TAG.namespaceUid] === this.world.kube.namespaceUid(metadata.namespace) &&
      spec.managementPolicy !== "ObserveOnly";
  }

  #onUnlock({ id, uid = "", tags }: Effect, lock: Effect | undefined): void {
    this.#locks.delete(id);
    const how = lock?.uid === uid
      ? "unlock by the owner"
      : tags[TAG.adopted] === uid
      ? "adoption"
      : "undelete";
    this.coverage.add("undelete", how);
    const object = this.world.store.byUid(uid);
    const record = this.world.database(id);
    if (how !== "undelete" || object === undefined || record === undefined) return;
    // The spec may have been edited or restored since the operator read it.
    if (object.metadata.generation > 1 || this.ledger.isTainted(uid, "restored")) return;
    const skips = names(object, id) && object.spec.providerId !== id && object.status?.providerId !== id;
    if (!fits(object, record) || skips) {
      this.fail("undelete", `${object.metadata.name} undeletes ${id}, which its spec does not ask for`);
    }
  }

  /** Fails if a new resource gets an empty database although its predecessor's is locked. */
  #onCreate(uid: string): void {
    const { clouds, store, plan } = this.world;
    const object = store.byUid(uid);
    if (object === undefined || this.ledger.hasRecordedId(uid)) return;
    if (this.ledger.isTainted(uid, "restored") || plan.actions.some((a) => a.do === "switchAccount")) return;
    // Only backups reveal a lost server's database, and `loss.ts` checks those.
    if (plan.disasters || plan.actions.some((a) => a.do === "loseServer")) return;
    const since = this.#unchangedSince.get(uid) ?? 0;
    const locked = clouds.flatMap((cloud) => cloud.databases()).find((d) =>
      waitsFor(this.world, object, d) && !this.#skips.allowsCreate(object, d.id) &&
      (this.#locks.get(d.id)?.at ?? since) < since
    );
    if (locked !== undefined) {
      this.fail("undelete", `create for ${object.metadata.name}, although ${locked.id} is locked`);
    }
  }
}

function isReleased({ metadata }: ExternalDatabase): boolean {
  return metadata.deletionTimestamp !== undefined && !metadata.finalizers?.includes(FINALIZER);
}

/** Returns whether the database that a move has left behind may stay, because of its resource's state or policies. */
function mayNeedOld({ spec, status }: ExternalDatabase, { id }: CloudRecord): boolean {
  const isReady = status?.conditions?.some((each) => each.type === "Ready" && each.status === "True");
  return isOneDatabase(status?.providerId, id) &&
    (!isReady || status?.policies?.deletionPolicy !== "Delete" || spec.deletionProtection === true);
}

function isSameName({ metadata }: ExternalDatabase, { tags }: CloudRecord): boolean {
  return metadata.namespace === tags[TAG.namespace] && metadata.name === tags[TAG.crName];
}

function fits({ spec }: ExternalDatabase, { engine, version }: CloudRecord): boolean {
  // The major version of MySQL has two parts.
  const major = spec.version.split(".").slice(0, spec.engine === "mysql" ? 2 : 1).join(".");
  return engine.toLowerCase() === spec.engine && `${version}.`.startsWith(`${major}.`);
}

function records(object: ExternalDatabase, { id }: CloudRecord): boolean {
  return !isReleased(object) &&
    (object.status?.providerId === id || object.status?.internal?.repointingTo === id);
}

function waitsFor(world: Observed, object: ExternalDatabase, record: CloudRecord): boolean {
  const { metadata, spec, status } = object;
  if (isReleased(object) || metadata.namespace !== record.tags[TAG.namespace]) return false;
  return spec.providerId === record.id ||
    status?.providerId === undefined && isExpected(object, record) || isRenamed(world, object, record);
}

/**
 * Returns whether the resource reports a Conflict because several databases, including this one, are tagged with its
 * UID. Any of them may hold its data, so none may be purged until a user chooses one in `spec.providerId`.
 */
function isUndecided(object: ExternalDatabase, { id, tags }: CloudRecord): boolean {
  const { metadata, status } = object;
  if (isReleased(object) || status?.providerId !== undefined || tags[TAG.uid] !== metadata.uid) return false;
  return status?.conditions?.some(({ reason, message }) => reason === "Conflict" && message.includes(id)) ??
    false;
}

/** Returns whether a new resource would give the Secret name of its tenant's database to an empty one. */
export function isRenamed(
  { kube }: Observed,
  object: ExternalDatabase,
  { id, tags }: CloudRecord,
): boolean {
  const { metadata, spec, status } = object;
  const { [TAG.policies]: policies = "", [TAG.superseded]: replacedBy } = tags;
  const secret = spec.connectionSecretRef?.name;
  if (secret === undefined || !policies.includes(shortChecksum(secret))) return false;
  if (status?.providerId !== undefined || (status?.incarnation ?? 1) > 1 || spec.restoreFrom) return false;
  if (names(object, id)) return false;
  return tags[TAG.crName] !== metadata.name && replacedBy !== tags[TAG.uid] &&
    tags[TAG.namespaceUid] === kube.namespaceUid(metadata.namespace);
}

/** Returns whether the resource got a new database without deciding against the earlier one. */
export function foundLate(object: ExternalDatabase, record: CloudRecord): boolean {
  return isExpected(object, record) && !object.status?.internal?.ignoresPredecessors;
}

/** Returns whether the database is a predecessor that neither the annotation nor the plugin's copy skips. */
export function isExpected(object: ExternalDatabase, record: CloudRecord): boolean {
  if (!isPredecessor(object, record) || names(object, record.id)) return false;
  const request = object.metadata.annotations?.[ANNOTATION.copyRequest];
  return request === undefined || request.split("/")[0] === record.tags[TAG.copyRequest];
}

/** Returns whether the database is an earlier resource's, and was not replaced by a repoint. */
function isPredecessor(object: ExternalDatabase, record: CloudRecord): boolean {
  const { [TAG.uid]: uid = object.metadata.uid, [TAG.superseded]: replacedBy } = record.tags;
  return isSameName(object, record) && uid !== object.metadata.uid && replacedBy !== uid;
}

/** Summarizes the fields that decide which database a resource depends on. */
function claimOf({ metadata, spec, status }: ExternalDatabase): string {
  const skipped = metadata.annotations?.[ANNOTATION.skipDatabase];
  return [status?.providerId, status?.internal?.repointingTo, spec?.providerId, skipped].join();
}
